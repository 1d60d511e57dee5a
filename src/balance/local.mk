# Brings each connection to a worker that accepts it.
noinst_LTLIBRARIES += src/balance/libbalance.la
src_balance_libbalance_la_SOURCES = \
	src/balance/backlog.c \
	src/balance/backlog.h \
	src/balance/balance.c \
	src/balance/balance.h \
	src/balance/deliver.c \
	src/balance/deliver.h \
	src/balance/dial.c \
	src/balance/dial.h \
	src/balance/dispatch.c \
	src/balance/dispatch.h \
	src/balance/doors.c \
	src/balance/doors.h \
	src/balance/draining.c \
	src/balance/draining.h \
	src/balance/wrapped.c \
	src/balance/wrapped.h \
	src/balance/epollset.c \
	src/balance/epollset.h \
	src/balance/epollsets.c \
	src/balance/epollsets.h \
	src/balance/probe.c \
	src/balance/probe.h \
	src/balance/program.c \
	src/balance/program.h \
	src/balance/queues.c \
	src/balance/queues.h \
	src/balance/reclaim.c \
	src/balance/reclaim.h \
	src/balance/redistribute.c \
	src/balance/redistribute.h \
	src/balance/sharing.c \
	src/balance/sharing.h \
	src/balance/steering.c \
	src/balance/steering.h \
	src/balance/unassigned.c \
	src/balance/unassigned.h
