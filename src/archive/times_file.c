/* Reads and writes times.json. See times_file.h. */

#include "src/archive/times_file.h"

#include <errno.h>
#include <inttypes.h>

#include "src/archive/folder_info.h"
#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

#define FILE_MAX ((size_t)65536)

/* --- reading times.json --- */

struct taking {
    struct time_correction item;
    bool ok;
};

static void take_member(void *ctx, const struct json_member *m)
{
    struct taking *t = ctx;
    uint64_t number = 0;
    int64_t second = 0;

    if (text_is(m->name, "revision")) {
        t->ok &= text_get_u64(m->value, CORRECTION_OPEN, &t->item.revision);
    } else if (text_is(m->name, "seconds")) {
        t->ok &= text_get_u64(m->value, UINT32_MAX, &number);
        t->item.width = (uint32_t)number;
    } else if (text_is(m->name, "after") || text_is(m->name, "until")) {
        t->ok &= time_text_parse(m->value, 0, &second) && second >= 0 &&
                 second <= UINT32_MAX;
        *(text_is(m->name, "after") ? &t->item.after : &t->item.until) =
            (uint32_t)second;
    }
}

static bool take_line(struct bytes line, struct corrections *out)
{
    struct taking t = {
        .item = {.revision = CORRECTION_OPEN, .until = UINT32_MAX}, .ok = true};

    if (json_read_members(line, take_member, &t) < 0 || !t.ok) {
        return false;
    }
    corrections_add(out, &t.item);
    return true;
}

static bool take_lines(struct bytes text, struct corrections *out)
{
    while (text_find(text, '\n') != NULL) {
        if (!take_line(text_cut(&text, '\n'), out)) {
            return false;
        }
    }
    return text.len == 0;
}

bool times_file_read(struct vfs *fs, const char *dir, struct corrections *out)
{
    char *path = vfs_join(dir, TIMES_NAME);
    uint8_t *text = NULL;
    size_t len = 0;
    int rc = vfs_read_file(fs, path, FILE_MAX, &text, &len, NULL);

    *out = (struct corrections){0};
    if (rc != -ENOENT &&
        (rc < 0 || !take_lines((struct bytes){text, len}, out))) {
        *out = (struct corrections){.n = 1};
        out->items[0] = (struct time_correction){.revision = CORRECTION_OPEN,
                                                 .until = UINT32_MAX};
    }
    xfree(text);
    xfree(path);
    return rc != -ENOENT;
}

/* --- writing times.json --- */

static void put_time(struct buf *b, const char *name, uint32_t second)
{
    char time[TIME_TEXT_SIZE];

    time_text_print(second, time);
    (void)buf_printf(b, "%s\"%s\":\"%s\"",
                     b->data[b->len - 1] == '{' ? "" : ",", name, time);
}

static void put_item(struct buf *b, const struct time_correction *t)
{
    (void)buf_append_byte(b, '{');
    if (t->revision != CORRECTION_OPEN) {
        (void)buf_printf(b, "\"revision\":%" PRIu64, t->revision);
    }
    put_time(b, "after", t->after);
    if (t->until != UINT32_MAX) {
        put_time(b, "until", t->until);
    }
    if (t->width != 0) {
        (void)buf_printf(b, ",\"seconds\":%" PRIu32, t->width);
    }
    (void)buf_append_str(b, "}\n");
}

/* Add to `all` those corrections in the file that are older than `first`. */
static void keep_old(struct vfs *fs, const char *dir, uint64_t first,
                     struct corrections *all)
{
    struct corrections old;

    (void)times_file_read(fs, dir, &old);
    for (size_t i = 0; i < old.n; i++) {
        if (old.items[i].revision < first) {
            corrections_add(all, &old.items[i]);
        }
    }
}

int times_file_write(struct vfs *fs, const char *dir,
                     const struct corrections *c, struct errmsg *em)
{
    char *path = vfs_join(dir, TIMES_NAME);
    char *part = xasprintf("%s.part", path);
    struct corrections all = {0};
    struct buf text;
    int rc;

    keep_old(fs, dir, c->n == 0 ? CORRECTION_OPEN : c->items[0].revision, &all);
    for (size_t i = 0; i < c->n; i++) {
        corrections_add(&all, &c->items[i]);
    }
    buf_init(&text, BUF_UNLIMITED);
    for (size_t i = 0; i < all.n; i++) {
        put_item(&text, &all.items[i]);
    }
    rc = folder_info_replace(fs, path, part, buf_bytes(&text), em);
    buf_release(&text);
    xfree(part);
    xfree(path);
    return rc;
}
