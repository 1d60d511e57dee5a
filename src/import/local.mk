# Files of other supervisors become a configuration: text in, text out.
noinst_LTLIBRARIES += src/import/libimport.la
src_import_libimport_la_SOURCES = \
	src/import/bundler.c \
	src/import/bundler.h \
	src/import/commandline.c \
	src/import/crontab.c \
	src/import/draft.c \
	src/import/draft.h \
	src/import/import.h \
	src/import/sections.c \
	src/import/sections.h \
	src/import/literal.c \
	src/import/pm2.c \
	src/import/pm2.h \
	src/import/pm2_env.c \
	src/import/pm2_life.c \
	src/import/pm2_run.c \
	src/import/pm2_times.c \
	src/import/pm2_value.c \
	src/import/procfile.c \
	src/import/supervisord.c \
	src/import/supervisord.h \
	src/import/supervisord_output.c \
	src/import/supervisord_program.c \
	src/import/supervisord_value.c \
	src/import/splitwords.c \
	src/import/splitwords.h \
	src/import/systemd.c \
	src/import/systemd.h \
	src/import/systemd_env.c \
	src/import/systemd_exec.c \
	src/import/systemd_left.c \
	src/import/systemd_life.c \
	src/import/systemd_service.c \
	src/import/systemd_socket.c \
	src/import/systemd_timer.c \
	src/import/systemd_unit.c \
	src/import/systemd_unit.h \
	src/import/systemd_value.c
