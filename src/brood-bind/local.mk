# brood-bind.so: preloaded into programs that bind for themselves (take = bind). libc alone, and
# none of the sanitizers' or of gcov's code, which a program that was built without them has not:
# it would not start.
bindexecdir = $(pkglibexecdir)
bindexec_LTLIBRARIES = src/brood-bind/brood-bind.la
src_brood_bind_brood_bind_la_SOURCES = \
	src/brood-bind/bind.h \
	src/brood-bind/calls.c \
	src/brood-bind/data.c \
	src/brood-bind/unixfiles.c \
	src/brood-bind/hold.c \
	src/lib/bindmatch/match.c \
	src/brood-bind/numbers.c \
	src/brood-bind/shim.c \
	src/lib/bindmatch/sockaddr.c \
	src/lib/bindmatch/sockopts.c \
	src/brood-bind/fdswap.c
src_brood_bind_brood_bind_la_CPPFLAGS = -include config.h -I$(top_srcdir)/src
src_brood_bind_brood_bind_la_CFLAGS = $(WARN_CFLAGS) $(WERROR_CFLAGS) $(HARDEN_CFLAGS:-fPIE=) \
	-fvisibility=hidden
src_brood_bind_brood_bind_la_LDFLAGS = $(HARDEN_LDFLAGS:-pie=) -module -avoid-version -shared
src_brood_bind_brood_bind_la_LIBADD = -ldl

# A module is found by its path; libtool's description of it is nobody's. Without that libtool would
# not find the module either, to take it away.
install-exec-hook:
	rm -f $(DESTDIR)$(pkglibexecdir)/brood-*.la
uninstall-hook:
	rm -f $(DESTDIR)$(pkglibexecdir)/brood-*.so
	-rmdir $(DESTDIR)$(postgresexampledir) $(DESTDIR)$(examplesdir) $(DESTDIR)$(docdir)/examples 2>/dev/null
	-rmdir $(DESTDIR)$(pkglibexecdir) $(DESTDIR)$(docdir) 2>/dev/null
