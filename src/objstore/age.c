/* Encrypts and decrypts the content of an age file (see age.h).
 *
 * Each chunk's nonce contains the chunk's number, and a flag that marks the
 * last chunk. This lets us read the chunks in any order, and still notice if
 * one was moved or dropped. */

#include "src/objstore/age.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/objstore/age_crypto.h"
#include "src/objstore/age_header.h"
#include "src/os/vfs.h"

#define CHUNK_BYTES  ((size_t)65536)
#define STORED_BYTES (CHUNK_BYTES + AGE_TAG_BYTES) /* a chunk with its tag */
#define SALT_BYTES   16 /* the nonce after the header */
#define NO_CHUNK     UINT64_MAX

#define ARMOR_START "-----BEGIN AGE "

static void derive_payload_key(const uint8_t file_key[AGE_FILE_KEY_BYTES],
                               const uint8_t *salt, uint8_t out[AGE_KEY_BYTES])
{
    age_hkdf((struct bytes){file_key, AGE_FILE_KEY_BYTES},
             (struct bytes){salt, SALT_BYTES}, "payload", out);
}

static void make_nonce(uint64_t number, bool is_last,
                       uint8_t out[AGE_NONCE_BYTES])
{
    out[AGE_NONCE_BYTES - 1] = is_last;
    for (size_t i = AGE_NONCE_BYTES - 1; i-- > 0; number >>= 8) {
        out[i] = (uint8_t)number;
    }
}

/* --- writing --- */

struct age_writer {
    struct vfs_file *file;
    uint64_t at; /* offset of the next write */
    int rc;      /* first write error */
    uint8_t key[AGE_KEY_BYTES];
    uint64_t number; /* index of the chunk that we are filling */
    size_t len;      /* bytes in `chunk` */
    uint8_t chunk[STORED_BYTES];
};

static void write_out(struct age_writer *w, const uint8_t *data, size_t len)
{
    if (w->rc == 0) {
        w->rc = vfs_pwrite(w->file, data, len, w->at);
        w->at += len;
    }
}

static void write_chunk(struct age_writer *w, bool is_last)
{
    uint8_t nonce[AGE_NONCE_BYTES];

    make_nonce(w->number++, is_last, nonce);
    age_encrypt(w->key, nonce, w->chunk, w->len);
    write_out(w, w->chunk, w->len + AGE_TAG_BYTES);
    w->len = 0;
}

struct age_writer *age_writer_new(const struct age_keys *keys,
                                  struct vfs_file *file)
{
    struct age_writer *w = xcalloc(1, sizeof(*w));
    uint8_t file_key[AGE_FILE_KEY_BYTES];
    uint8_t salt[SALT_BYTES];
    AUTO_BUF start = {};

    keys->fill_random(keys->ctx, file_key, sizeof(file_key));
    keys->fill_random(keys->ctx, salt, sizeof(salt));
    derive_payload_key(file_key, salt, w->key);
    age_header_put(&start, keys, file_key);
    buf_append(&start, salt, sizeof(salt));
    w->file = file;
    write_out(w, start.data, start.len);
    return w;
}

int age_writer_put(struct age_writer *w, struct bytes piece)
{
    for (size_t done = 0; w->rc == 0 && done < piece.len;) {
        /* We write a full chunk only once more data arrives, because until then
         * it might be the last chunk. */
        if (w->len == CHUNK_BYTES) {
            write_chunk(w, false);
        }
        size_t n = min_size(piece.len - done, CHUNK_BYTES - w->len);

        memcpy(w->chunk + w->len, piece.data + done, n);
        w->len += n;
        done += n;
    }
    return w->rc;
}

int age_writer_end(struct age_writer *w)
{
    write_chunk(w, true);
    return w->rc;
}

void age_writer_free(struct age_writer *w)
{
    xfree(w);
}

/* --- reading --- */

struct age_reader {
    struct vfs_file content;
    struct vfs_file *file;
    uint64_t start; /* offset of the first chunk in `file` */
    uint64_t size;  /* plaintext size */
    uint8_t key[AGE_KEY_BYTES];
    uint64_t number; /* index of the chunk in `chunk`, or NO_CHUNK */
    size_t len;      /* bytes in `chunk` */
    uint8_t chunk[STORED_BYTES];
};

/* Return how much plaintext there is in `len` bytes of encrypted chunks.
 * Returns ERR_DAMAGED if `len` is impossible. A chunk may only be empty if the
 * whole content is empty. */
static int64_t size_without_tags(uint64_t len)
{
    uint64_t n_chunks = (len + STORED_BYTES - 1) / STORED_BYTES;

    if (len == AGE_TAG_BYTES) {
        return 0;
    }
    if (len == 0 || len - (n_chunks - 1) * STORED_BYTES <= AGE_TAG_BYTES) {
        return ERR_DAMAGED;
    }
    return (int64_t)(len - n_chunks * AGE_TAG_BYTES);
}

int64_t age_content_size(uint64_t file_size)
{
    const uint64_t start = AGE_HEADER_BYTES + SALT_BYTES;

    return file_size < start ? ERR_DAMAGED
                             : size_without_tags(file_size - start);
}

static int load_chunk(struct age_reader *r, uint64_t number)
{
    uint64_t left = r->size - number * CHUNK_BYTES;
    uint8_t nonce[AGE_NONCE_BYTES];

    if (number == r->number) {
        return 0;
    }
    r->number = NO_CHUNK;
    r->len = (size_t)min_u64(left, CHUNK_BYTES);
    int64_t n = vfs_pread(r->file, r->chunk, r->len + AGE_TAG_BYTES,
                          r->start + number * STORED_BYTES);

    if (n < 0) {
        return (int)n;
    }
    make_nonce(number, left <= CHUNK_BYTES, nonce);
    if ((size_t)n != r->len + AGE_TAG_BYTES ||
        !age_decrypt(r->key, nonce, r->chunk, r->len)) {
        return ERR_DAMAGED;
    }
    r->number = number;
    return 0;
}

static int64_t read_content(struct vfs_file *f, void *p, size_t len,
                            uint64_t off)
{
    struct age_reader *r = container_of(f, struct age_reader, content);
    size_t done = 0;

    while (done < len && off < r->size) {
        size_t skip = (size_t)(off % CHUNK_BYTES);
        int rc = load_chunk(r, off / CHUNK_BYTES);

        if (rc < 0) {
            return rc;
        }
        size_t n = min_size(len - done, r->len - skip);

        memcpy((uint8_t *)p + done, r->chunk + skip, n);
        done += n;
        off += n;
    }
    return (int64_t)done;
}

static int64_t size_of_content(struct vfs_file *f)
{
    return (int64_t)container_of(f, struct age_reader, content)->size;
}

static int close_content(struct vfs_file *f)
{
    xfree(container_of(f, struct age_reader, content));
    return 0;
}

int age_probe(struct vfs_file *file)
{
    uint8_t first[sizeof(AGE_VERSION_LINE)];
    int64_t n = vfs_pread(file, first, sizeof(first), 0);

    if (n < 0) {
        return (int)n;
    }
    struct bytes start = {first, (size_t)n};

    return text_starts_with(start, AGE_VERSION_LINE) ||
           text_starts_with(start, ARMOR_START);
}

/* Read the header, and decrypt the first chunk. The header must fit into
 * r->chunk. Returns ERR_MALFORMED for an ASCII-armored file, and otherwise
 * fails like age_open. */
static int read_start(struct age_reader *r, const struct age_keys *keys)
{
    uint8_t file_key[AGE_FILE_KEY_BYTES];
    int64_t size = vfs_size(r->file);
    int64_t n = size < 0 ? size : vfs_pread(r->file, r->chunk, STORED_BYTES, 0);

    if (n < 0) {
        return (int)n;
    }
    struct bytes in = {r->chunk, (size_t)min_u64((uint64_t)n, (uint64_t)size)};

    if (text_starts_with(in, ARMOR_START)) {
        return ERR_MALFORMED;
    }
    int rc = age_header_take(&in, keys, file_key);

    if (rc < 0 || in.len < SALT_BYTES) {
        return rc < 0 ? rc : ERR_DAMAGED;
    }
    derive_payload_key(file_key, in.data, r->key);
    r->start = (uint64_t)(in.data - r->chunk) + SALT_BYTES;
    size = size_without_tags((uint64_t)size - r->start);
    if (size < 0) {
        return (int)size;
    }
    r->size = (uint64_t)size;
    return load_chunk(r, 0);
}

int age_open(struct vfs_file *file, const char *path,
             const struct age_keys *keys, struct vfs_file **out,
             struct errmsg *em)
{
    static const struct vfs_file_ops ops = {
        .close = close_content, .pread = read_content, .size = size_of_content};
    struct age_reader *r = xcalloc(1, sizeof(*r));

    r->content.ops = &ops;
    r->file = file;
    r->number = NO_CHUNK;
    int rc = keys == nullptr ? ERR_ARCHIVE_KEY : read_start(r, keys);

    if (rc == 0) {
        *out = &r->content;
        return 0;
    }
    xfree(r);
    if (rc == ERR_MALFORMED) {
        return errmsg_text(
            em, ERR_DAMAGED,
            "%s was encrypted with age --armor: decrypt it with age -d first",
            path);
    }
    return rc == ERR_ARCHIVE_KEY ? age_keys_refuse(keys, path, em)
                                 : errmsg_set(em, rc, "decrypt %s", path);
}
