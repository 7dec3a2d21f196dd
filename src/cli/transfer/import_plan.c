/* Makes the plan of an import (see import_plan.h).
 *
 * We do not read all keys at one revision, because the cluster might forget
 * that revision before we are done. If a key changes while we read, the
 * conditions of the write will notice (bulk_parts.h). */

#include "src/cli/transfer/import_plan.h"

#include "src/base/alloc.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/transfer/import_folder_check.h"
#include "src/kv/kvstore.h"

/* --- the list of keys --- */

void import_plan_init(struct import_plan *p, const struct command_line *c)
{
    *p = (struct import_plan){.c = c};
    import_prune_init(&p->prune, c->prune.n > 0 ? c->prune.items[0] : nullptr,
                      &c->to);
}

static void forget_before(struct bulk_key *k)
{
    xfree((void *)k->before.data);
    k->before = (struct bytes){nullptr, 0};
}

static void free_key(struct bulk_key *k)
{
    forget_before(k);
    xfree(k);
}

void import_plan_release(struct import_plan *p)
{
    for (size_t i = 0; i < p->n_keys; i++) {
        free_key(p->keys[i]);
    }
    xfree(p->keys);
    xfree(p->changes);
    buf_release(&p->empty_folders);
    import_prune_release(&p->prune);
}

struct bulk_key *import_plan_add(struct import_plan *p, struct bytes name,
                                 struct bytes value)
{
    struct bulk_key *k = xcalloc(1, sizeof(*k) + name.len + value.len);

    ASSERT(name.len > 0);
    memcpy(k->data, name.data, name.len);
    if (value.len > 0) {
        memcpy(k->data + name.len, value.data, value.len);
    }
    k->name = (struct bytes){k->data, name.len};
    k->value = (struct bytes){k->data + name.len, value.len};
    k->position = p->n_added++;
    k->is_in_input = true;
    p->keys = xgrow(p->keys, &p->cap, p->n_keys + 1, sizeof(struct bulk_key *));
    p->keys[p->n_keys++] = k;
    return k;
}

void import_plan_add_found(struct import_plan *p, struct bytes name)
{
    import_plan_add(p, name, (struct bytes){})->is_in_input = false;
}

/* Among keys with the same name, the one that counts sorts last. */
static int compare_keys(const void *a, const void *b)
{
    const struct bulk_key *left = *(struct bulk_key *const *)a;
    const struct bulk_key *right = *(struct bulk_key *const *)b;
    int order = key_compare(left->name, right->name);

    if (order != 0) {
        return order;
    }
    if (left->is_in_input != right->is_in_input) {
        return left->is_in_input ? 1 : -1;
    }
    return (left->position > right->position) -
           (left->position < right->position);
}

static void sort_and_drop_duplicates(struct import_plan *p)
{
    size_t n = 0;

    if (p->n_keys > 1) {
        qsort(p->keys, p->n_keys, sizeof(struct bulk_key *), compare_keys);
    }
    for (size_t i = 0; i < p->n_keys; i++) {
        if (i + 1 < p->n_keys &&
            bytes_equal(p->keys[i]->name, p->keys[i + 1]->name)) {
            free_key(p->keys[i]);
        } else {
            p->keys[n++] = p->keys[i];
        }
    }
    p->n_keys = p->n_sorted = n;
}

/* --- comparing the input with the cluster --- */

/* Implements bulk_name_cb. */
static void on_listed(void *plan, struct bytes name)
{
    import_plan_add_found(plan, name);
}

/* `now` is NULL if the key does not exist. */
static enum bulk_action action_for(const struct import_plan *p,
                                   const struct bulk_key *k,
                                   const Etcd__KeyValue *now)
{
    if (now == nullptr) {
        return k->is_in_input ? BULK_CREATE : BULK_KEEP;
    }
    /* A key with a lease is often a lock or a registration. If we wrote it,
     * even with the same value, its holder would lose it. */
    if (now->lease != 0) {
        return BULK_SPARE;
    }
    if (!k->is_in_input) {
        return import_prune_covers(&p->prune, k->name) ||
                       import_tree_file_of(p, k) != nullptr
                   ? BULK_DELETE
                   : BULK_SPARE;
    }
    if (p->c->missing) {
        return BULK_SPARE;
    }
    return k->has_other_value || k->ttl_s > 0 ? BULK_CHANGE : BULK_KEEP;
}

/* Implements bulk_found_cb. */
static void on_found(void *plan, struct bulk_key *k, const Etcd__KeyValue *now)
{
    k->has_other_value =
        now != nullptr && !bytes_equal(k->value, etcd_value(now));
    k->action = action_for(plan, k, now);
    k->revision = now == nullptr ? 0 : (uint64_t)now->mod_revision;
    k->has_lease = now != nullptr && now->lease != 0;
    forget_before(k);
    if (now != nullptr && now->value.len > 0 &&
        (k->action == BULK_CHANGE || k->action == BULK_DELETE)) {
        k->before = (struct bytes){xmemdup(now->value.data, now->value.len),
                                   now->value.len};
    }
}

/* If we leave a file alone, we also leave its mode alone. A file sorts before
 * its mark, so we already know its action. */
static void follow_file(struct import_plan *p, struct bulk_key *mark)
{
    const struct bulk_key *file = import_tree_file_of(p, mark);

    if (file != nullptr && file->action == BULK_SPARE) {
        mark->action = BULK_SPARE;
    } else if (file != nullptr && file->action == BULK_KEEP) {
        p->n_modes +=
            mark->action == BULK_CREATE || mark->action == BULK_DELETE;
    }
}

static void list_changes(struct import_plan *p)
{
    memset(p->counts, 0, sizeof(p->counts));
    p->n_input = p->n_modes = p->n_newer = p->n_changes = 0;
    p->changes =
        xrealloc_array(p->changes, p->n_keys + 1, sizeof(struct bulk_key *));
    for (size_t i = 0; i < p->n_keys; i++) {
        struct bulk_key *k = p->keys[i];

        if (p->is_blind) {
            k->action = k->is_in_input ? BULK_OVERWRITE : BULK_DELETE;
        }
        if (import_key_is_mark(p, k)) {
            follow_file(p, k);
        } else {
            p->counts[k->action]++;
            p->n_input += k->is_in_input;
            p->n_newer += import_key_is_newer(k);
        }
        if (k->is_in_input && k->action != BULK_KEEP &&
            k->action != BULK_SPARE) {
            p->changes[p->n_changes++] = k;
        }
    }
    for (size_t i = 0; i < p->n_keys; i++) {
        if (p->keys[i]->action == BULK_DELETE) {
            p->changes[p->n_changes++] = p->keys[i];
        }
    }
}

/* A login that may only write can still import, unless a flag depends on the
 * present keys, or we have read them for an earlier plan. */
static bool may_go_blind(const struct import_plan *p, int rc)
{
    const struct command_line *c = p->c;

    return rc == ERR_PERMISSION_DENIED && p->first_revision == 0 &&
           c->prune.n == 0 && !c->missing && !c->dry_run && !c->exit_code;
}

int import_plan_compare(struct import_plan *p, const struct endpoint *to,
                        struct errmsg *em)
{
    struct bulk_lookup l = {.to = to, .ctx = p, .found_cb = on_found};
    int rc = 0;

    if (p->is_folder) {
        sort_and_drop_duplicates(p);
        rc = import_tree_list(p, &l, em);
    }
    rc = rc < 0 ? rc : import_prune_list(&p->prune, &l, on_listed, em);
    if (rc < 0) {
        return rc;
    }
    sort_and_drop_duplicates(p);
    rc = bulk_lookup_keys(&l, p->keys, p->n_keys, em);
    p->last_revision = l.last_revision;
    p->is_blind = may_go_blind(p, rc);
    p->first_revision = l.first_revision;
    if (rc < 0 && !p->is_blind) {
        return errmsg_prefix(em, rc, "the current values could not be read");
    }
    list_changes(p);
    return 0;
}

struct bulk_plan import_plan_to_bulk(const struct import_plan *p)
{
    return (struct bulk_plan){
        .c = p->c,
        .keys = p->keys,
        .n_keys = p->n_keys,
        .changes = p->changes,
        .n_changes = p->n_changes,
        .folders = p->prune.spellings,
        .n_folders = p->prune.n_spellings,
        .needs_one_revision = p->is_folder,
        .is_blind = p->is_blind,
        .first_revision = p->first_revision,
        .last_revision = p->last_revision,
    };
}

/* --- mistakes in a plan --- */

/* An export has the locks and registrations of its moment by accident, so we
 * can skip them. But if somebody has written a file or a line for a key that
 * has a lease, we must not report success without it. */
static int check_lease(const struct bulk_key *k, struct errmsg *em)
{
    AUTO_BUF shown = {};

    if (!k->is_in_input || !k->has_lease ||
        (k->ttl_s > 0 && (k->exported_at > 0 || !k->has_other_value))) {
        return 0;
    }
    key_text_put(&shown, k->name);
    (void)errmsg_text(
        em, ERR_REFUSED,
        "%.200s would lose its lease, which belongs to its holder, so "
        "nothing was changed: leave it out, or delete it first "
        "with raftexample del",
        buf_cstr(&shown));
    return ERR_REFUSED;
}

int import_plan_check(const struct import_plan *p, struct errmsg *em)
{
    bool is_whole_name = false;
    int rc = 0;

    for (size_t i = 0; i < p->n_keys; i++) {
        is_whole_name |=
            p->keys[i]->is_in_input &&
            import_prune_is_whole_name(&p->prune, p->keys[i]->name);
    }
    for (size_t i = 0; i < p->n_changes && rc == 0; i++) {
        const struct bulk_key *k = p->changes[i];

        if (k->action == BULK_DELETE && is_whole_name &&
            import_prune_covers(&p->prune, k->name)) {
            rc = import_prune_check_neighbour(&p->prune, k->name, em);
        }
    }
    for (size_t i = 0; i < p->n_keys && rc == 0 && !p->c->missing; i++) {
        rc = check_lease(p->keys[i], em);
    }
    return rc == 0 && p->is_folder ? import_tree_check(p, em) : rc;
}
