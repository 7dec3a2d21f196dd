/* Tracks which writes each drive has, and checks the rules `overlap`, `kept`
 * and `strangers` (see truth.h). */

#include "src/backup/offline_read.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/autopilot/supervisor_internal.h"
#include "tests/sim/seats/scenes.h"

/* Two histories that could not reach each other may both be serving when the
 * network heals. A request that was lost in the cut needs 2 s to fail, and the
 * next one then stops the loser. Until then, the overlap is unavoidable.
 *
 * A node that starts beside a serving one gets no such time, because it can ask
 * first. But it does not wait long for an answer, or a dead member would delay
 * each start. So where reports are slow, a start may cause an overlap, too. */
#define OVERLAP      (3 * SECOND)
#define SLOW_OVERLAP (6 * SECOND)

#define WATCH_INTERVAL (100 * MS)

/* --- sets of writes --- */

bool keys_has(const struct keys *k, uint64_t key)
{
    ASSERT(key < KEYS_MAX);
    return (k->bits[key / 64] >> key % 64 & 1) != 0;
}

static void keys_add(struct keys *k, uint64_t key)
{
    ASSERT(key < KEYS_MAX);
    k->bits[key / 64] |= UINT64_C(1) << key % 64;
}

void keys_unite(struct keys *k, const struct keys *other)
{
    for (size_t i = 0; i < ARRAY_LEN(k->bits); i++) {
        k->bits[i] |= other->bits[i];
    }
}

uint64_t keys_count_missing(const struct keys *k, const struct keys *from)
{
    uint64_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(k->bits); i++) {
        n += (uint64_t)__builtin_popcountll(k->bits[i] & ~from->bits[i]);
    }
    return n;
}

struct keys truth_keys_of(struct world *w, unsigned machines)
{
    struct keys all = {0};

    for_each_of (c, w, machines) {
        keys_unite(&all, &c->drive->known);
    }
    return all;
}

static bool store_has(const struct kvstore *store, uint64_t key)
{
    struct kv_pair pair;

    return kvstore_get_pair(
        store, (struct bytes){(const uint8_t *)&key, sizeof(key)}, &pair);
}

static struct keys read_store(const struct world *w,
                              const struct kvstore *store)
{
    struct keys found = {0};

    for (uint64_t key = 1; key <= w->last_key; key++) {
        if (store_has(store, key)) {
            keys_add(&found, key);
        }
    }
    return found;
}

/* --- the writes of a drive --- */

/* A node does not sync its commit index, so after a restart it may know less
 * than before. We read from its files what it knows now. */
static void read_files(struct computer *c)
{
    struct offline_state s = {0};

    c->drive->known = (struct keys){0};
    if (drive_read(c->drive, c->dir.id, &s)) {
        c->drive->known = read_store(c->world, s.store);
    }
    offline_state_release(&s);
    keys_unite(&c->witness.ever, &c->drive->known);
}

void truth_started(struct computer *c)
{
    if (c->world->truth.is_on) {
        c->witness.started_at = c->world->now;
        read_files(c);
    }
}

void truth_look(struct computer *c)
{
    struct witness *own = &c->witness;
    const struct kvstore *store = machine_store(c->node);
    uint64_t newest = c->world->truth.majority.key;

    if (kvstore_revision(store) == own->revision) {
        return;
    }
    struct keys now = read_store(c->world, store);

    if (keys_count_missing(&own->stored, &now) > 0) {
        fail(c->world, "kept", "the store of db%x has lost writes", c->seat);
    }
    own->stored = now;
    own->revision = kvstore_revision(store);
    if (is_serving(c) && keys_has(&now, newest)) {
        c->drive->worked_on = newest;
    }
    keys_unite(&c->drive->known, &now);
    keys_unite(&own->ever, &now);
}

/* --- giving up writes --- */

void truth_logged(struct computer *c, const char *line)
{
    static const char start[] = "giving up ";
    struct truth *t = &c->world->truth;

    if (!t->is_on || strncmp(line, start, strlen(start)) != 0) {
        return;
    }
    struct announced loss = advice_read_losses(c->world, line + strlen(start));

    ASSERT(t->n_consents < CONSENTS_MAX);
    struct consent *consent = &t->consents[t->n_consents++];

    /* The recovery may go by a kept report, whose drive has been replaced. */
    *consent = (struct consent){.n = loss.n, .n_left = loss.n};
    for_each_of (named, c->world, loss.machines) {
        keys_unite(&consent->keys, &named->witness.ever);
    }
    count(c->world, FACT_ANNOUNCED);
}

static bool use_consent(struct truth *t, uint64_t key)
{
    for (size_t i = 0; i < t->n_consents; i++) {
        struct consent *consent = &t->consents[i];

        if (consent->n_left > 0 && keys_has(&consent->keys, key)) {
            consent->n_left--;
            keys_add(&t->given_up, key);
            return true;
        }
    }
    return false;
}

/* The files of `c` make way for a history that has the writes in `next`. */
static void check_kept(struct computer *c, const struct keys *next)
{
    struct world *w = c->world;

    for (uint64_t key = 1; key <= w->last_key; key++) {
        if (!keys_has(&c->drive->known, key) || keys_has(next, key) ||
            keys_has(&w->truth.given_up, key)) {
            continue;
        }
        if (!use_consent(&w->truth, key)) {
            fail(w, "kept", "db%x gives up the write %" PRIu64 ", unasked",
                 c->seat, key);
        }
        count(w, FACT_GIVEN_UP);
    }
}

/* --- taking a seat --- */

bool lists_belong(unsigned a, unsigned b)
{
    return 2 * count_seats(a & b) > min_u64(count_seats(a), count_seats(b));
}

static bool lists(const struct computer *c, const struct computer *other)
{
    return (c->given.seats & SEAT(other->seat)) != 0;
}

void truth_granted(struct computer *leader, struct computer *c, uint64_t id)
{
    c->witness.grant =
        (struct grant){.id = id,
                       .keys = leader->drive->known,
                       .list = leader->given.seats,
                       .is_foreign = leader->given.owner == OWNER_FOREIGN,
                       .cluster = leader->drive->cluster};
}

static void check_stranger(struct computer *c, const struct grant *grant)
{
    bool is_foreign = c->given.owner == OWNER_FOREIGN;
    bool was_member = c->drive->cluster == grant->cluster;

    if (is_foreign != grant->is_foreign ||
        (!was_member && !lists_belong(c->given.seats, grant->list))) {
        fail(c->world, "strangers", "db%x joins a foreign cluster", c->seat);
    }
}

void truth_opened(struct computer *c, bool is_new)
{
    struct witness *own = &c->witness;

    if (!c->world->truth.is_on) {
        return;
    }
    if (is_new && own->grant.id == c->id) {
        check_stranger(c, &own->grant);
        check_kept(c, &own->grant.keys);
        own->grant.id = 0;
    } else if (is_new) {
        check_kept(c, &(struct keys){0});
    }
    read_files(c);
    /* A node cannot ask one that it does not list, until that one calls. */
    for_each_computer (other, c->world) {
        if (!lists(c, other) || !lists(other, c)) {
            own->apart_at[other->number] = c->world->now;
            other->witness.apart_at[c->number] = c->world->now;
        }
    }
    own->opened_at = c->world->now;
    own->stored = (struct keys){0};
    own->revision = own->first_confirmed_at = 0;
}

/* --- two histories at once --- */

bool are_linked(const struct computer *a, const struct computer *b)
{
    return a->is_running && b->is_running && network_can_dial(a, b) &&
           network_can_dial(b, a);
}

bool is_serving(const struct computer *c)
{
    const char *why;

    return c->node != NULL && raftnode_healthy(c->node, &why) &&
           process_waits_for(c)[0] == '\0';
}

static bool heeds(const struct computer *c, const struct computer *other)
{
    return c->given.program == PROGRAM_MEMBERS && !c->given.has_own_name &&
           (lists(c, other) || lists(other, c)) &&
           lists_belong(c->given.seats, other->given.seats);
}

/* Return the time until which `c` and `other` may serve different histories. */
static uint64_t end_of_overlap(const struct computer *c,
                               const struct computer *other)
{
    const struct weather *weather = &c->world->weather;
    uint64_t apart_at = c->witness.apart_at[other->number];
    uint64_t opened_at =
        max_u64(c->witness.opened_at, other->witness.opened_at);

    if (weather->late_percent == 0 && weather->slow_report_percent == 0) {
        return apart_at + OVERLAP;
    }
    return max_u64(apart_at, opened_at) + SLOW_OVERLAP;
}

/* One history may take over from another. But if `c` has served both before and
 * after a write of `other`, it must have that write. */
static void check_overlap(struct computer *c, const struct computer *other,
                          uint64_t sent_at)
{
    uint64_t at = other->witness.last_confirmed_at;

    if (!heeds(c, other) || !heeds(other, c) ||
        at <= c->witness.first_confirmed_at || at >= sent_at ||
        store_has(machine_store(c->node), other->witness.last_confirmed)) {
        return;
    }
    if (at > end_of_overlap(c, other)) {
        fail(c->world, "overlap", "db%x and db%x serve different histories",
             c->seat, other->seat);
    }
    count(c->world, FACT_OVERLAP);
}

void truth_confirmed(struct computer *c, uint64_t key, uint64_t sent_at)
{
    struct world *w = c->world;
    struct witness *own = &c->witness;

    if (own->first_confirmed_at == 0) {
        own->first_confirmed_at = w->now;
    }
    for_each_computer (other, w) {
        check_overlap(c, other, sent_at);
    }
    own->last_confirmed = key;
    own->last_confirmed_at = w->now;
    majority_confirmed(c, key);
    count(w, FACT_WRITE);
}

/* --- watching --- */

/* Count each row of the table once per seed. This is only for the summary, so
 * it may ask the product. */
static void count_rows(struct world *w, const struct supervisor *its)
{
    for_each_contact (c, &its->all) {
        if (!sides_is_rival(&its->all, c, its->self)) {
            continue;
        }
        struct side own = sides_of(&its->all, its->self);
        struct side other = sides_of(&its->all, contact_shown(c));
        unsigned row = arbitration_of(&own, &other).row;

        if ((w->truth.rows & 1U << row) == 0) {
            w->truth.rows |= 1U << row;
            count(w, (enum fact)(FACT_ROW_1 + row - 1));
        }
    }
}

void truth_watch(struct world *w)
{
    if (!w->truth.is_on) {
        return;
    }
    for_each_computer (c, w) {
        for_each_computer (other, w) {
            if (!network_can_dial(c, other) || !network_can_dial(other, c) ||
                !heeds(c, other) || !heeds(other, c)) {
                c->witness.apart_at[other->number] = w->now;
            }
        }
        if (c->waiting != NULL && report_has_history(c->waiting->self)) {
            count_rows(w, c->waiting);
        }
    }
    majority_watch(w);
}

static void on_watch(struct world *w, struct computer *none, void *data)
{
    (void)none;
    (void)data;
    schedule(w, WATCH_INTERVAL, on_watch, NULL, NULL);
    truth_watch(w);
}

void truth_begin(struct world *w)
{
    ASSERT(w->clusters == NULL);
    w->truth.is_on = true;
    w->weather.think_ms = draw(w, 200, 500);
    w->weather.value_bytes = 20;
    w->weather.slow_report_percent = chance(w, 30) ? draw(w, 5, 50) : 0;
    schedule(w, 0, on_watch, NULL, NULL);
}
