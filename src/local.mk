# Each folder or layer is a convenience library. A program or a test links only what it may use, so the
# linker enforces the rules of src/README.

include src/lib/util/local.mk
include src/lib/format/local.mk
include src/lib/log/local.mk
include src/lib/linux/local.mk
include src/lib/spawn/local.mk
include src/lib/rundir/local.mk
include src/lib/reuseport/local.mk
include src/lib/bindmatch/local.mk
include src/lib/proto/local.mk
include src/lib/cmdline/local.mk
include src/lib/conf/local.mk
include src/lib/client/local.mk

include src/helpers/local.mk
include src/broodd/local.mk
include src/brood/local.mk
include src/libbrood/local.mk
include src/brood-top/local.mk
include src/brood-hello/local.mk
include src/brood-httpd/local.mk
include src/brood-bind/local.mk
include src/brood-connect/local.mk
include src/brood-node/local.mk
include src/brood-stack/local.mk

# Each library with everything below it, for the LDADD of a program or a test.
BASE_LIBS = src/lib/log/liblog.la src/lib/format/libformat.la src/lib/util/libutil.la
SYS_LIBS = src/lib/reuseport/libreuseport.la src/lib/rundir/librundir.la \
	src/lib/spawn/libspawn.la src/lib/linux/liblinux.la $(BASE_LIBS)
PROTO_LIBS = src/lib/proto/libproto.la $(BASE_LIBS) $(JANSSON_LIBS)
CMDLINE_LIBS = src/lib/cmdline/libcmdline.la src/lib/proto/libproto.la $(SYS_LIBS) $(JANSSON_LIBS)
CLIENT_LIBS = src/lib/client/libclient.la $(SYS_LIBS) $(PROTO_LIBS) -lpthread

IMPORT_LIBS = src/brood/import/libimport.la $(CMDLINE_LIBS)
CLI_LIBS = src/brood/libcli.la $(IMPORT_LIBS) $(CONF_LIBS) $(CLIENT_LIBS)

HELPERS_LIBS = src/helpers/libhelpers.la $(SYS_LIBS)
CONF_LIBS = src/lib/conf/libconf.la $(CMDLINE_LIBS) $(INIH_LIBS)
CORE_LIBS = src/broodd/core/libcore.la $(CONF_LIBS)
API_LIBS = src/broodd/api/libapi.la $(CORE_LIBS) $(PROTO_LIBS)
OUTPUT_LIBS = src/broodd/output/liboutput.la $(HELPERS_LIBS) $(PROTO_LIBS) $(UV_LIBS)
MASTER_LIBS = src/broodd/libmaster.la src/broodd/control/libcontrol.la \
	src/broodd/balance/libbalance.la src/broodd/worker/libworker.la \
	src/broodd/launch/liblaunch.la src/broodd/listener/liblistener.la \
	src/broodd/loop/libloop.la $(OUTPUT_LIBS) $(API_LIBS) $(CMDLINE_LIBS) \
	src/lib/bindmatch/libbindmatch.la
