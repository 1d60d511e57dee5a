/*
 * alarm: tells the core the time of day (EVENT_CLOCK) when core_next_alarm() has come, and when
 * somebody sets the clock.
 */
#ifndef BROOD_LOOP_ALARM_H
#define BROOD_LOOP_ALARM_H

struct loop;

/* Sets the timer to core_next_alarm(). Call this after each event. Masters without schedules have no
 * such timer. */
void alarm_arm(struct loop *l);
void alarm_done(struct loop *l);

#endif
