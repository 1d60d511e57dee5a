/*
 * binder: see the header. The checks read files only, so the master reports errors before the first
 * worker starts. Otherwise the loader would only warn on the worker's stderr, and start the program
 * without brood-bind.so.
 */
#include "broodd/launch/binder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <utlist.h>

#include "broodd/launch/advice.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "lib/util/procfs.h"
#include "lib/util/str.h"
#include "lib/util/words.h"
#include "broodd/launch/environment.h"
#include "broodd/core/model/cluster.h"
#include "broodd/launch/extras.h"
#include "broodd/launch/launch.h"
#include "broodd/launch/launch.h"
#include "broodd/launch/libexec.h"
#include "broodd/launch/prepared.h"
#include "broodd/loop/loop.h"
#include "broodd/loop/tell.h"
#include "lib/cmdline/nodewords.h"
#include "lib/linux/confine.h"
#include "lib/linux/elf.h"
#include "lib/linux/elfcache.h"
#include "lib/linux/script.h"
#include "lib/spawn/spawn.h"

#define SCRIPTS_MAX 4 /* limit for scripts whose interpreter is a script, as in the kernel */

static int
read_head(const char *path, struct elf *ret)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), r;

	if (fd < 0)
		return -errno;
	r = elfcache_read(fd, ret);
	fd_close(&fd);
	return r;
}

/* --- one program ---------------------------------------------------------------------------- */

static uid_t
worker_uid(const struct launch *la)
{
	return la->change_user ? la->user.uid : geteuid();
}

static bool
is_setid(const struct launch *la, const char *path)
{
	gid_t gid = la->change_user ? la->user.gid : getegid();
	struct stat st;

	return stat(path, &st) == 0 &&
	       (((st.st_mode & S_ISUID) && st.st_uid != worker_uid(la)) ||
	           ((st.st_mode & (S_ISGID | S_IXGRP)) == (S_ISGID | S_IXGRP) && st.st_gid != gid));
}

/* Such a program runs in secure-execution mode (AT_SECURE), even where no_new_privs denies it the
 * capabilities. The loader then ignores LD_PRELOAD, and Node.js ignores NODE_OPTIONS. */
static bool
has_capabilities(const struct launch *la, const char *path)
{
	return worker_uid(la) != 0 &&
	       getxattr(path, "security.capability", NULL, 0) > 0;
}

static int
check_loaded(const struct launch *la, const char *path, const struct elf *elf, struct err *e)
{
	struct elf own;
	bool known = read_head("/proc/self/exe", &own) == 1;

	if (elf->is_foreign || (known && elf->machine != own.machine))
		return err_set(e, -ENOEXEC,
		    "%s is built for a different architecture than broodd, so take = bind cannot "
		    "work; use take = fds",
		    path);
	if (elf->is_go)
		return err_set(e, -ENOEXEC,
		    "%s is a Go program, which bypasses libc, so take = bind cannot intercept its "
		    "bind(); use take = fds and net.FileListener()",
		    path);
	if (!elf->is_dynamic)
		return err_set(e, -ENOEXEC,
		    "%s is statically linked, so take = bind cannot intercept its bind(); use take "
		    "= fds or a dynamically linked build",
		    path);
	if (known && own.is_dynamic && strcmp(path_base(elf->loader), path_base(own.loader)) != 0)
		return err_set(e, -ENOEXEC,
		    "%s uses a different C library (%s), so take = bind cannot work; use take = "
		    "fds",
		    path, elf->loader);
	if (has_capabilities(la, path) ||
	    (is_setid(la, path) && !launch_has_no_new_privs(la, true)))
		return err_set(e, -EPERM,
		    "%s is setuid, setgid or has file capabilities, so take = bind cannot work; "
		    "remove them (the master opens the port)",
		    path);
	return 0;
}

/* --- scripts -------------------------------------------------------------------------------- */

/* Follows #! lines to the binary that runs the program. Returns 1 with *ret_path (malloc) and *ret, 0
 * if there is none, or a negative errno. */
static int
find_binary(const struct launch *la, char **ret_path, struct elf *ret)
{
	char *path = strdup(la->program);
	struct script script;
	int r = path ? 0 : -ENOMEM;

	for (int i = 0; r == 0 && path && i < SCRIPTS_MAX; i++) {
		char *next = NULL;

		r = read_head(path, ret);
		if (r == 1) {
			*ret_path = path;
			return 1;
		}
		if (r == 0)
			r = script_read(path, &script);
		if (r == 1)
			r = spawn_resolve(script.interpreter, la->directory,
			    environment_get(&la->env, "PATH"), &next);
		free(path);
		path = next;
	}
	free(path);
	return r;
}

static int
check_program(const struct launch *la, struct err *e)
{
	char *path = NULL;
	struct elf elf;
	int r = find_binary(la, &path, &elf);

	if (r < 0)
		return err_set(e, r, "take = bind: cannot inspect the program: %s", strerror(-r));
	/* A file that is neither a program nor a script fails when it is executed, and the log says
	 * so then. */
	r = path ? check_loaded(la, path, &elf, e) : 0;
	free(path);
	return r;
}

/* Replaces *path by the `node` that a script or a package manager would run, if that has file capabilities. */
static void
prefer_capable_node(const struct launch *la, char **path)
{
	char *node = NULL;

	if (spawn_resolve("node", la->directory, environment_get(&la->env, "PATH"), &node) == 0 &&
	    has_capabilities(la, node)) {
		free(*path);
		*path = node;
	} else {
		free(node);
	}
}

bool
binder_runs_capable_node(const struct launch *la)
{
	char *path = NULL;
	struct elf elf;
	bool is_capable;

	if (find_binary(la, &path, &elf) != 1)
		return false;
	if (la->runtimes.wrapped_node)
		prefer_capable_node(la, &path);
	is_capable = nodewords_is_node(path) && has_capabilities(la, path);
	free(path);
	return is_capable;
}

void
binder_warn_of_privileges(struct loop *l, const struct launch *la)
{
	const struct log_who who = {.app = la->app->name, .slot = -1};
	const char *remedy = ADVICE_SETTING(l, "no_new_privs", "no");
	char *path = NULL;
	struct elf elf;

	if (!launch_has_no_new_privs(la, true) || find_binary(la, &path, &elf) != 1)
		return;
	if (la->runtimes.wrapped_node)
		prefer_capable_node(la, &path);
	if (has_capabilities(la, path))
		tell(l, LOG_LEVEL_WARN, "privileges_denied", &who,
		    "%s has file capabilities, which no_new_privs denies%s; use %s, or remove them "
		    "with `setcap -r`",
		    path, nodewords_is_node(path) ? ", so it also ignores NODE_OPTIONS and NODE_PATH" : "", remedy);
	else if (is_setid(la, path) && worker_uid(la) != 0)
		tell(l, LOG_LEVEL_WARN, "privileges_denied", &who,
		    "%s is setuid or setgid, which no_new_privs disables; to allow it, use %s", path,
		    remedy);
	free(path);
}

/* --- the module ----------------------------------------------------------------------------- */

static int
try_reading(void *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd < 0 ? -errno : close(fd);
}

int
binder_check_access(const struct launch *la, const char *name)
{
	const struct cred_user *user = worker_uid(la) != geteuid() ? &la->user : NULL;
	struct str path = {0};
	int r;

	(void)launch_libexec(name, &path);
	r = str_failed(&path) ? -ENOMEM : confine_call(user, 0, try_reading, path.data);
	str_free(&path);
	return r;
}

static int
check_module(const struct launch *la, const char *module, struct err *e)
{
	struct str path = {0};
	const char *name = launch_libexec(module, &path);
	int r = binder_check_access(la, module);

	if (r == -EACCES)
		err_set(e, r,
		    "take = bind: %s is not readable by the worker's user; fix it with chmod o+r, "
		    "or install brood elsewhere",
		    name);
	else if (r < 0)
		err_set(e, r, "take = bind: %s: %s; reinstall brood", name, strerror(-r));
	else if (strpbrk(name, ": "))
		r = err_set(e, -EINVAL,
		    "take = bind: %s: LD_PRELOAD paths cannot contain a space or colon; install "
		    "brood elsewhere",
		    name);
	str_free(&path);
	return r;
}

bool
binder_can_load(const struct launch *la, const char *module)
{
	return check_program(la, NULL) == 0 && check_module(la, module, NULL) == 0;
}

/* --- advice to use take = bind -------------------------------------------------------------- */

/* Returns the launch from which new workers of the app are started. */
static struct launch *
newest_launch(struct loop *l, const char *app)
{
	struct launch *la, *newest = NULL;

	LAUNCHES_FOREACH_OF (l->launches, app, la)
		newest = la;
	return newest;
}

/* Returns the port of a server of Node that did not get its address from the cluster, out of the
 * properties that Node prints of its error: "code: 'EADDRINUSE', ... syscall: 'listen', ... port: 3000".
 * In the cluster the system call is bind. Returns 0 if there is no such error. */
static unsigned
find_node_port(const char *last_words)
{
	const char *call = strstr(last_words, "syscall: 'listen'");
	const char *text = call ? strstr(call, "port: ") : NULL;
	unsigned port = 0;

	if (!text || !strstr(last_words, "code: 'EADDRINUSE'"))
		return 0;
	return sscanf(text, "port: %5u", &port) == 1 ? port : 0;
}

/* Advises to share the port of a Node program that opens it without the cluster. */
static void
hint_at_sharing(
    struct loop *l, struct launch *la, const struct log_who *who, const char *last_words)
{
	unsigned port = find_node_port(last_words);

	if (port == 0 || la->app->listen_len > 0)
		return;
	la->told_bind = true;
	tell(l, LOG_LEVEL_WARN, "binds_itself", who,
	    "the program opens port %u outside the Node.js cluster (exclusive, or in a thread or "
	    "child process), so only one process can use it; to share it, use %s*:%u%s",
	    port, l->options.adhoc ? "-l \"" : "listen = ", port,
	    l->options.adhoc ? "\" --set take=bind" : " and take = bind");
}

/* take = bind without `listen` would move the server to the offered address, which is on loopback. */
static void
hint_at_listen(struct loop *l, const struct launch *la, const struct log_who *who)
{
	static const char cause[] = "the program opens its own port, and bind() is not intercepted";

	if (binder_check(la, NULL) == 0)
		tell(l, LOG_LEVEL_WARN, "binds_itself", who,
		    "%s; name the address that it binds, as in %s%s", cause,
		    advice_choose_form(l, "listen = *:PORT", "-l \"*:PORT\"", "brood.listen=*:PORT"),
		    socket_plan_wants_interception(la->app) ? "" : ", and set take = bind");
	else
		tell(l, LOG_LEVEL_WARN, "binds_itself", who, "%s; run one copy, with %s", cause,
		    advice_choose_form(l, "mode = single and offer = none", "--single --no-offer",
		        "numprocs=1 and brood.mode=single"));
}

void
binder_hint(struct loop *l, const char *app, const char *last_words)
{
	struct launch *la = newest_launch(l, app);
	const struct app *a = core_find_app(l->core, app);
	struct log_who who = {.app = app, .slot = -1};
	bool has_sibling = a && a->alive > 0; /* which may have the port */

	if (!la || la->told_bind)
		return;
	if (la->plan.delivery == DELIVERY_NODE_CLUSTER)
		hint_at_sharing(l, la, &who, last_words);
	if (la->context.take != TAKE_FDS || la->plan.intercepted ||
	    (la->listeners_len == 0 && !la->app->listen_none && !has_sibling) ||
	    (!strstr(last_words, "ddress already in use") && !strstr(last_words, "EADDRINUSE")))
		return;
	la->told_bind = true;
	if (la->app->listen_len == 0 && !la->app->listen_none) {
		hint_at_listen(l, la, &who);
		return;
	}
	tell(l, LOG_LEVEL_WARN, "binds_itself", &who, "%s",
	    la->app->listen_none
	        ? "the program opens a port, which workers cannot share without bind() "
	          "interception; set mode = single"
	        : "the program tries to bind an address that the master already has open; set take "
	          "= bind, or have it use the socket on descriptor 3 (LISTEN_FDS)");
}

void
binder_explain_opaque(struct loop *l, struct launch *la, pid_t thread)
{
	const struct log_who who = {.app = la->app->name, .slot = -1};
	char name[32] = "";

	if (la->told_bind)
		return;
	la->told_bind = true;
	(void)procfs_read(thread, "comm", name, sizeof(name)); /* it may have exited */
	name[strcspn(name, "\n")] = '\0';
	tell(l, LOG_LEVEL_WARN, "interception_failed", &who,
	    "cannot share the ports of process %d (%s), because it is not dumpable or has changed "
	    "its user; set listen and take = bind, or give the master CAP_SYS_PTRACE",
	    (int)thread, name);
}

/* -------------------------------------------------------------------------------------------- */

int
binder_check(const struct launch *la, struct err *e)
{
	int r = check_program(la, e);

	if (r < 0)
		return err_set_value(e, r, "command = ", la->argv[0], "%s", e->text);
	return check_module(la, EXTRAS_BIND_MODULE, e);
}
