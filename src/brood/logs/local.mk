# brood logs, brood flush and brood events.
src_brood_libcli_a_SOURCES += \
	src/brood/logs/flushverb.c \
	src/brood/logs/grepstack.c \
	src/brood/logs/grepstack.h \
	src/brood/logs/logfile.c \
	src/brood/logs/logfile.h \
	src/brood/logs/loggap.c \
	src/brood/logs/loggap.h \
	src/brood/logs/logline.c \
	src/brood/logs/logline.h \
	src/brood/logs/logplace.c \
	src/brood/logs/logplace.h \
	src/brood/logs/logstore.c \
	src/brood/logs/logstore.h \
	src/brood/logs/logsverb.c \
	src/brood/logs/logtrail.c \
	src/brood/logs/logtrail.h \
	src/brood/logs/needles.c \
	src/brood/logs/needles.h \
	src/brood/logs/ownlog.c \
	src/brood/logs/ownlog.h \
	src/brood/logs/rawlog.c \
	src/brood/logs/rawlog.h \
	src/brood/logs/stream.c \
	src/brood/logs/stream.h
