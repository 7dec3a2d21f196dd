/* Logs in to a cluster with a user name and password. The server returns a
 * token, which we send with later requests. Tokens expire, so a command does
 * not store them for later runs. */

#ifndef SRC_CLIENT_LOGIN_H
#define SRC_CLIENT_LOGIN_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct endpoint;
struct http_answer;

struct login {
    struct bytes user;     /* borrowed */
    struct bytes password; /* borrowed */
    struct buf token;      /* "" until the first login */
    bool is_off;           /* the server has authentication turned off */
};

/* Set the credentials. `user` is NAME:PASSWORD, or just the name if `password`
 * is given. Both strings are borrowed. Returns ERR_INVALID if the name or the
 * password is missing. */
MUST_CHECK int login_init(struct login *l, const char *user,
                          const char *password, struct errmsg *em);
void login_release(struct login *l);

/* Log in at to->url, unless we already have a token. If the server has
 * authentication turned off, this succeeds and leaves the token empty. */
MUST_CHECK int login_begin(struct login *l, const struct endpoint *to,
                           struct errmsg *em);

/* Return whether `a` says that our token is missing or no longer valid. If so,
 * we also forget the token, so that login_begin gets a new one. */
bool login_has_expired(struct login *l, const struct http_answer *a);

#endif /* SRC_CLIENT_LOGIN_H */
