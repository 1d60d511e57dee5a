# Drift tests: what is said twice must be the same. NAME.tap is sh, NAME.bats is bats.
short_drift_tests = tests/drift/verbs.tap tests/drift/sample.tap tests/drift/protocol.tap \
	tests/drift/broodd.tap tests/drift/faults.tap tests/drift/replaced.tap tests/drift/index.tap \
	tests/drift/readme.tap tests/drift/recipes.tap tests/drift/suites.tap tests/drift/metrics.tap \
	tests/drift/races.tap
# The long ones compile or link a lot, or need clang, g++, git, mandoc, shellcheck, fish or zsh.
long_drift_tests = tests/drift/layers.tap tests/drift/lint.tap tests/drift/libbrood.tap \
	tests/drift/abi.tap tests/drift/tarball.tap tests/drift/web.tap tests/drift/ci.tap \
	tests/drift/ignored.tap tests/drift/lint-selection.tap
SHORT_PLAIN_TESTS += $(short_drift_tests)
LONG_PLAIN_TESTS += $(long_drift_tests)
EXTRA_DIST += $(short_drift_tests) $(long_drift_tests) tests/drift/old-signals

# What the schema of the configuration says, for sample.tap.
check_PROGRAMS += tests/drift/conf_text
tests_drift_conf_text_LDADD = $(CONF_LIBS)
# The names of the metrics, for metrics.tap.
check_PROGRAMS += tests/drift/metric_text
tests_drift_metric_text_LDADD = $(CLIENT_LIBS)
EXTRA_DIST += tests/drift/abi.sh tests/drift/libbrood.abi
