# Unit tests of src/brood-bind: what needs no process, built as any other program.
if HAVE_CHECK
check_PROGRAMS += tests/unit/check_bind
UNIT_TESTS += tests/unit/check_bind
tests_unit_check_bind_SOURCES = tests/unit/check_bind.c
tests_unit_check_bind_LDADD = src/lib/bindmatch/libbindmatch.a $(CHECK_LIBS)
endif

# src/brood-node, the other module that is loaded into workers.
if HAVE_CHECK
check_PROGRAMS += tests/unit/check_acceptorder
UNIT_TESTS += tests/unit/check_acceptorder
tests_unit_check_acceptorder_SOURCES = tests/unit/check_acceptorder.c src/brood-node/acceptorder.c
tests_unit_check_acceptorder_LDADD = $(BASE_LIBS) $(CHECK_LIBS)
endif
