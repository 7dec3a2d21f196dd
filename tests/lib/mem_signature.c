/* Authenticates requests to the mock bucket (see mem_signature.h). */

/* OpenSSL comes first, because its headers use words that ours forbid. */
#include <ctype.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "tests/lib/mem_signature.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

#define PARAMETERS_MAX 16

/* --- encodings --- */

void mem_put_md5(struct buf *out, struct bytes v)
{
    uint8_t md5[16];
    int is_done = EVP_Digest(v.data, v.len, md5, NULL, EVP_md5(), NULL);

    ASSERT(is_done);
    buf_append(out, md5, sizeof(md5));
}

void mem_put_hex(struct buf *out, struct bytes v)
{
    static const uint8_t digits[] = "0123456789abcdef";

    for (size_t i = 0; i < v.len; i++) {
        buf_append_byte(out, digits[v.data[i] / 16]);
        buf_append_byte(out, digits[v.data[i] % 16]);
    }
}

static void put_sha256(struct buf *out, struct bytes v)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];

    mem_put_hex(out, (struct bytes){SHA256(v.data, v.len, hash), sizeof(hash)});
}

char *mem_unescape(struct bytes v)
{
    char *out = xcalloc(v.len + 1, 1);
    uint64_t c;

    for (size_t i = 0, n = 0; i < v.len; i++) {
        c = v.data[i] == '+' ? ' ' : v.data[i];
        if (c == '%') {
            bool is_valid = text_get_hex((struct bytes){v.data + i + 1, 2}, &c);

            ASSERT(is_valid);
            i += 2;
        }
        out[n++] = (char)c;
    }
    return out;
}

void mem_put_escaped(struct buf *out, const char *text, const char *kept)
{
    for (; *text != '\0'; text++) {
        uint8_t c = (uint8_t)*text;

        if ((c < 128 && isalnum(c)) || strchr("-._~", c) != NULL ||
            strchr(kept, c) != NULL) {
            buf_append_byte(out, c);
        } else {
            buf_printf(out, "%%%02X", c);
        }
    }
}

/* --- the canonical request --- */

struct bytes mem_request_field(const struct s3_exchange *x, const char *name)
{
    for (struct bytes lines = text_bytes(x->fields); lines.len > 0;) {
        struct bytes line = text_cut(&lines, '\n');

        if (text_alike(text_cut(&line, ':'), name)) {
            return text_trim(text_cut(&line, '\r'));
        }
    }
    return text_bytes("");
}

/* Return a parameter of the field Authorization, such as "Signature=". */
static struct bytes authorization(const struct s3_exchange *x, const char *name)
{
    const char *at = strstr(x->fields, name);

    at = at == NULL ? "" : at + strlen(name);
    return (struct bytes){(const uint8_t *)at, strcspn(at, ",\r")};
}

/* Amazon decodes the target and encodes it again in its own way. A client that
 * escapes differently therefore gets another signature. */
static void put_normalized(struct buf *out, struct bytes v, const char *kept)
{
    char *plain = mem_unescape(v);

    mem_put_escaped(out, plain, kept);
    xfree(plain);
}

static int compare_parameters(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void put_sorted_query(struct buf *out, struct bytes query)
{
    char *parameters[PARAMETERS_MAX];
    size_t n = 0;

    while (query.len > 0) {
        struct bytes one = text_cut(&query, '&');

        ASSERT(n < PARAMETERS_MAX);
        parameters[n++] = xasprintf("%.*s", (int)one.len, one.data);
    }
    qsort(parameters, n, sizeof(*parameters), compare_parameters);
    for (size_t i = 0; i < n; i++) {
        struct bytes value = text_bytes(parameters[i]);

        buf_append_str(out, i > 0 ? "&" : "");
        put_normalized(out, text_cut(&value, '='), "");
        buf_append_byte(out, '=');
        put_normalized(out, value, "");
        xfree(parameters[i]);
    }
}

static void put_canonical_request(struct buf *out, const struct s3_exchange *x)
{
    struct bytes names = authorization(x, "SignedHeaders=");
    struct bytes query = text_bytes(x->target);
    struct bytes hash = mem_request_field(x, "x-amz-content-sha256");
    char host[ADDR_URL_MAX];

    addr_print_host(&x->to, host);
    buf_printf(out, "%s\n", x->method);
    put_normalized(out, text_cut(&query, '?'), "/");
    buf_append_byte(out, '\n');
    put_sorted_query(out, query);
    buf_append_byte(out, '\n');
    for (struct bytes rest = names; rest.len > 0;) {
        struct bytes one = text_cut(&rest, ';');
        char *name = xasprintf("%.*s", (int)one.len, one.data);
        struct bytes value = text_is(one, "host") ? text_bytes(host)
                                                  : mem_request_field(x, name);

        buf_printf(out, "%s:%.*s\n", name, (int)value.len, value.data);
        xfree(name);
    }
    buf_printf(out, "\n%.*s\n%.*s", (int)names.len, names.data, (int)hash.len,
               hash.data);
}

/* --- the checks --- */

/* `out` may be the same as key.data. */
static void sign(struct bytes key, struct bytes text,
                 uint8_t out[SHA256_DIGEST_LENGTH])
{
    uint8_t hash[SHA256_DIGEST_LENGTH];

    (void)HMAC(EVP_sha256(), key.data, (int)key.len, text.data, text.len, hash,
               NULL);
    memcpy(out, hash, sizeof(hash));
}

static void derive_key(struct mem_signing_key *key, struct bytes scope)
{
    (void)snprintf(key->scope, sizeof(key->scope), "%.*s", (int)scope.len,
                   scope.data);
    sign(text_bytes("AWS4SECRET"), text_cut(&scope, '/'), key->bytes);
    while (scope.len > 0) {
        sign((struct bytes){key->bytes, sizeof(key->bytes)},
             text_cut(&scope, '/'), key->bytes);
    }
}

static bool has_right_signature(const struct s3_exchange *x,
                                struct mem_signing_key *key)
{
    struct bytes date = mem_request_field(x, "x-amz-date");
    struct bytes scope = authorization(x, "Credential=");
    uint8_t signature[SHA256_DIGEST_LENGTH];
    struct buf request = {0};
    struct buf text = {0};

    (void)text_cut(&scope, '/'); /* the id of the key */
    if (!text_is(scope, key->scope)) {
        derive_key(key, scope);
    }
    put_canonical_request(&request, x);
    buf_printf(&text, "AWS4-HMAC-SHA256\n%.*s\n%.*s\n", (int)date.len,
               date.data, (int)scope.len, scope.data);
    put_sha256(&text, buf_bytes(&request));
    sign((struct bytes){key->bytes, sizeof(key->bytes)}, buf_bytes(&text),
         signature);
    buf_reset(&text);
    mem_put_hex(&text, (struct bytes){signature, sizeof(signature)});
    bool is_right =
        bytes_equal(buf_bytes(&text), authorization(x, "Signature="));

    buf_release(&request);
    buf_release(&text);
    return is_right;
}

static bool is_signed(const struct s3_exchange *x, struct bytes name)
{
    for (struct bytes rest = authorization(x, "SignedHeaders=");
         rest.len > 0;) {
        struct bytes one = text_cut(&rest, ';');

        if (one.len == name.len &&
            strncasecmp((const char *)one.data, (const char *)name.data,
                        name.len) == 0) {
            return true;
        }
    }
    return false;
}

/* Amazon insists on Host, Content-MD5, Content-Type and all x-amz fields. We
 * insist on every field, because its SDKs sign the others too. */
static bool signs_all_fields(const struct s3_exchange *x)
{
    for (struct bytes lines = text_bytes(x->fields); lines.len > 0;) {
        struct bytes line = text_cut(&lines, '\n');
        struct bytes name = text_cut(&line, ':');

        if (!text_alike(name, "authorization") && !is_signed(x, name)) {
            return false;
        }
    }
    return is_signed(x, text_bytes("host"));
}

static bool has_right_sha256(const struct s3_exchange *x)
{
    struct buf hash = {0};

    put_sha256(&hash, x->body);
    bool is_right = bytes_equal(buf_bytes(&hash),
                                mem_request_field(x, "x-amz-content-sha256"));

    buf_release(&hash);
    return is_right;
}

static bool has_right_md5(const struct s3_exchange *x)
{
    struct buf md5 = {0};
    struct buf base64 = {0};

    mem_put_md5(&md5, x->body);
    text_put_base64(&base64, buf_bytes(&md5));
    bool is_right =
        bytes_equal(buf_bytes(&base64), mem_request_field(x, "content-md5"));

    buf_release(&md5);
    buf_release(&base64);
    return is_right;
}

struct mem_refusal mem_signature_check(const struct s3_exchange *x,
                                       struct mem_signing_key *key)
{
    if (!signs_all_fields(x)) {
        return (struct mem_refusal){403, "AccessDenied"};
    }
    if (!has_right_signature(x, key)) {
        return (struct mem_refusal){403, "SignatureDoesNotMatch"};
    }
    if (!has_right_sha256(x)) {
        return (struct mem_refusal){400, "XAmzContentSHA256Mismatch"};
    }
    if (mem_request_field(x, "content-md5").len > 0 && !has_right_md5(x)) {
        return (struct mem_refusal){400, "BadDigest"};
    }
    return (struct mem_refusal){200, NULL};
}
