/*
 * deploy: `brood apply` and `brood deploy`. Both find the master that runs a project, or start one.
 * apply then changes only what differs; deploy reloads everything and starts what is stopped.
 */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "brood/cli.h"
#include "brood/commands.h"
#include "brood/commands/apply.h"
#include "brood/start/conffile.h"
#include "brood/start/project.h"
#include "brood/start/resolve.h"
#include "brood/start/savedverb.h"
#include "brood/start/session.h"
#include "brood/start/start.h"
#include "brood/start/startmaster.h"
#include "lib/client/member.h"
#include "lib/proto/printable.h"

/* --- no master runs ------------------------------------------------------------------------- */

/* Has broodd look for the users, programs and directories, too. */
static int
test_file(const struct cli *cli)
{
	const char *args[] = {"-t", "-c", cli->config, NULL};
	struct str said = {0};
	int code = launch_capture_broodd(cli, args, &said);

	if (code != CLI_OK)
		cli_fail(cli, code, "%.*s", (int)said.len - (said.len > 0), str_text(&said));
	str_free(&said);
	return code;
}

static int
start_with_plan(struct cli *cli, const struct conf *conf)
{
	json_t *result = json_pack("{s:[]}", "plan"), *plan = json_object_get(result, "plan");
	int code = cli->dry_run ? test_file(cli) : CLI_OK;

	for (size_t i = 0; i < conf->apps_len; i++)
		(void)json_array_append_new(
		    plan, json_pack("{s:s, s:s, s:s}", "app", conf->apps[i]->name, "action",
		              "start", "why",
		              conf->apps[i]->autostart
		                  ? "not running"
		                  : "not running; autostart = no leaves it stopped"));
	if (code == CLI_OK)
		apply_print_plan(cli, plan);
	cli->plan = plan;
	if (code == CLI_OK && !cli->dry_run)
		code = savedverb_start_file(cli);
	else if (code == CLI_OK && cli->json)
		(void)cli_print_json(cli, result, false);
	cli->plan = NULL;
	json_decref(result);
	return code;
}

/* The system-wide file is installed as a sample that runs the demo server. */
static bool
is_sample(const struct conf *conf)
{
	return conf->apps_len == 1 && strcmp(path_base(conf->apps[0]->argv[0]), "brood-hello") == 0;
}

static int
refuse_without_file(const struct cli *cli)
{
	cli_fail(cli, CLI_CONFIG, "no configuration: there is no brood.conf here");
	cli_hint(cli,
	    "`brood %s FILE` names a file; `brood %s -i NAME` uses a running instance's file",
	    cli->verb->name, cli->verb->name);
	return CLI_CONFIG;
}

/* --- a file --------------------------------------------------------------------------------- */

static void
print_file(const struct cli *cli, const char *file)
{
	if (cli->json)
		return;
	printf("using ");
	term_put(stdout, file);
	(void)putchar('\n');
}

static int
start_master(struct cli *cli, bool is_system_file)
{
	struct str errors = {0};
	struct conf *conf = conffile_load(cli->config, &errors);
	int code;

	if (!conf) {
		code = cli_fail(cli, CLI_CONFIG, "%s", str_text(&errors));
	} else if (is_system_file && is_sample(conf)) {
		code = refuse_without_file(cli);
	} else {
		print_file(cli, cli->config);
		code = start_with_plan(cli, conf);
	}
	conf_unref(conf);
	str_free(&errors);
	return code;
}

/* Calls to_master() for the master that runs from the file, or starts one. */
static int
use_file(struct cli *cli, int (*to_master)(struct cli *cli))
{
	bool is_default = !cli->config && !cli->instance_name;
	struct failure f = {0};
	int r;

	session_resolve_path();
	if (is_default && !(cli->config = launch_find_config()))
		return refuse_without_file(cli);
	r = project_find_master(cli, &f);
	if (r == 0)
		return start_master(cli, is_default && strcmp(cli->config, PROJECT_FILE) != 0);
	if (r < 0 || instance_get_status(&cli->instance, 0, &f) < 0)
		return cli_fail_done(cli, &f);
	if (!json_is_true(json_object_get(cli->instance.status, "adhoc")))
		print_file(
		    cli, cli->config ? cli->config : text_of(cli->instance.status, "config"));
	return to_master(cli);
}

int
cmd_apply(struct cli *cli)
{
	return use_file(cli, apply_to_master);
}

/* --- deploy --------------------------------------------------------------------------------- */

static int
deploy_instance(struct cli *cli)
{
	return deploy_to_master(cli, NULL, NULL);
}

static int
deploy_file(struct cli *cli)
{
	if (cli_changes_app(cli))
		return cli_fail(cli, CLI_USAGE,
		    "-e, --set and --update-env need an app that has no file; edit the file instead");
	return use_file(cli, deploy_instance);
}

/* An app that is new in ./brood.conf is not known yet. */
static int
deploy_new_app(struct cli *cli, const char *name)
{
	struct conf *conf = conffile_load(PROJECT_FILE, NULL);
	bool has_app = conf && conf_find_app(conf, name);
	struct failure f = {0};
	int r;

	conf_unref(conf);
	if (!has_app) {
		cli_fail(cli, CLI_FAILED, "there is no app or file \"%s\": see `brood ls`", name);
		cli_hint(cli, "to deploy a program: brood deploy -- COMMAND");
		return CLI_FAILED;
	}
	cli->config = PROJECT_FILE;
	r = project_find_master(cli, &f);
	if (r < 0)
		return cli_fail_done(cli, &f);
	return r > 0 ? deploy_to_master(cli, name, NULL) : deploy_file(cli);
}

/* A master has to run before it can take changed variables or settings. */
static int
deploy_stopped(struct cli *cli, const struct resolved *r, const char *name)
{
	json_t *documents = cli->documents;
	struct failure f = {0};
	int code;

	if (!cli_changes_app(cli))
		return savedverb_start(cli, r, name);
	cli->documents = json_array();
	code = savedverb_start(cli, r, name);
	cli_pass_documents(cli, documents, code != CLI_OK);
	instance_done(&cli->instance);
	cli->instance_name = r->saved.name;
	if (code == CLI_OK && instance_pick(cli_scope(cli), NULL, &cli->instance, &f) < 0)
		return cli_fail_done(cli, &f);
	return code == CLI_OK ? deploy_instance(cli) : code;
}

/* name: an app, an instance or a file; NULL for the instance of -i. */
static int
deploy_named(struct cli *cli, const char *name)
{
	struct failure f = {0};
	struct resolved r;
	struct stat st;
	int code;

	resolve_name(cli, name, &r);
	if (r.kind == RESOLVED_STOPPED) {
		code = deploy_stopped(cli, &r, name);
	} else if (r.instance.client) {
		cli->instance = instance_take(&r.instance);
		code = r.kind == RESOLVED_APP ? deploy_to_master(cli, name, NULL)
		                              : deploy_instance(cli);
	} else if (r.kind == RESOLVED_NOTHING && !name && access(PROJECT_FILE, F_OK) == 0) {
		cli->config = PROJECT_FILE;
		code = deploy_file(cli);
	} else if (r.kind != RESOLVED_NOTHING || !name) {
		if (instance_pick(cli_scope(cli), name, &cli->instance, &f) == 0)
			failure_set(&f, CLI_NO_MASTER, "the master of %s does not answer",
			    name ? name : cli->instance_name);
		resolved_explain(&r, &f);
		code = cli_fail_done(cli, &f);
	} else if (strchr(name, '/') || word_ends(name, ".conf") ||
	           (stat(name, &st) == 0 && S_ISREG(st.st_mode))) {
		cli->config = name;
		code = deploy_file(cli);
	} else {
		code = deploy_new_app(cli, name);
	}
	resolved_done(&r);
	return code;
}

int
cmd_deploy(struct cli *cli)
{
	const char *name = cli->args_len > 0 ? cli->args[0] : NULL;

	if (cli->hold_ms > 0 && cli->canary == 0)
		return cli_fail(cli, CLI_USAGE, "--hold requires --canary N");
	if (cli->dashes && name && cli->command_at == 0 && !cli->config)
		return start_or_deploy_command(cli);
	if ((name && (cli->dashes || cli->config)) || start_describes_program(cli))
		return cli_fail(
		    cli, CLI_USAGE, "deploy takes a file, apps, or options followed by -- COMMAND");
	if (name || (cli->instance_name && !cli->config))
		return deploy_named(cli, name);
	return deploy_file(cli);
}
