/* Goal: the largest prefixes are those that an operator would name, with exact
 * sizes in a small store, and close ones in a large store. Method: stores with
 * known folders. */

#include "src/kv/prefix_usage.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/quota.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/test.h"

/* The keys BEFORE0AFTER, BEFORE1AFTER and so on. */
struct keys {
    const char *before;
    const char *after;
    unsigned n;
    size_t value_len;
};

static void fill(struct kvstore *s, struct keys k)
{
    static const uint8_t value[1000000];
    char key[300];

    for (unsigned i = 0; i < k.n; i++) {
        (void)snprintf(key, sizeof(key), "%s%u%s", k.before, i, k.after);
        (void)kvstore_set(s, text_bytes(key),
                          (struct bytes){value, k.value_len});
    }
}

static void expect_names(const struct kv_prefixes *p, const char *names)
{
    struct buf b = {0};

    for (size_t i = 0; i < p->n; i++) {
        buf_append_str(&b, i == 0 ? "" : " ");
        buf_append(&b, p->items[i].name.data, p->items[i].name.len);
    }
    assert_string_equal(buf_cstr(&b), names);
    buf_release(&b);
}

static void expect_near(uint64_t got, uint64_t want)
{
    assert_in_range(got, want - want / 10, want + want / 10);
}

TEST(test_useful_names)
{
    static const struct {
        struct keys keys[4];
        const char *names;
    } cases[] = {
        {{{0}}, ""},
        {{{"/hog/", "", 100, 999}, {"/app/", "", 20, 1}}, "/hog/ /app/"},
        {{{"/registry/events/a/", "", 50, 999},
          {"/registry/events/b/", "", 50, 999},
          {"/registry/pods/ns", "/p", 30, 999},
          {"compact_rev_key", "", 1, 1}},
         "/registry/events/ /registry/pods/"},
        {{{"/k8s/1/registry/events/ns", "/e", 60, 999},
          {"/k8s/1/registry/pods/ns", "/p", 40, 999}},
         "/k8s/1/registry/events/ /k8s/1/registry/pods/"},
        /* Many small subfolders do not explain their folder. */
        {{{"/users/", "/name", 200, 9}}, "/users/"},
        {{{"/app/", "", 70, 99}, {"/app/sub/", "", 30, 99}}, "/app/ /app/sub/"},
        {{{"/a/b/c/d/", "", 95, 99},
          {"/a/b/e/", "", 5, 99},
          {"/a/f/", "", 9, 9}},
         "/a/b/c/d/ /a/f/"},
        /* Keys that are in no folder. */
        {{{"session:", "", 90, 99}, {"/job", "", 50, 99}, {"/big", "", 1, 999}},
         "session: /job /big0"},
        {{{"/my-key", "", 1, 9}}, "/my-key0"},
        {{{"/my-key", "", 2, 9}, {"/dir/key", "", 1, 1}}, "/my- /dir/"},
    };

    for_each_row (i, cases) {
        struct kvstore *s = kv_new_store();
        struct kv_prefixes p;

        for (size_t k = 0; k < ARRAY_LEN(cases[i].keys); k++) {
            fill(s, cases[i].keys[k]);
        }
        kvstore_largest_prefixes(s, &p);
        expect_names(&p, cases[i].names);
        assert_false(p.is_estimate);
        kvstore_free(s);
    }
}

TEST(test_deleted_keys_do_not_count)
{
    static const struct kv_case deletion[] = {
        {"delete /a/2../a/7", "new deleted 555"},
    };
    struct kvstore *s = kv_new_store();
    struct kv_prefixes p;

    fill(s, (struct keys){"/a/", "", 1000, 10});
    KV_CHECK(s, deletion);
    kvstore_largest_prefixes(s, &p);
    expect_names(&p, "/a/");
    assert_int_equal(p.items[0].n_keys, 445);
    assert_int_equal(p.items[0].bytes, kvstore_data_bytes(s));
    kvstore_free(s);
}

/* A sample of every 29th key would most likely miss /b/big/, and one of every
 * n-th key could see only one of the two kinds of keys in /a/. */
TEST(test_large_store_is_sampled)
{
    struct kvstore *s = kv_new_store();
    struct kv_prefixes p;

    fill(s, (struct keys){"/a/", "/data", 20000, 400});
    fill(s, (struct keys){"/a/", "/meta", 20000, 0});
    uint64_t of_a = kvstore_data_bytes(s);
    fill(s, (struct keys){"/b/big/", "", 3, 1000000});
    fill(s, (struct keys){"/c/", "", 20000, 0});
    kvstore_largest_prefixes(s, &p);
    assert_true(p.is_estimate);
    expect_names(&p, "/a/ /c/ /b/big/");
    expect_near(p.items[0].bytes, of_a);
    expect_near(p.items[0].n_keys, 40000);
    expect_near(p.items[1].bytes, 20000 * (SPACE_PER_KEY + 8));
    expect_near(p.items[2].bytes, 3000000);
    kvstore_free(s);
}

/* Keys may consist of slashes, or have none in their first megabyte. */
TEST(test_odd_keys)
{
    static uint8_t key[100000];
    static const uint8_t fillers[] = {'/', 'x', 0, 0xff};

    for_each_row (i, fillers) {
        struct kvstore *s = kv_new_store();
        struct kv_prefixes p;

        memset(key, fillers[i], sizeof(key));
        (void)kvstore_set(s, (struct bytes){key, sizeof(key)}, text_bytes(""));
        (void)kvstore_set(s, (struct bytes){key, 1}, text_bytes(""));
        kvstore_largest_prefixes(s, &p);
        assert_true(p.n > 0);
        assert_in_range(p.items[0].name.len, 1, 128);
        assert_true(p.items[0].bytes > sizeof(key));
        kvstore_free(s);
    }
}
