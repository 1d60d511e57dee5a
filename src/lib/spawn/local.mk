# What a child does between fork and exec.
noinst_LIBRARIES += src/lib/spawn/libspawn.a
src_lib_spawn_libspawn_a_SOURCES = \
	src/lib/spawn/cgroup.c \
	src/lib/spawn/cgroup.h \
	src/lib/spawn/resolve.c \
	src/lib/spawn/spawn.c \
	src/lib/spawn/spawn.h \
	src/lib/spawn/trap.c \
	src/lib/spawn/trap.h
