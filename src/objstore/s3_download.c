/* Reads files from a bucket. We use a separate GET for each part, so that a
 * lost connection only costs us that part.
 *
 * When the caller opens a file that it has named in objstore_read_ahead, we
 * fetch the beginning of this file and of the next ones in parallel. We ignore
 * failures at that point. Such a file is later read in the normal way, which
 * retries or reports the error. */

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/objstore/s3_client.h"

#define AHEAD_BYTES (256 * KiB) /* how much of each file is read ahead */
#define RANGE_SIZE  64

static void print_range(uint64_t at, size_t len, char out[RANGE_SIZE])
{
    (void)snprintf(out, RANGE_SIZE, "bytes=%" PRIu64 "-%" PRIu64, at,
                   at + len - 1);
}

/* --- reading ahead --- */

static void release_batch(struct s3_ahead *a)
{
    for (size_t i = 0; i < a->end - a->first; i++) {
        buf_release(&a->batch[i].head);
        buf_release(&a->batch[i].answer);
    }
    a->first = a->end = 0;
}

void s3_read_ahead(struct objstore *d, const char *const *names, size_t n)
{
    struct s3_ahead *a = &s3_of(d)->ahead;

    release_batch(a);
    vfs_names_release(&a->files);
    if (n > 0) {
        a->files = (struct vfs_names){xcalloc(n, sizeof(char *)), n};
    }
    for (size_t i = 0; i < n; i++) {
        a->files.names[i] = xstrdup(names[i]);
    }
}

/* Discard the current batch, and prefetch a new one, starting with
 * files[first]. */
static void fetch_batch(struct s3 *s, size_t first)
{
    struct s3_ahead *a = &s->ahead;
    size_t n = min_size(a->files.n - first, S3_PARALLEL_MAX);
    struct s3_request requests[S3_PARALLEL_MAX];
    char range[RANGE_SIZE];

    release_batch(a);
    print_range(0, min_size(AHEAD_BYTES, s->system.part_bytes), range);
    for (size_t i = 0; i < n; i++) {
        requests[i] = (struct s3_request){"GET", a->files.names[first + i],
                                          .range = range};
        a->batch[i] = (struct s3_exchange){.status = 0};
        buf_init(&a->batch[i].answer, AHEAD_BYTES);
    }
    s3_try_all(s, requests, n, a->batch);
    a->first = first;
    a->end = first + n;
}

/* Return the prefetched response for `name`, fetching its batch first if
 * necessary. Returns NULL if the file is not in the prefetch list, or if its
 * request failed. */
static struct s3_exchange *find_ahead(struct s3 *s, const char *name)
{
    struct s3_ahead *a = &s->ahead;
    size_t i = a->first;

    while (i < a->files.n && strcmp(a->files.names[i], name) != 0) {
        i++;
    }
    if (i == a->files.n) {
        return nullptr;
    }
    if (i >= a->end) {
        fetch_batch(s, i);
    }
    struct s3_exchange *x = &a->batch[i - a->first];

    return x->status == 0 ? nullptr : x;
}

/* --- reading a file --- */

struct download {
    struct vfs_file file;
    struct s3 *s;
    char *name;
    uint64_t size;   /* 0 before the first response */
    uint64_t at;     /* where `part` starts in the file */
    struct buf part; /* the last part that was received */
};

/* Move the response body from `x` into f->part. Returns false if it does not
 * contain the byte at offset `at`, or if the file's size has changed. */
static bool take_part(struct download *f, uint64_t at, struct s3_exchange *x)
{
    struct bytes given = s3_field(buf_bytes(&x->head), "content-range");
    uint64_t first = 0;
    uint64_t size = x->answer.len;
    bool is_valid = true;

    if (x->status == 206 || given.len > 0) {
        /* Content-Range has the form "bytes FIRST-LAST/SIZE". rclone sends it
         * with status 200 instead of 206. */
        (void)text_cut(&given, ' ');
        is_valid = text_get_u64(text_cut(&given, '-'), at, &first) &&
                   text_cut(&given, '/').len > 0 &&
                   text_get_u64(given, INT64_MAX, &size);
    }
    uint64_t end = first + x->answer.len;
    bool is_replaced = f->size > 0 && f->size != size;
    bool has_byte = size == 0 || at < end;

    if (!is_valid || is_replaced || !has_byte || end > size) {
        return false;
    }
    buf_release(&f->part);
    f->part = x->answer;
    f->at = first;
    f->size = size;
    buf_init(&x->answer, buf_limit(&f->part));
    x->status = 0; /* mark the response as used */
    return true;
}

static int fetch_part(struct download *f, uint64_t at, struct errmsg *em)
{
    struct s3 *s = f->s;
    char range[RANGE_SIZE];

    print_range(at, s->system.part_bytes, range);
    int rc =
        s3_call(s, (struct s3_request){"GET", f->name, .range = range}, em);

    /* An empty file has no first byte, so the store answers 416 to our range.
     * That is not an error. */
    if (rc < 0) {
        return s->x.status == 416 && at == 0 && f->size == 0 ? 0 : rc;
    }
    if (!take_part(f, at, &s->x)) {
        return errmsg_text(
            em, -EIO,
            "GET %s/%s: the response lacks the %s, or the file was replaced",
            s->objstore.location, f->name, range);
    }
    return 0;
}

static int64_t read_download(struct vfs_file *file, void *p, size_t len,
                             uint64_t off)
{
    struct download *f = container_of(file, struct download, file);
    size_t done = 0;

    while (done < len && off + done < f->size) {
        uint64_t at = off + done;

        if (at < f->at || at >= f->at + f->part.len) {
            int rc = fetch_part(f, at, &f->s->objstore.read_error);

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
    return (int64_t)container_of(file, struct download, file)->size;
}

static int close_download(struct vfs_file *file)
{
    AUTO_FREE struct download *f = container_of(file, struct download, file);

    buf_release(&f->part);
    xfree(f->name);
    return 0;
}

int s3_read(struct objstore *d, const char *name, struct vfs_file **out,
            struct errmsg *em)
{
    static const struct vfs_file_ops ops = {
        .close = close_download, .pread = read_download, .size = download_size};
    struct download *f = xmalloc(sizeof(*f));

    *f = (struct download){{&ops}, s3_of(d), xstrdup(name), .size = 0};
    struct s3_exchange *ahead = find_ahead(f->s, name);
    bool has_part = ahead != nullptr && take_part(f, 0, ahead);
    int rc = has_part ? 0 : fetch_part(f, 0, em);

    if (rc < 0) {
        (void)close_download(&f->file);
    } else {
        *out = &f->file;
    }
    return rc;
}
