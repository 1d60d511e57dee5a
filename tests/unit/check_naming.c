/*
 * naming: what a program is called that nobody gave a name.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/units.h"
#include "brood/target/naming.h"

static const struct {
	const char *command; /* words, with a blank between */
	const char *name;
} cases[] = {
    {"node api.js", "api"},
    {"/usr/bin/node --inspect --require ./x.js dist/worker.mjs 3000", "worker"},
    {"nodejs server.js", "shop"},
    {"node dist/index.js", "shop"},
    {"node .", "shop"},
    {"node ./dist/server/entry.mjs", "shop"},
    {"node .next/standalone/server.js", "shop"},
    {"node .output/server/index.mjs", "shop"},
    {"python3 run.py", "shop"},
    {"bun run api.ts", "api"},
    {"bun run --hot src/index.ts", "shop"},
    {"bun run start", "shop"},
    {"bun run worker", "worker"},
    {"node /srv/mail/current/app.js", "mail"},
    {"node all.js", "shop"}, /* "all" means every app */
    {"node /srv/all.js", "app"},
    {"node -e 1", "node"},
    {"node", "node"},
    {"python3 -m shop.web", "shop.web"},
    {"python3 -u -W ignore bot.py", "bot"},
    {"python3.11 -m app", "shop"},
    {"python3 -c 1", "python3"},
    {"ruby -I lib config.rb", "config"},
    {"bundle exec puma -p 3000", "puma"},
    {"bundle install", "bundle"},
    {"env -u A B=c nice -n 5 python bot.py", "bot"},
    {"java -Xmx1g -jar build/orders.jar", "orders"},
    {"java -cp build/all.jar shop.Orders", "shop.Orders"},
    {"java Orders.java", "Orders"},
    {"php artisan queue:work", "artisan"},
    {"php -S 127.0.0.1:8000", "shop"},
    {"php -d x=y -S localhost:80 -t public router.php", "shop"},
    {"go run .", "shop"},
    {"go run main.go", "shop"},
    {"go run -race ./cmd/orders", "orders"},
    {"go", "go"},
    {"cargo run --release", "shop"},
    {"cargo run --bin orders", "orders"},
    {"dotnet run", "shop"},
    {"dotnet run -c Release --project src/Orders", "Orders"},
    {"dotnet bin/Release/net10.0/Orders.dll", "Orders"},
    {"mix phx.server", "shop"},
    {"elixir -r boot.exs orders.exs", "orders"},
    {"deno run -A main.ts", "shop"},
    {"bash -x ./start.sh", "start"},
    {"uv run bot.py", "bot"},
    {"npx serve", "serve"},
    {"gunicorn mail:app", "mail"},
    {"gunicorn -w 4 -b unix:run.sock mail.wsgi", "mail"},
    {"gunicorn --reload mail.wsgi", "mail"},
    {"gunicorn app:app -b 127.0.0.1:8000", "shop"},
    {"gunicorn config.wsgi:application", "shop"},
    {"gunicorn -c gunicorn.conf.py", "gunicorn"},
    {"gunicorn -c conf.py", "gunicorn"},
    {"gunicorn", "gunicorn"},
    {"venv/bin/python -m uvicorn --port 8000 services.mail.main:app", "mail"},
    {"uv run uvicorn main:app", "shop"},
    {"daphne -p 8001 mail.asgi:application", "mail"},
    {"celery -A mail worker -l info", "mail-worker"},
    {"celery --app=mail.celery:app beat", "mail-beat"},
    {"python -m celery -A tasks worker", "shop-worker"},
    {"celery -A worker beat", "worker-beat"},
    {"celery worker", "celery"},
    {"celery -A", "celery"},
    {"flask run", "shop"},
    {"flask --app mail run", "mail"},
    {"flask routes", "flask"},
    {"python manage.py runserver 8000", "shop"},
    {"python /srv/mail/manage.py nightly --all", "mail-nightly"},
    {"./manage.py qcluster", "shop-qcluster"},
    {"manage.py", "shop"},
    {"./server", "shop"},
    {"./my-server-1.2", "my-server-1.2"},
    {"/usr/sbin/nginx -g x", "nginx"},
    {"/server", "server"},
    {"node /index.js", "index"},
    {"npm run worker", "worker"},
    {"npm start", "shop"},
    {"python3 k\xc3\xb6ln.py", "koln"},
    {"node \xc3\x9cma\xc3\x9f.js", "Umass"},
    {"node e\xcc\x81t\xc3\xa9.js", "ete"}, /* the first accent is a character */
    {"node ph\xe1\xbb\x9f.js", "pho"},
    {"node \xce\xb1x.js", "x"},
    {"node ./-api.js", "api"},
    {"node \xe6\x97\xa5.js", "app"},
};

static void
name(char *const argv[], const char *directory, const char *expected)
{
	char buf[NAMING_SIZE];

	naming_from_command(argv, directory, buf);
	ck_assert_str_eq(buf, expected);
	ck_assert(name_is_valid(buf));
}

START_TEST(a_program_is_called_by_its_script)
{
	char text[200], *argv[20] = {NULL}, *at = text;

	(void)snprintf(text, sizeof(text), "%s", cases[_i].command);
	for (size_t n = 0; at && n < 19; n++)
		argv[n] = strsep(&at, " ");
	/* "current" is the link to a release: its name says nothing. */
	name(argv, "/srv/shop/current", cases[_i].name);
}
END_TEST

START_TEST(a_line_for_a_shell_is_called_by_its_program)
{
	char *plain[] = {"sh", "-c", "exec python3 bot.py --fast", NULL};
	char *pipe[] = {"sh", "-c", "a | b", NULL};
	char *part[] = {"sh", "-c", "exec celery -A mail worker", NULL};

	name(plain, "/srv/shop", "bot");
	name(pipe, "/srv/shop", "sh");
	name(part, "/srv/shop", "mail-worker");
}
END_TEST

START_TEST(npm_start_is_called_by_its_package)
{
	char dir[] = "/tmp/check_naming.XXXXXX", path[64], *argv[] = {"npm", "start", NULL};
	char *part[] = {"npm", "run", "mail:dev", NULL};
	FILE *f;

	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/package.json", dir);
	f = fopen(path, "w");
	ck_assert_ptr_nonnull(f);
	ck_assert(fputs("{\"name\": \"@ann/web shop\"}", f) >= 0);
	ck_assert_int_eq(fclose(f), 0);
	name(argv, dir, "web-shop");
	name(part, dir, "mail-dev");
	ck_assert_int_eq(unlink(path), 0);
	ck_assert_int_eq(rmdir(dir), 0);
}
END_TEST

START_TEST(odd_words_make_valid_names)
{
	char *const odd[][3] = {{"node", "..", NULL}, {"node", "/", NULL}, {"node", "", NULL},
	    {"/", "x", NULL}, {"node", "\xff\xfe", NULL}, {"sh", "-c", NULL}, {"sh", "-", NULL}};
	char buf[NAMING_SIZE];

	for (size_t i = 0; i < sizeof(odd) / sizeof(odd[0]); i++) {
		naming_from_command(odd[i], "/", buf);
		ck_assert(name_is_valid(buf));
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("naming");
	TCase *t = tcase_create("naming");
	SRunner *runner;
	int failed;

	tcase_add_loop_test(
	    t, a_program_is_called_by_its_script, 0, sizeof(cases) / sizeof(cases[0]));
	tcase_add_test(t, a_line_for_a_shell_is_called_by_its_program);
	tcase_add_test(t, npm_start_is_called_by_its_package);
	tcase_add_test(t, odd_words_make_valid_names);
	suite_add_tcase(s, t);
	runner = srunner_create(s);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
