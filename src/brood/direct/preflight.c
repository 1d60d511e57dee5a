/*
 * preflight: a switch from supervisord stops every program first, so whatever brood would refuse must be
 * known beforehand. Weak evidence of a second copy only draws a warning.
 */
#include "brood/direct/preflight.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "brood/cli/cli.h"
#include "brood/cli/launch.h"
#include "brood/direct/fileapps.h"
#include "brood/direct/rival.h"
#include "lib/linux/cred.h"
#include "lib/linux/memfile.h"
#include "lib/util/fd.h"

/* `brood run` only warns, because earlier versions ran the file regardless. */
int
preflight_check_rival(const struct cli *cli, const char *file)
{
	struct rival rival = rival_find(file);

	if (rival.pid == 0)
		return CLI_OK;
	if (cli->dry_run || cli->verb->file == FILE_RUNS || !rival.is_credible) {
		cli_hint(cli,
		    "warning: %ssupervisord (pid %d) is still running %s; stop it, or every program will run twice",
		    rival.is_credible ? "" : "another user's ", (int)rival.pid, file);
		return CLI_OK;
	}
	cli_fail(cli, CLI_FAILED,
	    "nothing was changed: supervisord (pid %d) is still running %s, so every program would run twice",
	    (int)rival.pid, file);
	cli_hint(cli, "stop it, and keep it from starting again; on Debian, run "
	              "`systemctl mask --now supervisor`");
	return CLI_FAILED;
}

/* Other users can neither list root's run directory nor ask its masters, but they can see a socket. */
static bool
has_root_master(const struct rundir_places *places, const char *name)
{
	bool is_found = false;

	for (size_t i = 0; i < places->len && !is_found; i++) {
		struct str path = {0};
		struct stat st;

		str_addf(&path, "%s/%s.sock", places->at[i], name);
		is_found = lstat(str_text(&path), &st) == 0 && st.st_uid == 0;
		str_free(&path);
	}
	return is_found;
}

static bool
names_other_user(const struct draft_app *app)
{
	const char *user = draft_get_key(app, "user");
	struct cred_user account;
	bool is_other;

	if (!user || cred_lookup(user, NULL, &account) < 0)
		return false;
	is_other = account.uid != geteuid();
	cred_user_free(&account);
	return is_other;
}

/* A program in a user's own file may share a name with one of root's by chance. */
int
preflight_check_owner(const struct fileapps *fa)
{
	const struct cli *cli = fa->file.cli;
	struct stat st;

	if (geteuid() == 0 || json_object_size(fa->origin.apps) > 0 ||
	    stat(fa->origin.file, &st) < 0)
		return CLI_OK;
	for (size_t i = 0; i < fa->draft.apps_len; i++) {
		const char *name = draft_app_name(fa->draft.apps[i]);

		if (!has_root_master(&cli->places, name))
			continue;
		if (st.st_uid != geteuid() || names_other_user(fa->draft.apps[i]) ||
		    rival_root_runs_as_caller(name)) {
			cli_fail(cli, CLI_FAILED,
			    "nothing was changed: root already runs %s; repeat the command with sudo",
			    name);
			cli_hint(cli, "if yours is a different program, rename it");
			return CLI_FAILED;
		}
		cli_hint(cli,
		    "warning: root also runs an app called %s; if it is this program, run "
		    "`brood delete %s`, and use sudo",
		    name, fa->file.file);
	}
	return CLI_OK;
}

void
preflight_test_program(const struct fileapps *fa, const struct fileapp *app, const struct str *text,
    struct str *errors)
{
	const struct draft part = {
	    .file = fa->draft.file, .apps = fa->draft.apps + app->index, .apps_len = 1};
	int fd = memfile_new("brood-test", text->data, text->len, 0);
	size_t len_before = errors->len;
	struct str output = {0};
	char path[32], *line;

	/* As root, broodd refuses a file that others may write. */
	if (fd < 0 || fchmod(fd, 0600) < 0 || fcntl(fd, F_SETFD, 0) < 0) {
		str_addf(errors, "cannot test %s: %s\n", app->name, strerror(fd < 0 ? -fd : errno));
		fd_close(&fd);
		return;
	}
	(void)snprintf(path, sizeof(path), "/dev/fd/%d", fd);
	if (launch_capture_broodd(
	        fa->file.cli, (const char *const[]){"-t", "-c", path, NULL}, &output) != CLI_OK) {
		for (char *rest = output.data; (line = strsep(&rest, "\n"));) {
			if (!*line || word_begins(line, "warning: "))
				continue;
			import_add_relocated(&part, str_text(text), path, line, errors);
			str_add_char(errors, '\n');
		}
		if (errors->len == len_before)
			str_addf(errors, "cannot test %s: broodd failed\n", app->name);
	}
	str_free(&output);
	fd_close(&fd);
}
