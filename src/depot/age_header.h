/* The header of a file of age [age-encryption.org/v1]:
 *
 *   age-encryption.org/v1
 *   -> X25519 SHARE       a stanza for each recipient, with an ephemeral key
 *   BODY                  the file key, encrypted for this recipient
 *   --- MAC               covers the header up to the dashes
 *
 * The values are in base64 without padding. A body has lines of 64 characters,
 * and ends with a shorter one. Stanzas of other types are skipped. */

#ifndef SRC_DEPOT_AGE_HEADER_H
#define SRC_DEPOT_AGE_HEADER_H

#include "src/depot/age_keys.h"

#define AGE_VERSION_LINE   "age-encryption.org/v1\n"
#define AGE_FILE_KEY_BYTES 16
#define AGE_HEADER_BYTES   168 /* with one recipient */

/* Append a header that gives `file_key` to the first of `keys`, and to each of
 * their public keys. */
void age_header_put(struct buf *out, const struct age_keys *keys,
                    const uint8_t file_key[AGE_FILE_KEY_BYTES]);

/* Take the header from the front of *in, and decrypt its file key. Returns
 * ERR_DAMAGED, or ERR_ARCHIVE_KEY if it has no stanza for any of `keys`. */
MUST_CHECK int age_header_take(struct bytes *in, const struct age_keys *keys,
                               uint8_t file_key[AGE_FILE_KEY_BYTES]);

#endif /* SRC_DEPOT_AGE_HEADER_H */
