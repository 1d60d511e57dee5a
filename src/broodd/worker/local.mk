# Worker processes: start, channel, readiness, exit and leftover processes.
noinst_LTLIBRARIES += src/broodd/worker/libworker.la
src_broodd_worker_libworker_la_SOURCES = \
	src/broodd/worker/adopted.c \
	src/broodd/worker/adopted.h \
	src/broodd/worker/appcommand.c \
	src/broodd/worker/appcommand.h \
	src/broodd/worker/beat.c \
	src/broodd/worker/beat.h \
	src/broodd/worker/busy.c \
	src/broodd/worker/busy.h \
	src/broodd/worker/channel.c \
	src/broodd/worker/channel.h \
	src/broodd/worker/foreign.c \
	src/broodd/worker/foreign.h \
	src/broodd/worker/forking.c \
	src/broodd/worker/forking.h \
	src/broodd/worker/groups.c \
	src/broodd/worker/groups.h \
	src/broodd/worker/load.c \
	src/broodd/worker/load.h \
	src/broodd/worker/mark.c \
	src/broodd/worker/mark.h \
	src/broodd/worker/memory.c \
	src/broodd/worker/memory.h \
	src/broodd/worker/oomwatch.c \
	src/broodd/worker/oomwatch.h \
	src/broodd/worker/orphans.c \
	src/broodd/worker/orphans.h \
	src/broodd/worker/process.c \
	src/broodd/worker/process.h \
	src/broodd/worker/processes.h \
	src/broodd/worker/protocol.h \
	src/broodd/worker/ready.c \
	src/broodd/worker/ready.h \
	src/broodd/worker/shellchild.c \
	src/broodd/worker/shellchild.h \
	src/broodd/worker/spawner.c \
	src/broodd/worker/spawner.h \
	src/broodd/worker/stacks.c \
	src/broodd/worker/stacks.h \
	src/broodd/worker/strays.c \
	src/broodd/worker/strays.h \
	src/broodd/worker/throttle.c \
	src/broodd/worker/throttle.h \
	src/broodd/worker/tracked.c \
	src/broodd/worker/tracked.h
