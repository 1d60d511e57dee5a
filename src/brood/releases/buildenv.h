/*
 * buildenv: the variables of brood.conf that a build gets. Bundlers compile them into the site.
 */
#ifndef BROOD_RELEASES_BUILDENV_H
#define BROOD_RELEASES_BUILDENV_H

struct conf;

/* In a child process: adds them to its environment. A variable that is set already keeps its value. */
void buildenv_export(const struct conf *conf);

#endif
