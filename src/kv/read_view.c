/* Creates views, which show the store as it was at one moment.
 *
 * A view only holds pointers into the trees and the history. What they point to
 * stays intact, because btree.c copies nodes before it changes them, and
 * memory_reclaim.c frees nothing that a view still needs. */

#include "src/base/alloc.h"
#include "src/kv/state.h"

void kv_view_init(struct kv_view *v, const struct kv_state *st)
{
    v->reclaim = nullptr;
    v->keys = st->tree.root;
    v->leases = st->leases.tree.root;
    v->revision = st->revision;
    v->compacted = st->compacted;
}

static void pin_view(struct kv_view *v, struct kv_state *st, bool is_list)
{
    ASSERT(v->reclaim == nullptr);
    v->reclaim = &st->reclaim;
    reclaim_pin(v->reclaim, &v->pin, v->revision, is_list);
}

static void unpin_view(struct kv_view *v)
{
    if (!kv_view_was_ended(v)) {
        reclaim_unpin(v->reclaim, &v->pin);
    }
}

struct kv_moment *kv_moment_new(struct kv_state *st, uint64_t revision,
                                bool is_list)
{
    struct kv_moment *m = xcalloc(1, sizeof(*m));

    m->refs = 1;
    kv_view_init(&m->view, st);
    m->view.revision = revision;
    pin_view(&m->view, st, is_list);
    return m;
}

struct kv_moment *kv_moment_of(struct kv_state *st)
{
    if (!kv_state_is_changing(st)) {
        return kv_moment_new(st, st->revision, true);
    }
    st->shown.moment->refs++;
    return st->shown.moment;
}

void kv_moment_unref(struct kv_moment *m)
{
    if (m != nullptr && --m->refs == 0) {
        unpin_view(&m->view);
        xfree(m);
    }
}

/* --- views for snapshots --- */

struct kv_view *kvstore_freeze(const struct kvstore *s)
{
    struct kv_state *st = s->state;
    struct kv_view *v = xcalloc(1, sizeof(*v));
    const struct history *h = &st->history;

    ASSERT(!kv_state_is_changing(st));
    kv_view_init(v, st);
    v->deletions_since = st->deletions.since;
    v->deletions_recent = st->deletions.recent;
    v->max_data = st->space.max_data;
    v->users = users_freeze(st->users);
    alarms_copy(&v->alarms, &st->alarms);
    staging_copy(&v->staging, &st->staging);
    /* Leave out compacted changes that we only keep for watchers. They differ
     * from member to member, but all members must write the same snapshot. */
    v->first = history_find(h, st->compacted);
    v->end = h->end;
    if (v->first < v->end) {
        v->block = h->blocks[(v->first - h->base) / HISTORY_BLOCK];
    }
    pin_view(v, st, false);
    return v;
}

void kv_view_free(struct kv_view *view)
{
    if (view != nullptr) {
        unpin_view(view);
        users_unref(view->users);
        alarms_release(&view->alarms);
        staging_release(&view->staging);
        xfree(view);
    }
}

/* --- memory of list requests --- */

/* `st` is an old state that a snapshot has replaced. Return its size if only
 * list requests keep it alive, and 0 otherwise. */
static uint64_t replaced_bytes(const struct kv_state *st)
{
    const struct reclaim *r = &st->reclaim;

    return list_is_empty(&r->lists) || !list_is_empty(&r->snapshots)
               ? 0
               : st->heap.bytes;
}

uint64_t kvstore_list_bytes(const struct kvstore *s)
{
    uint64_t sum = reclaim_list_bytes(&s->state->reclaim);

    list_for_each (it, &s->replaced) {
        sum += replaced_bytes(container_of(it, struct kv_state, link));
    }
    return sum;
}

/* Abort the oldest list request, so that we can free the memory that it
 * holds. */
static void end_oldest_list(struct kvstore *s)
{
    struct reclaim *r = &s->state->reclaim;

    list_for_each (it, &s->replaced) {
        struct kv_state *st = container_of(it, struct kv_state, link);

        if (!list_is_empty(&st->reclaim.lists)) {
            r = &st->reclaim;
            break;
        }
    }
    reclaim_unpin(r, container_of(r->lists.next, struct reclaim_pin, link));
}

size_t kvstore_limit_lists(struct kvstore *s, uint64_t bytes)
{
    size_t n = 0;

    for (; kvstore_list_bytes(s) > bytes; n++) {
        end_oldest_list(s);
    }
    return n;
}

size_t kv_view_bytes(const struct kv_view *view)
{
    return view->bytes;
}

void kv_view_stop(struct kv_view *view)
{
    __atomic_store_n(&view->stopped, true, __ATOMIC_RELAXED);
}

bool kv_view_is_stopped(const struct kv_view *v)
{
    return __atomic_load_n(&v->stopped, __ATOMIC_RELAXED);
}

const struct users *kv_view_users(const struct kv_view *v)
{
    return v->users;
}
