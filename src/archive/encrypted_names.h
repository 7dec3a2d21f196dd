/* Computes the names of folders and files in an encrypted archive
 * (docs/dev/formats.md, "Encrypted archives").
 *
 * All files in a folder are encrypted with the same key, and the folder's name
 * ends with that key's id. File names contain checksums, which would let an
 * attacker confirm a guess of a value. So we mask the checksums in the stored
 * names. A name with the real checksums is called *ordinary*.
 *
 * In all functions, `keys` may be NULL, and `path` must end in FOLDER/FILE. */

#ifndef SRC_ARCHIVE_ENCRYPTED_NAMES_H
#define SRC_ARCHIVE_ENCRYPTED_NAMES_H

#include "src/objstore/age_keys.h"

/* Each encrypted file starts with a label, which is a MAC of its name. It lets
 * us notice a file that was renamed or forged. The label is stored as an empty
 * gzip member, so zcat skips it. */
struct file_label {
    uint8_t bytes[42];
};

/* Append the id of the first key to the name `folder`. Without keys, the name
 * stays as it is. Takes ownership of `folder`, and the caller frees the
 * result. */
char *keyed_folder_name(char *folder, const struct age_keys *keys);

/* Return whether `path` lies in an encrypted folder, judging by the folder's
 * name. */
bool keyed_is_encrypted(const char *path);

/* Find the key that decrypts the file at `path`. Returns NULL if it is not
 * among `keys`. */
const struct age_key *keyed_find_key(const struct age_keys *keys,
                                     const char *path);

/* Mask the checksums in `path`, or unmask them if they are masked. The result
 * has the same length, and the caller frees it. If `path` is not an archive
 * file, or we lack its key, we return an unchanged copy. */
char *keyed_other_path(const struct age_keys *keys, const char *path);

/* Compute the label for a file. `path` is its stored path, with masked
 * checksums. */
struct file_label keyed_label(const struct age_key *key, const char *path);

/* Return whether these bytes look like a label. The MAC is not checked. */
bool keyed_is_label(const struct file_label *label);

#endif /* SRC_ARCHIVE_ENCRYPTED_NAMES_H */
