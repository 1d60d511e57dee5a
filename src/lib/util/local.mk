# Strings, errors, memory, clock and units.
noinst_LTLIBRARIES += src/lib/util/libutil.la
src_lib_util_libutil_la_SOURCES = \
	src/lib/util/array.c \
	src/lib/util/array.h \
	src/lib/util/blank.c \
	src/lib/util/blank.h \
	src/lib/util/clock.c \
	src/lib/util/clock.h \
	src/lib/util/colour.c \
	src/lib/util/colour.h \
	src/lib/util/cpus.c \
	src/lib/util/cpus.h \
	src/lib/util/cwd.c \
	src/lib/util/cwd.h \
	src/lib/util/err.c \
	src/lib/util/err.h \
	src/lib/util/fd.c \
	src/lib/util/fd.h \
	src/lib/util/fnv.c \
	src/lib/util/fnv.h \
	src/lib/util/hash.h \
	src/lib/util/heap.c \
	src/lib/util/heap.h \
	src/lib/util/jsonwrite.c \
	src/lib/util/jsonwrite.h \
	src/lib/util/latin.c \
	src/lib/util/latin.h \
	src/lib/util/lineiter.c \
	src/lib/util/lineiter.h \
	src/lib/util/loopwatch.c \
	src/lib/util/loopwatch.h \
	src/lib/util/mem.c \
	src/lib/util/mem.h \
	src/lib/util/procfs.c \
	src/lib/util/procfs.h \
	src/lib/util/quote.c \
	src/lib/util/quote.h \
	src/lib/util/respawn.h \
	src/lib/util/secret.c \
	src/lib/util/secret.h \
	src/lib/util/str.c \
	src/lib/util/str.h \
	src/lib/util/units.c \
	src/lib/util/units.h \
	src/lib/util/words.c \
	src/lib/util/words.h
