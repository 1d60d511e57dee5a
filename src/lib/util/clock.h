/*
 * clock: the two clocks. Timers and ages use the monotonic one, always; the wall clock is for
 * what people read (T1 in the catalogue of faults: a step of the wall clock changes nothing).
 */
#ifndef BROOD_BASE_CLOCK_H
#define BROOD_BASE_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#define CLOCK_STAMP_SIZE 30

/* CLOCK_MONOTONIC in microseconds. */
uint64_t clock_now_us(void);
/* What this thread has used of a CPU, in microseconds: what something costs, however busy the
 * machine is. */
uint64_t clock_cpu_us(void);
/* CLOCK_REALTIME in milliseconds since 1970. */
uint64_t clock_wall_ms(void);
/* "2026-11-21T02:29:00.123Z": writes 25 bytes with the terminator. Times behind the year 9999 become its end. */
void clock_format_wall(uint64_t wall_ms, char buf[25]);
/* The same, or with is_local the local time and its offset from UTC: "2026-11-21T07:59:00.123+05:30". */
void clock_format_stamp(uint64_t wall_ms, bool is_local, char buf[CLOCK_STAMP_SIZE]);

#endif
