/* Recording what the clients of a cluster have seen. See record.h. */

#include "tests/sim/record.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/crc32c.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "tests/sim/state.h"

/* Must be equal to the constant in src/archive/playback.c. No client of
 * these clusters requests this TTL. */
#define LOST_TTL 600

void record_release(struct record *r)
{
    xfree(r->states);
    xfree(r->users);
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

struct record_sum record_sum_of(const struct kvstore *store)
{
    return sum_at(store, kvstore_revision(store), NULL);
}

uint32_t record_users_of(const struct kvstore *store)
{
    struct buf b;
    uint32_t sum;

    buf_init(&b, BUF_UNLIMITED);
    kvstore_save_users(store, &b);
    sum = crc32c(0, b.data, b.len);
    buf_release(&b);
    return sum;
}

bool record_is_same(const struct record_sum *got, const struct record_sum *want)
{
    return got->keys == want->keys &&
           (got->has_unknown_ttl || got->with_ttls == want->with_ttls);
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

static void add_state(struct record *r, const struct kvstore *store,
                      uint64_t revision, int64_t second)
{
    r->states =
        xgrow(r->states, &r->states_cap, r->n_states + 1, sizeof(*r->states));
    r->states[r->n_states++] =
        (struct record_state){revision, second, sum_at(store, revision, r)};
}

static void look_at_users(struct record *r, const struct kvstore *store,
                          int64_t second)
{
    uint64_t revision = kvstore_auth_revision(store);

    if (revision != r->auth_revision) {
        r->auth_revision = revision;
        r->users =
            xgrow(r->users, &r->users_cap, r->n_users + 1, sizeof(*r->users));
        r->users[r->n_users++] =
            (struct record_users){.revision = kvstore_revision(store),
                                  .second = second,
                                  .sum = record_users_of(store),
                                  .is_start = r->is_starting};
        r->is_starting = false;
    }
}

void record_look(struct record *r, const struct kvstore *store, int64_t second)
{
    uint64_t last = kvstore_revision(store);
    uint64_t next = record_last(r) + 1;
    struct bytes after = {0};
    bool more = kvstore_list(store, (struct bytes){0}, &after, last, SIZE_MAX,
                             note_lease, r);

    ASSERT(!more);
    next = max_u64(next, kvstore_compacted(store));
    for (; next <= last; next++) {
        add_state(r, store, next, second);
    }
    look_at_users(r, store, second);
}

uint64_t record_last(const struct record *r)
{
    return r->n_states > 0 ? r->states[r->n_states - 1].revision
           : r->is_fork    ? r->common
                           : 0;
}

/* --- looking up --- */

const struct record_state *record_at(const struct record *r, uint64_t revision)
{
    const struct record_state *found = NULL;

    if (r->is_fork && revision <= r->common) {
        return record_at(r->parent, revision);
    }
    if (r->n_states == 0 || revision > record_last(r)) {
        return NULL;
    }
    for (size_t i = 0; i < r->n_states && r->states[i].revision <= revision;
         i++) {
        found = &r->states[i];
    }
    return found != NULL || r->parent == NULL ? found
                                              : record_at(r->parent, revision);
}

const struct record_state *record_before(const struct record *r, int64_t second)
{
    const struct record_state *found = NULL;

    if (second <= r->began) {
        return r->parent == NULL ? NULL : record_before(r->parent, second);
    }
    for (size_t i = 0; i < r->n_states && r->states[i].second < second; i++) {
        found = &r->states[i];
    }
    return found != NULL || !r->is_fork ? found
                                        : record_at(r->parent, r->common);
}

/* Return whether the moment is before `r` began. */
static bool is_earlier(const struct record *r, const struct record_moment *at)
{
    uint64_t revision = at->state->revision;

    return r->parent != NULL &&
           (at->second != 0 ? at->second <= r->began
            : r->is_fork    ? revision <= r->common
                            : revision < r->states[0].revision);
}

/* Return whether an archive may return these users and roles instead of the
 * n-th element of r->users. This is so for that element, and for an earlier one
 * if the archive may lack all elements after it. */
static bool may_have(const struct record *r, size_t n,
                     const struct record_moment *at, uint32_t sum)
{
    for (; n > 0; n--) {
        const struct record_users *u = &r->users[n - 1];

        if (u->sum == sum) {
            return true;
        }
        if (u->is_archived &&
            (u->second <= at->users_until || u->second >= at->users_since)) {
            return false;
        }
    }
    if (r->parent == NULL) {
        return false;
    }
    n = r->parent->n_users;
    while (n > 0 && r->parent->users[n - 1].second > r->began) {
        n--;
    }
    return may_have(r->parent, n, at, sum);
}

bool record_has_users(const struct record *r, const struct record_moment *at,
                      uint32_t sum)
{
    uint64_t revision = at->state->revision;
    size_t n = 0;

    if (is_earlier(r, at)) {
        if (record_has_users(r->parent, at, sum)) {
            return true;
        }
        if (at->second != 0 || revision != r->common) {
            return false;
        }
    }
    while (n < r->n_users &&
           (at->second != 0 ? r->users[n].second < at->second
                            : r->users[n].revision < revision)) {
        n++;
    }
    if (may_have(r, n, at, sum)) {
        return true;
    }
    /* Users can change several times at one revision. */
    while (at->second == 0 && n < r->n_users &&
           r->users[n].revision == revision && r->users[n].sum != sum) {
        n++;
    }
    return at->second == 0 && n < r->n_users &&
           r->users[n].revision == revision;
}

void record_archived(struct record *r)
{
    bool is_start = false;

    for (size_t i = r->n_users; i > 0 && !is_start; i--) {
        r->users[i - 1].is_archived = true;
        is_start = r->users[i - 1].is_start;
    }
}

void record_start(struct record *r)
{
    r->auth_revision = 0;
    r->is_starting = true;
}
