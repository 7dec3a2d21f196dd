/* A bucket in memory. See mem_bucket.h. */

#include "tests/lib/mem_bucket.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/os/time_text.h"

/* --- objects --- */

void mem_bucket_init(struct mem_bucket *b)
{
    *b = (struct mem_bucket){.now_s = 1800000000,
                             .page_size = 1000,
                             .region = "us-east-1",
                             .key_id = "KEY"};
}

static void remove_at(struct mem_objects *all, struct mem_object *o)
{
    xfree(o->key);
    buf_release(&o->content);
    memmove(o, o + 1, (size_t)(all->items + --all->n - o) * sizeof(*o));
}

static struct mem_object *insert_at(struct mem_objects *all, size_t i,
                                    const char *key)
{
    all->items = xgrow(all->items, &all->cap, all->n + 1, sizeof(*all->items));
    memmove(all->items + i + 1, all->items + i,
            (all->n++ - i) * sizeof(*all->items));
    all->items[i] = (struct mem_object){.key = xstrdup(key)};
    buf_init(&all->items[i].content, BUF_UNLIMITED);
    return &all->items[i];
}

static void release_all(struct mem_objects *all)
{
    while (all->n > 0) {
        remove_at(all, &all->items[all->n - 1]);
    }
    xfree(all->items);
}

void mem_bucket_release(struct mem_bucket *b)
{
    release_all(&b->objects);
    release_all(&b->uploads);
}

/* Return the index of the first object that is not before `key`. */
static size_t lower_bound(const struct mem_bucket *b, const char *key)
{
    size_t lo = 0;

    for (size_t hi = b->objects.n; lo < hi;) {
        size_t mid = lo + (hi - lo) / 2;

        if (strcmp(b->objects.items[mid].key, key) < 0) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo;
}

struct mem_object *mem_bucket_find(struct mem_bucket *b, const char *key)
{
    size_t i = lower_bound(b, key);

    return i < b->objects.n && strcmp(b->objects.items[i].key, key) == 0
               ? &b->objects.items[i]
               : NULL;
}

void mem_bucket_put(struct mem_bucket *b, const char *key, struct bytes content)
{
    struct mem_object *o = mem_bucket_find(b, key);

    b->n_changed += o != NULL && !bytes_equal(buf_bytes(&o->content), content);
    o = o != NULL ? o : insert_at(&b->objects, lower_bound(b, key), key);
    o->written_s = b->now_s;
    buf_reset(&o->content);
    (void)buf_append(&o->content, content.data, content.len);
}

void mem_bucket_remove(struct mem_bucket *b, const char *key)
{
    struct mem_object *o = mem_bucket_find(b, key);

    if (o != NULL) {
        remove_at(&b->objects, o);
    }
}

/* --- requests --- */

/* Return `v` without percent escapes, owned by the caller. */
static char *unescape(struct bytes v)
{
    char *out = xcalloc(v.len + 1, 1);
    uint64_t c;

    for (size_t i = 0, n = 0; i < v.len; i++) {
        c = v.data[i];
        if (c == '%') {
            bool is_valid = text_get_hex((struct bytes){v.data + i + 1, 2}, &c);

            ASSERT(is_valid);
            i += 2;
        }
        out[n++] = (char)c;
    }
    return out;
}

/* Return a parameter of a query, or NULL. Owned by the caller. */
static char *parameter(struct bytes query, const char *name)
{
    while (query.len > 0) {
        struct bytes value = text_cut(&query, '&');

        if (text_is(text_cut(&value, '='), name)) {
            return unescape(value);
        }
    }
    return NULL;
}

/* Return a number in a query, or 0. */
static uint64_t number(struct bytes query, const char *name)
{
    char *text = parameter(query, name);
    uint64_t n = text == NULL ? 0 : strtoull(text, NULL, 10);

    xfree(text);
    return n;
}

/* Return the rest of the line of the request's head after `begin`. */
static struct bytes after(const struct s3_exchange *x, const char *begin)
{
    const char *at = strstr(x->fields, begin);
    struct bytes rest = text_bytes(at == NULL ? "" : at + strlen(begin));

    return text_cut(&rest, '\r');
}

static void put_element(struct buf *out, const char *tag, const char *text)
{
    (void)buf_printf(out, "<%s>", tag);
    for (; *text != '\0'; text++) {
        (void)(strchr("&<>\"", *text) != NULL
                   ? buf_printf(out, "&#%d;", *text)
                   : buf_append_byte(out, (uint8_t)*text));
    }
    (void)buf_printf(out, "</%s>", tag);
}

/* Respond with an error. Returns true. */
static bool refuse(struct s3_exchange *x, int status, const char *code)
{
    x->status = status;
    (void)buf_printf(&x->answer, "<Error><Code>%s</Code></Error>", code);
    return true;
}

static bool refuse_signer(struct mem_bucket *b, struct s3_exchange *x)
{
    struct bytes scope = after(x, "Credential=");
    struct bytes date = after(x, "x-amz-date:");
    struct tm tm = {0};

    if (!text_is(text_cut(&scope, '/'), b->key_id)) {
        return refuse(x, 403, "InvalidAccessKeyId");
    }
    if (!text_is(after(x, "x-amz-security-token:"),
                 b->token == NULL ? "" : b->token)) {
        return refuse(x, 400, "ExpiredToken");
    }
    (void)text_cut(&scope, '/');
    if (!text_is(text_cut(&scope, '/'), b->region)) {
        (void)buf_printf(&x->head, "x-amz-bucket-region: %s\n", b->region);
        return refuse(x, 301, "PermanentRedirect");
    }
    (void)strptime((const char *)date.data, "%Y%m%dT%H%M%S", &tm);
    if (llabs(timegm(&tm) - b->now_s) > 900) {
        return refuse(x, 403, "RequestTimeTooSkewed");
    }
    if (after(x, "x-amz-checksum").len + after(x, "x-amz-trailer").len > 0) {
        return refuse(x, 501, "NotImplemented");
    }
    return b->is_missing && refuse(x, 404, "NoSuchBucket");
}

static void log_in(struct mem_bucket *b, struct s3_exchange *x)
{
    char *token = parameter(x->body, "WebIdentityToken");

    b->n_logins++;
    if (b->web_token == NULL || strcmp(token, b->web_token) != 0) {
        refuse(x, 400, "InvalidIdentityToken");
    } else {
        (void)buf_printf(
            &x->answer,
            "<Credentials><AccessKeyId>%s</"
            "AccessKeyId><SecretAccessKey>SECRET</"
            "SecretAccessKey><SessionToken>%s</SessionToken></Credentials>",
            b->key_id, b->token);
    }
    xfree(token);
}

/* Respond as the agent of EKS Pod Identity does. */
static void serve_keys(struct mem_bucket *b, struct s3_exchange *x)
{
    char expiry[TIME_TEXT_SIZE];

    ASSERT(x->avoids_proxy);
    b->n_logins++;
    if (!text_is(after(x, "Authorization: "), b->web_token)) {
        x->status = 400;
        return;
    }
    time_text_print(b->now_s + 600, expiry);
    (void)buf_printf(&x->answer,
                     "{\"AccessKeyId\":\"%s\",\"SecretAccessKey\":\"SECRET\","
                     "\"Token\":\"%s\",\"Expiration\":\"%s\"}",
                     b->key_id, b->token, expiry);
}

/* List the folder that is the first `len` bytes of `key`. Returns the index of
 * the first object after that folder. */
static size_t list_folder(const struct mem_bucket *b, struct s3_exchange *x,
                          const char *key, size_t len)
{
    char *folder = xasprintf("%.*s/", (int)len, key);

    (void)buf_append_str(&x->answer, "<CommonPrefixes>");
    put_element(&x->answer, "Prefix", folder);
    (void)buf_append_str(&x->answer, "</CommonPrefixes>");
    folder[len]++;
    size_t next = lower_bound(b, folder);

    xfree(folder);
    return next;
}

static void list_page(struct mem_bucket *b, struct s3_exchange *x,
                      struct bytes query)
{
    char *prefix = parameter(query, "prefix");
    char *from = parameter(query, "continuation-token");
    bool is_shallow =
        strstr(x->target, "delimiter=%2F") != NULL && !b->ignores_delimiter;

    from = from != NULL ? from : parameter(query, "start-after");
    size_t i = lower_bound(b, from != NULL ? from : prefix);

    b->n_lists++;
    (void)buf_append_str(&x->answer, "<ListBucketResult>");
    for (size_t n = 0; i < b->objects.n; n++) {
        const struct mem_object *o = &b->objects.items[i];

        if (!text_starts_with(text_bytes(o->key), prefix)) {
            break;
        }
        if (n == b->page_size) {
            put_element(&x->answer, "IsTruncated", "true");
            put_element(&x->answer, "NextContinuationToken", o->key);
            break;
        }
        const char *slash = strchr(o->key + strlen(prefix), '/');

        if (is_shallow && slash != NULL) {
            i = list_folder(b, x, o->key, (size_t)(slash - o->key));
            continue;
        }
        i++;
        (void)buf_append_str(&x->answer, "<Contents>");
        put_element(&x->answer, "Key", o->key);
        (void)buf_printf(&x->answer, "<Size>%zu</Size></Contents>",
                         o->content.len);
    }
    (void)buf_append_str(&x->answer, "</ListBucketResult>");
    xfree(prefix);
    xfree(from);
}

/* List all uploads, whatever the prefix is. */
static void list_uploads(struct mem_bucket *b, struct s3_exchange *x)
{
    b->n_lists++;
    for (size_t i = 0; i < b->uploads.n; i++) {
        (void)buf_append_str(&x->answer, "<Upload>");
        put_element(&x->answer, "Key", b->uploads.items[i].key);
        (void)buf_printf(&x->answer,
                         "<UploadId>%" PRIu64 "</UploadId></Upload>",
                         b->uploads.items[i].id);
    }
}

static void get_range(struct mem_bucket *b, struct s3_exchange *x,
                      const char *key)
{
    struct mem_object *o = mem_bucket_find(b, key);
    struct bytes range = after(x, "Range: bytes=");
    uint64_t first = 0;
    uint64_t last = 0;

    b->n_gets++;
    (void)text_get_u64(text_cut(&range, '-'), UINT64_MAX, &first);
    (void)text_get_u64(range, UINT64_MAX, &last);
    if (o == NULL || first >= o->content.len) {
        refuse(x, o == NULL ? 404 : 416,
               o == NULL ? "NoSuchKey" : "InvalidRange");
        return;
    }
    last = min_u64(last, o->content.len - 1);
    x->status = b->n_gets % 2 == 0 ? 206 : 200; /* rclone responds 200 */
    (void)buf_printf(&x->head,
                     "Content-Range: bytes %" PRIu64 "-%" PRIu64 "/%zu\n",
                     first, last, o->content.len);
    (void)buf_append(&x->answer, o->content.data + first,
                     (size_t)(last - first + 1));
}

static void continue_upload(struct mem_bucket *b, struct s3_exchange *x,
                            struct bytes query)
{
    struct mem_object *u = NULL;

    for (size_t i = 0; i < b->uploads.n; i++) {
        u = b->uploads.items[i].id == number(query, "uploadId")
                ? &b->uploads.items[i]
                : u;
    }
    if (u == NULL) {
        refuse(x, 404, "NoSuchUpload");
    } else if (strcmp(x->method, "PUT") == 0) {
        if (number(query, "partNumber") > u->n_parts) { /* not a repetition */
            u->n_parts++;
            (void)buf_append(&u->content, x->body.data, x->body.len);
        }
        ASSERT(number(query, "partNumber") == u->n_parts);
    } else {
        if (strcmp(x->method, "POST") == 0) {
            mem_bucket_put(b, u->key, buf_bytes(&u->content));
            put_element(&x->answer, "CompleteMultipartUploadResult", "");
        }
        remove_at(&b->uploads, u);
    }
}

static void execute(struct mem_bucket *b, struct s3_exchange *x)
{
    struct bytes query = text_bytes(x->target + 1);
    struct bytes path = text_cut(&query, '?');

    if (strcmp(x->method, "POST") == 0 && path.len == 0) {
        log_in(b, x);
        return;
    }
    if (strcmp(x->target, MEM_AGENT_PATH) == 0) {
        serve_keys(b, x);
        return;
    }
    if (refuse_signer(b, x)) {
        return;
    }
    (void)text_cut(&path, '/'); /* the name of the bucket */
    char *key = unescape(path);

    if (strcmp(x->method, "PUT") == 0) {
        b->n_puts++;
        b->bytes_put += x->body.len;
        (void)buf_append_str(&x->head, "ETag: \"1\"\n");
    }
    if (text_is(after(x, "If-None-Match: "), "*") &&
        mem_bucket_find(b, key) != NULL) {
        refuse(x, 412, "PreconditionFailed");
    } else if (path.len == 0 && number(query, "list-type") == 2) {
        list_page(b, x, query);
    } else if (path.len == 0) {
        list_uploads(b, x);
    } else if (text_is(query, "uploads=")) {
        insert_at(&b->uploads, b->uploads.n, key)->id = ++b->last_id;
        (void)buf_printf(&x->answer, "<UploadId>%" PRIu64 "</UploadId>",
                         b->last_id);
    } else if (query.len > 0) {
        continue_upload(b, x, query);
    } else if (strcmp(x->method, "PUT") == 0) {
        mem_bucket_put(b, key, x->body);
    } else if (strcmp(x->method, "GET") == 0) {
        get_range(b, x, key);
    } else if (b->n_deletes++, b->forbids_deletion) {
        refuse(x, 403, "AccessDenied");
    } else {
        mem_bucket_remove(b, key);
        x->status = 204;
    }
    xfree(key);
}

/* --- the system of a client --- */

static int exchange(void *ctx, struct s3_exchange *x, struct errmsg *em)
{
    struct mem_link *l = ctx;
    enum mem_fault fault =
        l->fault == NULL ? MEM_NO_FAULT : l->fault(l->ctx, x);
    time_t now = (time_t)l->bucket->now_s;
    char date[64];
    struct tm tm;

    (void)snprintf(l->last_url, sizeof(l->last_url), "%s://%s:%u%s",
                   x->to.is_tls ? "https" : "http", x->to.host, x->to.port,
                   x->target);
    (void)strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S GMT",
                   gmtime_r(&now, &tm));
    (void)buf_printf(&x->head, "Date: %s\n", date);
    l->n_requests++;
    x->status = 200;
    if (fault == MEM_SLOW_DOWN) {
        refuse(x, 503, "SlowDown");
    } else if (fault == MEM_SERVER_ERROR) {
        refuse(x, 500, "InternalError");
    } else if (fault == MEM_TOO_LARGE && x->body.len > 0) {
        x->status = 413;
    } else if (fault == MEM_DENY) {
        refuse(x, 403, "AccessDenied");
    } else if (fault == MEM_EXPIRED) {
        refuse(x, 400, "ExpiredToken");
    } else if (fault == MEM_LATE_ERROR &&
               (x->method[0] == 'P' || strstr(x->fields, "Range:") != NULL)) {
        refuse(x, 200, "InternalError");
    } else if (fault != MEM_LOSE_REQUEST) {
        execute(l->bucket, x);
    }
    if (fault == MEM_SILENCE) {
        return errmsg_set(em, ERR_TIMED_OUT, "%s", x->to.host);
    }
    return fault == MEM_LOSE_REQUEST || fault == MEM_LOSE_RESPONSE
               ? errmsg_set(em, -ECONNRESET, "%s", x->to.host)
               : 0;
}

static void exchange_all(void *ctx, struct s3_exchange *all, size_t n)
{
    struct mem_link *l = ctx;

    l->n_batches++;
    for (size_t i = 0; i < n; i++) {
        if (l->system.exchange(l, &all[i], NULL) < 0) {
            all[i].status = 0;
        }
    }
}

static const char *find_variable(const char *const *all, const char *name)
{
    for (size_t len = strlen(name); all != NULL && *all != NULL; all++) {
        if (strncmp(*all, name, len) == 0 && (*all)[len] == '=') {
            return *all + len + 1;
        }
    }
    return NULL;
}

static const char *variable(void *ctx, const char *name)
{
    static const char *const defaults[] = {
        "AWS_ENDPOINT_URL=http://127.0.0.1:9000", "AWS_ACCESS_KEY_ID=KEY",
        "AWS_SECRET_ACCESS_KEY=SECRET", NULL};
    const char *value =
        find_variable(((struct mem_link *)ctx)->variables, name);

    return value != NULL ? value : find_variable(defaults, name);
}

static int64_t now_s(void *ctx)
{
    const struct mem_link *l = ctx;

    return l->bucket->now_s + l->skew_s;
}

static void sleep_ms(void *ctx, unsigned ms)
{
    ((struct mem_link *)ctx)->slept_ms += ms;
}

void mem_link_init(struct mem_link *l, struct mem_bucket *b)
{
    *l = (struct mem_link){.system = {l, variable, now_s, sleep_ms,
                                      .exchange = exchange,
                                      .exchange_all = exchange_all},
                           .bucket = b};
}
