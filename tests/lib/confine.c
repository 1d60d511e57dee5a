/*
 * confine: runs a command under a seccomp filter like those that brood meets in the field.
 *
 *	confine container COMMAND...	pidfd_getfd() and process_vm_readv() fail, as in Docker 20.10
 *	confine docker COMMAND...	the calls fail that today's Docker refuses by default
 *	confine gvisor COMMAND...	seccomp() fails, so bind() cannot be intercepted
 *	confine listener COMMAND...	the filter has a listener already, as in WSL 2
 *	confine old-pidfd COMMAND...	a pidfd does not tell the exit status, as before Linux 6.15
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PIDFD_INFO_REQUEST ((unsigned)_IOWR(0xFF, 11, char[64]))
#define LOW_HALF           (__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? 4 : 0)

/* Two instructions that make a system call fail if the condition holds. */
#define REFUSE_IF(condition, call, error)                \
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1), \
	    BPF_STMT(                                    \
	        BPF_RET | BPF_K, (condition) ? SECCOMP_RET_ERRNO | (error) : SECCOMP_RET_ALLOW)

int
main(int argc, char **argv)
{
	int listens = argc > 2 && strcmp(argv[1], "listener") == 0;
	int is_container = argc > 2 && strcmp(argv[1], "container") == 0;
	int is_docker = argc > 2 && strcmp(argv[1], "docker") == 0;
	int is_gvisor = argc > 2 && strcmp(argv[1], "gvisor") == 0;
	int is_old = argc > 2 && strcmp(argv[1], "old-pidfd") == 0;
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	    REFUSE_IF(is_container, SYS_process_vm_readv, EPERM),
	    REFUSE_IF(is_container || is_docker, __NR_pidfd_getfd, EPERM),
	    REFUSE_IF(is_docker, SYS_bpf, EPERM),
	    REFUSE_IF(is_docker, SYS_clone3, ENOSYS),
	    REFUSE_IF(is_docker, SYS_io_uring_setup, EPERM),
	    REFUSE_IF(is_docker, SYS_kcmp, EPERM),
	    REFUSE_IF(is_docker, SYS_mount, EPERM),
	    REFUSE_IF(is_docker, SYS_setns, EPERM),
	    REFUSE_IF(is_docker, SYS_unshare, EPERM),
	    REFUSE_IF(is_gvisor, SYS_seccomp, EINVAL),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_ioctl, 0, 3),
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1]) + LOW_HALF),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PIDFD_INFO_REQUEST, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, is_old ? SECCOMP_RET_ERRNO | ENOTTY : SECCOMP_RET_ALLOW),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	struct sock_fprog program = {sizeof(code) / sizeof(*code), code};
	long fd = -1;

	if (argc < 3)
		return 64;
	/* Docker does not set no_new_privs, so that mode needs CAP_SYS_ADMIN instead. */
	if (is_docker || prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) == 0)
		fd = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
		    listens ? SECCOMP_FILTER_FLAG_NEW_LISTENER : 0UL, &program);
	/* The filter has its listener for as long as the descriptor is open. */
	if (fd >= 0 && (!listens || fcntl((int)fd, F_SETFD, 0) == 0))
		(void)execvp(argv[2], argv + 2);
	perror("confine");
	return 125;
}
