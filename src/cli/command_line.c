/* Arguments of commands. See command_line.h. */

#include "src/cli/command_line.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

struct client_flag {
    const char *name;
    size_t field; /* offset in struct command_line */
    bool is_own;  /* accepted only by commands that list this flag */
    bool is_switch;
};

static const struct client_flag client_flags[] = {
    {"cacert", offsetof(struct command_line, to.tls.ca), false, false},
    {"cert", offsetof(struct command_line, to.tls.cert), false, false},
    {"key", offsetof(struct command_line, to.tls.key), false, false},
    {"token", offsetof(struct command_line, to.token), false, false},
    {"env-file", offsetof(struct command_line, env_path), false, false},
    {"keep", offsetof(struct command_line, keep), true, false},
    {"since", offsetof(struct command_line, since), true, false},
    {"at", offsetof(struct command_line, at), true, false},
    {"from", offsetof(struct command_line, from), true, false},
    {"to", offsetof(struct command_line, until), true, false},
    {"by", offsetof(struct command_line, by), true, false},
    {"force", offsetof(struct command_line, to.forces_changes), true, true},
    {"json", offsetof(struct command_line, json), true, true},
    {"dry-run", offsetof(struct command_line, dry_run), true, true},
    {"yes", offsetof(struct command_line, yes), true, true},
    {"missing", offsetof(struct command_line, missing), true, true},
    {"copy", offsetof(struct command_line, copy), true, true},
};

/* Return whether `flags`, such as "--json --to", include the flag `name`. */
static bool has_flag(const char *flags, struct bytes name)
{
    while (flags != NULL && *flags != '\0') {
        size_t len = strcspn(flags, " ");

        if (len == name.len + 2 &&
            memcmp(flags + 2, name.data, name.len) == 0) {
            return true;
        }
        flags += len + strspn(flags + len, " ");
    }
    return false;
}

static const struct client_flag *find_flag(const struct command_form *form,
                                           struct bytes name)
{
    for (size_t i = 0; i < ARRAY_LEN(client_flags); i++) {
        const struct client_flag *f = &client_flags[i];

        if (text_is(name, f->name)) {
            return !f->is_own || has_flag(form->flags, name) ? f : NULL;
        }
    }
    return NULL;
}

/* Read the flag at args[*i]. Its value may be the next argument. */
static int take_flag(char *const *args, size_t n, size_t *i,
                     const struct command_form *form, struct command_line *out,
                     struct errmsg *em)
{
    const char *arg = args[*i];
    struct bytes name;
    const char *value;
    const struct client_flag *f =
        options_split(arg, &name, &value) ? find_flag(form, name) : NULL;

    if (f == NULL || (f->is_switch && value != NULL)) {
        return errmsg_text(em, ERR_INVALID, "%s: no such flag", arg);
    }
    if (f->is_switch) {
        *(bool *)((char *)out + f->field) = true;
        return 0;
    }
    if (value == NULL && *i + 1 < n) {
        value = args[++*i];
    }
    if (value == NULL || *value == '\0') {
        return errmsg_text(em, ERR_INVALID, "--%s: a value is missing",
                           f->name);
    }
    memcpy((char *)out + f->field, &value, sizeof(value));
    return 0;
}

/* Return whether a token has only visible ASCII characters. A line break would
 * end the header field. */
static bool is_token(const char *text)
{
    for (; *text > ' ' && *text <= '~'; text++) {
    }
    return *text == '\0';
}

/* Refuse arguments with typographic quotes or dashes. They would be taken for
 * names of files or keys. */
static int check_typography(char *const *args, size_t n, struct errmsg *em)
{
    for (size_t i = 0; i < n; i++) {
        struct bytes name;
        const char *value = NULL;
        const char *why = options_split(args[i], &name, &value) && value != NULL
                              ? options_typographic(value)
                              : options_typographic(args[i]);

        if (why != NULL) {
            return errmsg_text(em, ERR_INVALID, "%s: %s", args[i], why);
        }
    }
    return 0;
}

static int check_client_flags(const struct command_line *c, struct errmsg *em)
{
    if ((c->to.tls.cert == NULL) != (c->to.tls.key == NULL)) {
        return errmsg_text(em, ERR_INVALID,
                           "--cert and --key must be set together, or the "
                           "variables RAFTEXAMPLE_CLIENT_CERT and "
                           "RAFTEXAMPLE_CLIENT_KEY");
    }
    if (c->to.token != NULL && !is_token(c->to.token)) {
        return errmsg_text(em, ERR_INVALID,
                           "--token: a token can only have visible ASCII "
                           "characters, and no blanks");
    }
    return 0;
}

/* --- credentials from variables --- */

static const char *read_env_file(void *ctx, const char *name)
{
    const struct env_file *f = ctx;

    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        if (strcmp(name, client_variables[i]) == 0) {
            return f->values[i];
        }
    }
    return NULL;
}

/* Set the credentials and files of TLS that are not set yet. A user and the
 * password, or a certificate and its key, are always from the same source. */
static int take_variables(struct command_line *c, options_getenv *env,
                          void *ctx, struct errmsg *em)
{
    const char *values[CLIENT_N_VARIABLES];

    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        values[i] = env(ctx, client_variables[i]);
        if (values[i] != NULL && *values[i] == '\0') {
            values[i] = NULL;
        }
    }
    if (c->to.tls.ca == NULL) {
        c->to.tls.ca = values[CLIENT_CACERT];
    }
    if (c->to.tls.cert == NULL && c->to.tls.key == NULL) {
        c->to.tls.cert = values[CLIENT_CERT];
        c->to.tls.key = values[CLIENT_KEY];
    }
    if (c->to.token != NULL || c->to.login != NULL) {
        return 0;
    }
    c->to.token = values[CLIENT_TOKEN];
    if (values[CLIENT_USER] == NULL && values[CLIENT_PASSWORD] == NULL) {
        return 0;
    }
    if (c->to.token != NULL) {
        return errmsg_text(em, ERR_INVALID,
                           "RAFTEXAMPLE_TOKEN and RAFTEXAMPLE_USER are both "
                           "set: remove one of them");
    }
    c->to.login = &c->login;
    return login_init(&c->login, values[CLIENT_USER], values[CLIENT_PASSWORD],
                      em);
}

int command_line_credentials(struct command_line *c, options_getenv *env,
                             void *env_ctx, struct errmsg *em)
{
    int rc = 0;

    if (c->env_path != NULL) {
        rc = env_file_read(c->env_path, &c->env_file, em);
        rc = rc < 0 ? rc : take_variables(c, read_env_file, &c->env_file, em);
    }
    rc = rc < 0 ? rc : take_variables(c, env, env_ctx, em);
    rc = rc < 0 ? rc : check_client_flags(c, em);
    if (rc < 0) {
        command_line_release(c);
    }
    return rc;
}

void command_line_release(struct command_line *c)
{
    env_file_release(&c->env_file);
    login_release(&c->login);
}

/* --- words --- */

/* Split a list of URLs. A comma can also be a part of a path. */
static int split_urls(char *list, struct command_line *out, struct errmsg *em)
{
    while (list != NULL) {
        char *comma = strstr(list, ",http");

        if (out->n_urls == COMMAND_URLS_MAX) {
            return errmsg_text(em, ERR_INVALID,
                               "too many URLs: the maximum is %d",
                               COMMAND_URLS_MAX);
        }
        out->urls[out->n_urls++] = list;
        if (comma != NULL) {
            *comma++ = '\0';
        }
        list = comma;
    }
    out->to.url = out->urls[0];
    return 0;
}

/* Set c->prefix to the path of the URL, or to the argument after the URL. */
static int take_prefix(struct command_line *c, struct errmsg *em)
{
    const char *path = endpoint_path(c->to.url);
    const char *word = c->words[1];

    for (size_t i = 0; c->n_urls > 1 && i < c->n_urls; i++) {
        if (strlen(endpoint_path(c->urls[i])) > 1) {
            return errmsg_text(em, ERR_INVALID,
                               "%s: in a list, URLs have no path: write the "
                               "beginning of the keys after the list",
                               c->urls[i]);
        }
    }

    if (word != NULL && strlen(path) > 1) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: the path of the URL already selects the keys: "
                           "leave out one of the two",
                           word);
    }
    c->to.has_path = true;
    c->prefix = word != NULL ? word : *path != '\0' ? path : NULL;
    return 0;
}

int command_line_parse(char *const *args, size_t n,
                       const struct command_form *form, options_getenv *env,
                       void *env_ctx, struct command_line *out,
                       struct errmsg *em)
{
    size_t n_words = form->n_words + form->n_optional;
    size_t n_found = 0;
    char *urls = NULL;
    int rc;

    ASSERT(form->n_words > 0);
    ASSERT(n_words <= COMMAND_WORDS_MAX);
    *out = (struct command_line){.to.ca_flag = "--cacert"};
    rc = check_typography(args, n, em);
    if (rc < 0) {
        return rc;
    }
    for (size_t i = 0; i < n; i++) {
        if (args[i][0] == '-' && args[i][1] != '\0') {
            rc = take_flag(args, n, &i, form, out, em);
            if (rc < 0) {
                return rc;
            }
        } else if (n_found == n_words) {
            return errmsg_text(em, ERR_INVALID, "%s: one argument too many",
                               args[i]);
        } else {
            urls = n_found == 0 ? args[i] : urls;
            out->words[n_found++] = args[i];
        }
    }
    if (urls == NULL || n_found < form->n_words) {
        return errmsg_text(em, ERR_INVALID, "an argument is missing");
    }
    rc = split_urls(urls, out, em);
    if (rc == 0 && form->has_prefix) {
        rc = take_prefix(out, em);
    }
    return rc < 0 ? rc : command_line_credentials(out, env, env_ctx, em);
}

/* --- flags of a server --- */

/* Return whether `arg` is this flag. `flag` has two dashes, but one is enough
 * in `arg`. */
static bool is_flag(const char *arg, const char *flag)
{
    return flag != NULL &&
           (strcmp(arg, flag) == 0 || strcmp(arg, flag + 1) == 0);
}

/* Copy the flags of a server to `flags`, and return their number. out->from
 * receives the first positional argument, and *extra the second, which is an
 * error. */
static size_t split_member_line(char *const *args, size_t n,
                                const char *own_flag, struct member_line *out,
                                char **flags, const char **extra)
{
    size_t n_flags = 0;

    *extra = NULL;
    for (size_t i = 0; i < n; i++) {
        if (is_flag(args[i], own_flag)) {
            out->own_flag = true;
        } else if (args[i][0] == '-' && args[i][1] != '\0') {
            flags[n_flags++] = args[i];
            if (i + 1 < n && options_takes_next(args[i], args[i + 1])) {
                flags[n_flags++] = args[++i];
            }
        } else if (out->from == NULL) {
            out->from = args[i];
        } else if (*extra == NULL) {
            *extra = args[i];
        }
    }
    return n_flags;
}

/* Records which environment variables options_parse reads. They replace missing
 * flags. If a flag is invalid, options_parse reads none. */
struct variables {
    options_getenv *env;
    void *ctx;
    bool is_read;
    bool lacks_id;
    bool lacks_cluster;
};

static const char *read_variable(void *ctx, const char *name)
{
    struct variables *a = ctx;
    const char *value = a->env(a->ctx, name);

    a->is_read = true;
    a->lacks_id |= value == NULL && strcmp(name, "RAFTEXAMPLE_ID") == 0;
    a->lacks_cluster |=
        value == NULL && strcmp(name, "RAFTEXAMPLE_CLUSTER") == 0;
    return value;
}

static int check_given(const struct variables *a, const struct member_line *l,
                       const char *extra, struct errmsg *em)
{
    if (extra != NULL) {
        return errmsg_text(em, ERR_INVALID, "%s: one argument too many", extra);
    }
    if (l->from == NULL) {
        return errmsg_text(em, ERR_INVALID, "an argument is missing");
    }
    if (a->lacks_cluster) {
        return errmsg_text(em, ERR_INVALID,
                           "%s missing: --id selects the member to create, and "
                           "--cluster lists all members of the new cluster",
                           a->lacks_id ? "--id and --cluster are"
                                       : "--cluster is");
    }
    return a->lacks_id
               ? errmsg_text(em, ERR_INVALID,
                             "--id is missing: it selects the member to create")
               : 0;
}

int member_line_parse(char *const *args, size_t n, const char *own_flag,
                      options_getenv *env, void *env_ctx,
                      struct member_line *out, struct errmsg *em)
{
    struct variables vars = {.env = env, .ctx = env_ctx};
    enum options_result result;
    const char *extra;
    size_t n_flags;
    char **flags;

    *out = (struct member_line){0};
    if (check_typography(args, n, em) < 0) {
        return ERR_INVALID;
    }
    flags = xcalloc(n + 1, sizeof(*flags)); /* flags[0] is not used */
    n_flags = split_member_line(args, n, own_flag, out, flags + 1, &extra);
    result = options_parse((int)n_flags + 1, flags, read_variable, &vars,
                           &out->o, em);
    xfree(flags);
    if (result == OPTIONS_VERSION) {
        return errmsg_text(em, ERR_INVALID,
                           "--version is not a flag of this command: run "
                           "raftexample --version");
    }
    if (result != OPTIONS_RUN && !vars.is_read) {
        return ERR_INVALID; /* a flag is invalid */
    }
    if (check_given(&vars, out, extra, em) < 0) {
        return ERR_INVALID;
    }
    return result == OPTIONS_RUN ? 0 : ERR_INVALID;
}

void member_line_release(struct member_line *l)
{
    options_release(&l->o);
}

int command_line_id(const char *text, uint64_t *out, struct errmsg *em)
{
    return text_get_u64(text_bytes(text), UINT64_MAX, out) && *out > 0
               ? 0
               : errmsg_text(em, ERR_INVALID,
                             "\"%s\" is not a member id: use a whole number "
                             "greater than 0",
                             text);
}
