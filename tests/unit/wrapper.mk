# Unit tests of src/lib/cmdline: a program a module; its source is tests/unit/check_MODULE.c.
if HAVE_CHECK
wrapper_checks = tests/unit/check_classify tests/unit/check_follow tests/unit/check_inspect \
	tests/unit/check_shell
tests_unit_check_classify_LDADD = $(CMDLINE_LIBS) $(CHECK_LIBS)
tests_unit_check_follow_LDADD = $(CMDLINE_LIBS) $(CHECK_LIBS)
tests_unit_check_inspect_LDADD = $(CMDLINE_LIBS) $(CHECK_LIBS)
tests_unit_check_shell_LDADD = $(CMDLINE_LIBS) $(CHECK_LIBS)
check_PROGRAMS += $(wrapper_checks)
UNIT_TESTS += $(wrapper_checks)
endif
