/*
 * commitid: follows gitrepository-layout(5). The files may belong to another user than the master, so
 * it reads only regular files, only a bounded amount, and follows no link to a file.
 */
#include "broodd/launch/commitid.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broodd/launch/release.h"
#include "lib/format/releasename.h"
#include "lib/util/fd.h"
#include "lib/util/words.h"

#define ID_MIN         7
#define FILE_BYTES_MAX (4L * 1024 * 1024)

static FILE *
open_regular(int dir, const char *name)
{
	int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	FILE *file = NULL;
	struct stat st;

	if (fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_size <= FILE_BYTES_MAX)
		file = fdopen(fd, "r");
	if (!file)
		fd_close(&fd);
	return file;
}

/* Reads a line without its trailing white space. Returns false at the end of the file. */
static bool
read_line(FILE *file, char line[PATH_MAX])
{
	if (!fgets(line, PATH_MAX, file))
		return false;
	for (size_t len = strlen(line); len > 0 && strchr(" \t\r\n", line[len - 1]); len--)
		line[len - 1] = '\0';
	return true;
}

static bool
read_first_line(int dir, const char *name, char line[PATH_MAX])
{
	FILE *file = open_regular(dir, name);
	bool has_line = file && read_line(file, line);

	if (file)
		(void)fclose(file);
	return has_line;
}

static bool
take_id(const char *text, size_t len, char ret[COMMITID_SIZE])
{
	if (len < ID_MIN || len >= COMMITID_SIZE || strspn(text, "0123456789abcdefABCDEF") != len)
		return false;
	memcpy(ret, text, len);
	ret[len] = '\0';
	return true;
}

static bool
read_id(int dir, const char *name, char ret[COMMITID_SIZE])
{
	char line[PATH_MAX];

	return read_first_line(dir, name, line) && take_id(line, strlen(line), ret);
}

static bool
read_packed_ref(int dir, const char *ref, char ret[COMMITID_SIZE])
{
	FILE *file = open_regular(dir, "packed-refs");
	char line[PATH_MAX];
	bool is_found = false;

	while (file && !is_found && read_line(file, line)) {
		size_t len = strcspn(line, " ");

		is_found =
		    line[len] == ' ' && strcmp(line + len + 1, ref) == 0 && take_id(line, len, ret);
	}
	if (file)
		(void)fclose(file);
	return is_found;
}

static int
open_directory(int dir, const char *path)
{
	return openat(dir, path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* A worktree has a HEAD of its own, but shares the branches of its repository. */
static bool
read_ref(int git, const char *ref, char ret[COMMITID_SIZE])
{
	char line[PATH_MAX];
	int common = open_directory(git, read_first_line(git, "commondir", line) ? line : ".");
	bool is_found = common >= 0 && word_begins(ref, "refs/") && !strstr(ref, "..") &&
	                (read_id(common, ref, ret) || read_packed_ref(common, ref, ret));

	fd_close(&common);
	return is_found;
}

static bool
read_head(int dir, char ret[COMMITID_SIZE])
{
	char line[PATH_MAX];
	bool is_elsewhere = read_first_line(dir, ".git", line) && word_begins(line, "gitdir: ");
	int git = open_directory(dir, is_elsewhere ? line + strlen("gitdir: ") : ".git");
	bool is_found = git >= 0 && read_first_line(git, "HEAD", line) &&
	                (word_begins(line, "ref: ") ? read_ref(git, line + strlen("ref: "), ret)
	                                            : take_id(line, strlen(line), ret));

	fd_close(&git);
	return is_found;
}

/* Replaces *dir with its parent. Like git, stops at the top of a repository or file system, and returns false. */
static bool
move_to_parent(int *dir)
{
	struct stat own, above;
	int parent;

	if (fstatat(*dir, ".git", &own, AT_SYMLINK_NOFOLLOW) == 0 || fstat(*dir, &own) == -1)
		return false;
	parent = open_directory(*dir, "..");
	fd_close(dir);
	*dir = parent;
	return parent >= 0 && fstat(parent, &above) == 0 && above.st_dev == own.st_dev &&
	       above.st_ino != own.st_ino;
}

bool
commitid_find(const struct release *r, char ret[COMMITID_SIZE])
{
	bool is_in_place = r->links.len == 0 && release_name(r->root) == r->root;
	int dir = open_directory(AT_FDCWD, r->root);
	bool is_found;

	if (dir < 0)
		return false;
	do
		is_found = read_id(dir, "REVISION", ret) || read_head(dir, ret);
	while (!is_found && is_in_place && move_to_parent(&dir));
	fd_close(&dir);
	return is_found;
}
