/* Reads and writes about.json and archive.json. See folder_info.h. */

#include "src/archive/folder_info.h"

#include <inttypes.h>

#include "src/archive/folder.h"
#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

#define SIZE_MAX_BYTES ((size_t)65536)

/* --- writing about.json and archive.json --- */

static void put_name(struct buf *b, const char *name)
{
    bool is_first = b->len > 0 && b->data[b->len - 1] == '{';

    (void)buf_printf(b, "%s\"%s\":", is_first ? "" : ",", name);
}

static void put_text(struct buf *b, const char *name, const char *v)
{
    if (v != NULL && v[0] != '\0') {
        put_name(b, name);
        (void)json_put_text(b, v);
    }
}

static void put_number(struct buf *b, const char *name, uint64_t v)
{
    if (v != 0) {
        put_name(b, name);
        (void)buf_printf(b, "%" PRIu64, v);
    }
}

static void put_random(struct buf *b, const char *name, uint64_t v)
{
    if (v != 0) {
        put_name(b, name);
        (void)buf_printf(b, "\"%016" PRIx64 "\"", v);
    }
}

static void put_time(struct buf *b, const char *name, int64_t second)
{
    char text[TIME_TEXT_SIZE];

    if (second != 0) {
        time_text_print(second, text);
        put_text(b, name, text);
    }
}

static void put_urls(struct buf *b, const char *urls)
{
    struct bytes list = text_bytes(urls == NULL ? "" : urls);
    const char *comma = "";
    struct bytes url;

    if (list.len == 0) {
        return;
    }
    put_name(b, "urls");
    (void)buf_append_byte(b, '[');
    while (text_take_element(&list, &url)) {
        (void)buf_printf(b, "%s", comma);
        (void)json_put_bytes(b, url);
        comma = ",";
    }
    (void)buf_append_byte(b, ']');
}

static void put_parent(struct buf *b, const struct archive_parent *p)
{
    if (p->cluster[0] != '\0') {
        put_name(b, "parent");
        (void)buf_append_byte(b, '{');
        put_text(b, "cluster", p->cluster);
        put_text(b, "folder", p->folder);
        put_number(b, "revision", p->revision);
        put_time(b, "time", p->second);
        (void)buf_append_byte(b, '}');
    }
}

static void print(struct buf *b, const struct folder_info *a)
{
    (void)buf_append_byte(b, '{');
    put_text(b, "cluster", a->cluster);
    put_text(b, "name", a->name);
    put_number(b, "member", a->member);
    put_urls(b, a->urls);
    put_random(b, "owner", a->owner);
    put_parent(b, &a->parent);
    put_time(b, "began", a->began);
    put_text(b, "folder", a->folder);
    put_random(b, "next_owner", a->next_owner);
    put_number(b, "revision", a->revision);
    put_time(b, "passed", a->passed);
    (void)buf_printf(b, "}\n");
}

/* Write `text` to the temporary file `part`, and sync it. */
static int write_part(struct vfs *fs, const char *part, struct bytes text)
{
    struct vfs_file *file;
    int rc = vfs_open(fs, part, VFS_WRITE | VFS_CREATE | VFS_TRUNC, &file);

    if (rc == 0) {
        vfs_share(fs, part, false);
        rc = vfs_pwrite(file, text.data, text.len, 0);
        rc = rc < 0 ? rc : folder_sync_error(vfs_datasync(file));
        (void)vfs_close(file);
    }
    return rc;
}

int folder_info_replace(struct vfs *fs, const char *path, const char *part,
                        struct bytes text, struct errmsg *em)
{
    int rc = write_part(fs, part, text);

    rc = rc < 0 ? rc : vfs_rename(fs, part, path);
    if (rc < 0) {
        (void)vfs_unlink(fs, part);
    } else {
        rc = folder_sync_error(vfs_sync_parent(fs, path, NULL));
    }
    return rc < 0 ? errmsg_set(em, rc, "write %s", path) : 0;
}

int folder_info_write(struct vfs *fs, const char *path,
                      const struct folder_info *about, struct errmsg *em)
{
    /* Put a random number into the name, because another process with a copy of
     * this node's data may write the same file now. */
    char *part =
        xasprintf("%s.%" PRIx64 ".part", path,
                  about->next_owner != 0 ? about->next_owner : about->owner);
    struct buf text;
    int rc;

    buf_init(&text, BUF_UNLIMITED);
    print(&text, about);
    rc = folder_info_replace(fs, path, part, buf_bytes(&text), em);
    buf_release(&text);
    xfree(part);
    return rc;
}

/* --- reading about.json and archive.json --- */

static int read_text(struct json_reader *r, char **out)
{
    int rc = json_take_string(r);

    if (rc == 0) {
        xfree(*out);
        *out = xstrdup(buf_cstr(&r->text));
    }
    return rc;
}

static int read_cluster(struct json_reader *r, char out[CLUSTER_ID_TEXT_SIZE])
{
    int rc = json_take_string(r);

    if (rc == 0 && r->text.len != CLUSTER_ID_TEXT_SIZE - 1) {
        return json_fail(r, "the id of a cluster is expected");
    }
    if (rc == 0) {
        memcpy(out, r->text.data, r->text.len);
        out[r->text.len] = '\0';
    }
    return rc;
}

static int read_number(struct json_reader *r, uint64_t *out)
{
    struct bytes rest;

    json_skip_space(r);
    rest = (struct bytes){r->p, (size_t)(r->end - r->p)};
    if (!text_take_u64(&rest, UINT64_MAX, out)) {
        return json_fail(r, "a number is expected");
    }
    r->p = rest.data;
    return 0;
}

static int read_random(struct json_reader *r, uint64_t *out)
{
    int rc = json_take_string(r);

    return rc == 0 && !text_get_hex(buf_bytes(&r->text), out)
               ? json_fail(r, "hexadecimal digits are expected")
               : rc;
}

static int read_time(struct json_reader *r, int64_t *out)
{
    int rc = json_take_string(r);

    return rc == 0 && !time_text_parse(buf_bytes(&r->text), 0, out)
               ? json_fail(r, "a time is expected")
               : rc;
}

static int read_url(struct json_reader *r, void *ctx)
{
    char **urls = ctx;
    char *longer;
    int rc = json_take_string(r);

    if (rc == 0) {
        longer = xasprintf("%s%s%.*s", *urls == NULL ? "" : *urls,
                           *urls == NULL ? "" : ",", (int)r->text.len,
                           (const char *)r->text.data);
        xfree(*urls);
        *urls = longer;
    }
    return rc;
}

static int read_parent_member(struct json_reader *r, void *ctx)
{
    struct archive_parent *p = ctx;
    struct bytes name = buf_bytes(&r->text);

    return text_is(name, "cluster")    ? read_cluster(r, p->cluster)
           : text_is(name, "folder")   ? read_text(r, &p->folder)
           : text_is(name, "revision") ? read_number(r, &p->revision)
           : text_is(name, "time")     ? read_time(r, &p->second)
                                       : json_skip_value(r, NULL);
}

static int read_member(struct json_reader *r, void *ctx)
{
    struct folder_info *a = ctx;
    struct bytes name = buf_bytes(&r->text);

    return text_is(name, "cluster")  ? read_cluster(r, a->cluster)
           : text_is(name, "name")   ? read_text(r, &a->name)
           : text_is(name, "member") ? read_number(r, &a->member)
           : text_is(name, "urls")
               ? json_take_items(r, "[]", read_url, &a->urls)
           : text_is(name, "owner") ? read_random(r, &a->owner)
           : text_is(name, "parent")
               ? json_take_items(r, "{}", read_parent_member, &a->parent)
           : text_is(name, "began")      ? read_time(r, &a->began)
           : text_is(name, "folder")     ? read_text(r, &a->folder)
           : text_is(name, "next_owner") ? read_random(r, &a->next_owner)
           : text_is(name, "revision")   ? read_number(r, &a->revision)
           : text_is(name, "passed")     ? read_time(r, &a->passed)
                                         : json_skip_value(r, NULL);
}

int folder_info_read(struct vfs *fs, const char *path, struct folder_info *out,
                     struct errmsg *em)
{
    struct json_reader r;
    struct errmsg why;
    uint8_t *text;
    size_t len;
    int rc;

    *out = (struct folder_info){0};
    rc = vfs_read_file(fs, path, SIZE_MAX_BYTES, &text, &len, em);
    if (rc < 0) {
        return rc;
    }
    json_init(&r, (struct bytes){text, len}, &why);
    rc = json_take_items(&r, "{}", read_member, out);
    rc = rc < 0 ? rc : json_take_end(&r);
    json_release(&r);
    xfree(text);
    return rc < 0 ? errmsg_text(em, ERR_DAMAGED, "%s: %s", path, why.text) : 0;
}

int folder_info_check_owner(struct vfs *fs, const char *dir, uint64_t owner,
                            struct errmsg *em)
{
    struct folder_info about;
    char *path;
    int rc;

    if (owner == 0) {
        return 0;
    }
    path = vfs_join(dir, ABOUT_NAME);
    rc = folder_info_read(fs, path, &about, em);
    if (rc == 0 && about.owner != owner) {
        rc =
            errmsg_text(em, ERR_CHANGED, "%s: written by another process", dir);
    }
    folder_info_release(&about);
    xfree(path);
    return rc;
}

void folder_info_release(struct folder_info *about)
{
    xfree(about->name);
    xfree(about->urls);
    xfree(about->parent.folder);
    xfree(about->folder);
    *about = (struct folder_info){0};
}
