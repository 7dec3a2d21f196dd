/* We use a command's usage text as its grammar (struct form). If the first
 * argument is ambiguous, we refuse it and print the command for each meaning.
 * See positional_args.h. */

#include "src/cli/positional_args.h"

#include "src/archive/point_in_time.h"
#include "src/backup/backup_state.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/os/vfs.h"
#include "src/server/redact_secrets.h"

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* A command's syntax, parsed from cli_command.arguments. */
struct form {
    struct cli_argument arguments[COMMAND_WORDS_MAX];
    size_t n;
    size_t n_required;
    bool has_key; /* the second word is a key or a prefix */
};

enum first_word {
    FIRST_IS_URL,
    FIRST_IS_PATH,
    FIRST_IS_OTHER, /* the URL was left out */
};

static struct cli_argument find_argument(struct bytes name)
{
    const struct cli_argument *a = cli_arguments;

    while (a->name != nullptr && !text_is(name, a->name)) {
        a++;
    }
    ASSERT(a->name != nullptr);
    return *a;
}

static struct form read_form(const char *arguments)
{
    struct bytes rest = text_bytes(arguments);
    struct form f = {};

    while (rest.len > 0 && !text_starts_with(rest, "--")) {
        struct bytes name = text_cut(&rest, ' ');

        if (text_starts_with(name, "[")) {
            name = (struct bytes){name.data + 1, name.len - 2};
        } else {
            f.n_required++;
        }
        ASSERT(f.n < COMMAND_WORDS_MAX);
        f.arguments[f.n++] = find_argument(name);
    }
    f.has_key = f.arguments[1].kind == ARGUMENT_KEY;
    return f;
}

bool words_include_key(const struct cli_command *command)
{
    return read_form(command->arguments).has_key;
}

/* --- URLs --- */

static bool has_scheme(const char *text)
{
    return text_starts_with(text_bytes(text + strspn(text, LETTERS)), "://");
}

/* Return whether `text` begins with HOST:PORT, followed by a path, a comma or
 * nothing. */
static bool is_address(const char *text)
{
    size_t host = *text == '['
                      ? strcspn(text, "]") + (strchr(text, ']') != nullptr)
                      : strspn(text, LETTERS DIGITS ".-_");
    size_t port = text[host] == ':' ? strspn(text + host + 1, DIGITS) : 0;

    return host > 0 && port > 0 &&
           strchr("/,", text[host + 1 + port]) != nullptr;
}

/* Return whether the host of an address is localhost or an IP address. */
static bool is_plainly_host(const char *address)
{
    size_t len = strcspn(address, ":");

    return *address == '[' || strncmp(address, "localhost:", 10) == 0 ||
           (strspn(address, DIGITS ".") == len &&
            memchr(address, '.', len) != nullptr);
}

bool words_may_be_url(const char *word)
{
    if (strchr(word, ':') == nullptr) {
        return false;
    }
    return (word[0] != '/' && strstr(word, "://") != nullptr) ||
           (is_address(word) &&
            (is_plainly_host(word) || strchr(word, '/') != nullptr));
}

static bool ends_with_program(const char *arguments)
{
    return arguments != nullptr && strstr(arguments, " -- COMMAND") != nullptr;
}

bool words_need_program(const struct cli_command *command)
{
    return ends_with_program(command->arguments);
}

/* Return whether `word` looks like a URL or a list of URLs, with no key in the
 * path. */
static bool is_bare_url(const char *word)
{
    const char *last = strrchr(word, ',');

    last = last == nullptr ? word : last + 1;
    if (has_scheme(last)) {
        return strlen(endpoint_path(last)) <= 1;
    }
    return is_address(last) && strlen(last + strcspn(last, "/")) <= 1;
}

/* In `watch`, the program is optional. A script may also use "--" to protect a
 * prefix that begins with a dash, as in `watch URL -- "$prefix"`. So "--" only
 * starts a program if we already have the prefix. */
bool words_precede_program(const struct cli_command *command,
                           const char *const *typed, size_t n)
{
    if (words_need_program(command)) {
        return true;
    }
    return ends_with_program(command->short_arguments) &&
           (n > 1 || (n == 1 && !is_bare_url(typed[0])));
}

/* Return the length of the first URL in a comma-separated list. A path can
 * contain commas too, so we only split where another address follows. */
static size_t first_url_len(const char *list)
{
    const char *comma = strchr(list, ',');

    while (comma != nullptr && !has_scheme(comma + 1) &&
           !is_address(comma + 1)) {
        comma = strchr(comma + 1, ',');
    }
    return comma == nullptr ? strlen(list) : (size_t)(comma - list);
}

/* Return the scheme for a URL that begins with HOST:PORT. We only assume plain
 * HTTP for this machine, so that no login crosses a network in the clear. */
static const char *implied_scheme(const struct command_line *c,
                                  const char *address)
{
    const struct tls_files *tls = &c->to.tls;
    AUTO_FREE char *url =
        xasprintf("http://%.*s", (int)strcspn(address, "/,"), address);
    struct addr a;
    bool is_local = addr_parse_typed_url(text_bytes(url), &a, nullptr) == 0 &&
                    addr_is_loopback(&a);
    bool has_tls =
        tls->secret != nullptr || tls->ca != nullptr || tls->cert != nullptr;

    return is_local && !has_tls ? "http://" : "https://";
}

/* Split a list of URLs, and validate each. */
static int take_urls(struct command_line *c, const char *list,
                     struct errmsg *em)
{
    c->to.hides_login = true;
    do {
        const char *scheme = is_address(list) ? implied_scheme(c, list) : "";
        size_t len = first_url_len(list);
        struct addr addr;

        if (c->n_urls == COMMAND_URLS_MAX) {
            return errmsg_text(em, ERR_USAGE,
                               "too many URLs: the maximum is %d",
                               COMMAND_URLS_MAX);
        }
        c->to.url = c->urls[c->n_urls++] =
            xasprintf("%s%.*s", scheme, (int)len, list);
        list += len + (list[len] == ',');
        if (endpoint_addr(&c->to, &addr, em) < 0) {
            return ERR_USAGE;
        }
        if (*scheme == '\0' && !addr.is_tls) {
            c->to.hides_login = false;
        }
        if ((c->n_urls > 1 || *list != '\0') &&
            strlen(endpoint_path(c->to.url)) > 1) {
            return errmsg_text(em, ERR_USAGE,
                               "%s: in a list, URLs have no path: write the "
                               "beginning of the keys after the list",
                               c->to.url);
        }
    } while (*list != '\0');
    c->to.url = c->urls[0];
    return 0;
}

/* --- the first word --- */

static bool takes_archive(const struct form *f)
{
    return f->arguments[0].kind == ARGUMENT_URL_OR_ARCHIVE;
}

static bool is_archive(const struct command_line *c, const char *word)
{
    struct archive_file file;
    enum vfs_kind kind;

    /* If RAFTEXAMPLE_URL is set, a path such as /home/ could also be a key
     * prefix. So we require that it really contains an archive. */
    if (c->credentials.url != nullptr && word[0] != '.') {
        return archive_exists(vfs_posix(), word);
    }
    /* We also accept a single file from an archive. Our error messages suggest
     * such paths, to select the part of the history that the file belongs
     * to. */
    return vfs_stat(vfs_posix(), word, &kind) == 0 &&
           (kind == VFS_DIR || archive_file_parse(word, &file));
}

/* Return whether `word` names a backup on this machine. If it could also be a
 * key or an address, the file must really look like a backup. Otherwise we
 * accept any file or pipe, and report any problem when we read it. */
static bool is_backup(const struct command_line *c, const char *word)
{
    bool may_be_key = c->credentials.url != nullptr && word[0] != '.' &&
                      !text_starts_with(text_bytes(word), "/dev/fd/") &&
                      strcmp(word, "/dev/stdin") != 0;
    enum vfs_kind kind;

    if (may_be_key || is_address(word)) {
        return backup_state_recognizes(word);
    }
    return strcmp(word, "-") == 0 ||
           (vfs_stat(vfs_posix(), word, &kind) == 0 && kind != VFS_DIR);
}

/* Append the command as it was typed, but with `word` replaced by `first` and
 * `second`. `second` may be NULL. */
static void put_choice(struct buf *b, const struct command_line *c,
                       const char *word, const char *first, const char *second)
{
    for (int i = 0; i < c->argc; i++) {
        text_put_shell_word(b, c->argv[i] == word ? first : c->argv[i]);
        if (c->argv[i] == word && second != nullptr) {
            text_put_shell_word(b, second);
        }
    }
}

static int refuse_ambiguous(const struct command_line *c, const char *word,
                            bool is_path, struct errmsg *em)
{
    AUTO_FREE char *url = xasprintf("%s%s", implied_scheme(c, word), word);
    AUTO_BUF b = {};

    buf_append_str(&b, "for keys of that URL:\n ");
    put_choice(&b, c, word, c->credentials.url, word);
    buf_printf(&b, "\nfor the %s:\n ", is_path ? "archive" : "member");
    put_choice(&b, c, word, is_path ? word : url, is_path ? "/" : nullptr);
    (void)errmsg_text(em, ERR_USAGE,
                      "\"%s\" has two meanings, because RAFTEXAMPLE_URL is "
                      "set\n%s",
                      word, buf_cstr(&b));
    return ERR_USAGE;
}

/* Classify the first argument. Returns an enum first_word, or ERR_USAGE if it
 * is ambiguous. When RAFTEXAMPLE_URL is set, "user:7" or "/backup/" could also
 * be a key. We can often tell from the number of arguments. */
static int judge_first(const struct command_line *c, const struct form *f,
                       const char *word, size_t n, struct errmsg *em)
{
    bool is_bucket = text_starts_with(text_bytes(word), "s3://");
    bool is_path;

    if (is_bucket && f->arguments[1].kind == ARGUMENT_LOCATION) {
        return FIRST_IS_OTHER;
    }
    if (is_bucket && takes_archive(f)) {
        return FIRST_IS_PATH;
    }
    if (word[0] != '/' && strstr(word, "://") != nullptr) {
        return FIRST_IS_URL;
    }
    is_path = takes_archive(f) && is_archive(c, word);
    if (!is_path && takes_archive(f) && is_backup(c, word)) {
        return FIRST_IS_PATH;
    }
    if (!is_path && !is_address(word)) {
        return FIRST_IS_OTHER;
    }
    if (c->credentials.url == nullptr || !f->has_key || n == f->n ||
        (is_path ? word[0] == '.' : is_plainly_host(word))) {
        return is_path ? FIRST_IS_PATH : FIRST_IS_URL;
    }
    return n < f->n_required && strchr(word, '/') == nullptr
               ? FIRST_IS_OTHER
               : refuse_ambiguous(c, word, is_path, em);
}

static int refuse_wrong_url(const struct form *f, const char *word,
                            struct errmsg *em)
{
    return errmsg_text(
        em, ERR_USAGE, "\"%s\" is %s: " COMMAND_URL_ADVICE, word,
        takes_archive(f)
            ? "neither a URL nor a directory with an archive, nor a backup"
            : "not a URL");
}

/* The first argument is not a valid URL or archive. Return whether the user
 * probably meant it as one, as in `put db1 /a` or `export ./archvie`. */
static bool stands_for_url(const struct form *f, const char *const *typed,
                           size_t n)
{
    if (n == 0) {
        return false;
    }
    if (n >= f->n) {
        return !f->has_key || typed[0][0] != '/' || takes_archive(f);
    }
    bool precedes_key = f->has_key && n > 1 && typed[1][0] == '/';

    return typed[0][0] != '/' && (precedes_key || takes_archive(f));
}

/* Return whether the absolute path `word` might be an archive that is mistyped
 * or not mounted. We assume so if it has only one component, or if its first
 * component is a local directory. */
static bool may_be_missing_archive(const char *word)
{
    const char *slash = strchr(word + 1, '/');
    enum vfs_kind kind;

    if (slash == nullptr) {
        return true;
    }
    AUTO_FREE char *top = xasprintf("%.*s", (int)(slash - word), word);

    return vfs_stat(vfs_posix(), top, &kind) == 0 && kind == VFS_DIR;
}

static int refuse_missing_archive(const struct command_line *c,
                                  const char *word, struct errmsg *em)
{
    AUTO_BUF b = {};

    put_choice(&b, c, word, c->node.url, word);
    (void)errmsg_text(
        em, ERR_USAGE,
        "\"%s\" is neither a URL nor a directory with an "
        "archive, nor a backup\nfor keys of the node on this machine:\n  %s",
        word, buf_cstr(&b));
    return ERR_USAGE;
}

static int take_url_of_node(struct command_line *c, const struct form *f,
                            const char *const *typed, size_t n,
                            struct errmsg *em)
{
    if (local_node_locate(&c->node, &c->to.tls, em) < 0) {
        return ERR_USAGE;
    }
    if (n > 0 && takes_archive(f) && may_be_missing_archive(typed[0])) {
        return refuse_missing_archive(c, typed[0], em);
    }
    c->url_source = URL_FROM_NODE;
    c->words[0] = c->node.url;
    return take_urls(c, c->words[0], em) < 0 ? ERR_USAGE : 1;
}

/* The user typed no URL, so take it from RAFTEXAMPLE_URL or from the settings
 * of this machine's node. There is no default, because whatever answers at a
 * default port may not be the cluster that the user means.
 *
 * Returns 1 if we have set the URL, 0 if the command can run without one, or
 * ERR_USAGE. */
static int take_omitted_url(struct command_line *c, const struct form *f,
                            const char *const *typed, size_t n,
                            struct errmsg *em)
{
    const struct env_file *file = &c->credentials.env_file;
    /* --env-file takes priority over the environment, whose URL may be that of
     * another cluster. */
    bool prefers_node = file->is_of_node && file->values[CLIENT_URL] == nullptr;

    if (c->credentials.url != nullptr && !prefers_node) {
        c->url_source = URL_FROM_VARIABLE;
        c->words[0] = c->credentials.url;
        return take_urls(c, c->words[0], em) < 0
                   ? errmsg_prefix(em, ERR_USAGE, "RAFTEXAMPLE_URL")
                   : 1;
    }
    if (n == 0 && f->n_required == 0 && !prefers_node) {
        return 0;
    }
    if (stands_for_url(f, typed, n)) {
        return refuse_wrong_url(f, typed[0], em);
    }
    if (c->credentials.has_empty_url && !prefers_node) {
        return errmsg_text(em, ERR_USAGE,
                           "RAFTEXAMPLE_URL is empty: " COMMAND_URL_ADVICE);
    }
    if (c->node.env != nullptr) {
        return take_url_of_node(c, f, typed, n, em);
    }
    if (n > 0 && takes_archive(f)) {
        return refuse_wrong_url(f, typed[0], em);
    }
    return errmsg_text(em, ERR_USAGE,
                       "URL is missing: " COMMAND_URL_ADVICE ". On a member, "
                       "--env-file /etc/default/raftexample is enough");
}

/* Work out the command's URL, and store it in c->words[0]. If the URL has a key
 * in its path, that goes into c->words[1].
 *
 * Returns how many entries of c->words we have set, or ERR_USAGE. If the URL
 * came from typed[0], we set *n_used to 1. */
static int take_first(struct command_line *c, const struct form *f,
                      const char *const *typed, size_t n, size_t *n_used,
                      struct errmsg *em)
{
    int first = n == 0 ? FIRST_IS_OTHER : judge_first(c, f, typed[0], n, em);
    const char *path;

    if (first < 0 || first == FIRST_IS_PATH) {
        return first < 0 ? first : 0;
    }
    if (first == FIRST_IS_OTHER) {
        return take_omitted_url(c, f, typed, n, em);
    }
    *n_used = 1;
    c->words[0] = typed[0];
    c->to.has_path = f->has_key;
    if (take_urls(c, c->words[0], em) < 0) {
        return ERR_USAGE;
    }
    path = endpoint_path(c->to.url);
    if (!c->to.has_path || *path == '\0' || (path[1] == '\0' && n > 1)) {
        return 1;
    }
    c->words[1] = path;
    return n < f->n ? 2
                    : errmsg_text(em, ERR_USAGE,
                                  "%s: the path of the URL already selects the "
                                  "keys: leave out one of the two",
                                  typed[1]);
}

/* --- all words --- */

/* Set c->words[i], and c->ids[i] if the word is the id of a member. */
static int take_word(struct command_line *c, size_t i, enum argument_kind kind,
                     const char *word, struct errmsg *em)
{
    bool is_number = word[strspn(word, "+-" DIGITS)] == '\0';

    c->words[i] = word;
    if (kind != ARGUMENT_MEMBER && kind != ARGUMENT_NEW_ID) {
        return 0;
    }
    if (kind == ARGUMENT_MEMBER && !is_number) {
        c->has_name = true;
        return 0;
    }
    if (!text_get_u64(text_bytes(word), UINT64_MAX, &c->ids[i]) ||
        c->ids[i] == 0) {
        return errmsg_text(
            em, ERR_USAGE,
            "\"%s\" is not a member id: use a whole number greater than 0",
            word);
    }
    return 0;
}

int words_assign(struct command_line *c, const char *const *typed, size_t n,
                 struct errmsg *em)
{
    struct form f = read_form(c->command->arguments);
    size_t i = 0;
    int rc = c->command->with_url == nullptr
                 ? 0
                 : take_first(c, &f, typed, n, &i, em);
    size_t n_set = (size_t)rc;

    if (rc < 0) {
        return rc;
    }
    if (c->command->short_arguments != nullptr) {
        struct form shorter = read_form(c->command->short_arguments);

        f = n_set + (n - i) == shorter.n ? shorter : f;
    }
    for (; i < n; i++, n_set++) {
        if (n_set >= f.n) {
            return errmsg_text(em, ERR_USAGE, "%s: one argument too many",
                               secrets_may_be_content(typed[i]) ? "..."
                                                                : typed[i]);
        }
        rc = take_word(c, n_set, f.arguments[n_set].kind, typed[i], em);
        if (rc < 0) {
            return rc;
        }
    }
    if (n_set < f.n_required) {
        return errmsg_text(em, ERR_USAGE, "%s is missing",
                           f.arguments[n_set].name);
    }
    c->prefix = f.has_key ? c->words[1] : nullptr;
    return 0;
}
