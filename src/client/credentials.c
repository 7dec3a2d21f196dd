/* See credentials.h. We read --env-file first and the environment second. Each
 * source only fills in settings that are still missing. */

#include "src/client/credentials.h"

#include <sys/stat.h>
#include <time.h>

#include "src/client/connection_pool.h"
#include "src/modules/tls/tls.h"

#define REMIND_S (UINT64_C(24) * 60 * 60)

/* Check that a token has only visible ASCII characters. We send it in an HTTP
 * header, where a line break would end the field. */
static bool is_token(const char *text)
{
    for (; *text > ' ' && *text <= '~'; text++) {
    }
    return *text == '\0';
}

static int check_together(const struct endpoint *to, struct errmsg *em)
{
    if ((to->tls.cert == nullptr) != (to->tls.key == nullptr)) {
        return errmsg_text(em, ERR_INVALID,
                           "--cert and --key must be set together, or the "
                           "variables RAFTEXAMPLE_CLIENT_CERT and "
                           "RAFTEXAMPLE_CLIENT_KEY");
    }
    if (to->token != nullptr && !is_token(to->token)) {
        return errmsg_text(em, ERR_INVALID,
                           "--token: a token can only have visible ASCII "
                           "characters, and no blanks or line ends");
    }
    return 0;
}

static const char *read_env_file(void *ctx, const char *name)
{
    const struct env_file *f = ctx;

    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        if (strcmp(name, client_variables[i]) == 0) {
            return f->values[i];
        }
    }
    return nullptr;
}

static bool has_credentials(const struct credentials *c,
                            const struct endpoint *to)
{
    return c->login_path != nullptr || to->tls.secret != nullptr ||
           to->tls.cert != nullptr || to->token != nullptr ||
           to->login != nullptr;
}

/* Get all variables. An empty one counts as missing. */
static void get_variables(options_getenv *env, void *ctx,
                          const char *values[CLIENT_N_VARIABLES])
{
    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        values[i] = env(ctx, client_variables[i]);
        if (values[i] != nullptr && *values[i] == '\0') {
            values[i] = nullptr;
        }
    }
}

/* Let `to` use the token in `values`, or else their user, who goes into
 * *login. */
static int take_user(struct login *login, struct endpoint *to,
                     const char *const *values, struct errmsg *em)
{
    to->token = values[CLIENT_TOKEN];
    if (values[CLIENT_USER] == nullptr && values[CLIENT_PASSWORD] == nullptr) {
        return 0;
    }
    if (to->token != nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "RAFTEXAMPLE_TOKEN and RAFTEXAMPLE_USER are both "
                           "set: remove one of them");
    }
    to->login = login;
    return login_init(login, values[CLIENT_USER], values[CLIENT_PASSWORD], em);
}

/* Fill in the missing settings from the variables that `env` returns. We never
 * mix sources within a pair: a password comes from the same place as its user,
 * and a key from the same place as its certificate.
 *
 * Any other login would be used in place of the secret. So if an earlier source
 * has given us the secret, we take no other login from this one. */
static int take_variables(struct credentials *c, struct endpoint *to,
                          options_getenv *env, void *ctx, struct errmsg *em)
{
    bool uses_secret = c->needs_secret || to->tls.secret != nullptr;
    const char *values[CLIENT_N_VARIABLES];

    get_variables(env, ctx, values);
    /* If --env-file sets an empty URL, we must not fall back to the URL in the
     * environment, which may be another cluster. */
    if (c->url == nullptr && !c->has_empty_url) {
        c->url = values[CLIENT_URL];
        c->has_empty_url = c->url == nullptr &&
                           env(ctx, client_variables[CLIENT_URL]) != nullptr;
    }
    if (!has_credentials(c, to)) {
        c->login_path = values[CLIENT_LOGIN];
    }
    if (c->login_path != nullptr && !c->needs_secret) {
        return 0;
    }
    if (to->tls.secret == nullptr) {
        to->tls.secret = values[CLIENT_SECRET];
    }
    if (to->tls.ca == nullptr) {
        to->tls.ca = values[CLIENT_CACERT];
    }
    if (uses_secret) {
        return 0;
    }
    if (to->tls.cert == nullptr && to->tls.key == nullptr) {
        to->tls.cert = values[CLIENT_CERT];
        to->tls.key = values[CLIENT_KEY];
    }
    if (to->token != nullptr || to->login != nullptr) {
        return 0;
    }
    return take_user(&c->login, to, values, em);
}

static int use_login_file(struct credentials *c, struct endpoint *to,
                          struct errmsg *em)
{
    int rc = login_file_read(c->login_path, &c->login_file, em);

    if (rc < 0) {
        return rc;
    }
    if (c->url == nullptr && !c->has_empty_url && c->login_file.urls.len > 0) {
        c->url = buf_cstr(&c->login_file.urls);
        c->has_url_of_login = true;
    }
    if (c->needs_secret) {
        return 0;
    }
    if (to->tls.secret != nullptr || to->tls.cert != nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "--login and %s both provide a client certificate: "
                           "leave out one of them",
                           to->tls.secret != nullptr ? "--secret" : "--cert");
    }
    c->warn_at_s = login_file_last_third_s(&c->login_file);
    to->login_file = &c->login_file;
    to->tls.cert = to->tls.key = c->login_path;
    to->tls.ca = to->tls.ca != nullptr ? to->tls.ca : c->login_path;
    return 0;
}

int credentials_find(struct credentials *c, struct endpoint *to,
                     options_getenv *env, void *env_ctx, struct errmsg *em)
{
    int rc = 0;

    to->credentials = c;
    to->loaded = &c->tls;
    to->pool = c->pool = connection_pool_new();
    to->long_text = &c->long_text;
    if (c->env_path != nullptr) {
        bool has_flag = to->token != nullptr;

        rc = env_file_read(c->env_path, c->env_kind, &c->env_file, em);
        rc = rc < 0 ? rc
                    : take_variables(c, to, read_env_file, &c->env_file, em);
        c->has_user_of_file =
            !has_flag && (to->token != nullptr || to->login != nullptr);
    }
    rc = rc < 0 ? rc : take_variables(c, to, env, env_ctx, em);
    if (rc == 0 && c->login_path != nullptr) {
        rc = use_login_file(c, to, em);
    }
    return rc < 0 ? rc : check_together(to, em);
}

void credentials_release(struct credentials *c)
{
    env_file_release(&c->env_file);
    env_file_release(&c->renewed_env);
    login_release(&c->login);
    login_file_release(&c->login_file);
    login_file_release(&c->renewed_login);
    connection_pool_free(c->pool);
    tls_destroy(c->tls);
    buf_release(&c->long_text);
}

/* --- reading a login again --- */

/* We read the file again, because somebody may already have replaced it. Once
 * it has expired, the refusal of the cluster says so. */
bool credentials_expire_soon(const struct endpoint *to, struct errmsg *news)
{
    struct credentials *c = to->credentials;
    uint64_t now_s = (uint64_t)time(nullptr);
    struct login_file file;

    if (c == nullptr || to->login_file == nullptr || now_s < c->warn_at_s) {
        return false;
    }
    bool is_read = login_file_read(c->login_path, &file, nullptr) == 0;
    uint64_t third_s = is_read ? login_file_last_third_s(&file) : 0;
    bool is_due = is_read && now_s >= third_s && now_s <= file.pem.end_s;

    c->warn_at_s = third_s > now_s ? third_s : now_s + REMIND_S;
    if (is_due) {
        login_file_explain_end(&file, news);
    }
    login_file_release(&file);
    return is_due;
}

/* --env-file may be a pipe, which we can read only once. */
static bool can_read_user_again(const struct credentials *c)
{
    struct stat st;

    return c->has_user_of_file &&
           (stat(c->env_path, &st) < 0 || S_ISREG(st.st_mode));
}

bool credentials_are_in_files(const struct endpoint *to)
{
    return to->tls.cert != nullptr || to->tls.secret != nullptr ||
           (to->credentials != nullptr && can_read_user_again(to->credentials));
}

static bool is_same_user(const struct login *a, const struct login *b)
{
    return bytes_equal(a->user, b->user) &&
           bytes_equal(a->password, b->password);
}

static void read_user_again(struct credentials *c, struct endpoint *to)
{
    const char *values[CLIENT_N_VARIABLES];
    struct endpoint found = {};
    struct login login = {};
    struct env_file file;
    int rc = env_file_read(c->env_path, c->env_kind, &file, nullptr);

    if (rc == 0) {
        get_variables(read_env_file, &file, values);
        rc = take_user(&login, &found, values, nullptr);
    }
    bool is_new =
        found.token != nullptr
            ? is_token(found.token)
            : found.login != nullptr &&
                  (to->login == nullptr || !is_same_user(&login, to->login));

    if (rc < 0 || !is_new) {
        env_file_release(&file);
        return;
    }
    login_release(&c->login);
    env_file_release(&c->renewed_env);
    c->login = login;
    c->renewed_env = file;
    to->token = found.token;
    to->login = found.login == nullptr ? nullptr : &c->login;
}

static void read_login_file_again(struct credentials *c, struct endpoint *to)
{
    struct login_file file;

    if (login_file_read(c->login_path, &file, nullptr) < 0) {
        login_file_release(&file);
        return;
    }
    login_file_release(&c->renewed_login);
    c->renewed_login = file;
    to->login_file = &c->renewed_login;
}

void credentials_read_again(struct endpoint *to)
{
    struct credentials *c = to->credentials;

    if (c != nullptr && to->login_file != nullptr) {
        read_login_file_again(c, to);
    }
    if (c != nullptr && can_read_user_again(c)) {
        read_user_again(c, to);
    }
}
