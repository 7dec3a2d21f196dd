/* Goal: a snapshot with correct checksums is refused if its content contradicts
 * itself, and everything that was read of it is freed. Method: contents as
 * text, each with one contradiction. The sanitizers report memory that is not
 * freed, or freed twice.
 *
 * In the text, an upper-case letter begins an item in a record of that type
 * (snapshot_records.h). A number is a varint, =KEY and :VALUE are bytes with
 * their length. */

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/kv/snapshot_records.h"
#include "src/kv/slab.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

/* Put the text into the item, followed by zeros up to `size`. */
static void put_bytes(struct buf *item, const char *text, size_t len,
                      size_t size)
{
    uint8_t *bytes = xcalloc(1, size + len);

    memcpy(bytes, text, len);
    record_put_bytes(item, (struct bytes){bytes, (size_t)max_u64(size, len)});
    xfree(bytes);
}

/* Write up to `n_max` items of `text` to `out`. If there are more, an item of
 * an unknown type follows. Returns the number of written items. `is_large` pads
 * keys and values with zeros. */
static size_t write_content(const char *text, size_t n_max, bool is_large,
                            struct buf *out)
{
    struct record_writer w;
    struct buf *item = NULL;
    size_t n = 0;

    buf_reset(out);
    record_writer_init(&w, kv_append_piece, out);
    for (const char *at = text; *at != '\0'; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");

        if (isupper((unsigned char)*at)) {
            char type = n == n_max ? 'X' : *at;

            item = record_begin_item(&w, type);
            if (n++ == n_max) {
                break;
            }
        } else if (*at == '=') {
            put_bytes(item, at + 1, len - 1, is_large ? 2 * SLAB_ITEM_MAX : 0);
        } else if (*at == ':') {
            put_bytes(item, at + 1, len - 1, is_large ? KV_APART_MIN : 0);
        } else {
            record_put_varint(item, strtoull(at, NULL, 10));
        }
        at += len;
    }
    record_writer_finish(&w);
    assert_int_equal(w.rc, 0);
    record_writer_release(&w);
    return n;
}

/* Restore the content. Returns 0 if the store then writes `want`, or the
 * error. */
static int try_with_seed(const struct buf *content, const struct buf *want,
                         uint64_t seed)
{
    struct kvstore *s = kvstore_new(seed);
    struct errmsg em = {{0}};
    struct buf again = {0};
    int rc = kvstore_restore(s, buf_bytes(content), &em);

    if (rc == 0) {
        assert_int_equal(kvstore_snapshot(s, &again), 0);
        assert_int_equal(again.len, want->len);
        assert_memory_equal(again.data, want->data, again.len);
    } else {
        assert_true(em.text[0] != '\0');
        assert_int_equal(kvstore_revision(s), 0);
    }
    buf_release(&again);
    kvstore_free(s);
    return rc;
}

/* Try several seeds, because the seed determines the order in which items are
 * freed. */
static int try_rewriting(const struct buf *content, const struct buf *want)
{
    int rc = try_with_seed(content, want, 0);

    for (uint64_t seed = 1; seed < 8; seed++) {
        assert_int_equal(try_with_seed(content, want, seed), rc);
    }
    return rc;
}

static int try_content(const struct buf *content)
{
    return try_rewriting(content, content);
}

static const char *const good[] = {
    "M 2 1 0 E 0 0 0",
    "M 2 9 9 L 5 60 0 L 7 10 1 K =a :v 3 1 2 0 K =b :v 4 0 1 7 E 2 2 0",
    "M 2 3 3 K =a :v 2 0 1 0 E 0 1 0",
    "M 2 9 5 K =a :v 9 0 1 0 H 0 9 =a E 0 1 1",
    "M 2 9 5 K =a :v 9 6 2 0 H 2 9 =a :u 3 0 1 0 E 0 1 1",
    /* put, deleted, put, deleted; and keys that exist */
    "M 2 9 2 K =x :v 1 0 1 0 K =y :v 1 0 1 0 K =z :v 1 0 1 0 H 0 2 =a "
    "H 3 3 =a :u 2 0 1 0 H 0 5 =a H 3 9 =a :u 5 0 1 8 E 0 3 4",
    /* put, deleted, put, deleted, put again */
    "M 2 9 0 K =a :v 9 0 1 0 H 0 2 =a H 3 3 =a :u 2 0 1 0 H 0 5 =a "
    "H 3 6 =a :u 5 0 1 0 H 0 9 =a E 0 1 5",
    "M 2 9 3 K =a :v 8 6 3 0 K =b :v 8 0 1 0 H 2 7 =a :u 2 0 1 0 "
    "H 2 8 =a :u 7 5 2 0 H 0 8 =b E 0 2 3",
};

/* Convert a text of version 2 to version 3. Its list of deleted keys is empty,
 * and begins at the compacted revision. The caller frees the result. */
static char *as_version_3(const char *text)
{
    const char *revision = text + strlen("M 2 ");
    const char *compacted = strchr(revision, ' ');
    const char *items = strchr(compacted + 1, ' ');
    int len = (int)(items - compacted);

    return xasprintf("M 3 %.*s%.*s%.*s%s 0", (int)(items - revision), revision,
                     len, compacted, len, compacted, items);
}

/* We read both versions, and write version 3. */
TEST(test_whole_contents)
{
    struct buf old = {0};
    struct buf content = {0};

    for_each_row (i, good) {
        char *text = as_version_3(good[i]);

        test_row("%s", good[i]);
        for (int is_large = 0; is_large < 2; is_large++) {
            (void)write_content(good[i], SIZE_MAX, is_large, &old);
            (void)write_content(text, SIZE_MAX, is_large, &content);
            assert_int_equal(try_rewriting(&old, &content), 0);
            assert_int_equal(try_content(&content), 0);
        }
        xfree(text);
    }
    buf_release(&old);
    buf_release(&content);
}

TEST(test_contents_that_break_off)
{
    struct buf content = {0};

    for_each_row (i, good) {
        size_t n_items = write_content(good[i], SIZE_MAX, true, &content);

        for (size_t n = 1; n < n_items; n++) {
            test_row("%zu items of %s", n, good[i]);
            (void)write_content(good[i], n, true, &content);
            assert_int_equal(try_content(&content), ERR_MALFORMED);
        }
    }
    buf_release(&content);
}

TEST(test_contradictions)
{
    static const struct {
        const char *name;
        const char *content;
    } cases[] = {
        {"another version", "M 3 9 5 E 0 0 0"},
        {"no revision", "M 2 0 0 E 0 0 0"},
        {"no revision could follow", "M 2 9223372036854775808 0 E 0 0 0"},
        {"compacted in the future", "M 2 9 10 E 0 0 0"},
        {"metadata twice", "M 2 9 5 M 2 9 5 E 0 0 0"},
        {"an unknown type", "M 2 9 5 X 1 E 0 0 0"},
        {"a record without items", "M 2 9 5 L E 0 0 0"},

        {"a lease without id", "M 2 9 5 L 0 60 0 E 1 0 0"},
        {"a lease twice", "M 2 9 5 L 5 60 0 L 5 60 0 E 2 0 0"},
        {"leases in another order", "M 2 9 5 L 7 60 0 L 5 60 0 E 2 0 0"},
        {"a TTL beyond the limit", "M 2 9 5 L 5 9000000001 0 E 1 0 0"},
        {"an unknown kind of lease", "M 2 9 5 L 5 60 2 E 1 0 0"},
        {"a lease after a key",
         "M 2 9 5 K =a :v 3 0 1 0 L 5 60 0 K =b :v 3 0 1 0 E 1 2 0"},
        {"a private lease of two keys",
         "M 2 9 5 L 5 60 1 K =a :v 3 0 1 5 K =b :v 3 0 1 5 E 1 2 0"},

        {"a key twice", "M 2 9 5 K =a :v 3 0 1 0 K =a :v 3 0 1 0 E 0 2 0"},
        {"keys in another order",
         "M 2 9 5 K =b :v 3 0 1 0 K =a :v 3 0 1 0 E 0 2 0"},
        {"a key without revision", "M 2 9 5 K =a :v 0 0 1 0 E 0 1 0"},
        {"a key of the future", "M 2 9 5 K =a :v 10 0 1 0 E 0 1 0"},
        {"a key from before revision 1", "M 2 9 5 K =a :v 3 3 1 0 E 0 1 0"},
        {"version 0", "M 2 9 5 K =a :v 3 0 0 0 E 0 1 0"},
        {"an unknown lease", "M 2 9 5 K =a :v 3 0 1 5 E 0 1 0"},
        {"a key after a change",
         "M 2 9 5 K =a :v 9 0 1 0 H 0 9 =a K =b :v 3 0 1 0 E 0 2 1"},

        {"a change that is not there", "M 2 9 5 K =a :v 9 0 1 0 E 0 1 0"},
        {"one change twice instead of two",
         "M 2 9 5 K =a :v 9 0 1 0 K =b :v 9 0 1 0 H 0 9 =a H 0 9 =a E 0 2 2"},
        {"unknown flags", "M 2 9 5 K =a :v 9 0 1 0 H 4 9 =a E 0 1 1"},
        {"a change before the compaction",
         "M 2 9 5 K =a :v 4 0 1 0 H 0 4 =a E 0 1 1"},
        {"a change of the future", "M 2 9 5 H 3 10 =a :u 3 0 1 0 E 0 0 1"},
        {"changes in another order",
         "M 2 9 5 K =a :v 8 0 1 0 K =b :v 7 0 1 0 H 0 8 =a H 0 7 =b E 0 2 2"},
        {"a deletion of nothing", "M 2 9 5 H 1 9 =a E 0 0 1"},
        {"a deletion of a key that exists",
         "M 2 9 5 K =a :v 4 0 1 0 H 3 9 =a :u 3 0 1 0 E 0 1 1"},
        {"two deletions",
         "M 2 9 5 H 3 8 =a :u 3 0 1 0 H 3 9 =a :u 3 0 1 0 E 0 0 2"},
        {"a deletion, but the key existed",
         "M 2 9 5 K =a :v 9 1 2 0 H 3 7 =a :u 3 0 1 0 H 2 9 =a :u 8 0 1 0 "
         "E 0 1 2"},
        {"a put, but the key did not exist",
         "M 2 9 5 K =a :v 9 0 1 0 H 0 7 =a H 0 9 =a E 0 1 2"},
        {"a put that is not there", "M 2 9 5 H 0 9 =a E 0 0 1"},
        {"a put after the newest",
         "M 2 9 5 K =a :v 8 0 1 0 H 0 8 =a H 2 9 =a :v 8 0 1 0 E 0 1 2"},
        {"a version of another revision than its change",
         "M 2 9 5 K =a :v 9 0 1 0 H 0 7 =a H 2 9 =a :u 6 0 1 0 E 0 1 2"},
        {"a version without its change",
         "M 2 9 5 K =a :v 9 2 2 0 H 2 9 =a :u 7 0 1 0 E 0 1 1"},
        {"a version of the same revision",
         "M 2 9 5 K =a :v 9 0 2 0 H 2 9 =a :u 9 0 1 0 E 0 1 1"},
        {"a version that was skipped",
         "M 2 9 5 K =a :v 9 6 3 0 H 2 9 =a :u 3 0 1 0 E 0 1 1"},
        {"a version with another creation",
         "M 2 9 5 K =a :v 9 5 2 0 H 2 9 =a :u 3 0 1 0 E 0 1 1"},
        {"a first version that is not the first",
         "M 2 9 5 K =a :v 9 0 2 0 H 0 9 =a E 0 1 1"},

        {"another number of leases", "M 2 9 5 L 5 60 0 E 0 0 0"},
        {"another number of keys", "M 2 9 5 K =a :v 3 0 1 0 E 0 0 0"},
        {"another number of changes",
         "M 2 9 5 K =a :v 9 0 1 0 H 0 9 =a E 0 1 0"},
        {"a lease that ends early", "M 2 9 5 L 5 60 E 1 0 0"},
        {"a key that ends early", "M 2 9 5 K =a :v 3 0 1 E 0 1 0"},
        {"a key without value", "M 2 9 5 K =a E 0 1 0"},
        {"a value longer than its record", "M 2 9 5 K =a 200 3 0 1 0 E 0 1 0"},
        {"a change without key", "M 2 9 5 H 0 9 E 0 0 1"},
        {"a change without the version before it",
         "M 2 9 5 K =a :v 9 6 2 0 H 2 9 =a E 0 1 1"},
        {"an end with more in it", "M 2 9 5 E 0 0 0 0 0 0"},
        {"an end of two numbers", "M 2 9 5 E 0 0"},
    };
    struct buf content = {0};

    for_each_row (i, cases) {
        test_row("%s", cases[i].name);
        for (int is_large = 0; is_large < 2; is_large++) {
            (void)write_content(cases[i].content, SIZE_MAX, is_large, &content);
            assert_int_equal(try_content(&content), ERR_MALFORMED);
        }
    }
    buf_release(&content);
}

/* --- content in pieces --- */

/* A source that returns pieces of many lengths, and fails at one offset. */
struct pieces {
    const struct buf *content;
    size_t off;
    size_t fails_at;
    size_t n;
};

static int64_t read_piece(void *ctx, uint8_t *p, size_t len, struct errmsg *em)
{
    struct pieces *in = ctx;
    size_t size = 1 + in->n++ * 7919 % 100000;

    size = (size_t)min_u64(min_u64(size, len), in->content->len - in->off);
    if (in->off + size > in->fails_at ||
        (in->off == in->fails_at && size == 0)) {
        return errmsg_set(em, -EIO, "the disk");
    }
    memcpy(p, in->content->data + in->off, size);
    in->off += size;
    return (int64_t)size;
}

static int read_pieces(struct kvstore *s, const struct buf *content,
                       size_t fails_at)
{
    struct kv_content *c = kv_content_new(s);
    struct pieces in = {.content = content, .fails_at = fails_at};
    struct errmsg em = {{0}};
    int rc = kv_content_read_from(c, read_piece, &in, &em);

    if (rc < 0) {
        assert_true(em.text[0] != '\0');
        kv_content_free(c);
    } else {
        kvstore_adopt(s, c);
    }
    return rc;
}

static struct bytes numbered(char *key, size_t i)
{
    (void)snprintf(key, 16, "key%06zu", i);
    return (struct bytes){(const uint8_t *)key, strlen(key)};
}

/* Return a store with keys that were overwritten, deleted and put again, and
 * with values of up to 1 MiB. */
static struct kvstore *large_store(void)
{
    struct kvstore *s = kvstore_new(1);
    uint8_t *value = xcalloc(1, MiB);
    char key[16];

    kvstore_begin_revisions(s);
    for (size_t i = 0; i < 20000; i++) {
        struct txn_op op = {.kind = TXN_OP_DELETE,
                            .delete = {.key = numbered(key, i * 31 % 4999)}};
        struct txn t = {.success = {&op, 1}};

        if (i % 5 == 0) {
            assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
        } else {
            (void)kvstore_set(s, op.delete.key, (struct bytes){value, i % 200});
        }
    }
    for (size_t i = 1; i <= 4; i++) {
        (void)kvstore_set(s, numbered(key, i * 1000),
                          (struct bytes){value, i * MiB / 4});
    }
    xfree(value);
    return s;
}

TEST(test_content_of_several_mib_in_pieces)
{
    struct kvstore *s = large_store();
    struct kvstore *copy = kvstore_new(2);
    struct buf content = {0};
    struct buf again = {0};

    assert_int_equal(kvstore_snapshot(s, &content), 0);
    assert_true(content.len > 4 * MiB);
    assert_int_equal(read_pieces(copy, &content, SIZE_MAX), 0);
    assert_int_equal(kvstore_snapshot(copy, &again), 0);
    assert_int_equal(again.len, content.len);
    assert_memory_equal(again.data, content.data, again.len);
    /* An error of the source is returned, even after the last record. */
    for (size_t at = 0; at < content.len; at += content.len / 17) {
        assert_int_equal(read_pieces(copy, &content, at), -EIO);
    }
    assert_int_equal(read_pieces(copy, &content, content.len), -EIO);
    assert_int_equal(kvstore_revision(copy), kvstore_revision(s));
    buf_release(&again);
    buf_release(&content);
    kvstore_free(copy);
    kvstore_free(s);
}

/* Feed `content` in pieces of `size` bytes, and let `s` adopt the result. */
static int feed_pieces(struct kvstore *s, struct bytes content, size_t size)
{
    struct kv_content *c = kv_content_new(s);
    int rc = 0;

    for (size_t at = 0; rc == 0 && at < content.len; at += size) {
        size_t len = min_size(size, content.len - at);

        rc = kv_content_feed(c, (struct bytes){content.data + at, len},
                             at + len == content.len);
    }
    if (rc < 0) {
        kv_content_free(c);
    } else {
        kvstore_adopt(s, c);
    }
    return rc;
}

TEST(test_content_is_read_while_it_arrives)
{
    static const size_t sizes[] = {3, 4099, RECORD_BYTES, MiB, 100 * MiB};
    struct kvstore *s = large_store();
    struct buf content = {0};

    assert_int_equal(kvstore_snapshot(s, &content), 0);
    for_each_row (i, sizes) {
        struct kvstore *copy = kvstore_new(2);
        struct buf again = {0};

        test_row("pieces of %zu bytes", sizes[i]);
        assert_int_equal(feed_pieces(copy, buf_bytes(&content), sizes[i]), 0);
        assert_int_equal(kvstore_snapshot(copy, &again), 0);
        assert_true(bytes_equal(buf_bytes(&again), buf_bytes(&content)));
        buf_release(&again);
        kvstore_free(copy);
    }
    buf_release(&content);
    kvstore_free(s);
}

TEST(test_damage_is_found_while_the_content_arrives)
{
    struct kvstore *s = kvstore_new(1);
    struct buf b = {0};

    kvstore_begin_revisions(s);
    (void)kvstore_set(s, (struct bytes){0}, (struct bytes){0});
    assert_int_equal(kvstore_snapshot(s, &b), 0);
    for (size_t size = 1; size <= b.len; size++) {
        assert_int_equal(feed_pieces(s, buf_bytes(&b), size), 0);
        for (size_t at = 1; at < b.len; at++) {
            assert_int_equal(feed_pieces(s, (struct bytes){b.data, at}, size),
                             ERR_MALFORMED);
            b.data[at] ^= 0x10;
            assert_int_equal(feed_pieces(s, buf_bytes(&b), size),
                             ERR_MALFORMED);
            b.data[at] ^= 0x10;
        }
    }
    buf_append_byte(&b, 'E');
    assert_int_equal(feed_pieces(s, buf_bytes(&b), 1), ERR_MALFORMED);
    buf_release(&b);
    kvstore_free(s);
}

/* Two encoders take turns, while the store changes. */
TEST(test_encoders_write_the_same_in_pieces)
{
    struct kvstore *s = large_store();
    struct kv_view *view = kvstore_freeze(s);
    struct buf want = {0};
    struct buf got[2] = {0};
    struct kv_encoder *e[2] = {kv_encoder_new(view, kv_append_piece, &got[0]),
                               kv_encoder_new(view, kv_append_piece, &got[1])};
    size_t n_pieces = 0;
    char key[16];

    assert_int_equal(kvstore_snapshot(s, &want), 0);
    for (int rc = 1; rc == 1; n_pieces++) {
        rc = kv_encoder_continue(e[0]);
        assert_int_equal(kv_encoder_continue(e[1]), rc);
        (void)kvstore_set(s, numbered(key, n_pieces * 97), (struct bytes){0});
    }
    assert_true(n_pieces > 20);
    kv_view_free(view);
    for_each_row (i, e) {
        assert_true(bytes_equal(buf_bytes(&got[i]), buf_bytes(&want)));
        kv_encoder_free(e[i]);
        buf_release(&got[i]);
    }
    buf_release(&want);
    kvstore_free(s);
}

/* A sink that refuses one of the pieces. */
struct refusal {
    size_t n_before;
    struct kv_view *stops; /* view to stop; NULL: return -ENOSPC */
};

static int refuse(void *arg, struct bytes piece)
{
    struct refusal *r = arg;

    (void)piece;
    if (r->n_before-- > 0) {
        return 0;
    }
    assert_int_equal(r->n_before, SIZE_MAX); /* no more pieces follow */
    if (r->stops == NULL) {
        return -ENOSPC;
    }
    kv_view_stop(r->stops);
    return 0;
}

TEST(test_writing_ends_where_the_sink_does)
{
    static const char *const types[] = {"M", "L", "K", "H", "E"};
    struct kvstore *s = kvstore_new(1);

    kvstore_begin_revisions(s);
    assert_int_equal(kvstore_grant(s, 5, 60), 0);
    (void)kvstore_set(s, (struct bytes){0}, (struct bytes){0});
    struct kv_view *view = kvstore_freeze(s);
    for_each_row (i, types) {
        struct refusal r = {.n_before = i};

        test_row("%s", types[i]);
        assert_int_equal(kv_view_write(view, refuse, &r), -ENOSPC);
    }
    assert_int_equal(kv_view_write(view, refuse, &(struct refusal){2, view}),
                     ERR_STOPPED);
    kv_view_free(view);
    kvstore_free(s);
}

/* Any changed bit, missing end or extra byte is detected. */
TEST(test_damage)
{
    struct buf content = {0};

    (void)write_content(good[ARRAY_LEN(good) - 1], SIZE_MAX, false, &content);
    for (size_t bit = 0; bit < content.len * 8; bit++) {
        content.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_true(try_with_seed(&content, &content, 1) < 0);
        content.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
    while (content.len > 0) {
        content.len--;
        assert_int_equal(try_with_seed(&content, &content, 1), ERR_MALFORMED);
    }
    (void)write_content(good[0], SIZE_MAX, false, &content);
    assert_int_equal(buf_append_byte(&content, 0), 0);
    assert_int_equal(try_with_seed(&content, &content, 1), ERR_MALFORMED);
    buf_release(&content);
}
