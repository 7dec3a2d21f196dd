/* The keys of --archive-key: X25519 identities, in a file as age-keygen writes
 * it. The first key encrypts, and all of them decrypt. Keys never change after
 * they were read, so threads may share them. No message contains a secret.
 *
 * A backup can also be written with only public keys, so that the machine which
 * makes it cannot read it later. We still want to read the new file back before
 * we trust it. So we add a key of our own, which exists only in the memory of
 * this process, and encrypt for all of them. */

#ifndef SRC_DEPOT_AGE_KEYS_H
#define SRC_DEPOT_AGE_KEYS_H

#include "src/base/buf.h"
#include "src/base/err.h"

#define AGE_KEY_BYTES 32
#define AGE_KEYS_MAX  64

/* The key of a file is missing, or a file was not written with the key that it
 * should have. This is no damage, so a reader must not work around it. */
#define ERR_ARCHIVE_KEY ERR_PERMISSION_DENIED

struct age_key {
    uint8_t secret[AGE_KEY_BYTES];
    uint8_t recipient[AGE_KEY_BYTES]; /* the public half */
    uint32_t id; /* names the key, and reveals neither half */
};

struct age_keys {
    char *path; /* of the key file, for messages; owned */
    struct age_key items[AGE_KEYS_MAX];
    size_t n; /* at least 1 */
    /* If the file has public keys, `items` has only the key that we made up. */
    uint8_t public_keys[AGE_KEYS_MAX][AGE_KEY_BYTES];
    size_t n_public;
    bool is_from_pipe; /* nobody can read `path` again */
    /* Fills `out` with random bytes. Only tests replace it. */
    void (*fill_random)(void *ctx, uint8_t *out, size_t len);
    void *ctx;
};

/* Read the key file at `path`, which may be a pipe. If `path` is NULL, *out is
 * NULL, which means "no encryption" wherever keys are passed. Returns -errno or
 * ERR_INVALID. */
MUST_CHECK int age_keys_read(const char *path, struct age_keys **out,
                             struct errmsg *em);

/* Like age_keys_read, but also accept a file that has only public keys. */
MUST_CHECK int age_keys_read_for_writing(const char *path,
                                         struct age_keys **out,
                                         struct errmsg *em);

/* Like the two above, for the content of the file. */
MUST_CHECK int age_keys_parse(const char *path, struct bytes text,
                              struct age_keys **out, struct errmsg *em);
MUST_CHECK int age_keys_parse_for_writing(const char *path, struct bytes text,
                                          struct age_keys **out,
                                          struct errmsg *em);

/* Both accept NULL. The caller owns the copy. */
struct age_keys *age_keys_copy(const struct age_keys *keys);
void age_keys_free(struct age_keys *keys);

/* Append " --archive-key FILE" to a command, unless `keys` is NULL. If the keys
 * came from a pipe, the user has to fill in the placeholder KEY-FILE. */
void age_keys_put_flag(struct buf *command, const struct age_keys *keys);

/* Report that `keys`, which may be NULL, cannot decrypt the file or folder at
 * `path`. Returns ERR_ARCHIVE_KEY. */
int age_keys_refuse(const struct age_keys *keys, const char *path,
                    struct errmsg *em);

#endif /* SRC_DEPOT_AGE_KEYS_H */
