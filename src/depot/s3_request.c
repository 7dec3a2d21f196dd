/* One request to a bucket: its signature [AWS Signature Version 4] and its
 * repetitions.
 *
 * A body is protected by its SHA-256 in the signature, and by Content-MD5,
 * which buckets with object lock require. The newer x-amz-checksum fields are
 * not sent, because many stores reject them. Redirects are not followed. */

#include <errno.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "src/base/alloc.h"
#include "src/depot/s3_client.h"

/* A request is repeated with doubling pauses, which add up to 4 s. */
#define TRIES          6
#define FIRST_PAUSE_MS 125u
#define TIMEOUTS_MAX   3 /* a server that stays silent gets fewer tries */

/* Within this file, -EAGAIN and ERR_TIMED_OUT are errors that may pass, and
 * ERR_REFUSED means that the keys are unknown or have expired. */

#define SKEW_MAX_S 120 /* stores accept signatures within 5 to 15 minutes */

/* --- sending a request once --- */

/* Return whether the response in `x` is a success. S3 sends some errors after
 * the status 200. Other servers accept a PUT without storing anything, or
 * answer a GET with a page of their own. `end` is as in struct s3_request. */
static bool is_success(const struct s3_exchange *x, const char *end)
{
    struct bytes head = buf_bytes(&x->head);
    struct bytes answer = buf_bytes(&x->answer);
    bool moves_content = strcmp(x->method, "PUT") == 0 ||
                         s3_field(text_bytes(x->fields), "range").len > 0;

    if (x->status / 100 != 2) {
        return false;
    }
    if (moves_content) {
        return s3_field(head, "etag").len > 0 ||
               s3_field(head, "content-range").len > 0;
    }
    return end == NULL || s3_skip_past(&answer, end);
}

int s3_transmit(struct s3 *s, struct s3_exchange x, struct errmsg *em)
{
    buf_release(&s->x.head);
    buf_release(&s->x.answer);
    x.head = s->x.head;
    x.answer = s->x.answer;
    x.needs_new_connection = s->needs_new_connection;
    s->x = x;
    int rc = s->system.exchange(s->system.ctx, &s->x, em);

    if (rc < 0) {
        s->x.status = 0;
    }
    if (rc == 0 || rc == ERR_STOPPED || rc == ERR_TIMED_OUT) {
        return rc;
    }
    return rc == ERR_REFUSED ? -EIO : -EAGAIN;
}

int s3_send(struct s3 *s, struct s3_exchange x, const char *end,
            struct errmsg *em)
{
    int rc = s3_transmit(s, x, em);

    if (rc < 0) {
        return rc;
    }
    return is_success(&s->x, end) ? 0 : s3_explain_refusal(s, em);
}

/* --- signing and repeating a request --- */

#define HEX_SIZE (2 * SHA256_DIGEST_LENGTH + 1)

static void print_hash(const uint8_t *hash, char out[HEX_SIZE])
{
    for (size_t i = 0; i < HEX_SIZE - 1; i++) {
        out[i] = "0123456789abcdef"[hash[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
    }
    out[HEX_SIZE - 1] = '\0';
}

/* Append the header fields of a request for `path`, with their signature. */
static void sign(const struct s3 *s, const struct s3_request *r,
                 const char *path, struct buf *out)
{
    time_t now = (time_t)(s->system.now_s(s->system.ctx) + s->skew_s);
    bool has_token = s->keys.token != NULL && s->keys.token[0] != '\0';
    const char *names =
        has_token ? "host;x-amz-content-sha256;x-amz-date;x-amz-security-token"
                  : "host;x-amz-content-sha256;x-amz-date";
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char hex[HEX_SIZE];
    char host[ADDR_URL_MAX];
    char date[32];
    struct tm tm;

    (void)strftime(date, sizeof(date), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
    addr_print_host(&s->bucket.addr, host);
    print_hash(SHA256(r->body.data, r->body.len, hash), hex);
    char *fields =
        xasprintf("x-amz-content-sha256:%s\nx-amz-date:%s\n%s%s%s", hex, date,
                  has_token ? "x-amz-security-token:" : "",
                  has_token ? s->keys.token : "", has_token ? "\n" : "");
    char *request =
        xasprintf("%s\n%s\n%s\nhost:%s\n%s\n%s\n%s", r->method, path,
                  r->query == NULL ? "" : r->query, host, fields, names, hex);
    char *scope = xasprintf("%.8s/%s/s3/aws4_request", date, s->region);

    print_hash(SHA256((uint8_t *)request, strlen(request), hash), hex);
    char *text = xasprintf("AWS4-HMAC-SHA256\n%s\n%s\n%s", date, scope, hex);
    char *secret = xasprintf("AWS4%s", s->keys.secret);
    const char *steps[] = {date, s->region, "s3", "aws4_request", text};
    struct bytes key = text_bytes(secret);

    date[8] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        uint8_t next[sizeof(hash)];

        (void)HMAC(EVP_sha256(), key.data, (int)key.len,
                   (const uint8_t *)steps[i], strlen(steps[i]), next, NULL);
        key = (struct bytes){memcpy(hash, next, sizeof(hash)), sizeof(hash)};
    }
    print_hash(hash, hex);
    for (struct bytes rest = text_bytes(fields); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        (void)buf_printf(out, "%.*s\r\n", (int)line.len, line.data);
    }
    (void)buf_printf(out,
                     "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, "
                     "SignedHeaders=%s, Signature=%s\r\n",
                     s->keys.id, scope, names, hex);
    xfree(fields);
    xfree(request);
    xfree(scope);
    xfree(text);
    xfree(secret);
}

/* Set the request of `x`. It borrows its texts from the two buffers. */
static void compose(const struct s3 *s, const struct s3_request *r,
                    struct buf *target, struct buf *fields,
                    struct s3_exchange *x)
{
    uint8_t md5[16];

    (void)buf_append_str(target, s->bucket.path);
    if (r->name != NULL) {
        s3_escape(target, "/", s->prefix, "/");
        s3_escape(target, "", r->name, "/");
    } else if (target->len == 0) {
        (void)buf_append_byte(target, '/');
    }
    sign(s, r, buf_cstr(target), fields);
    if (r->query != NULL) {
        (void)buf_printf(target, "?%s", r->query);
    }
    if (r->keeps_existing) {
        (void)buf_append_str(fields, "If-None-Match: *\r\n");
    }
    if (r->range != NULL) {
        (void)buf_printf(fields, "Range: %s\r\n", r->range);
    }
    if (strcmp(r->method, "PUT") == 0 &&
        EVP_Digest(r->body.data, r->body.len, md5, NULL, EVP_md5(), NULL)) {
        (void)buf_append_str(fields, "Content-MD5: ");
        text_put_base64(fields, (struct bytes){md5, sizeof(md5)});
        (void)buf_append_str(fields, "\r\n");
    }
    x->to = s->bucket.addr;
    x->method = r->method;
    x->target = buf_cstr(target);
    x->fields = buf_cstr(fields);
    x->body = r->body;
}

static int try_request(struct s3 *s, const struct s3_request *r,
                       struct errmsg *em)
{
    struct buf target = {0};
    struct buf fields = {0};
    struct s3_exchange x = {.status = 0};

    compose(s, r, &target, &fields, &x);
    int rc = s3_send(s, x, r->end, em);

    buf_release(&target);
    buf_release(&fields);
    return rc;
}

void s3_try_all(struct s3 *s, const struct s3_request *requests, size_t n,
                struct s3_exchange *out)
{
    struct buf targets[S3_PARALLEL_MAX] = {{0}};
    struct buf fields[S3_PARALLEL_MAX] = {{0}};

    ASSERT(n <= S3_PARALLEL_MAX);
    if (s3_find_keys(s, NULL) < 0) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        compose(s, &requests[i], &targets[i], &fields[i], &out[i]);
    }
    s->system.exchange_all(s->system.ctx, out, n);
    for (size_t i = 0; i < n; i++) {
        if (!is_success(&out[i], requests[i].end)) {
            out[i].status = 0;
        }
        buf_release(&targets[i]);
        buf_release(&fields[i]);
    }
}

/* Sign with the time of the server from now on, if that differs. Returns
 * whether it does. */
static bool adopt_clock(struct s3 *s)
{
    struct bytes date = s3_field(buf_bytes(&s->x.head), "date");
    char text[32];
    struct tm tm = {0};

    (void)snprintf(text, sizeof(text), "%.*s", (int)date.len, date.data);
    if (strptime(text, "%a, %d %b %Y %H:%M:%S", &tm) == NULL) {
        return false;
    }
    int64_t skew_s = (int64_t)timegm(&tm) - s->system.now_s(s->system.ctx);
    bool differs = llabs(skew_s - s->skew_s) > SKEW_MAX_S;

    s->skew_s = differs ? skew_s : s->skew_s;
    return differs;
}

int s3_call(struct s3 *s, struct s3_request r, struct errmsg *em)
{
    unsigned n_timeouts = 0;
    bool has_renewed = false;
    int rc;

    for (unsigned i = 1;; i++) {
        s->x.status = 0;
        if (depot_check(&s->depot, em) < 0) {
            return ERR_STOPPED;
        }
        rc = s3_find_keys(s, em);
        rc = rc < 0 ? rc : try_request(s, &r, em);
        if (s->x.status >= 400 && s->x.status <= 403 && adopt_clock(s)) {
            rc = -EAGAIN;
        } else if (rc == ERR_REFUSED && s->renew_at != 0 && !has_renewed) {
            s->renew_at = 0;
            has_renewed = true;
            rc = -EAGAIN;
        } else if (rc == ERR_TIMED_OUT) {
            n_timeouts++;
            rc = -EAGAIN;
        }
        s->needs_new_connection = rc == -EAGAIN;
        if (rc != -EAGAIN || i == TRIES || n_timeouts == TIMEOUTS_MAX) {
            break;
        }
        s->system.sleep_ms(s->system.ctx, FIRST_PAUSE_MS << (i - 1));
    }
    rc = rc == ERR_REFUSED ? -EACCES : rc == -EAGAIN ? -EIO : rc;
    return rc == 0
               ? 0
               : errmsg_prefix(em, rc, "%s %s/%s",
                               r.name == NULL ? "LIST" : r.method,
                               s->depot.location, r.name == NULL ? "" : r.name);
}
