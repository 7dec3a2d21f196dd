/* Makes a simulated cluster look old (see sim_age.h). */

#include "tests/lib/sim_age.h"

#include "proto/attributes.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/kv/kvstore.h"
#include "src/kv/revision_times.h"
#include "src/node/follower_state.h"
#include "src/node/members/offline_data.h"
#include "src/node/state.h"

#define HOUR_MS UINT64_C(3600000)

/* A time before the clocks of all simulators begin, in seconds since 1970. */
#define LONG_AGO 1600000000

/* --- choice of the age --- */

/* Return a number that is up to `distance` below a power of two. */
static uint64_t draw_large(struct rng *rng, uint64_t distance)
{
    static const unsigned bits[] = {16, 31, 32, 32, 35};
    uint64_t limit = UINT64_C(1) << bits[rng_below(rng, ARRAY_LEN(bits))];

    return limit - 1 - rng_below(rng, distance);
}

struct sim_age sim_age_draw(uint64_t seed)
{
    struct sim_age age = {
        .is_old = true,
        .first_former = 1,
        .identity = {.level = 3, .id = {2}, .origin = 3},
    };
    struct rng rng;

    if (seed % 3 == 0) {
        return (struct sim_age){0};
    }
    rng_seed(&rng, seed);
    age.uptime_ms = draw_large(&rng, 40000);
    if (age.uptime_ms < HOUR_MS) {
        age.uptime_ms = (1 + rng_below(&rng, 48)) * HOUR_MS;
    }
    age.last.term = draw_large(&rng, 4);
    age.last.index = draw_large(&rng, 100);
    age.revision = draw_large(&rng, 50);
    age.n_former = 10 + rng_below(&rng, 290);
    return age;
}

/* --- the snapshot of an old cluster --- */

struct kvstore *sim_age_store(const struct sim_age *age)
{
    struct kvstore *store = kvstore_new(0);

    kvstore_begin_revisions(store);
    kvstore_go_on_at(store, age->revision);
    return store;
}

static void add_voters(struct raft_snapshot *snap,
                       const struct raftnode_peer *voters, size_t n)
{
    snap->members = xcalloc(n, sizeof(*snap->members));
    for (size_t i = 0; i < n; i++) {
        id_list_push(&snap->conf_state.voters, voters[i].id);
        snap->members[snap->n_members++] = (struct snapshot_member){
            .id = voters[i].id, .url = xstrdup(voters[i].url)};
    }
}

static void add_former_members(struct raft_snapshot *snap,
                               const struct sim_age *age)
{
    struct buf b = {0};

    for (uint64_t i = 0; i < age->n_former; i++) {
        attributes_put(
            &b, &(struct member_attributes){.id = age->first_former + i});
    }
    snap->attributes_len = (uint32_t)b.len;
    snap->attributes = buf_detach(&b, &(size_t){0});
}

static void fill_terms(struct raft_snapshot *snap)
{
    snap->terms = xcalloc(SNAPSHOT_TERMS_MAX, sizeof(*snap->terms));
    for (uint64_t ago = SNAPSHOT_TERMS_MAX; ago-- > 0;) {
        snap->terms[snap->n_terms++] = (struct entry_id){
            .term = snap->term - ago, .index = snap->index - 10 * ago};
    }
}

static void fill_corrections(struct raft_snapshot *snap)
{
    struct revision_times times;
    struct buf b = {0};

    revision_times_init(&times);
    for (uint32_t i = 1; i <= CORRECTIONS_MAX; i++) {
        uint32_t after = LONG_AGO + 1000 * i;
        struct time_correction item = {
            .revision = i, .after = after, .until = after + 60};

        corrections_add(&times.corrections, &item);
    }
    ASSERT(times.corrections.n == CORRECTIONS_MAX);
    revision_times_encode(&times, &b);
    snap->origins_len = (uint32_t)b.len;
    snap->origins = buf_detach(&b, &(size_t){0});
    revision_times_encode_doubts(&times, &b);
    snap->doubts_len = (uint32_t)b.len;
    snap->doubts = buf_detach(&b, &(size_t){0});
    revision_times_release(&times);
}

static int write_view(void *view, int (*sink)(void *arg, struct bytes piece),
                      void *arg)
{
    return kv_view_write(view, sink, arg);
}

void sim_age_write(const struct sim_age *age, struct persist *disk,
                   const struct raftnode_peer *voters, size_t n_voters)
{
    struct kvstore *store = sim_age_store(age);
    struct kv_view *view = kvstore_freeze(store);
    struct raft_snapshot *snap = raft_snapshot_new();
    struct errmsg em;
    int rc;

    snap->index = age->last.index;
    snap->term = age->last.term;
    snap->identity = age->identity;
    snap->stage = age->stage & 3;
    add_voters(snap, voters, n_voters);
    add_former_members(snap, age);
    fill_terms(snap);
    fill_corrections(snap);
    rc = offline_write(disk, snap, &(struct snapshot_content){view, write_view},
                       snap->term, &em);
    ASSERT(rc == 0);
    raft_snapshot_unref(snap);
    kv_view_free(view);
    kvstore_free(store);
}

/* --- uptime --- */

/* Only the times that a quiet cluster renews move with the uptime. All others
 * become old, which is the purpose. */
void sim_age_skip(struct raftnode *rn, uint64_t ticks)
{
    rn->now += ticks;
    rn->last.led += ticks;
    rn->last.applied += ticks;
    rn->last.connected += ticks;
    rn->writer.began_at += ticks;
    rn->take.begun_at += ticks;
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct follower *f =
            roster_follower(&rn->roster, roster_at(&rn->roster, i).id);

        f->silent_since += ticks;
        f->stall.moved_at += ticks;
        f->stall.answered_at += ticks;
    }
}
