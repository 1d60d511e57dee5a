# Log lines, records and rotation.
noinst_LTLIBRARIES += src/lib/log/liblog.la
src_lib_log_liblog_la_SOURCES = \
	src/lib/log/accessline.c \
	src/lib/log/accessline.h \
	src/lib/log/backtrace.c \
	src/lib/log/backtrace.h \
	src/lib/log/linelevel.c \
	src/lib/log/linelevel.h \
	src/lib/log/log.c \
	src/lib/log/log.h \
	src/lib/log/logrecord.c \
	src/lib/log/logrecord.h \
	src/lib/log/rotation.c \
	src/lib/log/rotation.h
