/* Parses a command's arguments (see command_line.h). We read the flags first,
 * then the environment variables, and then pass the positional arguments to
 * positional_args.c. Server flags are set aside for options_parse. */

#include "src/cli/command_line.h"

#include <ctype.h>
#include <time.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/cli/positional_args.h"
#include "src/os/time_text.h"
#include "src/server/module.h"
#include "src/server/typo.h"

const struct flag connection_flags[] = {
    WORD("login", "FILE", credentials.login_path,
         "login file from user add (RAFTEXAMPLE_LOGIN)"),
    WORD("secret", "FILE", to.tls.secret,
         "log in as root with this secret (RAFTEXAMPLE_SECRET)"),
    WORD("cacert", "FILE", to.tls.ca,
         "CA of the member's certificate (RAFTEXAMPLE_CACERT)"),
    WORD("cert", "FILE", to.tls.cert,
         "certificate of this client (RAFTEXAMPLE_CLIENT_CERT)"),
    WORD("key", "FILE", to.tls.key,
         "key of this certificate (RAFTEXAMPLE_CLIENT_KEY)"),
    WORD("token", "TOKEN", to.token,
         "token of a view or of a user (RAFTEXAMPLE_TOKEN)"),
    ENV_FILE,
    {0},
};

struct parser {
    struct command_line *c;
    const char **words; /* owned */
    size_t n_words;
    const char *member_flag; /* a server-only flag that we saw, or NULL */
    struct errmsg *em;
};

/* --- flags --- */

bool command_line_set_word(const struct flag *f, const char *v, void *field)
{
    *(const char **)field = v;
    return strlen(v) >= f->min;
}

bool command_line_set_moment(const struct flag *f, const char *v, void *field)
{
    uint64_t revision;
    int64_t second;

    return command_line_set_word(f, v, field) &&
           (text_get_u64(text_bytes(v), INT64_MAX, &revision) ||
            time_text_parse(text_bytes(v), (int64_t)time(nullptr), &second));
}

bool command_line_set_ttl(const struct flag *f, const char *v, void *field)
{
    uint64_t *seconds = field;

    return text_get_seconds(text_bytes(v), TTL_SECONDS_MAX, seconds) &&
           *seconds >= f->min;
}

bool command_line_set_patience(const struct flag *, const char *v, void *field)
{
    struct patience *p = field;
    uint64_t seconds = 0;

    p->is_limited = true;
    if (options_parse_duration(v, &p->ms) == 0) {
        return true;
    }
    /* We also take zero, and a plain number of seconds as flock(1) does. */
    bool is_valid = text_get_seconds(text_bytes(v), UINT32_MAX, &seconds);

    p->ms = seconds * 1000;
    return is_valid;
}

bool command_line_add_prefix(const struct flag *, const char *v, void *field)
{
    struct prefix_list *list = field;

    if (*v == '\0' || list->n == COMMAND_PREFIXES_MAX) {
        return false;
    }
    list->items[list->n++] = v;
    return true;
}

/* We do not use text_get_seconds, which would take "6M" for six minutes. */
bool command_line_set_lifetime(const struct flag *, const char *v, void *field)
{
    const double century_ms = 36525.0 * 24 * 60 * 60 * 1000;
    double ms = 0;

    if (!text_get_duration(text_bytes(v), &ms) || ms < 1000 ||
        ms > century_ms) {
        return false;
    }
    *(uint64_t *)field = (uint64_t)(ms / 1000);
    return true;
}

/* Look up the flag named t->typed in `flags`. If there is none, return NULL and
 * leave the most similar name in *t. */
static const struct flag *find_flag(const struct flag *flags, struct typo *t)
{
    for (const struct flag *f = flags; f != nullptr && f->name != nullptr;
         f++) {
        if (text_is(t->typed, f->name)) {
            return f;
        }
        typo_compare(t, f->name);
    }
    return nullptr;
}

/* Set aside the server flag at argv[i], and its value, for options_parse.
 * Returns the index of the last argument that we used. */
static size_t keep_member_flag(struct command_line *c, size_t i)
{
    c->member_argv[c->member_argc++] = c->argv[i];
    if (i + 1 < (size_t)c->argc &&
        options_takes_next(c->argv[i], c->argv[i + 1])) {
        c->member_argv[c->member_argc++] = c->argv[++i];
    }
    return i;
}

/* Report an unknown flag. If the user may have meant it as a key or a value,
 * explain how to pass that. `meant` is a flag with a similar name, or NULL. */
static int refuse_flag(const struct parser *p, const char *arg,
                       const char *meant)
{
    struct errmsg why;
    int rc = flag_report_unknown(arg, meant, &why);

    if (!words_include_key(p->c->command) ||
        words_need_program(p->c->command)) {
        return errmsg_text(p->em, rc, "%s", why.text);
    }
    return errmsg_text(p->em, rc,
                       "%s (if it is a key or a value, write -- before it, and "
                       "all flags before that)",
                       why.text);
}

/* Parse the flag at argv[*i]. If its value is a separate argument, advance *i
 * to that argument. */
static int take_flag(struct parser *p, size_t *i)
{
    struct command_line *c = p->c;
    const char *arg = c->argv[*i];
    struct typo t = {};
    const struct flag *f;
    const char *value;

    (void)options_split(arg, &t.typed, &value);
    f = find_flag(c->command->flags, &t);
    if (f != nullptr) {
        return flag_read(f, c->argv, (size_t)c->argc, i, c, p->em);
    }
    f = c->command->with_url == nullptr ? nullptr
                                        : find_flag(connection_flags, &t);
    /* Some flags, such as --cert, are valid for both clients and servers. We
     * don't know yet which is meant, so we record them for both. */
    if (c->command->takes_member_flags && flag_named(t.typed) != nullptr) {
        size_t last = keep_member_flag(c, *i);

        if (f == nullptr) {
            p->member_flag = arg;
            *i = last;
            return 0;
        }
    }
    if (c->command->takes_member_flags && t.meant == nullptr) {
        t.meant = options_similar_flag(t.typed);
    }
    return f != nullptr ? flag_read(f, c->argv, (size_t)c->argc, i, c, p->em)
                        : refuse_flag(p, arg, t.meant);
}

/* Save the connection flags in c->typed_connection. This must run before
 * environment variables fill in the missing ones. The token is secret, so we
 * replace it with a placeholder. */
static void record_connection(struct command_line *c)
{
    for (const struct flag *f = connection_flags; f->name != nullptr; f++) {
        const char *value;

        memcpy(&value, (const char *)c + f->field, sizeof(value));
        if (value != nullptr) {
            buf_printf(&c->typed_connection, " --%s", f->name);
            text_put_shell_word(&c->typed_connection,
                                value == c->to.token ? "TOKEN" : value);
        }
    }
}

/* --- whole command lines --- */

/* Refuse an argument with typographic quotes or dashes. Otherwise we would
 * mistake it for a file name or a key. */
static int check_typography(const char *arg, struct errmsg *em)
{
    struct bytes name;
    const char *value = nullptr;
    const char *why = options_typographic(
        options_split(arg, &name, &value) && value != nullptr ? value : arg);

    return why == nullptr ? 0 : errmsg_text(em, ERR_USAGE, "%s: %s", arg, why);
}

static int refuse_without_program(struct errmsg *em)
{
    return errmsg_text(em, ERR_USAGE,
                       "COMMAND is missing: write it at the end, after --");
}

/* Parse the flags, and collect the positional arguments. A lone "-" and
 * negative numbers count as positional. So does everything after "--", unless
 * it is a program to run. */
static int read_arguments(struct parser *p)
{
    struct command_line *c = p->c;
    bool has_flags = true;
    int dashes = 2;
    int rc = 0;

    while (rc == 0 && dashes < c->argc && strcmp(c->argv[dashes], "--") != 0) {
        rc = check_typography(c->argv[dashes++], p->em);
    }
    if (rc == 0 && dashes == c->argc && words_need_program(c->command)) {
        return refuse_without_program(p->em);
    }
    for (size_t i = strchr(c->command->name, ' ') == nullptr ? 2 : 3;
         rc == 0 && i < (size_t)c->argc; i++) {
        const char *arg = c->argv[i];

        if (strcmp(arg, "--") == 0 && i + 1 < (size_t)c->argc &&
            words_precede_program(c->command, p->words, p->n_words)) {
            c->program = c->argv + i + 1;
            break;
        }
        if (has_flags && strcmp(arg, "--") == 0) {
            has_flags = false;
        } else if (has_flags && arg[0] == '-' && arg[1] != '\0' &&
                   !isdigit((unsigned char)arg[1])) {
            rc = take_flag(p, &i);
        } else {
            p->words[p->n_words++] = arg;
        }
    }
    if (rc == 0 && c->program == nullptr && words_need_program(c->command)) {
        return refuse_without_program(p->em);
    }
    return rc;
}

/* Return whether the command may contact a URL. If the user gave server flags
 * instead of a URL, the command is about that server. */
static bool may_have_url(const struct parser *p, options_getenv *env, void *ctx)
{
    const struct command_line *c = p->c;
    bool has_variables = c->credentials.env_path != nullptr ||
                         c->credentials.login_path != nullptr ||
                         env(ctx, client_variables[CLIENT_LOGIN]) != nullptr ||
                         env(ctx, client_variables[CLIENT_URL]) != nullptr;

    return !c->command->takes_member_flags || p->n_words > 0 ||
           (p->member_flag == nullptr && has_variables);
}

static bool has_archive_key_flag(const struct cli_command *command)
{
    struct typo t = {.typed = text_bytes("archive-key")};

    return find_flag(command->flags, &t) != nullptr;
}

/* Return whether the user typed the server flag named `flag`. */
static bool has_member_flag(const struct command_line *c, const char *flag)
{
    for (int i = 1; i < c->member_argc; i++) {
        struct bytes name;
        const char *value;

        if (options_split(c->member_argv[i], &name, &value) &&
            text_is(name, flag)) {
            return true;
        }
    }
    return false;
}

/* Decide whether --env-file should hold a client's variables or a node's
 * settings. Most commands accept both, because a node's settings say how to
 * reach the node, and where its archive is.
 *
 * The packaged single node needs no settings, so we cannot always recognize a
 * node's file by its content. But if we are creating a member and nothing else
 * says which one, the file must be the node's. */
static enum env_file_kind kind_of_env_file(const struct command_line *c,
                                           options_getenv *env, void *ctx)
{
    if (c->command->without_url == nullptr ||
        !has_archive_key_flag(c->command)) {
        return ENV_FILE_OF_CLIENT;
    }
    bool has_members = has_member_flag(c, "id") ||
                       has_member_flag(c, "cluster") ||
                       has_member_flag(c, "members") ||
                       env(ctx, "RAFTEXAMPLE_CLUSTER") != nullptr;
    bool creates_member = c->command->takes_member_flags && !c->in_place &&
                          c->etcd_snapshot == nullptr;

    return creates_member && !has_members ? ENV_FILE_OF_NODE
                                          : ENV_FILE_OF_EITHER;
}

/* Read --env-file. If the command may contact a URL, also find its
 * credentials. */
static int read_variables(const struct parser *p, options_getenv *env,
                          void *ctx)
{
    struct credentials *found = &p->c->credentials;

    found->needs_secret = p->c->command->needs_secret;
    found->env_kind = kind_of_env_file(p->c, env, ctx);
    if (p->c->command->with_url == nullptr) {
        return found->env_path == nullptr
                   ? 0
                   : env_file_read(found->env_path, found->env_kind,
                                   &found->env_file, p->em);
    }
    return may_have_url(p, env, ctx)
               ? credentials_find(found, &p->c->to, env, ctx, p->em)
               : 0;
}

/* Return whether the command reads or writes an archive or a backup. */
static bool uses_archive_key(const struct command_line *c)
{
    bool has_files = c->n_urls == 0 || c->from != nullptr ||
                     strcmp(c->command->name, "backup") == 0;

    return has_files && !c->in_place && has_archive_key_flag(c->command);
}

/* If --archive-key was not given, take it from --env-file or the environment.
 * We refuse the flag where it has no effect, so that nobody believes that an
 * export is encrypted. */
static int find_archive_key(struct command_line *c, options_getenv *env,
                            void *ctx, struct errmsg *em)
{
    if (!uses_archive_key(c)) {
        return c->archive_key == nullptr
                   ? 0
                   : errmsg_text(em, ERR_USAGE,
                                 "--archive-key has no effect here, because "
                                 "the command reads no archive");
    }
    const char *values[] = {c->credentials.env_file.values[CLIENT_ARCHIVE_KEY],
                            env(ctx, client_variables[CLIENT_ARCHIVE_KEY])};

    for (size_t i = 0; c->archive_key == nullptr && i < ARRAY_LEN(values);
         i++) {
        if (values[i] != nullptr && values[i][0] != '\0') {
            c->archive_key = values[i];
        }
    }
    return 0;
}

/* Take the archive key from --node-settings, unless we already have one. If the
 * key's environment variable is set but empty, the user wants an unencrypted
 * backup even though the node has a key. */
static void take_key_of_node(struct command_line *c, options_getenv *env,
                             void *ctx)
{
    bool has_key_variable =
        c->credentials.env_file.values[CLIENT_ARCHIVE_KEY] != nullptr ||
        env(ctx, client_variables[CLIENT_ARCHIVE_KEY]) != nullptr;

    if (c->archive_key == nullptr && !has_key_variable) {
        c->archive_key = local_node_archive_key(&c->node);
    }
}

/* Look for the settings of a node on this machine. They can be in
 * --node-settings, in --env-file, or in the environment of its container. */
static int find_local_node(struct command_line *c, options_getenv *env,
                           void *ctx, struct errmsg *em)
{
    if (c->node.path != nullptr) {
        return local_node_read(&c->node, &c->to.tls, em);
    }
    if (c->credentials.env_file.is_of_node) {
        local_node_use_file(&c->node, &c->credentials.env_file);
    } else if (c->credentials.env_path == nullptr) {
        local_node_use_environment(&c->node, env, ctx);
    }
    return 0;
}

int command_line_parse(const struct cli_command *command, int argc,
                       char *const *argv, options_getenv *env, void *env_ctx,
                       struct command_line *out, struct errmsg *em)
{
    struct parser p = {
        .c = out, .words = xcalloc((size_t)argc, sizeof(*p.words)), .em = em};
    int rc;

    *out = (struct command_line){
        .command = command,
        .argv = argv,
        .argc = argc,
        .to.ca_flag = "--cacert",
        .member_argv = xcalloc((size_t)argc, sizeof(*out->member_argv)),
    };
    out->member_argv[out->member_argc++] = argv[0];
    rc = read_arguments(&p);
    if (rc == 0) {
        record_connection(out);
        rc = read_variables(&p, env, env_ctx);
    }
    if (rc == 0) {
        rc = find_local_node(out, env, env_ctx, em);
    }
    if (rc == 0) {
        rc = words_assign(out, p.words, p.n_words, em);
    }
    if (rc == 0) {
        rc = find_archive_key(out, env, env_ctx, em);
    }
    if (rc == 0 && out->node.path != nullptr) {
        take_key_of_node(out, env, env_ctx);
    }
    if (rc == 0 && out->n_urls > 0 && p.member_flag != nullptr) {
        rc = errmsg_text(
            em, ERR_USAGE,
            "%s is a flag of a member: leave out either it or the URL",
            p.member_flag);
    }
    xfree(p.words);
    return rc;
}

void command_line_release(struct command_line *c)
{
    for (size_t i = 0; i < c->n_urls; i++) {
        xfree(c->urls[i]);
    }
    endpoint_choice_release(&c->choice);
    xfree(c->member_argv);
    local_node_release(&c->node);
    buf_release(&c->typed_connection);
    age_keys_free(c->keys);
    credentials_release(&c->credentials);
}

/* --- flags for creating a member --- */

/* For each flag that was not typed, options_parse looks up an environment
 * variable. We intercept those lookups to find out whether --id or --cluster
 * has no value at all. */
struct variables {
    options_getenv *env;
    void *ctx;
    bool is_of_service; /* --env-file has a node's settings */
    bool lacks_id;
    bool lacks_cluster;
};

static const char *read_variable(void *ctx, const char *name)
{
    struct variables *a = ctx;
    const char *value = a->env(a->ctx, name);

    if (value != nullptr) {
        return value;
    }
    a->lacks_id |= strcmp(name, "RAFTEXAMPLE_ID") == 0;
    a->lacks_cluster |= strcmp(name, "RAFTEXAMPLE_CLUSTER") == 0;
    if (a->is_of_service && strcmp(name, ENV_FILE_DATA_DIR) == 0) {
        return ENV_FILE_SERVICE_DIR;
    }
    return nullptr;
}

/* Find this machine in --members, as a starting node does. `o` then describes a
 * cluster of one, which the other nodes will join. */
static int find_self(struct options *o, struct errmsg *em)
{
    int rc = 0;

    for (size_t i = 0; modules[i] != nullptr && rc == 0; i++) {
        if (modules[i]->settle != nullptr) {
            rc = modules[i]->settle(o, em);
        }
    }
    return rc < 0 ? ERR_USAGE : 0;
}

static int refuse_without_ids(const struct variables *vars, struct errmsg *em)
{
    if (vars->lacks_id && vars->lacks_cluster) {
        return errmsg_text(em, ERR_USAGE,
                           "--id and --cluster are missing: name the node's "
                           "settings with --env-file FILE, or add its flags, "
                           "either --members or --id and --cluster");
    }
    if (vars->lacks_cluster) {
        return errmsg_text(em, ERR_USAGE,
                           "--cluster is missing: it lists all members of the "
                           "new cluster");
    }
    return errmsg_text(em, ERR_USAGE,
                       "--id is missing: it selects the member to create");
}

int command_line_member(const struct command_line *c, options_getenv *env,
                        void *env_ctx, struct options *out, struct errmsg *em)
{
    struct variables vars = {
        .env = env,
        .ctx = env_ctx,
        .is_of_service = c->credentials.env_file.is_of_node,
    };
    enum options_result result = options_parse(c->member_argc, c->member_argv,
                                               read_variable, &vars, out, em);

    if (out->given.members != nullptr && !out->given.has_ids) {
        return result == OPTIONS_RUN ? find_self(out, em) : ERR_USAGE;
    }
    /* A node whose settings lack --id or --cluster runs with their defaults, so
     * we accept those here too. */
    bool has_defaults = vars.is_of_service && !has_member_flag(c, "id") &&
                        !has_member_flag(c, "cluster");

    if (!has_defaults && (vars.lacks_id || vars.lacks_cluster)) {
        return refuse_without_ids(&vars, em);
    }
    return result == OPTIONS_RUN ? 0 : ERR_USAGE;
}
