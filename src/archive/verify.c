/* Finds damaged files in a history.
 *
 * The checksums of a base cannot show that the memory of its writer was
 * damaged. So its keys are also compared with those that the previous base and
 * the changes give. */

#include <errno.h>
#include <inttypes.h>

#include "src/archive/replay.h"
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

/* Quote the first key of `s` that is missing or different in `other`, into the
 * empty buffer `key`. Returns false if there is none. */
static bool find_difference(const struct kvstore *s,
                            const struct kvstore *other, struct buf *key)
{
    struct comparison c = {other, key};
    struct bytes after = {0};

    (void)kvstore_list(s, (struct bytes){0}, &after, kvstore_revision(s),
                       SIZE_MAX, compare_pair, &c);
    return key->len > 0;
}

/* Report a problem if the files before `base` lead to its point, but not to its
 * keys, which are in `store`. */
static void compare_with_past(const struct reading *r,
                              const struct archive_file *base,
                              const struct kvstore *store, struct buf *problems)
{
    struct archive_moment at = {.revision = base->to.revision};
    struct archive_state past;
    struct buf key = {0};

    if (reading_restore(r, r->history, &at, base->to, &past) &&
        past.sum == base->to.sum &&
        (find_difference(past.store, store, &key) ||
         find_difference(store, past.store, &key))) {
        char *path = histories_path(r->all, base->name);

        (void)buf_printf(problems,
                         "%s and %s disagree about the key %s, which suggests "
                         "damaged memory. Check it with export --at %" PRIu64
                         ", and move the wrong base out of the archive\n",
                         path, past.base != NULL ? past.base : "earlier files",
                         buf_cstr(&key), at.revision);
        xfree(path);
    }
    buf_release(&key);
    archive_state_release(&past);
}

static int verify_base(const struct reading *r, struct history_file *base,
                       struct buf *problems, struct errmsg *em)
{
    struct kvstore *store = kvstore_new(0);
    int rc = histories_read_base(r->all, base, store, em);

    if (rc == 0 && !base->f.is_old) {
        compare_with_past(r, &base->f, store, problems);
    }
    kvstore_free(store);
    return rc;
}

static int verify_lines(struct depot *d, const struct archive_file *f,
                        struct errmsg *em)
{
    struct file_lines lines;
    struct line l;

    file_lines_open(&lines, d, f);
    while (file_lines_next(&lines, &l)) {
    }
    file_lines_close(&lines);
    *em = lines.why;
    return lines.rc == ERR_EOF ? 0 : lines.rc;
}

void histories_verify(struct histories *all, size_t history,
                      struct buf *problems)
{
    const struct archive_history *h = &all->items[history];
    const struct archive_query q = {.dir = h->dir};
    const struct reading r = {.q = &q, .all = all, .history = history};

    /* No reading may begin with a base before it is verified. */
    for (size_t i = 0; i < h->n_files; i++) {
        h->files[i].is_bad = h->files[i].f.is_base;
    }
    for (size_t i = 0; i < h->n_files; i++) {
        struct history_file *f = &h->files[i];
        struct errmsg em;
        int rc = f->f.is_base ? verify_base(&r, f, problems, &em)
                              : verify_lines(all->depot, &f->f, &em);

        f->is_bad = rc < 0 && (f->f.is_base || rc != -ENOENT);
        /* A member may have deleted the file since the listing. */
        if (rc < 0 && rc != -ENOENT) {
            (void)buf_printf(problems, "%s\n", em.text);
        }
    }
}
