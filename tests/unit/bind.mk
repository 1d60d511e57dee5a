# Unit tests of src/brood-bind: what needs no process, built as any other program.
if HAVE_CHECK
check_PROGRAMS += tests/unit/check_bind
UNIT_TESTS += tests/unit/check_bind
tests_unit_check_bind_SOURCES = tests/unit/check_bind.c
tests_unit_check_bind_LDADD = src/lib/bindmatch/libbindmatch.a $(CHECK_LIBS)
endif
