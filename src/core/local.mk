# core: all decisions. No system call, no libuv, no clock.
noinst_LTLIBRARIES += src/core/libcore.la
src_core_libcore_la_SOURCES = \
	src/core/action.h \
	src/core/actionlist.c src/core/actionlist.h \
	src/core/app.c src/core/app.h \
	src/core/appkind.c src/core/appkind.h \
	src/core/backoff.c src/core/backoff.h \
	src/core/cluster.h \
	src/core/core.c src/core/core.h \
	src/core/death.c src/core/death.h \
	src/core/ending.h \
	src/core/event.h \
	src/core/generation.c src/core/generation.h \
	src/core/invariant.c \
	src/core/leave.c src/core/leave.h \
	src/core/names.c \
	src/core/oom.c src/core/oom.h \
	src/core/operation.c src/core/operation.h \
	src/core/opqueue.c src/core/opqueue.h \
	src/core/order.c src/core/order.h \
	src/core/pair.c src/core/pair.h \
	src/core/proof.c src/core/proof.h \
	src/core/queues.c src/core/queues.h \
	src/core/random.c src/core/random.h \
	src/core/ready.c src/core/ready.h \
	src/core/recycle.c src/core/recycle.h \
	src/core/release.c src/core/release.h \
	src/core/request.c src/core/request.h \
	src/core/restart.c src/core/restart.h \
	src/core/rollout.c src/core/rollout.h \
	src/core/scaling.c src/core/scaling.h \
	src/core/schedule.c src/core/schedule.h \
	src/core/shortage.c src/core/shortage.h \
	src/core/shutdown.c src/core/shutdown.h \
	src/core/slot.c src/core/slot.h \
	src/core/spare.c src/core/spare.h \
	src/core/spawn.c src/core/spawn.h \
	src/core/stage.c \
	src/core/stall.c src/core/stall.h \
	src/core/state.h \
	src/core/steering.c src/core/steering.h \
	src/core/succession.c src/core/succession.h \
	src/core/timer.c src/core/timer.h \
	src/core/worker.c src/core/worker.h
