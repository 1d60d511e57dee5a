# The run directory: sockets, locks and instance names.
noinst_LTLIBRARIES += src/lib/rundir/librundir.la
src_lib_rundir_librundir_la_SOURCES = \
	src/lib/rundir/apptmp.c \
	src/lib/rundir/apptmp.h \
	src/lib/rundir/lastmaster.c \
	src/lib/rundir/lastmaster.h \
	src/lib/rundir/namehold.c \
	src/lib/rundir/namehold.h \
	src/lib/rundir/rundir.c \
	src/lib/rundir/rundir.h \
	src/lib/rundir/savedfile.c \
	src/lib/rundir/savedfile.h
