# Parsers of small text formats: cron, dotenv, path patterns.
noinst_LTLIBRARIES += src/lib/format/libformat.la
src_lib_format_libformat_la_SOURCES = \
	src/lib/format/cron.c \
	src/lib/format/cron.h \
	src/lib/format/dotenv.c \
	src/lib/format/dotenv.h \
	src/lib/format/filekind.c \
	src/lib/format/filekind.h \
	src/lib/format/pathmatch.c \
	src/lib/format/pathmatch.h
src_lib_util_libutil_la_SOURCES += \
	src/lib/util/array.c \
	src/lib/util/array.h \
	src/lib/util/jsonwrite.c \
	src/lib/util/jsonwrite.h \
	src/lib/util/lineiter.c \
	src/lib/util/lineiter.h \
	src/lib/util/procfs.c \
	src/lib/util/procfs.h
