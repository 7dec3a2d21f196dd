/* See import_secrets.h.
 *
 * We must find whatever a command would accept as a login file or a secret. So
 * we pass the content through the same functions as their readers do:
 * text_file_decode, and then pem_summarize or the derivation of the CA. We also
 * undo the usual ways to embed such a file in another one. */

#include "src/cli/transfer/import_secrets.h"

#include <ctype.h>
#include <sys/stat.h>

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/client/http_exchange.h"
#include "src/client/login_file.h"
#include "src/modules/tls/secret.h"
#include "src/modules/tls/tls.h"
#include "src/server/text_file.h"

/* No credential is shorter than a secret. */
constexpr size_t SECRET_DIGITS = (size_t)2 * SECRET_BYTES;

/* --- the CAs of the cluster --- */

/* The connection has already read the file. If it is a pipe, a second read
 * could wait for ever. */
static void add_cas_of_file(struct import_secrets *s, const char *path)
{
    AUTO(pem_summary_release) struct pem_summary pem = {};
    AUTO_BUF text = {};
    struct stat st;

    if (stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
        text_file_read(path, MiB, &text, nullptr) >= 0) {
        pem_summarize(buf_bytes(&text), &pem);
        buf_append(&s->ca_names, pem.ca_names.data, pem.ca_names.len);
    }
}

void import_secrets_init(struct import_secrets *s, const struct endpoint *to)
{
    const struct secret *secret = tls_secret(*to->loaded);

    *s = (struct import_secrets){};
    if (to->login_file != nullptr) {
        add_cas_of_file(s, to->login_file->path);
    }
    if (to->tls.ca != nullptr) {
        add_cas_of_file(s, to->tls.ca);
    }
    for (size_t i = 0; secret_line_id(secret, i) != 0; i++) {
        buf_printf(&s->ca_names, "%s\n", secret_ca_name(secret, i));
    }
}

void import_secrets_release(struct import_secrets *s)
{
    buf_release(&s->ca_names);
}

static bool trusts(const struct import_secrets *s, struct bytes ca)
{
    for (struct bytes rest = buf_bytes(&s->ca_names); rest.len > 0;) {
        if (bytes_equal(text_cut(&rest, '\n'), ca)) {
            return true;
        }
    }
    return false;
}

/* --- credentials in plain text --- */

static int is_base64(int c)
{
    return isalnum(c) || c == '+' || c == '/' || c == '\n';
}

/* Remove the bytes before the next five dashes from *text, and return them. We
 * also remove these dashes, and any that follow. */
static struct bytes take_until_dashes(struct bytes *text)
{
    const uint8_t *end = text->data + text->len;
    const uint8_t *at = memmem(text->data, text->len, "-----", 5);
    struct bytes before = *text;

    at = at == nullptr ? end : at;
    before.len = (size_t)(at - before.data);
    while (at < end && *at == '-') {
        at++;
    }
    *text = (struct bytes){at, (size_t)(end - at)};
    return before;
}

/* Append the digits of a PEM block as one line. We leave out escapes such as
 * \n, and whatever else cannot be base64. */
static void put_pem_digits(struct buf *out, struct bytes body)
{
    for (size_t i = 0; i < body.len; i++) {
        uint8_t c = body.data[i];
        bool is_escape = i > 0 && body.data[i - 1] == '\\' && c != '/';

        if ((is_base64(c) || c == '=') && c != '\n' && !is_escape) {
            buf_append_byte(out, c);
        }
    }
}

/* Append the PEM blocks in `text` in their usual form. In a string of JSON or
 * in a comment, OpenSSL does not find them, but a person does. */
static void put_pem_blocks(struct buf *out, struct bytes text)
{
    constexpr char begin[] = "BEGIN ";

    while (text.len > 0) {
        struct bytes line = take_until_dashes(&text);

        if (text_starts_with(line, begin)) {
            int len = (int)(line.len - strlen(begin));
            const char *label = (const char *)line.data + strlen(begin);

            buf_printf(out, "-----BEGIN %.*s-----\n", len, label);
            put_pem_digits(out, take_until_dashes(&text));
            buf_printf(out, "\n-----END %.*s-----\n", len, label);
        }
    }
}

/* The key of some other server is ordinary configuration. So we also require a
 * certificate from a secret, or the CA that the operator has given the cluster.
 */
static bool has_login(const struct import_secrets *s, struct bytes text)
{
    constexpr char label[] = "PRIVATE KEY";
    AUTO(pem_summary_release) struct pem_summary pem = {};
    AUTO_BUF blocks = {};
    bool has_our_ca = false;

    if (memmem(text.data, text.len, label, strlen(label)) == nullptr) {
        return false;
    }
    put_pem_blocks(&blocks, text);
    pem_summarize(buf_bytes(&blocks), &pem);
    for (struct bytes rest = buf_bytes(&pem.ca_names); rest.len > 0;) {
        has_our_ca |= trusts(s, text_cut(&rest, '\n'));
    }
    return pem.has_key && (pem.is_from_secret || has_our_ca);
}

/* Remove the bytes of one kind from the start of *text, and return them. We
 * also remove the byte that ends them. */
static struct bytes take_run(struct bytes *text, int (*is_of_kind)(int))
{
    struct bytes run = {text->data, 0};

    while (run.len < text->len && is_of_kind(text->data[run.len])) {
        run.len++;
    }
    size_t n = min_size(run.len + 1, text->len);

    *text = (struct bytes){text->data + n, text->len - n};
    return run;
}

static bool is_named_secret(struct bytes name)
{
    const uint8_t *dot = text_find_last(name, '.');

    return dot != nullptr &&
           text_is((struct bytes){dot, (size_t)(name.data + name.len - dot)},
                   ".secret");
}

/* A secret is 64 hex digits, just like a checksum or an application's own key.
 * We can tell that it is the cluster's by the CA that it stands for. For other
 * clusters, we have only the usual ending of the name. We try each run of
 * digits, so that we also find a line such as SECRET=... */
static enum credential find_secret(const struct import_secrets *s,
                                   struct bytes name, struct bytes text)
{
    bool has_digits = false;

    while (text.len > 0) {
        struct bytes run = take_run(&text, isxdigit);

        if (run.len != SECRET_DIGITS) {
            continue;
        }
        has_digits = true;
        if (s->ca_names.len > 0 &&
            trusts(s, text_bytes(secret_name_of(secret_id_of(run)).text))) {
            return CREDENTIAL_LIVE_SECRET;
        }
    }
    return has_digits && is_named_secret(name) ? CREDENTIAL_OTHER_SECRET
                                               : CREDENTIAL_NONE;
}

/* --- encodings --- */

/* Our readers refuse text with zero bytes. But it may be UTF-16 without a byte
 * order mark, or a tar file, from which others easily get a credential. */
static void decode_text(struct buf *text)
{
    while (text_file_decode("", text, nullptr) < 0) {
        size_t len = 0;

        for (size_t i = 0; i < text->len; i++) {
            text->data[len] = text->data[i];
            len += text->data[i] != '\0';
        }
        text->len = len;
    }
}

/* Decode a run of base64. Without padding, the run can go on into the first
 * word of the next line, and so end in a digit that makes no byte. */
static bool decode_base64(struct buf *out, struct bytes run)
{
    AUTO_BUF digits = {};

    while (run.len > 0) {
        struct bytes line = text_cut(&run, '\n');

        buf_append(&digits, line.data, line.len);
    }
    digits.len -= digits.len % 4 == 1;
    return text_get_base64(out, buf_bytes(&digits));
}

static enum credential worse_of(enum credential a, enum credential b)
{
    return a > b ? a : b;
}

enum credential import_secrets_find(const struct import_secrets *s,
                                    struct bytes name, struct bytes content)
{
    AUTO_BUF text = {};

    if (content.len < SECRET_DIGITS) {
        return CREDENTIAL_NONE;
    }
    buf_append(&text, content.data, content.len);
    decode_text(&text);
    struct bytes rest = buf_bytes(&text);
    enum credential found =
        has_login(s, rest) ? CREDENTIAL_LOGIN_FILE : CREDENTIAL_NONE;

    found = worse_of(found, find_secret(s, name, rest));
    /* Kubernetes' manifests and many pipelines keep files in base64. */
    while (rest.len > 0) {
        struct bytes run = take_run(&rest, is_base64);
        AUTO_BUF decoded = {};

        if (run.len > SECRET_DIGITS && decode_base64(&decoded, run)) {
            found = worse_of(found,
                             import_secrets_find(s, name, buf_bytes(&decoded)));
        }
    }
    return found;
}

const char *import_secrets_reason(enum credential c)
{
    switch (c) {
    case CREDENTIAL_NONE:
        return nullptr;
    case CREDENTIAL_LOGIN_FILE:
        return "it is a login file, with which every reader could log in";
    case CREDENTIAL_OTHER_SECRET:
        return "it is the secret of a cluster, in which every reader would "
               "have all rights";
    case CREDENTIAL_LIVE_SECRET:
        return "it is the secret of this cluster, with which every reader "
               "would have all rights";
    }
    UNREACHABLE();
}
