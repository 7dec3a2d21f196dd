/* Builds a request's target and header fields, and signs them [AWS Signature
 * Version 4].
 *
 * Amazon refuses a request if certain fields are present but not signed, while
 * most other stores accept it. To rule out that mistake, s3_compose makes both
 * the header and the signature from a single list of fields. The HTTP client
 * later adds a few more, such as Content-Length, but the official SDKs do not
 * sign those either. tests/foreign/buckets compares our requests with
 * theirs. */

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "src/base/alloc.h"
#include "src/objstore/s3_client.h"

#define HEX_SIZE (2 * SHA256_DIGEST_LENGTH + 1)
#define DAY_LEN  8 /* a timestamp begins with YYYYMMDD */

struct field {
    const char *name;  /* in lower case */
    const char *value; /* NULL or empty if the request does not have it */
};

static void print_sha256(struct bytes v, char out[HEX_SIZE])
{
    uint8_t hash[SHA256_DIGEST_LENGTH];

    s3_print_hex((struct bytes){SHA256(v.data, v.len, hash), sizeof(hash)},
                 out);
}

/* Sign `text`. The key is derived from our secret by signing each part of
 * `scope` in turn. */
static void print_signature(const struct s3 *s, const char *scope,
                            const char *text, char out[HEX_SIZE])
{
    AUTO_FREE char *secret = xasprintf("AWS4%s", s->keys.secret);
    struct bytes key = text_bytes(secret);
    uint8_t derived[SHA256_DIGEST_LENGTH];
    uint8_t hash[SHA256_DIGEST_LENGTH];

    for (struct bytes rest = text_bytes(scope); rest.len > 0;) {
        struct bytes part = text_cut(&rest, '/');

        (void)HMAC(EVP_sha256(), key.data, (int)key.len, part.data, part.len,
                   hash, nullptr);
        key = (struct bytes){memcpy(derived, hash, sizeof(hash)), sizeof(hash)};
    }
    (void)HMAC(EVP_sha256(), key.data, (int)key.len, (const uint8_t *)text,
               strlen(text), hash, nullptr);
    s3_print_hex((struct bytes){hash, sizeof(hash)}, out);
}

/* Sign the canonical request, and append the Authorization header. `names`
 * lists the signed header fields. */
static void put_authorization(const struct s3 *s, struct bytes canonical,
                              const char *names, const char *timestamp,
                              struct buf *out)
{
    char hash[HEX_SIZE];
    char signature[HEX_SIZE];

    print_sha256(canonical, hash);
    AUTO_FREE char *scope =
        xasprintf("%.*s/%s/s3/aws4_request", DAY_LEN, timestamp, s->region);
    AUTO_FREE char *text =
        xasprintf("AWS4-HMAC-SHA256\n%s\n%s\n%s", timestamp, scope, hash);

    print_signature(s, scope, text, signature);
    buf_printf(out,
               "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, "
               "SignedHeaders=%s, Signature=%s\r\n",
               s->keys.id, scope, names, signature);
}

static void put_path(const struct s3 *s, const char *name, struct buf *out)
{
    buf_append_str(out, s->bucket.path);
    if (name != nullptr) {
        s3_escape(out, "/", s->prefix, "/");
        s3_escape(out, "", name, "/");
    } else if (out->len == 0) {
        buf_append_byte(out, '/');
    }
}

void s3_compose(const struct s3 *s, const struct s3_request *r,
                struct buf *target, struct buf *header, struct s3_exchange *x)
{
    time_t now = (time_t)(s->system.now_s(s->system.ctx) + s->skew_s);
    char timestamp[32];
    char host[ADDR_URL_MAX];
    char body_hash[HEX_SIZE];
    struct buf canonical = {};
    struct buf names = {};
    struct tm tm;

    (void)strftime(timestamp, sizeof(timestamp), "%Y%m%dT%H%M%SZ",
                   gmtime_r(&now, &tm));
    addr_print_host(&s->bucket.addr, host);
    print_sha256(r->body, body_hash);
    const struct field fields[] = {
        {"content-md5", r->content_md5},
        {"host", host},
        {"if-none-match", r->keeps_existing ? "*" : nullptr},
        {"range", r->range},
        {"x-amz-content-sha256", body_hash},
        {"x-amz-date", timestamp},
        {"x-amz-security-token", s->keys.token},
    };

    put_path(s, r->name, target);
    buf_printf(&canonical, "%s\n%s\n%s\n", r->method, buf_cstr(target),
               r->query == nullptr ? "" : r->query);
    if (r->query != nullptr) {
        buf_printf(target, "?%s", r->query);
    }
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        const struct field *f = &fields[i];

        /* The signature requires the fields to be sorted by name. */
        ASSERT(i == 0 || strcmp(fields[i - 1].name, f->name) < 0);
        if (f->value == nullptr || f->value[0] == '\0') {
            continue;
        }
        buf_printf(&canonical, "%s:%s\n", f->name, f->value);
        buf_printf(&names, "%s%s", names.len > 0 ? ";" : "", f->name);
        if (f->value != host) { /* the HTTP client sends Host by itself */
            buf_printf(header, "%s: %s\r\n", f->name, f->value);
        }
    }
    buf_printf(&canonical, "\n%s\n%s", buf_cstr(&names), body_hash);
    put_authorization(s, buf_bytes(&canonical), buf_cstr(&names), timestamp,
                      header);
    buf_release(&canonical);
    buf_release(&names);

    x->to = s->bucket.addr;
    x->method = r->method;
    x->target = buf_cstr(target);
    x->fields = buf_cstr(header);
    x->body = r->body;
}
