/* `raftexample secret` and `user add` write their files into the current
 * folder, so `import .` would publish them to everybody who may read the keys.
 * People rename, convert and embed these files, so we recognize them by their
 * content. */

#ifndef SRC_CLI_TRANSFER_IMPORT_SECRETS_H
#define SRC_CLI_TRANSFER_IMPORT_SECRETS_H

#include "src/base/buf.h"

struct endpoint;

/* From the least to the most dangerous. */
enum credential {
    CREDENTIAL_NONE,
    CREDENTIAL_LOGIN_FILE,
    CREDENTIAL_OTHER_SECRET,
    CREDENTIAL_LIVE_SECRET, /* of the cluster into which we import */
};

struct import_secrets {
    /* The CAs that we trust for the cluster, each name followed by '\n'. */
    struct buf ca_names;
};

/* Call this after a request to `to`, which loads its secret. */
void import_secrets_init(struct import_secrets *s, const struct endpoint *to);
void import_secrets_release(struct import_secrets *s);

/* Return the credential that the file or key `name` has in its `content`. */
enum credential import_secrets_find(const struct import_secrets *s,
                                    struct bytes name, struct bytes content);

/* Return why `c` should not be in a key, or nullptr for CREDENTIAL_NONE. */
const char *import_secrets_reason(enum credential c);

#endif /* SRC_CLI_TRANSFER_IMPORT_SECRETS_H */
