/* Stores the remaining times of leases that the leader has written to the log
 * (lessor.c). We call such a time a record. Every member keeps the
 * records.
 *
 * A record stays valid until the next one replaces it, because the leader logs
 * the full TTL before it renews a lease that has a record. Each leader promises
 * this in its first entry, a COMMAND_REVOKE with no leases (epochs.c). Logs of
 * release 0.6 and earlier have terms without that promise. Their leaders did
 * not update older records, so such a term makes all earlier records invalid.
 *
 * A snapshot stores the valid records as a table in its preface
 * (proto/raftpb.h). Snapshots of releases 0.7 and 0.8 have some or all of them
 * in the metadata, as pairs of varints: the lease id and the remaining time in
 * ms. We read both. */

#include "src/machine/state.h"

/* --- records in the log --- */

/* Return the oldest term whose records are still valid. If the current term did
 * not start with a promise, only its own records are valid. */
static uint64_t oldest_valid_term(const struct kv_machine *m)
{
    const struct lease_records *r = &m->lease_records;
    uint64_t term = raftnode_applied(m->rn).term;

    return r->promised_in == term ? r->valid_since : term;
}

void lease_checkpoints_applied(struct kv_machine *m, const struct command *c)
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

uint64_t lease_checkpoints_left_ms(const struct kv_machine *m,
                                   const struct kv_lease *lease)
{
    if (is_valid(m, lease->record)) {
        return lease->record.left_ms;
    }
    return lease->ttl * 1000;
}

bool lease_checkpoints_may_shorten(const struct kv_lease *lease)
{
    if (lease->record.term == 0) {
        /* We have no record, but we may have loaded a snapshot of release 0.7
         * that left one out. Other members could still have it. */
        return lease->is_from_snapshot;
    }
    return lease->record.left_ms < lease->ttl * 1000;
}

/* --- records in snapshots --- */

uint64_t lease_checkpoints_add_table(const struct kv_machine *m,
                                     struct kv_view *view)
{
    if (kvstore_n_leases(m->store) == 0) {
        return 0;
    }
    return kv_view_add_lease_table(view, oldest_valid_term(m));
}

int lease_checkpoints_read_table(struct kv_content *content,
                                 const struct raft_snapshot *snap,
                                 struct errmsg *em)
{
    struct raft_snapshot_reader reader = {.snap = snap, .is_of_preface = true};

    return kv_content_read_lease_table(content, raft_snapshot_preface_len(snap),
                                       snap->term, raft_snapshot_read, &reader,
                                       em);
}

void lease_checkpoints_restore(struct kv_machine *m,
                               const struct raft_snapshot *snap)
{
    m->lease_records = (struct lease_records){};
    kvstore_load_lease_records(
        m->store, (struct bytes){snap->leases, snap->leases_len}, snap->term);
}
