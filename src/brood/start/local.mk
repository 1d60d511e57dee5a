# Starts masters, and changes what they run.
src_brood_libcli_a_SOURCES += \
	src/brood/start/change.c \
	src/brood/start/change.h \
	src/brood/start/deploy.c \
	src/brood/start/edit.c \
	src/brood/start/edit.h \
	src/brood/start/lifecycle.c \
	src/brood/start/newmaster.c \
	src/brood/start/newmaster.h \
	src/brood/start/offerwait.c \
	src/brood/start/offerwait.h \
	src/brood/start/savedverb.c \
	src/brood/start/savedverb.h \
	src/brood/start/start.c \
	src/brood/start/start.h \
	src/brood/start/startmaster.c \
	src/brood/start/startmaster.h \
	src/brood/start/wake.c \
	src/brood/start/wake.h
