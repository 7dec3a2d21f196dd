/* A mock of an S3 bucket in memory (see mem_bucket.h). */

#include "tests/lib/mem_bucket.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/os/time_text.h"

#define KEY_BYTES_MAX 1024
#define PARTS_MAX     10000

/* --- objects --- */

void mem_bucket_init(struct mem_bucket *b)
{
    *b = (struct mem_bucket){.now_s = 1800000000,
                             .page_size = 1000,
                             .part_bytes_min = 5,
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
    release_all(&b->parts);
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

/* Set the ETag of `o` to the MD5 of `hashed`. An object from a multipart upload
 * also shows the number of its parts there. */
static void set_etag(struct mem_bucket *b, struct mem_object *o,
                     struct bytes hashed, uint64_t n_parts)
{
    struct buf md5 = {0};
    struct buf text = {0};
    char digits[20];

    mem_put_md5(&md5, b->uses_kms ? text_digits(++b->last_id, digits) : hashed);
    mem_put_hex(&text, buf_bytes(&md5));
    if (n_parts > 0) {
        buf_printf(&text, "-%" PRIu64, n_parts);
    }
    (void)snprintf(o->etag, sizeof(o->etag), "\"%s\"", buf_cstr(&text));
    buf_release(&md5);
    buf_release(&text);
}

static void set_content(struct mem_bucket *b, struct mem_object *o,
                        struct bytes content)
{
    buf_reset(&o->content);
    buf_append(&o->content, content.data, content.len);
    set_etag(b, o, content, 0);
}

void mem_bucket_put(struct mem_bucket *b, const char *key, struct bytes content)
{
    struct mem_object *o = mem_bucket_find(b, key);

    b->n_changed += o != NULL && !bytes_equal(buf_bytes(&o->content), content);
    o = o != NULL ? o : insert_at(&b->objects, lower_bound(b, key), key);
    o->written_s = b->now_s;
    o->lock = MEM_UNLOCKED;
    set_content(b, o, content);
}

void mem_bucket_remove(struct mem_bucket *b, const char *key)
{
    struct mem_object *o = mem_bucket_find(b, key);

    if (o != NULL) {
        remove_at(&b->objects, o);
    }
}

/* --- requests --- */

/* Return a parameter of a query, or NULL. Owned by the caller. */
static char *parameter(struct bytes query, const char *name)
{
    while (query.len > 0) {
        struct bytes value = text_cut(&query, '&');

        if (text_is(text_cut(&value, '='), name)) {
            return mem_unescape(value);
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

static void put_element(struct buf *out, const char *tag, const char *text)
{
    buf_printf(out, "<%s>", tag);
    for (; *text != '\0'; text++) {
        (void)(strchr("&<>\"", *text) != NULL || (uint8_t)*text < ' '
                   ? buf_printf(out, "&#%d;", *text)
                   : buf_append_byte(out, (uint8_t)*text));
    }
    buf_printf(out, "</%s>", tag);
}

/* Respond with an error. Returns true. */
static bool refuse(struct s3_exchange *x, int status, const char *code)
{
    x->status = status;
    buf_printf(&x->answer, "<Error><Code>%s</Code></Error>", code);
    return true;
}

static bool refuse_signer(struct mem_bucket *b, struct s3_exchange *x)
{
    struct bytes scope = mem_request_field(x, "authorization");
    struct bytes date = mem_request_field(x, "x-amz-date");
    struct tm tm = {0};

    (void)text_cut(&scope, '=');
    if (!text_is(text_cut(&scope, '/'), b->key_id)) {
        return refuse(x, 403, "InvalidAccessKeyId");
    }
    if (!text_is(mem_request_field(x, "x-amz-security-token"),
                 b->token == NULL ? "" : b->token)) {
        return refuse(x, 400, "ExpiredToken");
    }
    (void)text_cut(&scope, '/');
    if (!text_is(text_cut(&scope, '/'), b->region)) {
        buf_printf(&x->head, "x-amz-bucket-region: %s\n", b->region);
        return refuse(x, 301, "PermanentRedirect");
    }
    (void)strptime((const char *)date.data, "%Y%m%dT%H%M%S", &tm);
    if (llabs(timegm(&tm) - b->now_s) > 900) {
        return refuse(x, 403, "RequestTimeTooSkewed");
    }
    struct mem_refusal r = mem_signature_check(x, &b->signing_key);

    return r.code != NULL && refuse(x, r.status, r.code);
}

/* Refuse what is wrong whichever objects the bucket has. */
static bool refuse_form(struct s3_exchange *x, const char *key)
{
    struct bytes condition = mem_request_field(x, "if-none-match");

    if (strlen(key) > KEY_BYTES_MAX) {
        return refuse(x, 400, "KeyTooLongError");
    }
    if (!text_is_utf8(text_bytes(key))) {
        return refuse(x, 400, "InvalidURI");
    }
    if (strcmp(x->method, "PUT") == 0 &&
        mem_request_field(x, "content-md5").len == 0) {
        return refuse(x, 400, "InvalidRequest"); /* because of object lock */
    }
    if (condition.len > 0 && !text_is(condition, "*")) {
        return refuse(x, 501, "NotImplemented");
    }
    /* Amazon accepts these, but many other stores do not. */
    if (strstr(x->fields, "x-amz-checksum") != NULL ||
        strstr(x->fields, "x-amz-trailer") != NULL) {
        return refuse(x, 501, "NotImplemented");
    }
    return false;
}

/* --- logins --- */

static void log_in(struct mem_bucket *b, struct s3_exchange *x)
{
    char *token = parameter(x->body, "WebIdentityToken");

    b->n_logins++;
    if (b->web_token == NULL || strcmp(token, b->web_token) != 0) {
        refuse(x, 400, "InvalidIdentityToken");
    } else {
        buf_printf(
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
    if (!text_is(mem_request_field(x, "authorization"), b->web_token)) {
        x->status = 400;
        return;
    }
    time_text_print(b->now_s + 600, expiry);
    buf_printf(&x->answer,
               "{\"AccessKeyId\":\"%s\",\"SecretAccessKey\":\"SECRET\","
               "\"Token\":\"%s\",\"Expiration\":\"%s\"}",
               b->key_id, b->token, expiry);
}

/* --- listings --- */

/* Append a key to a listing. If the request asks for percent escapes, Amazon
 * sends a space as "+". */
static void list_key(struct s3_exchange *x, const char *tag, const char *key)
{
    struct buf escaped = {0};

    if (strstr(x->target, "encoding-type=url") == NULL) {
        put_element(&x->answer, tag, key);
        return;
    }
    mem_put_escaped(&escaped, key, "/ ");
    for (size_t i = 0; i < escaped.len; i++) {
        escaped.data[i] = escaped.data[i] == ' ' ? '+' : escaped.data[i];
    }
    put_element(&x->answer, tag, buf_cstr(&escaped));
    buf_release(&escaped);
}

/* List the folder that is the first `len` bytes of `key`. Returns the index of
 * the first object after that folder. */
static size_t list_folder(const struct mem_bucket *b, struct s3_exchange *x,
                          const char *key, size_t len)
{
    char *folder = xasprintf("%.*s/", (int)len, key);

    buf_append_str(&x->answer, "<CommonPrefixes>");
    list_key(x, "Prefix", folder);
    buf_append_str(&x->answer, "</CommonPrefixes>");
    folder[len]++;
    size_t next = lower_bound(b, folder);

    xfree(folder);
    return next;
}

/* Return the index of the first object of a page. A token is that object's key.
 */
static size_t find_page(struct mem_bucket *b, struct bytes query,
                        const char *prefix)
{
    char *token = parameter(query, "continuation-token");
    char *after = parameter(query, "start-after");
    size_t i = 0;

    if (token != NULL) {
        i = lower_bound(b, token);
    } else if (after != NULL) {
        i = lower_bound(b, after) + (mem_bucket_find(b, after) != NULL);
    }
    xfree(token);
    xfree(after);
    return max_size(i, lower_bound(b, prefix));
}

static void list_page(struct mem_bucket *b, struct s3_exchange *x,
                      struct bytes query)
{
    char *prefix = parameter(query, "prefix");
    bool is_shallow =
        strstr(x->target, "delimiter=%2F") != NULL && !b->ignores_delimiter;
    uint64_t max_keys = number(query, "max-keys");
    size_t i = find_page(b, query, prefix);
    bool is_truncated = false;

    b->n_lists++;
    buf_append_str(&x->answer, "<ListBucketResult>");
    if (strstr(x->target, "encoding-type=url") != NULL) {
        put_element(&x->answer, "EncodingType", "url");
    }
    for (size_t n = 0; i < b->objects.n; n++) {
        const struct mem_object *o = &b->objects.items[i];

        if (!text_starts_with(text_bytes(o->key), prefix)) {
            break;
        }
        if (n == b->page_size || (max_keys > 0 && n == max_keys)) {
            is_truncated = true;
            put_element(&x->answer, "NextContinuationToken", o->key);
            break;
        }
        const char *slash = strchr(o->key + strlen(prefix), '/');

        if (is_shallow && slash != NULL) {
            i = list_folder(b, x, o->key, (size_t)(slash - o->key));
            continue;
        }
        i++;
        buf_append_str(&x->answer, "<Contents>");
        list_key(x, "Key", o->key);
        put_element(&x->answer, "ETag", o->etag);
        buf_printf(&x->answer, "<Size>%zu</Size></Contents>", o->content.len);
    }
    put_element(&x->answer, "IsTruncated", is_truncated ? "true" : "false");
    buf_append_str(&x->answer, "</ListBucketResult>");
    xfree(prefix);
}

/* Unlike Amazon, we ignore the prefix, to see that the client checks it. */
static void list_uploads(struct mem_bucket *b, struct s3_exchange *x)
{
    b->n_lists++;
    for (size_t i = 0; i < b->uploads.n; i++) {
        buf_append_str(&x->answer, "<Upload>");
        put_element(&x->answer, "Key", b->uploads.items[i].key);
        buf_printf(&x->answer, "<UploadId>%" PRIu64 "</UploadId></Upload>",
                   b->uploads.items[i].id);
    }
}

/* --- reading --- */

/* Refuse to deliver `o`, which is NULL if the object is missing. */
static bool refuse_reading(const struct mem_bucket *b, struct s3_exchange *x,
                           const struct mem_object *o)
{
    /* Without the right to list, a client must not learn which keys exist. */
    if (o == NULL ? b->forbids_listing : b->forbids_reading) {
        return refuse(x, 403, "AccessDenied");
    }
    if (o == NULL) {
        return refuse(x, 404, "NoSuchKey");
    }
    switch (o->lock) {
    case MEM_UNLOCKED:
        return false;
    case MEM_COLD:
        return refuse(x, 403, "InvalidObjectState");
    case MEM_KMS_DISABLED:
        return refuse(x, 400, "KMS.DisabledException");
    case MEM_CUSTOMER_KEY:
        x->status = 400;
        buf_append_str(&x->answer,
                       "<Error><Code>InvalidRequest</Code><Message>The "
                       "object was stored using a form of Server Side "
                       "Encryption.</Message></Error>");
        return true;
    }
    UNREACHABLE();
}

static void get_range(struct mem_bucket *b, struct s3_exchange *x,
                      const char *key)
{
    struct mem_object *o = mem_bucket_find(b, key);
    struct bytes range = mem_request_field(x, "range");
    uint64_t first = 0;
    uint64_t last = 0;

    b->n_gets++;
    if (refuse_reading(b, x, o)) {
        return;
    }
    (void)text_cut(&range, '=');
    (void)text_get_u64(text_cut(&range, '-'), UINT64_MAX, &first);
    (void)text_get_u64(range, UINT64_MAX, &last);
    if (first >= o->content.len) {
        refuse(x, 416, "InvalidRange");
        return;
    }
    last = min_u64(last, o->content.len - 1);
    x->status = b->n_gets % 2 == 0 ? 206 : 200; /* rclone responds 200 */
    buf_printf(&x->head, "Content-Range: bytes %" PRIu64 "-%" PRIu64 "/%zu\n",
               first, last, o->content.len);
    buf_append(&x->answer, o->content.data + first, (size_t)(last - first + 1));
}

/* --- writing --- */

static bool refuse_overwriting(struct mem_bucket *b, struct s3_exchange *x,
                               const char *key)
{
    return mem_request_field(x, "if-none-match").len > 0 &&
           mem_bucket_find(b, key) != NULL &&
           refuse(x, 412, "PreconditionFailed");
}

static void put_object(struct mem_bucket *b, struct s3_exchange *x,
                       const char *key)
{
    if (!refuse_overwriting(b, x, key)) {
        mem_bucket_put(b, key, x->body);
        buf_printf(&x->head, "ETag: %s\n", mem_bucket_find(b, key)->etag);
    }
}

static struct mem_object *find_part(struct mem_objects *all, uint64_t id,
                                    uint64_t part_number)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->items[i].id == id &&
            all->items[i].part_number == part_number) {
            return &all->items[i];
        }
    }
    return NULL;
}

static void put_part(struct mem_bucket *b, struct s3_exchange *x, uint64_t id,
                     uint64_t part_number)
{
    struct mem_object *part = find_part(&b->parts, id, part_number);

    if (part_number < 1 || part_number > PARTS_MAX) {
        refuse(x, 400, "InvalidArgument");
        return;
    }
    if (part == NULL) {
        part = insert_at(&b->parts, b->parts.n, "");
        part->id = id;
        part->part_number = part_number;
    }
    set_content(b, part, x->body);
    buf_printf(&x->head, "ETag: %s\n", part->etag);
}

static void end_upload(struct mem_bucket *b, struct mem_object *upload)
{
    for (size_t i = b->parts.n; i-- > 0;) {
        if (b->parts.items[i].id == upload->id) {
            remove_at(&b->parts, &b->parts.items[i]);
        }
    }
    remove_at(&b->uploads, upload);
}

/* Remove everything up to the next `tag`, such as "<ETag>", from *xml. Returns
 * the text that follows the tag, or empty bytes. */
static struct bytes take_element(struct bytes *xml, const char *tag)
{
    while (xml->len > 0 && !text_starts_with(*xml, tag + 1)) {
        (void)text_cut(xml, '<');
    }
    (void)text_cut(xml, '>');
    return text_cut(xml, '<');
}

/* Collect the content and the digests of the parts that `xml` lists. Returns
 * the code of a refusal, or NULL. */
static const char *join_parts(struct mem_bucket *b, uint64_t id,
                              struct bytes xml, struct buf *content,
                              struct buf *digests)
{
    const struct mem_object *previous = NULL;
    uint64_t n;

    while (text_get_u64(take_element(&xml, "<PartNumber>"), UINT64_MAX, &n)) {
        const struct mem_object *part = find_part(&b->parts, id, n);

        if (part == NULL ||
            !text_is(take_element(&xml, "<ETag>"), part->etag)) {
            return "InvalidPart";
        }
        if (previous != NULL && previous->part_number >= n) {
            return "InvalidPartOrder";
        }
        if (previous != NULL && previous->content.len < b->part_bytes_min) {
            return "EntityTooSmall";
        }
        buf_append(content, part->content.data, part->content.len);
        mem_put_md5(digests, buf_bytes(&part->content));
        previous = part;
    }
    return previous == NULL ? "MalformedXML" : NULL;
}

static void complete_upload(struct mem_bucket *b, struct s3_exchange *x,
                            struct mem_object *upload)
{
    struct buf content;
    struct buf digests = {0};

    buf_init(&content, BUF_UNLIMITED);
    const char *code = join_parts(b, upload->id, x->body, &content, &digests);

    if (code != NULL) {
        refuse(x, 400, code);
    } else if (!refuse_overwriting(b, x, upload->key)) {
        mem_bucket_put(b, upload->key, buf_bytes(&content));
        set_etag(b, mem_bucket_find(b, upload->key), buf_bytes(&digests),
                 digests.len / 16);
        end_upload(b, upload);
        /* Amazon sends spaces for as long as it joins the parts. */
        buf_append_str(&x->answer, "  ");
        put_element(&x->answer, "CompleteMultipartUploadResult", "");
    }
    buf_release(&content);
    buf_release(&digests);
}

static void continue_upload(struct mem_bucket *b, struct s3_exchange *x,
                            const char *key, struct bytes query)
{
    uint64_t id = number(query, "uploadId");
    struct mem_object *upload = find_part(&b->uploads, id, 0);

    if (upload == NULL || strcmp(upload->key, key) != 0) {
        refuse(x, 404, "NoSuchUpload");
    } else if (strcmp(x->method, "PUT") == 0) {
        put_part(b, x, id, number(query, "partNumber"));
    } else if (strcmp(x->method, "POST") == 0) {
        complete_upload(b, x, upload);
    } else {
        end_upload(b, upload);
        x->status = 204;
    }
}

/* --- choosing the operation --- */

static void execute_on_bucket(struct mem_bucket *b, struct s3_exchange *x,
                              struct bytes query)
{
    if (b->forbids_listing) {
        refuse(x, 403, "AccessDenied");
    } else if (number(query, "list-type") == 2) {
        list_page(b, x, query);
    } else {
        list_uploads(b, x);
    }
}

static void execute_on_object(struct mem_bucket *b, struct s3_exchange *x,
                              const char *key, struct bytes query)
{
    if (strcmp(x->method, "PUT") == 0) {
        b->n_puts++;
        b->bytes_put += x->body.len;
    }
    if (text_is(query, "uploads=")) {
        insert_at(&b->uploads, b->uploads.n, key)->id = ++b->last_id;
        buf_printf(&x->answer, "<UploadId>%" PRIu64 "</UploadId>", b->last_id);
    } else if (query.len > 0) {
        continue_upload(b, x, key, query);
    } else if (strcmp(x->method, "PUT") == 0) {
        put_object(b, x, key);
    } else if (strcmp(x->method, "GET") == 0) {
        get_range(b, x, key);
    } else if (b->n_deletes++, b->forbids_deletion) {
        refuse(x, 403, "AccessDenied");
    } else {
        mem_bucket_remove(b, key);
        x->status = 204;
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
    char *key = mem_unescape(path);

    if (b->is_missing) {
        refuse(x, 404, "NoSuchBucket");
    } else if (path.len == 0) {
        execute_on_bucket(b, x, query);
    } else if (!refuse_form(x, key)) {
        execute_on_object(b, x, key, query);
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
    buf_printf(&x->head, "Date: %s\n", date);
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
               (x->method[0] == 'P' || mem_request_field(x, "range").len > 0)) {
        refuse(x, 200, "InternalError");
    } else if (fault == MEM_CONFLICT && x->method[0] == 'P') {
        bool is_conditional = mem_request_field(x, "if-none-match").len > 0;

        refuse(x, 409,
               is_conditional ? "ConditionalRequestConflict"
                              : "OperationAborted");
    } else if (fault == MEM_KMS_THROTTLED) {
        refuse(x, 400, "KMS.ThrottlingException");
    } else if (fault != MEM_LOSE_REQUEST) {
        execute(l->bucket, x);
    }
    if (fault == MEM_GATEWAY_TIMEOUT) {
        buf_reset(&x->head);
        buf_reset(&x->answer);
        x->status = 504;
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
