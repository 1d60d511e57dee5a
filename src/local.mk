# One convenience library a room: what a program or a test links is what it may know, so that the
# linker guards the arrows of src/README.

include src/base/local.mk
include src/conf/local.mk
include src/core/local.mk
include src/sys/local.mk
include src/keeper/local.mk
include src/ipc/local.mk
include src/ctl/local.mk
include src/wrapper/local.mk
include src/output/local.mk

# The folders of the master, each above those before it.
include src/loop/local.mk
include src/listener/local.mk
include src/launch/local.mk
include src/process/local.mk
include src/node/local.mk
include src/balance/local.mk
include src/control/local.mk
include src/master/local.mk

include src/import/local.mk
include src/cli/local.mk
include src/top/local.mk
include src/libbrood/runtime/local.mk
include src/libbrood/http/local.mk
include src/libbrood/worker/local.mk
include src/hello/local.mk
include src/httpd/local.mk
include src/bind/local.mk

# The libraries of each room with all that it stands on; a test takes one of these as its LDADD.
BASE_LIBS = src/base/libbase.la
CONF_LIBS = src/conf/libconf.la $(BASE_LIBS) $(INIH_LIBS)
CORE_LIBS = src/core/libcore.la $(CONF_LIBS)
SYS_LIBS = src/sys/libsys.la $(BASE_LIBS)
WRAPPER_LIBS = src/wrapper/libwrapper.la src/sys/libsys.la $(BASE_LIBS) $(JANSSON_LIBS)
IMPORT_LIBS = src/import/libimport.la src/wrapper/libwrapper.la $(BASE_LIBS) $(JANSSON_LIBS)
KEEPER_LIBS = src/keeper/libkeeper.la $(SYS_LIBS)
OUTPUT_LIBS = src/output/liboutput.la $(SYS_LIBS) $(IPC_LIBS) $(UV_LIBS)
IPC_LIBS = src/ipc/libipc.la $(BASE_LIBS) $(JANSSON_LIBS)
CTL_LIBS = src/ctl/libctl.la src/core/libcore.la src/conf/libconf.la src/ipc/libipc.la \
	$(BASE_LIBS) $(JANSSON_LIBS) $(INIH_LIBS)
# The folders of the master: each links with those that come after it here.
LOOP_ROOMS = src/loop/libloop.la src/output/liboutput.la src/keeper/libkeeper.la src/bind/libmatch.la \
	src/wrapper/libwrapper.la src/ctl/libctl.la src/core/libcore.la src/conf/libconf.la \
	src/sys/libsys.la src/ipc/libipc.la $(BASE_LIBS)
LOOP_LIBS = $(LOOP_ROOMS) $(UV_LIBS) $(JANSSON_LIBS) $(INIH_LIBS)
LISTENER_LIBS = src/listener/liblistener.la $(LOOP_LIBS)
LAUNCH_LIBS = src/launch/liblaunch.la $(LISTENER_LIBS)
PROCESS_LIBS = src/process/libprocess.la $(LAUNCH_LIBS)
NODE_LIBS = src/node/libnode.la $(PROCESS_LIBS)
BALANCE_LIBS = src/balance/libbalance.la $(NODE_LIBS)
CONTROL_LIBS = src/control/libcontrol.la $(BALANCE_LIBS)
MASTER_LIBS = src/master/libmaster.la $(CONTROL_LIBS)

sbin_PROGRAMS += broodd
broodd_SOURCES = src/broodd.c
broodd_LDADD = $(MASTER_LIBS)

# libbrood: its rooms, and of their symbols only those of brood.h. What changes in those goes into
# -version-info as libtool's manual says, and into tests/drift/libbrood.abi.
include_HEADERS = src/brood.h
lib_LTLIBRARIES = libbrood.la
libbrood_la_SOURCES =
libbrood_la_LIBADD = $(SERVICE_LIBS)
libbrood_la_LDFLAGS = $(HARDEN_LDFLAGS:-pie=) $(SANITIZE_CFLAGS) $(COVERAGE_CFLAGS) \
	-version-info 2:0:2 -no-undefined -Wl,--version-script=$(srcdir)/src/libbrood.map
EXTRA_libbrood_la_DEPENDENCIES = src/libbrood.map
EXTRA_DIST += src/libbrood.map
