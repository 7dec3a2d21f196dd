/* Maps error texts to codes (see error_codes.h). These texts are part of the
 * protocol. If a server rewords one, add a row and keep the old one. */

#include "src/client/error_codes.h"

#include "src/base/alloc.h"
#include "src/client/error_text.h"

/* We use the first row whose text occurs in the error message. */
static const struct {
    const char *text;
    enum refusal refusal;
} known[] = {
    /* This text goes on with a key, which could contain any of the others. */
    {"permission denied", REFUSAL_OTHER},
    /* etcd's API */
    {"authentication is not enabled", REFUSAL_AUTH_OFF},
    {"user name is empty", REFUSAL_NO_TOKEN},
    {"revision of auth store is old", REFUSAL_OLD_TOKEN},
    {"required revision has been compacted", REFUSAL_COMPACTED},
    {"request is too large", REFUSAL_TOO_LARGE},
    {"message larger than max", REFUSAL_TOO_LARGE},
    {"too many operations in txn request", REFUSAL_TOO_LARGE},
    {"etcdserver: request timed out", REFUSAL_TIMED_OUT},
    {"requested lease not found", REFUSAL_NO_LEASE},
    {"lease already exists", REFUSAL_LEASE_EXISTS},
    {"database space exceeded", REFUSAL_NO_SPACE},
    {"etcdserver: corrupt cluster", REFUSAL_CORRUPT},
    {"bad leader transferee", REFUSAL_BAD_SUCCESSOR},
    {"user name not found", REFUSAL_NO_USER},
    {"role name not found", REFUSAL_NO_ROLE},
    /* raftexample */
    {"a login is needed", REFUSAL_NO_LOGIN},
    {"this login has been removed", REFUSAL_ENDED},
    {"too many login files", REFUSAL_TOO_MANY_LOGINS},
    {"which has not begun yet", REFUSAL_LEVEL_PENDING},
    {"the cluster was rolled back", REFUSAL_ROLLED_BACK},
    {"page not found", REFUSAL_PEER_PORT},
    {"this port speaks HTTPS", REFUSAL_NEEDS_TLS},
};

enum refusal refusal_of(struct bytes body)
{
    char *text = error_text_of(body);
    size_t i = 0;

    while (i < ARRAY_LEN(known) && strstr(text, known[i].text) == nullptr) {
        i++;
    }
    xfree(text);
    return i < ARRAY_LEN(known) ? known[i].refusal : REFUSAL_OTHER;
}
