# The master accepts connections and hands them over. Linked as one layer with balance/.
src_broodd_balance_libbalance_a_SOURCES += \
	src/broodd/dispatch/deliver.c \
	src/broodd/dispatch/deliver.h \
	src/broodd/dispatch/dispatch.c \
	src/broodd/dispatch/dispatch.h \
	src/broodd/dispatch/doors.c \
	src/broodd/dispatch/doors.h \
	src/broodd/dispatch/reclaim.c \
	src/broodd/dispatch/reclaim.h \
	src/broodd/dispatch/redistribute.c \
	src/broodd/dispatch/redistribute.h \
	src/broodd/dispatch/unassigned.c \
	src/broodd/dispatch/unassigned.h
