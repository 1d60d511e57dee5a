# Unit tests of src/brood: a program a module; its source is tests/unit/check_MODULE.c.
if HAVE_CHECK
cli_checks = tests/unit/check_cli_usage tests/unit/check_cli_list tests/unit/check_cli_needs \
	tests/unit/check_built tests/unit/check_savedfile \
	tests/unit/check_cli_recipe tests/unit/check_cli_verb tests/unit/check_findings \
	tests/unit/check_import tests/unit/check_import_systemd tests/unit/check_import_text \
	tests/unit/check_lasterror tests/unit/check_logfile tests/unit/check_naming \
	tests/unit/check_memo tests/unit/check_needles tests/unit/check_ownlog \
	tests/unit/check_promtext tests/unit/check_saved tests/unit/check_table tests/unit/check_top
# What is reckoned from, or read back, comes from the master's own parser.
tests_unit_check_built_SOURCES = tests/unit/check_built.c tests/unit/seed.h
tests_unit_check_built_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_savedfile_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_cli_needs_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_cli_recipe_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_cli_usage_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_cli_list_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_cli_verb_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_findings_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_import_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_import_systemd_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_import_text_SOURCES = tests/unit/check_import_text.c tests/unit/seed.h
tests_unit_check_import_text_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_lasterror_SOURCES = tests/unit/check_lasterror.c tests/unit/seed.h
tests_unit_check_lasterror_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_logfile_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_memo_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_naming_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_needles_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_ownlog_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_promtext_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_saved_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_table_LDADD = $(CLI_LIBS) $(CHECK_LIBS)
tests_unit_check_top_LDADD = src/brood-top/libtop.a $(CLI_LIBS) $(CHECK_LIBS)
check_PROGRAMS += $(cli_checks)
UNIT_TESTS += $(cli_checks)
endif
