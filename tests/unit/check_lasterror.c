/* lasterror: finds the error in what real runtimes print. The samples have shorter paths and fewer frames. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/lineiter.h"
#include "lib/util/str.h"
#include "lib/log/linelevel.h"
#include "lib/log/log.h"
#include "lib/client/lasterror.h"
#include "lib/client/member.h"
#include "brood/cli/lastwords.h"
#include "seed.h"

#define LEN(a)     (sizeof(a) / sizeof(*(a)))
#define ACCESS_LOG "GET /TypeError [200] 3 ms\n"
#define WARNING    "(node:7) Warning: old\n(Use `node --trace-warnings ...` to show where)\n"
#define NODE_CRASH "Error: real\n    at f (/app/a.js:1:2)\n\nNode.js v20.20.2\n"

/* Each of these is one record at the error level. */
static const struct {
	const char *above, *error, *below;
} reports[] = {
    /* Node.js and Express */
    {"", "TypeError: Cannot read properties of undefined (reading 'items')",
        "    at /app/shop.js:1:62\n    at next (/app/node_modules/router/lib/route.js:163:13)\n"},
    {"", "TypeError [ERR_INVALID_ARG_TYPE]: The DEBUG argument must be of type string",
        "    at Object.openSync (node:fs:571:10) {\n  code: 'ERR_INVALID_ARG_TYPE'\n}\n"},
    {"", "checkout failed: RangeError: Invalid time value", "    at pay (/app/shop.js:9:1)\n"},
    {"", "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory",
        "----- Native stack trace -----\n\n 9: 0x10fb205  [node]\n10: 0x128ed12  [node]\n"},
    /* Sinatra and Rails */
    {"", "2026-12-31 07:12:59 - NoMethodError - undefined method for nil:", "\tapp.rb:6:in `f'\n"},
    {"", "2026-12-31 07:12:59 - Sequel::PoolTimeout - timeout: 5.0:", "\tapp.rb:6:in `f'\n"},
    {"F, [2026-12-31T07:12:59.1 #7] FATAL -- : [4f2a]   \n",
        "[4f2a] ActiveRecord::ConnectionNotEstablished (too many clients):", ""},
    {"", "ActiveRecord::ConnectionNotEstablished (server at \"db\" (::1) failed: refused",
        "\tIs the server running?\n"},
    /* Django */
    {"Internal Server Error: /cart\nTraceback (most recent call last):\n"
     "  File \"base.py\", line 20, in complain\n    raise ImproperlyConfigured(\n",
        "django.core.exceptions.ImproperlyConfigured: settings.DATABASES is improperly configured.",
        ""},
    /* Puma */
    {"", "config.ru:1:in `initialize': Connection refused - connect(2) (Errno::ECONNREFUSED)",
        "\tfrom config.ru:1:in `new'\n\tfrom /usr/bin/puma:25:in `<main>'\n"},
    {"", "07:12:59 +0000 Rack app (\"GET /cart\" - (127.0.0.1)): #<Timeout: expired>",
        "config.ru:1:in `block in <main>'\n"},
    /* Go */
    {"", "panic: runtime error: invalid memory address or nil pointer dereference",
        "[signal SIGSEGV: segmentation violation code=0x1]\n\ngoroutine 1 [running]:\n"
        "main.(*C).total(...)\n\t/app/g.go:4\nmain.main()\n\t/app/g.go:9 +0x107\n"},
    {"", "2026/12/31 07:12:49 http: panic serving 127.0.0.1:36566: no stock",
        "goroutine 18 [running]:\npanic({0x679300, 0x8b7090})\n\t/go/panic.go:890 +0x262\n"
        "created by net/http.(*Server).Serve\n\t/go/server.go:3102 +0x4db\n"},
    /* Java */
    {"Exception in thread \"main\" java.lang.IllegalStateException: cannot start\n"
     "\tat J.main(J.java:1)\n",
        "Caused by: java.net.ConnectException: Connection refused",
        "\tat java.base/sun.nio.ch.Net.connect0(Native Method)\n\t... 1 more\n"},
};

static void
add_report(struct str *out, size_t i)
{
	str_addf(out, "%s%s\n%s", reports[i].above, reports[i].error, reports[i].below);
}

static struct str
error_of(const char *words, const char *output, const char *signal)
{
	json_t *record = json_pack("{s:s, s:s, s:s?, s:b}", "last_words", words, "last_output",
	    output, "signal", signal, "has_stack", strstr(words, "Blocked in") == words);
	struct str error = {0};
	bool is_found = lasterror_of_exit(&error, record);

	ck_assert(is_found == (error.len > 0));
	json_decref(record);
	return error;
}

static void
expect_error(const char *words, const char *output, const char *signal, const char *wanted)
{
	struct str error = error_of(words, output, signal);

	ck_assert_str_eq(str_text(&error), wanted);
	str_free(&error);
}

START_TEST(a_report_is_an_error_and_the_next_line_is_not)
{
	struct linelevel_run run = {0};
	struct str text = {0};

	ck_assert_int_eq(linelevel_next(&run, "INFO up", 7), LOG_LEVEL_INFO);
	add_report(&text, (size_t)_i);
	str_add(&text, ACCESS_LOG);
	for (struct line_iter l = line_iter_of_string(text.data); line_iter_next(&l);)
		ck_assert_msg(
		    linelevel_next(&run, l.text, l.len) == (l.rest_len > 0 ? LOG_LEVEL_ERROR : -1),
		    "%s", l.text);
	str_free(&text);
}
END_TEST

START_TEST(the_last_report_wins_and_stays_on_a_small_screen)
{
	static const char *const noise[] = {ACCESS_LOG, WARNING, "\n", "npm ERR! code 1\n",
	    "[7] [ERROR] Reason: Worker failed to boot.\n", "closing\n"};

	for (uint64_t seed = 0; seed_next(&seed, 200);) {
		struct str text = {0}, screen = {0}, error;
		const char *wanted = "";

		for (unsigned n = 1 + seed_draw(3); n > 0; n--) {
			size_t last = seed_draw(LEN(reports));

			wanted = reports[last].error;
			add_report(&text, last);
			for (unsigned k = seed_draw(12); k > 0; k--)
				str_add(&text, noise[seed_draw(LEN(noise))]);
		}
		error = seed_draw(2) ? error_of(text.data, ACCESS_LOG, NULL)
		                     : error_of(WARNING, text.data, NULL);
		ck_assert_msg(strcmp(str_text(&error), wanted) == 0, SEED_FMT "%s", seed_now,
		    str_text(&error));
		lastwords_add_both(&screen, WARNING, text.data, "| ", 0, 1 + seed_draw(20));
		ck_assert_msg(
		    strstr(screen.data, error.data), SEED_FMT "%s", seed_now, screen.data);
		str_free(&text);
		str_free(&screen);
		str_free(&error);
	}
}
END_TEST

START_TEST(an_exit_is_explained_only_by_what_can_explain_it)
{
	expect_error(NODE_CRASH, "ERROR cannot flush\n", NULL, "Error: real");
	expect_error("sh: 1: puma: not found\n", "bye\n", NULL, "sh: 1: puma: not found");
	expect_error(WARNING, "no database\n", NULL, "no database");
	expect_error("  File \"a.py\", line 1\n    f()\nshop.Closed: late\nbye\n", "", NULL,
	    "shop.Closed: late");
	expect_error(WARNING, "INFO up\n", "SEGV", "");
	expect_error("Error: old\n", "", "KILL", "");
	expect_error("Blocked in spin:\nError: old\n", "", "KILL", "Blocked in spin:");
}
END_TEST

START_TEST(json_is_reduced_to_one_safe_line)
{
	struct str text = {0}, error;

	expect_error(WARNING,
	    "{\"level\":60,\"err\":{\"type\":\"TypeError\",\"message\":\"closed\"},\"msg\":\"no db\"}\n"
	    "{\"level\":30,\"msg\":\"Error: up\"}\n",
	    NULL, "no db: closed");
	expect_error("{\"level\":50,\"err\":{\"message\":\"a\"},\"msg\":\"a\"}", "", NULL, "a");
	expect_error("{\"level\":\"error\",\"message\":\"\\u001b[2J\\nb\"}", "", NULL, "\\x1B[2J");
	expect_error("{\"level\":50,\"msg\":\"cut", "", NULL, "{\"level\":50,\"msg\":\"cut");
	for (int i = 0; i < LASTERROR_BYTES_MAX; i++)
		str_add(&text, "\xC3\xA9");
	error = error_of(text.data, "", NULL);
	ck_assert_uint_eq(error.len, LASTERROR_BYTES_MAX - 1);
	ck_assert(utf8_is_valid(error.data, error.len));
	str_free(&text);
	str_free(&error);
}
END_TEST

START_TEST(json_keeps_its_error)
{
	struct str text = {0}, error;

	expect_error("{\"event\":\"failed\",\"level\":\"error\",\"span\":18446744073709551615,"
	             "\"exception\":\"Traceback (most recent call last):\\n  File \\\"a.py\\\"\\n"
	             "KeyError: 'cart'\\n\"}",
	    "", NULL, "failed: KeyError: 'cart'");
	expect_error(
	    "{\"levelname\": \"ERROR\", \"message\": \"a\\nb\", \"exc_info\": \"OSError: c\"}\nbye",
	    "", NULL, "a: OSError: c");
	expect_error(
	    "{\"level\":\"error\",\"message\":\"late\",\"stack\":\"RangeError: late\\n    at f\"}",
	    "", NULL, "RangeError: late");
	expect_error("{\"level\":\"error\",\"message\":\"no payment\\nError: late\\n    at f\"}",
	    "", NULL, "no payment: Error: late");
	str_addf(&text, "{\"level\":50,\"msg\":\"%0292d\",\"error\":\"closed\"}", 1);
	error = error_of(text.data, "", NULL);
	ck_assert_ptr_nonnull(strstr(error.data, "01: closed"));
	str_free(&text);
	str_free(&error);
	str_addf(&text, "{\"level\":50,\"msg\":\"%0999d\",\"err\":{\"message\":\"closed\"}}", 1);
	error = error_of(text.data, "", NULL);
	ck_assert_ptr_nonnull(strstr(error.data, "0...: closed"));
	str_free(&text);
	str_free(&error);
}
END_TEST

/* Returns the result for lines of standard error. */
static json_t *
search_text(const char *text)
{
	struct log_search search = {0};
	struct str line = {0};

	for (struct line_iter l = line_iter_of_string(text); line_iter_next(&l);) {
		str_reset(&line);
		str_add_n(&line, l.text, l.len);
		lasterror_search_add(&search, "", 0, true, str_text(&line));
	}
	str_free(&line);
	return lasterror_search_finish(&search);
}

START_TEST(a_successful_request_is_no_clue)
{
	static const struct {
		const char *line;
		size_t shown;
	} rows[] = {
	    {"127.0.0.1 - - [01/Jan/2026:10:00:00 +0000] \"GET / HTTP/1.1\" 200 5 0.0012", 0},
	    {"127.0.0.1 - - [01/Jan/2026 10:00:00] \"POST /a?q=error HTTP/1.0\" 302 -", 0},
	    {"Jan 03, 2027 1:34:28 PM org.apache.coyote.AbstractProtocol init\nINFO: Starting", 0},
	    {"Jan. 03, 2027 11:04:08 NACHM. api\nWARNING: the pool is empty", 1},
	    {"Jan 03, 2027 1:34:28 PM lost the connection", 1},
	    {"GET /cart 304 1.2 ms - -", 0},
	    {"[pid: 7] GET /a => generated 2 bytes in 0 msecs (HTTP/1.1 200) 1 headers", 0},
	    {"127.0.0.1 -  01/Jan/2026:10:00:00 +0000 \"GET /index.php\" 200", 0},
	    {"F, [2026-12-31T07:12:59.1 #7] FATAL -- : [4f2a] [shop]  ", 0},
	    {"127.0.0.1 - - [01/Jan/2026:10:00:00 +0000] \"GET / HTTP/1.1\" 503 200", 1},
	    {"WARN GET /login 302 from the payment provider", 1},
	    {"[WARN] GET /login 302 from the payment provider", 1},
	    {"upstream GET /rates 200 OK but the body is empty", 1},
	    {"GET /cart 3000 ms", 1},
	    {"GET /cart 200 12ms WARN the cache is down", 1},
	    {"\"GET / HTTP/1.1\" 200 5 \"-\" \"an ERROR bot\"", 0},
	    {"cannot write /var/db 200 times", 1},
	    {"W, [2026-12-31T07:12:59.1 #7]  WARN -- : [4f2a] slow [db]", 1},
	};

	for (size_t i = 0; i < LEN(rows); i++) {
		json_t *found = search_text(rows[i].line);

		ck_assert_msg(!json_object_get(found, "last_error") &&
		                  json_array_size(json_object_get(found, "log")) == rows[i].shown,
		    "%s", rows[i].line);
		json_decref(found);
	}
}
END_TEST

START_TEST(an_error_may_quote_a_successful_request)
{
	static const char *const errors[] = {"RuntimeError: GET /config 302 Found, expected 200",
	    "TimeoutError: POST /charge 300 ms exceeded", "shop.Moved: \"GET /a HTTP/1.1\" 302"};

	for (size_t i = 0; i < LEN(errors); i++) {
		struct str text = {0};
		json_t *found;

		str_addf(&text, "  File \"a.py\", line 1\n    f()\n%s\n", errors[i]);
		expect_error(text.data, "", NULL, errors[i]);
		found = search_text(text.data);
		ck_assert_str_eq(text_of(json_object_get(found, "last_error"), "line"), errors[i]);
		json_decref(found);
		str_free(&text);
	}
	expect_error("config: GET /a 204 No Content", "", NULL, "config: GET /a 204 No Content");
	expect_error("no database\nGET /cart?q=error 200 3 ms\n", "", NULL, "no database");
}
END_TEST

START_TEST(a_ruby_class_alone_is_no_error)
{
	ck_assert_ptr_null(lasterror_find("Shop::Worker - started\n"
	                                  "10:00:00 - Shop::Worker - stopped\n"
	                                  "[ActiveJob] Billing::SyncJob (queue default) finished\n"
	                                  "[4f2a] Shop::Order (0.3ms)\n"));
}
END_TEST

START_TEST(a_node_error_is_shown_with_its_cause)
{
	static const char text[] = "Error: bad config\n    at f (/app/a.js:2:9) {\n"
	                           "  [cause]: SyntaxError: no input\n      at parse (x:1:1)\n}\n";
	json_t *found = search_text(text);

	ck_assert_ptr_eq(lasterror_find(text), text);
	expect_error(text, "", NULL, "Error: bad config: [cause]: SyntaxError: no input");
	expect_error("TypeError: fetch failed\n    at f (/app/a.js:2:9) {\n  cause: Error: no db\n",
	    "", NULL, "TypeError: fetch failed: cause: Error: no db");
	ck_assert_str_eq(text_of(json_object_get(found, "last_error"), "line"),
	    "[cause]: SyntaxError: no input");
	ck_assert_str_eq(
	    text_of(json_array_get(json_object_get(found, "log"), 0), "line"), "Error: bad config");
	json_decref(found);
}
END_TEST

START_TEST(errors_do_not_displace_newer_warnings)
{
	json_t *found = search_text("ERROR a\nERROR b\nERROR c\nERROR d\nWARN disk\npool full\n");
	const json_t *log = json_object_get(found, "log");

	ck_assert_str_eq(text_of(json_object_get(found, "last_error"), "line"), "ERROR d");
	ck_assert_str_eq(text_of(json_array_get(log, 0), "line"), "ERROR c");
	ck_assert_str_eq(text_of(json_array_get(log, 1), "line"), "WARN disk");
	ck_assert_str_eq(text_of(json_array_get(log, 2), "line"), "pool full");
	json_decref(found);
}
END_TEST

START_TEST(a_name_with_a_digit_is_no_id)
{
	static const struct {
		const char *text;
		json_int_t count;
	} rows[] = {
	    {"ERROR cannot load libssl3\nERROR cannot load psycopg2\n", 1},
	    {"ERROR s3 upload failed\nERROR b2 upload failed\n", 1},
	    {"ERROR worker7 took 12ms\nERROR worker12 took 3ms\n", 2},
	    {"ERROR [4f2a] late\nERROR [c01d] late\n", 2},
	    {"ERROR req_8fKz2Qax late\nERROR req_Tm41xw9p late\n", 2},
	};

	for (size_t i = 0; i < LEN(rows); i++) {
		json_t *found = search_text(rows[i].text);

		ck_assert_msg(
		    number_of(json_object_get(found, "last_error"), "count") == rows[i].count, "%s",
		    rows[i].text);
		json_decref(found);
	}
}
END_TEST

START_TEST(request_ids_do_not_count_and_warnings_do_not_evict_an_error)
{
	for (uint64_t seed = 0; seed_next(&seed, 10);) {
		unsigned count = 1 + seed_draw(50);
		struct str text = {0};
		json_t *found, *error;

		for (unsigned i = 0; i < count; i++)
			str_addf(&text, "ERROR [%x-%x-4%x] no stock\n", seed_draw(1u << 30),
			    seed_draw(1u << 16), seed_draw(1u << 12));
		for (unsigned i = seed_draw(4000); i > 0; i--)
			str_addf(&text, "WARN %c%c %0200d\n", 'a' + seed_draw(26),
			    'a' + seed_draw(26), 0);
		found = search_text(text.data);
		error = json_object_get(found, "last_error");
		ck_assert_msg(json_integer_value(json_object_get(error, "count")) == count,
		    SEED_FMT, seed_now);
		json_decref(found);
		str_free(&text);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("lasterror");
	TCase *tc = tcase_create("lasterror");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_set_timeout(tc, 60);
	tcase_add_loop_test(tc, a_report_is_an_error_and_the_next_line_is_not, 0, LEN(reports));
	tcase_add_test(tc, the_last_report_wins_and_stays_on_a_small_screen);
	tcase_add_test(tc, an_exit_is_explained_only_by_what_can_explain_it);
	tcase_add_test(tc, json_is_reduced_to_one_safe_line);
	tcase_add_test(tc, json_keeps_its_error);
	tcase_add_test(tc, a_successful_request_is_no_clue);
	tcase_add_test(tc, an_error_may_quote_a_successful_request);
	tcase_add_test(tc, a_ruby_class_alone_is_no_error);
	tcase_add_test(tc, a_node_error_is_shown_with_its_cause);
	tcase_add_test(tc, errors_do_not_displace_newer_warnings);
	tcase_add_test(tc, a_name_with_a_digit_is_no_id);
	tcase_add_test(tc, request_ids_do_not_count_and_warnings_do_not_evict_an_error);
	suite_add_tcase(s, tc);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
