/*
 * conffile: loads a configuration for the CLI, with the rules that broodd applies to a file.
 */
#include "brood/start/conffile.h"

#include <unistd.h>

#include "lib/util/str.h"

struct conf *
conffile_load_source(struct conf_source source, struct str *errors)
{
	struct conf_errors errs = {0};
	struct conf *conf = NULL;

	if (!source.environ)
		source.environ = environ;
	source.check_owner = geteuid() == 0 && !source.text;
	(void)conf_load(&source, &conf, &errs);
	for (size_t i = 0; errors && i < errs.len; i++)
		str_addf(errors, "%s%s", i > 0 ? "\n" : "", errs.text[i]);
	conf_errors_free(&errs);
	return conf;
}

struct conf *
conffile_load(const char *path, struct str *errors)
{
	return conffile_load_source((struct conf_source){.path = path}, errors);
}
