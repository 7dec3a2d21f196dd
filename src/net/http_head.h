/* The checks of a complete HTTP head, for http_parser.c. */

#ifndef SRC_NET_HTTP_HEAD_H
#define SRC_NET_HTTP_HEAD_H

#include "src/net/http_parser.h"

/* The reason for a refusal by llhttp, whose own reasons differ between its
 * versions. All other parts of a message are checked before llhttp gets them.
 */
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

/* Check the framing, Host and Expect, and set h->host and h->expect_continue.
 * Returns false if the head is refused. */
bool http_head_check(struct http_syntax *s, struct http_head *h);

/* Return whether the head allows another message on its connection [RFC 9112
 * 9.3]. llhttp 8 would overlook an option that a tab follows. */
bool http_head_allows_keep_alive(const struct http_head *h);

#endif /* SRC_NET_HTTP_HEAD_H */
