/* See age_header.h. As the specification requires, we reject any header that is
 * not in canonical form. */

#include "src/objstore/age_header.h"

#include <openssl/crypto.h>

#include "src/base/text.h"
#include "src/objstore/age_crypto.h"

#define BODY_COLUMNS    64
#define BODY_LINE_BYTES 48

static const uint8_t zero_nonce[AGE_NONCE_BYTES];

struct stanza {
    bool is_x25519; /* if false, the other fields are not set */
    uint8_t share[AGE_KEY_BYTES];
    uint8_t body[AGE_FILE_KEY_BYTES + AGE_TAG_BYTES];
};

/* Derive the key that encrypts a stanza's body. `shared` is the X25519 secret
 * between the stanza's ephemeral key and `recipient`. */
static void derive_wrap_key(const uint8_t shared[AGE_KEY_BYTES],
                            const struct stanza *s,
                            const uint8_t recipient[AGE_KEY_BYTES],
                            uint8_t out[AGE_KEY_BYTES])
{
    uint8_t salt[2 * AGE_KEY_BYTES];

    memcpy(salt, s->share, AGE_KEY_BYTES);
    memcpy(salt + AGE_KEY_BYTES, recipient, AGE_KEY_BYTES);
    age_hkdf((struct bytes){shared, AGE_KEY_BYTES},
             (struct bytes){salt, sizeof(salt)}, "age-encryption.org/v1/X25519",
             out);
}

static void compute_mac(const uint8_t file_key[AGE_FILE_KEY_BYTES],
                        struct bytes header, uint8_t out[AGE_KEY_BYTES])
{
    uint8_t key[AGE_KEY_BYTES];

    age_hkdf((struct bytes){file_key, AGE_FILE_KEY_BYTES}, (struct bytes){},
             "header", key);
    age_hmac((struct bytes){key, sizeof(key)}, header, out);
}

/* --- writing a header --- */

static void put_unpadded(struct buf *out, const uint8_t *data, size_t len)
{
    text_put_base64(out, (struct bytes){data, len});
    out->len -= (3 - len % 3) % 3;
}

static void put_stanza(struct buf *out, const struct age_keys *keys,
                       const uint8_t recipient[AGE_KEY_BYTES],
                       const uint8_t file_key[AGE_FILE_KEY_BYTES])
{
    uint8_t shared[AGE_KEY_BYTES];
    uint8_t wrap_key[AGE_KEY_BYTES];
    struct age_key ephemeral;
    struct stanza s;

    keys->fill_random(keys->ctx, ephemeral.secret, AGE_KEY_BYTES);
    age_complete_key(&ephemeral);
    memcpy(s.share, ephemeral.recipient, AGE_KEY_BYTES);
    bool is_valid = age_agree(&ephemeral, recipient, shared);

    ASSERT(is_valid);
    derive_wrap_key(shared, &s, recipient, wrap_key);
    memcpy(s.body, file_key, AGE_FILE_KEY_BYTES);
    age_encrypt(wrap_key, zero_nonce, s.body, AGE_FILE_KEY_BYTES);

    buf_append_str(out, "-> X25519 ");
    put_unpadded(out, s.share, sizeof(s.share));
    buf_append_byte(out, '\n');
    put_unpadded(out, s.body, sizeof(s.body));
    buf_append_byte(out, '\n');
}

void age_header_put(struct buf *out, const struct age_keys *keys,
                    const uint8_t file_key[AGE_FILE_KEY_BYTES])
{
    size_t start = out->len;
    uint8_t mac[AGE_KEY_BYTES];

    buf_append_str(out, AGE_VERSION_LINE);
    for (size_t i = 0; i < keys->n_public; i++) {
        put_stanza(out, keys, keys->public_keys[i], file_key);
    }
    put_stanza(out, keys, keys->items[0].recipient, file_key);
    buf_append_str(out, "---");
    compute_mac(file_key, (struct bytes){out->data + start, out->len - start},
                mac);
    buf_append_byte(out, ' ');
    put_unpadded(out, mac, sizeof(mac));
    buf_append_byte(out, '\n');
    if (keys->n_public == 0) {
        ASSERT(out->len - start == AGE_HEADER_BYTES);
    }
}

/* --- reading a header --- */

static bool take_prefix(struct bytes *in, const char *prefix)
{
    if (!text_starts_with(*in, prefix)) {
        return false;
    }
    in->data += strlen(prefix);
    in->len -= strlen(prefix);
    return true;
}

static bool take_whole_line(struct bytes *in, struct bytes *line)
{
    bool is_whole = text_find(*in, '\n') != nullptr;

    *line = text_cut(in, '\n');
    return is_whole;
}

/* Decode base64 text that must yield exactly `len` bytes, where `len` is not 0.
 * To check that the text is canonical, we encode the result again and
 * compare. */
static bool decode(struct bytes text, uint8_t *out, size_t len)
{
    AUTO_BUF b = {};
    bool is_valid = text_get_base64(&b, text) && b.len == len && len > 0;

    if (is_valid) {
        memcpy(out, b.data, len);
        buf_reset(&b);
        put_unpadded(&b, out, len);
        is_valid = text_is(text, buf_cstr(&b));
    }
    return is_valid;
}

/* Check that a line consists of visible ASCII words, separated by single
 * spaces. */
static bool are_arguments(struct bytes line)
{
    uint8_t previous = ' ';

    for (size_t i = 0; i < line.len; i++) {
        uint8_t c = line.data[i];

        if (c < ' ' || c > '~' || (c == ' ' && previous == ' ')) {
            return false;
        }
        previous = c;
    }
    return previous != ' ';
}

static bool skip_body(struct bytes *in)
{
    uint8_t ignored[BODY_LINE_BYTES];
    struct bytes line;

    do {
        if (!take_whole_line(in, &line) || line.len > BODY_COLUMNS) {
            return false;
        }
        if (line.len > 0 && !decode(line, ignored, line.len * 3 / 4)) {
            return false;
        }
    } while (line.len == BODY_COLUMNS);
    return true;
}

/* Parse a stanza. The caller has already consumed the leading "-> ". */
static bool take_stanza(struct bytes *in, struct stanza *out)
{
    struct bytes arguments;
    struct bytes body;

    if (!take_whole_line(in, &arguments) || !are_arguments(arguments)) {
        return false;
    }
    out->is_x25519 = text_is(text_cut(&arguments, ' '), "X25519");
    if (!out->is_x25519) {
        return skip_body(in);
    }
    return decode(arguments, out->share, sizeof(out->share)) &&
           take_whole_line(in, &body) &&
           decode(body, out->body, sizeof(out->body));
}

/* Try each of our keys to decrypt the file key in a stanza. Fails like
 * age_header_take. */
static int unwrap(const struct stanza *s, const struct age_keys *keys,
                  uint8_t file_key[AGE_FILE_KEY_BYTES])
{
    for (size_t i = 0; i < keys->n; i++) {
        uint8_t shared[AGE_KEY_BYTES];
        uint8_t wrap_key[AGE_KEY_BYTES];
        struct stanza copy = *s;

        if (!age_agree(&keys->items[i], s->share, shared)) {
            return ERR_DAMAGED;
        }
        derive_wrap_key(shared, s, keys->items[i].recipient, wrap_key);
        if (age_decrypt(wrap_key, zero_nonce, copy.body, AGE_FILE_KEY_BYTES)) {
            memcpy(file_key, copy.body, AGE_FILE_KEY_BYTES);
            return 0;
        }
    }
    return ERR_ARCHIVE_KEY;
}

int age_header_take(struct bytes *in, const struct age_keys *keys,
                    uint8_t file_key[AGE_FILE_KEY_BYTES])
{
    struct bytes covered = *in;
    uint8_t expected[AGE_KEY_BYTES];
    uint8_t mac[AGE_KEY_BYTES];
    struct bytes line;
    int rc = ERR_ARCHIVE_KEY;

    if (!take_prefix(in, AGE_VERSION_LINE)) {
        return ERR_DAMAGED;
    }
    while (take_prefix(in, "-> ")) {
        struct stanza s;

        if (!take_stanza(in, &s)) {
            return ERR_DAMAGED;
        }
        if (s.is_x25519 && rc == ERR_ARCHIVE_KEY) {
            rc = unwrap(&s, keys, file_key);
        }
    }
    covered.len = covered.len - in->len + strlen("---");
    if (!take_prefix(in, "--- ") || !take_whole_line(in, &line) ||
        !decode(line, mac, sizeof(mac))) {
        return ERR_DAMAGED;
    }
    if (rc < 0) {
        return rc;
    }
    compute_mac(file_key, covered, expected);
    return CRYPTO_memcmp(mac, expected, sizeof(mac)) == 0 ? 0 : ERR_DAMAGED;
}
