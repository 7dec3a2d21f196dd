/* Goal: a write that ends in its own seal is cut off, and is not taken for
 * damage of the group before it. Method: parts of a log become zeros. */

#include "wal/repair.h"

#include "src/base/alloc.h"
#include "src/base/rng.h"
#include "tests/lib/test.h"
#include "tests/lib/wal_rig.h"

FIXTURE(rig_set_up, rig_tear_down);

/* Return the offset at which the data of the last seal begins. */
static size_t last_seal_data(struct bytes log)
{
    struct record rec;
    size_t found = 0;

    for (size_t at = 0;
         record_decode((struct bytes){log.data + at, log.len - at}, &rec) ==
         RECORD_OK;
         at += (size_t)rec.size) {
        found = record_is_seal(&rec) ? (size_t)(rec.pb.data.data - log.data)
                                     : found;
    }
    return found;
}

/* Return the last index of the log with zeros in [from, to), or an error. */
static int look_with_zeros(struct wal_rig *r, size_t from, size_t to)
{
    struct sim_vfs *v = sim_vfs_clone(r->v);
    char *path = rig_last_segment(r);
    struct wal_state found = {0};
    size_t len;
    uint8_t *p = sim_vfs_get(v, path, &len);

    memset(p + from, 0, min_size(to, len) - from);
    sim_vfs_put(v, path, (struct bytes){p, len});
    int rc = rig_look(r, v, &found, &r->em);

    rc = rc < 0 ? rc : (int)wal_state_last(&found);
    wal_state_release(&found);
    xfree(p);
    xfree(path);
    sim_vfs_free(v);
    return rc;
}

/* Write two groups, of which the second has several sectors. Returns the result
 * of last_seal_data. */
static size_t write_two_groups(struct wal_rig *r, uint64_t term, size_t size)
{
    size_t len;

    rig_must_create(r, 8192);
    assert_int_equal(rig_save(r, term, 1, 1, size, 0), 0);
    assert_int_equal(rig_sync(r), 0);
    rig_must_save(r, term, 2, 30, 0);
    char *path = rig_last_segment(r);
    uint8_t *p = sim_vfs_get(r->v, path, &len);
    size_t at = last_seal_data((struct bytes){p, len});

    xfree(p);
    xfree(path);
    return at;
}

TEST(test_write_ends_at_each_byte_of_the_data_of_its_seal)
{
    struct wal_rig *r = *state;
    size_t at = write_two_groups(r, 1, 20);

    for (size_t i = at; i < at + RECORD_GROUP_BYTES; i++) {
        assert_int_equal(look_with_zeros(r, i, SIZE_MAX), 1);
        assert_int_equal(look_with_zeros(r, i, at + RECORD_GROUP_BYTES),
                         ERR_DAMAGED);
    }
}

/* The data of a seal begins a sector only if its crc is a short varint, which
 * is rare. So try many logs. */
TEST(test_sector_with_the_data_of_a_seal_is_not_written)
{
    struct wal_rig *r = *state;
    size_t size = 200;
    struct rng rng;
    size_t at;

    rng_seed(&rng, 1);
    for (int i = 0;
         (at = write_two_groups(r, rng_next(&rng) >> 2, size)) != SECTOR_BYTES;
         i++) {
        assert_true(i < 100000);
        /* With the usual crc, the data begins two bytes later. */
        size = at < SECTOR_BYTES ? size + 1 : size - (at > SECTOR_BYTES + 2);
        rig_release(r);
    }
    assert_int_equal(look_with_zeros(r, at, SIZE_MAX), 1);
    assert_int_equal(look_with_zeros(r, at, at + SECTOR_BYTES), 1);
    assert_int_equal(rig_close(r), 0); /* a later seal proves the sync */
    assert_int_equal(look_with_zeros(r, at, at + SECTOR_BYTES), ERR_DAMAGED);
}
