/* We list the prefix with etcd's API, so that pruning also works against a real
 * etcd. We ask only for key names, and such a list may omit the leases. So we
 * then read each key that is not in the file, to learn its lease and
 * revision. */

#include "src/cli/copies/import_prune.h"

#include <inttypes.h>

#include "httpapi/aliases.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/import_batch.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/undo_advice.h"
#include "src/cli/copies/import_file.h"
#include "src/client/cluster_calls.h"
#include "src/client/json_field.h"
#include "src/client/real_etcd.h"
#include "src/kv/kvstore.h"

#define PAGE_KEYS 1000 /* number of names that we list with one request */

struct entry {
    struct buf key;
    uint64_t revision; /* last write; 0 for keys from the file */
};

struct entries {
    struct entry *items;
    size_t n;
    size_t cap;
};

/* A range of consecutive revisions that were all written by the import. */
struct period {
    uint64_t first;
    uint64_t last;
};

struct import_prune {
    const struct command_line *c;
    struct key_prefix prefix;
    /* The different ways to percent-encode the prefix. The first is what the
     * user typed. They are borrowed from `prefix`. */
    struct bytes spellings[1 + SPELLINGS_MAX];
    size_t n_spellings;

    bool file_has_keys; /* the file has at least one key, with any prefix */
    /* The keys under the prefix that are in the file. import_prune_survey sorts
     * them. */
    struct entries in_file;
    struct entries doomed; /* keys to delete */
    uint64_t n_leased;     /* keys that we spare because they have a lease */

    struct period *periods; /* oldest first */
    size_t n_periods;
    size_t periods_cap;
};

/* --- lists of keys --- */

static void add_entry(struct entries *list, struct bytes key, uint64_t revision)
{
    struct entry e = {.revision = revision};

    buf_append(&e.key, key.data, key.len);
    list->items = xgrow(list->items, &list->cap, list->n + 1, sizeof(e));
    list->items[list->n++] = e;
}

static void release_entries(struct entries *list)
{
    for (size_t i = 0; i < list->n; i++) {
        buf_release(&list->items[i].key);
    }
    xfree(list->items);
}

static int compare_entries(const void *a, const void *b)
{
    const struct entry *left = a;
    const struct entry *right = b;

    return key_compare(buf_bytes(&left->key), buf_bytes(&right->key));
}

static int compare_key_with_entry(const void *key, const void *entry)
{
    const struct bytes *k = key;
    const struct entry *e = entry;

    return key_compare(*k, buf_bytes(&e->key));
}

/* --- the prefix and the keys of the file --- */

struct import_prune *import_prune_new(const struct command_line *c)
{
    struct import_prune *p = xcalloc(1, sizeof(*p));
    const struct aliases *aliases;

    p->c = c;
    key_prefix_init(&p->prefix, c->prune);
    p->spellings[p->n_spellings++] = p->prefix.text;
    aliases = p->prefix.aliases;

    /* A real etcd treats a differently encoded prefix as a separate folder, so
     * we must not touch it. */
    if (aliases == NULL || real_etcd_is_at(&c->to)) {
        return p;
    }
    for (size_t i = 0; i < aliases->all.n; i++) {
        if (!bytes_equal(aliases->all.items[i], p->prefix.text)) {
            p->spellings[p->n_spellings++] = aliases->all.items[i];
        }
    }
    return p;
}

void import_prune_free(struct import_prune *p)
{
    if (p == NULL) {
        return;
    }
    key_prefix_release(&p->prefix);
    release_entries(&p->in_file);
    release_entries(&p->doomed);
    xfree(p->periods);
    xfree(p);
}

/* Return the form of the prefix that `key` starts with, or NULL. If several
 * match, such as /50% and /50%25, we choose the longest. */
static const struct bytes *find_spelling(const struct import_prune *p,
                                         struct bytes key)
{
    const struct bytes *found = NULL;

    for (size_t i = 0; i < p->n_spellings; i++) {
        const struct bytes *s = &p->spellings[i];

        if (key_begins_with(key, *s) &&
            (found == NULL || s->len > found->len)) {
            found = s;
        }
    }
    return found;
}

void import_prune_keep(struct import_prune *p, struct bytes key)
{
    p->file_has_keys = true;
    if (find_spelling(p, key) != NULL) {
        add_entry(&p->in_file, key, 0);
    }
}

static bool is_in_file(const struct import_prune *p, struct bytes key)
{
    return bsearch(&key, p->in_file.items, p->in_file.n, sizeof(struct entry),
                   compare_key_with_entry) != NULL;
}

/* --- mistakes that would delete too much --- */

static int check_file(const struct import_prune *p,
                      const struct import_notes *notes, struct errmsg *em)
{
    if (!p->file_has_keys) {
        return errmsg_text(em, ERR_REFUSED,
                           "the file is empty, so nothing was changed: to "
                           "delete all keys below %s, use raftexample del "
                           "--prefix",
                           p->c->prune);
    }
    if (p->in_file.n == 0) {
        return errmsg_text(
            em, ERR_REFUSED,
            "the file has no key below %s, so nothing was "
            "changed: check the file and the prefix of --prune%s",
            p->c->prune,
            p->c->from != NULL ? ", which applies to the names after --to"
                               : "");
    }
    if (notes->is_partial) {
        return errmsg_text(em, ERR_REFUSED,
                           "--prune needs a complete file, so nothing was "
                           "changed: export the keys without --limit");
    }
    return 0;
}

/* Return whether the prefix ends in the middle of a path component of the key.
 * With the prefix /app, that is true for /application, but not for /app or
 * /app/a. */
static bool is_neighbour(const struct import_prune *p, const struct entry *e)
{
    struct bytes key = buf_bytes(&e->key);
    const struct bytes *spelling = find_spelling(p, key);

    /* We only collect keys that start with a form of the prefix. */
    ASSERT(spelling != NULL);
    size_t len = spelling->len;

    return key.data[len - 1] != '/' && key.len > len && key.data[len] != '/';
}

/* People type /app when they mean the folder /app/, and they should not lose
 * /application as a result. We cannot just require the slash, because some keys
 * use other separators, as in app.db.host. So if the file shows that the prefix
 * is a complete folder or key name, we refuse to delete keys like
 * /application. */
static int check_neighbours(const struct import_prune *p, struct errmsg *em)
{
    bool is_whole_name = false;

    for (size_t i = 0; i < p->in_file.n; i++) {
        is_whole_name |= !is_neighbour(p, &p->in_file.items[i]);
    }
    for (size_t i = 0; is_whole_name && i < p->doomed.n; i++) {
        struct buf shown = {0};

        if (!is_neighbour(p, &p->doomed.items[i])) {
            continue;
        }
        key_text_put(&shown, buf_bytes(&p->doomed.items[i].key));
        (void)errmsg_text(em, ERR_REFUSED,
                          "--prune %s would also delete %.200s, so nothing was "
                          "changed: to prune only the folder, use --prune %s/",
                          p->c->prune, buf_cstr(&shown), p->c->prune);
        buf_release(&shown);
        return ERR_REFUSED;
    }
    return 0;
}

/* --- the survey --- */

/* Called for each key that is in the cluster but not in the file. Implements
 * import_compared_cb. */
static void on_compared(void *prune, const struct change_line *l,
                        struct import_current current)
{
    struct import_prune *p = prune;

    if (current.has_lease) {
        p->n_leased++;
    } else if (l->has_before) {
        add_entry(&p->doomed, buf_bytes(&l->key), current.revision);
    }
}

static int add_to_batch(struct import_batch *b, struct bytes key,
                        struct import_condition when, struct errmsg *em)
{
    struct change_line l;
    int rc;

    change_line_init(&l);
    buf_append(&l.key, key.data, key.len);
    rc = import_batch_add(b, &l, when, (struct import_lease){0}, em);
    change_line_release(&l);
    return rc;
}

/* Fetch one page of the key names under `prefix`, beginning at the key
 * `start`. */
static int read_page(const struct endpoint *to, struct bytes prefix,
                     struct bytes start, Etcd__RangeResponse **out,
                     struct errmsg *em)
{
    struct buf body = {0};
    struct buf end = {0};
    int rc;

    json_field_put_base64(&body, "{", "key", start);
    json_field_put_base64(&body, ",", "range_end",
                          key_end_of_prefix(&end, prefix));
    buf_printf(&body, ",\"keys_only\":true,\"limit\":\"%d\"}", PAGE_KEYS);
    rc = cluster_post(to, "/v3/kv/range", buf_cstr(&body),
                      &etcd__range_response__descriptor, out, em);
    buf_release(&body);
    buf_release(&end);
    return rc;
}

/* Look up the keys in `page` that are not in the file, and advance `start` past
 * the page. A key can match several forms of the prefix. To handle it only
 * once, we take it only for the form that find_spelling returns. */
static int take_page(struct import_prune *p, const struct bytes *spelling,
                     const Etcd__RangeResponse *page, struct buf *start,
                     struct import_batch *b, struct errmsg *em)
{
    int rc = 0;

    for (size_t i = 0; i < page->n_kvs && rc == 0; i++) {
        struct bytes key = {page->kvs[i]->key.data, page->kvs[i]->key.len};

        if (find_spelling(p, key) == spelling && !is_in_file(p, key)) {
            rc = add_to_batch(b, key,
                              (struct import_condition){IMPORT_ALWAYS, 0}, em);
        }
        buf_reset(start);
        buf_append(start, key.data, key.len);
        buf_append_byte(start, 0);
    }
    return rc < 0 ? rc : import_batch_send(b, em);
}

static int survey_spelling(struct import_prune *p, const struct bytes *spelling,
                           struct import_batch *b, struct errmsg *em)
{
    struct buf start = {0};
    bool has_more = true;
    int rc = 0;

    buf_append(&start, spelling->data, spelling->len);
    while (rc == 0 && has_more) {
        Etcd__RangeResponse *page = NULL;

        rc = read_page(&p->c->to, *spelling, buf_bytes(&start), &page, em);
        if (rc == 0) {
            has_more = page->more && page->n_kvs > 0;
            rc = take_page(p, spelling, page, &start, b, em);
        }
        cluster_free(page);
    }
    buf_release(&start);
    return rc;
}

int import_prune_survey(struct import_prune *p,
                        const struct import_notes *notes, struct errmsg *em)
{
    struct import_batch b;
    int rc = check_file(p, notes, em);

    if (rc < 0) {
        return rc;
    }
    qsort(p->in_file.items, p->in_file.n, sizeof(struct entry),
          compare_entries);
    import_batch_init(&b, &p->c->to, on_compared, p);
    for (size_t i = 0; i < p->n_spellings && rc == 0; i++) {
        rc = survey_spelling(p, &p->spellings[i], &b, em);

        /* We may have permission only for the prefix as the user typed it, so
         * we ignore a refusal for its other encodings. */
        if (rc == ERR_PERMISSION_DENIED && i > 0) {
            rc = 0;
        }
    }
    import_batch_release(&b);
    if (rc < 0) {
        return errmsg_prefix(em, rc,
                             "the keys below %s could not be listed, so "
                             "nothing was changed",
                             p->c->prune);
    }
    return check_neighbours(p, em);
}

uint64_t import_prune_count(const struct import_prune *p)
{
    return p->doomed.n;
}

/* --- what pruning prints --- */

void import_prune_list(const struct import_prune *p, size_t n_max)
{
    struct buf shown = {0};

    for (size_t i = 0; i < p->doomed.n && i < n_max; i++) {
        buf_reset(&shown);
        key_text_put(&shown, buf_bytes(&p->doomed.items[i].key));
        (void)printf("delete: %s\n", buf_cstr(&shown));
    }
    if (p->doomed.n > n_max) {
        (void)printf("and %zu more keys\n", p->doomed.n - n_max);
    }
    buf_release(&shown);
}

static void print_leased(const struct import_prune *p)
{
    if (p->n_leased > 0) {
        (void)printf("not deleted, because they have a TTL: %" PRIu64 "\n",
                     p->n_leased);
    }
}

void import_prune_print_plan(const struct import_prune *p)
{
    import_prune_list(p, SIZE_MAX);
    (void)printf("%zu keys would be deleted\n", p->doomed.n);
    print_leased(p);
}

void import_prune_put_question(struct buf *b, const struct import_prune *p)
{
    buf_printf(b, "delete %zu %s below %s that the file lacks", p->doomed.n,
               p->doomed.n == 1 ? "key" : "keys", p->c->prune);
}

/* Print the commands that undo the import. Other clients may have written
 * between our transactions, and a single undo would revert their writes too. So
 * we print one command for each range of our own revisions. A real etcd has no
 * undo, so we print nothing there. */
static void print_undo(const struct import_prune *p)
{
    struct buf command = {0};

    if (real_etcd_is_at(&p->c->to)) {
        return;
    }
    (void)fflush(stdout);
    (void)fprintf(stderr, "to undo this import below %s, run:\n", p->c->prune);
    for (size_t i = p->n_periods; i > 0; i--) {
        const struct period *period = &p->periods[i - 1];

        buf_reset(&command);
        undo_advice_begin(&command, p->c);
        buf_printf(&command, " --to %" PRIu64 " --until %" PRIu64 " --yes",
                   period->first - 1, period->last);
        undo_advice_put_prefix(&command,
                               undo_advice_prefix_for(p->prefix.text));
        (void)fprintf(stderr, "  %s\n", buf_cstr(&command));
    }
    buf_release(&command);
}

/* --- the deletion --- */

void import_prune_note_write(struct import_prune *p, uint64_t revision)
{
    if (p->n_periods > 0 && p->periods[p->n_periods - 1].last + 1 == revision) {
        p->periods[p->n_periods - 1].last = revision;
        return;
    }
    p->periods = xgrow(p->periods, &p->periods_cap, p->n_periods + 1,
                       sizeof(struct period));
    p->periods[p->n_periods++] = (struct period){revision, revision};
}

/* Implements import_written_cb. */
static void on_deleted(void *prune, uint64_t revision)
{
    import_prune_note_write(prune, revision);
}

int import_prune_delete(struct import_prune *p, struct errmsg *em)
{
    struct import_batch b;
    int rc = 0;

    import_batch_init(&b, &p->c->to, NULL, p);
    b.written_cb = on_deleted;
    for (size_t i = 0; i < p->doomed.n && rc == 0; i++) {
        const struct entry *e = &p->doomed.items[i];

        /* This condition also holds if another client has deleted the key, for
         * example a second import of the same file. */
        rc = add_to_batch(
            &b, buf_bytes(&e->key),
            (struct import_condition){IMPORT_IF_UP_TO, e->revision}, em);
    }
    rc = rc < 0 ? rc : import_batch_send(&b, em);
    import_batch_release(&b);

    (void)printf("%" PRIu64 " keys are deleted\n", b.n_set);
    print_leased(p);
    if (b.n_set > 0 && p->n_periods > 0) {
        print_undo(p);
    }
    if (rc < 0) {
        return errmsg_prefix(em, rc,
                             "not all keys were deleted; the import can be "
                             "repeated");
    }
    if (b.n_refused > 0) {
        return errmsg_text(em, ERR_CHANGED,
                           "%" PRIu64 " keys were changed by others during "
                           "this command, and were not deleted: repeat the "
                           "import to delete them",
                           b.n_refused);
    }
    return 0;
}
