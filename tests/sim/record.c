/* Records the states that a cluster goes through (see record.h). */

#include "tests/sim/record.h"

#include "src/archive/playback.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/crc32c.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/machine/machine.h"
#include "src/machine/history_hash.h"
#include "src/node/members/members.h"
#include "tests/sim/state.h"

void record_fork(struct record *r, const struct record *from, size_t n)
{
    *r = *from;
    r->n_states = r->states_cap = n;
    r->states = xrealloc_array(NULL, n, sizeof(*r->states));
    memcpy(r->states, from->states, n * sizeof(*r->states));
    r->leases = NULL;
    r->n_leases = r->leases_cap = 0;
}

void record_release(struct record *r)
{
    xfree(r->states);
    xfree(r->leases);
    xfree(r);
}

/* --- checksums --- */

struct summing {
    struct record_sum sum;
    const struct record *leases; /* with the TTLs of leases that have ended */
};

static uint64_t ttl_of(const struct record *r, const struct kv_pair *pair)
{
    for (size_t i = 0; r != NULL && i < r->n_leases; i++) {
        if (r->leases[i].id == pair->numbers.lease) {
            return r->leases[i].ttl;
        }
    }
    return pair->ttl;
}

static bool add_pair(void *arg, const struct kv_pair *pair)
{
    struct summing *s = arg;
    struct state_pair p = state_pair_of(pair);
    uint64_t number = state_number(&p);
    uint64_t ttl = ttl_of(s->leases, pair);

    s->sum.keys += number;
    s->sum.with_ttls += number * (2 * ttl + 1);
    /* No client of these clusters requests LOST_TTL. */
    s->sum.has_unknown_ttl |= pair->numbers.lease != 0 && ttl == LOST_TTL;
    return true;
}

static struct record_sum sum_at(const struct kvstore *store, uint64_t revision,
                                const struct record *leases)
{
    struct summing s = {.leases = leases};
    struct bytes after = {0};
    bool more = kvstore_list(store, (struct bytes){0}, &after, revision,
                             SIZE_MAX, add_pair, &s);

    ASSERT(!more);
    return s.sum;
}

static uint32_t users_of(const struct kvstore *store)
{
    struct buf b = {0};
    uint32_t sum;

    kvstore_save_users(store, &b);
    sum = crc32c(0, b.data, b.len);
    buf_release(&b);
    return sum;
}

struct record_sum record_sum_of(const struct kvstore *store)
{
    struct record_sum sum = sum_at(store, kvstore_revision(store), NULL);

    sum.users = users_of(store);
    return sum;
}

uint64_t record_keys_at(const struct kvstore *store, uint64_t revision)
{
    return sum_at(store, revision, NULL).keys;
}

bool record_is_same(const struct record_sum *got, const struct record_sum *want)
{
    /* A cluster may have been restored with an invented TTL, while another file
     * of its parent has the true one. */
    return got->keys == want->keys && got->users == want->users &&
           (got->has_unknown_ttl || want->has_unknown_ttl ||
            got->with_ttls == want->with_ttls);
}

/* --- recording --- */

static bool note_lease(void *arg, const struct kv_pair *pair)
{
    struct record *r = arg;
    size_t i = 0;

    if (pair->numbers.lease == 0) {
        return true;
    }
    while (i < r->n_leases && r->leases[i].id != pair->numbers.lease) {
        i++;
    }
    if (i == r->n_leases) {
        r->leases =
            xgrow(r->leases, &r->leases_cap, ++r->n_leases, sizeof(*r->leases));
    }
    r->leases[i] = (struct record_lease){pair->numbers.lease, pair->ttl};
    return true;
}

static struct record_state *add_state(struct record *r,
                                      const struct kvstore *store,
                                      uint64_t revision, int64_t second)
{
    struct record_state *state;

    r->states =
        xgrow(r->states, &r->states_cap, r->n_states + 1, sizeof(*r->states));
    state = &r->states[r->n_states++];
    *state = (struct record_state){.point = {.revision = revision},
                                   .second = second,
                                   .sum = sum_at(store, revision, r)};
    state->sum.users = r->n_states > 1 ? state[-1].sum.users : 0;
    return state;
}

void record_look(struct record *r, const struct raftnode *rn, int64_t second,
                 bool is_written)
{
    const struct kvstore *store = machine_store(rn);
    struct point now = {kvstore_revision(store), machine_point(rn).sum};
    struct point last =
        r->n_states == 0 ? (struct point){0} : r->states[r->n_states - 1].point;
    uint64_t next = max_u64(last.revision + 1, kvstore_compacted(store));
    struct record_state *state;
    struct bytes after = {0};
    bool more = kvstore_list(store, (struct bytes){0}, &after, now.revision,
                             SIZE_MAX, note_lease, r);

    ASSERT(!more);
    if (r->cluster[0] == '\0' &&
        cluster_identity_has_id(members_identity(rn))) {
        cluster_id_print(members_identity(rn), r->cluster);
    }
    ASSERT(now.revision >= last.revision);
    if (point_equal(now, last) &&
        (!is_written ||
         users_of(store) == r->states[r->n_states - 1].sum.users)) {
        return;
    }
    for (; next < now.revision; next++) {
        (void)add_state(r, store, next, second);
    }
    state = add_state(r, store, now.revision, second);
    state->point = now;
    state->sum.users = users_of(store);
    state->is_written = is_written;
}

/* --- looking up --- */

bool record_has_key_write(const struct record *r, size_t i)
{
    for (; i > 0; i--) {
        if (r->states[i].is_written &&
            r->states[i].point.revision > r->states[i - 1].point.revision) {
            return true;
        }
    }
    return false;
}

size_t record_find(const struct record *r, struct point p)
{
    size_t first = 0;

    while (first < r->n_states &&
           r->states[first].point.revision < p.revision) {
        first++;
    }
    ASSERT(first < r->n_states);
    for (size_t i = first; i < r->n_states; i++) {
        if (point_equal(r->states[i].point, p)) {
            return i;
        }
    }
    return first;
}

bool record_has_point(const struct record *r, struct point p)
{
    return p.revision <= r->states[r->n_states - 1].point.revision &&
           point_equal(r->states[record_find(r, p)].point, p);
}

bool record_has(const struct record *r, const struct record *other, size_t i)
{
    return r == other ||
           (i < r->n_states &&
            point_equal(r->states[i].point, other->states[i].point) &&
            record_is_same(&r->states[i].sum, &other->states[i].sum) &&
            strcmp(r->cluster, other->cluster) == 0);
}

const char *record_original(const struct record *r)
{
    return r->parent == NULL ? r->cluster : record_original(r->parent);
}

bool record_descends(const struct record *r, const struct record *other)
{
    while (r != NULL && strcmp(r->cluster, other->cluster) != 0) {
        r = r->parent;
    }
    return r != NULL;
}
