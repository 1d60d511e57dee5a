# Health checks. Linked as one layer with balance/.
src_broodd_balance_libbalance_a_SOURCES += \
	src/broodd/probe/acceptor.c \
	src/broodd/probe/acceptor.h \
	src/broodd/probe/aim.c \
	src/broodd/probe/aim.h \
	src/broodd/probe/dial.c \
	src/broodd/probe/dial.h \
	src/broodd/probe/pause.c \
	src/broodd/probe/pause.h \
	src/broodd/probe/probe.c \
	src/broodd/probe/probe.h \
	src/broodd/probe/program.c \
	src/broodd/probe/program.h \
	src/broodd/probe/response.c \
	src/broodd/probe/response.h \
	src/broodd/probe/shared.c \
	src/broodd/probe/shared.h \
	src/broodd/probe/waithint.c \
	src/broodd/probe/waithint.h
