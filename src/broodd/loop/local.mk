# The event loop, its steps and tell(), which every folder of the master uses.
noinst_LIBRARIES += src/broodd/loop/libloop.a
src_broodd_loop_libloop_a_SOURCES = \
	src/broodd/loop/alarm.c \
	src/broodd/loop/alarm.h \
	src/broodd/loop/balancer.h \
	src/broodd/loop/loop.h \
	src/broodd/loop/replies.c \
	src/broodd/loop/replies.h \
	src/broodd/loop/selfcheck.c \
	src/broodd/loop/selfcheck.h \
	src/broodd/loop/step.c \
	src/broodd/loop/step.h \
	src/broodd/loop/tell.c \
	src/broodd/loop/tell.h \
	src/broodd/loop/watchers.c \
	src/broodd/loop/watchers.h
