/*
 * attempt: tells the master about a deploy that has failed before it got there. The history, the metrics, the status
 * page and the hooks are the master's, so nothing is recorded without one.
 */
#ifndef BROOD_RELEASES_ATTEMPT_H
#define BROOD_RELEASES_ATTEMPT_H

struct built;
struct failure;

/* Reports the failure f of this command's deploy. */
void attempt_report(const struct built *b, const struct failure *f);
/* Reports a build that an interrupted or killed command has left, if there is one. The store must be locked. */
void attempt_report_abandoned(const struct built *b);

#endif
