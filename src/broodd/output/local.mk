# Reads the output of workers and passes it to the log writer.
noinst_LIBRARIES += src/broodd/output/liboutput.a
src_broodd_output_liboutput_a_SOURCES = \
	src/broodd/output/handles.c \
	src/broodd/output/handles.h \
	src/broodd/output/lastlines.c \
	src/broodd/output/lastlines.h \
	src/broodd/output/logproc.c \
	src/broodd/output/logproc.h \
	src/broodd/output/output.c \
	src/broodd/output/output.h \
	src/broodd/output/screenline.c \
	src/broodd/output/screenline.h \
	src/broodd/output/sink.c \
	src/broodd/output/sink.h \
	src/broodd/output/source.c \
	src/broodd/output/source.h \
	src/broodd/output/terminal.c \
	src/broodd/output/terminal.h
