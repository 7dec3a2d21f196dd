/* Puts a refusal into words, such as "shop may not write /billing/vat".
 *
 * Names and keys come from clients, and the text goes into the log and into
 * responses. So we escape their control characters, and shorten long keys. */

#ifndef SRC_MODULES_AUTH_DENIAL_TEXT_H
#define SRC_MODULES_AUTH_DENIAL_TEXT_H

#include "src/net/access_gate.h"

/* Append who may not do what. `name` is the client's name, and may be empty. */
void denial_put(struct buf *b, struct bytes name,
                const struct access_wish *wish);

/* Append what the user `name` can do about the refusal. */
void denial_put_advice(struct buf *b, struct bytes name,
                       const struct access_wish *wish);

#endif /* SRC_MODULES_AUTH_DENIAL_TEXT_H */
