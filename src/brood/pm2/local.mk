# Translates PM2's command line.
src_brood_libcli_a_SOURCES += \
	src/brood/pm2/args.c \
	src/brood/pm2/args.h \
	src/brood/pm2/call.h \
	src/brood/pm2/ecosystem.c \
	src/brood/pm2/listing.c \
	src/brood/pm2/logrotate.c \
	src/brood/pm2/pm2verb.c \
	src/brood/pm2/realpm2.c \
	src/brood/pm2/realpm2.h \
	src/brood/pm2/save.c \
	src/brood/pm2/select.c \
	src/brood/pm2/state.c \
	src/brood/pm2/workers.c

# The links are off PATH, so that they never hide a real PM2. They are relative, so that the tree can be moved.
pm2linkdir = $(pkgdatadir)/pm2
.PHONY: install-pm2-links uninstall-pm2-links
install-exec-local: install-pm2-links
install-pm2-links:
	$(MKDIR_P) "$(DESTDIR)$(pm2linkdir)"
	for name in pm2 pm2-runtime pm2-docker; do \
		ln -sfr "$(DESTDIR)$(bindir)/brood" "$(DESTDIR)$(pm2linkdir)/$$name" 2>/dev/null || \
		ln -sf "$(bindir)/brood" "$(DESTDIR)$(pm2linkdir)/$$name" || exit; \
	done
uninstall-pm2-links:
	for name in pm2 pm2-runtime pm2-docker; do rm -f "$(DESTDIR)$(pm2linkdir)/$$name"; done
	-rmdir "$(DESTDIR)$(pm2linkdir)" "$(DESTDIR)$(pkgdatadir)" 2>/dev/null
