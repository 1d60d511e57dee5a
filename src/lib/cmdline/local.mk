# Classifies commands, and resolves npm, shell and other wrappers to the program that they run.
noinst_LIBRARIES += src/lib/cmdline/libcmdline.a
src_lib_cmdline_libcmdline_a_SOURCES = \
	src/lib/cmdline/appfiles.c \
	src/lib/cmdline/appfiles.h \
	src/lib/cmdline/classify.c \
	src/lib/cmdline/classify.h \
	src/lib/cmdline/codeword.c \
	src/lib/cmdline/codeword.h \
	src/lib/cmdline/filesystem.c \
	src/lib/cmdline/filesystem.h \
	src/lib/cmdline/inspect.c \
	src/lib/cmdline/inspect.h \
	src/lib/cmdline/known.c \
	src/lib/cmdline/known.h \
	src/lib/cmdline/mentions.c \
	src/lib/cmdline/mentions.h \
	src/lib/cmdline/nodewords.c \
	src/lib/cmdline/nodewords.h \
	src/lib/cmdline/ownaddress.c \
	src/lib/cmdline/ownaddress.h \
	src/lib/cmdline/package.c \
	src/lib/cmdline/package.h \
	src/lib/cmdline/run.c \
	src/lib/cmdline/run.h \
	src/lib/cmdline/runtimes.c \
	src/lib/cmdline/runtimes.h \
	src/lib/cmdline/shell.c \
	src/lib/cmdline/shell.h \
	src/lib/cmdline/trail.c \
	src/lib/cmdline/trail.h \
	src/lib/cmdline/unwrap.c \
	src/lib/cmdline/unwrap.h \
	src/lib/cmdline/wrappers.c \
	src/lib/cmdline/wrappers.h
