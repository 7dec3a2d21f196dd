/* Reads and writes the sync mark (see sync_mark.h). We overwrite the line in
 * place, so it needs no new disk space, and its sync changes no metadata. */

#include "wal/sync_mark.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "wal/recover.h"

/* The lengths of the parts of the line. A number includes the space before it,
 * and the checksum also the newline. */
#define NAME_LEN     (SEGMENT_NAME_BYTES - 1)
#define NUMBER_LEN   17
#define CHECKSUM_LEN 10
#define BODY_LEN     (NAME_LEN + 4 * NUMBER_LEN)
#define LINE_LEN     (BODY_LEN + CHECKSUM_LEN)

/* --- the text --- */

static void format_checksum(const void *body, size_t len,
                            char out[CHECKSUM_LEN + 1])
{
    (void)snprintf(out, CHECKSUM_LEN + 1, " %08" PRIx32 "\n",
                   crc32c(0, body, len));
}

static void format_sync_mark_line(const struct sync_mark *w,
                                  char out[LINE_LEN + 1])
{
    segment_name_format(w->segment, out);
    (void)snprintf(out + NAME_LEN, BODY_LEN - NAME_LEN + 1,
                   " %016" PRIx64 " %016" PRIx64 " %016" PRIx64 " %016" PRIx64,
                   w->offset, w->crc, w->last_index, w->commit);
    format_checksum(out, BODY_LEN, out + BODY_LEN);
}

/* Return whether the first `len` bytes are followed by their checksum. */
static bool has_checksum_at(struct bytes text, size_t len)
{
    char checksum[CHECKSUM_LEN + 1];

    if (text.len < len + CHECKSUM_LEN) {
        return false;
    }
    format_checksum(text.data, len, checksum);
    return memcmp(text.data + len, checksum, CHECKSUM_LEN) == 0;
}

static bool parse_segment(struct bytes text, struct sync_mark *w)
{
    char name[SEGMENT_NAME_BYTES] = {};

    memcpy(name, text.data, NAME_LEN);
    return segment_name_parse(name, &w->segment);
}

static bool parse_numbers(struct bytes text, struct sync_mark *w)
{
    uint64_t *numbers[] = {&w->offset, &w->crc, &w->last_index, &w->commit};

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        const uint8_t *space = text.data + NAME_LEN + i * NUMBER_LEN;

        if (!text_get_hex((struct bytes){space + 1, NUMBER_LEN - 1},
                          numbers[i])) {
            return false;
        }
    }
    return w->commit <= w->last_index;
}

struct sync_mark sync_mark_parse(struct bytes text)
{
    struct sync_mark w = {.exists = true};
    bool is_intact =
        has_checksum_at(text, NAME_LEN) ||
        (has_checksum_at(text, BODY_LEN) && parse_numbers(text, &w));

    return is_intact && parse_segment(text, &w) ? w : (struct sync_mark){};
}

/* --- the file --- */

int sync_mark_write(struct vfs_file *lock, const struct sync_mark *w)
{
    char line[LINE_LEN + 1];
    int rc;

    if (!w->exists) {
        return 0;
    }
    ASSERT(w->commit <= w->last_index);
    format_sync_mark_line(w, line);
    rc = vfs_pwrite(lock, line, LINE_LEN, 0);
    rc = rc < 0 ? rc : vfs_datasync(lock);
    return rc == -ENOSPC || rc == -EDQUOT ? 0 : rc;
}

int sync_mark_read(const char *dir, struct vfs_file *lock,
                   struct sync_mark *out, struct errmsg *em)
{
    uint8_t line[LINE_LEN];
    int64_t n = vfs_pread(lock, line, sizeof(line), 0);

    if (n < 0) {
        *out = (struct sync_mark){};
        return errmsg_set(em, (int)n, "read %s/" WAL_LOCK_NAME, dir);
    }
    *out = sync_mark_parse((struct bytes){line, (size_t)n});
    return 0;
}

int sync_mark_peek(struct vfs *fs, const char *dir, struct sync_mark *out,
                   struct errmsg *em)
{
    AUTO_FREE char *path = vfs_join(dir, WAL_LOCK_NAME);
    struct vfs_file *lock;
    int rc = vfs_open(fs, path, VFS_READ, &lock);

    *out = (struct sync_mark){};
    if (rc == 0) {
        rc = sync_mark_read(dir, lock, out, em);
        (void)vfs_close(lock);
    } else {
        rc = rc == -ENOENT ? 0 : errmsg_set(em, rc, "read %s", path);
    }
    return rc;
}

int sync_mark_check_segments(const struct sync_mark *w, const char *dir,
                             const struct segment_list *l, struct errmsg *em)
{
    char name[SEGMENT_NAME_BYTES];

    if (!w->exists ||
        (l->len > 0 && w->segment.seq <= l->items[l->len - 1].seq)) {
        return 0;
    }
    segment_name_format(w->segment, name);
    return errmsg_text(em, ERR_WAL_CUT_OFF,
                       "%s/%s, the newest file of the log, is missing", dir,
                       name);
}
