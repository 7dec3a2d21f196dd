/* Reading the end of a file. See tail.h. */

#include "src/archive/tail.h"

#include "src/base/alloc.h"
#include "src/os/vfs.h"

#define CHUNK_BYTES ((size_t)65536)

/* First bytes of each gzip stream: the format, no flags, and no time. */
static const uint8_t head[] = {0x1f, 0x8b, 8, 0, 0, 0, 0, 0};

/* Return the offset of the last gzip header that begins before `end`, or 0. */
static uint64_t find_head(struct vfs_file *file, uint64_t end)
{
    uint8_t *chunk = xmalloc(CHUNK_BYTES + sizeof(head));
    uint64_t found = 0;

    while (found == 0 && end > 0) {
        uint64_t at = end - min_u64(end, CHUNK_BYTES);
        size_t len = (size_t)(end - at);
        int64_t n = vfs_pread(file, chunk, len + sizeof(head) - 1, at);

        for (size_t i = len; i-- > 0 && found == 0;) {
            if (n >= (int64_t)(i + sizeof(head)) &&
                memcmp(chunk + i, head, sizeof(head)) == 0) {
                found = at + i;
            }
        }
        end = at;
    }
    xfree(chunk);
    return found;
}

/* Get the last revision before the gzip stream at offset `at`. Returns false if
 * this stream is incomplete. */
static bool look(struct vfs_file *file, uint64_t at, uint64_t *revision)
{
    struct gzip_reader r;
    const uint8_t *end;
    struct line l;
    struct buf part;
    struct buf text;
    bool ok;

    buf_init(&part, BUF_UNLIMITED);
    buf_init(&text, BUF_UNLIMITED);
    gzip_reader_init(&r, file);
    r.at = at;
    ok = gzip_read_part(&r, &part) == 0 && part.len > 0 &&
         (end = memchr(part.data, '\n', part.len)) != NULL &&
         line_parse((struct bytes){part.data, (size_t)(end - part.data)}, &text,
                    &l) &&
         l.revision > 0;
    if (ok) {
        *revision = l.revision - line_is_change(&l);
    }
    gzip_reader_release(&r);
    buf_release(&part);
    buf_release(&text);
    return ok && *revision > 0;
}

bool tail_open(struct record_reader *l, const struct folder *f, size_t i,
               uint64_t back)
{
    struct vfs_file *file;
    uint64_t revision = 0;
    int64_t size;
    uint64_t at;

    record_reader_open(l, f, i);
    if (vfs_open(f->fs, f->changes.items[i].path, VFS_READ, &file) < 0) {
        return false;
    }
    size = vfs_size(file);
    at = size > 0 && (uint64_t)size > back ? (uint64_t)size - back : 0;
    do {
        at = find_head(file, at);
    } while (at > 0 && !look(file, at, &revision));
    if (at == 0) {
        (void)vfs_close(file);
        return false;
    }
    l->next = i + 1;
    l->file = file;
    gzip_reader_init(&l->gzip, file);
    l->gzip.at = l->part_end = l->whole = at;
    l->revision = revision;
    return true;
}

/* Read more and more of the file's end, until a line has a time. The file may
 * grow meanwhile, so its size is determined before reading. */
void tail_read(const struct folder *f, size_t i, struct tail *out)
{
    int64_t size = folder_file_size(f->fs, f->changes.items[i].path);
    bool is_tail = true;

    *out = (struct tail){0};
    for (uint64_t back = 1; is_tail && out->second == 0; back *= 16) {
        struct record_reader lines;
        struct line l;
        int rc;

        is_tail = tail_open(&lines, f, i, back);
        lines.end = i + 1;
        while ((rc = record_reader_next(&lines, &l)) > 0) {
        }
        out->revision = lines.revision;
        out->second = lines.second;
        out->has_rest =
            rc < 0 || lines.is_damaged || (int64_t)lines.whole < size;
        record_reader_close(&lines);
    }
}
