# Unit tests of src/brood-httpd.
if HAVE_CHECK
check_PROGRAMS += tests/unit/check_httpd
UNIT_TESTS += tests/unit/check_httpd
tests_unit_check_httpd_LDADD = src/brood-httpd/libhttpd.a src/lib/util/libutil.la \
	$(JANSSON_LIBS) $(CHECK_LIBS) -lm
endif
