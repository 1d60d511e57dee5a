# Which listener a bind() call means, and which options it gets; shared by the master and brood-bind.so.
noinst_LIBRARIES += src/lib/bindmatch/libbindmatch.a
src_lib_bindmatch_libbindmatch_a_SOURCES = \
	src/lib/bindmatch/match.c \
	src/lib/bindmatch/match.h \
	src/lib/bindmatch/sockaddr.c \
	src/lib/bindmatch/sockopts.c \
	src/lib/bindmatch/sockopts.h
