# INI text becomes one validated struct conf.
noinst_LIBRARIES += src/lib/conf/libconf.a
src_lib_conf_libconf_a_SOURCES = \
	src/lib/conf/addr.c \
	src/lib/conf/after.c \
	src/lib/conf/check.c \
	src/lib/conf/conf.c \
	src/lib/conf/conf.h \
	src/lib/conf/conflines.h \
	src/lib/conf/confparts.h \
	src/lib/conf/conftext.c \
	src/lib/conf/conftext.h \
	src/lib/conf/diff.c \
	src/lib/conf/env.c \
	src/lib/conf/envreload.c \
	src/lib/conf/envreload.h \
	src/lib/conf/error.c \
	src/lib/conf/excerpt.c \
	src/lib/conf/excerpt.h \
	src/lib/conf/expand.c \
	src/lib/conf/file.c \
	src/lib/conf/hint.c \
	src/lib/conf/ignored.c \
	src/lib/conf/include.c \
	src/lib/conf/instancefile.c \
	src/lib/conf/instancefile.h \
	src/lib/conf/links.c \
	src/lib/conf/links.h \
	src/lib/conf/list.c \
	src/lib/conf/logpath.c \
	src/lib/conf/logpath.h \
	src/lib/conf/mode.c \
	src/lib/conf/olddefaults.c \
	src/lib/conf/parse.c \
	src/lib/conf/print.c \
	src/lib/conf/reader.c \
	src/lib/conf/readynames.c \
	src/lib/conf/releasekeys.c \
	src/lib/conf/schema.c \
	src/lib/conf/sectiondiff.c \
	src/lib/conf/sectiondiff.h \
	src/lib/conf/socketplan.c \
	src/lib/conf/socketplan.h \
	src/lib/conf/special.c \
	src/lib/conf/template.c \
	src/lib/conf/value.c
