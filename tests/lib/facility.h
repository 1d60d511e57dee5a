/*
 * facility: probes for what a test may need and an ordinary user or a container may lack. A user ID
 * says little about that, so each probe tries the operation itself. The probes share no code with
 * brood, or a bug there could turn a failure into a skip.
 */
#ifndef BROOD_TESTS_LIB_FACILITY_H
#define BROOD_TESTS_LIB_FACILITY_H

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/bpf.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* contrib/quickstart recognizes the skips that are due to a missing facility by this prefix. */
#define UNAVAILABLE "unavailable: "

#define FACILITY_OTHER_ID 65534

static inline bool
facility_try_users(void)
{
	return setgroups(0, NULL) == 0 && setgid(FACILITY_OTHER_ID) == 0 &&
	       setuid(FACILITY_OTHER_ID) == 0;
}

static inline bool
facility_try_namespaces(void)
{
	return unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWPID) == 0 &&
	       mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

static inline bool
facility_try_ipv6(void)
{
	const struct sockaddr_in6 address = {
	    .sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
	int fd = socket(AF_INET6, SOCK_STREAM, 0);

	return fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
}

static inline bool
facility_try_pidfd_getfd(void)
{
	long self = syscall(SYS_pidfd_open, getpid(), 0);

	return self >= 0 && syscall(__NR_pidfd_getfd, self, self, 0) >= 0;
}

/* Opening /proc/PID/mem requires the same permission as PTRACE_ATTACH. */
static inline bool
facility_try_attach(void)
{
	char path[32];
	int fd;

	(void)snprintf(path, sizeof(path), "/proc/%d/mem", (int)getppid());
	fd = open(path, O_RDONLY);
	return fd >= 0 && close(fd) == 0;
}

/* A different group makes the parent as foreign as a different user would, and costs no capability. */
static inline bool
facility_try_sys_ptrace(void)
{
	return getgid() != FACILITY_OTHER_ID && setgid(FACILITY_OTHER_ID) == 0 &&
	       facility_try_attach();
}

static inline bool
facility_try_ebpf(void)
{
	const struct bpf_insn program[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .imm = SK_PASS}, {.code = BPF_JMP | BPF_EXIT}};
	union bpf_attr attr;

	memset(&attr, 0, sizeof(attr));
	attr.prog_type = BPF_PROG_TYPE_SK_REUSEPORT;
	attr.insns = (uintptr_t)program;
	attr.insn_cnt = sizeof(program) / sizeof(*program);
	attr.license = (uintptr_t)"ISC";
	return syscall(SYS_bpf, BPF_PROG_LOAD, &attr, sizeof(attr)) >= 0;
}

static inline bool
facility_try_migration(void)
{
	int fd = open("/proc/sys/net/ipv4/tcp_migrate_req", O_RDONLY);
	char setting;

	return fd >= 0 && read(fd, &setting, 1) == 1 && (setting == '1' || facility_try_ebpf());
}

/* A probe runs in a child process, so it need not undo anything. */
static inline bool
facility_run_probe(bool (*probe)(void))
{
	pid_t pid = fork();
	int status;

	if (pid < 0)
		abort();
	if (pid == 0)
		_exit(probe() ? EXIT_SUCCESS : EXIT_FAILURE);
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			abort();
	return status == 0;
}

/* Returns NULL if the facility is available, or else the reason to skip. An unknown name aborts. */
static inline const char *
facility_check(const char *name)
{
	static const struct {
		const char *name;
		bool (*probe)(void);
		const char *reason;
	} facilities[] = {
	    {"users", facility_try_users, UNAVAILABLE "switching to another user"},
	    {"namespaces", facility_try_namespaces, UNAVAILABLE "namespaces and mounts"},
	    {"ipv6", facility_try_ipv6, UNAVAILABLE "the IPv6 address ::1"},
	    {"pidfd_getfd", facility_try_pidfd_getfd, UNAVAILABLE "pidfd_getfd()"},
	    {"attach", facility_try_attach, UNAVAILABLE "tracing a process that is not a child"},
	    {"sys_ptrace", facility_try_sys_ptrace, UNAVAILABLE "CAP_SYS_PTRACE"},
	    {"ebpf", facility_try_ebpf, UNAVAILABLE "eBPF"},
	    {"migration", facility_try_migration, UNAVAILABLE "eBPF or net.ipv4.tcp_migrate_req"},
	};

	for (size_t i = 0; i < sizeof(facilities) / sizeof(*facilities); i++)
		if (strcmp(name, facilities[i].name) == 0)
			return facility_run_probe(facilities[i].probe) ? NULL
			                                               : facilities[i].reason;
	abort();
}

#endif
