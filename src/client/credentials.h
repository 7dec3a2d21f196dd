/* Finds a command's connection settings in variables: the URL, the login file,
 * the token or user, and the TLS files.
 *
 * A command-line flag takes priority over --env-file, which in turn takes
 * priority over the environment. Within one of these sources, a login file
 * takes priority over all other credentials, so that an administrator who has
 * exported the secret can still try a user's login. For the same reason, a
 * token or a user takes priority over the secret from the same source. */

#ifndef SRC_CLIENT_CREDENTIALS_H
#define SRC_CLIENT_CREDENTIALS_H

#include "src/client/env_file.h"
#include "src/client/http_call.h"
#include "src/client/login_file.h"

struct credentials {
    const char *env_path; /* --env-file, or NULL; set by the caller */
    /* The kind of file that env_path may be; set by the caller. */
    enum env_file_kind env_kind;
    /* The caller sets this if the command must log in with the secret. We then
     * ignore all other credentials. */
    bool needs_secret;
    const char *login_path;       /* --login or RAFTEXAMPLE_LOGIN, or NULL */
    struct login_file login_file; /* the parsed file */
    uint64_t warn_at_s;           /* see credentials_expire_soon */
    bool has_url_of_login;        /* `url` comes from that file */
    struct env_file env_file;     /* the parsed file */
    bool has_user_of_file;        /* it gave us the token or the user */
    struct login login; /* user and password, if endpoint.login is set */
    const char *url;    /* RAFTEXAMPLE_URL, or NULL */
    bool has_empty_url; /* RAFTEXAMPLE_URL is set, but empty */
    struct tls *tls;    /* see endpoint.loaded */
    struct connection_pool *pool; /* see endpoint.pool; owned */
    struct buf long_text;         /* see endpoint.long_text */
    /* What credentials_read_again has read last. We keep the first versions as
     * well, because the command line points into them. */
    struct env_file renewed_env;
    struct login_file renewed_login;
};

/* Fill in the credentials and TLS files that are not yet set in *to. Afterwards
 * *to points into *c, so *c must not move. Release *c even after an error. */
MUST_CHECK int credentials_find(struct credentials *c, struct endpoint *to,
                                options_getenv *env, void *env_ctx,
                                struct errmsg *em);
void credentials_release(struct credentials *c);

/* Return whether it is time to tell the user that the login file of `to` is in
 * the last third of its life, and put the text into *news. A command that runs
 * for long can call this often, and gets the text once a day. */
bool credentials_expire_soon(const struct endpoint *to, struct errmsg *news);

/* Return whether the login of `to` is in files, which somebody can replace
 * while we run. */
bool credentials_are_in_files(const struct endpoint *to);

/* Read the login file again, and the token or the user in --env-file. We keep
 * what we have if a file is unusable, because it may be half written. Other
 * copies of *to must not be used for new requests afterwards. Certificates need
 * no such call, because http_exchange notices when their files change. */
void credentials_read_again(struct endpoint *to);

#endif /* SRC_CLIENT_CREDENTIALS_H */
