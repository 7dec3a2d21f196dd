/* A depot in a bucket of S3.
 *
 * A file of up to one part is written with a single PUT. A larger one is a
 * multipart upload, which is aborted after an error. A file is read with one
 * GET for each part, so that a lost connection only repeats that part. */

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/depot/s3_client.h"

#define PART_BYTES (8 * MiB) /* 10,000 parts allow files of 78 GiB */
#define PAGES_MAX  100000    /* ends a listing whose pages form a circle */

static struct s3 *s3_of(struct depot *d)
{
    return container_of(d, struct s3, depot);
}

/* Send a request whose response is not needed. */
static int execute(struct s3 *s, const struct s3_request *r, struct errmsg *em)
{
    struct s3_exchange x;
    int rc = s3_call(s, r, &x, em);

    s3_exchange_release(&x);
    return rc;
}

/* Return `before`, the escaped `value`, and `after`. Owned by the caller. */
static char *make_query(const char *before, const char *value,
                        const char *after)
{
    struct buf query;

    buf_init(&query, BUF_UNLIMITED);
    (void)buf_append_str(&query, before);
    s3_escape(&query, value, "");
    (void)buf_append(&query, after, strlen(after) + 1);
    return (char *)buf_detach(&query, &(size_t){0});
}

/* Return the query for the upload in `xml`, owned by the caller. */
static char *upload_query(struct bytes xml)
{
    char *id = s3_xml_text(xml, "UploadId");
    char *query = make_query("uploadId=", id, "");

    xfree(id);
    return query;
}

/* --- writing a file --- */

struct s3_upload {
    struct depot_upload upload;
    char *name;
    char *query;     /* "uploadId=ID"; NULL before the first part */
    struct buf part; /* bytes that are not sent yet */
    struct buf sent; /* body of the request that completes the upload */
    unsigned n_parts;
};

static struct depot_upload *create_upload(struct depot *d, const char *name)
{
    struct s3_upload *u = xcalloc(1, sizeof(*u));

    u->name = xstrdup(name);
    buf_init(&u->part, s3_of(d)->system.part_bytes);
    buf_init(&u->sent, BUF_UNLIMITED);
    (void)buf_append_str(&u->sent, "<CompleteMultipartUpload>");
    return &u->upload;
}

static int send_part(struct s3_upload *u)
{
    struct s3 *s = s3_of(u->upload.depot);
    struct s3_exchange x;
    int rc = 0;

    if (u->query == NULL) {
        rc = s3_call(s,
                     &(struct s3_request){"POST", u->name,
                                          "uploads=", .end = "</UploadId>"},
                     &x, &u->upload.why);
        u->query = rc < 0 ? NULL : upload_query(buf_bytes(&x.answer));
        s3_exchange_release(&x);
    }
    if (rc < 0) {
        return rc;
    }
    char *query = xasprintf("partNumber=%u&%s", ++u->n_parts, u->query);

    rc = s3_call(s,
                 &(struct s3_request){"PUT", u->name, query,
                                      .body = buf_bytes(&u->part)},
                 &x, &u->upload.why);
    struct bytes tag = s3_field(buf_bytes(&x.head), "etag");

    (void)buf_printf(
        &u->sent, "<Part><PartNumber>%u</PartNumber><ETag>%.*s</ETag></Part>",
        u->n_parts, (int)tag.len, tag.data);
    buf_reset(&u->part);
    s3_exchange_release(&x);
    xfree(query);
    return rc;
}

static int append_upload(struct depot_upload *upload, struct bytes piece)
{
    struct s3_upload *u = container_of(upload, struct s3_upload, upload);
    int rc = 0;

    for (size_t at = 0, n; rc == 0 && at < piece.len; at += n) {
        n = min_size(piece.len - at, u->part.limit - u->part.len);
        rc = n == 0 ? send_part(u) : buf_append(&u->part, piece.data + at, n);
    }
    return rc;
}

static int commit_upload(struct depot_upload *upload)
{
    struct s3_upload *u = container_of(upload, struct s3_upload, upload);
    struct s3_request r = {"PUT", u->name, .body = buf_bytes(&u->part)};
    int rc = 0;

    if (u->query != NULL) {
        rc = send_part(u);
        (void)buf_append_str(&u->sent, "</CompleteMultipartUpload>");
        r = (struct s3_request){"POST", u->name, u->query,
                                .end = "</CompleteMultipartUploadResult>",
                                .body = buf_bytes(&u->sent)};
    }
    return rc < 0 ? rc : execute(s3_of(upload->depot), &r, &upload->why);
}

static void release_upload(struct depot_upload *upload)
{
    struct s3_upload *u = container_of(upload, struct s3_upload, upload);

    if (upload->rc < 0 && u->query != NULL) { /* or depot_sweep does it later */
        (void)execute(
            s3_of(upload->depot),
            &(struct s3_request){"DELETE", u->name, .query = u->query}, NULL);
    }
    buf_release(&u->part);
    buf_release(&u->sent);
    xfree(u->query);
    xfree(u->name);
    xfree(u);
}

/* --- reading a file --- */

struct download {
    struct vfs_file file;
    struct s3 *s;
    char *name;
    int64_t size;    /* -1 before the first response */
    uint64_t at;     /* offset of `part` */
    struct buf part; /* the last part that was received */
};

static int fetch_part(struct download *f, uint64_t at, struct errmsg *em)
{
    struct s3_exchange x;
    char range[64];
    uint64_t first = 0;

    (void)snprintf(range, sizeof(range), "bytes=%" PRIu64 "-%" PRIu64, at,
                   at + f->s->system.part_bytes - 1);
    int rc = s3_call(f->s, &(struct s3_request){"GET", f->name, .range = range},
                     &x, em);
    struct bytes given = s3_field(buf_bytes(&x.head), "content-range");
    uint64_t size = x.answer.len;
    bool is_valid = true;

    if (x.status == 416 && f->size < 0) { /* an empty file has no first byte */
        buf_reset(&x.answer);
        size = 0;
        rc = 0;
    } else if (x.status == 206 || given.len > 0) {
        /* "bytes FIRST-LAST/SIZE". rclone sends it with the status 200. */
        (void)text_cut(&given, ' ');
        is_valid = text_get_u64(text_cut(&given, '-'), at, &first) &&
                   text_cut(&given, '/').len > 0 &&
                   text_get_u64(given, INT64_MAX, &size);
    }
    if (rc == 0 && (!is_valid || (f->size >= 0 && (uint64_t)f->size != size) ||
                    first + x.answer.len > size ||
                    (size > 0 && first + x.answer.len <= at))) {
        rc = errmsg_text(
            em, -EIO,
            "GET %s/%s: the response lacks the %s, or the file was replaced",
            f->s->depot.location, f->name, range);
    }
    if (rc == 0) {
        struct buf old = f->part;

        f->part = x.answer;
        x.answer = old;
        f->at = first;
        f->size = (int64_t)size;
    }
    s3_exchange_release(&x);
    return rc;
}

static int64_t read_download(struct vfs_file *file, void *p, size_t len,
                             uint64_t off)
{
    struct download *f = container_of(file, struct download, file);
    size_t done = 0;

    while (done < len && off + done < (uint64_t)f->size) {
        uint64_t at = off + done;

        if (at < f->at || at >= f->at + f->part.len) {
            int rc = fetch_part(f, at, &f->s->depot.read_error);

            if (rc < 0) {
                return rc;
            }
        }
        size_t n = min_size(len - done, (size_t)(f->at + f->part.len - at));

        memcpy((uint8_t *)p + done, f->part.data + (at - f->at), n);
        done += n;
    }
    return (int64_t)done;
}

static int64_t download_size(struct vfs_file *file)
{
    return container_of(file, struct download, file)->size;
}

static int close_download(struct vfs_file *file)
{
    struct download *f = container_of(file, struct download, file);

    buf_release(&f->part);
    xfree(f->name);
    xfree(f);
    return 0;
}

static int open_download(struct depot *d, const char *name,
                         struct vfs_file **out, struct errmsg *em)
{
    static const struct vfs_file_ops ops = {
        .close = close_download, .pread = read_download, .size = download_size};
    struct download *f = xmalloc(sizeof(*f));

    *f = (struct download){{&ops}, s3_of(d), xstrdup(name), .size = -1};
    int rc = fetch_part(f, 0, em);

    if (rc < 0) {
        (void)close_download(&f->file);
    } else {
        *out = &f->file;
    }
    return rc;
}

/* --- listing and deleting files --- */

/* Return the beginning of the keys in a folder, owned by the caller. */
static char *folder_prefix(const struct s3 *s, const char *folder)
{
    return xasprintf("%s%s%s", s->prefix, folder, folder[0] == '\0' ? "" : "/");
}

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
    char *prefix = folder_prefix(s, folder);
    char *rest = make_query("&list-type=2&prefix=", prefix, "");
    char *query = xstrdup(rest + 1);
    int rc = 0;

    for (size_t n = 0; query != NULL; n++) {
        struct s3_exchange x;

        rc = s3_call(s,
                     &(struct s3_request){"GET", NULL, query,
                                          .end = "</ListBucketResult>"},
                     &x, em);
        struct bytes xml = buf_bytes(&x.answer);
        char *token = s3_xml_text(xml, "NextContinuationToken");
        char *next = make_query("continuation-token=", token, rest);
        bool is_valid = rc < 0 || add_page(s, prefix, xml, out);
        bool has_more =
            rc == 0 && text_alike(s3_xml_next(&xml, "IsTruncated"), "true");

        if (!is_valid ||
            (has_more && (token[0] == '\0' || strcmp(next, query) == 0 ||
                          n == PAGES_MAX))) {
            rc = errmsg_text(em, -EIO,
                             "LIST %s: the response is not a listing of the "
                             "form ListObjectsV2",
                             d->location);
        }
        xfree(query);
        query = rc == 0 && has_more ? xstrdup(next) : NULL;
        s3_exchange_release(&x);
        xfree(token);
        xfree(next);
    }
    xfree(prefix);
    xfree(rest);
    return rc;
}

static int delete_object(struct depot *d, const char *name, struct errmsg *em)
{
    int rc =
        execute(s3_of(d), &(struct s3_request){"DELETE", .name = name}, em);

    return rc == -ENOENT ? 0 : rc;
}

/* Abort the first 1,000 unfinished uploads. */
static int abort_uploads(struct depot *d, const char *folder, struct errmsg *em)
{
    struct s3 *s = s3_of(d);
    char *prefix = folder_prefix(s, folder);
    char *query = make_query("prefix=", prefix, "&uploads=");
    struct s3_exchange x;
    int rc = s3_call(s, &(struct s3_request){"GET", .query = query}, &x, em);
    struct bytes xml = buf_bytes(&x.answer);
    struct bytes item;

    while (rc == 0 && (item = s3_xml_next(&xml, "Upload")).data != NULL) {
        char *key = s3_xml_text(item, "Key");
        char *upload = upload_query(item);

        /* Without an id, the request would delete the object. No file of this
         * program has a line break in its name. */
        if (text_starts_with(text_bytes(key), prefix) &&
            strpbrk(key, "\r\n") == NULL && !text_ends_in(upload, "=")) {
            rc = execute(s,
                         &(struct s3_request){"DELETE", key + strlen(s->prefix),
                                              .query = upload},
                         em);
        }
        xfree(key);
        xfree(upload);
    }
    s3_exchange_release(&x);
    xfree(prefix);
    xfree(query);
    return rc;
}

static void close_bucket(struct depot *d)
{
    struct s3 *s = s3_of(d);

    s3_http_close(&s->system);
    s3_keys_release(&s->keys);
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
        .read = open_download,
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
    int rc = s3_configure(s, url, em);

    if (rc < 0) {
        close_bucket(&s->depot);
    } else {
        *out = &s->depot;
    }
    return rc;
}
