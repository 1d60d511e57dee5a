/*
 * latin: drops the accents of Latin letters.
 */
#ifndef BROOD_BASE_LATIN_H
#define BROOD_BASE_LATIN_H

struct str;

/* Appends text with plain letters in place of those with accents: "Koln" for Köln, "strasse" for straße. All other
 * bytes stay as they are. */
void latin_add_plain(struct str *out, const char *text);

#endif
