# INI text becomes one validated struct conf.
noinst_LTLIBRARIES += src/broodd/conf/libconf.la
src_broodd_conf_libconf_la_SOURCES = \
	src/broodd/conf/addr.c \
	src/broodd/conf/after.c \
	src/broodd/conf/check.c \
	src/broodd/conf/conf.c \
	src/broodd/conf/conf.h \
	src/broodd/conf/confparts.h \
	src/broodd/conf/diff.c \
	src/broodd/conf/env.c \
	src/broodd/conf/error.c \
	src/broodd/conf/expand.c \
	src/broodd/conf/file.c \
	src/broodd/conf/hint.c \
	src/broodd/conf/include.c \
	src/broodd/conf/known.c \
	src/broodd/conf/list.c \
	src/broodd/conf/parse.c \
	src/broodd/conf/print.c \
	src/broodd/conf/reader.c \
	src/broodd/conf/schema.c \
	src/broodd/conf/socketplan.c \
	src/broodd/conf/socketplan.h \
	src/broodd/conf/special.c \
	src/broodd/conf/value.c
