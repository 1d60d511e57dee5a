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
	man/brood-howto.7 \
	man/brood-import.7 \
	man/brood-internals.7 \
	man/brood-protocol.7 \
	man/brood-tutorial.7
dist_man_MANS += $(manuals)
