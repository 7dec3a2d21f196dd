/* Goal: the reader returns what the writer wrote, whatever the sizes, and
 * reports an error if the file is damaged. Method: buckets of many shapes in a
 * file in memory, then one kind of damage for each check of the reader.
 * tests/foreign/backups compares the bytes with those of bbolt. */

#include "proto/raftpb.h"
#include "src/backup/bolt_format.h"
#include "src/backup/bolt_reader.h"
#include "src/backup/bolt_writer.h"
#include "src/base/alloc.h"
#include "tests/lib/memory_file.h"
#include "tests/lib/test.h"

#define PAGE 4096

/* --- buckets --- */

struct expected {
    size_t n;
    size_t value_len; /* of most values; some are empty */
    size_t seen;
};

static struct bytes key_of(size_t i, uint8_t out[BOLT_KEY_MAX])
{
    int n = snprintf((char *)out, BOLT_KEY_MAX, "key %012zu", i);

    return (struct bytes){out, (size_t)n};
}

static struct bytes value_of(const struct expected *e, size_t i)
{
    static uint8_t value[3 * PAGE + 1000];

    memset(value, (int)(i % 251), sizeof(value));
    return (struct bytes){value, i % 7 == 3 ? 0 : e->value_len};
}

static void write_bucket(struct bolt_writer *w, const char *name,
                         const struct expected *e)
{
    uint8_t key[BOLT_KEY_MAX];

    for (size_t i = 0; i < e->n; i++) {
        assert_int_equal(bolt_writer_put(w, key_of(i, key), value_of(e, i)), 0);
    }
    assert_int_equal(bolt_writer_end_bucket(w, name), 0);
}

static int compare_entry(void *arg, struct bytes key, struct bytes value)
{
    struct expected *e = arg;
    uint8_t buf[BOLT_KEY_MAX];
    struct bytes want = key_of(e->seen, buf);

    assert_int_equal(key.len, want.len);
    assert_memory_equal(key.data, want.data, key.len);
    want = value_of(e, e->seen);
    assert_int_equal(value.len, want.len);
    if (want.len > 0) {
        assert_memory_equal(value.data, want.data, want.len);
    }
    e->seen++;
    return 0;
}

/* One bucket is empty. The others have one page, two or three levels, or
 * elements larger than a page. */
TEST(test_buckets_come_back)
{
    struct expected e[] = {
        {0, 0, 0},       {1, 10, 0},    {100, 30, 0},           {106, 3000, 0},
        {30000, 100, 0}, {50, PAGE, 0}, {9, 3 * PAGE + 999, 0},
    };
    struct memory_file *f = memory_file_new();
    struct bolt_writer w;
    struct bolt_reader r;
    struct errmsg em;
    uint64_t size;

    bolt_writer_init(&w, memory_file_vfs(f));
    for (size_t i = 0; i < ARRAY_LEN(e); i++) {
        write_bucket(&w, (char[]){(char)('a' + (int)i), 0}, &e[i]);
    }
    assert_int_equal(bolt_writer_finish(&w, &size), 0);
    bolt_writer_release(&w);
    assert_int_equal(size, memory_file_bytes(f).len);
    assert_int_equal(bolt_reader_open(&r, memory_file_raft(f), size, &em), 0);
    for_each_row (i, e) {
        assert_int_equal(bolt_reader_each(&r, (char[]){(char)('a' + (int)i), 0},
                                          compare_entry, &e[i]),
                         0);
        assert_int_equal(e[i].seen, e[i].n);
    }
    assert_int_equal(bolt_reader_each(&r, "z", compare_entry, &e[0]),
                     ERR_NOT_FOUND);
    bolt_reader_release(&r);
    memory_file_free(f);
}

/* bbolt cannot delete keys below a branch that has only one child. */
TEST(test_branches_have_two_children)
{
    struct memory_file *f;
    size_t n_branches = 0;

    for (size_t n = 1; n < 260; n++) {
        struct expected e = {n, PAGE - 100, 0};
        struct bolt_writer w;
        uint64_t size;

        f = memory_file_new();
        bolt_writer_init(&w, memory_file_vfs(f));
        write_bucket(&w, "key", &e);
        assert_int_equal(bolt_writer_finish(&w, &size), 0);
        bolt_writer_release(&w);
        struct bytes all = memory_file_bytes(f);
        for (size_t at = 2 * PAGE; at < all.len;
             at += PAGE * (size_t)(get_le(all.data + at + 12, 4) + 1)) {
            if (get_le(all.data + at + 8, 2) == PAGE_BRANCH) {
                assert_true(get_le(all.data + at + 10, 2) >= 2);
                n_branches++;
            }
        }
        memory_file_free(f);
    }
    assert_true(n_branches > 260);
}

/* --- damage --- */

static int ignore(void *arg, struct bytes key, struct bytes value)
{
    (void)arg;
    (void)key;
    (void)value;
    return 0;
}

/* Return a file with one bucket of two levels. */
static struct memory_file *new_file(void)
{
    struct memory_file *f = memory_file_new();
    struct expected e = {200, 100, 0};
    struct bolt_writer w;
    uint64_t size;

    bolt_writer_init(&w, memory_file_vfs(f));
    write_bucket(&w, "key", &e);
    assert_int_equal(bolt_writer_finish(&w, &size), 0);
    bolt_writer_release(&w);
    return f;
}

static int read_all(struct memory_file *f, uint64_t size, struct errmsg *em)
{
    struct bolt_reader r;
    int rc = bolt_reader_open(&r, memory_file_raft(f), size, em);

    if (rc == 0) {
        rc = bolt_reader_each(&r, "key", ignore, NULL);
    }
    bolt_reader_release(&r);
    return rc;
}

/* Return the first page of this kind after the metadata pages. */
static uint8_t *find_page(struct memory_file *f, enum page_kind kind)
{
    struct bytes all = memory_file_bytes(f);
    size_t at = 2 * PAGE;

    while (get_le(all.data + at + 8, 2) != (uint64_t)kind) {
        at += PAGE;
    }
    return (uint8_t *)(uintptr_t)all.data + at;
}

TEST(test_damage_has_a_reason)
{
    const struct {
        enum page_kind kind;
        unsigned off;
        unsigned len;
        uint64_t value;
        const char *says;
    } cases[] = {
        {PAGE_LEAF, 0, 8, 77, "invalid page header"},
        {PAGE_LEAF, 8, 2, PAGE_META, "not a page with keys"},
        {PAGE_LEAF, 10, 2, 4000, "not a page with keys"},
        {PAGE_LEAF, 12, 4, 1000, "invalid page header"},
        {PAGE_LEAF, PAGE_HEAD + 4, 4, PAGE, "ends outside the page"},
        {PAGE_LEAF, PAGE_HEAD + 8, 4, UINT32_MAX, "ends outside the page"},
        {PAGE_LEAF, PAGE_HEAD + 12, 4, UINT32_MAX, "ends outside the page"},
        {PAGE_LEAF, PAGE_HEAD + 8, 4, 0, "not in order"},
        {PAGE_BRANCH, PAGE_HEAD + 8, 8, 1, "no such page"},
        {PAGE_BRANCH, PAGE_HEAD + 8, 8, 1000, "no such page"},
        {PAGE_BRANCH, PAGE_HEAD + 24, 8, 2, "not in order"},
    };

    for_each_row (i, cases) {
        struct memory_file *f = new_file();
        struct errmsg em;

        assert_int_equal(read_all(f, memory_file_bytes(f).len, &em), 0);
        put_le(find_page(f, cases[i].kind) + cases[i].off, cases[i].value,
               cases[i].len);
        if (cases[i].off == PAGE_HEAD + 8 && cases[i].value == 0) {
            put_le(find_page(f, PAGE_LEAF) + PAGE_HEAD + ELEMENT_SIZE + 8, 0,
                   4); /* two empty keys */
        }
        assert_int_equal(read_all(f, memory_file_bytes(f).len, &em),
                         ERR_DAMAGED);
        assert_contains(em.text, cases[i].says);
        memory_file_free(f);
    }
}

/* The size of the tree node, 4 GiB, does not fit in 32 bits. */
TEST(test_node_beyond_the_memory)
{
    struct memory_file *f = new_file();
    uint8_t *meta = (uint8_t *)(uintptr_t)memory_file_bytes(f).data;
    struct errmsg em;

    for (unsigned i = 0; i < 2; i++, meta += PAGE) {
        put_le(meta + META_N_PAGES, 1 << 21, 8);
        put_le(meta + META_CHECKSUM, meta_checksum(meta), 8);
    }
    put_le(find_page(f, PAGE_LEAF) + 12, (1 << 20) - 1, 4);
    assert_int_equal(read_all(f, UINT64_C(1) << 33, &em), ERR_DAMAGED);
    assert_contains(em.text, "the page is too large");
    memory_file_free(f);
}

/* A branch is its own child. */
TEST(test_circle_ends)
{
    struct memory_file *f = new_file();
    uint8_t *branch = find_page(f, PAGE_BRANCH);
    struct errmsg em;

    put_le(branch + PAGE_HEAD + 8, get_le(branch, 8), 8);
    assert_int_equal(read_all(f, memory_file_bytes(f).len, &em), ERR_DAMAGED);
    assert_contains(em.text, "the pages form a cycle");
    memory_file_free(f);
}

/* One valid metadata page is enough. If both are valid, the newer one
 * counts. */
TEST(test_metadata)
{
    struct memory_file *f = new_file();
    uint8_t *p = (uint8_t *)(uintptr_t)memory_file_bytes(f).data;
    uint64_t size = memory_file_bytes(f).len;
    struct errmsg em;

    assert_int_equal(read_all(f, size - PAGE, &em), ERR_DAMAGED);
    assert_contains(em.text, "is incomplete");
    p[META_ROOT]++;
    assert_int_equal(read_all(f, size, &em), 0);
    put_le(p + PAGE + META_TXID, 3, 8);
    assert_int_equal(read_all(f, size, &em), ERR_DAMAGED);
    assert_contains(em.text, "both metadata pages");
    put_le(p + PAGE + META_CHECKSUM, meta_checksum(p + PAGE), 8);
    assert_int_equal(read_all(f, size, &em), 0);
    /* The page with the wrong root is valid again, but older than the other. */
    put_le(p + META_CHECKSUM, meta_checksum(p), 8);
    assert_int_equal(read_all(f, size, &em), 0);
    put_le(p + META_TXID, 4, 8);
    put_le(p + META_CHECKSUM, meta_checksum(p), 8);
    assert_int_not_equal(read_all(f, size, &em), 0);
    memory_file_free(f);
}
