/* check_filekind: files that people give in place of a brood.conf, and what they are told to type. */
#include <check.h>
#include <string.h>

#include "lib/format/filekind.h"
#include "lib/util/str.h"

static const struct {
	const char *path, *text, *advice; /* NULL: it is taken for a brood.conf */
} rows[] = {
    {"ecosystem.config.js", "module.exports = {}", "brood import pm2 ecosystem.config.js -o"},
    {"/srv/x.json", "{\"apps\": [{\"script\": \"a.js\"}]}", "brood import pm2 /srv/x.json -o"},
    {"Procfile.dev", "css: tailwindcss", "brood import Procfile Procfile.dev -o"},
    {"x", "# c\nweb: node a.js", "brood import Procfile x -o"},
    {"docker-compose.yml", "web:\n  image: x", "is a Docker Compose file"},
    {"x.yml", "services:\n  web:\n", "is a Docker Compose file"},
    {"package.json", "{}", "brood start -- npm start"},
    {"x.conf", "; c\n [program:web]\ncommand=x", "brood import supervisord x.conf -o"},
    {"x.conf", "[fcgi-program:web]\ncommand=x", "brood run x.conf`"},
    {"shop.service", "[Unit]\n[Service]\nExecStart=/x\n", "brood import systemd shop.service -o"},
    {"app.js", "setInterval(x)", "brood start app.js`"},
    {"server.js", "apps = {\n include: 1,\n web: 'script'}", "brood start server.js`"},
    {"ecosystem.config.js", "x = {\n include: 1}", "brood start ecosystem.config.js`"},
    {"pm2.config.js", "apps = [{script: 'a.js',\n includeTax: 1}]", "brood start pm2.config.js`"},
    {"ecosystem.yml", "apps:\n  include_path: x\n", "brood start ecosystem.yml`"},
    {"package.json", "{\"workspaces\": [\"apps/*\"], \"scripts\": {}}", "npm start"},
    {"x.conf", "\xEF\xBB\xBF[program:web]\r\n", "brood run x.conf`"},
    {"my app.py", "import x", "brood start \"my app.py\"`"},
    {"server", "#!/bin/sh\n", "brood start server`"},
    {"/bin/server", "\177ELF", "brood start /bin/server`"},
    {"brood.conf", "[app:web]\ncommand = x\n", NULL},
    {"brood.js", "  [app:web]\n", NULL},
    {"brood.conf", "[master]\n[program:x]\n", NULL},
    {"brood.conf", "include = conf.d/*.conf\n", NULL},
    {"brood.conf", "[ap:web]\ncommand = x\n", NULL},
    {"brood.conf", "", NULL},
};

START_TEST(files_of_others_are_told_from_configurations)
{
	enum file_is kind = filekind_guess(rows[_i].path, rows[_i].text, strlen(rows[_i].text));
	struct str advice = {0};

	ck_assert_int_eq(filekind_advise(kind, rows[_i].path, &advice), rows[_i].advice != NULL);
	if (rows[_i].advice)
		ck_assert_msg(
		    strstr(str_text(&advice), rows[_i].advice) != NULL, "%s", advice.data);
	str_free(&advice);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("filekind");
	TCase *t = tcase_create("filekind");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_loop_test(t, files_of_others_are_told_from_configurations, 0,
	    (int)(sizeof(rows) / sizeof(rows[0])));
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
