/* Goal: key files are read as people save them, and no change of an encrypted
 * file goes unnoticed. Method: files in memory. test_archive_key.py compares
 * the format with that of the program age. */

#include "src/objstore/age.h"

#include "src/base/text.h"
#include "src/objstore/age_header.h"
#include "tests/lib/test.h"
#include "tests/lib/test_keys.h"

#define CHUNK ((size_t)65536)
#define TAG   16
#define START (AGE_HEADER_BYTES + 16)

static struct rng rng;
static struct age_keys *keys;
static uint8_t content[3 * CHUNK];
static struct buf stored;

static void set_up(void **state)
{
    rng_seed(&rng, 1);
    keys = test_keys_new(KEY_A, &rng);
    keys->fill_random(keys->ctx, content, sizeof(content));
}

static void tear_down(void **state)
{
    age_keys_free(keys);
    buf_release(&stored);
}

FIXTURE(set_up, tear_down);

static void store(size_t len)
{
    buf_reset(&stored);
    test_keys_encrypt(keys, (struct bytes){content, len}, &stored);
}

/* Decrypt the first `len` stored bytes. Returns the size, or an error. */
static int load(const struct age_keys *with, size_t len)
{
    struct buf got = {0};
    int rc = test_keys_decrypt(with, (struct bytes){stored.data, len}, &got);

    assert_true(got.len == 0 || memcmp(got.data, content, got.len) == 0);
    rc = rc < 0 ? rc : (int)got.len;
    buf_release(&got);
    return rc;
}

TEST(test_sizes_around_the_ends_of_chunks)
{
    const size_t sizes[] = {0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 3 * CHUNK};

    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        store(sizes[i]);
        assert_int_equal(load(keys, stored.len), sizes[i]);
        assert_int_equal(age_content_size(stored.len), sizes[i]);
    }
}

TEST(test_each_flip_and_cut_is_noticed)
{
    store(20);
    for (size_t i = 0; i < stored.len; i++) {
        assert_int_equal(load(keys, i), ERR_DAMAGED);
        stored.data[i] ^= 1;
        assert_true(load(keys, stored.len) < 0);
        stored.data[i] ^= 1;
    }
}

TEST(test_chunks_cannot_be_dropped_or_repeated)
{
    store(3 * CHUNK);
    assert_int_equal(load(keys, START + 2 * (CHUNK + TAG)), ERR_DAMAGED);
    memcpy(stored.data + START + CHUNK + TAG, stored.data + START, CHUNK + TAG);
    assert_int_equal(load(keys, stored.len), ERR_DAMAGED);
}

TEST(test_a_share_of_low_order_is_damage)
{
    store(1);
    memset(stored.data + strlen(AGE_VERSION_LINE "-> X25519 "), 'A', 43);
    assert_int_equal(load(keys, stored.len), ERR_DAMAGED);
}

TEST(test_each_key_of_the_file_decrypts)
{
    struct age_keys *other = test_keys_new(KEY_B, &rng);
    struct age_keys *both = test_keys_new("\xef\xbb\xbf# new\r\n " KEY_B
                                          " \r\n\r\nPublic key: age1x\n" KEY_A,
                                          &rng);

    store(7);
    assert_int_equal(load(NULL, stored.len), ERR_ARCHIVE_KEY);
    assert_int_equal(load(other, stored.len), ERR_ARCHIVE_KEY);
    assert_int_equal(load(both, stored.len), 7);
    age_keys_free(other);
    age_keys_free(both);
}

TEST(test_mistakes_in_key_files_are_named_without_the_secret)
{
    char mistyped[] = KEY_A;
    const char *cases[][2] = {
        {"# nothing\n", "no secret key"},
        {mistyped, "line 1 has a mistyped"},
        {KEY_B "\n" KEY_A "Q", "line 2 has a mistyped"},
        {"KEY=" KEY_A, "not a secret key"},
        {"age1qqqq", "public key"},
        {"ssh-ed25519 AAAA", "SSH"},
        {"-----BEGIN OPENSSH", "SSH"},
        {"age-encryption.org/v1\n-> scrypt", "passphrase"},
        {"-----BEGIN AGE ENCRYPTED FILE-----", "passphrase"},
        {"AGE-PLUGIN-YUBIKEY-1", "plugin"},
        {"\xff\xfe#", "UTF-16"},
    };

    mistyped[20] = mistyped[20] == 'Q' ? 'P' : 'Q';
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct age_keys *none;
        struct errmsg em;

        assert_int_equal(
            age_keys_parse("key", text_bytes(cases[i][0]), &none, &em),
            ERR_INVALID);
        assert_non_null(strstr(em.text, cases[i][1]));
        assert_null(strstr(em.text, mistyped + 21));
    }
}
