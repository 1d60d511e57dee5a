# brood-connect.so is linked against no C library, so it loads with whichever one the program uses. It needs
# only a few functions of the shared files, and the linker drops the rest.
bindexec_LTLIBRARIES += brood-connect.la
brood_connect_la_SOURCES = \
	src/brood-connect/connect.c \
	src/lib/cmdline/classify.c \
	src/lib/cmdline/nodewords.c \
	src/lib/util/words.c
brood_connect_la_CFLAGS = $(WARN_CFLAGS) $(WERROR_CFLAGS) -fvisibility=hidden -ffunction-sections
brood_connect_la_LDFLAGS = $(HARDEN_LDFLAGS:-pie=) -Wc,-nostdlib -Wl,--gc-sections -Wl,--as-needed \
	-module -avoid-version -shared
