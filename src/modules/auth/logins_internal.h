/* The state that logins.c and passwords.c share. */

#ifndef SRC_MODULES_AUTH_LOGINS_INTERNAL_H
#define SRC_MODULES_AUTH_LOGINS_INTERNAL_H

#ifdef __FreeBSD__ /* which has no crypt.h, and declares crypt_r here */
#include <unistd.h>
#else
#include <crypt.h>
#endif

#include "src/base/map.h"
#include "src/machine/machine.h"
#include "src/modules/auth/logins.h"

/* Number of rate limits for log lines about failed logins. Each user has one of
 * them, so that many failures of one user do not hide those of others. */
#define N_FAILURES 32

#define SHA256_SIZE ((size_t)32)

#define WRONG_MAX 1024 /* wrong passwords that are remembered */

/* The job that the worker is processing. All data is copied, so that
 * logins_forget can be called at any time. */
struct running_job {
    struct password_job *job; /* NULL after logins_forget */
    bool is_running;
    bool is_known;
    bool is_new; /* hash the password without a check */
    bool ok;
    char password[PASSWORD_MAX + 1];
    char setting[PASSWORD_HASH_SIZE]; /* expected hash, or a salt if is_new */
    char hash[PASSWORD_HASH_SIZE];
    struct crypt_data data;
    uint8_t name[SHA256_SIZE]; /* as in struct password_job */
    uint8_t attempt[SHA256_SIZE];
    char *username; /* name for the JWT, owned; NULL if no JWT is needed */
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
    /* password_job.attempt of the last failed checks, as a ring. */
    uint8_t wrong[WRONG_MAX][SHA256_SIZE];
    size_t n_wrong; /* failed checks so far */
    struct log_limit failures[N_FAILURES];
    /* Last known key for signing tokens. */
    uint8_t secret[LOGIN_SECRET_SIZE];
};

static inline const struct users *users_of(const struct logins *l)
{
    return kvstore_users(machine_store(l->node));
}

void logins_sha256(struct bytes text, uint8_t out[SHA256_SIZE]);

/* Compare two hashes in a time that does not depend on their contents. */
bool is_same_hash(const char *a, const char *b);

/* Remember a password or token of `user` that was accepted. */
struct session *session_begin(struct logins *l, const uint8_t hash[SHA256_SIZE],
                              uint64_t user);

/* Return the user of a session that is still valid, or 0. */
uint64_t session_use(struct logins *l, const uint8_t hash[SHA256_SIZE]);

/* Compute the key of the session for a user and a password. A leading 0 byte in
 * the input prevents a collision with the hash of an Authorization header. */
void session_hash_login(uint64_t user, struct bytes password,
                        uint8_t out[SHA256_SIZE]);

/* Append a new simple token of `user`. */
void logins_put_token(const struct logins *l, uint64_t user, struct buf *out);

#endif /* SRC_MODULES_AUTH_LOGINS_INTERNAL_H */
