/* Uses the usage text of a command as its grammar (struct form). An ambiguous
 * first word is refused, with a command for each meaning. */

#include "src/cli/words.h"

#include "src/archive/query.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/os/vfs.h"

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* The words in cli_command.arguments. */
struct form {
    const char *names[COMMAND_WORDS_MAX]; /* each ends at a blank, or the end */
    size_t n;
    size_t n_required;
    bool has_key; /* the second word is a key or a prefix */
};

enum first_word {
    FIRST_IS_URL,
    FIRST_IS_PATH,
    FIRST_IS_OTHER, /* the URL was left out */
};

static struct form read_form(const char *arguments)
{
    struct form f = {0};

    for (const char *at = arguments; *at != '\0' && *at != '-';) {
        ASSERT(f.n < COMMAND_WORDS_MAX);
        f.has_key |= f.n == 1 && at[*at == '['] == '/';
        f.n_required += *at != '[';
        f.names[f.n++] = at;
        at += strcspn(at, " ");
        at += *at == ' ';
    }
    return f;
}

/* Return whether a word of a form is a member's id, such as ID or OLD-ID. */
static bool is_id(const char *name)
{
    size_t len = strcspn(name, " ");

    return len >= 2 && memcmp(name + len - 2, "ID", 2) == 0;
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
                      ? strcspn(text, "]") + (strchr(text, ']') != NULL)
                      : strspn(text, LETTERS DIGITS ".-_");
    size_t port = text[host] == ':' ? strspn(text + host + 1, DIGITS) : 0;

    return host > 0 && port > 0 && strchr("/,", text[host + 1 + port]) != NULL;
}

/* Return whether the host of an address is localhost or an IP address. */
static bool is_plainly_host(const char *address)
{
    size_t len = strcspn(address, ":");

    return *address == '[' || strncmp(address, "localhost:", 10) == 0 ||
           (strspn(address, DIGITS ".") == len &&
            memchr(address, '.', len) != NULL);
}

bool words_may_be_url(const char *word)
{
    return (word[0] != '/' && strstr(word, "://") != NULL) ||
           (is_address(word) &&
            (is_plainly_host(word) || strchr(word, '/') != NULL));
}

/* Return the length of the first URL in a list. A comma can also be a part of a
 * path. */
static size_t first_url_len(const char *list)
{
    const char *comma = strchr(list, ',');

    while (comma != NULL && !has_scheme(comma + 1) && !is_address(comma + 1)) {
        comma = strchr(comma + 1, ',');
    }
    return comma == NULL ? strlen(list) : (size_t)(comma - list);
}

/* Split and check a list of URLs. A client with files of TLS means https if it
 * names no scheme, so that its token is not sent in the clear. */
static int take_urls(struct command_line *c, const char *list,
                     struct errmsg *em)
{
    const char *scheme =
        c->to.tls.ca != NULL || c->to.tls.cert != NULL ? "https://" : "http://";

    do {
        size_t len = first_url_len(list);
        struct addr addr;

        if (c->n_urls == COMMAND_URLS_MAX) {
            return errmsg_text(em, ERR_USAGE,
                               "too many URLs: the maximum is %d",
                               COMMAND_URLS_MAX);
        }
        c->to.url = c->urls[c->n_urls++] =
            xasprintf("%s%.*s", is_address(list) ? scheme : "", (int)len, list);
        list += len + (list[len] == ',');
        if (endpoint_addr(&c->to, &addr, em) < 0) {
            return ERR_USAGE;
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

static bool takes_archive(const struct command_line *c)
{
    return strstr(c->command->arguments, "|ARCHIVE") != NULL;
}

static bool is_archive(const struct command_line *c, const char *word)
{
    struct archive_file file;
    enum vfs_kind kind;

    if (!takes_archive(c)) {
        return false;
    }
    /* With a default URL, /home/ may just as well be a prefix of keys. */
    if (c->credentials.url != NULL && word[0] != '.') {
        return archive_exists(vfs_posix(), word);
    }
    /* A refusal may name a single file, which selects its run. */
    return vfs_stat(vfs_posix(), word, &kind) == 0 &&
           (kind == VFS_DIR || archive_file_parse(word, &file));
}

/* Append the command that was typed, with two words in place of `word`. The
 * second may be NULL. */
static void put_choice(struct buf *b, const struct command_line *c,
                       const char *word, const char *first, const char *second)
{
    for (int i = 0; i < c->argc; i++) {
        text_put_shell_word(b, c->argv[i] == word ? first : c->argv[i]);
        if (c->argv[i] == word && second != NULL) {
            text_put_shell_word(b, second);
        }
    }
}

static int refuse_ambiguous(const struct command_line *c, const char *word,
                            bool is_path, struct errmsg *em)
{
    char *url = xasprintf("http://%s", word);
    struct buf b = {0};

    (void)buf_append_str(&b, "for keys of that URL:\n ");
    put_choice(&b, c, word, c->credentials.url, word);
    (void)buf_printf(&b, "\nfor the %s:\n ", is_path ? "archive" : "member");
    put_choice(&b, c, word, is_path ? word : url, is_path ? "/" : NULL);
    (void)errmsg_text(em, ERR_USAGE,
                      "\"%s\" has two meanings, because RAFTEXAMPLE_URL is "
                      "set\n%s",
                      word, buf_cstr(&b));
    buf_release(&b);
    xfree(url);
    return ERR_USAGE;
}

/* Return an enum first_word, or ERR_USAGE. With a default URL, "user:7" or
 * "/backup/" can be a key, too. The number of words often tells which. */
static int judge_first(const struct command_line *c, const struct form *f,
                       const char *word, size_t n, struct errmsg *em)
{
    bool is_path;

    if (strncmp(word, "s3://", 5) == 0 && takes_archive(c)) {
        return FIRST_IS_PATH;
    }
    if (word[0] != '/' && strstr(word, "://") != NULL) {
        return FIRST_IS_URL;
    }
    is_path = is_archive(c, word);
    if (!is_path && !is_address(word)) {
        return FIRST_IS_OTHER;
    }
    if (c->credentials.url == NULL || !f->has_key || n == f->n ||
        (is_path ? word[0] == '.' : is_plainly_host(word))) {
        return is_path ? FIRST_IS_PATH : FIRST_IS_URL;
    }
    return n < f->n_required && strchr(word, '/') == NULL
               ? FIRST_IS_OTHER
               : refuse_ambiguous(c, word, is_path, em);
}

static int refuse_missing_url(const struct command_line *c, const char *word,
                              struct errmsg *em)
{
    static const char advice[] = "begin with the client URL of a member, such "
                                 "as localhost:12380, or set RAFTEXAMPLE_URL";

    return word == NULL
               ? errmsg_text(em, ERR_USAGE, "URL is missing: %s", advice)
           : takes_archive(c)
               ? errmsg_text(em, ERR_USAGE,
                             "\"%s\" is neither a URL nor a directory with an "
                             "archive: %s",
                             word, advice)
               : errmsg_text(em, ERR_USAGE, "\"%s\" is not a URL: %s", word,
                             advice);
}

/* Set the URLs, and the words that were not typed on their own: the default
 * URL, or a URL and the key in its path. Returns the number of words set, and
 * *n_used is the number of typed words that they replace. */
static int take_first(struct command_line *c, const struct form *f,
                      const char *const *typed, size_t n, size_t *n_used,
                      struct errmsg *em)
{
    int first = n == 0 ? FIRST_IS_OTHER : judge_first(c, f, typed[0], n, em);
    const char *path;

    if (first < 0 || first == FIRST_IS_PATH) {
        return first < 0 ? first : 0;
    }
    if (first == FIRST_IS_OTHER && c->credentials.url == NULL) {
        return n == 0 && f->n_required == 0
                   ? 0
                   : refuse_missing_url(c, n == 0 ? NULL : typed[0], em);
    }
    *n_used = first == FIRST_IS_URL;
    c->words[0] = first == FIRST_IS_URL ? typed[0] : c->credentials.url;
    c->to.has_path = first == FIRST_IS_URL && f->has_key;
    if (take_urls(c, c->words[0], em) < 0) {
        return first == FIRST_IS_URL
                   ? ERR_USAGE
                   : errmsg_prefix(em, ERR_USAGE, "RAFTEXAMPLE_URL");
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

int words_assign(struct command_line *c, const char *const *typed, size_t n,
                 struct errmsg *em)
{
    struct form f = read_form(c->command->arguments);
    size_t i = 0;
    int rc =
        c->command->with_url == NULL ? 0 : take_first(c, &f, typed, n, &i, em);
    size_t n_set = (size_t)rc;

    if (rc < 0) {
        return rc;
    }
    if (c->command->short_arguments != NULL) {
        struct form shorter = read_form(c->command->short_arguments);

        f = n_set + (n - i) == shorter.n ? shorter : f;
    }
    for (; i < n; i++) {
        if (n_set >= f.n) {
            return errmsg_text(em, ERR_USAGE, "%s: one argument too many",
                               typed[i]);
        }
        if (is_id(f.names[n_set]) && strncmp(f.names[n_set], "NEW-", 4) != 0 &&
            typed[i][strspn(typed[i], "+-" DIGITS)] != '\0') {
            c->has_name = true;
        } else if (is_id(f.names[n_set]) &&
                   (!text_get_u64(text_bytes(typed[i]), UINT64_MAX,
                                  &c->ids[n_set]) ||
                    c->ids[n_set] == 0)) {
            return errmsg_text(
                em, ERR_USAGE,
                "\"%s\" is not a member id: use a whole number greater than 0",
                typed[i]);
        }
        c->words[n_set++] = typed[i];
    }
    if (n_set < f.n_required) {
        return errmsg_text(em, ERR_USAGE, "%.*s is missing",
                           (int)strcspn(f.names[n_set], " "), f.names[n_set]);
    }
    c->prefix = f.has_key ? c->words[1] : NULL;
    return 0;
}
