/* Programs percent-encode the same key in different ways when they put it in a
 * URL. We call each such form a spelling. Given one spelling, this file works
 * out the others, so that key_aliases.h can look them up in the store.
 *
 * For example, curl requests /straße as /stra%c3%9fe, Python and browsers
 * request /stra%C3%9Fe, and etcd's clients send the letter unencoded. We treat
 * two paths as the same key if they are equal after decoding. But we never
 * decode the following escapes, because that would change the URL's meaning:
 *
 *    %2F and %3F      a plain / or ? separates parts of the URL
 *    after the ?      all escapes of ASCII, because &, = and + divide a query
 *
 * We only generate the spellings that common programs use, not every possible
 * one.
 *
 * When we create a key, we give it the readable name that an etcdctl user would
 * type, such as "/my ß" for /my%20%C3%9F. Only these escapes stay in the name:
 *
 *    %2F %3F %23 %25  a program that used the name as a URL would otherwise
 *                     access another key
 *    %0A %C2%85       a terminal would execute control characters
 *    %FF              bytes that are not UTF-8 are not text
 *
 * Source: RFC 3986 2.2, 6.2.2; curl lib/urlapi.c; Python urllib.parse.quote; Go
 * net/url shouldEscape; ECMA-262 encodeURI, encodeURIComponent. */

#ifndef HTTPAPI_URL_SPELLINGS_H
#define HTTPAPI_URL_SPELLINGS_H

#include "src/base/common.h"

struct buf;

#define SPELLINGS_MAX 9

struct spellings {
    /* The spellings, without duplicates. items[0] is the path exactly as the
     * client sent it. They all point into `text`. */
    struct bytes items[SPELLINGS_MAX];
    size_t n;
    /* Index in `items` of the readable name that we give to a new key. */
    size_t plain;
    bool is_common; /* some common program would also send items[0] */
    uint8_t *text;  /* owned */
};

/* Work out the spellings of the path `target`. Returns false if there is only
 * one, which is the case for nearly all keys. Call spellings_release only if
 * this returned true. */
MUST_CHECK bool spellings_init(struct spellings *s, struct bytes target);
void spellings_release(struct spellings *s);

/* Return 0 if the client's own spelling, items[0], is one that common programs
 * send. Otherwise return 1, so that a loop over the items skips it. We ignore
 * the case of hex digits here, so %2f is as good as %2F. */
size_t spellings_first_common(const struct spellings *s);

/* Percent-decode `target` into the empty buffer `b`, and return the result. All
 * spellings of a key decode to the same string. */
struct bytes spellings_decode(struct buf *b, struct bytes target);

#endif /* HTTPAPI_URL_SPELLINGS_H */
