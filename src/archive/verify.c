/* Finding damaged files. See verify.h. */

#include "src/archive/verify.h"

#include <inttypes.h>

#include "src/kv/kvstore.h"
#include "src/archive/base.h"
#include "src/archive/tail.h"

static void verify_bases(const struct histories *all,
                         const struct folder_files *bases, struct buf *problems)
{
    for (size_t i = 0; i < bases->n; i++) {
        struct kvstore *store = kvstore_new(0);
        struct errmsg em;

        if (base_read(all->fs, bases->items[i].path, store, &em) < 0) {
            (void)buf_printf(problems, "%s\n", em.text);
        }
        kvstore_free(store);
    }
}

static void verify_changes(const struct folder *f, size_t i,
                           struct buf *problems)
{
    const char *path = f->changes.items[i].path;
    int64_t size = folder_file_size(f->fs, path);
    struct record_reader lines;
    struct line l;
    int rc;

    record_reader_open(&lines, f, i);
    lines.end = i + 1;
    while ((rc = record_reader_next(&lines, &l)) > 0) {
    }
    if (rc < 0) {
        (void)buf_printf(problems, "%s: %s\n", path, err_str(rc));
    } else if (lines.is_damaged || (int64_t)lines.whole < size) {
        (void)buf_printf(problems,
                         "%s: damaged or incomplete after revision %" PRIu64
                         ", at byte %" PRIu64 "\n",
                         path, lines.revision, lines.whole);
    }
    record_reader_close(&lines);
}

void verify_history(const struct histories *all, size_t history,
                    struct buf *problems)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        const struct history_folder *f = &all->folders[i];

        if (f->history != history) {
            continue;
        }
        verify_bases(all, &f->files.bases, problems);
        for (size_t j = 0; j < f->files.changes.n; j++) {
            verify_changes(&f->files, j, problems);
        }
    }
}
