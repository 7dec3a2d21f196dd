/* Writes and parses a backup's header block, which is plain text (see
 * backup_format.h). The checksum is computed with OpenSSL. */

/* OpenSSL must be included first, because it uses names that banned.h
 * forbids. */
#include <openssl/evp.h>

#include "src/backup/backup_format.h"

#include <inttypes.h>

#include "proto/raftpb.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

#define TITLE "raftexample snapshot, version 1\n"

uint64_t backup_size(uint64_t len)
{
    return BACKUP_BLOCK +
           (len + BACKUP_BLOCK - 1) / BACKUP_BLOCK * BACKUP_BLOCK + BACKUP_HASH;
}

void backup_put_head(uint64_t len, uint8_t out[BACKUP_BLOCK])
{
    memset(out, 0, BACKUP_BLOCK);
    (void)snprintf((char *)out, BACKUP_BLOCK,
                   TITLE "To make a new cluster of it: raftexample restore "
                         "FILE (docs/backup.md)\nlength %" PRIu64 "\n",
                   len);
}

bool backup_read_head(const uint8_t block[BACKUP_BLOCK], uint64_t *len)
{
    static const char name[] = "\nlength ";
    const char *at;
    uint64_t v = 0;

    if (memcmp(block, TITLE, sizeof(TITLE) - 1) != 0 ||
        block[BACKUP_BLOCK - 1] != '\0') {
        return false;
    }
    at = strstr((const char *)block, name);
    if (at == nullptr) {
        return false;
    }
    for (at += sizeof(name) - 1; *at >= '0' && *at <= '9'; at++) {
        v = 10 * v + (uint64_t)(*at - '0');
    }
    *len = v;
    return *at == '\n';
}

void backup_put_time(int64_t second, uint8_t block[BACKUP_BLOCK])
{
    size_t len = strlen((const char *)block);

    if (second > 0) {
        (void)snprintf((char *)block + len, BACKUP_BLOCK - len,
                       "time %" PRId64 "\n", second);
    }
}

int64_t backup_read_time(const uint8_t block[BACKUP_BLOCK])
{
    static const char name[] = "\ntime ";
    uint64_t second;

    ASSERT(block[BACKUP_BLOCK - 1] == '\0');
    const char *at = strstr((const char *)block, name);

    if (at == nullptr) {
        return 0;
    }
    struct bytes rest = text_bytes(at + strlen(name));

    return text_get_u64(text_cut(&rest, '\n'), BACKUP_SECOND_MAX, &second)
               ? (int64_t)second
               : 0;
}

#define NAME_LINE "cluster-name "

void backup_put_name(const char *name, uint8_t block[BACKUP_BLOCK])
{
    size_t len = strlen((const char *)block);

    if (strlen(name) < BACKUP_NAME_SIZE && strchr(name, '\n') == nullptr) {
        (void)snprintf((char *)block + len, BACKUP_BLOCK - len,
                       NAME_LINE "%s\n", name);
    }
}

bool backup_read_name(const uint8_t block[BACKUP_BLOCK],
                      char out[BACKUP_NAME_SIZE])
{
    ASSERT(block[BACKUP_BLOCK - 1] == '\0');
    const char *at = strstr((const char *)block, "\n" NAME_LINE);

    if (at == nullptr) {
        return false;
    }
    at += strlen("\n" NAME_LINE);
    (void)snprintf(out, BACKUP_NAME_SIZE, "%.*s", (int)strcspn(at, "\n"), at);
    return true;
}

struct backup_hash {
    EVP_MD_CTX *ctx;
};

struct backup_hash *backup_hash_begin(void)
{
    struct backup_hash *h = xcalloc(1, sizeof(*h));

    h->ctx = EVP_MD_CTX_new();
    ASSERT(h->ctx != nullptr);
    int ok = EVP_DigestInit_ex(h->ctx, EVP_sha256(), nullptr);
    ASSERT(ok == 1);
    return h;
}

void backup_hash_add(struct backup_hash *h, const void *data, size_t len)
{
    int ok = EVP_DigestUpdate(h->ctx, data, len);

    ASSERT(ok == 1);
}

void backup_hash_end(struct backup_hash *h, uint8_t out[BACKUP_HASH])
{
    if (out != nullptr) {
        int ok = EVP_DigestFinal_ex(h->ctx, out, nullptr);

        ASSERT(ok == 1);
    }
    EVP_MD_CTX_free(h->ctx);
    xfree(h);
}

/* --- the snapshot in a backup --- */

int backup_read_snapshot(const struct raft_snapshot *snap, uint8_t *p,
                         size_t len, uint64_t off, struct errmsg *em)
{
    uint64_t key_off = snap->whole_len - snap->token_key_len;
    int rc = snap->file->ops->read(snap->file, p, len, off, em);

    for (uint64_t at = max_u64(off, key_off); rc == 0 && at < off + len; at++) {
        if (p[at - off] != snap->token_key[at - key_off]) {
            return errmsg_text(em, ERR_DAMAGED,
                               "the snapshot does not end with the key that "
                               "signs tokens, so we cannot leave that out");
        }
        p[at - off] = 0;
    }
    return rc;
}
