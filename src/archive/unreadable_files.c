/* Keeps track of the files that we cannot put into any run, which we call
 * *hidden*. If we lack a folder's key, we cannot unmask the checksums in its
 * file names. If we may not list a folder, we see no file names at all.
 *
 * We can still tell roughly how old these files are. Revisions and times are
 * not masked, and a folder's name shows when it was created. restore_checks.c
 * uses this to decide whether a query can do without them.
 *
 * In catalog.hidden, the field `size` holds the error that hides the file. A
 * folder that we may not list gets a single entry, with its creation time. */

#include "src/archive/catalog.h"
#include "src/base/alloc.h"

static bool parse_hidden(const struct objstore_entry *e,
                         struct archive_file *out)
{
    if (e->size >= 0) {
        return false;
    }
    bool is_file = archive_file_parse(e->name, out);

    if (e->size == ERR_ARCHIVE_KEY) {
        return is_file;
    }
    *out = (struct archive_file){.name = e->name};
    out->since = out->until = archive_folder_second(e->name);
    return !is_file && archive_count_folders(e->name) == 1;
}

void catalog_find_hidden(struct catalog *c)
{
    struct archive_files *found = &c->hidden;
    struct errmsg why;
    size_t cap = 0;

    for (size_t i = 0; i < c->listing.n; i++) {
        struct archive_file f;

        if (parse_hidden(&c->listing.items[i], &f)) {
            f.size = c->listing.items[i].size;
            found->items = xgrow(found->items, &cap, found->n + 1, sizeof(f));
            found->items[found->n++] = f;
        }
    }
    if (catalog_check_keys(c, &why) < 0) {
        buf_printf(&c->notes, "some files are not read: %s\n", why.text);
    }
}

bool catalog_hides_part_of(const struct catalog *c, const char *id)
{
    for (size_t i = 0; i < c->hidden.n; i++) {
        if (archive_is_below(c->hidden.items[i].name, id)) {
            return true;
        }
    }
    return false;
}

int catalog_refuse_hidden(const struct catalog *c, const struct archive_file *f,
                          struct errmsg *em)
{
    ASSERT(f->size < 0);
    if (f->size == ERR_ARCHIVE_KEY) {
        return encryption_refuse_folder(c->objstore, f->name, em);
    }
    return errmsg_set(em, (int)f->size, "list %s/%s", c->objstore->location,
                      f->name);
}

int catalog_check_keys(const struct catalog *c, struct errmsg *em)
{
    for (size_t i = 0; i < c->hidden.n; i++) {
        if (c->hidden.items[i].size == ERR_ARCHIVE_KEY) {
            return catalog_refuse_hidden(c, &c->hidden.items[i], em);
        }
    }
    return 0;
}
