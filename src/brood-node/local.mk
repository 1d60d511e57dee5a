# brood-node.so: the addon that the preload script loads into Node.js workers. Like brood-bind.so it
# uses only libc and no sanitizer. Node.js provides the other symbols, including those of libuv.
bindexec_LTLIBRARIES += brood-node.la
brood_node_la_SOURCES = \
	src/brood-node/acceptorder.c \
	src/brood-node/acceptorder.h \
	src/brood-node/addon.c \
	src/brood-node/recordsocket.c \
	src/brood-node/recordsocket.h \
	src/lib/util/loopwatch.c \
	src/lib/util/procfs.c
brood_node_la_CFLAGS = $(WARN_CFLAGS) $(WERROR_CFLAGS) $(HARDEN_CFLAGS:-fPIE=) -fvisibility=hidden
brood_node_la_LDFLAGS = $(HARDEN_LDFLAGS:-pie=) -Wl,-z,now -Wl,-z,nodelete -module -avoid-version -shared
brood_node_la_LIBADD = -lpthread
