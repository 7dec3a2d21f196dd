/* Checks an HTTP head once all its lines have arrived. http_parser.c checks the
 * individual lines, and calls these functions for rules that span several
 * fields. */

#ifndef SRC_NET_HTTP_HEAD_H
#define SRC_NET_HTTP_HEAD_H

#include "src/net/http_parser.h"

/* Our error message whenever llhttp refuses a message. We do not use llhttp's
 * messages, because they differ between its versions. The cause must be one of
 * these two headers, since we check everything else before llhttp sees it. */
#define HTTP_BAD_FRAMING                                                       \
    "Content-Length or Transfer-Encoding is invalid, or both are present"

/* Refuse the message. Returns false. */
static inline bool http_syntax_refuse(struct http_syntax *s, int status,
                                      const char *text)
{
    ASSERT(status != 0);
    s->status = status;
    s->text = text;
    return false;
}

/* Check the Content-Length, Transfer-Encoding, Host and Expect headers, and set
 * h->host and h->expect_continue. Returns false if we refuse the message. */
bool http_head_check(struct http_syntax *s, struct http_head *h);

/* Return whether the connection may be reused after this message [RFC 9112
 * 9.3]. We parse the Connection header ourselves, because llhttp 8 misses an
 * option if it is followed by a tab. */
bool http_head_allows_keep_alive(const struct http_head *h);

#endif /* SRC_NET_HTTP_HEAD_H */
