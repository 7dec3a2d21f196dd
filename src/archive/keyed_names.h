/* The names in an encrypted archive (docs/formats.md, "Encrypted archives").
 *
 * All files of a folder have one key, whose id ends the folder's name. In the
 * names of these files, the checksums are masked, because they would confirm a
 * guess of a changed value. A name with the real checksums is called ordinary.
 *
 * `keys` may be NULL, and a `path` ends in FOLDER/FILE. */

#ifndef SRC_ARCHIVE_KEYED_NAMES_H
#define SRC_ARCHIVE_KEYED_NAMES_H

#include "src/depot/age_keys.h"

/* The start of the decrypted content, which ties a file to its name. It is an
 * empty gzip member, so zcat skips it. */
struct file_label {
    uint8_t bytes[42];
};

/* Return the name of a folder for the first of `keys`. Takes ownership of
 * `folder`, and the caller owns the result. */
char *keyed_folder_name(char *folder, const struct age_keys *keys);

/* Return whether the folder of `path` has the id of any key. */
bool keyed_is_encrypted(const char *path);

/* Return the key of the folder of `path`, or NULL if `keys` lacks it. */
const struct age_key *keyed_find_key(const struct age_keys *keys,
                                     const char *path);

/* Turn an ordinary path into the stored one, or back. The result has the same
 * length, and is owned by the caller. It is a mere copy unless `path` names a
 * file of an archive whose key is among `keys`. */
char *keyed_other_path(const struct age_keys *keys, const char *path);

/* Return the label of the file that is stored at `path`. */
struct file_label keyed_label(const struct age_key *key, const char *path);

/* Return whether `label` has the form of a label, for whichever name. */
bool keyed_is_label(const struct file_label *label);

#endif /* SRC_ARCHIVE_KEYED_NAMES_H */
