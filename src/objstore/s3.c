/* Implements an objstore in an S3 bucket (see objstore.h). This file opens the
 * objstore, and lists and deletes files. s3_upload.c writes them, and
 * s3_download.c reads them. */

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/objstore/s3_client.h"

/* S3 allows 10,000 parts per upload, so a file can have up to 78 GiB. */
#define PART_BYTES (8 * MiB)

/* --- listing and deleting files --- */

/* A listing in progress [AWS S3, ListObjectsV2]. The strings are owned. */
struct pages {
    struct s3 *s;
    const struct objstore_scan *scan;
    char *prefix; /* we list the keys that start with this */
    char *token;  /* continuation token for the next page, or "" */
    /* Some servers ignore the delimiter in a shallow scan, and send the files
     * in subfolders. If that happened on this page, this is the last such
     * folder, without its "/". Otherwise it is NULL. */
    char *entered;
    bool has_escapes; /* keys on this page are percent-encoded */
};

static int refuse_page(const struct pages *p, struct errmsg *em)
{
    return errmsg_text(
        em, -EIO,
        "LIST %s: the response is not a listing of the form ListObjectsV2: "
        "check that AWS_ENDPOINT_URL names a store with the API of S3",
        p->s->objstore.location);
}

static int visit_key(const struct pages *p, const char *key, uint64_t size,
                     struct errmsg *em)
{
    if (key[0] == '\0' || !text_starts_with(text_bytes(key), p->prefix)) {
        return refuse_page(p, em);
    }
    return p->scan->visit(p->scan->ctx, key + strlen(p->s->prefix),
                          (int64_t)size, em);
}

/* In a shallow scan, the server has sent us a file from a subfolder. Report the
 * folder instead, but only once. Its name is the first `len` bytes of `key`,
 * which we truncate. */
static int visit_entered(struct pages *p, char *key, size_t len,
                         struct errmsg *em)
{
    if (p->entered != nullptr &&
        text_is((struct bytes){(uint8_t *)key, len}, p->entered)) {
        return 0;
    }
    xfree(p->entered);
    p->entered = xasprintf("%.*s", (int)len, key);
    key[len + 1] = '\0';
    return visit_key(p, key, 0, em);
}

static int visit_object(struct pages *p, struct bytes item, struct errmsg *em)
{
    AUTO_FREE char *key = s3_xml_key(item, "Key", p->has_escapes);
    const char *slash = strchr(key + strnlen(key, strlen(p->prefix)), '/');
    uint64_t size;
    int rc;

    if (p->scan->is_shallow && slash != nullptr) {
        rc = visit_entered(p, key, (size_t)(slash - key), em);
    } else if (text_ends_in(key, "/")) {
        rc = 0; /* skip the folder markers that some programs create */
    } else if (text_get_u64(s3_xml_next(&item, "Size"), INT64_MAX, &size)) {
        rc = visit_key(p, key, size, em);
    } else {
        rc = refuse_page(p, em);
    }
    return rc;
}

static struct bytes element_of(struct bytes xml, const char *tag)
{
    return text_trim(s3_xml_next(&xml, tag));
}

/* Return whether we can account for all that the page `xml` says. If we skipped
 * what we do not understand, a full bucket could look empty or end early, and
 * the nodes would then start without their data. */
static bool is_understood(const struct pages *p, struct bytes xml)
{
    size_t n_files = s3_xml_count(xml, "Contents");
    size_t n_folders = s3_xml_count(xml, "CommonPrefixes");
    struct bytes is_truncated = element_of(xml, "IsTruncated");
    struct bytes count = element_of(xml, "KeyCount");

    if (!text_alike(is_truncated, "true") &&
        !text_alike(is_truncated, "false")) {
        return false;
    }
    if (s3_xml_count(xml, "Key") != n_files ||
        s3_skip_past(&xml, "<![CDATA[")) {
        return false;
    }
    if (n_files > 0) {
        return true;
    }
    /* Stores differ in what they count, so we rely on KeyCount only here. */
    return n_folders > 0 ? p->scan->is_shallow
                         : count.len == 0 || text_is(count, "0");
}

/* Report the entries on the page that we have just received. Returns 1 if
 * another page follows. */
static int visit_page(struct pages *p, struct errmsg *em)
{
    struct bytes xml = buf_bytes(&p->s->x.answer);
    struct bytes rest = xml;
    struct bytes item;
    int rc = 0;

    if (!is_understood(p, xml)) {
        return refuse_page(p, em);
    }
    p->has_escapes = s3_has_escaped_keys(xml);
    xfree(p->entered);
    p->entered = nullptr;
    for (size_t n = s3_xml_count(xml, "Contents"); rc == 0 && n > 0; n--) {
        rc = visit_object(p, s3_xml_next(&rest, "Contents"), em);
    }
    rest = p->scan->is_shallow ? xml : text_bytes("");
    while (rc == 0 &&
           (item = s3_xml_next(&rest, "CommonPrefixes")).data != nullptr) {
        AUTO_FREE char *folder = s3_xml_key(item, "Prefix", p->has_escapes);

        rc = visit_key(p, folder, 0, em);
    }
    xfree(p->token);
    p->token = s3_xml_text(xml, "NextContinuationToken");
    return rc < 0 ? rc : text_alike(element_of(xml, "IsTruncated"), "true");
}

static int request_page(const struct pages *p, struct errmsg *em)
{
    AUTO_BUF query = {};

    if (p->token[0] != '\0' && p->entered == nullptr) {
        s3_escape(&query, "continuation-token=", p->token, "");
        buf_append_byte(&query, '&');
    }
    if (p->scan->is_shallow) {
        buf_append_str(&query, "delimiter=%2F&");
    }
    s3_escape(&query, "encoding-type=url&list-type=2&prefix=", p->prefix, "");
    /* Skip the remaining files in the subfolder that the server has entered. */
    if (p->entered != nullptr) {
        s3_escape(&query, "&start-after=", p->entered, "");
        buf_append_byte(&query, '/' + 1);
    }
    struct s3_request r = {"GET", .query = buf_cstr(&query),
                           .end = "</ListBucketResult>"};
    return s3_call(p->s, r, em);
}

/* A broken server could send us round in circles. To detect that, we remember
 * the continuation token of pages 1, 2, 4, 8 and so on, and fail if it comes up
 * again. */
static int scan_objects(struct objstore *d, const struct objstore_scan *scan,
                        struct errmsg *em)
{
    struct pages p = {s3_of(d), scan, .token = xstrdup("")};
    AUTO_FREE char *earlier = xstrdup("");
    int rc = 1;

    p.prefix = xasprintf("%s%s%s", p.s->prefix, scan->folder,
                         scan->folder[0] != '\0' ? "/" : "");
    for (size_t n = 1; rc > 0; n++) {
        rc = request_page(&p, em);
        rc = rc < 0 ? rc : visit_page(&p, em);
        if (rc > 0 && (p.token[0] == '\0' || strcmp(p.token, earlier) == 0)) {
            rc = refuse_page(&p, em);
        }
        if ((n & (n - 1)) == 0) {
            xfree(earlier);
            earlier = xstrdup(p.token);
        }
    }
    xfree(p.prefix);
    xfree(p.token);
    xfree(p.entered);
    return rc;
}

static int delete_object(struct objstore *d, const char *name,
                         struct errmsg *em)
{
    int rc = s3_call(s3_of(d), (struct s3_request){"DELETE", .name = name}, em);

    return rc == -ENOENT ? 0 : rc;
}

static void close_bucket(struct objstore *d)
{
    AUTO_FREE struct s3 *s = s3_of(d);

    s3_read_ahead(d, nullptr, 0);
    s3_http_close(&s->system);
    s3_keys_release(&s->keys);
    buf_release(&s->x.head);
    buf_release(&s->x.answer);
    xfree(s->prefix);
    xfree(s->region);
    xfree(s->bucket.path);
    xfree(s->sts.path);
    xfree(s->ca_file);
}

int s3_open(const char *url, struct vfs *fs, const struct s3_system *system,
            struct objstore **out, struct errmsg *em)
{
    static const struct objstore_ops ops = {
        .create = s3_upload_create,
        .append = s3_upload_append,
        .commit = s3_upload_commit,
        .release = s3_upload_release,
        .read = s3_read,
        .read_ahead = s3_read_ahead,
        .scan = scan_objects,
        .remove = delete_object,
        .sweep = s3_sweep,
        .close = close_bucket,
    };
    struct s3 *s = xcalloc(1, sizeof(*s));

    s->objstore.ops = &ops;
    s->fs = fs;
    s->system = system != nullptr ? *system : s3_http_open(s);
    s->system.part_bytes =
        s->system.part_bytes == 0 ? PART_BYTES : s->system.part_bytes;
    buf_init(&s->x.answer, s->system.part_bytes + 8 * MiB);
    int rc = s3_configure(s, url, em);

    if (rc < 0) {
        close_bucket(&s->objstore);
    } else {
        *out = &s->objstore;
    }
    return rc;
}
