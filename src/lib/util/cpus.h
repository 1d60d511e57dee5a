/*
 * cpus: how many CPUs this process can keep busy. The master sizes apps by it, and libbrood its schedulers.
 */
#ifndef BROOD_LIB_UTIL_CPUS_H
#define BROOD_LIB_UTIL_CPUS_H

/* Returns the size of the affinity mask, limited by the cgroup v2 or v1 quota, rounded up. At least 1. */
unsigned cpus_usable(void);

#endif
