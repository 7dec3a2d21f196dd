/* `raftexample check-downgrade` lists the keys that would cause trouble after a
 * downgrade to release 0.3 or 0.4 (docs/upgrade.md).
 *
 * Clients can percent-encode the same key in different ways, and those releases
 * don't find some keys under every encoding. If such a key is a lock, two
 * clients could both acquire it. */

#include <ctype.h>
#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/client/cluster_calls.h"
#include "src/client/json_field.h"

struct finder {
    bool (*is_found)(struct bytes key); /* whether the release finds the key */
    uint64_t n_lost;
};

/* Release 0.3 compares the URL with the stored name byte for byte. That is only
 * safe if the name has no character that a client might percent-encode. */
static bool is_found_by_3(struct bytes key)
{
    for (size_t i = 0; i < key.len; i++) {
        if (!isalnum(key.data[i]) && strchr("/._~-", key.data[i]) == NULL) {
            return false;
        }
    }
    return true;
}

/* Release 0.4 cannot find a key that a newer release stored with both a space
 * and a percent escape in its name. %2F and %3F don't count, because all
 * releases store them the same way. */
static bool is_found_by_4(struct bytes key)
{
    bool has_escape = false;

    for (size_t i = 0; i < key.len; i++) {
        has_escape |=
            key.data[i] == '%' &&
            (key.len - i < 3 || (memcmp(key.data + i, "%2F", 3) != 0 &&
                                 memcmp(key.data + i, "%3F", 3) != 0));
    }
    return !has_escape || memchr(key.data, ' ', key.len) == NULL;
}

/* Check one key from the list, and print it if the old release would not find
 * it. A key that is not valid UTF-8 arrives as key_base64. We always report
 * those, and print the whole line. */
static int check_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct finder *f = ctx;
    struct bytes key = json_field(line, "key");
    bool is_text = text_starts_with(key, "\"");

    (void)em;
    key = is_text ? (struct bytes){key.data + 1, key.len - 2} : line;
    if (!is_text || !f->is_found(key)) {
        f->n_lost++;
        (void)printf("%.*s\n", (int)min_size(key.len, 1000),
                     (const char *)key.data);
    }
    return 0;
}

int check_downgrade(const struct command_line *c, struct errmsg *em)
{
    const char *release = c->words[1];
    struct finder f = {.is_found = strcmp(release, "0.3") == 0 ? is_found_by_3
                                                               : is_found_by_4};
    struct http_call call = {.method = "GET",
                             .target = "/",
                             .fields = "Accept: application/x-ndjson\r\n",
                             .success = SUCCESS_LIST,
                             .on_line = check_line,
                             .ctx = &f};
    struct http_answer a;
    int rc;

    if (strcmp(release, "0.3") != 0 && strcmp(release, "0.4") != 0) {
        return errmsg_text(em, ERR_USAGE,
                           "%s: this command checks the keys for release 0.3 "
                           "or 0.4",
                           release);
    }
    rc = cluster_call(&c->to, &call, &a, em);
    http_answer_release(&a);
    if (rc == 0 && f.n_lost > 0) {
        rc = errmsg_text(em, ERR_REFUSED,
                         "release %s does not find all keys above (%" PRIu64
                         ") under all their URLs: before you downgrade, stop "
                         "the HTTP clients that use such names, save the "
                         "values with raftexample export, delete these keys, "
                         "and repeat this command",
                         release, f.n_lost);
    } else if (rc == 0) {
        (void)printf("release %s finds all keys\n", release);
    }
    return rc;
}
