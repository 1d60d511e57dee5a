# The run directory: sockets, locks and instance names.
noinst_LIBRARIES += src/lib/rundir/librundir.a
src_lib_rundir_librundir_a_SOURCES = \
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
