# Tells the user how an operation is going, and why it failed.
src_brood_libcli_a_SOURCES += \
	src/brood/report/apply.c \
	src/brood/report/apply.h \
	src/brood/report/bootcheck.c \
	src/brood/report/bootcheck.h \
	src/brood/report/eventrules.c \
	src/brood/report/eventrules.h \
	src/brood/report/explain.c \
	src/brood/report/explain.h \
	src/brood/report/jobwait.c \
	src/brood/report/jobwait.h \
	src/brood/report/progress.c \
	src/brood/report/progress.h \
	src/brood/report/repeats.c \
	src/brood/report/repeats.h \
	src/brood/report/summary.c \
	src/brood/report/summary.h \
	src/brood/report/tally.c \
	src/brood/report/tally.h
