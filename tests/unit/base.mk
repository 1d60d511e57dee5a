# Unit tests of src/lib/util: a program a module; its source is tests/unit/check_MODULE.c.
if HAVE_CHECK
base_checks = \
	tests/unit/check_cron \
	tests/unit/check_denial \
	tests/unit/check_dotenv \
	tests/unit/check_filekind \
	tests/unit/check_linelevel \
	tests/unit/check_log \
	tests/unit/check_logrecord \
	tests/unit/check_pathmatch \
	tests/unit/check_quote \
	tests/unit/check_rotation \
	tests/unit/check_small \
	tests/unit/check_str \
	tests/unit/check_units \
	tests/unit/check_util
tests_unit_check_cron_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_denial_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_dotenv_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_filekind_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_linelevel_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_log_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_logrecord_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_pathmatch_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_quote_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_rotation_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_small_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_str_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_units_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
tests_unit_check_util_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
check_PROGRAMS += $(base_checks)
UNIT_TESTS += $(base_checks)
endif
