# brood-top: the live view of `brood top`. All but brood-top.c is a library, so that the tests link what
# they try.
noinst_LIBRARIES += src/brood-top/libtop.a
src_brood_top_libtop_a_SOURCES = src/brood-top/columns.c src/brood-top/columns.h src/brood-top/details.c \
	src/brood-top/details.h src/brood-top/model.c src/brood-top/model.h
if HAVE_NCURSES
pkglibexec_PROGRAMS += brood-top
brood_top_SOURCES = src/brood-top/brood-top.c src/brood-top/screen.c src/brood-top/screen.h
brood_top_CPPFLAGS = $(AM_CPPFLAGS) $(NCURSES_CFLAGS)
brood_top_LDADD = src/brood-top/libtop.a $(CLIENT_LIBS) $(NCURSES_LIBS)
endif
EXTRA_DIST += src/brood-top/brood-top.c src/brood-top/screen.c src/brood-top/screen.h
