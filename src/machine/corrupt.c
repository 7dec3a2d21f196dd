/* Checks that all members have the same data.
 *
 * Files and messages have checksums, but nothing protects the data in memory.
 * So each member regularly computes a checksum of its keys, and the leader
 * compares them (src/node/checksum_exchange.h).
 *
 * If a majority of the voters agrees, we raise a CORRUPT alarm (alarms.c) for
 * every member that differs. Without such a majority we cannot tell who is
 * right, so we only log the difference.
 *
 * Counterpart: etcd server/etcdserver/corrupt.go.
 * Differs: compares checksums at the same entry, not at the same revision. */

#include "src/base/crc32c.h"
#include "src/base/endian.h"
#include "src/kv/alarms.h"
#include "src/kv/range_cursor.h"
#include "src/machine/state.h"
#include "src/node/checksum_exchange.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"

/* We add this many keys to the checksum per tick, which takes about 2 ms. Large
 * values count extra: one key for every BYTES_PER_KEY bytes. */
#define KEYS_PER_TICK 20000
#define BYTES_PER_KEY 512

/* Both are in election timeouts. A new leader starts its first check after at
 * most FIRST. It then waits up to WAIT for the other members' checksums. */
#define FIRST 60
#define WAIT  60

/* --- checksum of the data on every member --- */

void corrupt_check_release(struct kv_machine *m)
{
    kv_cursor_close(m->check.cursor);
    m->check.cursor = nullptr;
}

/* Add numbers to a checksum. The result does not depend on the byte order of
 * the machine. */
static uint32_t add_numbers_to_sum(uint32_t sum, const uint64_t *numbers,
                                   size_t n)
{
    for (size_t i = 0; i < n; i++) {
        uint8_t bytes[sizeof(*numbers)];

        put_le(bytes, numbers[i], sizeof(bytes));
        sum = crc32c(sum, bytes, sizeof(bytes));
    }
    return sum;
}

/* Publish our checksum to the other members. While it is incomplete, we publish
 * 0. */
static void announce_sum(const struct kv_machine *m)
{
    const struct state_check *c = &m->check;

    m->report->checked = c->is_done ? c->index : 0;
    m->report->sum = c->is_done ? c->sum : 0;
}

void corrupt_check_begin(void *machine, uint64_t index)
{
    static const struct txn_range all = {.limit = 0};
    struct kv_machine *m = machine;
    struct state_check *c = &m->check;
    uint64_t revision = kvstore_revision(m->store);

    corrupt_check_release(m);
    c->index = index;
    c->is_done = false;
    announce_sum(m);
    c->sum = add_numbers_to_sum(0, &revision, 1);
    if (kv_cursor_open(m->store, &all, true, &c->cursor) < 0) {
        c->cursor = nullptr;
        return;
    }
    kv_cursor_hold(c->cursor);
}

struct summing {
    uint32_t *sum;
    size_t left; /* keys that we may still read in this tick */
};

static bool add_pair_to_sum(void *arg, const struct kv_pair *pair)
{
    struct summing *s = arg;
    uint32_t *sum = s->sum;
    uint64_t numbers[] = {pair->key.len,         pair->value.len,
                          pair->numbers.mod,     pair->numbers.created,
                          pair->numbers.version, (uint64_t)pair->numbers.lease};

    *sum = add_numbers_to_sum(*sum, numbers, ARRAY_LEN(numbers));
    *sum = crc32c(*sum, pair->key.data, pair->key.len);
    *sum = crc32c(*sum, pair->value.data, pair->value.len);
    s->left -= min_size(pair->value.len / BYTES_PER_KEY, s->left - 1);
    return true;
}

bool corrupt_check_maybe_give_up(struct kv_machine *m)
{
    if (m->check.cursor == nullptr || !kv_cursor_was_ended(m->check.cursor)) {
        return false;
    }
    log_warn(raftnode_logger(m->rn),
             "the data after entry %" PRIu64
             " is not compared with that of the other members, because writes "
             "have replaced more of it than --history-bytes allows: if this "
             "happens each time, raise that flag or the memory",
             m->check.index);
    corrupt_check_release(m);
    return true;
}

static void add_some_pairs(struct kv_machine *m)
{
    struct state_check *c = &m->check;
    struct summing s = {&c->sum, KEYS_PER_TICK};
    int rc = kv_cursor_next(c->cursor, &s.left, add_pair_to_sum, &s);

    if (rc <= 0) {
        corrupt_check_release(m);
        c->is_done = rc == 0;
        announce_sum(m);
        c->done_at = raftnode_now(m->rn);
    }
}

/* --- comparison of the checksums on the leader --- */

static void raise_corrupt_alarm(struct kv_machine *m, uint64_t id)
{
    struct command c = {.kind = COMMAND_ALARM,
                        .alarm = {id, ALARM_CORRUPT, true}};

    log_error(raftnode_logger(m->rn),
              "the data of member %s after entry %" PRIu64
              " differs from the data of the majority: replace member %s",
              raftnode_name(m->rn, id).text, m->check.index,
              raftnode_name(m->rn, id).text);
    (void)propose_command(m->rn, &c);
}

static void compare_sums(struct kv_machine *m)
{
    const struct roster *roster = raftnode_roster(m->rn);
    uint64_t right;
    bool is_known = checksums_compare(m->rn, &right) == CHECKSUMS_MAJORITY;
    uint64_t sum;

    ASSERT(m->check.is_done);
    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;

        if (!checksums_get(m->rn, id, &sum)) {
            continue;
        }
        if (is_known && sum != right) {
            raise_corrupt_alarm(m, id);
        } else if (!is_known && sum != m->check.sum) {
            log_error(
                raftnode_logger(m->rn),
                "members %s and %s have different data after entry %" PRIu64
                ", and no majority shows which of them is right: compare "
                "their keys before you replace one",
                raftnode_name(m->rn, raftnode_id(m->rn)).text,
                raftnode_name(m->rn, id).text, m->check.index);
        }
    }
}

/* Return whether we can stop waiting for checksums, because every member has
 * sent one or the wait has timed out. */
static bool is_complete(const struct kv_machine *m)
{
    const struct roster *roster = raftnode_roster(m->rn);
    uint64_t sum;

    for (size_t i = 0; i < roster_size(roster); i++) {
        if (!checksums_get(m->rn, roster_at(roster, i).id, &sum)) {
            return raftnode_now(m->rn) - m->check.done_at >=
                   WAIT * m->cfg->election_ticks;
        }
    }
    return true;
}

static void maybe_propose_check(struct kv_machine *m)
{
    uint64_t now = clocks_steady_ms(m);
    bool is_due = now >= m->check.next_ms && m->check.cursor == nullptr;
    bool can_compare =
        raftnode_voters(m->rn)->n > 1 && kvstore_has_revisions(m->store);

    if (is_due && can_compare && may_propose_change(m->rn)) {
        m->check.next_ms = now + m->check.every_ms;
        checksums_propose(m->rn);
    }
}

void corrupt_check_tick(struct kv_machine *m)
{
    struct state_check *c = &m->check;

    if (c->cursor != nullptr) {
        add_some_pairs(m);
    }
    if (!raftnode_is_leader(m->rn)) {
        uint64_t first_ms = FIRST * m->cfg->election_ticks * m->cfg->tick_ms;

        c->next_ms = clocks_steady_ms(m) + min_u64(c->every_ms, first_ms);
        return;
    }
    if (c->is_done && c->compared != c->index) {
        if (!is_complete(m)) {
            return; /* a new check would discard the checksums so far */
        }
        c->compared = c->index;
        compare_sums(m);
    }
    if (c->every_ms > 0) {
        maybe_propose_check(m);
    }
}
