/* Puts a refusal into words, such as "shop may not write /billing/vat".
 *
 * Names and keys come from clients, and the text goes into the log and into
 * responses. So we escape their control characters, and shorten long keys. */

#ifndef SRC_MODULES_AUTH_REFUSAL_H
#define SRC_MODULES_AUTH_REFUSAL_H

#include "src/net/gate.h"

/* Append who may not do what. `name` is the client's name, and may be empty. */
void refusal_put(struct buf *b, struct bytes name,
                 const struct access_client *c, const struct access_wish *wish);

/* Append what a client that has logged in can do about the refusal. `is_user`
 * is false if its rights come from the token file. */
void refusal_put_advice(struct buf *b, bool is_user,
                        const struct access_client *c,
                        const struct access_wish *wish);

#endif /* SRC_MODULES_AUTH_REFUSAL_H */
