/*
 * phrases: the parts of a reason that the master's code depends on. Everything else may be reworded freely.
 *
 * The core nests and saves reasons as plain strings. Their form is
 *
 *	[SUBJECT: ][ATTEMPTS PHRASE_LAST]CAUSE[ (DETAILS)][; CONSEQUENCE OR REMEDY]
 *
 * and api/reason.c takes them apart, so that clients get fields. To reword one of these parts, change it here.
 */
#ifndef BROOD_CORE_PHRASES_H
#define BROOD_CORE_PHRASES_H

#define PHRASE_LAST    ", last: " /* between a count of failed attempts and the last one's cause */
#define PHRASE_UNREADY "not ready" /* begins the cause if brood stops a starting worker */
#define PHRASE_GATE    "(ready = " /* details that the result of a check may follow */
#define PHRASE_RUN     "run `" /* introduces the command that cures a failure */
#define PHRASE_GOING_BACK "rolling back to the previous version" /* a whole reason */

#endif
