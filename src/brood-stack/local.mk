# brood-stack: the master runs it to find out where a worker is. It has no options.
pkglibexec_PROGRAMS += brood-stack
AM_INSTALLCHECK_STD_OPTIONS_EXEMPT = brood-stack$(EXEEXT)
brood_stack_SOURCES = \
	src/brood-stack/agent.c \
	src/brood-stack/brood-stack.c \
	src/brood-stack/inspect.h \
	src/brood-stack/jvm.c \
	src/brood-stack/kernelwait.c \
	src/brood-stack/recorder.c \
	src/brood-stack/tools.c
brood_stack_LDADD = $(CMDLINE_LIBS) $(CLIENT_LIBS)
