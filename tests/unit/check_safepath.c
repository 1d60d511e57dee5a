/*
 * check_safepath: the rule for users' links, against a model and by example.
 */
#include "lib/linux/cred.h"
#include "lib/linux/safepath.h"
#include "lib/util/err.h"
#include "lib/util/fd.h"
#include "seed.h"
#include "skip.h"
#include "sys_support.h"

#define APP      60001
#define DEPLOYER 60002
#define NODES    12
#define STEPS    4
#define UP       NODES /* the step ".." */

static struct err err;

static bool
enter_as_root(void)
{
	ck_assert_int_eq(chmod(test_dir, 0755), 0);
	ck_assert_int_eq(chdir(test_dir), 0);
	return !skip_without("users");
}

static void
make_dir(const char *path, uid_t owner, mode_t mode)
{
	ck_assert_int_eq(mkdir(path, 0), 0);
	ck_assert_int_eq(chown(path, owner, APP), 0);
	ck_assert_int_eq(chmod(path, mode), 0);
}

static void
make_link(const char *path, uid_t owner, const char *target)
{
	ck_assert_int_eq(symlink(target, path), 0);
	ck_assert_int_eq(lchown(path, owner, APP), 0);
}

/* Returns 0 or a negative errno. */
static int
try_open(struct safepath rule, const char *path)
{
	int fd = safepath_open(&rule, path, O_RDONLY, &err);

	return fd < 0 ? fd : close(fd);
}

/* --- the model ------------------------------------------------------------------------------- */

enum { BY_ROOT, BY_APP, BY_DEPLOYER, BY_ANYONE };

/* Node 0 is the top. A link leads to an earlier node, by way of the top. */
static struct node {
	char path[128];
	unsigned parent, owner, target;
	mode_t mode;
} nodes[NODES];

static void
build_tree(void)
{
	static const mode_t modes[] = {S_IFDIR | 0755, S_IFDIR | 0750, S_IFDIR | 0775,
	    S_IFDIR | 01775, S_IFDIR | 0757, S_IFREG, S_IFLNK, S_IFLNK, S_IFLNK, S_IFLNK};
	static const uid_t uids[] = {0, APP, DEPLOYER};

	nodes[0] = (struct node){.path = ".", .mode = S_IFDIR | 0755};
	for (unsigned i = 1; i < NODES; i++) {
		struct node n = {.owner = seed_draw(3)};
		char target[256], *end = target;

		n.mode = modes[seed_draw(sizeof(modes) / sizeof(*modes))];
		n.target = seed_draw(i);
		do
			n.parent = seed_draw(i);
		while (!S_ISDIR(nodes[n.parent].mode));
		(void)snprintf(n.path, sizeof(n.path), "%.100s/%u", nodes[n.parent].path, i);
		for (unsigned at = n.parent; at != 0; at = nodes[at].parent)
			end = stpcpy(end, "../");
		strcpy(end, nodes[n.target].path);
		if (S_ISLNK(n.mode))
			make_link(n.path, 0, seed_draw(2) ? target : in_dir(end));
		else if (S_ISDIR(n.mode))
			make_dir(n.path, 0, n.mode & 07777);
		else
			write_file(n.path, "", 0600);
		ck_assert_int_eq(lchown(n.path, uids[n.owner], APP), 0);
		nodes[i] = n;
	}
}

/* Returns where a node leads, and adds the users of the links on the way to the set. */
static unsigned
model_follow(unsigned at, unsigned *users)
{
	for (; S_ISLNK(nodes[at].mode); at = nodes[at].target) {
		const struct node *dir = &nodes[nodes[at].parent];

		*users |= 1U << nodes[at].owner | 1U << dir->owner;
		if (!nodes[at].owner && !dir->owner && (dir->mode & 022) && !(dir->mode & S_ISVTX))
			*users |= 1U << BY_ANYONE;
	}
	return at;
}

/* is_named: root has chosen the name of the last step. */
static bool
model_allows(unsigned end, unsigned users, bool is_named)
{
	const struct node *n = &nodes[end];
	bool is_public = S_ISDIR(n->mode) && (n->mode & 05) == 05;
	unsigned owner =
	    n->owner == BY_ROOT && is_public && is_named ? nodes[n->parent].owner : n->owner;

	return owner == BY_APP || !(users & ~(1U << BY_ROOT | 1U << owner));
}

/* Writes a path that exists, and returns whether the model allows it. */
static bool
draw_path(char *path)
{
	unsigned at = 0, users = 0;
	bool is_named = false;

	path = stpcpy(path, seed_draw(2) ? "." : test_dir);
	for (unsigned n = seed_draw(STEPS * NODES); n > 0 && S_ISDIR(nodes[at].mode); n--) {
		unsigned next = 1 + seed_draw(NODES), step_users = 0;

		if (next == UP && at != 0) {
			path = stpcpy(path, "//..");
			at = nodes[at].parent;
			is_named = false;
		} else if (next != UP && nodes[next].parent == at) {
			path += sprintf(path, "/%u", next);
			at = model_follow(next, &step_users);
			users |= step_users;
			is_named = !(step_users & ~(1U << BY_ROOT));
		}
	}
	return model_allows(at, users, is_named);
}

START_TEST(random_trees_agree_with_the_model)
{
	unsigned outcomes[2] = {0};
	int fds = fd_count_open();

	if (!enter_as_root())
		return;
	for (uint64_t seed = 0; seed_next(&seed, 300);) {
		build_tree();
		for (int i = 0; i < 30; i++) {
			char path[512];
			bool is_allowed = draw_path(path);
			int fd =
			    safepath_open(&(struct safepath){.user = APP}, path, O_RDONLY, &err);
			struct stat ours, kernels;
			bool agrees = fd == -EPERM;

			if (stat(path, &kernels) < 0)
				agrees = fd == -ELOOP;
			else if (is_allowed)
				agrees = fstat(fd, &ours) == 0 && ours.st_ino == kernels.st_ino;
			ck_assert_msg(agrees, SEED_FMT "%s: %d", seed_now, path, fd);
			outcomes[is_allowed]++;
			fd_close(&fd);
		}
		for (unsigned i = NODES - 1; i > 0; i--)
			ck_assert_int_eq(remove(nodes[i].path), 0);
	}
	ck_assert(getenv("BROOD_SEED") || (outcomes[false] > 0 && outcomes[true] > 0));
	ck_assert_int_eq(fd_count_open(), fds);
}
END_TEST

/* --- examples -------------------------------------------------------------------------------- */

static bool
plant_link(void)
{
	if (!enter_as_root())
		return false;
	make_dir("private", 0, 0700);
	write_file("private/marker", "", 0644);
	make_dir("app", APP, 0755);
	make_link("app/logs", APP, "../private");
	return true;
}

START_TEST(refusal_names_the_link_its_user_and_the_real_path)
{
	struct safepath rule = {.user = APP};

	if (!plant_link())
		return;
	ck_assert_int_eq(safepath_open_parent(&rule, "app/logs/new/\033.log", &err), -EPERM);
	ck_assert_ptr_nonnull(strstr(err.text, in_dir("app/logs: user 60001 ")));
	ck_assert_ptr_nonnull(strstr(err.text, in_dir("private/new/\\x1B.log")));
}
END_TEST

START_TEST(root_app_is_guarded_only_in_the_written_path_of_its_log)
{
	if (!plant_link())
		return;
	make_link("varlog", 0, "app/logs");
	ck_assert_int_eq(try_open((struct safepath){0}, "app/logs"), 0);
	ck_assert_int_eq(try_open((struct safepath){.is_log = true}, "app/logs"), -EPERM);
	ck_assert_int_eq(try_open((struct safepath){.is_log = true}, "varlog"), 0);
	ck_assert_int_eq(try_open((struct safepath){.is_log = true}, "varlog/../app/logs"), -EPERM);
	ck_assert_int_eq(try_open((struct safepath){.user = APP}, "varlog"), -EPERM);
}
END_TEST

START_TEST(other_users_than_root_follow_every_link)
{
	if (!plant_link())
		return;
	ck_assert_int_eq(chmod("private", 0755), 0);
	ck_assert_int_eq(seteuid(DEPLOYER), 0);
	ck_assert_int_eq(try_open((struct safepath){.user = APP}, "app/logs/marker"), 0);
	ck_assert_int_eq(seteuid(0), 0);
}
END_TEST

START_TEST(reader_gets_only_what_it_could_open_itself)
{
	const struct cred_user app = {.uid = APP, .gid = APP};
	char magic[32];

	if (!plant_link())
		return;
	(void)snprintf(magic, sizeof(magic), "/proc/self/fd/%d", open("private/marker", O_RDONLY));
	make_link("app/magic", APP, magic);
	ck_assert_int_eq(try_open(safepath_for_reader(&app), "app/magic"), -EPERM);
	ck_assert_int_eq(try_open(safepath_for_reader(&app), "app/logs/marker"), -EPERM);
	ck_assert_int_eq(chmod("private", 0710), 0);
	ck_assert_int_eq(try_open(safepath_for_reader(&app), "app/logs/marker"), 0);
	ck_assert_int_eq(unlink("private/marker"), 0);
	ck_assert_int_eq(try_open(safepath_for_reader(&app), magic), 0);
}
END_TEST

START_TEST(name_counts_as_a_link_even_if_it_is_gone)
{
	struct safepath rule = {.user = APP};

	if (!plant_link())
		return;
	safepath_add_link(&rule, "gone");
	ck_assert_int_eq(try_open(rule, "private/marker"), 0);
	safepath_add_link(&rule, "app/gone");
	ck_assert_int_eq(try_open(rule, "private/marker"), -EPERM);
}
END_TEST

START_TEST(new_directory_behind_a_link_can_be_used)
{
	struct safepath rule = {.user = DEPLOYER};
	struct stat st;
	int parent;

	if (!plant_link())
		return;
	(void)umask(027);
	make_link("app/current", APP, ".");
	parent = safepath_open_parent(&rule, "app/current/new", &err);
	ck_assert_int_eq(
	    safepath_mkdir(&rule, parent, "new", (struct safepath_directory){.mode = 0755}), 0);
	ck_assert_int_eq(stat("app/new", &st), 0);
	ck_assert_int_eq(st.st_mode, S_IFDIR | 0750);
	ck_assert_int_eq(try_open(rule, "app/current/new"), 0);
}
END_TEST

START_TEST(roots_public_directory_counts_as_that_of_the_user_around_it)
{
	const struct safepath app = {.user = APP};
	struct safepath rule = app;
	int parent;

	if (!plant_link())
		return;
	make_link("app/current", APP, ".");
	make_dir("app/closed", 0, 0750);
	make_dir("app/run", 0, 0755);
	make_dir("app/run/deeper", 0, 0755);
	ck_assert_int_eq(try_open(app, "app/current/run"), 0);
	ck_assert_int_eq(try_open(app, "app/current/closed"), -EPERM);
	ck_assert_int_eq(try_open(app, "app/current/run/deeper"), -EPERM);
	ck_assert_int_eq(try_open(app, "app/current/.."), -EPERM);

	parent = safepath_open_parent(&rule, "app/current/run/new", &err);
	ck_assert_int_eq(
	    safepath_mkdir(&rule, parent, "new", (struct safepath_directory){.mode = 0755}), 0);
	ck_assert_int_eq(try_open(app, "app/current/run/new"), 0);
}
END_TEST

START_TEST(user_cannot_choose_roots_public_directory)
{
	const struct safepath app = {.user = APP};
	struct safepath rule = app;

	if (!plant_link())
		return;
	make_dir("app/run", 0, 0755);
	make_dir("app/run/own", APP, 0755);
	make_link("app/chosen", APP, "run");
	make_link("app/inside", APP, "run/own");
	ck_assert_int_eq(try_open(app, "app/chosen"), -EPERM);
	ck_assert_int_eq(try_open(app, "app/chosen/"), -EPERM);
	ck_assert_int_eq(try_open(app, "app/inside/.."), -EPERM);
	ck_assert_int_eq(safepath_open_parent(&rule, "app/chosen/new/log", &err), -EPERM);

	make_link("app/current", APP, ".");
	make_link("varlog", 0, "app/current/run");
	ck_assert_int_eq(try_open(app, "varlog/"), 0);
	make_link("app/relayed", APP, "../varlog");
	ck_assert_int_eq(try_open(app, "app/relayed"), -EPERM);
}
END_TEST

START_TEST(mounted_directory_stays_roots)
{
	if (!own_mounts() || !plant_link())
		return;
	make_link("app/current", APP, ".");
	make_dir("public", 0, 0755);
	make_dir("app/mounted", 0, 0755);
	ck_assert_int_eq(mount("public", "app/mounted", NULL, MS_BIND, NULL), 0);
	ck_assert_int_eq(try_open((struct safepath){.user = APP}, "app/current/mounted"), -EPERM);
	ck_assert_int_eq(umount2("app/mounted", MNT_DETACH), 0);
}
END_TEST

int
main(void)
{
	TCase *t = tcase_create("safepath");

	tcase_add_test(t, random_trees_agree_with_the_model);
	tcase_add_test(t, refusal_names_the_link_its_user_and_the_real_path);
	tcase_add_test(t, root_app_is_guarded_only_in_the_written_path_of_its_log);
	tcase_add_test(t, other_users_than_root_follow_every_link);
	tcase_add_test(t, reader_gets_only_what_it_could_open_itself);
	tcase_add_test(t, name_counts_as_a_link_even_if_it_is_gone);
	tcase_add_test(t, new_directory_behind_a_link_can_be_used);
	tcase_add_test(t, roots_public_directory_counts_as_that_of_the_user_around_it);
	tcase_add_test(t, user_cannot_choose_roots_public_directory);
	tcase_add_test(t, mounted_directory_stays_roots);
	return support_main("safepath", t);
}
