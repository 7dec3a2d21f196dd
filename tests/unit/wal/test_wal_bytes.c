/* Check how many bytes Linux counts for small writes to the log, and how many
 * it caches. Uses real files, because the page cache decides it. */

#include <fcntl.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "tests/lib/test.h"
#include "tests/lib/vfs_dir.h"
#include "tests/lib/wal_rig.h"
#include "wal/segment.h"

FIXTURE(vfs_dir_set_up, vfs_dir_tear_down);

/* Enough entries to need more zeros than one write adds to the log. */
#define ENTRIES     48
#define ENTRY_BYTES 4000

/* Reading a file creates larger pages in the cache after some megabytes. */
#define LARGE_BYTES (8 * MiB)

/* Return how many bytes ENTRIES writes may count: 2 pages that an entry
 * touches, 1 for zeros, and 1 to spare. */
static uint64_t bytes_max(void)
{
    return ENTRIES * 4 * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* Return the number of bytes that this process has written to disks, as counted
 * by Linux. */
static uint64_t bytes_written(void)
{
    FILE *f = fopen("/proc/self/io", "re");
    char line[80];
    uint64_t n = 0;

    if (f == NULL) {
        test_skip("this system does not count the bytes of a process");
    }
    while (fgets(line, sizeof(line), f) != NULL &&
           sscanf(line, "write_bytes: %" SCNu64, &n) != 1) {
    }
    (void)fclose(f);
    return n;
}

static void save_one(struct wal *w, uint64_t index, size_t size)
{
    struct raft_entry *e = rig_entry(1, index, size);
    struct hard_state hs = {.term = 1, .commit = index};

    assert_int_equal(wal_save(w, &hs, &e, 1, NULL), 0);
    assert_int_equal(wal_sync(w, NULL), 0);
    raft_entry_unref(e);
}

/* Save entries from index `first` on, each with its own sync. Returns the
 * number of bytes that this has written. */
static uint64_t save_each(struct wal *w, uint64_t first)
{
    uint64_t before = bytes_written();

    for (uint64_t i = first; i < first + ENTRIES; i++) {
        save_one(w, i, ENTRY_BYTES);
    }
    return bytes_written() - before;
}

/* Remove the first segment from the page cache, as a restart of the machine
 * does. */
static void empty_cache(const char *dir)
{
    char *path = segment_path(dir, (struct segment_name){0, 0});
    struct vfs_file *f = vfs_dir_create(path, VFS_READ);

    vfs_drop_cache(f);
    vfs_close(f);
    xfree(path);
}

TEST(test_small_writes)
{
    char *dir = vfs_dir_path("wal");
    struct wal_options o = {.fs = vfs_posix(), .dir = dir};
    struct wal_contents found;
    struct wal *w;

    assert_int_equal(wal_create(&o, &w, NULL), 0);
    assert_in_range(save_each(w, 1), 0, bytes_max());
    save_one(w, ENTRIES + 1, LARGE_BYTES);
    assert_int_equal(wal_close(w, NULL), 0);

    empty_cache(dir);
    /* Opening reads the whole segment. */
    assert_int_equal(wal_open(&o, &w, NULL), 0);
    assert_int_equal(wal_start(w, rig_load_one, NULL, &found, NULL), 0);
    wal_contents_release(&found);
    assert_in_range(save_each(w, ENTRIES + 2), 0, bytes_max());
    assert_int_equal(wal_close(w, NULL), 0);
    assert_int_equal(vfs_dir_remove(vfs_posix(), dir), 0);
    xfree(dir);
}

/* Return how many of the first LARGE_BYTES of the log are in the page cache. */
static size_t bytes_cached(const char *dir)
{
    char *path = segment_path(dir, (struct segment_name){0, 0});
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    void *map = mmap(NULL, LARGE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
    unsigned char *is_cached = xcalloc(LARGE_BYTES / page, 1);
    size_t n = 0;

    /* Systems differ in the sign of these bytes. */
    assert_int_equal(mincore(map, LARGE_BYTES, (void *)is_cached), 0);
    for (size_t i = 0; i < LARGE_BYTES / page; i++) {
        n += (is_cached[i] & 1) * page;
    }
    assert_int_equal(munmap(map, LARGE_BYTES), 0);
    assert_int_equal(close(fd), 0);
    xfree(is_cached);
    xfree(path);
    return n;
}

/* A file system in memory cannot drop anything, so compare with what it can. */
static void expect_dropped(const char *dir)
{
    size_t before = bytes_cached(dir);

    empty_cache(dir);
    assert_in_range(before, 0, bytes_cached(dir) + LARGE_BYTES / 2);
}

TEST(test_finished_segments_leave_the_cache)
{
    char *dir = vfs_dir_path("wal");
    struct wal_options o = {
        .fs = vfs_posix(), .dir = dir, .segment_bytes = LARGE_BYTES};
    struct wal *w;

    assert_int_equal(wal_create(&o, &w, NULL), 0);
    save_one(w, 1, LARGE_BYTES);
    save_one(w, 2, ENTRY_BYTES);
    expect_dropped(dir);
    assert_int_equal(wal_close(w, NULL), 0);

    assert_int_equal(wal_open(&o, &w, NULL), 0);
    expect_dropped(dir);
    assert_int_equal(wal_close(w, NULL), 0);
    assert_int_equal(vfs_dir_remove(vfs_posix(), dir), 0);
    xfree(dir);
}
