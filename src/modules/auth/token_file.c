/* Parses the token file (see token_file.h). We refuse anything ambiguous, such
 * as a comment that could also be a prefix, because a wrong guess could grant
 * too much. */

#include <openssl/evp.h> /* must precede banned.h */

#include "src/modules/auth/token_file.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/server/options.h"

#define BLANKS " \t"

/* These rights give access to all keys, so they cannot be limited to a
 * prefix. */
#define CLUSTER_RIGHTS ((unsigned)(ACCESS_MEMBERS | ACCESS_ROOT))

void rules_release(struct rules *r)
{
    for (size_t i = 0; i < r->n; i++) {
        xfree(r->items[i].prefixes);
    }
    rule_index_release(&r->index);
    xfree(r->items);
    xfree(r->text);
    *r = (struct rules){0};
}

/* --- parsing the file --- */

static bool parse_hash(const char *word, uint8_t out[ACCESS_HASH])
{
    if (strlen(word) != (size_t)2 * ACCESS_HASH) {
        return false;
    }
    for (size_t i = 0; i < ACCESS_HASH; i++) {
        int high = text_hex_digit((uint8_t)word[2 * i]);
        int low = text_hex_digit((uint8_t)word[2 * i + 1]);

        if (high < 0 || low < 0) {
            return false;
        }
        out[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

/* Names of the rights, in the order of the bits in enum access_right. */
static const char *const right_names[] = {"read", "write", "members", "admin"};

static bool parse_rights(char *word, unsigned *out)
{
    size_t len = strlen(word);
    char *rest = NULL;

    if (len > 0 && word[len - 1] == ',') {
        return false; /* reject "read, write" with a space */
    }
    for (char *name = strtok_r(word, ",", &rest); name != NULL;
         name = strtok_r(NULL, ",", &rest)) {
        size_t i = 0;

        while (i < ARRAY_LEN(right_names) &&
               strcmp(name, right_names[i]) != 0) {
            i++;
        }
        if (i == ARRAY_LEN(right_names)) {
            return false;
        }
        *out |= 1u << i;
    }
    return *out != 0;
}

/* Return whether this is the hash of an empty token, which any client can
 * send. */
static bool is_hash_of_nothing(const uint8_t hash[ACCESS_HASH])
{
    static const char *const texts[] = {"", "\n"};
    uint8_t none[ACCESS_HASH];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (EVP_Digest(texts[i], strlen(texts[i]), none, NULL, EVP_sha256(),
                       NULL) == 1 &&
            memcmp(hash, none, sizeof(none)) == 0) {
            return true;
        }
    }
    return false;
}

/* Return the next word in *rest, and advance past it. Returns "" at the end of
 * the line. */
static char *take_word(char **rest)
{
    char *word = *rest + strspn(*rest, BLANKS);
    char *end = word + strcspn(word, BLANKS);

    *rest = end + (*end != '\0');
    *end = '\0';
    return word;
}

/* Return whether a word may be meant as a comment, such as "//text" or
 * "/web/#text". */
static bool may_be_comment(const char *word)
{
    return strchr(word, '#') != NULL || strncmp(word, "//", 2) == 0 ||
           strncmp(word, "/*", 2) == 0 || strncmp(word, "--", 2) == 0 ||
           word[0] == ';';
}

/* Take the next prefix from *rest, which is either a word or a quoted string.
 * Returns NULL on success, or an error message. */
static const char *take_prefix(char **rest, const char **out)
{
    char quote = **rest;
    char *end;

    if (quote != '"' && quote != '\'') {
        *out = take_word(rest);
        if (options_typographic(*out) != NULL) {
            return "a key has typographic quotes or dashes, which are part of "
                   "it: write \" around keys, and # before comments";
        }
        return may_be_comment(*out)
                   ? "a comment begins with a blank, # and a blank; write "
                     "quotes around keys that look like one"
                   : NULL;
    }
    *out = *rest + 1;
    end = strchr(*out, quote);
    if (end == NULL || end == *out || strchr(BLANKS, end[1]) == NULL) {
        return "quotes belong around the whole beginning of keys";
    }
    *end = '\0';
    *rest = end + 1;
    return NULL;
}

bool rule_prefix_has_star(struct bytes prefix)
{
    return prefix.len > 1 && prefix.data[prefix.len - 1] == '*' &&
           prefix.data[prefix.len - 2] != '/';
}

/* Return whether the author probably expects us to expand the prefix as a
 * wildcard, regular expression, variable, list or URL. Some keys really contain
 * such characters, so we accept them inside quotes. A star is suspect even
 * then, because people quote wildcards out of habit. */
static bool looks_like_pattern(const char *prefix, bool is_quoted)
{
    size_t len = strlen(prefix) - rule_prefix_has_star(text_bytes(prefix));

    return strcspn(prefix, is_quoted ? "*" : "*?[{^$,%\\") < len;
}

/* Parse a rule's prefixes, stopping at a comment. We reject "read #/web/",
 * because treating that as a comment would grant access to all keys. */
static const char *parse_prefixes(char *rest, struct rule *rule)
{
    const char *why = NULL;
    const char *prefix;
    bool has_path = false;
    bool has_word = false;

    while (why == NULL && *(rest += strspn(rest, BLANKS)) != '\0') {
        bool is_quoted = *rest == '"' || *rest == '\'';

        if (rest[0] == '#' &&
            (rule->n_prefixes > 0 || strchr(BLANKS, rest[1]) != NULL)) {
            break;
        }
        why = take_prefix(&rest, &prefix);
        if (why == NULL && !text_is_utf8(text_bytes(prefix))) {
            why = "it is not in UTF-8";
        }
        if (rule->pattern.len == 0 && looks_like_pattern(prefix, is_quoted)) {
            rule->pattern = text_bytes(prefix);
        }
        has_path |= !is_quoted && prefix[0] == '/';
        has_word |= !is_quoted && prefix[0] != '/';
        rule->prefixes = xrealloc_array(rule->prefixes, rule->n_prefixes + 1,
                                        sizeof(*rule->prefixes));
        rule->prefixes[rule->n_prefixes++] = text_bytes(prefix);
    }
    if (why == NULL && has_path && has_word) {
        /* Refuse lines such as "read,write not /secrets/". */
        why = "some keys begin with / and others do not: if these are keys, "
              "too, write them in a line of their own";
    }
    return why;
}

/* If *word has the form "NAME:HASH", store the name in the rule and advance
 * *word to the hash. Returns NULL on success, or an error message. */
static const char *take_name(const char **word, struct rule *rule)
{
    const char *colon = strrchr(*word, ':');

    if (colon == NULL) {
        return NULL;
    }
    rule->name =
        (struct bytes){(const uint8_t *)*word, (size_t)(colon - *word)};
    *word = colon + 1;
    return rule->name.len == 0 || rule->name.len > ACCESS_NAME_MAX ||
                   !text_is_utf8(rule->name)
               ? "the name before the colon has 1 to 64 bytes of UTF-8"
               : NULL;
}

/* Parse a line that is neither empty nor a comment. Returns NULL on success, or
 * an error message. */
static const char *parse_rule(char *line, struct rule *rule)
{
    const char *word = take_word(&line);
    const char *why;

    rule->is_for_all = strcmp(word, "-") == 0;
    why = take_name(&word, rule);
    if (why != NULL) {
        return why;
    }
    if (!rule->is_for_all && !parse_hash(word, rule->hash)) {
        return "the first word must be -, the SHA-256 of a token in 64 hex "
               "digits, or NAME: before these digits";
    }
    if (!rule->is_for_all && is_hash_of_nothing(rule->hash)) {
        return "this is the SHA-256 of an empty token, which everybody has";
    }
    if (!parse_rights(take_word(&line), &rule->rights)) {
        return "the second word must list read, write, members or admin, with "
               "commas and without blanks";
    }
    why = parse_prefixes(line, rule);
    if (rule->n_prefixes > 0) {
        rule->ignored_rights = rule->rights & CLUSTER_RIGHTS;
        rule->rights &= ~CLUSTER_RIGHTS;
    }
    return why;
}

/* Add the rule in the line with this `number` to `r`, unless it has a mistake.
 * Returns NULL on success, or an error message. */
static const char *parse_line(char *line, size_t number, struct rules *r)
{
    struct rule rule = {.line = number};
    const char *why;

    line += strspn(line, BLANKS);
    if (line[0] == '\0' || line[0] == '#') {
        return NULL;
    }
    why = parse_rule(line, &rule);
    if (why != NULL) {
        xfree(rule.prefixes);
        return why;
    }
    r->items = xrealloc_array(r->items, r->n + 1, sizeof(*r->items));
    r->items[r->n++] = rule;
    return NULL;
}

int rules_parse(const char *path, struct rules *r, struct errmsg *em)
{
    size_t number = 1;
    int rc = 0;

    for (char *line = r->text; *line != '\0'; number++) {
        size_t len = strcspn(line, "\n"); /* each line ends with a newline */
        const char *why;

        line[len] = '\0';
        why = parse_line(line, number, r);
        if (why != NULL && rc == 0) {
            rc = errmsg_text(em, ERR_INVALID, "%s, line %zu: %s", path, number,
                             why);
        }
        line += len + 1;
    }
    rule_index_init(&r->index, r->items, r->n);
    return rc;
}

/* --- log lines about changes of the file --- */

static bool is_same_rule(const struct rule *a, const struct rule *b)
{
    if (memcmp(a->hash, b->hash, sizeof(a->hash)) != 0 ||
        a->is_for_all != b->is_for_all || a->rights != b->rights ||
        a->n_prefixes != b->n_prefixes || !bytes_equal(a->name, b->name)) {
        return false;
    }
    for (size_t i = 0; i < a->n_prefixes; i++) {
        if (!bytes_equal(a->prefixes[i], b->prefixes[i])) {
            return false;
        }
    }
    return true;
}

static bool has_rule(const struct rules *r, const struct rule *rule)
{
    struct rule_list list =
        rule_index_find(&r->index, rule->is_for_all ? NULL : rule->hash);

    for (size_t i = 0; i < list.n; i++) {
        if (is_same_rule(rule, list.items[i])) {
            return true;
        }
    }
    return false;
}

static void put_rights(struct buf *b, unsigned rights, const char *separator)
{
    const char *before = "";

    for (size_t i = 0; i < ARRAY_LEN(right_names); i++) {
        if ((rights & 1u << i) != 0) {
            buf_printf(b, "%s%s", before, right_names[i]);
            before = separator;
        }
    }
}

void rule_explain_ignored(struct buf *b, const struct rule *r)
{
    put_rights(b, r->ignored_rights, ",");
    buf_append_str(
        b, " is ignored, because it gives access to all keys, and the line has "
           "a prefix: remove it, or move it to a line of its own");
    buf_append_str(b, r->is_for_all ? ": " : " with the same HASH: ");
    if (r->name.len > 0) {
        buf_append(b, r->name.data, r->name.len);
        buf_append_byte(b, ':');
    }
    buf_append_str(b, r->is_for_all ? "- " : "HASH ");
    put_rights(b, r->ignored_rights, ",");
}

void rule_explain_pattern(struct buf *b, const struct rule *r)
{
    size_t len = r->pattern.len - rule_prefix_has_star(r->pattern);
    bool has_star = memchr(r->pattern.data, '*', len) != NULL;

    buf_append_str(b, "the prefix ");
    text_put_quoted(b, r->pattern);
    buf_append_str(b, " is taken literally");
    buf_append_str(
        b, has_star ? ", because * is no wildcard here: write only the "
                      "beginning of the keys, such as /web/"
                    : ": write the beginning of the keys as plain text, with "
                      "blanks between prefixes. If the keys do begin like "
                      "this, put the prefix in quotes");
}

void rule_describe(struct buf *b, const struct rule *r)
{
    buf_append_str(b, r->is_for_all ? "everybody" : "token");
    if (r->name.len > 0) {
        buf_append_byte(b, ' ');
        text_put_quoted(b, r->name);
    }
    buf_append_str(b, r->rights == 0 ? " nothing" : " ");
    put_rights(b, r->rights, " ");
    for (size_t i = 0; i < r->n_prefixes; i++) {
        buf_append_byte(b, ' ');
        text_put_quoted(b, r->prefixes[i]);
    }
}

bool rules_log_difference(const struct logger *lg, const char *path,
                          const struct rules *r, const struct rules *other,
                          const char *what)
{
    bool differs = false;

    for (size_t i = 0; i < r->n; i++) {
        if (!has_rule(other, &r->items[i])) {
            struct buf b = {0};

            rule_describe(&b, &r->items[i]);
            log_info(lg, "%s: line %zu %s: %s", path, r->items[i].line, what,
                     buf_cstr(&b));
            buf_release(&b);
            differs = true;
        }
    }
    return differs;
}
