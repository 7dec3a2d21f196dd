/* Reads the lines of one file of changes (see file_lines.h).
 *
 * We decompress one gzip stream at a time, and add each change to a running
 * checksum. At the end of the file, that checksum must match the one in the
 * file's name. */

#include "src/archive/file_lines.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/objstore/objstore.h"
#include "src/archive/encryption.h"

/* Maximum size of a gzip stream after decompression. JSON may make a large
 * value six times longer. */
#define PART_MAX (8 * VALUE_SIZE_LIMIT)

#define SEARCH_BYTES ((size_t)65536)

void file_lines_open(struct file_lines *l, struct objstore *d,
                     const struct archive_file *f)
{
    *l = (struct file_lines){.objstore = d, .f = f, .at = f->from};
    buf_init(&l->part, PART_MAX);
    buf_init(&l->memory.text, PART_MAX);
    l->rc = objstore_read(d, f->name, &l->file, &l->why);
    if (l->rc < 0) {
        l->file = nullptr;
    } else {
        gzip_reader_init(&l->gzip, l->file);
    }
}

void file_lines_close(struct file_lines *l)
{
    if (l->file != nullptr) {
        gzip_reader_release(&l->gzip);
        (void)vfs_close(l->file);
        l->file = nullptr;
    }
    buf_release(&l->part);
    line_memory_release(&l->memory);
}

static bool is_about_content(int rc)
{
    return rc == ERR_EOF || rc == ERR_TORN || rc == ERR_DAMAGED ||
           rc == ERR_CHANGED || rc == ERR_TOO_LARGE;
}

bool file_lines_is_unread(int rc)
{
    return rc < 0 && !is_about_content(rc) && rc != -ENOENT;
}

/* Stop reading the file, and record the reason `rc` with a message. */
static void end_file(struct file_lines *l, int rc)
{
    ASSERT(rc < 0);
    if (rc == ERR_EOF && !l->f->is_old && !point_equal(l->at, l->f->to)) {
        rc = l->at.revision == l->f->to.revision ? ERR_CHANGED : ERR_TORN;
    }
    AUTO_FREE char *name = encryption_other_name(l->objstore, l->f->name);

    if (is_about_content(rc)) {
        l->rc = errmsg_text(
            &l->why, rc,
            "%s/%s is damaged or incomplete after revision %" PRIu64,
            l->objstore->location, name, l->at.revision);
    } else {
        l->rc = objstore_read_failed(l->objstore, name, rc, &l->why);
    }
}

static bool next_text(struct file_lines *l, struct bytes *out)
{
    while (l->rc == 0 && l->left.len == 0) {
        buf_reset(&l->part);
        int rc = gzip_read_part(&l->gzip, &l->part);

        l->left = buf_bytes(&l->part);
        if (rc < 0) {
            end_file(l, rc);
            return false;
        }
        if (l->left.len > 0 && l->left.data[l->left.len - 1] != '\n') {
            end_file(l, ERR_DAMAGED);
            return false;
        }
    }
    if (l->rc != 0) {
        return false;
    }
    *out = text_cut(&l->left, '\n');
    return true;
}

bool file_lines_head(struct file_lines *l, struct file_head *out)
{
    struct bytes text;

    return next_text(l, &text) && file_head_is(text) &&
           file_head_parse(text, out);
}

/* Return whether `line` has a revision that can follow the lines so far. We are
 * less strict with the old format. There, a restored cluster skips revisions,
 * and a line with users may repeat an earlier revision. */
static bool may_follow(const struct file_lines *l, const struct line *line)
{
    if (l->f->is_old && line_is_change(line)) {
        return line->revision > l->at.revision && line->revision >= l->begun;
    }
    if (l->f->is_old) {
        return line->revision <= l->at.revision;
    }
    if (line_is_change(line)) {
        return line->revision == l->at.revision + 1 &&
               line->revision <= l->f->to.revision;
    }
    return line->revision == l->at.revision && l->begun <= l->at.revision &&
           (line->kind == LINE_USERS) == (line->sum != 0);
}

bool file_lines_next(struct file_lines *l, struct line *out)
{
    struct bytes text;

    if (l->f->is_cut && point_equal(l->at, l->f->to)) {
        end_file(l, ERR_EOF);
        return false;
    }
    do {
        if (!next_text(l, &text)) {
            return false;
        }
    } while (file_head_is(text));
    if (!line_parse(text, &l->memory, out) || !may_follow(l, out)) {
        end_file(l, ERR_DAMAGED);
        return false;
    }
    if (l->f->is_old) {
        out->is_old = true;
        out->sum = 0;
    } else if (out->kind == LINE_USERS) {
        l->at.sum = out->sum;
    } else if (line_is_change(out)) {
        l->added +=
            change_sum(out->revision, out->kind == LINE_DELETION, &out->pair);
    }
    if (line_is_change(out)) {
        l->second = out->second;
        l->begun = out->revision;
        if (!out->is_followed) {
            l->at = (struct point){out->revision, l->at.sum + l->added};
            l->added = 0;
        }
    }
    return true;
}

/* --- finding where an old-format file starts and ends --- */

/* Search backwards from the offset `end` for the start of a gzip stream.
 * Returns its offset, or 0 if we find none. */
static uint64_t find_stream(struct vfs_file *file, uint64_t end)
{
    /* Our gzip headers start like this: magic number, deflate, no flags, and no
     * timestamp. */
    static const uint8_t start[] = {0x1f, 0x8b, 8, 0, 0, 0, 0, 0};
    AUTO_FREE uint8_t *chunk = xmalloc(SEARCH_BYTES + sizeof(start));
    uint64_t found = 0;

    while (found == 0 && end > 0) {
        uint64_t at = end - min_u64(end, SEARCH_BYTES);
        size_t len = (size_t)(end - at);
        int64_t n = vfs_pread(file, chunk, len + sizeof(start) - 1, at);

        for (size_t i = len; i-- > 0 && found == 0;) {
            if (n >= (int64_t)(i + sizeof(start)) &&
                memcmp(chunk + i, start, sizeof(start)) == 0) {
                found = at + i;
            }
        }
        end = at;
    }
    return found;
}

/* Read from the gzip stream at `offset` to the end of the file. Update `f` and
 * `out` with the last revision and time that we find. */
static void read_last_lines(struct file_lines *l, uint64_t offset,
                            struct archive_file *f, struct old_ends *out)
{
    struct bytes text;
    struct line line;

    ASSERT(l->file != nullptr);
    gzip_reader_release(&l->gzip);
    gzip_reader_init(&l->gzip, l->file);
    l->gzip.at = offset;
    l->left.len = 0;
    l->rc = 0;
    while (next_text(l, &text) && line_parse(text, &l->memory, &line)) {
        f->to.revision =
            max_u64(f->to.revision,
                    line.revision - (line.is_followed && line.revision > 0));
        if (line.kind == LINE_BEGIN || line.kind == LINE_USERS) {
            continue;
        }
        if (line.second > f->until) {
            f->until = line.second;
        }
        out->is_quiet = line.kind == LINE_MARK;
    }
    out->has_rest = l->rc != ERR_EOF;
}

int file_lines_measure(struct objstore *d, struct archive_file *f,
                       struct old_ends *out, struct errmsg *em)
{
    uint64_t offset = f->size > 0 ? (uint64_t)f->size : 0;
    struct file_lines l;
    struct line first;

    *out = (struct old_ends){.has_rest = true};
    file_lines_open(&l, d, f);
    if (file_lines_next(&l, &first)) {
        f->since = first.second;
        out->begins = first.kind == LINE_BEGIN;
    }
    /* Start near the end of the file, and go back in growing steps until we
     * find a line with a timestamp. */
    for (uint64_t back = 1; l.file != nullptr && f->until == 0 && offset > 0 &&
                            !file_lines_is_unread(l.rc);
         back *= 16) {
        offset = find_stream(l.file, offset - min_u64(offset, back - 1));
        read_last_lines(&l, offset, f, out);
    }
    file_lines_close(&l);
    if (file_lines_is_unread(l.rc)) {
        return errmsg_text(em, l.rc, "%s", l.why.text);
    }
    return 0;
}
