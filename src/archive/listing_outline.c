/* Builds a compressed listing of an archive (see listing_outline.h). We merge
 * entries while the names arrive, so the full listing is never in memory. */

#include "src/archive/listing_outline.h"

#include "src/archive/encryption.h"
#include "src/archive/file_names.h"
#include "src/base/alloc.h"

/* We only start merging once the listing has this many entries. */
#define PLAIN_FILES 4096
/* We merge at most this many files into one entry. */
#define BLOCK_FILES 1000
/* We leave this many files unmerged at the end of each series. */
#define TAIL_FILES 16

struct outline {
    struct outline_exempt exempt;
    struct objstore_listing *out;
    size_t n_files;
    bool is_in_series; /* the next file may continue the last entry */
    struct point end;  /* the point at which the last entry ends */
    size_t block;      /* index of the first entry that we may still merge */
};

/* Merge the entries [lo, hi), which continue each other, into one entry. */
static void merge(struct objstore_listing *l, size_t lo, size_t hi)
{
    struct archive_file whole;
    struct archive_file last;

    ASSERT(lo < hi);
    ASSERT(hi <= l->n);
    (void)archive_file_parse(l->items[lo].name, &whole);
    (void)archive_file_parse(l->items[hi - 1].name, &last);
    whole.to = last.to;
    whole.until = last.until;
    AUTO_FREE char *folder =
        xasprintf("%.*s", (int)archive_folder_len(whole.name), whole.name);
    struct objstore_entry merged = {archive_file_name(folder, &whole), 0};

    for (size_t i = lo; i < hi; i++) {
        merged.size += l->items[i].size;
        xfree(l->items[i].name);
    }
    l->items[lo] = merged;
    memmove(l->items + lo + 1, l->items + hi, (l->n - hi) * sizeof(*l->items));
    l->n -= hi - lo - 1;
}

static void end_block(struct outline *o)
{
    if (o->out->n <= o->block + TAIL_FILES) {
        return;
    }
    if (o->out->n > PLAIN_FILES) {
        merge(o->out, o->block, o->out->n - TAIL_FILES);
    }
    o->block = o->out->n - TAIL_FILES;
}

static bool may_merge(const struct outline *o, const struct archive_file *f,
                      int64_t size)
{
    bool is_exempt = o->exempt.folder != nullptr &&
                     f->number >= o->exempt.number &&
                     archive_is_below(f->name, o->exempt.folder);
    bool is_sound = size > 0 && size < INT64_MAX / BLOCK_FILES;

    return !f->is_base && !f->is_old && is_sound && !is_exempt;
}

static bool continues_series(const struct outline *o,
                             const struct archive_file *f)
{
    if (!o->is_in_series || !point_equal(f->from, o->end)) {
        return false;
    }
    ASSERT(o->out->n > 0);
    const char *previous = o->out->items[o->out->n - 1].name;
    size_t len = archive_folder_len(previous);

    return archive_folder_len(f->name) == len &&
           memcmp(f->name, previous, len) == 0;
}

/* If we lack a folder's key, we cannot tell how its files connect, and we only
 * need the newest one. So if the last entry is in the same folder as `name`, we
 * keep whichever of the two is newer, and return true. */
static bool absorb_keyless(struct objstore_listing *l, const char *name)
{
    struct objstore_entry *last = l->n == 0 ? nullptr : &l->items[l->n - 1];
    struct archive_file kept;
    struct archive_file f;

    if (last == nullptr ||
        strncmp(last->name, name, archive_folder_len(name) + 1) != 0 ||
        !archive_file_parse(last->name, &kept) ||
        !archive_file_parse(name, &f)) {
        return false;
    }
    if (f.until >= kept.until) {
        xfree(last->name);
        last->name = xstrdup(name);
    }
    return true;
}

static int add_file(void *ctx, const char *name, int64_t size, struct errmsg *)
{
    struct outline *o = ctx;
    struct archive_file f;
    bool is_link = archive_file_parse(name, &f) && may_merge(o, &f, size);

    o->n_files++;
    if (size == ERR_ARCHIVE_KEY && absorb_keyless(o->out, name)) {
        return 0;
    }
    if (!is_link || !continues_series(o, &f)) {
        end_block(o);
        o->block = o->out->n + 1; /* never merge the first file of a series */
    } else if (o->out->n == o->block + BLOCK_FILES + TAIL_FILES) {
        end_block(o);
    }
    objstore_listing_add(o->out, name, size);
    o->is_in_series = is_link;
    o->end = f.to;
    return 0;
}

int outline_list(struct objstore *d, const char *folder,
                 struct outline_exempt exempt, struct objstore_listing *out,
                 struct errmsg *em)
{
    struct outline o = {.exempt = exempt, .out = out};

    *out = (struct objstore_listing){};
    int rc = objstore_scan(
        d, &(struct objstore_scan){folder, add_file, .ctx = &o}, em);

    if (rc < 0) {
        objstore_listing_release(out);
        return rc;
    }
    objstore_listing_sort(out);
    return (int)min_size(o.n_files, INT32_MAX);
}
