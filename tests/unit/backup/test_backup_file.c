/* Goal: a backup is read in one pass, any damage is noticed before its content
 * is used, and leaving out the history changes nothing else. Method: backups in
 * memory, behind a file that counts what is read. */

#include "src/backup/backup_file.h"

#include "proto/pb_append.h"
#include "src/backup/backup_format.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/os/vfs.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

/* To find the data, the reader looks at most this far ahead, twice. */
#define PEEKED_MAX (2 * (RAFT_SNAPSHOT_FRONT_MAX + 1))

static struct kvstore *original;
static struct kvstore *loaded;
static struct buf backup;
static size_t n_read;

static int64_t read_backup(struct vfs_file *f, void *p, size_t len,
                           uint64_t off)
{
    size_t n = min_size(len, backup.len - (size_t)off);

    (void)f;
    memcpy(p, backup.data + off, n);
    n_read += n;
    return (int64_t)n;
}

static int64_t size_of_backup(struct vfs_file *f)
{
    (void)f;
    return (int64_t)backup.len;
}

static const struct vfs_file_ops ops = {.pread = read_backup,
                                        .size = size_of_backup};
static struct vfs_file file = {&ops};

static void request(const char *text)
{
    struct buf answer = {0};

    kv_answer(original, text, &answer);
    buf_release(&answer);
}

/* Write a backup of `original`. Its snapshot has `preface` unless that is
 * empty. */
static void back_up(struct bytes preface)
{
    struct backup_hash *hash = backup_hash_begin();
    struct buf content = {0};
    struct buf front = {0};

    assert_int_equal(kvstore_snapshot(original, &content), 0);
    struct raft_snapshot *snap =
        raft_snapshot_make(5, 2, &(struct conf_state){0}, buf_bytes(&content));

    pb_append_bytes(&front, 1, preface);
    size_t len = front.len + raft_snapshot_size(snap);
    size_t hashed = (size_t)backup_size(len) - BACKUP_HASH;

    buf_reset(&backup);
    uint8_t *p = memset(buf_reserve(&backup, hashed + BACKUP_HASH), 0, hashed);

    backup_put_head(len, p);
    memcpy(p + BACKUP_BLOCK, buf_cstr(&front), front.len);
    (void)raft_snapshot_encode(snap, p + BACKUP_BLOCK + front.len);
    backup_hash_add(hash, p, hashed);
    backup_hash_end(hash, p + hashed);
    buf_commit(&backup, hashed + BACKUP_HASH);
    raft_snapshot_unref(snap);
    buf_release(&content);
    buf_release(&front);
}

static void set_up(void **state)
{
    original = kv_new_store();
    loaded = kvstore_new(0);
    request("put a 1");
    request("put b 2");
}

static void tear_down(void **state)
{
    kvstore_free(original);
    kvstore_free(loaded);
    buf_release(&backup);
}

FIXTURE(set_up, tear_down);

static int load(bool skips_history, struct errmsg *em)
{
    struct backup_origin origin;
    struct backup_file b;
    int rc = backup_file_open(&file, "file", &b, em);

    b.skips_history = skips_history;
    n_read = 0;
    rc = rc < 0 ? rc : backup_file_load(&b, loaded, &origin, NULL, em);
    if (rc == 0) {
        assert_int_equal(origin.index, 5);
        assert_int_equal(origin.term, 2);
        assert_int_equal(origin.revision, kvstore_revision(original));
    }
    return rc;
}

static int check(struct errmsg *em)
{
    struct backup_file b;
    int rc = backup_file_open(&file, "file", &b, em);

    n_read = 0;
    return rc < 0 ? rc : backup_file_check(&b, em);
}

static void assert_same_snapshot(const struct kvstore *a,
                                 const struct kvstore *b)
{
    struct buf of_a = {0};
    struct buf of_b = {0};

    assert_int_equal(kvstore_snapshot(a, &of_a), 0);
    assert_int_equal(kvstore_snapshot(b, &of_b), 0);
    assert_true(bytes_equal(buf_bytes(&of_a), buf_bytes(&of_b)));
    buf_release(&of_a);
    buf_release(&of_b);
}

TEST(test_each_byte_is_read_once)
{
    static const uint8_t table[100] = {RAFT_PREFACE_MARK};
    const struct bytes prefaces[] = {{0}, {table, sizeof(table)}};
    struct errmsg em;

    for_each_row (i, prefaces) {
        back_up(prefaces[i]);
        assert_int_equal(check(&em), 0);
        assert_in_range(n_read, backup.len, backup.len + PEEKED_MAX);
        assert_int_equal(load(false, &em), 0);
        assert_in_range(n_read, backup.len, backup.len + PEEKED_MAX);
        assert_same_snapshot(original, loaded);
    }
}

TEST(test_any_damaged_byte_is_noticed_and_nothing_is_loaded)
{
    static const uint8_t table[10] = {RAFT_PREFACE_MARK};
    struct errmsg em;

    back_up((struct bytes){table, sizeof(table)});
    for (size_t i = 0; i < backup.len; i++) {
        backup.data[i] ^= 1;
        assert_int_equal(check(&em), ERR_DAMAGED);
        assert_int_equal(load(true, &em), ERR_DAMAGED);
        assert_int_equal(kvstore_len(loaded), 0);
        if (i >= BACKUP_BLOCK) {
            assert_string_equal(em.text,
                                "file is damaged: its checksum is wrong");
        }
        backup.data[i] ^= 1;
    }
}

/* We compare after each request, so that each kind of change is once the last
 * one. */
TEST(test_skipping_the_history_is_like_compacting_it)
{
    static const char *const requests[] = {
        "put a 2",         "delete b",
        "grant 7 60",      "put c 1 lease=7",
        "put d 1",         "compact 6",
        "put b 3",         "if then put a 3 delete d put e 1 else end",
        "put c 2 lease=7", "revoke 7",
        "delete a..z",
    };
    struct errmsg em;

    for_each_row (i, requests) {
        struct kvstore *whole = kvstore_new(0);

        request(requests[i]);
        back_up((struct bytes){0});
        assert_int_equal(load(false, &em), 0);
        struct kvstore *swapped = loaded;

        loaded = whole;
        whole = swapped;
        assert_int_equal(load(true, &em), 0);
        assert_int_equal(kvstore_compacted(loaded), kvstore_revision(original));
        kvstore_go_on_at(whole, 0);
        kvstore_go_on_at(loaded, 0);
        assert_same_snapshot(whole, loaded);
        kvstore_free(whole);
    }
    assert_int_equal(kvstore_revision(original), 12);
}
