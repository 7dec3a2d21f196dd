/* Writes a large archive without a cluster, to measure how fast it is read:
 *
 *   archive DIR KEYS CHANGES [PER-SECOND]
 *   time raftexample restore DIR ...
 *
 * The archive has a backup of KEYS keys, and then CHANGES random changes of
 * them. One in 20 deletes its key, and one in 20 gives it a lease of its own. A
 * value has 100 bytes. The same arguments always give the same archive. */

#include <inttypes.h>

#include "src/archive/file_lines.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"
#include "tests/lib/archive_base.h"

#define BEGIN      INT64_C(1797948000) /* 2026-12-22T14:00:00Z */
#define PER_SECOND 1000                /* changes, by default */
#define ONE_IN     20                  /* changes per deletion or lease */
#define TTL        3600
#define VALUE_LEN  100
#define FILE_S     3 /* seconds in a file; no files are joined */

struct key {
    uint64_t created; /* 0 if the key does not exist */
    uint64_t version;
};

struct archive {
    struct rng rng;
    struct key *keys;
    uint64_t n_keys;
    uint64_t per_second;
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

/* Write a backup of all keys. Returns its point. */
static struct point put_base(struct archive *a, struct vfs *fs, const char *dir)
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
    struct archive_file f = {
        .is_base = true, .to = {revision, 1}, .until = BEGIN};
    char *path = archive_file_name(dir, &f);

    archive_base_put(fs, path, s);
    xfree(path);
    kvstore_free(s);
    return f.to;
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

static void put_changes(struct archive *a, struct vfs *fs, const char *dir,
                        struct point from, uint64_t n)
{
    struct archive_file f = {.from = from, .to = from, .since = BEGIN};
    struct buf text = {0};

    for (uint64_t i = 0; i < n; i++) {
        struct line l = {.revision = ++f.to.revision,
                         .second = BEGIN + 1 + (int64_t)(i / a->per_second)};

        if (text.len == 0) {
            file_head_print(&text, &(struct file_head){.member = 1});
        }
        make_change(a, &l);
        line_print(&text, &l);
        f.to.sum += change_sum(l.revision, l.kind == LINE_DELETION, &l.pair);
        if ((i + 1) % (FILE_S * a->per_second) == 0 || i + 1 == n) {
            f.number++;
            f.until = l.second;
            char *path = archive_file_name(dir, &f);

            archive_stream_append(fs, path, buf_bytes(&text));
            xfree(path);
            buf_reset(&text);
            f.from = f.to;
            f.since = f.until;
        }
    }
    buf_release(&text);
}

int main(int argc, char **argv)
{
    struct vfs *fs = vfs_posix();
    struct archive a = {.per_second = PER_SECOND};
    uint64_t n_changes = 0;

    if (argc < 4 || argc > 5 ||
        !text_get_u64(text_bytes(argv[2]), UINT32_MAX, &a.n_keys) ||
        !text_get_u64(text_bytes(argv[3]), UINT32_MAX, &n_changes) ||
        (argc == 5 &&
         !text_get_u64(text_bytes(argv[4]), UINT32_MAX, &a.per_second)) ||
        a.n_keys == 0 || a.per_second == 0) {
        (void)fprintf(stderr, "usage: archive DIR KEYS CHANGES [PER-SECOND]\n");
        return 2;
    }
    rng_seed(&a.rng, 1);
    a.keys = xcalloc((size_t)a.n_keys, sizeof(*a.keys));
    put_changes(&a, fs, argv[1], put_base(&a, fs, argv[1]), n_changes);
    xfree(a.keys);
    return 0;
}
