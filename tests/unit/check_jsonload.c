/*
 * jsonload: whatever the text, the result is that of jansson.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "run_suite.h"

#include "lib/proto/jsonload.h"

static void
compare(const char *text, size_t len)
{
	char *copy =
	    malloc(len > 0 ? len : 1); /* no byte behind it, so that sanitizers see a look there */
	json_t *wanted, *v;

	ck_assert_ptr_nonnull(copy);
	memcpy(copy, text, len);
	wanted = json_loadb(copy, len, JSON_REJECT_DUPLICATES, NULL);
	v = json_load_object(copy, len);
	if (json_is_object(wanted))
		ck_assert_msg(json_equal(wanted, v), "%.*s", (int)len, text);
	else
		ck_assert_msg(v == NULL, "%.*s", (int)len, text);
	json_decref(wanted);
	json_decref(v);
	free(copy);
}

static const char *const texts[] = {"{}", "{\"a\":1}", "{\"a\":-0,\"b\":[],\"c\":{}}",
    "{\"a\":[1,2.5,-3e2,1E+2,0.0,true,false,null,\"x\"]}",
    "{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":{\"x\":[[]]}}", "{\"a\":123456789012345678}",
    "{\"a\":1234567890123456789}", "{\"a\":12345678901234567890}", "{\"a\":-123456789012345678}",
    "{\"a\":\"\xc3\xbc\\n\\u00e9\"}", "{\"\xc3\xbc\":1}", " { \"a\" : 1 } ",
    /* wrong ones */
    "", "{", "}", "[]", "1", "{}}", "{}{}", "{\"a\"}", "{\"a\":}", "{\"a\":1,}", "{,}",
    "{\"a\":1 2}", "{\"a\":01}", "{\"a\":-}", "{\"a\":1.}", "{\"a\":.5}", "{\"a\":1.e2}",
    "{\"a\":1e}", "{\"a\":1e999}", "{\"a\":0x1}", "{\"a\":+1}", "{\"a\":nan}", "{\"a\":tru}",
    "{\"a\":[1,]}", "{\"a\":[1}", "{\"a\":1,\"a\":2}", "{\"a\":\"\xff\"}", "{\"\xff\":1}",
    "{\"a\":\"\t\"}", "{\"a\":\"}", "{\"a\":\"\\\"}", "{a:1}", "{1:1}", "{\"a\":1]}", "{\"a\":[}}"};

START_TEST(texts_are_read_as_jansson_reads_them)
{
	compare(texts[_i], strlen(texts[_i]));
}
END_TEST

START_TEST(each_change_of_a_byte_is_judged_alike)
{
	static const char bytes[] = "\"\\{}[]:,0.-e tn\x01\xff";
	size_t len = strlen(texts[_i]);
	char *text = strdup(texts[_i]);

	ck_assert_ptr_nonnull(text);
	for (size_t i = 0; i < len; i++) {
		for (size_t k = 0; k < sizeof(bytes); k++) {
			text[i] = bytes[k];
			compare(text, len);
		}
		text[i] = texts[_i][i];
		compare(text, i);
	}
	free(text);
}
END_TEST

START_TEST(long_keys_and_deep_texts_are_read)
{
	char text[400];

	for (size_t depth = 1; depth < 100; depth++) {
		size_t len = 0;

		memcpy(text, "{\"a\":", 5);
		len = 5;
		memset(text + len, '[', depth);
		memset(text + len + depth, ']', depth);
		len += 2 * depth;
		text[len++] = '}';
		compare(text, len);
		memcpy(text, "{\"", 2);
		memset(text + 2, 'k', depth);
		memcpy(text + 2 + depth, "\":1}", 4);
		compare(text, depth + 6);
	}
}
END_TEST

static void
add_tests(TCase *tc)
{
	int n = (int)(sizeof(texts) / sizeof(texts[0]));

	tcase_add_loop_test(tc, texts_are_read_as_jansson_reads_them, 0, n);
	tcase_add_loop_test(tc, each_change_of_a_byte_is_judged_alike, 0, n);
	tcase_add_test(tc, long_keys_and_deep_texts_are_read);
}

int
main(void)
{
	return run_suite("jsonload", NULL, NULL, add_tests);
}
