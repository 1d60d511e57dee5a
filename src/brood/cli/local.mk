# The parsed command line, and printing.
src_brood_libcli_a_SOURCES += \
	src/brood/cli/cli.c \
	src/brood/cli/cli.h \
	src/brood/cli/elsewhere.c \
	src/brood/cli/elsewhere.h \
	src/brood/cli/lastwords.c \
	src/brood/cli/lastwords.h \
	src/brood/cli/launch.c \
	src/brood/cli/launch.h \
	src/brood/cli/manual.c \
	src/brood/cli/manual.h \
	src/brood/cli/session.c \
	src/brood/cli/session.h \
	src/brood/cli/systemctl.c \
	src/brood/cli/systemctl.h \
	src/brood/cli/table.c \
	src/brood/cli/table.h \
	src/brood/cli/verb.h
