/* Masks the checksums in file names, and computes labels (see
 * encrypted_names.h).
 *
 * We derive both from the secret half of the key. Anybody who knows the public
 * half can encrypt a file, but cannot give it a label that we would accept. */

#include "src/archive/encrypted_names.h"

#include <inttypes.h>

#include "src/archive/file_names.h"
#include "src/base/alloc.h"
#include "src/base/endian.h"
#include "src/base/text.h"
#include "src/objstore/age_crypto.h"

#define ID_MARK   "-age-"
#define ID_DIGITS 8

/* A label is an empty gzip member that carries the MAC in a 16-byte extra field
 * called "RX" [RFC 1952 2.3.1.1]. label_start is the gzip header up to the MAC.
 * label_end is an empty deflate stream and the gzip trailer. */
static const uint8_t label_start[] = {0x1f, 0x8b, 8,  4, 0,   0,   0,  0,
                                      0,    0xff, 20, 0, 'R', 'X', 16, 0};
static const uint8_t label_end[] = {3, 0, 0, 0, 0, 0, 0, 0, 0, 0};
#define LABEL_MAC_BYTES 16

static_assert(sizeof(label_start) + LABEL_MAC_BYTES + sizeof(label_end) ==
                  sizeof(struct file_label),
              "the parts fill a label");

/* Compute a MAC over the last two components of `path`, FOLDER/FILE. We ignore
 * the directories above them, so that the archive can be moved. */
static void sign(const struct age_key *key, const char *purpose,
                 const char *path, uint8_t out[AGE_KEY_BYTES])
{
    struct bytes folder = {(const uint8_t *)path, archive_folder_len(path)};
    const char *slash = (const char *)text_find_last(folder, '/');
    AUTO_FREE char *text = xasprintf("raftexample %s %s", purpose,
                                     slash == nullptr ? path : slash + 1);

    age_hmac((struct bytes){key->secret, AGE_KEY_BYTES}, text_bytes(text), out);
}

/* --- folders --- */

char *keyed_folder_name(char *folder, const struct age_keys *keys)
{
    if (keys == nullptr) {
        return folder;
    }
    char *name =
        xasprintf("%s" ID_MARK "%08" PRIx32, folder, keys->items[0].id);

    xfree(folder);
    return name;
}

static bool get_id(const char *path, uint64_t *out)
{
    size_t len = archive_folder_len(path);

    if (len < strlen(ID_MARK) + ID_DIGITS) {
        return false;
    }
    const char *digits = path + len - ID_DIGITS;

    return memcmp(digits - strlen(ID_MARK), ID_MARK, strlen(ID_MARK)) == 0 &&
           text_get_hex((struct bytes){(const uint8_t *)digits, ID_DIGITS},
                        out);
}

bool keyed_is_encrypted(const char *path)
{
    uint64_t id;

    return get_id(path, &id);
}

const struct age_key *keyed_find_key(const struct age_keys *keys,
                                     const char *path)
{
    uint64_t id;

    if (keys == nullptr || !get_id(path, &id)) {
        return nullptr;
    }
    for (size_t i = 0; i < keys->n; i++) {
        if (keys->items[i].id == id) {
            return &keys->items[i];
        }
    }
    return nullptr;
}

/* --- files --- */

char *keyed_other_path(const struct age_keys *keys, const char *path)
{
    const struct age_key *key = keyed_find_key(keys, path);
    struct archive_file f;
    uint8_t mask[AGE_KEY_BYTES];

    if (key == nullptr || !archive_file_parse(path, &f) || f.is_old) {
        return xstrdup(path);
    }
    /* We derive the mask from the name with both checksums set to 0. That name
     * still contains the file's number, so each file gets a different mask. */
    struct archive_file blank = f;

    blank.from.sum = blank.to.sum = 0;
    AUTO_FREE char *folder =
        xasprintf("%.*s", (int)archive_folder_len(path), path);
    AUTO_FREE char *blank_path = archive_file_name(folder, &blank);
    bool has_usual_digits = strlen(blank_path) == strlen(path);

    sign(key, "mask", blank_path, mask);
    f.from.sum ^= get_be(mask, 8);
    f.to.sum ^= get_be(mask + 8, 8);
    return has_usual_digits ? archive_file_name(folder, &f) : xstrdup(path);
}

struct file_label keyed_label(const struct age_key *key, const char *path)
{
    struct file_label label;
    uint8_t mac[AGE_KEY_BYTES];
    uint8_t *field = label.bytes + sizeof(label_start);

    sign(key, "label", path, mac);
    memcpy(label.bytes, label_start, sizeof(label_start));
    memcpy(field, mac, LABEL_MAC_BYTES);
    memcpy(field + LABEL_MAC_BYTES, label_end, sizeof(label_end));
    return label;
}

bool keyed_is_label(const struct file_label *label)
{
    return memcmp(label->bytes, label_start, sizeof(label_start)) == 0;
}
