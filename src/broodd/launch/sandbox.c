/*
 * The sandbox policy of an app: the system, the app's own files and the configured paths, minus what
 * belongs to other apps and to the master.
 */
#include "broodd/launch/sandbox.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utlist.h>

#include "broodd/launch/launch.h"
#include "broodd/launch/libexec.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/loop.h"
#include "lib/linux/landlock.h"
#include "lib/linux/script.h"
#include "lib/rundir/apptmp.h"
#include "lib/util/err.h"
#include "lib/util/mem.h"
#include "lib/util/words.h"

static const char *const system_paths[] = {"/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64",
    "/etc", "/proc", "/sys", "/nix/store", "/gnu/store", NULL};
static const char *const devices[] = {
    "/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty", NULL};
/* The C library uses these for logging and for looking up hosts and users. */
static const char *const system_sockets[] = {"/dev/log", "/run/systemd/journal",
    "/run/systemd/resolve", "/run/systemd/userdb", "/run/nscd", "/var/lib/sss/pipes", NULL};
/* Where /etc/resolv.conf may point. Those files are replaced, so a rule needs their directory. */
static const char *const resolver_paths[] = {
    "/run/systemd/resolve", "/run/resolvconf", "/run/NetworkManager", "/etc/resolv.conf", NULL};
/* The parts of an installation, such as a virtualenv or a Node.js from nvm, next to its bin/. */
static const char *const runtime_parts[] = {
    "bin", "lib", "lib64", "libexec", "share", "ssl", "conf", "pyvenv.cfg", NULL};
/* The directories of these files have everything that brood loads into workers. */
static const char *const own_files[] = {"node-preload.cjs", "brood-bind.so", NULL};
/* System paths that stay open even as another app's working directory. */
static const char *const shared_directories[] = {"/usr/bin", "/usr/sbin", "/usr/lib", "/usr/share",
    "/usr/local", "/usr/local/bin", "/usr/local/sbin", "/usr/local/lib", NULL};

/* Resolves a path, relative to base unless that is NULL. Sets errno on failure. */
static bool
resolve_path(const char *base, const char *path, char ret[PATH_MAX])
{
	char joined[PATH_MAX];

	if (!base || *path == '/')
		return realpath(path, ret) != NULL;
	errno = ENAMETOOLONG;
	return (size_t)snprintf(joined, sizeof(joined), "%s/%s", base, path) < sizeof(joined) &&
	       realpath(joined, ret);
}

static void
allow_path(
    struct landlock_policy *p, const char *base, const char *path, enum landlock_access access)
{
	char real[PATH_MAX];

	/* A missing path only narrows the sandbox. */
	if (path && resolve_path(base, path, real) && !landlock_allows(p, real, access))
		landlock_add_path(p, real, access);
}

static void
allow_paths(struct landlock_policy *p, const char *base, const char *const *paths,
    enum landlock_access access)
{
	for (; paths && *paths; paths++)
		allow_path(p, base, *paths + (**paths == '-'), access);
}

bool
sandbox_is_too_wide(const struct loop *l, const char *directory)
{
	char real[PATH_MAX];

	for (char **var = l->options.environ; var && *var; var++)
		if (word_begins(*var, "HOME=") && realpath(strchr(*var, '=') + 1, real) &&
		    landlock_is_within(real, directory))
			return true;
	return landlock_is_within("/home", directory);
}

/* Allows a program, and the installation that it is part of if its path is PREFIX/bin/NAME. */
static void
allow_installation(const struct loop *l, struct landlock_policy *p, const char *program)
{
	char copy[PATH_MAX], bin[PATH_MAX], lib[PATH_MAX];
	const char *prefix;

	(void)snprintf(copy, sizeof(copy), "%s", program);
	if (realpath(dirname(copy), bin) && strcmp(path_base(bin), "bin") == 0) {
		prefix = dirname(bin);
		if (!sandbox_is_too_wide(l, prefix) && resolve_path(prefix, "lib", lib))
			for (const char *const *part = runtime_parts; *part; part++)
				/* ~/.local/share holds the user's data. */
				if (!word_ends(prefix, "/.local") || strcmp(*part, "share") != 0)
					allow_path(p, prefix, *part, LANDLOCK_READ);
	}
	allow_path(p, NULL, program, LANDLOCK_READ);
}

/* Finds a command as spawn_resolve() does, but keeps its last symbolic link: that of a virtualenv
 * leads out of it. */
static bool
locate_command(const struct launch *la, const char *name, char ret[PATH_MAX])
{
	const char *dir = strchr(name, '/') ? "" : environment_get(&la->env, "PATH");

	for (; dir; dir = strchr(dir, ':'), dir = dir ? dir + 1 : NULL) {
		int len = (int)strcspn(dir, ":");
		bool is_absolute = (len > 0 ? *dir : *name) == '/';

		if (snprintf(ret, PATH_MAX, "%s%s%.*s%s%s", is_absolute ? "" : la->directory,
		        is_absolute ? "" : "/", len, dir, len > 0 ? "/" : "", name) < PATH_MAX &&
		    access(ret, X_OK) == 0)
			return true;
	}
	return false;
}

/* Allows a command and, if it is a script, its interpreter. */
static void
allow_command(
    const struct loop *l, const struct launch *la, struct landlock_policy *p, const char *name)
{
	char path[PATH_MAX], real[PATH_MAX];
	struct script script;

	for (int depth = 0; depth < 2 && locate_command(la, name, path) && realpath(path, real);
	     depth++) {
		allow_installation(l, p, path);
		if (strcmp(path, real) != 0)
			allow_installation(l, p, real);
		if (script_read(real, &script) != 1)
			break;
		name = script.interpreter;
	}
}

static void
allow_programs(const struct loop *l, const struct launch *la, struct landlock_policy *p)
{
	char *const *const commands[] = {
	    la->argv, la->app->release, la->app->ready_argv, la->app->probe_argv};
	struct str path = {0};
	char real[PATH_MAX];

	for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++)
		if (commands[i])
			allow_command(l, la, p, commands[i][0]);
	allow_command(l, la, p, la->program); /* a release link may point elsewhere by now */
	for (const char *const *name = own_files; *name; name++)
		if (realpath(launch_libexec(*name, &path), real))
			allow_path(p, NULL, dirname(real), LANDLOCK_READ);
	p->failed |= str_failed(&path);
	str_free(&path);
}

/* Returns false if file permissions already keep the workers out. It errs toward true. */
static bool
is_reachable(const struct launch *la, const char *real)
{
	uid_t uid = la->change_user ? la->user.uid : geteuid();
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s", real);
	for (char *slash; uid != 0 && (slash = strrchr(path, '/')); *slash = '\0')
		if (stat(path, &st) == 0 && st.st_uid != uid && (st.st_mode & 077) == 0)
			return false;
	return true;
}

/* Closing a path has a price (see landlock.h), so it is done only where it changes anything. */
static void
close_real_path(const struct launch *la, struct landlock_policy *p, const char *real)
{
	for (size_t i = 0; i < p->paths_len; i++)
		if (p->paths[i].access != LANDLOCK_CONNECT && strcmp(p->paths[i].path, real) == 0)
			return;
	if ((landlock_allows(p, real, LANDLOCK_READ) || landlock_allows(p, real, LANDLOCK_WRITE)) &&
	    is_reachable(la, real))
		landlock_add_path(p, real, LANDLOCK_CLOSED);
}

static void
close_path(const struct launch *la, struct landlock_policy *p, const char *path)
{
	char real[PATH_MAX];

	if (path && realpath(path, real))
		close_real_path(la, p, real);
}

static bool
is_same_text(const char *a, const char *b)
{
	return a && b && strcmp(a, b) == 0;
}

static void
close_env_file(const struct launch *la, struct landlock_policy *p, const char *path)
{
	if (!is_same_text(path, la->app->env_file) && !is_same_text(path, la->app->dotenv))
		close_path(la, p, path);
}

static void
close_others(const struct loop *l, const struct launch *la, struct landlock_policy *p)
{
	char *state = rundir_state_default(), real[PATH_MAX];
	const char *last_file = NULL;
	const struct launch *other;

	p->failed |= !state;
	close_path(la, p, state);
	mem_free(state);
	close_path(la, p, l->options.run_dir);
	/* /etc/brood also has the configuration of other instances. */
	if (!la->conf->labelled && realpath(la->conf->path, real) &&
	    word_ends(dirname(real), "/etc/brood"))
		close_real_path(la, p, real);
	DL_FOREACH (l->launches->all, other) {
		if (strcmp(other->app->name, la->app->name) == 0)
			continue;
		if (!word_is(other->directory, shared_directories))
			close_real_path(la, p, other->directory);
		if (!is_same_text(other->app->file, last_file))
			close_path(la, p, last_file = other->app->file);
		close_env_file(la, p, other->app->env_file);
		close_env_file(la, p, other->app->dotenv);
	}
}

/* Unlike allow_paths(), this also records a path that another rule covers, so that it is not closed. */
static void
allow_configured(const struct launch *la, struct landlock_policy *p, char *const *paths,
    enum landlock_access access)
{
	char real[PATH_MAX];

	for (; paths && *paths; paths++)
		if (resolve_path(la->directory, *paths + (**paths == '-'), real))
			landlock_add_path(p, real, access);
}

static void
allow_peers(const struct launch *la, const struct launch_worker *w, bool is_probe,
    struct landlock_policy *p)
{
	const struct conf_ports *ports = &la->app->sandbox_connect;

	allow_paths(p, NULL, system_sockets, LANDLOCK_CONNECT);
	if (w) {
		allow_path(p, NULL, w->notify_path, LANDLOCK_CONNECT);
		allow_path(p, NULL, w->einhorn_path, LANDLOCK_CONNECT);
		allow_path(p, NULL, w->metrics_path, LANDLOCK_WRITE); /* a FIFO */
	}
	p->limits_ports = ports->is_limited;
	for (size_t i = 0; i < ports->len; i++)
		landlock_add_port(p, ports->at[i]);
	for (size_t i = 0; is_probe && i < la->listeners_len; i++)
		if (la->listeners[i]->kind == LISTEN_TCP)
			landlock_add_port(p, la->listeners[i]->port);
		else
			allow_path(p, NULL, la->listeners[i]->path, LANDLOCK_CONNECT);
}

static int
allow_tmpdir(const struct loop *l, const struct launch *la, struct landlock_policy *p)
{
	const struct loop_options *o = &l->options;
	struct str path = {0};
	int r;

	if (o->lock_fd < 0)
		return 0;
	r = apptmp_make(
	    o->run_dir, o->name, la->app->name, la->change_user ? la->user.uid : geteuid());
	apptmp_add_path(&path, o->run_dir, o->name, la->app->name);
	if (r == 0 && !str_failed(&path))
		allow_path(p, NULL, str_text(&path), LANDLOCK_WRITE);
	p->failed |= str_failed(&path);
	str_free(&path);
	return r;
}

int
sandbox_make_policy(const struct loop *l, const struct launch *la, const struct launch_worker *w,
    bool is_probe, struct landlock_policy *ret)
{
	int r;

	*ret = (struct landlock_policy){.abi = landlock_abi()};
	allow_paths(ret, NULL, system_paths, LANDLOCK_READ);
	allow_paths(ret, NULL, resolver_paths, LANDLOCK_READ);
	allow_paths(ret, NULL, devices, LANDLOCK_WRITE);
	if (!sandbox_is_too_wide(l, la->directory))
		landlock_add_path(ret, la->directory, LANDLOCK_READ);
	allow_configured(la, ret, la->app->sandbox_read, LANDLOCK_READ);
	allow_configured(la, ret, la->app->sandbox_write, LANDLOCK_WRITE);
	allow_programs(l, la, ret);
	close_others(l, la, ret);
	allow_programs(l, la, ret); /* again, for those in a directory that was just closed */
	allow_peers(la, w, is_probe, ret);
	r = allow_tmpdir(l, la, ret);
	if (la->app->sandbox == SANDBOX_YES && ret->abi < LANDLOCK_ABI_SCOPES)
		return -ENOTSUP;
	return ret->failed ? -ENOMEM : r;
}

static int
check_paths(const struct launch *la, const char *key, char *const *paths, struct err *e)
{
	char real[PATH_MAX];

	for (; paths && *paths; paths++) {
		struct str hint = {0};
		int error;

		if (**paths == '-' || resolve_path(la->directory, *paths, real))
			continue;
		error = errno;
		if (!conf_add_hint(*paths, &hint))
			str_add(&hint, "create it, or prefix it with - to make it optional");
		(void)err_set(
		    e, -error, "%s = %s: %s; %s", key, *paths, strerror(error), str_text(&hint));
		str_free(&hint);
		return -error;
	}
	return 0;
}

int
sandbox_check(const struct launch *la, struct err *e)
{
	struct str gaps = {0};
	int r;

	if (la->app->sandbox == SANDBOX_NO)
		return 0;
	if (la->app->sandbox == SANDBOX_YES && landlock_abi() < LANDLOCK_ABI_SCOPES) {
		landlock_add_gaps(&gaps, landlock_abi(), la->app->sandbox_connect.is_limited);
		r = err_set(e, -ENOTSUP,
		    "sandbox = yes: this kernel cannot restrict %s; use Linux 6.12 or later with "
		    "Landlock enabled, or set sandbox = try to enforce the rest",
		    str_text(&gaps));
		str_free(&gaps);
		return r;
	}
	r = check_paths(la, "sandbox_read", la->app->sandbox_read, e);
	return r < 0 ? r : check_paths(la, "sandbox_write", la->app->sandbox_write, e);
}

bool
sandbox_may_create(const struct loop *l, const struct launch *la, const char *path)
{
	char copy[PATH_MAX], real[PATH_MAX];
	struct landlock_policy policy;
	bool may;

	if (la->app->sandbox == SANDBOX_NO)
		return true;
	(void)snprintf(copy, sizeof(copy), "%s", path);
	may = sandbox_make_policy(l, la, NULL, false, &policy) == 0 &&
	      realpath(dirname(copy), real) && landlock_allows(&policy, real, LANDLOCK_WRITE);
	landlock_policy_done(&policy);
	return may;
}

void
sandbox_release(const struct loop *l, const struct launch *la)
{
	const struct launch *other;

	/* During a takeover, workers may still be using it. At exit, rundir_clean() removes it. */
	if (la->app->sandbox == SANDBOX_NO || !l->core || l->launches->takes_over ||
	    l->options.lock_fd < 0)
		return;
	DL_FOREACH (l->launches->all, other)
		if (other != la && other->app->sandbox != SANDBOX_NO &&
		    strcmp(other->app->name, la->app->name) == 0)
			return;
	apptmp_remove(l->options.run_dir, l->options.name, la->app->name);
}
