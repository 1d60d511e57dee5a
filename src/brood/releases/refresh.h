/*
 * refresh: replaces workers that remember files of the live release which have changed. They keep their release,
 * settings and variables, and go through no migration or probation.
 */
#ifndef BROOD_RELEASES_REFRESH_H
#define BROOD_RELEASES_REFRESH_H

struct built;

/* Call this after the live release has borrowed a canary's assets. A failure only draws a warning, because the canary
 * may be the cure for it. */
void refresh_before_canary(const struct built *b);
/* Call this after `current` has moved to another release. Returns false, after saying why, if some PHP server may
 * still run the previous one. */
bool refresh_php(const struct built *b);

#endif
