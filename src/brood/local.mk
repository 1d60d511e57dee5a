# brood(1), the CLI. All but main.c is a library, so that the tests can link it.
noinst_LIBRARIES += src/brood/libcli.a
src_brood_libcli_a_SOURCES = \
	src/brood/alias.c \
	src/brood/alias.h \
	src/brood/arguments.c \
	src/brood/arguments.h \
	src/brood/cli.c \
	src/brood/cli.h \
	src/brood/commands.h \
	src/brood/completion.c \
	src/brood/completion.h \
	src/brood/elsewhere.c \
	src/brood/elsewhere.h \
	src/brood/fanout.c \
	src/brood/fanout.h \
	src/brood/everywhere.c \
	src/brood/everywhere.h \
	src/brood/help.c \
	src/brood/manual.c \
	src/brood/manual.h \
	src/brood/lastwords.c \
	src/brood/lastwords.h \
	src/brood/nofile.c \
	src/brood/nofile.h \
	src/brood/resolve.c \
	src/brood/resolve.h \
	src/brood/systemctl.c \
	src/brood/systemctl.h \
	src/brood/table.c \
	src/brood/table.h \
	src/brood/verb.c \
	src/brood/verb.h

include src/brood/commands/local.mk
include src/brood/direct/local.mk
include src/brood/import/local.mk
include src/brood/logs/local.mk
include src/brood/pm2/local.mk
include src/brood/start/local.mk

bin_PROGRAMS += brood
brood_SOURCES = src/brood/main.c
brood_LDADD = $(CLI_LIBS)
