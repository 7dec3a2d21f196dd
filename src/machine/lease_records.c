/* Keeps the records of leases, on all members. A record is the remaining time
 * that a leader has written to the log (lease_clock.c).
 *
 * A record stays valid until the next one replaces it, because a leader logs
 * the full time before it renews a lease that has a record. Leaders up to
 * release 0.6 do so only for the records of their own term. Therefore a leader
 * begins its term with a promise to do so for all records, and a term without
 * the promise invalidates the records of earlier terms.
 *
 * The promise is a COMMAND_REVOKE without leases, which has no effect in
 * releases up to 0.6. It replaces raft's empty entry, so that even the shortest
 * term has it.
 *
 * The metadata of a snapshot has the valid records as pairs of varints: the id
 * of the lease, and its remaining time in ms. */

#include "src/base/buf.h"
#include "src/kv/cursor.h"
#include "src/kv/records.h"
#include "src/machine/state.h"
#include "src/node/propose.h"

/* Limits for the records in a snapshot. Releases up to 0.6 refuse large
 * metadata, and the search for records blocks the node. A lease whose record is
 * left out can end late, but not early. */
#define SAVED_BYTES     (256 * KiB)
#define SEARCHED_LEASES 50000

/* --- the promise of a leader --- */

static int find_revocation(void *ctx, struct raft_entry *const *entries,
                           size_t n)
{
    bool *is_found = ctx;

    for (size_t i = 0; i < n && !*is_found; i++) {
        *is_found =
            entries[i]->type == RAFT_ENTRY_NORMAL &&
            command_kind_of(raft_entry_data(entries[i])) == COMMAND_REVOKE;
    }
    return 0;
}

bool lease_records_need_promise(const struct kv_machine *m)
{
    bool is_found = false;

    if (kvstore_n_leases(m->store) > 0) {
        return true;
    }
    return raftnode_scan_unapplied(m->rn, &is_found, find_revocation) == 0 &&
           is_found;
}

/* Return the oldest term whose records are valid after the last applied
 * entry. */
static uint64_t oldest_valid_term(const struct kv_machine *m)
{
    const struct lease_records *r = &m->lease_records;
    uint64_t term = raftnode_applied(m->rn).term;

    return r->promised_in == term ? r->valid_since : term;
}

/* --- records in the log --- */

void lease_records_applied(struct kv_machine *m, const struct command *c)
{
    uint64_t term = c->revoke.term;
    bool begins_term = term > raftnode_applied(m->rn).term;

    if (begins_term) {
        m->lease_records.valid_since = oldest_valid_term(m);
        m->lease_records.promised_in = term;
    }
    for (size_t i = 0; i < c->revoke.n_times; i += 2) {
        struct lease_record record = {c->revoke.times[i + 1], term};

        kvstore_set_lease_record(m->store, (int64_t)c->revoke.times[i], record);
    }
}

static bool is_valid(const struct kv_machine *m, struct lease_record record)
{
    return record.term != 0 && record.term >= oldest_valid_term(m);
}

uint64_t lease_records_left_ms(const struct kv_machine *m, int64_t id,
                               uint64_t ttl)
{
    struct lease_record record = kvstore_lease_record(m->store, id);

    return is_valid(m, record) ? min_u64(record.left_ms, ttl * 1000)
                               : ttl * 1000;
}

bool lease_records_may_shorten(const struct kv_machine *m, int64_t id,
                               uint64_t ttl)
{
    struct lease_record record = kvstore_lease_record(m->store, id);

    if (record.term == 0) {
        /* The snapshot may have lacked a record that other members have. */
        return kvstore_lease_is_from_snapshot(m->store, id);
    }
    return record.left_ms < ttl * 1000;
}

/* --- records in snapshots --- */

struct saving {
    const struct kv_machine *m;
    struct buf out;
};

static bool save_record(void *arg, const struct kv_pair *lease)
{
    struct saving *s = arg;
    int64_t id = kv_lease_id(lease->key);
    struct lease_record record = kvstore_lease_record(s->m->store, id);

    if (is_valid(s->m, record)) {
        record_put_varint(&s->out, (uint64_t)id);
        record_put_varint(&s->out, record.left_ms);
    }
    return s->out.len < SAVED_BYTES;
}

void lease_records_save(const struct kv_machine *m, struct raft_snapshot *snap)
{
    struct saving s = {.m = m};
    size_t n = SEARCHED_LEASES;

    if (kvstore_n_leases(m->store) == 0) {
        return;
    }
    struct kv_cursor *leases = kv_cursor_open_leases(m->store);
    int rc = kv_cursor_next(leases, &n, save_record, &s);

    ASSERT(rc >= 0);
    kv_cursor_close(leases);
    if (s.out.len > 0) {
        snap->leases_len = (uint32_t)s.out.len;
        snap->leases = buf_detach(&s.out, &(size_t){0});
    }
}

void lease_records_restore(struct kv_machine *m,
                           const struct raft_snapshot *snap)
{
    struct bytes in = {snap->leases, snap->leases_len};
    struct lease_record record = {.term = snap->term};
    uint64_t id;

    m->lease_records = (struct lease_records){0};
    while (in.len > 0 && record_take_varint(&in, &id) &&
           record_take_varint(&in, &record.left_ms)) {
        kvstore_set_lease_record(m->store, (int64_t)id, record);
    }
}
