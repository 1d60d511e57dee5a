# Translates PM2's command line.
src_brood_libcli_a_SOURCES += \
	src/brood/pm2/args.c \
	src/brood/pm2/args.h \
	src/brood/pm2/call.h \
	src/brood/pm2/ecosystem.c \
	src/brood/pm2/listing.c \
	src/brood/pm2/logrotate.c \
	src/brood/pm2/pm2verb.c \
	src/brood/pm2/save.c \
	src/brood/pm2/select.c \
	src/brood/pm2/state.c \
	src/brood/pm2/workers.c
