# Brings each connection to a worker that accepts it.
noinst_LIBRARIES += src/broodd/balance/libbalance.a
src_broodd_balance_libbalance_a_SOURCES = \
	src/broodd/balance/activity.c \
	src/broodd/balance/activity.h \
	src/broodd/balance/backlog.c \
	src/broodd/balance/backlog.h \
	src/broodd/balance/balance.c \
	src/broodd/balance/balance.h \
	src/broodd/balance/cutoff.c \
	src/broodd/balance/cutoff.h \
	src/broodd/balance/draining.c \
	src/broodd/balance/draining.h \
	src/broodd/balance/epollset.c \
	src/broodd/balance/epollset.h \
	src/broodd/balance/epollsets.c \
	src/broodd/balance/epollsets.h \
	src/broodd/balance/migrate.c \
	src/broodd/balance/migrate.h \
	src/broodd/balance/queues.c \
	src/broodd/balance/queues.h \
	src/broodd/balance/rescue.c \
	src/broodd/balance/rescue.h \
	src/broodd/balance/sharing.c \
	src/broodd/balance/sharing.h \
	src/broodd/balance/steering.c \
	src/broodd/balance/steering.h \
	src/broodd/balance/wrapped.c \
	src/broodd/balance/wrapped.h
