/* A server explains an error in the body of its response. These functions take
 * the text from there, so that we can quote it in a message of our own. */

#ifndef SRC_CLIENT_ERROR_TEXT_H
#define SRC_CLIENT_ERROR_TEXT_H

#include "src/base/buf.h"
#include "src/base/err.h"

/* Extract the error text from a response body. We use the JSON field "message"
 * if there is one, and otherwise the first line. Control characters are
 * escaped. The caller must free the result. */
char *error_text_of(struct bytes body);

/* Like error_text_of, but the result fits into an error message. If the text is
 * too long, we save it in `long_text` and return a placeholder, which
 * error_text_print expands. We prefer the JSON field "refusal", in which our
 * nodes say more than etcd's text does. If `long_text` is NULL, such a text is
 * lost. */
struct errmsg error_text_quote(struct buf *long_text, struct bytes body);

/* Print "TITLE: MESSAGE" to stderr. If the message contains a placeholder from
 * error_text_quote, we print the full text in its place. */
void error_text_print(struct buf *long_text, const char *title,
                      const char *message);

#endif /* SRC_CLIENT_ERROR_TEXT_H */
