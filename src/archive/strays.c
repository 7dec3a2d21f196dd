/* Reports the files that people have unpacked or moved. Nothing reads them, so
 * an archive would otherwise seem to end earlier, or not to exist. */

#include "src/archive/catalog.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

/* Parse the name of the i-th entry, if gunzip has left it in place of a file.
 * With --keep, that file follows it in the listing. */
static bool parse_unpacked(const struct depot_listing *l, size_t i,
                           struct archive_file *out)
{
    char *packed = xasprintf("%s.gz", l->items[i].name);
    bool is = archive_file_parse(packed, out) &&
              (i + 1 == l->n || strcmp(l->items[i + 1].name, packed) != 0);

    out->name = l->items[i].name;
    xfree(packed);
    return is;
}

/* Name the archive ARCHIVE of the file ARCHIVE/CLUSTER/FOLDER/FILE, once. */
static void note_inner_archive(struct catalog *c, const char *name)
{
    char *path = catalog_path(c, name);

    for (int i = 0; i <= ARCHIVE_FOLDERS_MAX; i++) {
        path[archive_folder_len(path)] = '\0';
    }
    char *note = xasprintf("there is an archive in %s\n", path);

    if (!text_ends_in(buf_cstr(&c->notes), note)) {
        (void)buf_append_str(&c->notes, note);
    }
    xfree(note);
    xfree(path);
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
        char *path = catalog_path(c, found->items[0].name);

        (void)buf_printf(&c->notes,
                         "%s was unpacked, and is not read: run gzip on it%s\n",
                         path, found->n > 1 ? " and on all such files" : "");
        xfree(path);
    }
}

bool catalog_unpacked_after(const struct catalog *c, struct point end)
{
    bool is = false;

    for (size_t i = 0; i < c->unpacked.n; i++) {
        const struct archive_file *f = &c->unpacked.items[i];
        /* Changes of users keep the revision. An old name lacks the end. */
        bool continues =
            f->is_old ? !f->is_base
                      : point_equal(f->from, end) && !point_equal(f->to, end);

        is |= f->to.revision + continues > end.revision;
    }
    return is;
}
