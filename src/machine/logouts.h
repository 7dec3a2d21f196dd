/* Remembers the tokens with which users have logged out, so that a copy of such
 * a token is useless.
 *
 * A token stays valid for as long as somebody uses it, so no clock tells us
 * when we may forget it. We keep the LOGOUTS_MAX newest ones of each user
 * instead. If a user has that many, all of its tokens that are older than those
 * count as logged out, too. A client that still has one just logs in again.
 *
 * The list only makes sense with the key that has signed the tokens, so it is
 * saved and dropped with that key (token_key.h). */

#ifndef SRC_MACHINE_LOGOUTS_H
#define SRC_MACHINE_LOGOUTS_H

#include "proto/command.h"
#include "src/base/buf.h"

struct users;

#define LOGOUTS_MAX 32 /* for each user */

/* Initialize this with {}. */
struct logouts {
    struct token_id *items; /* sorted by user, and then by time; owned */
    size_t n;
    size_t cap;
    uint64_t n_changes; /* tells a reader to check its clients again */
};

/* Record a logout. We also drop those whose user is no longer in `users`. */
void logouts_add(struct logouts *l, struct token_id token,
                 const struct users *users);

bool logouts_cover(const struct logouts *l, struct token_id token);

/* Return the time to put into a new token, which would normally be `wanted`. We
 * take a later one if that token is logged out, for example because the user
 * has logged in and out within this second. */
uint64_t logouts_free_time(const struct logouts *l, struct token_id wanted);

/* Append the list to `out`, as two varints for each token. */
void logouts_encode(const struct logouts *l, struct buf *out);

/* Replace the list with the encoded one. We stop at the first token that is
 * malformed or out of order. */
void logouts_decode(struct logouts *l, struct bytes in);

void logouts_release(struct logouts *l);

#endif /* SRC_MACHINE_LOGOUTS_H */
