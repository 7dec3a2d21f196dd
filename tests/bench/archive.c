/* Writes a large archive without a cluster, to measure how fast it is read:
 *
 *   archive DIR KEYS CHANGES
 *   time raftexample restore DIR ...
 *
 * The archive has a backup of KEYS keys, and then CHANGES random changes of
 * them. One in 20 deletes its key, and one in 20 gives it a lease of its own. A
 * value has 100 bytes. The same arguments always give the same archive. */

#include <inttypes.h>

#include "src/archive/folder.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"
#include "tests/lib/archive_base.h"

#define BEGIN      INT64_C(1797948000) /* 2026-12-22T14:00:00Z */
#define PER_SECOND 1000                /* changes */
#define ONE_IN     20                  /* changes per deletion or lease */
#define TTL        3600
#define VALUE_LEN  100
#define PART_BYTES MiB /* text in one gzip stream */

struct key {
    uint64_t created; /* 0 if the key does not exist */
    uint64_t version;
};

struct archive {
    struct rng rng;
    struct key *keys;
    uint64_t n_keys;
    char name[40]; /* name of the last key */
    char value[VALUE_LEN + 1];
};

static struct bytes key_of(struct archive *a, uint64_t i)
{
    (void)snprintf(a->name, sizeof(a->name), "/services/%07" PRIu64 "/state",
                   i);
    return text_bytes(a->name);
}

static struct bytes random_value(struct archive *a)
{
    for (size_t at = 0; at < VALUE_LEN; at += 10) {
        (void)snprintf(a->value + at, 11, "%09" PRIu64 " ",
                       rng_below(&a->rng, 1000000000));
    }
    return text_bytes(a->value);
}

/* Write a backup of all keys. Returns its revision. */
static uint64_t put_base(struct archive *a, struct vfs *fs, const char *dir)
{
    struct kvstore *s = kvstore_new(1);
    uint64_t revision = 1;

    kvstore_begin_revisions(s);
    for (uint64_t i = 0; i < a->n_keys; i++) {
        revision = kvstore_set(s, key_of(a, i), random_value(a));
        a->keys[i] = (struct key){revision, 1};
    }
    (void)kvstore_compact(s, revision);
    kvstore_tidy(s, SIZE_MAX);
    archive_base_write(fs, dir, s, BEGIN);
    kvstore_free(s);
    return revision;
}

/* Make the next change of a random key. */
static void make_change(struct archive *a, struct line *l)
{
    uint64_t i = rng_below(&a->rng, a->n_keys);
    struct key *k = &a->keys[i];

    l->pair = (struct kv_pair){.key = key_of(a, i)};
    if (k->created != 0 && rng_below(&a->rng, ONE_IN) == 0) {
        l->kind = LINE_DELETION;
        k->created = 0;
        return;
    }
    k->version = k->created == 0 ? 1 : k->version + 1;
    k->created = k->created == 0 ? l->revision : k->created;
    l->kind = LINE_PUT;
    l->pair.value = random_value(a);
    l->pair.numbers =
        (struct kv_numbers){l->revision, k->created, k->version, 0};
    if (rng_below(&a->rng, ONE_IN) == 0) {
        /* The store chooses negative ids. */
        l->pair.numbers.lease =
            (int64_t)l->revision + (l->revision % 2 == 0 ? INT64_MIN : 0);
        l->pair.ttl = TTL;
    }
}

static void put_changes(struct archive *a, struct vfs_file *file,
                        uint64_t revision, uint64_t n)
{
    struct line l = {.kind = LINE_MARK, .revision = revision, .second = BEGIN};
    struct gzip_writer w = {.at = 0};
    struct buf text;

    buf_init(&text, BUF_UNLIMITED);
    line_print(&text, &l);
    for (uint64_t i = 0; i < n; i++) {
        l.revision++;
        l.second = BEGIN + 1 + (int64_t)(i / PER_SECOND);
        make_change(a, &l);
        line_print(&text, &l);
        if (text.len >= PART_BYTES || i + 1 == n) {
            gzip_begin(&w, file, w.at, GZIP_SMALL);
            (void)gzip_put(&w, buf_bytes(&text));
            ASSERT(gzip_end(&w) == 0);
            buf_reset(&text);
        }
    }
    buf_release(&text);
}

int main(int argc, char **argv)
{
    struct vfs *fs = vfs_posix();
    struct archive a = {.n_keys = 0};
    uint64_t n_changes = 0;
    struct vfs_file *file;
    uint64_t revision;
    char *path;
    int rc;

    if (argc != 4 ||
        !text_get_u64(text_bytes(argv[2]), UINT32_MAX, &a.n_keys) ||
        !text_get_u64(text_bytes(argv[3]), UINT32_MAX, &n_changes) ||
        a.n_keys == 0) {
        (void)fprintf(stderr, "usage: archive DIR KEYS CHANGES\n");
        return 2;
    }
    rng_seed(&a.rng, 1);
    a.keys = xcalloc((size_t)a.n_keys, sizeof(*a.keys));
    revision = put_base(&a, fs, argv[1]);
    path = folder_changes_path(argv[1], revision);
    rc = vfs_open(fs, path, VFS_WRITE | VFS_CREATE | VFS_TRUNC, &file);
    if (rc < 0) {
        (void)fprintf(stderr, "%s: %s\n", path, err_str(rc));
        return 1;
    }
    put_changes(&a, file, revision, n_changes);
    (void)vfs_close(file);
    xfree(path);
    xfree(a.keys);
    return 0;
}
