/* Writes files to a bucket.
 *
 * If a file fits into one part, we send it with a single PUT. For a larger
 * file, we create a multipart upload, send the parts, and complete it. After an
 * error we abort it.
 *
 * Each body is protected by its SHA-256 in the signature, and by Content-MD5,
 * which buckets with object lock require. We do not send the newer
 * x-amz-checksum fields, because many stores reject them.
 *
 * Any response can be lost, and s3_call then repeats the request. This is what
 * happens in each step:
 *
 *   create    We get a second upload. The first stays empty, until
 *             objstore_sweep or a lifecycle rule aborts it.
 *   part      The part replaces itself. So does a plain PUT.
 *   abort     The store no longer knows the upload, which is what we wanted.
 *   complete  The store may no longer know the upload, or a conditional request
 *             may find our own file in its way. The same goes for a conditional
 *             PUT. We then look at the file to see whose it is
 *             (settle_doubt). */

#include <errno.h>
#include <openssl/evp.h>

#include "src/base/alloc.h"
#include "src/objstore/s3_client.h"

#define MD5_BYTES 16
#define ETAG_SIZE 64

#define COMPLETION_BEGIN                                                       \
    "<CompleteMultipartUpload "                                                \
    "xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"

struct s3_upload {
    struct objstore_upload upload;
    struct s3 *s;
    char *name;
    char *id;              /* id of the multipart upload, or NULL */
    struct buf part;       /* bytes that are not sent yet */
    struct buf completion; /* XML for the final request, listing the parts */
    struct buf digests;    /* the MD5 of each body that we have sent */
    unsigned n_parts;      /* 0 for a single PUT */
};

static struct s3_upload *upload_of(struct objstore_upload *upload)
{
    return container_of(upload, struct s3_upload, upload);
}

/* Append the MD5 of `v`. Returns false if OpenSSL is set up to refuse MD5. */
static bool put_md5(struct buf *out, struct bytes v)
{
    uint8_t md5[MD5_BYTES];

    return EVP_Digest(v.data, v.len, md5, nullptr, EVP_md5(), nullptr) &&
           buf_append(out, md5, sizeof(md5)) == 0;
}

/* --- whose file is it? --- */

enum owner {
    OWNER_UNKNOWN,
    OWNER_US,
    OWNER_OTHER
};

/* Compute the ETag that S3 would give our file, unless it encrypts it with KMS.
 * For a single PUT, this is the content's MD5. For a multipart upload, S3
 * hashes the parts' MD5s again, and appends the number of parts. */
static void print_etag(const struct s3_upload *u, char out[ETAG_SIZE])
{
    AUTO_BUF md5 = {};

    if (u->n_parts == 0) {
        s3_print_hex(buf_bytes(&u->digests), out);
        return;
    }
    (void)put_md5(&md5, buf_bytes(&u->digests));
    s3_print_hex(buf_bytes(&md5), out);
    (void)snprintf(out + strlen(out), ETAG_SIZE - strlen(out), "-%u",
                   u->n_parts);
}

/* Check whether the bucket lists our file with the ETag that we expect. This
 * saves a download, and works without read permission. A different ETag proves
 * nothing, because a store may compute it in another way. */
static bool is_listed(struct s3_upload *u)
{
    struct s3 *s = u->s;
    struct buf query = {};
    char expected[ETAG_SIZE];

    /* If our key exists, it sorts first among all keys with this prefix, so one
     * result is enough. */
    s3_escape(&query,
              "encoding-type=url&list-type=2&max-keys=1&prefix=", s->prefix,
              "");
    s3_escape(&query, "", u->name, "");
    struct s3_request r = {"GET", .query = buf_cstr(&query),
                           .end = "</ListBucketResult>"};
    int rc = s3_call(s, r, nullptr);

    buf_release(&query);
    if (rc < 0) {
        return false;
    }
    struct bytes xml = buf_bytes(&s->x.answer);
    bool has_escapes = s3_has_escaped_keys(xml);
    struct bytes item = s3_xml_next(&xml, "Contents");
    AUTO_FREE char *our_key = xasprintf("%s%s", s->prefix, u->name);
    AUTO_FREE char *key = s3_xml_key(item, "Key", has_escapes);
    AUTO_FREE char *etag = s3_xml_text(item, "ETag");

    print_etag(u, expected);
    return strcmp(key, our_key) == 0 && strstr(etag, expected) != nullptr;
}

/* Download `file`, and compare each part's MD5 with what we sent. The caller
 * has checked that the size matches. */
static enum owner compare_content(struct s3_upload *u, struct vfs_file *file)
{
    size_t part_bytes = u->s->system.part_bytes;
    AUTO_FREE uint8_t *part = xmalloc(part_bytes);
    AUTO_BUF digests = {};
    enum owner owner = OWNER_UNKNOWN;

    for (uint64_t at = 0; digests.len < u->digests.len; at += part_bytes) {
        int64_t n = vfs_pread(file, part, part_bytes, at);

        if (n < 0 || !put_md5(&digests, (struct bytes){part, (size_t)n})) {
            break;
        }
    }
    if (digests.len == u->digests.len) {
        owner = bytes_equal(buf_bytes(&digests), buf_bytes(&u->digests))
                    ? OWNER_US
                    : OWNER_OTHER;
    }
    return owner;
}

/* Find out whether the file in the bucket is the one that we uploaded. */
static enum owner find_owner(struct s3_upload *u)
{
    struct vfs_file *file;

    if (u->digests.len == 0) {
        return OWNER_UNKNOWN; /* we have no MD5 to compare with */
    }
    if (is_listed(u)) {
        return OWNER_US;
    }
    /* A missing file proves nothing. The store may still be joining the parts,
     * which can take minutes. */
    if (s3_read(&u->s->objstore, u->name, &file, nullptr) < 0) {
        return OWNER_UNKNOWN;
    }
    enum owner owner = vfs_size(file) == (int64_t)u->upload.size
                           ? compare_content(u, file)
                           : OWNER_OTHER;

    (void)vfs_close(file);
    return owner;
}

/* The upload's last request has ended with `rc`. Return whether we should check
 * if the file was stored anyway.
 *
 * A repeated plain PUT can only be refused because of our first attempt if the
 * store forbids overwriting. Any other error means that the store is down, and
 * more requests would only delay our report. */
static bool is_in_doubt(const struct s3_upload *u, int rc)
{
    bool is_plain_put = u->id == nullptr && !u->upload.keeps_existing;

    if (rc == 0 || !u->s->may_have_succeeded) {
        return false;
    }
    return !is_plain_put || rc == -EACCES;
}

/* The upload's last request has failed with `rc`, but an earlier attempt may
 * have stored the file. Return 0 if it did. If we cannot tell, our message says
 * so, because "already exists" or "discarded" could be untrue. */
static int settle_doubt(struct s3_upload *u, int rc)
{
    bool is_misleading = rc == -EEXIST || s3_is_refusal(u->s, "NoSuchUpload");
    struct errmsg *why = &u->upload.why;
    enum owner owner = find_owner(u);

    if (owner == OWNER_US) {
        return 0;
    }
    if (objstore_check(&u->s->objstore, why) < 0) {
        return ERR_STOPPED;
    }
    if (owner == OWNER_OTHER && rc == -EEXIST) {
        return rc;
    }
    if (!is_misleading) {
        return errmsg_prefix(
            why, rc,
            "the upload may have succeeded, but its last request has failed");
    }
    return errmsg_text(
        why, -EIO,
        "write %s/%s: a response was lost, so this upload may have succeeded, "
        "but %s: check the file, or upload it again",
        u->s->objstore.location, u->name,
        owner == OWNER_OTHER ? "the file has other content at the moment"
                             : "the file cannot be read back to confirm that");
}

/* --- uploading --- */

struct objstore_upload *s3_upload_create(struct objstore *d, const char *name)
{
    struct s3_upload *u = xcalloc(1, sizeof(*u));

    u->s = s3_of(d);
    u->name = xstrdup(name);
    buf_init(&u->part, u->s->system.part_bytes);
    buf_append_str(&u->completion, COMPLETION_BEGIN);
    return &u->upload;
}

/* Send the request `r` with u->part as its body. */
static int put_body(struct s3_upload *u, struct s3_request r)
{
    AUTO_BUF base64 = {};

    r.body = buf_bytes(&u->part);
    if (put_md5(&u->digests, r.body)) {
        const uint8_t *md5 = u->digests.data + u->digests.len - MD5_BYTES;

        text_put_base64(&base64, (struct bytes){md5, MD5_BYTES});
        r.content_md5 = buf_cstr(&base64);
    }
    return s3_call(u->s, r, &u->upload.why);
}

static int begin_parts(struct s3_upload *u)
{
    struct s3_request r = {"POST", u->name, "uploads=", .end = "</UploadId>"};
    int rc = s3_call(u->s, r, &u->upload.why);

    if (rc < 0) {
        return rc;
    }
    u->id = s3_xml_text(buf_bytes(&u->s->x.answer), "UploadId");
    if (u->id[0] == '\0') {
        /* We must not send parts without an id, because the store could mistake
         * one for the whole file. */
        return errmsg_text(&u->upload.why, -EIO,
                           "POST %s/%s: the response has no UploadId",
                           u->s->objstore.location, u->name);
    }
    return 0;
}

static int send_part(struct s3_upload *u)
{
    AUTO_BUF query = {};
    int rc = u->id == nullptr ? begin_parts(u) : 0;

    if (rc < 0) {
        return rc;
    }
    buf_printf(&query, "partNumber=%u", ++u->n_parts);
    s3_escape(&query, "&uploadId=", u->id, "");
    rc = put_body(
        u, (struct s3_request){"PUT", u->name, .query = buf_cstr(&query)});
    struct bytes etag = s3_field(buf_bytes(&u->s->x.head), "etag");

    buf_printf(&u->completion,
               "<Part><PartNumber>%u</PartNumber><ETag>%.*s</ETag></Part>",
               u->n_parts, (int)etag.len, etag.data);
    buf_reset(&u->part);
    return rc;
}

int s3_upload_append(struct objstore_upload *upload, struct bytes piece)
{
    struct s3_upload *u = upload_of(upload);
    int rc = 0;

    for (size_t at = 0, n; rc == 0 && at < piece.len; at += n) {
        n = min_size(piece.len - at, buf_limit(&u->part) - u->part.len);
        rc = n == 0 ? send_part(u) : buf_append(&u->part, piece.data + at, n);
    }
    return rc;
}

static int complete_parts(struct s3_upload *u)
{
    AUTO_BUF query = {};

    s3_escape(&query, "uploadId=", u->id, "");
    buf_append_str(&u->completion, "</CompleteMultipartUpload>");
    struct s3_request r = {"POST",
                           u->name,
                           buf_cstr(&query),
                           .end = "</CompleteMultipartUploadResult>",
                           .body = buf_bytes(&u->completion),
                           .keeps_existing = u->upload.keeps_existing};
    return s3_call(u->s, r, &u->upload.why);
}

int s3_upload_commit(struct objstore_upload *upload)
{
    struct s3_upload *u = upload_of(upload);
    int rc;

    if (u->id == nullptr) {
        rc = put_body(
            u, (struct s3_request){"PUT", u->name,
                                   .keeps_existing = upload->keeps_existing});
    } else {
        rc = send_part(u);
        if (rc < 0) {
            return rc;
        }
        rc = complete_parts(u);
    }
    return is_in_doubt(u, rc) ? settle_doubt(u, rc) : rc;
}

/* --- aborting uploads --- */

static int abort_upload(struct s3 *s, const char *name, const char *id,
                        struct errmsg *em)
{
    struct buf query = {};

    if (id[0] == '\0') {
        return 0; /* without an id, the request could delete the file itself */
    }
    s3_escape(&query, "uploadId=", id, "");
    int rc = s3_call(
        s, (struct s3_request){"DELETE", name, .query = buf_cstr(&query)}, em);

    buf_release(&query);
    return s3_is_refusal(s, "NoSuchUpload") ? 0 : rc;
}

void s3_upload_release(struct objstore_upload *upload)
{
    AUTO_FREE struct s3_upload *u = upload_of(upload);

    if (upload->rc < 0 && u->id != nullptr) {
        /* If this fails too, objstore_sweep aborts the upload later. */
        (void)abort_upload(u->s, u->name, u->id, nullptr);
    }
    buf_release(&u->part);
    buf_release(&u->completion);
    buf_release(&u->digests);
    xfree(u->id);
    xfree(u->name);
}

/* S3 lists at most 1,000 unfinished uploads at a time. If there are more, the
 * next sweep aborts them. */
int s3_sweep(struct objstore *d, const char *folder, struct errmsg *em)
{
    struct s3 *s = s3_of(d);
    AUTO_FREE char *prefix =
        xasprintf("%s%s%s", s->prefix, folder, *folder ? "/" : "");
    AUTO_BUF query = {};
    struct bytes xml;
    struct bytes item;

    s3_escape(&query, "prefix=", prefix, "");
    buf_append_str(&query, "&uploads=");
    int rc =
        s3_call(s, (struct s3_request){"GET", .query = buf_cstr(&query)}, em);
    AUTO_FREE uint8_t *listing = buf_detach(&s->x.answer, &xml.len);

    xml.data = listing;
    while (rc == 0 && (item = s3_xml_next(&xml, "Upload")).data != nullptr) {
        AUTO_FREE char *key = s3_xml_text(item, "Key");
        AUTO_FREE char *id = s3_xml_text(item, "UploadId");

        /* A store may list uploads outside our prefix, and we must not abort
         * those. Nor is an upload ours if its name has a line break. */
        if (text_starts_with(text_bytes(key), prefix) &&
            strpbrk(key, "\r\n") == nullptr) {
            rc = abort_upload(s, key + strlen(s->prefix), id, em);
        }
    }
    return rc;
}
