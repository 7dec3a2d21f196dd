/* Keys for tests of --archive-key, and helpers that encrypt and decrypt in
 * memory. The keys were made with age-keygen, and protect nothing real. */

#ifndef TESTS_LIB_TEST_KEYS_H
#define TESTS_LIB_TEST_KEYS_H

#include "src/base/rng.h"
#include "src/objstore/age.h"

#define KEY_A                                                                  \
    "AGE-SECRET-KEY-1"                                                         \
    "HFWAVVFHNRQLCCSYMQCAPRNZDFQ0EWXPE33NG2A4NQRLSS8964MS05YTM2"
#define KEY_B                                                                  \
    "AGE-SECRET-KEY-1"                                                         \
    "4CXP3X3GMLGVY4Q7XPFEGVWY42F452HY3VFS3Y2348KKR93KT6JSAV533C"

/* Parse a key file, which must be valid. The keys take their random bytes from
 * `rng`, which is borrowed. Free them with age_keys_free. */
struct age_keys *test_keys_new(const char *text, struct rng *rng);

/* Append the encrypted `content` to `out`. */
void test_keys_encrypt(const struct age_keys *keys, struct bytes content,
                       struct buf *out);

/* Append the content of an encrypted file to `out`. Errors are those of
 * age_open. */
int test_keys_decrypt(const struct age_keys *keys, struct bytes stored,
                      struct buf *out);

#endif /* TESTS_LIB_TEST_KEYS_H */
