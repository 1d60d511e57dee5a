# Listening sockets, SO_REUSEPORT steering and connection state.
noinst_LIBRARIES += src/lib/reuseport/libreuseport.a
src_lib_reuseport_libreuseport_a_SOURCES = \
	src/lib/reuseport/conns.c \
	src/lib/reuseport/conns.h \
	src/lib/reuseport/diag.c \
	src/lib/reuseport/diag.h \
	src/lib/reuseport/ebpf.c \
	src/lib/reuseport/ebpf.h \
	src/lib/reuseport/inherit.c \
	src/lib/reuseport/listen.c \
	src/lib/reuseport/listen.h \
	src/lib/reuseport/portstats.c \
	src/lib/reuseport/portstats.h \
	src/lib/reuseport/queue.c \
	src/lib/reuseport/queue.h \
	src/lib/reuseport/quiet.c \
	src/lib/reuseport/steer.c \
	src/lib/reuseport/steer.h \
	src/lib/reuseport/swapsafe.c
