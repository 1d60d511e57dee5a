# Which listener a bind() call means, and which options it gets; shared by the master and brood-bind.so.
noinst_LTLIBRARIES += src/lib/bindmatch/libbindmatch.la
src_lib_bindmatch_libbindmatch_la_SOURCES = \
	src/lib/bindmatch/match.c \
	src/lib/bindmatch/match.h \
	src/lib/bindmatch/sockaddr.c \
	src/lib/bindmatch/sockopts.c \
	src/lib/bindmatch/sockopts.h
