/* Files of an archive. See folder.h. */

#include "src/archive/folder.h"

#include <errno.h>
#include <inttypes.h>

#include "proto/hello.h"
#include "src/archive/times_file.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

#define DIGITS 20

/* Maximum size of a part of a file (gzip.h). JSON may make a large value six
 * times longer. */
#define PART_MAX (8 * VALUE_SIZE_LIMIT)

/* --- names of archive files --- */

bool folder_is_cluster(const char *name)
{
    size_t n = strspn(name, "0123456789abcdef");

    return n == CLUSTER_ID_TEXT_SIZE - 1 && name[n] == '\0';
}

bool folder_parse_name(const char *name, uint64_t *id, uint64_t *n)
{
    struct bytes text = text_bytes(name);

    *n = 1;
    return text_get_u64(text_cut(&text, '-'), UINT64_MAX, id) &&
           (strchr(name, '-') == NULL || text_get_u64(text, UINT64_MAX, n));
}

/* Replace the colons in a time by dashes, or back. Not every file system allows
 * colons in names. */
static void replace(char *time, char from, char to)
{
    for (size_t i = 0; time[i] != '\0'; i++) {
        if (i > 10 && time[i] == from) {
            time[i] = to;
        }
    }
}

char *folder_base_path(const char *dir, uint64_t revision, int64_t second)
{
    char time[TIME_TEXT_SIZE];

    time_text_print(second, time);
    replace(time, ':', '-');
    return xasprintf("%s/base-%020" PRIu64 "-%s.gz", dir, revision, time);
}

char *folder_changes_path(const char *dir, uint64_t revision)
{
    return xasprintf("%s/changes-%020" PRIu64 ".gz", dir, revision);
}

/* Parse the beginning of a file name: `prefix`, and then a revision. Removes
 * both from *name. */
static bool take_revision(struct bytes *name, const char *prefix,
                          uint64_t *revision)
{
    size_t len = strlen(prefix);
    struct bytes digits = {name->data + len, DIGITS};

    if (name->len < len + DIGITS || !text_starts_with(*name, prefix) ||
        !text_get_u64(digits, UINT64_MAX, revision)) {
        return false;
    }
    *name = (struct bytes){digits.data + DIGITS, name->len - len - DIGITS};
    return true;
}

/* Parse the end of the name of a base, "-2026-12-21T14-02-07Z.gz". */
static bool read_time(struct bytes rest, int64_t *second)
{
    char time[TIME_TEXT_SIZE] = "";

    if (rest.len != TIME_TEXT_SIZE + 3 || rest.data[0] != '-' ||
        memcmp(rest.data + TIME_TEXT_SIZE, ".gz", 3) != 0) {
        return false;
    }
    memcpy(time, rest.data + 1, TIME_TEXT_SIZE - 1);
    replace(time, '-', ':');
    return time_text_parse(text_bytes(time), 0, second);
}

/* --- list of the files in an archive folder --- */

static void add(struct folder_files *to, const struct folder_file *file)
{
    to->items = xrealloc_array(to->items, to->n + 1, sizeof(*to->items));
    to->items[to->n++] = *file;
}

static void release_files(struct folder_files *f)
{
    for (size_t i = 0; i < f->n; i++) {
        xfree(f->items[i].path);
    }
    xfree(f->items);
    *f = (struct folder_files){0};
}

/* Set `second` of each base to the latest possible time of its changes. */
void folder_correct(struct folder *f, const struct corrections *times)
{
    f->times = *times;
    for (size_t i = 0; i < f->bases.n; i++) {
        struct folder_file *base = &f->bases.items[i];
        int64_t second = base->named;
        int64_t latest = second;

        corrections_apply(times, base->revision, &second, &latest);
        base->second = latest > base->named ? latest : base->named;
    }
}

int folder_open(struct vfs *fs, const char *dir, struct folder *out)
{
    struct vfs_names names = {0};
    struct corrections times;
    int rc;

    *out = (struct folder){.fs = fs};
    rc = vfs_list_sorted(fs, dir, &names);
    for (size_t i = 0; rc == 0 && i < names.n; i++) {
        struct bytes name = text_bytes(names.names[i]);
        struct folder_file file = {0};

        if (take_revision(&name, "changes-", &file.revision) &&
            text_is(name, ".gz")) {
            file.path = vfs_join(dir, names.names[i]);
            add(&out->changes, &file);
        } else if (take_revision(&name, "base-", &file.revision) &&
                   read_time(name, &file.named)) {
            file.path = vfs_join(dir, names.names[i]);
            add(&out->bases, &file);
        }
    }
    vfs_names_release(&names);
    if (out->bases.n + out->changes.n > 0) {
        out->has_times = times_file_read(fs, dir, &times);
        folder_correct(out, &times);
    }
    return rc;
}

void folder_release(struct folder *f)
{
    release_files(&f->bases);
    release_files(&f->changes);
}

int folder_has_files(struct vfs *fs, const char *dir)
{
    struct folder f;
    int rc = folder_open(fs, dir, &f);

    rc = rc < 0 ? rc : f.bases.n + f.changes.n > 0;
    folder_release(&f);
    return rc;
}

size_t folder_find(const struct folder_files *f, uint64_t revision)
{
    size_t i = f->n;

    while (i > 0 && f->items[i - 1].revision > revision) {
        i--;
    }
    return i == 0 ? f->n : i - 1;
}

int64_t folder_file_size(struct vfs *fs, const char *path)
{
    struct vfs_file *file;
    int rc = vfs_open(fs, path, VFS_READ, &file);
    int64_t size = rc;

    if (rc == 0) {
        size = vfs_size(file);
        (void)vfs_close(file);
    }
    return size;
}

static uint64_t size_of(struct vfs *fs, const struct folder_files *files)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < files->n; i++) {
        int64_t size = folder_file_size(fs, files->items[i].path);

        sum += size > 0 ? (uint64_t)size : 0;
    }
    return sum;
}

uint64_t folder_size(const struct folder *f)
{
    return size_of(f->fs, &f->bases) + size_of(f->fs, &f->changes);
}

int folder_sync_error(int rc)
{
    return rc == -EIO || rc == -ENOSPC || rc == -EDQUOT ? rc : 0;
}

/* --- reading lines from archive files --- */

void record_reader_open(struct record_reader *l, const struct folder *f,
                        size_t i)
{
    *l = (struct record_reader){.folder = f, .next = i, .end = f->changes.n};
    buf_init(&l->part, PART_MAX);
    buf_init(&l->text, PART_MAX);
}

static void close_file(struct record_reader *l)
{
    if (l->file != NULL) {
        gzip_reader_release(&l->gzip);
        (void)vfs_close(l->file);
        l->file = NULL;
    }
}

void record_reader_close(struct record_reader *l)
{
    close_file(l);
    buf_release(&l->part);
    buf_release(&l->text);
}

/* Open the next file. Returns 1, or 0 if there is none. */
static int open_next(struct record_reader *l)
{
    const struct folder_files *files = &l->folder->changes;
    int rc;

    if (l->next >= l->end) {
        return 0;
    }
    rc =
        vfs_open(l->folder->fs, files->items[l->next].path, VFS_READ, &l->file);
    if (rc < 0) {
        l->file = NULL;
        return rc;
    }
    gzip_reader_init(&l->gzip, l->file);
    l->part_end = l->whole = 0;
    l->next++;
    return 1;
}

/* Read the next part, if necessary from the next file. Returns 1, 0 after the
 * last file, or -errno. */
static int read_part(struct record_reader *l)
{
    int rc = l->file == NULL ? open_next(l) : 1;

    while (rc > 0) {
        buf_reset(&l->part);
        rc = gzip_read_part(&l->gzip, &l->part);
        if (rc == 0) {
            l->left = buf_bytes(&l->part);
            l->part_end = gzip_reader_at(&l->gzip);
            return 1;
        }
        if (rc != ERR_EOF && rc != ERR_TORN && rc != ERR_DAMAGED &&
            rc != ERR_TOO_LARGE) {
            return rc;
        }
        l->is_damaged |= rc != ERR_EOF && rc != ERR_TORN;
        close_file(l);
        rc = open_next(l);
    }
    return rc;
}

static bool is_first(const struct record_reader *l, const struct line *line)
{
    return (line->kind == LINE_BEGIN || line->kind == LINE_MARK) &&
           (l->from == 0 || line->revision <= l->from);
}

/* Return whether the line can come after the previous ones. After a crash, the
 * changes of an incomplete revision may be repeated. */
static bool follows(const struct record_reader *l, const struct line *line)
{
    return l->revision == 0 ? is_first(l, line)
           : line_is_change(line)
               ? line->revision > l->revision && line->revision >= l->begun
               : line->kind != LINE_BEGIN && line->revision <= l->revision;
}

static void note(struct record_reader *l, const struct line *line)
{
    l->begun = line->revision;
    if (!line->is_followed) {
        l->revision = max_u64(l->revision, line->revision);
    }
    if (line->kind != LINE_BEGIN && line->kind != LINE_USERS &&
        line->second > l->second) {
        l->second = line->second;
    }
}

int record_reader_next(struct record_reader *l, struct line *out)
{
    const uint8_t *end;
    int rc;

    while (l->left.len == 0) {
        l->whole = l->part_end;
        rc = read_part(l);
        if (rc <= 0) {
            return rc;
        }
    }
    end = text_find(l->left, '\n');
    if (end == NULL ||
        !line_parse((struct bytes){l->left.data, (size_t)(end - l->left.data)},
                    &l->text, out)) {
        l->is_damaged = true;
        return 0;
    }
    corrections_apply(&l->folder->times, out->revision, &out->second,
                      &out->latest);
    l->left.len -= (size_t)(end + 1 - l->left.data);
    l->left.data = end + 1;
    if (!follows(l, out)) {
        l->is_damaged = true;
        return 0;
    }
    l->is_damaged = false; /* nothing is missing */
    note(l, out);
    return 1;
}

struct line folder_first_line(const struct folder *f, size_t i)
{
    struct line first = {.kind = LINE_MARK};
    struct record_reader lines;
    struct line l;

    record_reader_open(&lines, f, i);
    if (record_reader_next(&lines, &l) > 0) {
        first = (struct line){.kind = l.kind, .second = l.second};
    }
    record_reader_close(&lines);
    return first;
}
