/* Warns about archive files that someone has unpacked or moved. We do not read
 * such files. Without a warning, the archive would just seem to end early, or
 * not to exist at all. */

#include "src/archive/catalog.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

/* Return whether entry `i` is an archive file that someone has run gunzip on,
 * and parse its name into *out. After gunzip --keep, the original file is the
 * next entry. Nothing is lost then, so we return false. */
static bool parse_unpacked(const struct objstore_listing *l, size_t i,
                           struct archive_file *out)
{
    AUTO_FREE char *packed = xasprintf("%s.gz", l->items[i].name);
    bool is = archive_file_parse(packed, out) &&
              (i + 1 == l->n || strcmp(l->items[i + 1].name, packed) != 0);

    out->name = l->items[i].name;
    return is;
}

/* We have found an archive file in a subdirectory, at
 * ARCHIVE/CLUSTER/FOLDER/FILE. Tell the user about ARCHIVE, unless we have just
 * done so. */
static void note_inner_archive(struct catalog *c, const char *name)
{
    AUTO_FREE char *path = catalog_path(c, name);

    for (int i = 0; i <= ARCHIVE_FOLDERS_MAX; i++) {
        path[archive_folder_len(path)] = '\0';
    }
    AUTO_FREE char *note = xasprintf("there is an archive in %s\n", path);

    if (!text_ends_in(buf_cstr(&c->notes), note)) {
        buf_append_str(&c->notes, note);
    }
}

void catalog_find_strays(struct catalog *c, const char *named)
{
    struct archive_files *found = &c->unpacked;
    size_t cap = 0;

    for (size_t i = 0; i < c->listing.n; i++) {
        const char *name = c->listing.items[i].name;
        struct archive_file f;

        if (archive_count_folders(name) > ARCHIVE_FOLDERS_MAX) {
            if (c->n_files == 0 && archive_file_parse(name, &f)) {
                note_inner_archive(c, name);
            }
        } else if (archive_is_below(name, named) &&
                   parse_unpacked(&c->listing, i, &f)) {
            found->items = xgrow(found->items, &cap, found->n + 1, sizeof(f));
            found->items[found->n++] = f;
        }
    }
    if (found->n > 0) {
        AUTO_FREE char *path = catalog_path(c, found->items[0].name);

        buf_printf(&c->notes,
                   "%s was unpacked, and is not read: run gzip on it%s\n", path,
                   found->n > 1 ? " and on all such files" : "");
    }
}

/* Return whether the file `f` may hold changes after the point `end`. */
static bool may_go_beyond(const struct archive_file *f, struct point end)
{
    if (f->to.revision != end.revision) {
        return f->to.revision > end.revision;
    }
    /* An old-format name does not show where the file ends, so we assume that
     * it has at least one change. */
    if (f->is_old) {
        return !f->is_base;
    }
    /* The file may still hold changes to users, which create no revision. */
    return point_equal(f->from, end) && !point_equal(f->to, end);
}

bool catalog_unpacked_after(const struct catalog *c, struct point end)
{
    for (size_t i = 0; i < c->unpacked.n; i++) {
        if (may_go_beyond(&c->unpacked.items[i], end)) {
            return true;
        }
    }
    return false;
}
