/* Writes and parses the header of an age file [age-encryption.org/v1].
 *
 * The content is encrypted with a random file key. For each recipient, the
 * header has a "stanza" from which that recipient can recover the file key:
 *
 *   age-encryption.org/v1
 *   -> X25519 SHARE       starts a stanza; SHARE is an ephemeral public key
 *   BODY                  the file key, encrypted for this recipient
 *   --- MAC               covers the header up to the dashes
 *
 * The values are in base64 without padding. A body is wrapped at 64 characters,
 * and always ends with a shorter line. We skip stanzas of other types. */

#ifndef SRC_OBJSTORE_AGE_HEADER_H
#define SRC_OBJSTORE_AGE_HEADER_H

#include "src/objstore/age_keys.h"

#define AGE_VERSION_LINE   "age-encryption.org/v1\n"
#define AGE_FILE_KEY_BYTES 16
#define AGE_HEADER_BYTES   168 /* header size if there is one recipient */

/* Append a header that encrypts `file_key` for the first secret key in `keys`,
 * and for every public key there. */
void age_header_put(struct buf *out, const struct age_keys *keys,
                    const uint8_t file_key[AGE_FILE_KEY_BYTES]);

/* Parse the header at the start of *in, advance *in past it, and decrypt the
 * file key. Returns ERR_DAMAGED for an invalid header, or ERR_ARCHIVE_KEY if
 * none of `keys` fits. */
MUST_CHECK int age_header_take(struct bytes *in, const struct age_keys *keys,
                               uint8_t file_key[AGE_FILE_KEY_BYTES]);

#endif /* SRC_OBJSTORE_AGE_HEADER_H */
