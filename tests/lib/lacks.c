/*
 * lacks FACILITY...: the probes of facility.h, for shell scripts. Prints the reason to skip for the
 * first facility that is missing, or nothing if all are available.
 */
#include "facility.h"

int
main(int argc, char **argv)
{
	for (int i = 1; i < argc; i++) {
		const char *reason = facility_check(argv[i]);

		if (reason)
			return puts(reason) == EOF ? EXIT_FAILURE : EXIT_SUCCESS;
	}
	return EXIT_SUCCESS;
}
