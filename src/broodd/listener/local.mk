# Listening sockets: opened, shared and monitored.
noinst_LTLIBRARIES += src/broodd/listener/liblistener.la
src_broodd_listener_liblistener_la_SOURCES = \
	src/broodd/listener/address.c \
	src/broodd/listener/group.c \
	src/broodd/listener/listener.c \
	src/broodd/listener/listener.h \
	src/broodd/listener/monitor.c \
	src/broodd/listener/monitor.h
