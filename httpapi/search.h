/* Matches key names against the words in an X-Search header. lists.c uses this
 * to filter a list. */

#ifndef HTTPAPI_SEARCH_H
#define HTTPAPI_SEARCH_H

#include "src/base/common.h"

/* Return whether `name` contains all the words, in any order. Words are
 * separated by spaces, and a "*" in a word matches any run of characters. We
 * ignore the case of ASCII letters. */
bool search_matches(struct bytes words, struct bytes name);

#endif /* HTTPAPI_SEARCH_H */
