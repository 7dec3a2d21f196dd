/* Protects an encrypted archive against forged files.
 *
 * Anybody who can write to an archive can add unencrypted (*plain*) files, with
 * any name and content. So if the user has given a key, we never pick a run
 * that ends with a plain file. The user has to ask for it by naming its folder.
 *
 * Plain files earlier in a run are normal, because the key may have been
 * introduced later. The encrypted file that follows them carries the checksum
 * of their changes. */

#include "src/archive/timelines.h"

static bool goes_further(const struct run_file *file,
                         const struct run_file *than)
{
    if (file->f.to.revision != than->f.to.revision) {
        return file->f.to.revision > than->f.to.revision;
    }
    if (file->source->is_named != than->source->is_named) {
        return file->source->is_named;
    }
    return file->f.until >= than->f.until;
}

/* Find the newest unencrypted file in the run, or return NULL if there is none.
 * If several members got equally far, we prefer the file that the user has
 * named. */
static const struct run_file *last_plain_file(const struct run *run)
{
    const struct run_file *last = nullptr;

    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *file = &run->files.items[i];

        if (file->source->folder->is_plain &&
            (last == nullptr || goes_further(file, last))) {
            last = file;
        }
    }
    return last;
}

/* Return whether the file was written by someone who has our key. Anybody can
 * fake the name, so we open the file, which verifies the MAC at its start. */
static bool is_authentic(const struct catalog *c, const struct run_file *file)
{
    struct vfs_file *content;
    struct errmsg em;

    if (file->source->folder->is_plain ||
        objstore_read(c->objstore, file->source->f.name, &content, &em) < 0) {
        return false;
    }
    (void)vfs_close(content);
    return true;
}

const struct catalog_file *run_plain_end(const struct runs *all,
                                         const struct run *run)
{
    const struct run_file *plain = last_plain_file(run);

    if (plain == nullptr) {
        return nullptr;
    }
    for (size_t i = run->files.n; i-- > 0;) {
        const struct run_file *file = &run->files.items[i];
        bool is_later = file->f.to.revision > plain->f.to.revision ||
                        point_equal(file->f.to, run->tip);

        if (is_later && is_authentic(all->catalog, file)) {
            return nullptr;
        }
    }
    return plain->source;
}

bool run_has_encrypted_successor(const struct runs *all, const struct run *run)
{
    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (r != run && run_precedes(all, run, r) &&
            run_plain_end(all, r) == nullptr) {
            return true;
        }
    }
    return false;
}

bool run_has_safer_base(const struct run *run, const struct run_file *base)
{
    if (!base->source->folder->is_plain) {
        return false;
    }
    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *other = &run->files.items[i];

        if (other->f.is_base && !other->source->folder->is_plain &&
            other->f.to.revision <= base->f.to.revision &&
            other->f.until <= base->f.until) {
            return true;
        }
    }
    return false;
}
