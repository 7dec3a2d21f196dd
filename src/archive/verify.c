/* Reads all files of a run to find the damaged ones.
 *
 * If a member's memory was corrupt, it may have written a base (a full backup)
 * that has valid checksums but wrong keys. To catch this, we also rebuild the
 * same state from the earlier files, and compare the two. */

#include <errno.h>
#include <inttypes.h>

#include "src/archive/replayer.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

struct comparison {
    const struct kvstore *other;
    struct buf *key;
};

static bool compare_pair(void *arg, const struct kv_pair *a)
{
    const struct comparison *c = arg;
    struct kv_pair b;

    if (kvstore_get_pair(c->other, a->key, &b) &&
        bytes_equal(a->value, b.value) &&
        memcmp(&a->numbers, &b.numbers, sizeof(b.numbers)) == 0) {
        return true;
    }
    text_put_quoted(c->key, a->key);
    return false;
}

/* Find the first key in `s` that is missing or different in `other`, and write
 * it in quotes to the empty buffer `key`. Returns false if there is no such
 * key. */
static bool find_difference(const struct kvstore *s,
                            const struct kvstore *other, struct buf *key)
{
    struct comparison c = {other, key};
    struct bytes after = {};

    (void)kvstore_list(s, (struct bytes){}, &after, kvstore_revision(s),
                       SIZE_MAX, compare_pair, &c);
    return key->len > 0;
}

/* `store` holds the content of `base`. Rebuild the same state from the earlier
 * files, and report a problem if any key differs. If we cannot rebuild it,
 * there is nothing to report. */
static void compare_with_past(const struct runs *all, const struct run *run,
                              struct catalog_file *base,
                              const struct kvstore *store)
{
    struct point point = base->f.to;
    AUTO(replayer_release)
    struct replayer past = {
        .all = all, .run = run, .at.revision = point.revision, .stop = point};
    AUTO_BUF key = {};

    if (replayer_restore(&past) == REPLAY_DONE &&
        point_equal(past.point, point) &&
        (find_difference(past.store, store, &key) ||
         find_difference(store, past.store, &key))) {
        AUTO_FREE char *path = catalog_path(all->catalog, base->f.name);
        AUTO_FREE char *earlier =
            past.base == nullptr
                ? xstrdup("earlier files")
                : catalog_path(all->catalog, past.base->f.name);
        AUTO_FREE char *text =
            xasprintf("%s and %s disagree about the key %s, which suggests "
                      "damaged memory. Check it with export --at %" PRIu64
                      ", and move the wrong full backup out of the archive",
                      path, earlier, buf_cstr(&key), point.revision);

        catalog_note_problem(base, text);
    }
}

static void note_result(struct catalog_file *file, int rc,
                        const struct errmsg *em)
{
    /* A missing file is not a problem, because a member may have deleted it
     * since we listed it. */
    if (rc < 0 && rc != ERR_EOF && rc != -ENOENT) {
        catalog_note_problem(file, em->text);
    }
}

static void verify_base(const struct runs *all, const struct run *run,
                        struct catalog_file *base)
{
    struct kvstore *store = kvstore_new(0);
    struct errmsg em;
    int rc = catalog_read_base(all->catalog, base, store, &em);

    if (rc == 0 && !base->f.is_old) {
        compare_with_past(all, run, base, store);
    }
    base->is_bad = rc < 0;
    note_result(base, rc, &em);
    kvstore_free(store);
}

static void verify_lines(struct catalog *c, struct catalog_file *file)
{
    struct file_lines lines;
    struct line l;

    file_lines_open(&lines, c->objstore, &file->f);
    while (file_lines_next(&lines, &l)) {
    }
    note_result(file, lines.rc, &lines.why);
    catalog_close_file(c, file, &lines);
}

void run_verify(const struct runs *all, const struct run *run)
{
    const struct run_file *files = run->files.items;
    struct catalog *c = all->catalog;

    run_files_read_ahead(&run->files, c->objstore);
    for (size_t i = 0; i < run->files.n && c->rc == 0; i++) {
        meter_count(c->meter, "verifying the archive", i, run->files.n,
                    "files");
        /* Mark each base as bad until we have verified it, so that
         * compare_with_past starts from an earlier one. */
        if (files[i].f.is_base) {
            files[i].source->is_bad = true;
        } else if (!files[i].f.is_cut) {
            /* We skip a partial file, because it is verified with the run that
             * contains its end. */
            verify_lines(c, files[i].source);
        }
    }
    for (size_t i = 0; i < run->files.n && c->rc == 0; i++) {
        if (files[i].f.is_base) {
            verify_base(all, run, files[i].source);
        }
    }
}

void run_print_problems(const struct run *run, struct buf *b)
{
    for (size_t i = 0; i < run->files.n; i++) {
        const char *problem = run->files.items[i].source->problem;

        if (problem != nullptr && strstr(buf_cstr(b), problem) == nullptr) {
            buf_printf(b, "%s\n", problem);
        }
    }
}
