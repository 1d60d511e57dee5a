/*
 * processes: the state of this folder, with a member for each file that has any. master.c creates the
 * structure; each file creates and frees its own member.
 */
#ifndef BROOD_PROCESS_PROCESSES_H
#define BROOD_PROCESS_PROCESSES_H

#include <stdint.h>
#include <uv.h>

struct process_state {
	struct procs *all; /* process.c */
	struct remains *remains; /* strays.c: processes that ended workers left behind */
	struct busy *busy; /* busy.c; NULL until a watchdog needs it */
	struct memory *memory; /* memory.c; NULL until a limit of memory needs it */
	struct interception *interception; /* interception.c; NULL while no keeper runs */
	struct unixserver *unixserver; /* unixserver.c; NULL until a program binds a path */
	uv_timer_t ports_timer; /* ports.c; its data is NULL until a port has to wait */
	uint64_t ports_due_us; /* when it fires; 0 = it is not running */
	char *group; /* groups.c: where the workers' control groups are; NULL = not delegated */
	bool has_gated; /* foreign.c: some worker may be waiting at its gate */
	bool limits_memory; /* the kernel counts and limits the memory of each of them */
	char *cpu_group; /* groups.c: where their CPU limits are set; NULL = nowhere */
	struct oomwatch *oomwatch; /* oomwatch.c; NULL until a worker needs it */
	int keepers; /* interception.c: how many there were */
	struct forkserver *forkserver; /* forking.c; NULL while the master is small */
	struct orphan_search *orphans; /* orphans.c; NULL while none runs */
	struct stack_capture *captures; /* stacks.c: a list */
	struct tracked *tracked; /* tracked.c: a list */
};

#endif
