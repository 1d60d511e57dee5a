# brood run, brood start and saved instances.
src_brood_libcli_a_SOURCES += \
	src/brood/start/conffile.c \
	src/brood/start/conffile.h \
	src/brood/start/deploy.c \
	src/brood/start/edit.c \
	src/brood/start/edit.h \
	src/brood/start/naming.c \
	src/brood/start/naming.h \
	src/brood/start/offerwait.c \
	src/brood/start/offerwait.h \
	src/brood/start/procfileconf.c \
	src/brood/start/procfileconf.h \
	src/brood/start/program.c \
	src/brood/start/program.h \
	src/brood/start/project.c \
	src/brood/start/project.h \
	src/brood/start/pyapp.c \
	src/brood/start/pyapp.h \
	src/brood/start/recipe.c \
	src/brood/start/recipe.h \
	src/brood/start/saved.c \
	src/brood/start/saved.h \
	src/brood/start/savedverb.c \
	src/brood/start/savedverb.h \
	src/brood/start/served.c \
	src/brood/start/served.h \
	src/brood/start/session.c \
	src/brood/start/session.h \
	src/brood/start/start.c \
	src/brood/start/start.h \
	src/brood/start/startmaster.c \
	src/brood/start/startmaster.h \
	src/brood/start/stopped.c \
	src/brood/start/stopped.h \
	src/brood/start/wake.c \
	src/brood/start/wake.h
