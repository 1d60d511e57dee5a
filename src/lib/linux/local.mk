# Checked wrappers of Linux system calls and /proc.
noinst_LIBRARIES += src/lib/linux/liblinux.a
src_lib_linux_liblinux_a_SOURCES = \
	src/lib/linux/accounts.c \
	src/lib/linux/arrivals.c \
	src/lib/linux/arrivals.h \
	src/lib/linux/borrow.c \
	src/lib/linux/borrow.h \
	src/lib/linux/confine.c \
	src/lib/linux/confine.h \
	src/lib/linux/cpuwait.c \
	src/lib/linux/cpuwait.h \
	src/lib/linux/freemem.c \
	src/lib/linux/freemem.h \
	src/lib/linux/cred.c \
	src/lib/linux/cred.h \
	src/lib/linux/elf.c \
	src/lib/linux/elf.h \
	src/lib/linux/elfcache.c \
	src/lib/linux/elfcache.h \
	src/lib/linux/eventloop.c \
	src/lib/linux/eventloop.h \
	src/lib/linux/freeze.c \
	src/lib/linux/freeze.h \
	src/lib/linux/holder.c \
	src/lib/linux/holder.h \
	src/lib/linux/landlock.c \
	src/lib/linux/landlock.h \
	src/lib/linux/memfile.c \
	src/lib/linux/memfile.h \
	src/lib/linux/notify.c \
	src/lib/linux/notify.h \
	src/lib/linux/pidfd.c \
	src/lib/linux/pidfd.h \
	src/lib/linux/proc.c \
	src/lib/linux/proc.h \
	src/lib/linux/progsock.c \
	src/lib/linux/progsock.h \
	src/lib/linux/safepath.c \
	src/lib/linux/safepath.h \
	src/lib/linux/script.c \
	src/lib/linux/script.h \
	src/lib/linux/title.c \
	src/lib/linux/unixsock.c \
	src/lib/linux/unixsock.h
