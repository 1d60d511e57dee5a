# The manuals, written by hand in mdoc.
manuals = \
	man/brood.1 \
	man/brood.conf.5 \
	man/broodd.8 \
	man/brood-httpd.8 \
	man/libbrood.3 \
	man/brood-deploy.7 \
	man/brood-from-pm2.7 \
	man/brood-from-supervisord.7 \
	man/brood-glossary.7 \
	man/brood-health.7 \
	man/brood-hosts.7 \
	man/brood-howto.7 \
	man/brood-import.7 \
	man/brood-internals.7 \
	man/brood-protocol.7 \
	man/brood-security.7 \
	man/brood-troubleshooting.7 \
	man/brood-tutorial.7
dist_man_MANS += $(manuals)
EXTRA_DIST += man/manual.css man/deploys.svg man/status-page.png

# Plain text copies for `brood help TOPIC`. They are not under mandir, which slim container images drop.
text_manuals = $(manuals:=.txt)
CLEANFILES += $(text_manuals)
if HAVE_MANDOC
textmanualdir = $(pkgdatadir)/manual
textmanual_DATA = $(text_manuals)
endif

$(text_manuals): %.txt: %
	$(AM_V_GEN)$(MKDIR_P) man && $(MANDOC) -T ascii -I os=brood $< > $@.tmp && \
		$(SED) "s/.$$(printf '\b')//g" $@.tmp > $@ && rm $@.tmp

# "make web-manuals" renders man/web, which is committed so that the README can link to it. Versions
# of mandoc differ in their output, so use that of Debian 12.
EXTRA_DIST += man/render-web $(wildcard $(srcdir)/man/web/*.md)
web-manuals:
	@test "$(MANDOC)" != : || { echo "make web-manuals needs mandoc" >&2; exit 1; }
	rm -f $(srcdir)/man/web/*.md
	cd $(srcdir) && MANDOC=$(MANDOC) $(SHELL) man/render-web man/web $(manuals)
.PHONY: web-manuals

# "make html" writes linked pages to html/. mandoc links to a local page if its source is in the
# current directory, and otherwise to Debian's manuals.
html_options = style=manual.css,toc,man=%N.%S.html;https://manpages.debian.org/%N.%S
html-local:
	@test "$(MANDOC)" != : || { echo "make html needs mandoc" >&2; exit 1; }
	$(MKDIR_P) html
	cp -f $(srcdir)/man/manual.css html/
	set -e; cd $(srcdir)/man; out="$(abs_builddir)/html"; { \
		echo '<!DOCTYPE html><meta charset="utf-8"><title>brood manuals</title>'; \
		echo '<link rel="stylesheet" href="manual.css"><h1>brood manuals</h1><dl>'; \
		for page in $(manuals:man/%=%); do \
			$(MANDOC) -T html -I os=brood -O '$(html_options)' $$page > "$$out/$$page.html"; \
			echo "<dt><a href=\"$$page.html\">$${page%.*}($${page##*.})</a></dt>"; \
			$(SED) -n 's|^\.Nd \(.*\)|<dd>\1</dd>|p' $$page; \
		done; \
		echo '</dl>'; \
	} > "$$out/index.html"
