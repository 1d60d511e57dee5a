# Unit tests of src/broodd/launch: a program a module; its source is tests/unit/check_MODULE.c.
if HAVE_CHECK
launch_checks = tests/unit/check_release
tests_unit_check_release_LDADD = $(MASTER_LIBS) $(CHECK_LIBS)
check_PROGRAMS += $(launch_checks)
UNIT_TESTS += $(launch_checks)
endif
