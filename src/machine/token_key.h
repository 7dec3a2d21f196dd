/* Keeps the key that signs the tokens of users (src/modules/auth/logins.h).
 *
 * Whoever has this key can log in as any user, so it must not get into a backup
 * or an archive. That is why it is not part of the store. It reaches the
 * members through the log, and in a field of snapshots that a backup blanks
 * (backup_read_snapshot). A restored cluster therefore has no key, and draws a
 * new one. So does a cluster that has dropped a secret.
 *
 * Data of release 0.8 has a key in the store, as users.secret. We accept no
 * token of that key, and delete it as soon as we have drawn our own. */

#ifndef SRC_MACHINE_TOKEN_KEY_H
#define SRC_MACHINE_TOKEN_KEY_H

#include "src/machine/logouts.h"

struct raftnode;

#define TOKEN_KEY_SIZE 32

/* Return the key, which is empty if there is none yet. It is valid until the
 * node applies another entry. */
struct bytes machine_token_key(const struct raftnode *rn);

/* Return the tokens of this key with which users have logged out. */
const struct logouts *machine_logouts(const struct raftnode *rn);

/* Return whether somebody should propose an AUTH_TOKEN_KEY. */
bool machine_needs_token_key(const struct raftnode *rn);

#endif /* SRC_MACHINE_TOKEN_KEY_H */
