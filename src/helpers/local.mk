# Processes that broodd starts from its own binary.
noinst_LIBRARIES += src/helpers/libhelpers.a
src_helpers_libhelpers_a_SOURCES = \
	src/helpers/forkserver/forkserver.c \
	src/helpers/forkserver/forkserver.h \
	src/helpers/keeper/fdstore.c \
	src/helpers/keeper/inherit.c \
	src/helpers/keeper/keeper.c \
	src/helpers/keeper/keeper.h \
	src/helpers/keeper/wire.c \
	src/helpers/logwriter/logfeed.c \
	src/helpers/logwriter/logfeed.h \
	src/helpers/logwriter/logfiles.c \
	src/helpers/logwriter/logfiles.h \
	src/helpers/logwriter/logservice.c \
	src/helpers/logwriter/logservice.h \
	src/helpers/logwriter/logwriter.c \
	src/helpers/logwriter/logwriter.h \
	src/helpers/watcher/watcher.c \
	src/helpers/watcher/watcher.h
