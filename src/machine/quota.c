/* Enforces the limit on how much data the cluster stores (--max-data).
 *
 * Every member announces how much it can hold in its hello
 * (proto/peer_hello.h). The leader takes the lowest limit among the voters and
 * writes it to the log. From that entry on, all members check writes against
 * the same limit (src/kv/quota.h), so no voter is sent more than it can hold.
 *
 * The leader first writes that entry when the store is half full and it knows
 * every member's limit. Until then, each node checks its own clients' writes
 * against the lowest limit it knows.
 *
 * If a member is down, we use the limit that it last announced, which is
 * recorded in the log (src/node/members/attributes.c). If the members or their
 * limits change, the leader writes a new limit. It only raises the limit if it
 * knows the limits of all members.
 *
 * Leases count as data too. We cannot check them when a write is applied,
 * because that would change the result of entries that are already in logs.
 * Instead, the node that receives a write refuses it if keys and leases
 * together have reached the limit. The size of users and roles is checked there
 * as well.
 *
 * A member with a small disk announces less than its --max-data
 * (src/node/storage/disk_budget.h). If its disk is full, however, we treat the
 * member as failed, and it must not block writes for everyone else. So it goes
 * back to announcing its --max-data, and only refuses writes from its own
 * clients. The whole cluster still trims its history, to help that member
 * recover.
 *
 * A learner cannot lower the cluster's limit. If it is too small for the data,
 * it is not promoted to voter.
 *
 * Counterpart: etcd server/storage/quota.go, and its alarm NOSPACE. */

#include "proto/command.h"
#include "proto/peer_hello.h"
#include "src/base/bounds.h"
#include "src/base/flag_names.h"
#include "src/base/size_text.h"
#include "src/kv/alarms.h"
#include "src/kv/gob.h"
#include "src/kv/users.h"
#include "src/machine/quota_warnings.h"
#include "src/machine/state.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"
#include "src/raft/quorum.h"

/* One byte of a log entry adds at most this many bytes to the data. The worst
 * case is a transaction that creates a short key with a lease. */
#define GROWTH_MAX 64

/* Users and roles have their own allowance on top of the data limit. It is
 * 1/USERS_SHARE of that limit, but at least USERS_BYTES_MIN. */
#define USERS_SHARE     32
#define USERS_BYTES_MIN MiB

static uint64_t data_bytes(const struct kv_machine *m)
{
    return kvstore_data_bytes(m->store) + kvstore_lease_bytes(m->store);
}

/* The lowest limits that the members have announced, including our own. */
struct announced {
    uint64_t least; /* lowest data limit among the voters; 0 if none */
    uint64_t member;
    bool is_by_disk; /* `least` comes from a disk size, not from --max-data */
    bool differs;    /* some voter has another limit than we have */
    bool by_all;     /* we know the limit of every member */
    bool are_all_connected;
    /* Lowest memory limit (hello.room), or 0 if unknown. Other members are left
     * out if the current data is already too large for them. */
    uint64_t room;
    uint64_t disk; /* lowest disk limit, learners included; 0 if none */
};

/* Return the smaller of two sizes. A size of 0 means unknown, and is
 * ignored. */
static uint64_t least_known(uint64_t a, uint64_t b)
{
    if (a == 0 || b == 0) {
        return max_u64(a, b);
    }
    return min_u64(a, b);
}

/* Free disk space changes all the time, and each new limit can cost a log
 * entry. So we only announce a new disk limit if it differs from the last one
 * by more than 1/DISK_CHANGE. */
#define DISK_CHANGE 16

void quota_announce(struct kv_machine *m)
{
    const struct volume *v = raftnode_volume(m->rn);
    struct machine_report *r = m->report;
    uint64_t disk = v->use.is_known ? v->plan.max_data : 0;

    if (disk > r->disk + r->disk / DISK_CHANGE ||
        disk < r->disk - r->disk / DISK_CHANGE) {
        r->disk = disk;
    }
    r->room = m->room == 0 ? 0 : max_u64(m->room, m->max_data);
    r->max_data = m->max_data;
    if (!v->plan.is_full) {
        r->max_data = least_known(m->max_data, r->disk);
    }
}

/* Return whether member `id` has a lower limit than the lowest one found so
 * far. Ties go to the lower id, so that all nodes name the same member in their
 * messages. */
static bool is_less(uint64_t max_data, uint64_t id,
                    const struct announced *than)
{
    return than->least == 0 || max_data < than->least ||
           (max_data == than->least && id < than->member);
}

static struct announced find_lowest_limit(const struct kv_machine *m)
{
    const struct roster *roster = raftnode_roster(m->rn);
    const struct machine_report *own = m->report;
    struct announced limits = {.least = own->max_data,
                               .member = raftnode_id(m->rn),
                               .is_by_disk = own->max_data != m->max_data,
                               .by_all = m->cfg->level >= 2,
                               .are_all_connected = true,
                               .room = own->room,
                               .disk = own->disk};

    for (size_t i = 0; m->cfg->level >= 2 && i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;
        struct abilities a;

        if (id == raftnode_id(m->rn)) {
            continue;
        }
        if (!members_get_abilities(m->rn, id, &a)) {
            limits.are_all_connected = false;
        }
        bool is_voter = id_list_contains(raftnode_voters(m->rn), id);

        limits.differs |= is_voter && a.max_data != own->max_data;
        if (a.max_data == 0) {
            limits.by_all = false;
        } else if (is_voter && is_less(a.max_data, id, &limits)) {
            limits.least = a.max_data;
            limits.member = id;
            limits.is_by_disk = a.max_data == a.disk;
        }
        limits.disk = least_known(limits.disk, a.disk);
        if (data_bytes(m) <= kvstore_share_of_keys(a.room)) {
            limits.room = least_known(limits.room, a.room);
        }
    }
    return limits;
}

uint64_t quota_limit(const struct kv_machine *m)
{
    uint64_t logged = kvstore_max_data(m->store);

    return logged != 0 ? logged : m->space.least;
}

/* Return the data limit minus the space that leases use up. The result is 0
 * only if there is no limit. */
static uint64_t limit_beside_leases(const struct kv_machine *m)
{
    uint64_t max_data = quota_limit(m);
    uint64_t leases = kvstore_least_max_data(kvstore_lease_bytes(m->store));

    if (max_data == 0) {
        return 0;
    }
    return max_data - min_u64(leases, max_data - 1);
}

/* Return whether we have refused a write that still would not fit, or leases
 * have used up the space. */
static bool has_refused(const struct kv_machine *m)
{
    uint64_t limit = kvstore_share_of_keys(quota_limit(m));

    return kvstore_is_full(m->store, limit_beside_leases(m)) ||
           (limit != 0 && kvstore_lease_bytes(m->store) > 0 &&
            data_bytes(m) > limit);
}

uint64_t quota_history_max(const struct kv_machine *m)
{
    uint64_t room = m->space.room;

    if (room == 0) {
        return UINT64_MAX;
    }
    /* The history always gets its own share of the memory. It may grow beyond
     * that while data and history together stay below two thirds. */
    uint64_t own_share = room - kvstore_share_of_keys(room);
    uint64_t both = room / 3 * 2;
    uint64_t left_by_data = both - min_u64(both, data_bytes(m));

    return max_u64(own_share, left_by_data);
}

/* --- writing the data limit to the log --- */

static bool needs_limit_entry(const struct kv_machine *m,
                              const struct announced *limits)
{
    uint64_t logged = kvstore_max_data(m->store);

    if (limits->least == 0 || limits->least == logged) {
        return false;
    }
    if (logged == 0) {
        return limits->by_all &&
               data_bytes(m) > kvstore_share_of_keys(limits->least) / 2;
    }
    if (limits->least < logged) {
        return true;
    }
    /* Do not raise the limit while we remember a lower one from a member that
     * is disconnected (see remember_limits). */
    return limits->by_all && limits->least == m->space.least;
}

static void maybe_propose_limit(struct kv_machine *m,
                                const struct announced *limits)
{
    uint64_t now = raftnode_now(m->rn);
    struct command c = {.kind = COMMAND_MAX_DATA, .max_data = limits->least};

    if (raftnode_is_leader(m->rn) && now >= m->space.retry_at &&
        kvstore_has_revisions(m->store) && !raftnode_is_ending(m->rn) &&
        needs_limit_entry(m, limits) && propose_command(m->rn, &c)) {
        m->space.retry_at = now + m->cfg->election_ticks;
    }
}

void quota_applied(struct kv_machine *m, uint64_t max_data)
{
    kvstore_set_max_data(m->store, max_data);
    log_change(m->rn,
               "the limit for all data is now %s (--max-data, or the size of "
               "a disk)",
               size_text_of(max_data).text);
}

/* --- reporting how much space is used --- */

bool quota_is_short(const struct kv_machine *m)
{
    return kvstore_memory(m->store) > m->store_bytes;
}

/* Return whether the store is over its memory limit and waiting will not help,
 * because nothing is about to be freed. */
static bool is_stuck(const struct kv_machine *m)
{
    return quota_is_short(m) && !raftnode_snapshot_activity(m->rn).is_saving &&
           kvstore_is_tidy(m->store);
}

/* A large write can be refused while there is plenty of room for others. So we
 * call the store full only if less than 1/FULL_SHARE of the limit is left, or
 * less than a small write needs. */
#define FULL_SHARE        100
#define SMALL_WRITE_BYTES (4 * KiB)

static bool has_room_for_small_writes(const struct kv_machine *m)
{
    uint64_t limit = kvstore_share_of_keys(quota_limit(m));
    uint64_t needed = max_u64(limit / FULL_SHARE, SMALL_WRITE_BYTES);

    return !alarms_have(kvstore_alarms(m->store), ALARM_NOSPACE) &&
           data_bytes(m) + needed <= limit;
}

void machine_get_data(const struct raftnode *rn, struct machine_data *out)
{
    const struct kv_machine *m = machine_of(rn);
    uint64_t max_data = quota_limit(m);
    bool is_disk_full = raftnode_volume(rn)->plan.is_full;

    *out = (struct machine_data){
        .bytes = data_bytes(m),
        .lease_bytes = kvstore_lease_bytes(m->store),
        .limit = kvstore_share_of_keys(max_data),
        .max_data = max_data,
        .member = is_disk_full ? raftnode_id(rn) : m->space.member,
        .has_refused = is_disk_full || has_refused(m),
        .is_full =
            is_disk_full || (has_refused(m) && !has_room_for_small_writes(m)),
        .is_short = is_stuck(m),
    };
}

/* If this node is a learner, store its leader's hello in *h. Returns false if
 * we are not a learner, or are not connected to a leader. */
static bool get_leader_of_learner(const struct kv_machine *m, struct hello *h)
{
    uint64_t leader = raftnode_leader(m->rn);

    if (m->cfg->level < CLUSTER_LEVEL_IDENTITY || leader == RAFT_NONE) {
        return false;
    }
    if (raftnode_is_leader(m->rn) ||
        id_list_contains(raftnode_voters(m->rn), raftnode_id(m->rn))) {
        return false;
    }
    return raftnode_peer_hello(m->rn, leader, h);
}

/* On a learner, check whether the cluster's data fits into our memory. If not,
 * log an error and set report->lacks_room. The leader makes the same check in
 * quota_has_room, and sends us no data. */
static void look_for_room(struct kv_machine *m)
{
    struct machine_report *report = m->report;
    uint64_t room = kvstore_share_of_keys(report->room);
    struct hello h = {};
    bool lacks_room = room > 0 && get_leader_of_learner(m, &h) && h.keys > room;

    report->keys = data_bytes(m);
    if (lacks_room && report->lacks_room == nullptr) {
        (void)snprintf(m->space.lacks_room, sizeof(m->space.lacks_room),
                       "too small for the cluster: its keys take %.12s, and "
                       "this node has room for %.12s; give it more memory, by "
                       "which %.30s is set",
                       size_text_of(h.keys).text, size_text_of(room).text,
                       flag_names_in("--max-data").text);
        log_error(raftnode_logger(m->rn), "%s", m->space.lacks_room);
    }
    report->lacks_room = lacks_room ? m->space.lacks_room : nullptr;
}

/* If our newest snapshot is too large for some member's disk, that member
 * cannot receive it. So take a new snapshot as soon as it would be at least a
 * quarter smaller. */
static void shrink_snapshot(struct kv_machine *m)
{
    struct snapshot_activity snapshots = raftnode_snapshot_activity(m->rn);
    bool is_too_large =
        m->space.disk != 0 && snapshots.newest_bytes > m->space.disk;

    if (!is_too_large || snapshots.is_paused ||
        !kvstore_has_revisions(m->store)) {
        return;
    }
    uint64_t next_bytes = data_bytes(m) + kvstore_history_bytes(m->store);

    if (next_bytes < snapshots.newest_bytes / 4 * 3) {
        raftnode_schedule_snapshot(m->rn);
    }
}

/* Return whether `id` is a voter that is not connected. */
static bool is_voter_away(const struct kv_machine *m, uint64_t id)
{
    struct hello h;

    return id != raftnode_id(m->rn) &&
           id_list_contains(raftnode_voters(m->rn), id) &&
           !raftnode_peer_hello(m->rn, id, &h);
}

/* Update m->space from the limits that the members have announced.
 *
 * A disconnected member still has to hold the data and the history when it
 * comes back. So while it is away, we let the limits go down but not up. We
 * cannot rely on the log for this, because its record of a member's limits
 * usually lacks the disk size. */
static void remember_limits(struct kv_machine *m,
                            const struct announced *limits)
{
    struct quota_watch *s = &m->space;

    if (is_voter_away(m, s->member)) {
        s->least = least_known(limits->least, s->least);
    } else {
        s->least = limits->least;
    }
    if (limits->by_all && limits->are_all_connected) {
        s->room = limits->room;
        s->disk = limits->disk;
    } else {
        s->room = least_known(limits->room, s->room);
        s->disk = least_known(limits->disk, s->disk);
    }
    /* Remember which member is responsible for the limit, so that error
     * messages can name it. Skip this while an older limit is still in force,
     * because it may have come from a different member. */
    if (quota_limit(m) == limits->least) {
        s->member = limits->member;
        s->is_by_disk = limits->is_by_disk;
        s->is_common =
            limits->by_all && !limits->differs && raftnode_voters(m->rn)->n > 1;
    }
}

void quota_tick(struct kv_machine *m)
{
    quota_announce(m);
    struct announced limits = find_lowest_limit(m);

    remember_limits(m, &limits);
    shrink_snapshot(m);
    maybe_propose_limit(m, &limits);
    kvstore_forget_full(m->store, limit_beside_leases(m));
    look_for_room(m);
}

bool quota_can_hold(void *machine, uint64_t id, const struct hello *h)
{
    struct kv_machine *m = machine;

    if (h->max_data == 0 ||
        data_bytes(m) <= kvstore_share_of_keys(h->max_data)) {
        return true;
    }
    if (m->space.too_small != id) {
        m->space.too_small = id;
        log_warn(raftnode_logger(m->rn),
                 "member %s gets no vote: the data is too large for its %s of "
                 "%s: raise it",
                 raftnode_name(m->rn, id).text,
                 h->max_data == h->disk ? "disk's limit"
                                        : flag_names_in("--max-data").text,
                 size_text_of(h->max_data).text);
    }
    return false;
}

/* Return how many bytes of keys and values fit into the memory of the member
 * that sent `h`, or 0 if unknown. */
static uint64_t room_of(const struct hello *h)
{
    return kvstore_share_of_keys(h->room);
}

bool machine_lacks_room(const struct raftnode *rn, uint64_t id)
{
    struct hello h;

    if (id == raftnode_id(rn)) {
        return machine_of(rn)->report->lacks_room != nullptr;
    }
    return raftnode_get_config(rn)->level >= CLUSTER_LEVEL_IDENTITY &&
           raftnode_is_learner(rn, id) && raftnode_peer_hello(rn, id, &h) &&
           room_of(&h) != 0 && data_bytes(machine_of(rn)) > room_of(&h);
}

bool quota_has_room(void *machine, uint64_t id, const struct hello *h)
{
    struct kv_machine *m = machine;
    uint64_t room = room_of(h);

    (void)id;
    return room == 0 || data_bytes(m) <= room;
}

/* --- freeing old versions of keys --- */

/* How many old versions of keys we free in each turn of the event loop.
 * Normally it is TIDY_PER_TURN. If memory is short, we go up to about
 * TIDY_IF_SHORT. If the store is busy, we only keep pace with the writes: two
 * versions per change, plus TIDY_IF_BUSY. */
#define TIDY_PER_TURN 512
#define TIDY_IF_SHORT 8192
#define TIDY_IF_BUSY  32

/* The store counts as busy above this many changes per second. We then free
 * memory more slowly, because a snapshot can leave a million old versions
 * behind, and freeing them at full speed would delay requests. */
#define BUSY_CHANGES 2000

static uint64_t count_changes(const struct kv_machine *m)
{
    struct kv_writes w = kvstore_writes(m->store);

    return w.puts + w.deletions;
}

void quota_measure_load(struct kv_machine *m)
{
    uint64_t n = count_changes(m) - m->space.changes_at_tick;

    m->space.is_busy = n > BUSY_CHANGES * m->cfg->tick_ms / 1000;
    m->space.changes_at_tick += n;
}

/* Return how many old versions to free after a turn with `n_changes` writes. */
static size_t count_to_tidy(const struct kv_machine *m, uint64_t n_changes)
{
    if (!m->space.is_busy) {
        return TIDY_PER_TURN;
    }
    return TIDY_IF_BUSY + 2 * (size_t)min_u64(n_changes, TIDY_IF_SHORT);
}

void quota_turn(struct kv_machine *m)
{
    uint64_t n = count_changes(m) - m->space.changes_at_turn;

    m->space.changes_at_turn += n;
    /* With large values, old versions can fill the memory before the next tick.
     * So if we have applied a lot of data, check the limits right away. */
    if (raftnode_has_applied_much(m->rn, m->space.checked_at)) {
        m->space.checked_at = raftnode_applied_bytes(m->rn);
        quota_tick(m);
        compactor_tick(m);
    }
    kvstore_tidy(m->store, count_to_tidy(m, n));
    m->report->memory = kvstore_memory(m->store);
    if (m->report->memory > m->store_bytes) {
        kvstore_tidy(m->store, TIDY_IF_SHORT - TIDY_PER_TURN);
        m->report->memory = kvstore_memory(m->store);
    }
    m->report->is_short = m->report->memory > m->store_bytes;
    m->report->is_freeing = !kvstore_is_tidy(m->store);
}

/* --- checking for room before a write is proposed --- */

static int check_room_for_entry(struct kv_machine *m,
                                const struct raft_entry *e, uint64_t max_data)
{
    struct kv_command put;
    struct command c;
    int rc = 0;

    if (!command_is_one(raft_entry_data(e))) {
        if (gob_decode(raft_entry_data(e), &put) < 0) {
            return 0;
        }
        return kvstore_check_put(m->store, put.key, put.value, max_data);
    }
    if (command_decode(raft_entry_data(e), &c) < 0) {
        return 0;
    }
    if (c.kind == COMMAND_TXN) {
        rc = kvstore_check_txn(m->store, &c.txn, max_data);
    }
    command_release(&c);
    return rc;
}

/* Return ERR_NO_SPACE if the entry adds to the users or roles and would take
 * them over their allowance. Deletions are always allowed. */
static int check_room_for_users(struct kv_machine *m,
                                const struct raft_entry *e)
{
    uint64_t most = max_u64(quota_limit(m) / USERS_SHARE, USERS_BYTES_MIN);
    uint64_t bytes = users_bytes(kvstore_users(m->store));
    struct command c;
    bool adds;

    if (bytes + e->len <= most || command_decode(raft_entry_data(e), &c) < 0) {
        return 0;
    }
    adds = c.auth.kind == AUTH_USER_ADD || c.auth.kind == AUTH_USER_GRANT ||
           c.auth.kind == AUTH_ROLE_ADD || c.auth.kind == AUTH_ROLE_GRANT ||
           c.auth.kind == AUTH_LOGIN_ADD || c.auth.kind == AUTH_LOGIN_ISSUE ||
           c.auth.secret.len > QUEUE_SMALL_BYTES;
    command_release(&c);
    if (!adds) {
        return 0;
    }
    if (!m->space.are_users_named) {
        m->space.are_users_named = true;
        log_warn(raftnode_logger(m->rn),
                 "no room: users and roles take %s of %s; %s, or delete some",
                 size_text_of(bytes).text, size_text_of(most).text,
                 quota_way_to_room(m->rn).text);
    }
    return ERR_NO_SPACE;
}

static bool has_put(const struct txn_ops *ops)
{
    for (size_t i = 0; i < ops->n; i++) {
        const struct txn_op *op = &ops->items[i];

        if (op->kind == TXN_OP_PUT ||
            (op->kind == TXN_OP_TXN &&
             (has_put(&op->txn->success) || has_put(&op->txn->failure)))) {
            return true;
        }
    }
    return false;
}

static bool stores_values(const struct raft_entry *e)
{
    struct command c;

    if (!command_is_one(raft_entry_data(e)) ||
        command_decode(raft_entry_data(e), &c) < 0) {
        return true;
    }
    bool puts = c.kind == COMMAND_TXN
                    ? has_put(&c.txn.success) || has_put(&c.txn.failure)
                    : c.kind == COMMAND_PART && !c.part.cancels;

    command_release(&c);
    return puts;
}

/* When memory is full, we still grant leases until they add up to this size, so
 * that a few clients can open a session. */
#define LEASE_BYTES_IF_STUCK (64 * KiB)

static bool has_room_for_lease(const struct kv_machine *m)
{
    if (is_stuck(m) && kvstore_lease_bytes(m->store) > LEASE_BYTES_IF_STUCK) {
        return false;
    }
    return kvstore_has_room_for_lease(m->store, quota_limit(m));
}

int quota_check(struct kv_machine *m, const struct request *req)
{
    uint64_t max_data = quota_limit(m);
    enum command_kind kind;

    if (req->kind != REQUEST_WRITE) {
        return 0;
    }
    /* If our disk is full, refuse every put. Even a put that shrinks a value
     * has to be appended to the log. */
    if (raftnode_volume(m->rn)->plan.is_full && stores_values(req->entry)) {
        return ERR_NO_SPACE;
    }
    kind = command_kind_of(raft_entry_data(req->entry));
    if (kind == COMMAND_GRANT) {
        return has_room_for_lease(m) ? 0 : ERR_NO_SPACE;
    }
    if (kind == COMMAND_PART) {
        return is_stuck(m) && stores_values(req->entry) ? ERR_NO_SPACE : 0;
    }
    if (kind == COMMAND_AUTH && max_data != 0) {
        return check_room_for_users(m, req->entry);
    }
    if (is_stuck(m)) {
        /* We are out of memory. Check the write against a limit of 1 byte, so
         * that it only passes if it adds no data. */
        return check_room_for_entry(m, req->entry, 1);
    }
    /* Skip the exact check if there is no limit, or if the write is too small
     * to reach it. */
    if (max_data == 0 || data_bytes(m) + GROWTH_MAX * req->entry->len <=
                             kvstore_share_of_keys(max_data)) {
        return 0;
    }
    /* If the limit is in the log, we want the first write that does not fit to
     * be proposed. Every member then refuses it when applying it, and so they
     * all report that there was no room. */
    if (kvstore_max_data(m->store) != 0 && !has_refused(m)) {
        return 0;
    }
    return check_room_for_entry(m, req->entry, limit_beside_leases(m));
}
