# A configuration prepared for starting workers.
noinst_LTLIBRARIES += src/launch/liblaunch.la
src_launch_liblaunch_la_SOURCES = \
	src/launch/advice.c \
	src/launch/advice.h \
	src/launch/asked.c \
	src/launch/asked.h \
	src/launch/binder.c \
	src/launch/binder.h \
	src/launch/dialect.c \
	src/launch/dialect.h \
	src/launch/environment.c \
	src/launch/environment.h \
	src/launch/handdown.c \
	src/launch/input.c \
	src/launch/input.h \
	src/launch/launch.c \
	src/launch/launch.h \
	src/launch/libexec.c \
	src/launch/libexec.h \
	src/launch/nodewrap.c \
	src/launch/nodewrap.h \
	src/launch/pinned.c \
	src/launch/pinned.h \
	src/launch/prepared.h \
	src/launch/sockets.c \
	src/launch/spec.c
