/* One request to a bucket: its signature [AWS Signature Version 4], its
 * repetitions, and the explanation of a refusal.
 *
 * A body is protected by its SHA-256 in the signature, and by Content-MD5,
 * which buckets with object lock require. The newer x-amz-checksum fields are
 * not sent, because many stores reject them. Redirects are not followed. */

#include <ctype.h>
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
#define QUOTE_MAX  140
#define WORD_MAX   36 /* a longer word of a server may be a token */

/* --- URLs, header fields and XML --- */

void s3_escape(struct buf *out, const char *before, const char *text,
               const char *kept)
{
    (void)buf_append_str(out, before);
    for (const uint8_t *c = (const uint8_t *)text; *c != '\0'; c++) {
        if ((*c < 128 && isalnum(*c)) || strchr("-._~", *c) != NULL ||
            strchr(kept, *c) != NULL) {
            (void)buf_append_byte(out, *c);
        } else {
            (void)buf_printf(out, "%%%02X", *c);
        }
    }
}

struct bytes s3_field(struct bytes lines, const char *name)
{
    while (lines.len > 0) {
        struct bytes line = text_cut(&lines, '\n');

        if (text_alike(text_cut(&line, ':'), name)) {
            return text_trim(line);
        }
    }
    return text_bytes("");
}

/* Remove everything up to the end of `text` from *v, if *v contains it. */
static bool skip_past(struct bytes *v, const char *text)
{
    size_t len = strlen(text);
    const uint8_t *at = v->len == 0 ? NULL : memmem(v->data, v->len, text, len);

    if (at != NULL) {
        *v = (struct bytes){at + len, v->len - (size_t)(at - v->data) - len};
    }
    return at != NULL;
}

struct bytes s3_xml_next(struct bytes *xml, const char *tag)
{
    char text[64];

    (void)snprintf(text, sizeof(text), "<%s>", tag);
    const uint8_t *begin = skip_past(xml, text) ? xml->data : NULL;

    (void)snprintf(text, sizeof(text), "</%s>", tag);
    return begin != NULL && skip_past(xml, text)
               ? (struct bytes){begin,
                                (size_t)(xml->data - begin) - strlen(text)}
               : (struct bytes){0};
}

char *s3_xml_text(struct bytes xml, const char *tag)
{
    static const char *const names[] = {"amp", "lt", "gt", "quot", "apos"};
    struct buf out = {0};

    for (struct bytes rest = s3_xml_next(&xml, tag); rest.len > 0;) {
        struct bytes plain = text_cut(&rest, '&');
        struct bytes entity = text_cut(&rest, ';');
        uint64_t c = 0;

        (void)buf_append(&out, plain.data, plain.len);
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            c = text_is(entity, names[i]) ? (uint64_t) "&<>\"'"[i] : c;
        }
        if (!(skip_past(&entity, "#x") && text_get_hex(entity, &c)) &&
            skip_past(&entity, "#")) {
            (void)text_get_u64(entity, UINT32_MAX, &c);
        }
        if (c > 0 && c <= 0x10ffff) {
            text_put_utf8(&out, (uint32_t)c);
        }
    }
    (void)buf_append_byte(&out, '\0');
    return (char *)buf_detach(&out, &(size_t){0});
}

/* --- explaining a refusal --- */

/* Append `before` and the element `tag` of a response as printable text. Leave
 * out what may be a secret, because some servers quote the request. */
static void put_quoted(const struct s3 *s, const char *before, const char *tag,
                       struct buf *out)
{
    char *text = s3_xml_text(buf_bytes(&s->x.answer), tag);
    const char *secrets[] = {s->keys.secret, s->keys.token};

    for (size_t i = 0; i < ARRAY_LEN(secrets); i++) {
        char *at = secrets[i] == NULL || secrets[i][0] == '\0'
                       ? NULL
                       : strstr(text, secrets[i]);

        *(at != NULL ? at : text + strlen(text)) = '\0';
    }
    size_t end = out->len + QUOTE_MAX;

    for (struct bytes rest = text_bytes(text); rest.len > 0 && out->len < end;
         before = " ") {
        struct bytes word = text_cut(&rest, ' ');

        (void)buf_append_str(out, before);
        text_put_shown(out, word.len > WORD_MAX ? text_bytes("...") : word);
    }
    xfree(text);
}

static int error_of_status(int status)
{
    bool is_late_error = status < 300;
    bool is_server_error = status >= 500 && status != 501;

    if (status == 401 || status == 403 || status == 405) {
        return -EACCES;
    }
    return is_late_error || is_server_error || status == 408 || status == 429
               ? -EAGAIN
               : -EIO;
}

/* Return the advice for a response without a known code, or NULL. */
static const char *advise_on_status(int status, const char *code)
{
    if (status == 413) {
        return "the upload is too large for a proxy in front of the store: "
               "raise its limit above 8 MiB (client_max_body_size in nginx)";
    }
    if (code[0] == '\0' && status != 416 && status < 500) {
        return "check AWS_ENDPOINT_URL and the proxy: this is not S3";
    }
    return NULL;
}

static int explain_refusal(const struct s3 *s, struct errmsg *em)
{
    static const struct {
        const char *code; /* a part of the code in the response */
        int rc;
        const char *advice;
    } known[] = {
        {"NoSuchKey", -ENOENT, NULL},
        {"NoSuchBucket", -ENOENT, "create the bucket, or correct its name"},
        {"NoSuchUpload", -EIO, "the store has discarded the upload"},
        {"InvalidObjectState", -EREMOTE,
         "the file is in cold storage: bring it back with `aws s3api "
         "restore-object`, and try again when that has finished"},
        {"PreconditionFailed", -EEXIST,
         "the file already exists: choose another name"},
        {"Skewed", -EACCES, "correct the clock of this machine"},
        {"Identity", -EACCES, "the role must trust the issuer of the token"},
        {"Token", ERR_REFUSED, "renew the credentials"},
        {"AccessKey", ERR_REFUSED, "correct the id of the access key"},
        {"Signature", -EACCES, "correct the secret key or AWS_REGION"},
        {"AccessDenied", -EACCES, "allow this request in the policy"},
        {"SlowDown", -EAGAIN, "the store limits the rate of requests"},
        {"RequestTimeout", -EAGAIN, NULL},
        {"BadDigest", -EAGAIN, NULL},
    };
    struct bytes xml = buf_bytes(&s->x.answer);
    char *code = s3_xml_text(xml, "Code");
    struct bytes region =
        s3_field(buf_bytes(&s->x.head), "x-amz-bucket-region");
    int status = s->x.status;
    int rc = error_of_status(status);
    const char *advice = advise_on_status(status, code);
    struct buf text = {0};

    for (size_t i = ARRAY_LEN(known); i-- > 0;) {
        if (strstr(code, known[i].code) != NULL) {
            rc = known[i].rc;
            advice = known[i].advice;
        }
    }
    (void)buf_printf(&text, "%s responds %d", s->x.to.host, status);
    put_quoted(s, " ", "Code", &text);
    if (advice == NULL || strcmp(code, "AccessDenied") == 0) {
        put_quoted(s, ", ", "Message", &text); /* it may name the policy */
    }
    region = region.len > 0 ? region : s3_xml_next(&xml, "Region");
    if (region.len > 0 && region.len <= WORD_MAX &&
        !text_is(region, s->region) && status < 403) {
        (void)buf_append_str(&text,
                             ": the region is wrong: set AWS_REGION to ");
        text_put_shown(&text, region);
    } else if (advice != NULL) {
        (void)buf_printf(&text, ": %s", advice);
    }
    errmsg_text(em, rc, "%s", buf_cstr(&text));
    buf_release(&text);
    xfree(code);
    return rc;
}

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
    return end == NULL || skip_past(&answer, end);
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
    return is_success(&s->x, end) ? 0 : explain_refusal(s, em);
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
