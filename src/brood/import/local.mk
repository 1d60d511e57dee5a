# Converts other supervisors' files into a configuration: text in, text out.
noinst_LIBRARIES += src/brood/import/libimport.a
src_brood_import_libimport_a_SOURCES = \
	src/brood/import/broodkeys.c \
	src/brood/import/broodkeys.h \
	src/brood/import/bundler.c \
	src/brood/import/bundler.h \
	src/brood/import/commandline.c \
	src/brood/import/crontab.c \
	src/brood/import/draft.c \
	src/brood/import/draft.h \
	src/brood/import/import.h \
	src/brood/import/literal.c \
	src/brood/import/pm2.c \
	src/brood/import/pm2.h \
	src/brood/import/pm2_deploy.c \
	src/brood/import/pm2_env.c \
	src/brood/import/pm2_fallback.c \
	src/brood/import/pm2_life.c \
	src/brood/import/pm2_refer.c \
	src/brood/import/pm2_run.c \
	src/brood/import/pm2_times.c \
	src/brood/import/pm2_value.c \
	src/brood/import/procfile.c \
	src/brood/import/sections.c \
	src/brood/import/sections.h \
	src/brood/import/splitwords.c \
	src/brood/import/splitwords.h \
	src/brood/import/supervisord.c \
	src/brood/import/supervisord.h \
	src/brood/import/supervisord_keys.c \
	src/brood/import/supervisord_output.c \
	src/brood/import/supervisord_program.c \
	src/brood/import/supervisord_value.c \
	src/brood/import/systemd.c \
	src/brood/import/systemd.h \
	src/brood/import/systemd_condition.c \
	src/brood/import/systemd_env.c \
	src/brood/import/systemd_exec.c \
	src/brood/import/systemd_left.c \
	src/brood/import/systemd_life.c \
	src/brood/import/systemd_sandbox.c \
	src/brood/import/systemd_service.c \
	src/brood/import/systemd_socket.c \
	src/brood/import/systemd_timer.c \
	src/brood/import/systemd_unit.c \
	src/brood/import/systemd_unit.h \
	src/brood/import/systemd_value.c

# The command itself.
src_brood_libcli_a_SOURCES += src/brood/import/importverb.c \
	src/brood/import/importfile.c \
	src/brood/import/importfile.h \
	src/brood/import/import_node.c \
	src/brood/import/import_node.h
