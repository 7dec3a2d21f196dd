/* Reads the key file for --archive-key. It holds X25519 keys, in the format
 * that age-keygen writes. We encrypt with the first key, and can decrypt with
 * any of them. The keys never change once they are loaded, so threads may share
 * them. Our messages never contain a secret.
 *
 * A backup can also be written with only public keys, so that the machine which
 * makes it cannot read it later. We still want to read the new file back before
 * we trust it. So we generate a temporary key, which exists only in this
 * process, and encrypt for that key as well. */

#ifndef SRC_OBJSTORE_AGE_KEYS_H
#define SRC_OBJSTORE_AGE_KEYS_H

#include "src/base/buf.h"
#include "src/base/err.h"

#define AGE_KEY_BYTES 32
#define AGE_KEYS_MAX  64

/* This error means that we lack the key for a file, or that the file was not
 * encrypted with the expected key. The file is not damaged, so a reader must
 * not skip it as it would a damaged one. */
#define ERR_ARCHIVE_KEY ERR_PERMISSION_DENIED

struct age_key {
    uint8_t secret[AGE_KEY_BYTES];
    uint8_t recipient[AGE_KEY_BYTES]; /* the public half */
    uint32_t id; /* identifies the key without revealing it */
};

struct age_keys {
    char *path; /* path of the key file, for messages; owned */
    struct age_key items[AGE_KEYS_MAX];
    size_t n; /* at least 1 */
    /* Public keys from the file. If there are any, `items` holds only the
     * temporary key that we generated. */
    uint8_t public_keys[AGE_KEYS_MAX][AGE_KEY_BYTES];
    size_t n_public;
    bool is_from_pipe; /* `path` cannot be read a second time */
    /* Fills `out` with random bytes. Only tests replace it. */
    void (*fill_random)(void *ctx, uint8_t *out, size_t len);
    void *ctx;
};

/* Read the key file at `path`, which may be a pipe. Returns -errno or
 * ERR_INVALID on failure.
 *
 * If `path` is NULL, we set *out to NULL. Every function that takes keys
 * understands NULL as "no encryption". */
MUST_CHECK int age_keys_read(const char *path, struct age_keys **out,
                             struct errmsg *em);

/* Like age_keys_read, but also accept a file that has only public keys. */
MUST_CHECK int age_keys_read_for_writing(const char *path,
                                         struct age_keys **out,
                                         struct errmsg *em);

/* Like age_keys_read and age_keys_read_for_writing, but parse `text` instead of
 * reading a file. */
MUST_CHECK int age_keys_parse(const char *path, struct bytes text,
                              struct age_keys **out, struct errmsg *em);
MUST_CHECK int age_keys_parse_for_writing(const char *path, struct bytes text,
                                          struct age_keys **out,
                                          struct errmsg *em);

/* Copy or free a set of keys. `keys` may be NULL. The caller owns the copy. */
struct age_keys *age_keys_copy(const struct age_keys *keys);
void age_keys_free(struct age_keys *keys);

/* Append " --archive-key FILE" to a command that we suggest to the user. Does
 * nothing if `keys` is NULL. If the keys came from a pipe, we write the
 * placeholder KEY-FILE. */
void age_keys_put_flag(struct buf *command, const struct age_keys *keys);

/* Report that `keys`, which may be NULL, cannot decrypt the file or folder at
 * `path`. Returns ERR_ARCHIVE_KEY. */
int age_keys_refuse(const struct age_keys *keys, const char *path,
                    struct errmsg *em);

#endif /* SRC_OBJSTORE_AGE_KEYS_H */
