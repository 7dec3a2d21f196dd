/* Goal: the reader returns each part as it was written, and detects damage.
 * Method: random contents on a disk in memory. */

#include "src/backup/gzip.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/rng.h"
#include "src/os/vfs.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define N_PARTS   5
#define PART_SIZE 200000

struct disk {
    struct sim_vfs *v;
    struct vfs_file *file;
    uint8_t *content; /* content of all parts */
};

static void open_file(struct disk *d)
{
    assert_int_equal(vfs_open(sim_vfs_base(d->v), "f.gz",
                              VFS_READ | VFS_WRITE | VFS_CREATE, &d->file),
                     0);
}

/* Each part is half noise, half text that can be compressed. */
static void set_up(void **state)
{
    static struct disk d;
    struct rng rng;
    uint64_t at = 0;

    rng_seed(&rng, 7);
    d.v = sim_vfs_new();
    d.content = xmalloc(N_PARTS * PART_SIZE);
    open_file(&d);
    for (size_t i = 0; i < N_PARTS; i++) {
        uint8_t *part = d.content + i * PART_SIZE;
        struct gzip_writer w;

        for (size_t k = 0; k < PART_SIZE; k++) {
            part[k] = (uint8_t)(k % 2 == 0 ? rng_next(&rng) : 'a');
        }
        gzip_begin(&w, d.file, at, GZIP_SMALL);
        assert_int_equal(gzip_put(&w, (struct bytes){part, 10}), 0);
        assert_int_equal(
            gzip_put(&w, (struct bytes){part + 10, PART_SIZE - 10}), 0);
        assert_int_equal(gzip_end(&w), 0);
        assert_true(w.at - at < PART_SIZE);
        at = w.at;
    }
    *state = &d;
}

static void tear_down(void **state)
{
    struct disk *d = *state;

    (void)vfs_close(d->file);
    sim_vfs_free(d->v);
    xfree(d->content);
}

FIXTURE(set_up, tear_down);

/* Read parts until the end or an error. Returns that error; *n is the number of
 * parts. */
static int read_parts(struct disk *d, size_t *n)
{
    struct gzip_reader r;
    struct buf b = {0};
    int rc;

    gzip_reader_init(&r, d->file);
    for (*n = 0; (rc = gzip_read_part(&r, &b)) == 0; ++*n) {
        assert_int_equal(b.len, PART_SIZE);
        assert_memory_equal(b.data, d->content + *n * PART_SIZE, PART_SIZE);
        buf_reset(&b);
    }
    assert_int_equal(b.len, 0);
    gzip_reader_release(&r);
    buf_release(&b);
    return rc;
}

TEST(test_parts_come_back)
{
    size_t n;

    assert_int_equal(read_parts(*state, &n), ERR_EOF);
    assert_int_equal(n, N_PARTS);
}

/* The file may also end exactly after a part, or within the header of the next
 * one. */
TEST(test_a_torn_part_is_not_read)
{
    struct disk *d = *state;
    uint64_t size = (uint64_t)sim_vfs_size(d->v, "f.gz");

    for (uint64_t len = size - 1; len > 0; len = len * 9 / 10) {
        size_t n;
        int rc;

        sim_vfs_cut(d->v, "f.gz", len);
        rc = read_parts(d, &n);
        assert_true(n < N_PARTS);
        assert_true(rc == ERR_TORN || rc == ERR_EOF);
    }
}

TEST(test_damage_is_found)
{
    struct disk *d = *state;
    uint64_t size = (uint64_t)sim_vfs_size(d->v, "f.gz");

    for (uint64_t at = size / 2; at < size; at += size / 50) {
        size_t n;
        int rc;

        sim_vfs_flip(d->v, "f.gz", at, 4);
        rc = read_parts(d, &n);
        assert_true(rc == ERR_DAMAGED || rc == ERR_TORN);
        assert_true(n >= N_PARTS / 2);
        sim_vfs_flip(d->v, "f.gz", at, 4);
    }
}

TEST(test_errors_of_the_disk_come_back)
{
    struct disk *d = *state;
    struct gzip_writer w;
    size_t n;

    sim_vfs_fail_once(d->v, 1, -EIO);
    assert_int_equal(read_parts(d, &n), -EIO);
    gzip_begin(&w, d->file, 0, GZIP_SMALL);
    sim_vfs_fail_once(d->v, 1, -ENOSPC);
    assert_int_equal(gzip_put(&w, (struct bytes){d->content, PART_SIZE}),
                     -ENOSPC);
    assert_int_equal(gzip_put(&w, (struct bytes){d->content, 1}), -ENOSPC);
    assert_int_equal(gzip_end(&w), -ENOSPC);
}

/* Reads may be in any order, and may extend beyond the end. */
TEST(test_a_view_is_read_as_a_file)
{
    static const uint64_t places[] = {0, 100, 50, 150000, 199990, 3};
    struct disk *d = *state;
    struct vfs_file *view = gzip_view(d->file, PART_SIZE);

    assert_int_equal(vfs_size(view), PART_SIZE);
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        uint8_t got[1000];
        uint64_t left = PART_SIZE - places[i];
        size_t want = left < sizeof(got) ? (size_t)left : sizeof(got);

        assert_int_equal(vfs_pread(view, got, sizeof(got), places[i]), want);
        assert_memory_equal(got, d->content + places[i], want);
    }
    assert_int_equal(vfs_close(view), 0);
}
