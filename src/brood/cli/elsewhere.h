/*
 * elsewhere: words of PM2, supervisorctl, docker and others that are no verbs or options of brood.
 */
#ifndef BROOD_CLI_ELSEWHERE_H
#define BROOD_CLI_ELSEWHERE_H

/* What to type instead of word, to be printed behind a colon; NULL if none of them has the word. */
const char *elsewhere_answer(const char *word);
/* Returns what to type instead of a verb that other supervisors have with fewer arguments, and another
 * meaning; else NULL. */
const char *elsewhere_hint(const char *verb);
/* The same for an option, without its dashes, that brood or the verb does not have. */
const char *elsewhere_option(const char *option);

#endif
