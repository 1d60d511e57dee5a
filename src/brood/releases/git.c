/*
 * git: runs only commands that read, and leaves it to git whether the clone's owner can be trusted.
 */
#include "brood/releases/git.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "brood/releases/catalog.h"
#include "lib/client/capture.h"
#include "lib/client/rpcclient.h"
#include "lib/util/str.h"
#include "lib/util/words.h"

#define ARGS_MAX      5
#define NOT_FOUND     127
#define COMPLAINT_MAX 2048

void
git_drop_variables(void)
{
	static const char *const names[] = {"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE",
	    "GIT_COMMON_DIR", "GIT_OBJECT_DIRECTORY", "GIT_PREFIX", NULL};

	for (const char *const *name = names; *name; name++)
		(void)unsetenv(*name);
}

static int
execute_git(const void *argv)
{
	git_drop_variables();
	(void)execvp("git", argv);
	return NOT_FOUND;
}

/* The unused items of args are NULL. Exit code 1 is an answer, not an error: it means "no". */
static int
run_git(
    const char *clone, const char *const args[static ARGS_MAX], struct str *out, struct failure *f)
{
	const char *const argv[] = {"git", "--no-optional-locks", "-C", clone, args[0], args[1],
	    args[2], args[3], args[4], NULL};
	struct str complaint = {0};
	int code = capture_run(&(struct capture){.run = execute_git,
	    .arg = argv,
	    .result = {CAPTURE_FD(1), out, 0},
	    .diagnostics = {CAPTURE_FD(2), &complaint, COMPLAINT_MAX}});
	int r = 0;

	if (code < 0 || str_failed(out))
		r = failure_set(
		    f, CLI_SYSTEM, "cannot run git: %s", strerror(code < 0 ? -code : ENOMEM));
	else if (code == NOT_FOUND)
		r = failure_set(
		    f, CLI_CONFIG, "[releases] needs git, which is not on PATH; install it");
	else if (code > 1 || (code == 1 && complaint.len > 0))
		r = failure_set(f, CLI_FAILED, "git %s failed in %s:\n%.*s", args[0], clone,
		    (int)complaint.len - (complaint.len > 0), str_text(&complaint));
	str_free(&complaint);
	return r;
}

static int
list_paths(const char *clone, const char *const args[static ARGS_MAX], struct words *out,
    struct failure *f)
{
	struct str text = {0};
	int r = run_git(clone, args, &text, f);

	for (size_t at = 0; r == 0 && at < text.len; at += strlen(text.data + at) + 1)
		words_add(out, text.data + at);
	str_free(&text);
	return out->failed ? failure_set(f, CLI_SYSTEM, "out of memory") : r;
}

int
git_list_tracked(const char *clone, struct words *out, struct failure *f)
{
	return list_paths(
	    clone, (const char *[ARGS_MAX]){"ls-files", "-z", "--recurse-submodules"}, out, f);
}

int
git_list_modified(const char *clone, struct words *out, struct failure *f)
{
	return list_paths(clone, (const char *[ARGS_MAX]){"ls-files", "-z", "--modified"}, out, f);
}

/* inner: the path of a submodule with a slash, or "". */
static int
list_untracked_in(const char *clone, const char *inner, struct words *out, struct failure *f)
{
	static const char *const args[ARGS_MAX] = {"ls-files", "-z", "--others", "--directory"};
	struct words found = {0};
	struct str path = {0};
	int r;

	str_addf(&path, "%s/%s", clone, inner);
	r = list_paths(str_text(&path), args, &found, f);
	for (size_t i = 0; r == 0 && i < found.len; i++) {
		str_reset(&path);
		str_addf(&path, "%s%s", inner, found.items[i]);
		words_add(out, str_text(&path));
	}
	if (str_failed(&path) || out->failed)
		r = failure_set(f, CLI_SYSTEM, "out of memory");
	words_free(&found);
	str_free(&path);
	return r;
}

/* --others does not work with --recurse-submodules. */
int
git_list_untracked(const char *clone, struct words *out, struct failure *f)
{
	static const char *const args[ARGS_MAX] = {
	    "submodule", "--quiet", "foreach", "--recursive", "printf '%s/\\0' \"$displaypath\""};
	struct words submodules = {0};
	struct str file = {0};
	int r = list_untracked_in(clone, "", out, f);

	str_addf(&file, "%s/.gitmodules", clone);
	if (r == 0 && access(str_text(&file), F_OK) == 0)
		r = list_paths(clone, args, &submodules, f);
	for (size_t i = 0; r == 0 && i < submodules.len; i++)
		r = list_untracked_in(clone, submodules.items[i], out, f);
	words_free(&submodules);
	str_free(&file);
	return r;
}

int
git_describe(const char *clone, struct catalog_entry *entry, struct failure *f)
{
	struct str head = {0}, edits = {0};
	int r = run_git(
	    clone, (const char *[ARGS_MAX]){"rev-parse", "--quiet", "--verify", "HEAD"}, &head, f);

	if (r == 0)
		r = run_git(clone,
		    (const char *[ARGS_MAX]){"status", "--porcelain", "--untracked-files=no"},
		    &edits, f);
	(void)snprintf(entry->commit, sizeof(entry->commit), "%.*s",
	    (int)strspn(str_text(&head), "0123456789abcdef"), str_text(&head));
	entry->is_edited = edits.len > 0;
	str_free(&head);
	str_free(&edits);
	return r;
}

int
git_add_link_text(const char *clone, struct str *out, struct failure *f)
{
	str_add(out, "gitdir: ");
	return run_git(clone, (const char *[ARGS_MAX]){"rev-parse", "--absolute-git-dir"}, out, f);
}
