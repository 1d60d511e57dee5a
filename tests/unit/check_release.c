/*
 * release: which links count, when two releases are the same, and what a worker gets after a link has moved.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broodd/launch/input.h"
#include "broodd/launch/release.h"
#include "broodd/launch/releaselink.h"
#include "broodd/releases/releasefile.h"
#include "lib/conf/conf.h"
#include "lib/util/err.h"
#include "lib/util/projectdir.h"
#include "lib/util/str.h"

#define KEPT_MAX 8

static char dir[PATH_MAX];
static struct conf *confs[KEPT_MAX];
static struct release *releases[KEPT_MAX];
static size_t kept;

/* Returns text with the test's directory in place of each "@". The result lasts for a few more calls. */
static const char *
placed(const char *text)
{
	static char texts[8][2 * PATH_MAX];
	static unsigned next;
	char *out = texts[next++ % 8];
	size_t len = 0;

	for (; *text; text++)
		len += (size_t)snprintf(out + len, sizeof(texts[0]) - len, "%.*s",
		    *text == '@' ? (int)strlen(dir) : 1, *text == '@' ? dir : text);
	out[len] = '\0';
	return out;
}

static void
write_file(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0755);

	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
	ck_assert_int_eq(close(fd), 0);
}

static void
point(const char *link, const char *target)
{
	(void)unlink(link);
	ck_assert_int_eq(symlink(target, link), 0);
}

static void
setup(void)
{
	static const char *const directories[] = {
	    "releases", "releases/1", "releases/2", "blue", "green", "data"};
	char name[] = "/tmp/check_release.XXXXXX";

	ck_assert_ptr_nonnull(mkdtemp(name));
	ck_assert_ptr_nonnull(realpath(name, dir));
	ck_assert_int_eq(chdir(dir), 0);
	for (size_t i = 0; i < sizeof(directories) / sizeof(*directories); i++) {
		char app[32];

		ck_assert_int_eq(mkdir(directories[i], 0755), 0);
		(void)snprintf(app, sizeof(app), "%s/app", directories[i]);
		write_file(app, "code");
	}
	write_file("blue/python3", "");
	point("current", "releases/1");
	point("live", "blue");
}

static int
remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
	(void)st, (void)kind, (void)at;
	return remove(path);
}

static void
teardown(void)
{
	for (; kept > 0; kept--) {
		release_unref(releases[kept - 1]);
		conf_unref(confs[kept - 1]);
	}
	ck_assert_int_eq(chdir("/"), 0);
	ck_assert_int_eq(nftw(dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

/* Resolves the first app of a configuration whose text follows "[app:web]". */
static struct release *
find_from(struct release_source from, const char *keys)
{
	char *no_environ[] = {NULL}, text[4096];
	const struct conf_source source = {
	    .path = "brood.conf", .text = text, .environ = no_environ};
	struct conf_errors errs = {0};

	(void)snprintf(text, sizeof(text), "[app:web]\n%.4000s\n", placed(keys));
	ck_assert_uint_lt(kept, KEPT_MAX);
	ck_assert_msg(conf_load(&source, &confs[kept], &errs) == 0, "%s", errs.text[0]);
	conf_errors_free(&errs);
	from.conf = confs[kept];
	from.base = from.base ? from.base : dir;
	releases[kept] = release_find(&from, confs[kept]->apps[0]);
	ck_assert_ptr_nonnull(releases[kept]);
	return releases[kept++];
}

static struct release *
find(const char *keys)
{
	return find_from((struct release_source){0}, keys);
}

/* Returns the command of the last app as a worker gets it, with "|" between its words. */
static const char *
command_now(void)
{
	static char text[4 * PATH_MAX];
	char *const *argv = confs[kept - 1]->apps[0]->argv, *words[16] = {NULL};
	size_t len = 0;

	for (size_t i = 0; argv[i]; i++)
		words[i] = strdup(argv[i]);
	ck_assert_int_eq(release_pin_command(releases[kept - 1], words), 0);
	for (size_t i = 0; words[i]; i++) {
		len += (size_t)snprintf(
		    text + len, sizeof(text) - len, "%s%s", i > 0 ? "|" : "", words[i]);
		free(words[i]);
	}
	return text;
}

static const struct {
	const char *keys, *link, *target, *command;
} moves[] = {
    {"command = sh current/app --port 1", "current", "releases/2", "sh|@/releases/1/app|--port|1"},
    {"command = @/live/app", "live", "green", "@/blue/app"},
    {"command = nice sh live/app --ini=@/live/x", "live", "green",
        "nice|sh|@/blue/app|--ini=@/blue/x"},
    {"command = sh -c 'cd live && exec sh app live'", "live", "green",
        "sh|-c|cd @/blue && exec sh app live"},
    {"command = sh -c 'exec sh live/app $$PORT'", "live", "green",
        "sh|-c|exec sh @/blue/app $PORT"},
    {"command = sleep --chdir @/current current", "current", "releases/2",
        "sleep|--chdir|@/releases/1|current"},
    {"command = sleep @/live/x\n[app:other]\ncommand = sleep 1\ndirectory = live", "live", "green",
        "sleep|@/blue/x"},
    /* These links lead to no code. */
    {"command = sh -c 'rm -rf @/live'", "live", "green", "sh|-c|rm -rf @/live"},
    {"command = sh blue/app --cert @/live/app", "live", "green", "sh|blue/app|--cert|@/live/app"},
};

START_TEST(only_a_release_link_is_replaced)
{
	struct release *r = find(moves[_i].keys);

	ck_assert(!release_has_moved(r));
	ck_assert_ptr_null(strstr(command_now(), "/blue"));
	point(moves[_i].link, moves[_i].target);
	ck_assert_str_eq(command_now(), placed(moves[_i].command));
}
END_TEST

/* Commands, and what they become once "live" has left "blue". NULL: the link does not count. */
static const char *const spellings[][2] = {
    {"bash -lc 'cd live && exec sh app'", "bash|-lc|cd @/blue && exec sh app"},
    {"bash -euo pipefail -c 'sh live/app'", "bash|-euo|pipefail|-c|sh @/blue/app"},
    {"bash -c +x -- 'sh live/app'", "bash|-c|+x|--|sh @/blue/app"},
    {"bash --norc -O extglob live/app -c x", "bash|--norc|-O|extglob|@/blue/app|-c|x"},
    {"bash -lc 'cd ~/shop && sh live/app'", "bash|-lc|cd ~/shop && sh @/blue/app"},
    {"bash -lc '(cd data; make); cd live'", "bash|-lc|(cd data; make); cd @/blue"},
    {"env -C live sh app live", "env|-C|@/blue|sh|app|live"},
    {"env -C data sh ../live/app", "env|-C|data|sh|@/blue/app"},
    {"gunicorn shop:app --chdir live", "gunicorn|shop:app|--chdir|@/blue"},
    {"gunicorn --chdir=live shop:app", "gunicorn|--chdir=@/blue|shop:app"},
    {"npm run web --prefix live", "npm|run|web|--prefix|@/blue"},
    {"sh -c 'pnpm -C live start'", "sh|-c|pnpm -C @/blue start"},
    {"nice yarn --cwd @/live start", "nice|yarn|--cwd|@/blue|start"},
    {"uv run --frozen --project live web", "uv|run|--frozen|--project|@/blue|web"},
    {"poetry --directory=live run web", "poetry|--directory=@/blue|run|web"},
    {"live/python3 -m shop", "@/blue/python3|-m|shop"},
    {"@/live/python3 -m shop\ndirectory = data", NULL},
    {"env A=1 puma -C live", NULL},
    {"npm start -- --prefix live", NULL},
    {"sh -c 'npm ci && tar -C live -x'", NULL},
    {"uv run python -m http.server --directory live", NULL},
    {"env -C live redis-server\ndirectory = .", NULL},
    {"bash -lc 'cd live && exec redis-server'", NULL},
};

START_TEST(a_link_counts_however_the_command_enters_it)
{
	char keys[128];
	struct release *r;

	(void)snprintf(keys, sizeof(keys), "command = %s", spellings[_i][0]);
	r = find(keys);
	point("live", "green");
	ck_assert_int_eq(release_has_moved(r), spellings[_i][1] != NULL);
	if (spellings[_i][1])
		ck_assert_str_eq(command_now(), placed(spellings[_i][1]));
}
END_TEST

START_TEST(the_link_of_a_version_manager_does_not_count)
{
	ck_assert_int_eq(mkdir(".pyenv", 0755), 0);
	point(".pyenv/default", "../blue");
	point("data/current", "../blue");
	point("data/python3", "../blue/python3");
	ck_assert_uint_eq(find("command = .pyenv/default/python3 -m shop")->links.len, 0);
	ck_assert_uint_eq(find("command = data/current/python3 -m shop")->links.len, 0);
	ck_assert_uint_eq(find("command = data/python3 -m shop")->links.len, 0);
}
END_TEST

START_TEST(a_target_with_a_colon_cannot_split_a_list)
{
	ck_assert_int_eq(rename("blue", "10:00"), 0);
	point("live", "10:00");
	(void)find("command = sh -c 'cd live && LIB=@/live sh app'");
	point("live", "green");
	ck_assert_str_eq(command_now(), placed("sh|-c|cd @/10:00 && LIB=@/live sh app"));
}
END_TEST

START_TEST(options_do_not_take_a_service_from_its_directory)
{
	ck_assert_uint_eq(find("command = bash -lc 'exec data/app'\nredeploy = no")->id.code, 0);
	ck_assert_uint_eq(find("command = env -C data sh app\nredeploy = no")->id.code, 0);
}
END_TEST

START_TEST(a_release_that_was_saved_with_fewer_links_is_the_same_release)
{
	struct release *r = find("command = bash -lc 'cd live && exec sh app'"), *loaded;
	json_t *saved = release_save(r);

	ck_assert_int_eq(json_object_del(saved, "code"), 0);
	ck_assert_int_eq(json_array_clear(json_object_get(saved, "links")), 0);
	loaded = release_load(saved, confs[0]->apps[0]);
	ck_assert_uint_ne(loaded->id.number, r->id.number);
	loaded = release_rescan(loaded, confs[0]->apps[0]);
	ck_assert_uint_eq(loaded->id.number, r->id.number);
	release_unref(loaded);
	json_decref(saved);
}
END_TEST

START_TEST(neighboring_releases_are_in_different_places)
{
	char targets[][16] = {"releases/?0", "releases/?1"};

	for (size_t i = 0; i < 2; i++) {
		*strchr(targets[i], '?') = (char)('a' + _i);
		ck_assert_int_eq(mkdir(targets[i], 0755), 0);
		point("live", targets[i]);
		(void)find("command = env -C live sleep 1");
	}
	ck_assert_uint_ne(releases[0]->id.place, releases[1]->id.place);
}
END_TEST

/* A path, its project and its remainder. */
static const char *const splits[][3] = {
    {"/shop/releases/7", "/shop", ""},
    {"/shop/current/config", "/shop", "/config"},
    {"/shop/releases/current/a/b", "/shop", "/a/b"},
    {"/releases/shop/releases/7/releases", "/releases/shop", "/releases"},
    {"/shop/releases/", "/shop/releases/", ""},
    {"/shop/currently", "/shop/currently", ""},
};

START_TEST(a_path_is_split_at_its_last_release)
{
	struct project_path p = project_split(splits[_i][0], PROJECT_AS_NAMED);

	ck_assert_uint_eq(p.project_len, strlen(splits[_i][1]));
	ck_assert_str_eq(p.remainder, splits[_i][2]);
}
END_TEST

START_TEST(one_project_needs_equal_remainders_and_below_the_top_a_link)
{
	ck_assert(project_is_same(placed("@/releases/2/api"), placed("@/current/api")));
	ck_assert(!project_is_same(placed("@/releases/1/api"), placed("@/releases/2/admin")));
	ck_assert(!project_is_same(placed("@/releases/1/api"), placed("@/releases/2")));
	ck_assert_int_eq(unlink("current"), 0);
	ck_assert(!project_is_same(placed("@/releases/1/api"), placed("@/releases/2/api")));
	ck_assert(project_is_same(placed("@/releases/1"), placed("@/releases/2")));
}
END_TEST

START_TEST(a_script_may_be_a_link_itself)
{
	point("app.sh", "blue/app");
	(void)find("command = sh app.sh");
	point("app.sh", "green/app");
	ck_assert_str_eq(command_now(), placed("sh|@/blue/app"));
}
END_TEST

START_TEST(a_variable_keeps_its_release)
{
	struct release *r = find("command = sleep 1\n[env:web]\nDIRS = /usr:./current/lib");
	char *value;

	point("current", "releases/2");
	value = release_pin_text(r, strdup("/usr:./current/lib:currently/lib"));
	ck_assert_str_eq(value, placed("/usr:@/releases/1/lib:currently/lib"));
	free(value);
}
END_TEST

START_TEST(a_link_that_is_plain_for_one_app_still_counts_for_another)
{
	const char *keys = "command = sleep 1\n[env:web]\nDIRS = @/live/lib:@/current/lib";
	struct release_source from = {.plain_paths = json_object()};

	point("live", "blue");
	for (int i = 0; i < 2; i++)
		ck_assert_uint_eq(find_from(from, keys)->links.len, 1);
	ck_assert_ptr_nonnull(json_object_get(from.plain_paths, placed("@/live/lib")));
	from.known = find("command = sleep 1\ndirectory = live");
	ck_assert_uint_eq(find_from(from, keys)->links.len, 2);
	json_decref(from.plain_paths);
}
END_TEST

START_TEST(a_target_cannot_change_a_shell_command)
{
	ck_assert_int_eq(rename("blue", "a;b"), 0);
	point("live", "a;b");
	(void)find("command = sh -c 'cd live && exec sh app'");
	point("live", "green");
	ck_assert_str_eq(command_now(), "sh|-c|cd live && exec sh app");
	point("live", "a;b");
	(void)find("command = sh live/app");
	point("live", "green");
	ck_assert_str_eq(command_now(), placed("sh|@/a;b/app"));
}
END_TEST

START_TEST(equal_parts_are_the_same_release)
{
	const char *keys = "command = sh app\ndirectory = current";
	struct release *first = find(keys), *again = find(keys), *other;

	ck_assert_str_eq(first->root, placed("@/releases/1"));
	ck_assert_uint_eq(again->id.number, first->id.number);
	other = find("command = sleep 1\ndirectory = releases/1");
	ck_assert_uint_ne(other->id.number, first->id.number);
	ck_assert_uint_eq(other->id.code, first->id.code);

	point("current", "releases/2");
	other = find(keys);
	ck_assert_uint_ne(other->id.number, first->id.number);
	ck_assert_uint_ne(other->id.code, first->id.code);
	again = find_from((struct release_source){.known = first, .is_pinned = true}, keys);
	ck_assert_uint_eq(again->id.number, first->id.number);
	ck_assert_str_eq(again->directory, first->directory);
}
END_TEST

START_TEST(a_default_that_is_written_makes_no_other_release)
{
	uint64_t number = find("command = sh app")->id.number;

	ck_assert_uint_eq(find("command = sh app\nready_timeout = 1m")->id.number, number);
	ck_assert_uint_eq(find("command = sh app\nrestart_limit = 10/1m")->id.number, number);
	ck_assert_uint_ne(find("command = sh app\nready_timeout = 2m")->id.number, number);
}
END_TEST

START_TEST(a_service_keeps_its_first_directory)
{
	const char *keys = "command = sh @/data/app\nredeploy = no";
	struct release *first =
	    find_from((struct release_source){.base = placed("@/current")}, keys);
	struct release *next = find_from(
	    (struct release_source){.base = placed("@/releases/2"), .known = first}, keys);

	ck_assert_uint_eq(first->id.code, 0);
	ck_assert_uint_eq(next->id.number, first->id.number);
	ck_assert_str_eq(next->directory, placed("@/releases/1"));
	ck_assert_uint_ne(find("command = sh current/app\nredeploy = no")->id.code, 0);
}
END_TEST

START_TEST(only_the_code_can_block_a_rollback)
{
	struct release *r = find("command = sh app --log @/data/app\ndirectory = current");
	const char *path;

	write_file("data/app", "a line of the log");
	ck_assert_int_eq(release_verify(r, false, &path), 0);
	write_file("releases/1/app", "other code");
	ck_assert_int_eq(release_verify(r, false, &path), -ESTALE);
	ck_assert_str_eq(path, placed("@/releases/1/app"));
	ck_assert_int_eq(release_verify(r, true, &path), 0);
	ck_assert_int_eq(rename("releases/1", "pruned"), 0);
	ck_assert_int_eq(release_verify(r, true, &path), -ENOENT);
}
END_TEST

START_TEST(a_saved_release_is_the_same_release)
{
	struct release *r = find("command = sh live/app\ndirectory = ."), *loaded;
	json_t *saved = release_save(r);
	const char *path;

	point("live", "green");
	loaded = release_load(saved, confs[0]->apps[0]);
	ck_assert_uint_eq(loaded->id.number, r->id.number);
	ck_assert_uint_eq(loaded->id.code, r->id.code);
	ck_assert(release_has_moved(loaded));
	ck_assert_int_eq(release_verify(loaded, false, &path), 0);
	release_unref(loaded);
	ck_assert_int_eq(json_object_del(saved, "directory"), 0);
	ck_assert_ptr_null(release_load(saved, confs[0]->apps[0]));
	json_decref(saved);
}
END_TEST

static const char *const linked_apps[] = {"command = sh app\ndirectory = current",
    "command = sh current/app", "command = sh app\ndirectory = live", "command = sh live/app"};

START_TEST(the_links_alone_identify_the_linked_code)
{
	const struct release *old = find(linked_apps[_i]), *now;
	struct release *linked;

	point("current", "releases/2");
	point("live", "green");
	now = find(linked_apps[_i]);
	linked = release_find_linked(old, confs[0]->apps[0]);
	ck_assert_pstr_eq(linked->base, old->base);
	ck_assert_uint_eq(linked->id.code, now->id.code);
	ck_assert_str_eq(linked->root, now->root);
	ck_assert_uint_ne(old->id.place, now->id.place);
	release_unref(linked);
}
END_TEST

START_TEST(the_place_does_not_depend_on_the_script)
{
	uint64_t place = find("command = sh data/app")->id.place;

	ck_assert_uint_eq(find("command = sh data/missing")->id.place, place);
	ck_assert_uint_ne(find("command = sh releases/1/app")->id.place, place);
}
END_TEST

/* Version 1 of NAME.releases, which every later version has to read. */
static const char saved_text[] =
    "{\"version\":1,\"last_removal\":2,\"apps\":[\n"
    "{\"served\":{\"name\":\"./brood.conf\",\"text\":\"[app:web]\\ncommand = sh app\\n\",\"release\":"
    "{\"links\":[[\"/srv/current\",\"/srv/releases/1\"]],\"directory_stamp\":[7,0,0],"
    "\"code_stamp\":[0,4,5],\"service\":false,\"file\":\"./brood.conf\",\"base\":\"/srv/current\","
    "\"directory\":\"/srv/releases/1\"}},\"rejected\":[-3],\"migrated\":5,\"change\":4,\"back\":true}\n]}\n";

START_TEST(a_release_file_is_read)
{
	struct recalled all;
	struct err e;

	ck_assert_int_eq(releasefile_parse(saved_text, &all, &e), 0);
	ck_assert_uint_eq(all.last_change, 4);
	ck_assert_str_eq(recalled_find(&all, "web")->served.release->root, "/srv/releases/1");
	ck_assert_int_eq(
	    rejections_find(&all.apps[0].past.rejected, (uint64_t)-3), REJECTION_ROLLED_BACK);
	ck_assert(all.apps[0].past.deployed.is_rollback);
	recalled_done(&all);
}
END_TEST

START_TEST(a_damaged_release_file_is_read_or_refused)
{
	static const char bytes[] = {'\0', '"', '0', 'x', '[', '/'};
	char text[sizeof(saved_text)];

	for (size_t at = 0; at < strlen(saved_text); at++) {
		struct recalled all;
		struct err e = {0};

		memcpy(text, saved_text, sizeof(text));
		text[at] = bytes[_i];
		if (releasefile_parse(text, &all, &e) < 0)
			ck_assert(e.text[0] != '\0' && all.len == 0);
		else
			ck_assert_ptr_nonnull(all.apps[0].served.release->directory);
		recalled_done(&all);
	}
}
END_TEST

START_TEST(an_open_input_has_nothing_and_does_not_end)
{
	int fd = input_open(), flags;
	char c;

	ck_assert_int_ge(fd, 0);
	flags = fcntl(fd, F_GETFL);
	ck_assert_int_eq(fcntl(fd, F_SETFL, flags | O_NONBLOCK), 0);
	ck_assert_int_eq(read(fd, &c, 1), -1); /* 0 would be its end */
	ck_assert_int_eq(close(fd), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("release");
	TCase *t = tcase_create("release");
	SRunner *runner;
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, only_a_release_link_is_replaced, 0, sizeof(moves) / sizeof(*moves));
	tcase_add_loop_test(t, a_link_counts_however_the_command_enters_it, 0,
	    sizeof(spellings) / sizeof(*spellings));
	tcase_add_test(t, the_link_of_a_version_manager_does_not_count);
	tcase_add_test(t, a_target_with_a_colon_cannot_split_a_list);
	tcase_add_test(t, options_do_not_take_a_service_from_its_directory);
	tcase_add_test(t, a_release_that_was_saved_with_fewer_links_is_the_same_release);
	tcase_add_loop_test(
	    t, a_path_is_split_at_its_last_release, 0, sizeof(splits) / sizeof(*splits));
	tcase_add_test(t, one_project_needs_equal_remainders_and_below_the_top_a_link);
	tcase_add_loop_test(t, neighboring_releases_are_in_different_places, 0, 16);
	tcase_add_test(t, a_script_may_be_a_link_itself);
	tcase_add_test(t, a_variable_keeps_its_release);
	tcase_add_test(t, a_link_that_is_plain_for_one_app_still_counts_for_another);
	tcase_add_test(t, a_target_cannot_change_a_shell_command);
	tcase_add_test(t, equal_parts_are_the_same_release);
	tcase_add_test(t, a_default_that_is_written_makes_no_other_release);
	tcase_add_test(t, a_service_keeps_its_first_directory);
	tcase_add_test(t, only_the_code_can_block_a_rollback);
	tcase_add_test(t, a_saved_release_is_the_same_release);
	tcase_add_loop_test(t, the_links_alone_identify_the_linked_code, 0,
	    sizeof(linked_apps) / sizeof(*linked_apps));
	tcase_add_test(t, the_place_does_not_depend_on_the_script);
	tcase_add_test(t, a_release_file_is_read);
	tcase_add_loop_test(t, a_damaged_release_file_is_read_or_refused, 0, 6);
	tcase_add_test(t, an_open_input_has_nothing_and_does_not_end);
	suite_add_tcase(s, t);
	runner = srunner_create(s);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
