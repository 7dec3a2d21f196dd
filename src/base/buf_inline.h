/* Inline versions of buf_append, for the code that writes lists and watches as
 * JSON. One line of those consists of dozens of tiny pieces, and the calls of
 * buf_append, strlen and memcpy would take most of the time. Inline, a constant
 * piece costs a few instructions.
 *
 * Use buf_append everywhere else, because it keeps the program small. */

#ifndef SRC_BASE_BUF_INLINE_H
#define SRC_BASE_BUF_INLINE_H

#include "src/base/buf.h"

static inline void buf_inline_append(struct buf *b, const void *p, size_t n)
{
    size_t len = b->len;

    if (n == 0 || n > b->cap - len) {
        buf_append(b, p, n);
        return;
    }
    memcpy(b->data + len, p, n);
    b->len = len + n;
}

static inline void buf_inline_str(struct buf *b, const char *s)
{
    buf_inline_append(b, s, strlen(s));
}

#endif /* SRC_BASE_BUF_INLINE_H */
