/*
 * cred: users and groups by name, and who is at the other end of a UNIX socket. Names are looked
 * up when a configuration is prepared, never later: NSS may block.
 */
#ifndef BROOD_SYS_CRED_H
#define BROOD_SYS_CRED_H

#include <stdbool.h>
#include <sys/types.h>

struct str;

struct cred_user {
	uid_t uid;
	gid_t gid;
	gid_t *groups;			/* malloc; all supplementary groups, gid included */
	int groups_len;
	char *home, *shell, *name;	/* malloc or NULL */
};

/* user: name or number; group: name or number or NULL (the user's own). 0, -ENOENT (no such
 * user), -ESRCH (no such group), or why the name service could not look: -ENOMEM, -EMFILE, -ENFILE, -EIO. Free with
 * cred_user_free(). */
int cred_lookup(const char *user, const char *group, struct cred_user *ret);
int cred_lookup_group(const char *group, gid_t *ret);
void cred_user_free(struct cred_user *u);

/* Appends to ret those of the capabilities CHOWN, KILL, SETGID and SETUID that this process lacks, as
 * "CAP_CHOWN, CAP_KILL". A process of root needs them all for children of another user. must: only SETGID and SETUID,
 * without which there are no such children. */
void cred_add_lacking(struct str *ret, bool must);

/* Returns true if /proc shows the capability, such as CAP_KILL, in the process's effective set. pid
 * may be PROCFS_SELF. */
bool cred_has_capability(pid_t pid, int capability);

/* Returns true if the process cannot read the descriptors of a child with these IDs. The kernel
 * allows that only with the same user and group, or with CAP_SYS_PTRACE; see ptrace(2). */
bool cred_cannot_inspect(pid_t pid, uid_t uid, gid_t gid);

#define CRED_INSPECT_REMEDY \
	"run brood itself as that user (USER in a Dockerfile), or use --cap-add SYS_PTRACE"

struct cred_peer {
	uid_t uid;
	gid_t gid;
	pid_t pid;			/* for logs only */
};
int cred_peer(int fd, struct cred_peer *ret);
/* Whether the process of that peer is in group gid: its egid, or a supplementary group by
 * SO_PEERGROUPS. Any error counts as no. */
bool cred_peer_in_group(int fd, gid_t gid);

#endif
