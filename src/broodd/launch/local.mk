# A configuration prepared for starting workers.
noinst_LIBRARIES += src/broodd/launch/liblaunch.a
src_broodd_launch_liblaunch_a_SOURCES = \
	src/broodd/launch/advice.c \
	src/broodd/launch/advice.h \
	src/broodd/launch/asked.c \
	src/broodd/launch/asked.h \
	src/broodd/launch/binder.c \
	src/broodd/launch/binder.h \
	src/broodd/launch/commitid.c \
	src/broodd/launch/commitid.h \
	src/broodd/launch/context.c \
	src/broodd/launch/context.h \
	src/broodd/launch/dialect.c \
	src/broodd/launch/dialect.h \
	src/broodd/launch/environment.c \
	src/broodd/launch/environment.h \
	src/broodd/launch/extras.c \
	src/broodd/launch/extras.h \
	src/broodd/launch/input.c \
	src/broodd/launch/input.h \
	src/broodd/launch/launch.c \
	src/broodd/launch/launch.h \
	src/broodd/launch/libexec.c \
	src/broodd/launch/libexec.h \
	src/broodd/launch/logorigin.c \
	src/broodd/launch/logorigin.h \
	src/broodd/launch/pathscan.c \
	src/broodd/launch/pathscan.h \
	src/broodd/launch/prepared.h \
	src/broodd/launch/release.c \
	src/broodd/launch/release.h \
	src/broodd/launch/releaselink.c \
	src/broodd/launch/releaselink.h \
	src/broodd/launch/sandbox.c \
	src/broodd/launch/sandbox.h \
	src/broodd/launch/sandboxfiles.c \
	src/broodd/launch/sandboxfiles.h \
	src/broodd/launch/sandboxreport.c \
	src/broodd/launch/sandboxreport.h \
	src/broodd/launch/servicedir.c \
	src/broodd/launch/servicedir.h \
	src/broodd/launch/socketlinks.c \
	src/broodd/launch/socketlinks.h \
	src/broodd/launch/sockets.c \
	src/broodd/launch/spec.c \
	src/broodd/launch/table.c
