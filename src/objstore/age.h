/* Encrypts and decrypts files in the age format [age-encryption.org/v1].
 *
 * A file consists of a header (age_header.h), a 16-byte nonce, and the content.
 * The content is encrypted in chunks of 64 KiB, each with an authentication
 * tag. Writers and readers keep only one chunk in memory.
 *
 * Counterpart: filippo.io/age.
 * Differs: only X25519 keys, and no ASCII armor. */

#ifndef SRC_OBJSTORE_AGE_H
#define SRC_OBJSTORE_AGE_H

#include "src/objstore/age_keys.h"

struct age_writer; /* opaque */
struct vfs_file;

/* --- writing --- */

/* Start writing an encrypted file. We encrypt it for the first secret key in
 * `keys`, and for every public key there. We write `file` sequentially from
 * offset 0, and do not close it. */
struct age_writer *age_writer_new(const struct age_keys *keys,
                                  struct vfs_file *file);

/* age_writer_put encrypts more content, and age_writer_end writes the final
 * chunk. Both return the first write error so far. */
MUST_CHECK int age_writer_put(struct age_writer *w, struct bytes piece);
MUST_CHECK int age_writer_end(struct age_writer *w);
void age_writer_free(struct age_writer *w);

/* --- reading --- */

/* Compute the plaintext size from the size of an encrypted file, assuming that
 * it has one recipient. Returns ERR_DAMAGED if no valid file can have this
 * size. */
int64_t age_content_size(uint64_t file_size);

/* Return 1 if `file` starts like an age file, 0 if not, or a read error. */
MUST_CHECK int age_probe(struct vfs_file *file);

/* Open a view that decrypts `file` on demand. It supports vfs_pread, vfs_size
 * and vfs_close, and borrows `file`. A read returns ERR_DAMAGED if it touches a
 * modified chunk, or the end of a truncated file. `path` is only used in
 * messages.
 *
 *   ERR_ARCHIVE_KEY  `keys` is NULL, or lacks the right key
 *   ERR_DAMAGED      the header, the size or the first chunk is invalid
 *   others           `file` could not be read */
MUST_CHECK int age_open(struct vfs_file *file, const char *path,
                        const struct age_keys *keys, struct vfs_file **out,
                        struct errmsg *em);

#endif /* SRC_OBJSTORE_AGE_H */
