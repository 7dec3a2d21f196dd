/* See age_crypto.h. We use only functions that exist in OpenSSL 3.0 and are not
 * deprecated there.
 *
 * After a call that may fail, we clear OpenSSL's error queue. Otherwise the TLS
 * code on this thread would later report our errors. */

/* OpenSSL comes first, because its headers use a name that banned.h forbids. */
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "src/objstore/age_crypto.h"

bool age_crypto_is_available(void)
{
    EVP_CIPHER *cipher =
        EVP_CIPHER_fetch(nullptr, "ChaCha20-Poly1305", nullptr);
    EVP_KEYEXCH *exchange = EVP_KEYEXCH_fetch(nullptr, "X25519", nullptr);
    bool is_available = cipher != nullptr && exchange != nullptr;

    EVP_CIPHER_free(cipher);
    EVP_KEYEXCH_free(exchange);
    ERR_clear_error();
    return is_available;
}

/* Check the result of a call that can only fail for lack of memory. */
static void must_succeed(int result)
{
    ASSERT(result == 1);
}

static EVP_PKEY *import_secret(const struct age_key *key)
{
    EVP_PKEY *imported = EVP_PKEY_new_raw_private_key(
        EVP_PKEY_X25519, nullptr, key->secret, AGE_KEY_BYTES);

    ASSERT(imported != nullptr);
    return imported;
}

void age_complete_key(struct age_key *key)
{
    EVP_PKEY *pair = import_secret(key);
    size_t len = AGE_KEY_BYTES;

    must_succeed(EVP_PKEY_get_raw_public_key(pair, key->recipient, &len));
    EVP_PKEY_free(pair);
}

bool age_agree(const struct age_key *own, const uint8_t peer[AGE_KEY_BYTES],
               uint8_t out[AGE_KEY_BYTES])
{
    EVP_PKEY *ours = import_secret(own);
    EVP_PKEY *theirs = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr,
                                                   peer, AGE_KEY_BYTES);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(ours, nullptr);
    size_t len = AGE_KEY_BYTES;

    ASSERT(theirs != nullptr);
    must_succeed(EVP_PKEY_derive_init(ctx));
    bool has_agreed = EVP_PKEY_derive_set_peer(ctx, theirs) == 1 &&
                      EVP_PKEY_derive(ctx, out, &len) == 1;

    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(theirs);
    EVP_PKEY_free(ours);
    ERR_clear_error();
    return has_agreed;
}

void age_hmac(struct bytes key, struct bytes text, uint8_t out[AGE_KEY_BYTES])
{
    const uint8_t *result = HMAC(EVP_sha256(), key.data, (int)key.len,
                                 text.data, text.len, out, nullptr);

    ASSERT(result != nullptr);
}

/* We only need one block of output, so HKDF's extract and expand steps each
 * take a single HMAC. */
void age_hkdf(struct bytes secret, struct bytes salt, const char *info,
              uint8_t out[AGE_KEY_BYTES])
{
    static const uint8_t zeros[AGE_KEY_BYTES];
    uint8_t extracted[AGE_KEY_BYTES];
    AUTO_BUF block = {};

    age_hmac(salt.len > 0 ? salt : (struct bytes){zeros, sizeof(zeros)}, secret,
             extracted);
    buf_append_str(&block, info);
    buf_append_byte(&block, 1);
    age_hmac((struct bytes){extracted, sizeof(extracted)}, buf_bytes(&block),
             out);
}

void age_encrypt(const uint8_t key[AGE_KEY_BYTES],
                 const uint8_t nonce[AGE_NONCE_BYTES], uint8_t *data,
                 size_t len)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int n;

    ASSERT(ctx != nullptr);
    must_succeed(
        EVP_EncryptInit_ex(ctx, EVP_chacha20_poly1305(), nullptr, key, nonce));
    must_succeed(EVP_EncryptUpdate(ctx, data, &n, data, (int)len));
    must_succeed(EVP_EncryptFinal_ex(ctx, data + len, &n));
    must_succeed(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, AGE_TAG_BYTES,
                                     data + len));
    EVP_CIPHER_CTX_free(ctx);
}

bool age_decrypt(const uint8_t key[AGE_KEY_BYTES],
                 const uint8_t nonce[AGE_NONCE_BYTES], uint8_t *data,
                 size_t len)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int n;

    ASSERT(ctx != nullptr);
    must_succeed(
        EVP_DecryptInit_ex(ctx, EVP_chacha20_poly1305(), nullptr, key, nonce));
    must_succeed(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, AGE_TAG_BYTES,
                                     data + len));
    must_succeed(EVP_DecryptUpdate(ctx, data, &n, data, (int)len));
    bool is_authentic = EVP_DecryptFinal_ex(ctx, data + len, &n) == 1;

    EVP_CIPHER_CTX_free(ctx);
    ERR_clear_error();
    return is_authentic;
}
