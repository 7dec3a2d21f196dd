/* A depot in a bucket of S3.
 *
 * A file of up to one part is written with a single PUT. A larger one is a
 * multipart upload, which is aborted after an error. */

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/depot/s3_client.h"

#define PART_BYTES (8 * MiB) /* 10,000 parts allow files of 78 GiB */
#define PAGES_MAX  10000     /* ends a listing whose pages form a circle */

/* Append the query for the upload in `xml`. */
static void put_upload_query(struct buf *out, struct bytes xml)
{
    char *id = s3_xml_text(xml, "UploadId");

    s3_escape(out, "uploadId=", id, "");
    xfree(id);
}

/* --- writing a file --- */

struct s3_upload {
    struct depot_upload upload;
    char *name;
    struct buf query; /* "uploadId=ID"; empty before the first part */
    struct buf part;  /* bytes that are not sent yet */
    struct buf sent;  /* body of the request that completes the upload */
    unsigned n_parts;
};

static struct depot_upload *create_upload(struct depot *d, const char *name)
{
    struct s3_upload *u = xcalloc(1, sizeof(*u));

    u->name = xstrdup(name);
    buf_init(&u->part, s3_of(d)->system.part_bytes);
    (void)buf_append_str(&u->sent, "<CompleteMultipartUpload>");
    return &u->upload;
}

static int send_part(struct s3_upload *u)
{
    struct s3 *s = s3_of(u->upload.depot);
    struct s3_request r = {"POST", u->name, "uploads=", .end = "</UploadId>"};
    int rc = u->n_parts > 0 ? 0 : s3_call(s, r, &u->upload.why);

    if (rc < 0) {
        return rc;
    }
    if (++u->n_parts == 1) {
        put_upload_query(&u->query, buf_bytes(&s->x.answer));
    }
    char *query =
        xasprintf("partNumber=%u&%s", u->n_parts, buf_cstr(&u->query));

    r = (struct s3_request){"PUT", u->name, query, .body = buf_bytes(&u->part)};
    rc = s3_call(s, r, &u->upload.why);
    struct bytes tag = s3_field(buf_bytes(&s->x.head), "etag");

    (void)buf_printf(
        &u->sent, "<Part><PartNumber>%u</PartNumber><ETag>%.*s</ETag></Part>",
        u->n_parts, (int)tag.len, tag.data);
    buf_reset(&u->part);
    xfree(query);
    return rc;
}

static int append_upload(struct depot_upload *upload, struct bytes piece)
{
    struct s3_upload *u = container_of(upload, struct s3_upload, upload);
    int rc = 0;

    for (size_t at = 0, n; rc == 0 && at < piece.len; at += n) {
        n = min_size(piece.len - at, buf_limit(&u->part) - u->part.len);
        rc = n == 0 ? send_part(u) : buf_append(&u->part, piece.data + at, n);
    }
    return rc;
}

static int commit_upload(struct depot_upload *upload)
{
    struct s3_upload *u = container_of(upload, struct s3_upload, upload);
    struct s3_request r = {"PUT", u->name, .body = buf_bytes(&u->part)};
    int rc = 0;

    if (u->n_parts > 0) {
        rc = send_part(u);
        (void)buf_append_str(&u->sent, "</CompleteMultipartUpload>");
        r = (struct s3_request){"POST", u->name, buf_cstr(&u->query),
                                .end = "</CompleteMultipartUploadResult>",
                                .body = buf_bytes(&u->sent)};
    }
    r.keeps_existing = upload->keeps_existing;
    return rc < 0 ? rc : s3_call(s3_of(upload->depot), r, &upload->why);
}

static void release_upload(struct depot_upload *upload)
{
    struct s3_upload *u = container_of(upload, struct s3_upload, upload);
    struct s3_request r = {"DELETE", u->name, .query = buf_cstr(&u->query)};

    if (upload->rc < 0 && u->n_parts > 0) { /* or depot_sweep does it later */
        upload->rc = s3_call(s3_of(upload->depot), r, NULL);
    }
    buf_release(&u->part);
    buf_release(&u->sent);
    buf_release(&u->query);
    xfree(u->name);
    xfree(u);
}

/* --- listing and deleting files --- */

/* Add the files of a page. Returns false if it is malformed. */
static bool add_page(const struct s3 *s, const char *prefix, struct bytes xml,
                     struct depot_listing *out)
{
    struct bytes item;
    bool is_valid = true;

    while (is_valid && (item = s3_xml_next(&xml, "Contents")).data != NULL) {
        char *key = s3_xml_text(item, "Key");
        uint64_t size;

        /* Some programs create an object "NAME/" for each folder. */
        if (!text_ends_in(key, "/")) {
            is_valid =
                text_starts_with(text_bytes(key), prefix) &&
                text_get_u64(s3_xml_next(&item, "Size"), INT64_MAX, &size);
            if (is_valid) {
                depot_listing_add(out, key + strlen(s->prefix), (int64_t)size);
            }
        }
        xfree(key);
    }
    return is_valid;
}

static int list_objects(struct depot *d, const char *folder,
                        struct depot_listing *out, struct errmsg *em)
{
    struct s3 *s = s3_of(d);
    char *prefix = xasprintf("%s%s%s", s->prefix, folder, *folder ? "/" : "");
    struct buf query = {0};
    struct s3_request r = {"GET", .end = "</ListBucketResult>"};
    char *token = xstrdup("");
    bool has_more = true;
    int rc = 0;

    for (size_t n = 0; rc == 0 && has_more; n++) {
        s3_escape(&query,
                  n == 0 ? "list-type=2&prefix=" : "&list-type=2&prefix=",
                  prefix, "");
        r.query = buf_cstr(&query);
        rc = s3_call(s, r, em);
        struct bytes xml = buf_bytes(&s->x.answer);
        char *next = s3_xml_text(xml, "NextContinuationToken");
        bool is_valid = rc == 0 && add_page(s, prefix, xml, out);

        has_more = text_alike(s3_xml_next(&xml, "IsTruncated"), "true");
        if (rc == 0 && (!is_valid || (has_more && (next[0] == '\0' ||
                                                   strcmp(next, token) == 0 ||
                                                   n == PAGES_MAX)))) {
            rc = errmsg_text(em, -EIO,
                             "LIST %s: the response is not a listing of the "
                             "form ListObjectsV2",
                             d->location);
        }
        buf_reset(&query);
        s3_escape(&query, "continuation-token=", next, "");
        xfree(token);
        token = next;
    }
    xfree(token);
    buf_release(&query);
    xfree(prefix);
    return rc;
}

static int delete_object(struct depot *d, const char *name, struct errmsg *em)
{
    int rc = s3_call(s3_of(d), (struct s3_request){"DELETE", .name = name}, em);

    return rc == -ENOENT ? 0 : rc;
}

/* Abort the first 1,000 unfinished uploads. */
static int abort_uploads(struct depot *d, const char *folder, struct errmsg *em)
{
    struct s3 *s = s3_of(d);
    char *prefix = xasprintf("%s%s%s", s->prefix, folder, *folder ? "/" : "");
    struct buf query = {0};
    struct bytes xml;
    struct bytes item;

    s3_escape(&query, "prefix=", prefix, "");
    (void)buf_append_str(&query, "&uploads=");
    int rc =
        s3_call(s, (struct s3_request){"GET", .query = buf_cstr(&query)}, em);
    uint8_t *listing = buf_detach(&s->x.answer, &xml.len);

    xml.data = listing;
    while (rc == 0 && (item = s3_xml_next(&xml, "Upload")).data != NULL) {
        char *key = s3_xml_text(item, "Key");

        buf_reset(&query);
        put_upload_query(&query, item);
        /* Without an id, the request would delete the object. No file of this
         * program has a line break in its name. */
        if (text_starts_with(text_bytes(key), prefix) &&
            strpbrk(key, "\r\n") == NULL &&
            !text_ends_in(buf_cstr(&query), "=")) {
            rc = s3_call(s,
                         (struct s3_request){"DELETE", key + strlen(s->prefix),
                                             .query = buf_cstr(&query)},
                         em);
        }
        xfree(key);
    }
    buf_release(&query);
    xfree(listing);
    xfree(prefix);
    return rc;
}

static void close_bucket(struct depot *d)
{
    struct s3 *s = s3_of(d);

    s3_read_ahead(d, NULL, 0);
    s3_http_close(&s->system);
    s3_keys_release(&s->keys);
    buf_release(&s->x.head);
    buf_release(&s->x.answer);
    xfree(s->prefix);
    xfree(s->region);
    xfree(s->bucket.path);
    xfree(s->sts.path);
    xfree(s->ca_file);
    xfree(s);
}

int s3_open(const char *url, struct vfs *fs, const struct s3_system *system,
            struct depot **out, struct errmsg *em)
{
    static const struct depot_ops ops = {
        .create = create_upload,
        .append = append_upload,
        .commit = commit_upload,
        .release = release_upload,
        .read = s3_read,
        .read_ahead = s3_read_ahead,
        .list = list_objects,
        .remove = delete_object,
        .sweep = abort_uploads,
        .close = close_bucket,
    };
    struct s3 *s = xcalloc(1, sizeof(*s));

    s->depot.ops = &ops;
    s->fs = fs;
    s->system = system != NULL ? *system : s3_http_open(s);
    s->system.part_bytes =
        s->system.part_bytes == 0 ? PART_BYTES : s->system.part_bytes;
    buf_init(&s->x.answer, s->system.part_bytes + 8 * MiB);
    int rc = s3_configure(s, url, em);

    if (rc < 0) {
        close_bucket(&s->depot);
    } else {
        *out = &s->depot;
    }
    return rc;
}
