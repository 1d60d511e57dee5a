# Finds the project, instance and app that a command line means.
src_brood_libcli_a_SOURCES += \
	src/brood/target/arguments.c \
	src/brood/target/arguments.h \
	src/brood/target/conffile.c \
	src/brood/target/conffile.h \
	src/brood/target/fanout.c \
	src/brood/target/fanout.h \
	src/brood/target/memo.c \
	src/brood/target/memo.h \
	src/brood/target/naming.c \
	src/brood/target/naming.h \
	src/brood/target/nofile.c \
	src/brood/target/nofile.h \
	src/brood/target/owner.c \
	src/brood/target/owner.h \
	src/brood/target/procfileconf.c \
	src/brood/target/procfileconf.h \
	src/brood/target/program.c \
	src/brood/target/program.h \
	src/brood/target/project.c \
	src/brood/target/project.h \
	src/brood/target/pyapp.c \
	src/brood/target/pyapp.h \
	src/brood/target/reach.c \
	src/brood/target/reach.h \
	src/brood/target/recipe.c \
	src/brood/target/recipe.h \
	src/brood/target/resolve.c \
	src/brood/target/resolve.h \
	src/brood/target/roster.c \
	src/brood/target/roster.h \
	src/brood/target/saved.c \
	src/brood/target/saved.h \
	src/brood/target/served.c \
	src/brood/target/served.h \
	src/brood/target/stopped.c \
	src/brood/target/stopped.h
