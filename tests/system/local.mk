# Process tests: the real programs. NNN-subject.bats; numbers run from basic to subtle.
# tests/README says which suite a file belongs to. Tests start in the order of these lists, so the longest
# goes first. The plain ones do not run under sanitizers: they reach little C code that the others do not.
short_system_tests = \
	tests/system/040-verbs.bats \
	tests/system/059-adoption.bats \
	tests/system/070-faults-p.bats \
	tests/system/058-upgrade.bats \
	tests/system/130-drain.bats \
	tests/system/072-faults-s.bats \
	tests/system/030-messages.bats \
	tests/system/210-intercept.bats \
	tests/system/320-direct-files.bats \
	tests/system/321-pm2.bats \
	tests/system/001-smoke.bats \
	tests/system/063-deploy-output.bats \
	tests/system/064-summaries.bats \
	tests/system/065-control.bats \
	tests/system/220-httpd.bats \
	tests/system/047-apply.bats \
	tests/system/262-history.bats \
	tests/system/062-step-output.bats \
	tests/system/264-rollback-and-boot.bats \
	tests/system/053-start-order-and-release-command.bats \
	tests/system/315-requests.bats \
	tests/system/316-real-error.bats \
	tests/system/317-event-codes.bats \
	tests/system/048-watch.bats \
	tests/system/122-probe-exec.bats
short_plain_system_tests = \
	tests/system/081-faults-n.bats \
	tests/system/120-stall.bats \
	tests/system/123-pairs.bats \
	tests/system/131-doctor.bats \
	tests/system/051-saved-instances.bats \
	tests/system/044-reload-restart-wake.bats \
	tests/system/217-differences.bats \
	tests/system/208-addresses.bats \
	tests/system/152-libbrood-service.bats \
	tests/system/186-encodings.bats \
	tests/system/247-mode.bats \
	tests/system/248-installed.bats \
	tests/system/216-environment.bats \
	tests/system/189-deploy.bats \
	tests/system/054-probation-and-canary.bats \
	tests/system/042-top.bats \
	tests/system/214-surroundings.bats \
	tests/system/006-run-exec.bats \
	tests/system/055-day.bats \
	tests/system/249-project-files.bats \
	tests/system/184-run-terminal.bats \
	tests/system/263-project-root.bats \
	tests/system/265-rejected-releases.bats \
	tests/system/267-release-paths.bats \
	tests/system/300-containers.bats \
	tests/system/301-quickstart.bats \
	tests/system/183-attach.bats
long_system_tests = \
	tests/system/125-peak.bats \
	tests/system/153-notes.bats \
	tests/system/100-listeners.bats \
	tests/system/140-dispatch.bats \
	tests/system/213-transparent.bats \
	tests/system/179-comeback.bats \
	tests/system/188-boot.bats \
	tests/system/310-findings.bats \
	tests/system/311-why-details.bats \
	tests/system/312-normal-events.bats \
	tests/system/313-silent-peer.bats \
	tests/system/268-migrations.bats \
	tests/system/180-import.bats \
	tests/system/074-faults-x.bats \
	tests/system/060-output.bats \
	tests/system/187-logs.bats \
	tests/system/340-user-links.bats \
	tests/system/341-relative-logs.bats \
	tests/system/365-log-accounting.bats \
	tests/system/325-log-streams.bats \
	tests/system/326-translations.bats \
	tests/system/327-supervisord-update.bats \
	tests/system/328-supervisorctl.bats \
	tests/system/121-probe.bats \
	tests/system/302-unsteered.bats \
	tests/system/303-shared-sockets.bats \
	tests/system/305-health-checks.bats \
	tests/system/076-faults-w.bats \
	tests/system/020-notify.bats \
	tests/system/215-unix-servers.bats \
	tests/system/337-socket-in-release.bats \
	tests/system/161-node.bats \
	tests/system/163-dialects.bats \
	tests/system/240-sandbox.bats \
	tests/system/cli_client.bats \
	tests/system/218-ports.bats \
	tests/system/209-port-tests.bats \
	tests/system/244-readiness.bats \
	tests/system/245-own-connections.bats \
	tests/system/073-faults-m.bats \
	tests/system/243-sleep.bats \
	tests/system/066-rundir.bats \
	tests/system/067-secrets.bats \
	tests/system/247-adopted-wrappers.bats \
	tests/system/185-hooks.bats \
	tests/system/031-payloads.bats \
	tests/system/162-node-channel.bats
long_plain_system_tests = \
	tests/system/304-verdicts.bats \
	tests/system/266-refusals.bats \
	tests/system/306-outages.bats \
	tests/system/307-draining-workers.bats \
	tests/system/057-tutorial.bats \
	tests/system/232-recipes-hosts.bats \
	tests/system/300-pods.bats \
	tests/system/110-ring.bats \
	tests/system/249-installed-commands.bats \
	tests/system/205-stack-django.bats \
	tests/system/206-stack-express.bats \
	tests/system/136-reload-versus-kill.bats \
	tests/system/077-allocation-sweeps.bats \
	tests/system/124-stack.bats \
	tests/system/071-faults-f.bats \
	tests/system/080-faults-c.bats \
	tests/system/150-examples.bats \
	tests/system/211-programs.bats \
	tests/system/046-jobs.bats \
	tests/system/041-list.bats \
	tests/system/137-reload-probation.bats \
	tests/system/203-recipe-ssr.bats \
	tests/system/135-stop-wrappers.bats \
	tests/system/196-recipes-releases.bats \
	tests/system/197-deploy-project.bats \
	tests/system/269-own-project.bats \
	tests/system/198-project-walk.bats \
	tests/system/199-saved-releases.bats \
	tests/system/160-node-preload.bats \
	tests/system/050-policies.bats \
	tests/system/090-programs.bats \
	tests/system/248-stateful.bats \
	tests/system/246-extras.bats \
	tests/system/181-import-complete.bats \
	tests/system/182-develop.bats \
	tests/system/043-screen.bats \
	tests/system/165-node-metrics.bats \
	tests/system/166-node-single.bats \
	tests/system/167-node-accept-order.bats \
	tests/system/005-hello.bats \
	tests/system/212-own-port-keys.bats \
	tests/system/222-page.bats \
	tests/system/052-schedule.bats \
	tests/system/170-bind.bats \
	tests/system/085-errors.bats \
	tests/system/086-hints.bats \
	tests/system/002-teardown.bats \
	tests/system/190-recipes-python.bats \
	tests/system/219-own-address.bats \
	tests/system/164-node-spares.bats \
	tests/system/200-recipe-express.bats \
	tests/system/241-sandbox-apps.bats \
	tests/system/202-recipe-socketio.bats \
	tests/system/045-command-paths.bats \
	tests/system/075-faults-t.bats \
	tests/system/193-recipe-java.bats \
	tests/system/195-recipe-server-starter.bats \
	tests/system/056-limits.bats \
	tests/system/221-monitoring.bats \
	tests/system/194-recipe-go-http.bats \
	tests/system/191-recipes-ruby.bats \
	tests/system/112-recipe-go.bats \
	tests/system/201-recipe-fastify.bats \
	tests/system/204-recipes-ports.bats \
	tests/system/151-exercise.bats \
	tests/system/230-hosts.bats \
	tests/system/330-alert-recipes.bats \
	tests/system/324-direct-node.bats \
	tests/system/231-hosts-migration.bats \
	tests/system/233-recipe-deploy-script.bats \
	tests/system/192-recipe-php.bats \
	tests/system/334-recipes-nginx.bats \
	tests/system/111-recipe-asyncio.bats \
	tests/system/242-max-cpu.bats \
	tests/system/271-low-memory.bats \
	tests/system/207-own-workers.bats \
	tests/system/049-node-primary.bats
if HAVE_BATS
SHORT_TESTS += $(short_system_tests)
SHORT_PLAIN_TESTS += $(short_plain_system_tests)
LONG_TESTS += $(long_system_tests)
LONG_PLAIN_TESTS += $(long_plain_system_tests)
endif
EXTRA_DIST += $(short_system_tests) $(short_plain_system_tests) $(long_system_tests) \
	$(long_plain_system_tests)
# Real Node workers of several versions.
EXTRA_DIST += tests/node/cases.cjs tests/node/conformance.cjs tests/node/conformance.tap \
	tests/node/module.mjs tests/node/stacks
EXTRA_DIST += tests/lib/state.bash \
	tests/lib/differential.bash \
	tests/lib/sandbox.bash \
	tests/system/json-server/package-lock.json \
	tests/system/json-server/package.json \
	tests/system/tools/package-lock.json \
	tests/system/tools/package.json \
	tests/system/vite/package-lock.json \
	tests/system/vite/package.json \
	tests/system/import \
	tests/system/saved \
	tests/system/stopping \
	tests/node/app.mjs \
	tests/node/preload.test.cjs \
	tests/system/programs/accept-order.cjs \
	tests/system/programs/addresswalk.py \
	tests/system/programs/asio_server.cc \
	tests/system/programs/attempt.py \
	tests/system/programs/binds.py \
	tests/system/programs/cluster.js \
	tests/system/programs/early.py \
	tests/system/programs/echo.py \
	tests/system/programs/einhorn.rb \
	tests/system/programs/failing.cjs \
	tests/system/programs/hang/Hang.java \
	tests/system/programs/hang/app.js \
	tests/system/programs/hang/app.py \
	tests/system/programs/hang/main.go \
	tests/system/programs/health.py \
	tests/system/programs/keeps_asking.py \
	tests/system/programs/ledger.py \
	tests/system/programs/look.cjs \
	tests/system/programs/messages/check.py \
	tests/system/programs/messages/worker.cjs \
	tests/system/programs/messages/worker.py \
	tests/system/programs/nodelike.py \
	tests/system/programs/notify.py \
	tests/system/programs/observer.c \
	tests/system/programs/observer.cjs \
	tests/system/programs/socketcalls.cjs \
	tests/system/programs/socketcalls.py \
	tests/system/programs/pages.js \
	tests/system/programs/plain.cjs \
	tests/system/programs/ring.py \
	tests/system/programs/seat.py \
	tests/system/programs/server.js \
	tests/system/programs/server.py \
	tests/system/programs/take.py \
	tests/system/programs/talk.py \
	tests/system/programs/troubled.cjs \
	tests/system/programs/wsgi.py

# What brood-bind.so promises to programs; it speaks TAP itself. Without sanitizers, as programs are.
check_PROGRAMS += tests/system/next_runs
tests_system_next_runs_LDADD = $(BASE_LIBS)

if HAVE_LLHTTP
check_PROGRAMS += tests/system/hang_worker
tests_system_hang_worker_SOURCES = tests/system/programs/hang/worker.c
tests_system_hang_worker_LDADD = $(SERVICE_LIBS)

check_PROGRAMS += tests/system/message_worker
tests_system_message_worker_SOURCES = tests/system/programs/messages/worker.c
tests_system_message_worker_LDADD = $(SERVICE_LIBS)

check_PROGRAMS += tests/system/service_worker
tests_system_service_worker_SOURCES = tests/system/programs/service.c
tests_system_service_worker_LDADD = $(SERVICE_LIBS)
endif

check_PROGRAMS += tests/system/bind_cases
tests_system_bind_cases_SOURCES = tests/system/bind_cases.c $(test_ports)
tests_system_bind_cases_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/tests/lib
tests_system_bind_cases_CFLAGS = $(plain_cflags) -pthread
tests_system_bind_cases_LDFLAGS = $(HARDEN_LDFLAGS) -pthread
SHORT_TESTS += tests/system/bind_cases

# Not of bats: the load tests speak TAP themselves.
EXTRA_DIST += tests/system/090-load.tap tests/records
