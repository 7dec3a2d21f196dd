/* The cryptographic primitives that age needs, implemented with OpenSSL. Call
 * age_crypto_is_available first, because the other functions abort if OpenSSL
 * lacks their algorithm. */

#ifndef SRC_OBJSTORE_AGE_CRYPTO_H
#define SRC_OBJSTORE_AGE_CRYPTO_H

#include "src/objstore/age_keys.h"

#define AGE_NONCE_BYTES 12
#define AGE_TAG_BYTES   16

/* Return whether OpenSSL offers the algorithms. In FIPS mode, it does not. */
bool age_crypto_is_available(void);

/* Compute key->recipient from key->secret. */
void age_complete_key(struct age_key *key);

/* Compute the X25519 shared secret [RFC 7748]. Returns false if `peer` is a
 * low-order point, for which the secret would be all zeros. */
bool age_agree(const struct age_key *own, const uint8_t peer[AGE_KEY_BYTES],
               uint8_t out[AGE_KEY_BYTES]);

/* Compute HMAC [RFC 2104] and HKDF [RFC 5869], both with SHA-256. */
void age_hmac(struct bytes key, struct bytes text, uint8_t out[AGE_KEY_BYTES]);
void age_hkdf(struct bytes secret, struct bytes salt, const char *info,
              uint8_t out[AGE_KEY_BYTES]);

/* Encrypt `len` bytes in place with ChaCha20-Poly1305 [RFC 8439], and append
 * the tag. `data` must have room for it. */
void age_encrypt(const uint8_t key[AGE_KEY_BYTES],
                 const uint8_t nonce[AGE_NONCE_BYTES], uint8_t *data,
                 size_t len);

/* Decrypt in place what age_encrypt has produced. Returns false if the tag is
 * wrong, and `data` then contains garbage. */
bool age_decrypt(const uint8_t key[AGE_KEY_BYTES],
                 const uint8_t nonce[AGE_NONCE_BYTES], uint8_t *data,
                 size_t len);

#endif /* SRC_OBJSTORE_AGE_CRYPTO_H */
