# Snapshot, re-exec and crash recovery. Linked as one layer with the top of broodd/.
src_broodd_libmaster_la_SOURCES += \
	src/broodd/upgrade/facts.c \
	src/broodd/upgrade/facts.h \
	src/broodd/upgrade/handdown.c \
	src/broodd/upgrade/heir.c \
	src/broodd/upgrade/heir.h \
	src/broodd/upgrade/record.c \
	src/broodd/upgrade/record.h \
	src/broodd/upgrade/takeover.c \
	src/broodd/upgrade/takeover.h \
	src/broodd/upgrade/upgrade.c \
	src/broodd/upgrade/upgrade.h
