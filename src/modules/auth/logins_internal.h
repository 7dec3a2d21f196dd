/* State shared by logins.c and passwords.c, which together implement
 * logins.h. */

#ifndef SRC_MODULES_AUTH_LOGINS_INTERNAL_H
#define SRC_MODULES_AUTH_LOGINS_INTERNAL_H

#ifdef __FreeBSD__ /* FreeBSD declares crypt_r in unistd.h */
#include <unistd.h>
#else
#include <crypt.h>
#endif

#include "src/base/map.h"
#include "src/machine/machine.h"
#include "src/modules/auth/logins.h"

/* Log lines about failed logins are rate limited. We spread the users over this
 * many separate limits, so that a flood of failures for one user does not hide
 * the others. */
#define N_FAILURES 32

#define SHA256_SIZE ((size_t)32)

#define WRONG_MAX 1024 /* how many wrong passwords we remember */

/* The job that the worker is processing. We copy all its data here, so that the
 * caller can cancel with logins_forget at any time. */
struct running_job {
    struct password_job *job; /* NULL after logins_forget */
    bool is_running;
    bool is_known;
    bool is_new; /* hash a new password rather than check one */
    bool ok;
    char password[PASSWORD_MAX + 1];
    char setting[PASSWORD_HASH_SIZE]; /* expected hash, or a salt if is_new */
    char hash[PASSWORD_HASH_SIZE];
    struct crypt_data data;
    uint8_t name[SHA256_SIZE]; /* as in struct password_job */
    uint8_t attempt[SHA256_SIZE];
    /* The user name to put into a JWT, or NULL if no JWT is needed; owned. */
    char *username;
    uint64_t revision;
    struct buf token;
};

struct logins {
    struct logins_options o;
    const struct raftnode *node;
    struct list jobs; /* queued jobs */
    size_t n_jobs;
    struct running_job running;
    struct map sessions; /* struct session, owned */
    struct list used;
    /* Ring buffer with the most recent failed logins, identified by
     * password_job.attempt. */
    uint8_t wrong[WRONG_MAX][SHA256_SIZE];
    size_t n_wrong; /* failed checks so far */
    struct log_limit failures[N_FAILURES];
    /* The token signing key as we last saw it, so that we notice when it
     * changes. */
    uint8_t secret[LOGIN_SECRET_SIZE];
};

static inline const struct users *users_of(const struct logins *l)
{
    return kvstore_users(machine_store(l->node));
}

void logins_sha256(struct bytes text, uint8_t out[SHA256_SIZE]);

/* Compare two hashes in constant time. */
bool is_same_hash(const char *a, const char *b);

/* Cache a password or token that we have just accepted for `user`. `hash`
 * identifies the credentials. */
struct session *session_begin(struct logins *l, const uint8_t hash[SHA256_SIZE],
                              uint64_t user);

/* Look up a session and extend its lifetime. Returns its user, or 0 if there is
 * no valid session. */
uint64_t session_use(struct logins *l, const uint8_t hash[SHA256_SIZE]);

/* Compute the cache key for a user and a password. The hashed input starts with
 * a 0 byte, so it cannot collide with the hash of an Authorization header. */
void session_hash_login(uint64_t user, struct bytes password,
                        uint8_t out[SHA256_SIZE]);

/* Create a simple token for `user`, and append it to `out`. Appends nothing if
 * the cluster has no key to sign it. */
void logins_put_token(const struct logins *l, uint64_t user, struct buf *out);

#endif /* SRC_MODULES_AUTH_LOGINS_INTERNAL_H */
