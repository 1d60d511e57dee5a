# Unit tests of src/helpers/keeper.
if HAVE_CHECK
check_PROGRAMS += tests/unit/check_keeper
UNIT_TESTS += tests/unit/check_keeper
tests_unit_check_keeper_SOURCES = tests/unit/check_keeper.c $(test_ports)
tests_unit_check_keeper_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/tests/lib
tests_unit_check_keeper_LDADD = $(HELPERS_LIBS) $(CHECK_LIBS)
endif
