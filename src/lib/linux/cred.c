/*
 * cred: see cred.h. Any doubt about who somebody is counts as "nobody": an error is never turned
 * into a uid or a yes.
 */
#include "lib/linux/cred.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/util/mem.h"
#include "lib/util/procfs.h"
#include "lib/util/str.h"

#define PEER_GROUPS_MAX 65536

void
cred_user_free(struct cred_user *u)
{
	mem_free(u->groups);
	mem_free(u->home);
	mem_free(u->shell);
	mem_free(u->name);
	*u = (struct cred_user){0};
}

void
cred_add_lacking(struct str *ret, bool must)
{
	static const struct {
		int number;
		bool must;
		const char *name;
	} needed[] = {
	    {CAP_CHOWN, false, "CAP_CHOWN"},
	    {CAP_KILL, false, "CAP_KILL"},
	    {CAP_SETGID, true, "CAP_SETGID"},
	    {CAP_SETUID, true, "CAP_SETUID"},
	};
	struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];

	if (syscall(SYS_capget, &head, data) < 0)
		return; /* what is not allowed fails later */
	for (size_t i = 0; i < sizeof(needed) / sizeof(needed[0]); i++)
		if ((needed[i].must || !must) && !(data[0].effective >> needed[i].number & 1))
			str_addf(ret, "%s%s", ret->len > 0 ? ", " : "", needed[i].name);
}

bool
cred_has_capability(pid_t pid, int capability)
{
	uint64_t set;

	return procfs_field(pid, "status", "CapEff:", 16, &set) == 0 && (set >> capability & 1);
}

bool
cred_cannot_inspect(pid_t pid, uid_t uid, gid_t gid)
{
	uint64_t own_uid, own_gid;

	return procfs_field(pid, "status", "Uid:", 10, &own_uid) == 0 &&
	       procfs_field(pid, "status", "Gid:", 10, &own_gid) == 0 &&
	       (uid != own_uid || gid != own_gid) && !cred_has_capability(pid, CAP_SYS_PTRACE);
}

int
cred_peer(int fd, struct cred_peer *ret)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
		return -errno;
	if (len != sizeof(peer) || peer.uid == (uid_t)-1 || peer.gid == (gid_t)-1)
		return -ENOTCONN;
	*ret = (struct cred_peer){.uid = peer.uid, .gid = peer.gid, .pid = peer.pid};
	return 0;
}

static bool
groups_have(const gid_t *groups, size_t n, gid_t gid)
{
	for (size_t i = 0; i < n; i++)
		if (groups[i] == gid)
			return true;
	return false;
}

bool
cred_peer_in_group(int fd, gid_t gid)
{
	struct cred_peer peer;
	gid_t some[32], *groups = some;
	socklen_t len = sizeof(some);
	bool member = false;

	if (gid == (gid_t)-1 || cred_peer(fd, &peer) < 0)
		return false;
	if (peer.gid == gid)
		return true;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, some, &len) < 0) {
		/* ERANGE: the kernel has put the length it needs into len. */
		if (errno != ERANGE || len > PEER_GROUPS_MAX * sizeof(gid_t))
			return false;
		groups = mem_alloc(len);
		if (groups && getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, groups, &len) < 0)
			len = 0;
	}
	if (groups)
		member = groups_have(groups, len / sizeof(gid_t), gid);
	if (groups != some)
		mem_free(groups);
	return member;
}
