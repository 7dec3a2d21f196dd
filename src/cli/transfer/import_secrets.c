/* See import_secrets.h. */

#include "src/cli/transfer/import_secrets.h"

#include <ctype.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/client/http_exchange.h"
#include "src/client/login_file.h"
#include "src/modules/tls/secret.h"
#include "src/os/vfs.h"

/* A secret's file is tiny. A larger file with such lines is a list of hashes.
 */
constexpr size_t SECRET_FILE_MAX = 4 * KiB;

/* The CA of a secret is called "raftexample", followed by eight hex digits. */
static bool is_our_ca(struct bytes name)
{
    uint64_t number;

    return text_is(text_cut(&name, ' '), "raftexample") && name.len == 8 &&
           text_get_hex(name, &number);
}

/* The key of some other server is ordinary configuration, so we also require
 * the CA of a secret. */
static bool is_login(struct bytes text)
{
    constexpr char label[] = "PRIVATE KEY-----";
    struct pem_summary pem;
    struct buf lines = {};
    bool has_our_ca = false;

    if (text.len == 0 ||
        memmem(text.data, text.len, label, strlen(label)) == nullptr) {
        return false;
    }
    /* It may be indented, for example inside a file of YAML. */
    while (text.len > 0) {
        struct bytes line = text_trim(text_cut(&text, '\n'));

        buf_append(&lines, line.data, line.len);
        buf_append_byte(&lines, '\n');
    }
    pem_summarize(buf_bytes(&lines), &pem);
    buf_release(&lines);
    for (struct bytes rest = buf_bytes(&pem.ca_names); rest.len > 0;) {
        has_our_ca |= is_our_ca(text_cut(&rest, '\n'));
    }
    bool is_whole = has_our_ca && pem.has_key;

    pem_summary_release(&pem);
    return is_whole;
}

static bool file_has_ca(const char *path, const char *ca)
{
    struct pem_summary pem;
    uint8_t *data;
    size_t len;

    if (vfs_read_file(vfs_posix(), path, MiB, &data, &len, nullptr) < 0) {
        return false;
    }
    pem_summarize((struct bytes){data, len}, &pem);
    bool has_ca = pem_summary_has_ca(&pem, ca);

    pem_summary_release(&pem);
    xfree(data);
    return has_ca;
}

static bool secret_has_ca(const char *path, const char *ca)
{
    struct secret *s = nullptr;
    bool has_ca = false;

    if (secret_load(path, &s, nullptr) == 0) {
        for (size_t i = 0; secret_ca_name(s, i) != nullptr; i++) {
            has_ca |= strcmp(secret_ca_name(s, i), ca) == 0;
        }
    }
    secret_free(s);
    return has_ca;
}

/* Return whether we would accept a member whose certificate is from `ca`. */
static bool trusts(const struct endpoint *to, const char *ca)
{
    return (to->login_file != nullptr &&
            pem_summary_has_ca(&to->login_file->pem, ca)) ||
           (to->tls.secret != nullptr && secret_has_ca(to->tls.secret, ca)) ||
           (to->tls.ca != nullptr && file_has_ca(to->tls.ca, ca));
}

/* Remove the hex digits at the start of *text and the byte after them, and
 * return these digits. So we also find a secret in a line such as SECRET=... */
static struct bytes take_hex_digits(struct bytes *text)
{
    struct bytes word = {text->data, 0};

    while (word.len < text->len && isxdigit(text->data[word.len])) {
        word.len++;
    }
    size_t n = min_size(word.len + 1, text->len);

    *text = (struct bytes){text->data + n, text->len - n};
    return word;
}

/* A secret is 64 hex digits, just like a checksum or an application's own key.
 * We can tell that it is the cluster's by the CA that it stands for. For other
 * clusters, we have only the usual ending of the name. */
static bool is_secret(struct bytes name, struct bytes text,
                      const struct endpoint *to)
{
    const uint8_t *dot = text_find_last(name, '.');
    bool is_named =
        dot != nullptr &&
        text_is((struct bytes){dot, (size_t)(name.data + name.len - dot)},
                ".secret");
    bool is_found = false;

    while (text.len > 0 && !is_found) {
        struct bytes word = take_hex_digits(&text);
        struct secret *s = nullptr;

        is_found = word.len == (size_t)2 * SECRET_BYTES &&
                   secret_parse("", word, &s, nullptr) == 0 &&
                   (is_named || trusts(to, secret_ca_name(s, 0)));
        secret_free(s);
    }
    return is_found;
}

const char *import_secrets_problem(const struct import_entry *e,
                                   const struct endpoint *to)
{
    if (e->content.len <= SECRET_FILE_MAX &&
        is_secret(e->name, e->content, to)) {
        return "it is the secret of a cluster, with which every reader would "
               "have all rights";
    }
    return is_login(e->content)
               ? "it is a login file, with which every reader could log in"
               : nullptr;
}
