/* Logging in to a cluster with a user and a password, for which the server
 * returns a token. Tokens expire, so a command cannot store them for the next
 * day. */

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
    bool is_off;           /* the server has replied that it has no users */
};

/* `user` is NAME:PASSWORD, or the name alone if `password` is not NULL. Both
 * are borrowed. Returns ERR_INVALID if one of them is missing. */
MUST_CHECK int login_init(struct login *l, const char *user,
                          const char *password, struct errmsg *em);
void login_release(struct login *l);

/* Get a token from the server at to->url, unless there already is one. After
 * success, the token is still "" if the server has no users. */
MUST_CHECK int login_begin(struct login *l, const struct endpoint *to,
                           struct errmsg *em);

/* Return whether the server has refused a request because the token has
 * expired. Then delete the token, so that login_begin gets a new one. */
bool login_has_expired(struct login *l, const struct http_answer *a);

#endif /* SRC_CLIENT_LOGIN_H */
