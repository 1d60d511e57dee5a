# Framing and messages between processes.
noinst_LTLIBRARIES += src/lib/proto/libproto.la
src_lib_proto_libproto_la_SOURCES = \
	src/lib/proto/einhornline.c \
	src/lib/proto/einhornline.h \
	src/lib/proto/encode.c \
	src/lib/proto/fields.c \
	src/lib/proto/fields.h \
	src/lib/proto/foreign.c \
	src/lib/proto/foreign.h \
	src/lib/proto/frame.c \
	src/lib/proto/frame.h \
	src/lib/proto/histogramjson.c \
	src/lib/proto/histogramjson.h \
	src/lib/proto/historytext.c \
	src/lib/proto/historytext.h \
	src/lib/proto/jsonparse.c \
	src/lib/proto/jsonparse.h \
	src/lib/proto/jsontext.c \
	src/lib/proto/jsontext.h \
	src/lib/proto/lines.c \
	src/lib/proto/lines.h \
	src/lib/proto/msg.c \
	src/lib/proto/msg.h \
	src/lib/proto/nodecluster.c \
	src/lib/proto/nodecluster.h \
	src/lib/proto/outq.c \
	src/lib/proto/outq.h \
	src/lib/proto/payload.c \
	src/lib/proto/payload.h \
	src/lib/proto/printable.c \
	src/lib/proto/printable.h \
	src/lib/proto/states.c \
	src/lib/proto/states.h \
	src/lib/proto/threaddump.c \
	src/lib/proto/threaddump.h
