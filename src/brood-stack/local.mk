# brood-stack: the master runs it to find out where a worker is.
pkglibexec_PROGRAMS += brood-stack
brood_stack_SOURCES = \
	src/brood-stack/agent.c \
	src/brood-stack/brood-stack.c \
	src/brood-stack/inspect.h \
	src/brood-stack/jvm.c \
	src/brood-stack/kernelwait.c \
	src/brood-stack/tools.c
brood_stack_LDADD = $(CLIENT_LIBS)
