# Translates supervisorctl's command line.
src_brood_libcli_a_SOURCES += \
	src/brood/supervisorctl/call.h \
	src/brood/supervisorctl/control.c \
	src/brood/supervisorctl/ctlargs.c \
	src/brood/supervisorctl/ctlargs.h \
	src/brood/supervisorctl/ctlfile.c \
	src/brood/supervisorctl/ctlverb.c \
	src/brood/supervisorctl/groups.c \
	src/brood/supervisorctl/processes.c \
	src/brood/supervisorctl/tail.c
