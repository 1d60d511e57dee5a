# brood: the command line. It knows the messages and the run directory, not the master's rooms.
# All but main.c is a library, so that the tests link what they try.
noinst_LTLIBRARIES += src/cli/libcli.la
src_cli_libcli_la_SOURCES = \
	src/cli/alias.c \
	src/cli/alias.h \
	src/cli/apply.c \
	src/cli/apply.h \
	src/cli/boot.c \
	src/cli/change.c \
	src/cli/cli.c \
	src/cli/cli.h \
	src/cli/rpcclient.c \
	src/cli/rpcclient.h \
	src/cli/commands.h \
	src/cli/completion.c \
	src/cli/completion.h \
	src/cli/doctor.c \
	src/cli/elsewhere.c \
	src/cli/elsewhere.h \
	src/cli/errands.c \
	src/cli/errands.h \
	src/cli/everywhere.c \
	src/cli/everywhere.h \
	src/cli/execverb.c \
	src/cli/explain.c \
	src/cli/families.c \
	src/cli/families.h \
	src/cli/gunicorn.c \
	src/cli/gunicorn.h \
	src/cli/help.c \
	src/cli/importverb.c \
	src/cli/import_node.c \
	src/cli/import_node.h \
	src/cli/instance.c \
	src/cli/instance.h \
	src/cli/interrupt.c \
	src/cli/interrupt.h \
	src/cli/list.c \
	src/cli/list.h \
	src/cli/startmaster.c \
	src/cli/startmaster.h \
	src/cli/logfile.c \
	src/cli/logfile.h \
	src/cli/logline.c \
	src/cli/logline.h \
	src/cli/logplace.c \
	src/cli/logplace.h \
	src/cli/logstore.c \
	src/cli/logstore.h \
	src/cli/logsverb.c \
	src/cli/member.h \
	src/cli/metricsverb.c \
	src/cli/naming.c \
	src/cli/naming.h \
	src/cli/pyapp.c \
	src/cli/pyapp.h \
	src/cli/needs.c \
	src/cli/needs.h \
	src/cli/nofile.c \
	src/cli/nofile.h \
	src/cli/overview.c \
	src/cli/overview.h \
	src/cli/ownports.c \
	src/cli/ownports.h \
	src/cli/probeverb.c \
	src/cli/promtext.c \
	src/cli/promtext.h \
	src/cli/program.c \
	src/cli/program.h \
	src/cli/progress.c \
	src/cli/progress.h \
	src/cli/recipe.c \
	src/cli/recipe.h \
	src/cli/saved.c \
	src/cli/saved.h \
	src/cli/savedverb.c \
	src/cli/savedverb.h \
	src/cli/show.c \
	src/cli/sibling.c \
	src/cli/sibling.h \
	src/cli/start.c \
	src/cli/start.h \
	src/cli/stopped.c \
	src/cli/stopped.h \
	src/cli/stream.c \
	src/cli/stream.h \
	src/cli/table.c \
	src/cli/table.h \
	src/cli/target.c \
	src/cli/target.h \
	src/cli/term.c \
	src/cli/term.h \
	src/cli/topverb.c \
	src/cli/usage.c \
	src/cli/usage.h \
	src/cli/verb.c \
	src/cli/verb.h \
	src/cli/when.c \
	src/cli/when.h
CLI_ROOMS = src/cli/libcli.la src/import/libimport.la src/wrapper/libwrapper.la src/ipc/libipc.la \
	src/sys/libsys.la $(BASE_LIBS)
CLI_LIBS = $(CLI_ROOMS) $(JANSSON_LIBS) -lpthread

bin_PROGRAMS += brood
brood_SOURCES = src/cli/main.c
brood_LDADD = $(CLI_LIBS)
