/* Files in the format of age [age-encryption.org/v1]: a header (age_header.h),
 * a nonce of 16 bytes, and the content in chunks of 64 KiB, each with a tag.
 * Writers and readers keep one chunk in memory.
 *
 * Counterpart: filippo.io/age.
 * Differs: only X25519 keys, and no ASCII armor. */

#ifndef SRC_DEPOT_AGE_H
#define SRC_DEPOT_AGE_H

#include "src/depot/age_keys.h"

struct age_writer; /* opaque */
struct vfs_file;

/* --- writing --- */

/* Begin to write `file` from offset 0, for the first of `keys` and for their
 * public keys. The file is borrowed, and is written sequentially. */
struct age_writer *age_writer_new(const struct age_keys *keys,
                                  struct vfs_file *file);

/* Append content, or end it. Both return the first error of the file. */
MUST_CHECK int age_writer_put(struct age_writer *w, struct bytes piece);
MUST_CHECK int age_writer_end(struct age_writer *w);
void age_writer_free(struct age_writer *w);

/* --- reading --- */

/* Return the size of the content of a file with one recipient, or ERR_DAMAGED
 * if no such file has `file_size` bytes. */
int64_t age_content_size(uint64_t file_size);

/* Return 1 if `file` begins like a file of age, 0 if not, or its error. */
MUST_CHECK int age_probe(struct vfs_file *file);

/* Open the content of `file` for vfs_pread, vfs_size and vfs_close. *out
 * borrows `file`. A read returns ERR_DAMAGED if it touches a chunk that was
 * changed, or the end of a file that was cut off. `path` is for messages.
 *
 *   ERR_ARCHIVE_KEY  `keys` is NULL, or lacks the key
 *   ERR_DAMAGED      the header, the size or the first chunk is invalid
 *   an error of `file` */
MUST_CHECK int age_open(struct vfs_file *file, const char *path,
                        const struct age_keys *keys, struct vfs_file **out,
                        struct errmsg *em);

#endif /* SRC_DEPOT_AGE_H */
