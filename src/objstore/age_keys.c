/* Parses key files (see age_keys.h). The keys are encoded in Bech32 [BIP 173].
 * If a line is not a valid key, we try to recognize the mistake and explain it.
 * Messages give only the line number, because the text may be secret. */

#include "src/objstore/age_keys.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <sys/stat.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/objstore/age_crypto.h"
#include "src/base/endian.h"
#include "src/server/redact_secrets.h"

#define FILE_MAX ((size_t)65536)
#define UTF8_BOM "\xef\xbb\xbf"

/* An encoded key consists of a prefix, a "1", and then digits that carry five
 * bits each. The last digits are a checksum. */
#define PREFIX        "age-secret-key-"
#define PUBLIC_PREFIX "age"
#define DIGITS        "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
#define KEY_DIGITS    52
#define CHECK_DIGITS  6

/* --- one line --- */

static bool begins_like(struct bytes line, const char *start)
{
    line.len = min_size(line.len, strlen(start));
    return text_alike(line, start);
}

static uint32_t add_to_checksum(uint32_t sum, uint32_t digit)
{
    static const uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa,
                                         0x3d4233dd, 0x2a1462b3};
    uint32_t next = (sum & 0x1ffffff) << 5 ^ digit;

    for (size_t i = 0; i < ARRAY_LEN(generator); i++) {
        if ((sum >> (25 + i) & 1) != 0) {
            next ^= generator[i];
        }
    }
    return next;
}

static uint32_t checksum_of_prefix(const char *prefix)
{
    uint32_t sum = 1;

    for (const char *c = prefix; *c != '\0'; c++) {
        sum = add_to_checksum(sum, (uint32_t)*c >> 5);
    }
    sum = add_to_checksum(sum, 0);
    for (const char *c = prefix; *c != '\0'; c++) {
        sum = add_to_checksum(sum, (uint32_t)*c & 31);
    }
    return sum;
}

static bool decode_key(struct bytes line, const char *prefix,
                       uint8_t out[AGE_KEY_BYTES])
{
    const struct bytes digits = text_bytes(DIGITS);
    const size_t first = strlen(prefix) + 1;
    uint32_t sum = checksum_of_prefix(prefix);
    uint32_t bits = 0;
    unsigned n_bits = 0;
    size_t len = 0;

    if (line.len != first + KEY_DIGITS + CHECK_DIGITS ||
        !begins_like(line, prefix) || line.data[first - 1] != '1') {
        return false;
    }
    for (size_t i = first; i < line.len; i++) {
        const uint8_t *found =
            text_find(digits, (char)text_lower(line.data[i]));

        if (found == nullptr) {
            return false;
        }
        uint32_t digit = (uint32_t)(found - digits.data);

        sum = add_to_checksum(sum, digit);
        bits = (bits & 0xff) << 5 | digit;
        n_bits += 5;
        if (n_bits >= 8 && len < AGE_KEY_BYTES) {
            n_bits -= 8;
            out[len++] = (uint8_t)(bits >> n_bits);
        }
    }
    return sum == 1;
}

#define USE_KEYGEN ": create a key with age-keygen -o FILE"
#define IS_LOCKED                                                              \
    "is encrypted or protected by a passphrase: decrypt the file with age -d"
#define IS_UTF16 "is in UTF-16: save the file as UTF-8"

/* Explain why `line` is not a valid secret key. */
static const char *explain_line(struct bytes line)
{
    static const struct {
        const char *start;
        const char *why;
    } mistakes[] = {
        {PREFIX "1", "has a mistyped or incomplete key: copy it again"},
        {PREFIX "pq-",
         "has a post-quantum key, which is not supported" USE_KEYGEN},
        {"age-plugin-", "needs a plugin, which is not supported" USE_KEYGEN},
        {PUBLIC_PREFIX "1",
         "has a public key, which can only encrypt, and is only enough for "
         "raftexample backup: use the file with the secret key"},
        {"age-encryption.org/", IS_LOCKED},
        {"-----BEGIN AGE", IS_LOCKED},
        {"-----BEGIN", "has a key for SSH or TLS" USE_KEYGEN},
        {"ssh-", "has a key for SSH" USE_KEYGEN},
        {"\xff\xfe", IS_UTF16},
        {"\xfe\xff", IS_UTF16},
    };

    for (size_t i = 0; i < ARRAY_LEN(mistakes); i++) {
        if (begins_like(line, mistakes[i].start)) {
            return mistakes[i].why;
        }
    }
    return "is not a secret key of age" USE_KEYGEN;
}

/* Take the next line, and strip any white space, carriage return and byte order
 * mark. The mark can occur on any line, because people concatenate key
 * files. */
static struct bytes take_line(struct bytes *text)
{
    struct bytes line = text_cut(text, '\n');

    if (text_starts_with(line, UTF8_BOM)) {
        line.data += strlen(UTF8_BOM);
        line.len -= strlen(UTF8_BOM);
    }
    if (line.len > 0 && line.data[line.len - 1] == '\r') {
        line.len--;
    }
    return text_trim(line);
}

/* Return whether to skip a line. This includes the "Public key:" line that
 * age-keygen prints to stderr, because people often save it with the key. */
static bool is_comment(struct bytes line)
{
    return line.len == 0 || line.data[0] == '#' ||
           text_starts_with(line, "Public key: ");
}

/* --- the file --- */

static uint32_t id_of(const struct age_key *key)
{
    uint8_t mac[AGE_KEY_BYTES];

    age_hmac((struct bytes){key->secret, AGE_KEY_BYTES},
             text_bytes("raftexample id"), mac);
    return (uint32_t)get_be(mac, sizeof(uint32_t));
}

static int add_secret_key(struct age_keys *keys, struct bytes line,
                          size_t number, struct errmsg *em)
{
    struct age_key *key = &keys->items[keys->n];

    if (!decode_key(line, PREFIX, key->secret)) {
        return errmsg_text(em, ERR_INVALID, "line %zu %s", number,
                           explain_line(line));
    }
    age_complete_key(key);
    key->id = id_of(key);
    keys->n++;
    return 0;
}

static int add_public_key(struct age_keys *keys, struct bytes line,
                          size_t number, struct errmsg *em)
{
    uint8_t *key = keys->public_keys[keys->n_public];
    struct age_key any = {.secret = {1}};
    uint8_t shared[AGE_KEY_BYTES];

    /* Other kinds of keys are longer, such as age1yubikey1... and age1pq1... */
    if (line.len > strlen(PUBLIC_PREFIX "1") + KEY_DIGITS + CHECK_DIGITS) {
        return errmsg_text(em, ERR_INVALID,
                           "line %zu is not a single X25519 key: plugins and "
                           "post-quantum keys are not supported",
                           number);
    }
    /* A few curve points give the same shared secret with every key, and
     * age-keygen never prints them. age_agree refuses them, so we try it once
     * with a dummy key. */
    age_complete_key(&any);
    if (!decode_key(line, PUBLIC_PREFIX, key) ||
        !age_agree(&any, key, shared)) {
        return errmsg_text(em, ERR_INVALID,
                           "line %zu has a mistyped or incomplete public key: "
                           "copy it again",
                           number);
    }
    keys->n_public++;
    return 0;
}

static int add_keys(struct age_keys *keys, struct bytes text,
                    bool accepts_public, struct errmsg *em)
{
    if (!age_crypto_is_available()) {
        return errmsg_text(em, ERR_INVALID,
                           "OpenSSL lacks X25519 or ChaCha20-Poly1305 on this "
                           "machine, for example because of its FIPS mode");
    }
    for (size_t number = 1; text.len > 0; number++) {
        struct bytes line = take_line(&text);

        if (is_comment(line)) {
            continue;
        }
        if (keys->n + keys->n_public == AGE_KEYS_MAX) {
            return errmsg_text(em, ERR_INVALID,
                               "the file has more than %d keys", AGE_KEYS_MAX);
        }
        int rc = accepts_public && begins_like(line, PUBLIC_PREFIX "1")
                     ? add_public_key(keys, line, number, em)
                     : add_secret_key(keys, line, number, em);

        if (rc < 0) {
            return rc;
        }
    }
    if (keys->n > 0 && keys->n_public > 0) {
        return errmsg_text(em, ERR_INVALID,
                           "the file has both secret and public keys: keep "
                           "only one kind");
    }
    if (keys->n + keys->n_public == 0) {
        return errmsg_text(em, ERR_INVALID,
                           "the file has no secret key" USE_KEYGEN);
    }
    return 0;
}

/* We always take random bytes from the kernel. If a running machine is cloned,
 * a generator in our process would repeat its numbers, but the kernel can
 * notice the cloning. */
static void fill_from_kernel(void *, uint8_t *out, size_t len)
{
    int rc = uv_random(nullptr, nullptr, out, len, 0, nullptr);

    ASSERT(rc == 0);
}

static void add_temporary_key(struct age_keys *keys)
{
    struct age_key *key = &keys->items[keys->n++];

    fill_from_kernel(nullptr, key->secret, AGE_KEY_BYTES);
    age_complete_key(key);
}

static int parse(const char *path, struct bytes text, bool accepts_public,
                 struct age_keys **out, struct errmsg *em)
{
    struct age_keys *keys = xcalloc(1, sizeof(*keys));
    int rc = add_keys(keys, text, accepts_public, em);

    if (rc < 0) {
        age_keys_free(keys);
        return errmsg_prefix(em, rc, "--archive-key %s", path);
    }
    if (keys->n_public > 0) {
        add_temporary_key(keys);
    }
    keys->path = xstrdup(path);
    keys->fill_random = fill_from_kernel;
    *out = keys;
    return 0;
}

int age_keys_parse(const char *path, struct bytes text, struct age_keys **out,
                   struct errmsg *em)
{
    return parse(path, text, false, out, em);
}

int age_keys_parse_for_writing(const char *path, struct bytes text,
                               struct age_keys **out, struct errmsg *em)
{
    return parse(path, text, true, out, em);
}

/* Return whether a later command would be unable to read the keys from `path`.
 * That includes paths such as /dev/fd/3, even if a regular file is behind
 * them. */
static bool is_pipe(const char *path, FILE *file)
{
    struct bytes name = text_bytes(path);
    struct stat st;

    return text_is(name, "/dev/stdin") || text_starts_with(name, "/dev/fd/") ||
           text_starts_with(name, "/proc/self/fd/") ||
           fstat(fileno(file), &st) < 0 || !S_ISREG(st.st_mode);
}

static int read_file(const char *path, bool accepts_public,
                     struct age_keys **out, struct errmsg *em)
{
    *out = nullptr;
    if (path == nullptr) {
        return 0;
    }
    if (secrets_has_key(path)) {
        return errmsg_text(em, ERR_INVALID,
                           "--archive-key: " SECRETS_KEY_ADVICE);
    }
    FILE *file = fopen(path, "re");

    if (file == nullptr &&
        text_starts_with(text_bytes(path), PUBLIC_PREFIX "1")) {
        return errmsg_set(em, -errno,
                          "--archive-key needs the name of a file, not the "
                          "public key itself: open %s",
                          path);
    }
    if (file == nullptr) {
        return errmsg_set(em, -errno, "--archive-key %s", path);
    }
    AUTO_FREE uint8_t *text = xmalloc(FILE_MAX);
    size_t len = fread(text, 1, FILE_MAX, file);
    int rc;

    if (ferror(file)) {
        rc = errmsg_set(em, -errno, "--archive-key %s", path);
    } else if (len == FILE_MAX) {
        rc = errmsg_text(em, ERR_INVALID,
                         "--archive-key %s is too large for a key file", path);
    } else {
        rc = parse(path, (struct bytes){text, len}, accepts_public, out, em);
    }
    if (*out != nullptr) {
        (*out)->is_from_pipe = is_pipe(path, file);
    }
    (void)fclose(file);
    OPENSSL_cleanse(text, len);
    return rc;
}

int age_keys_read(const char *path, struct age_keys **out, struct errmsg *em)
{
    return read_file(path, false, out, em);
}

int age_keys_read_for_writing(const char *path, struct age_keys **out,
                              struct errmsg *em)
{
    return read_file(path, true, out, em);
}

struct age_keys *age_keys_copy(const struct age_keys *keys)
{
    if (keys == nullptr) {
        return nullptr;
    }
    struct age_keys *copy = xmalloc(sizeof(*copy));

    *copy = *keys;
    copy->path = xstrdup(keys->path);
    return copy;
}

void age_keys_free(struct age_keys *keys)
{
    if (keys != nullptr) {
        OPENSSL_cleanse(keys->items, sizeof(keys->items));
        xfree(keys->path);
        xfree(keys);
    }
}

/* --- messages --- */

void age_keys_put_flag(struct buf *command, const struct age_keys *keys)
{
    if (keys != nullptr) {
        buf_append_str(command, " --archive-key");
        text_put_shell_word(command,
                            keys->is_from_pipe ? "KEY-FILE" : keys->path);
    }
}

int age_keys_refuse(const struct age_keys *keys, const char *path,
                    struct errmsg *em)
{
    if (keys == nullptr) {
        return errmsg_text(em, ERR_ARCHIVE_KEY,
                           "--archive-key FILE is missing, and %s is encrypted",
                           path);
    }
    return errmsg_text(em, ERR_ARCHIVE_KEY,
                       "--archive-key %s lacks the key with which %s is "
                       "encrypted: add that key to the file",
                       keys->path, path);
}
