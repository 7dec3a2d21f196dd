/* Stores the remaining times of leases that the leader has written to the log
 * (lease_clock.c). We call such a time a record. Every member keeps the
 * records.
 *
 * A record stays valid until the next one replaces it, because the leader logs
 * the full TTL before it renews a lease that has a record. However, leaders up
 * to release 0.6 only do that for records from their own term. So a newer
 * leader starts its term with a promise to do it for all records. If a term
 * starts without that promise, all records from earlier terms become invalid.
 *
 * The promise is a COMMAND_REVOKE with no leases, which releases up to 0.6
 * ignore. It takes the place of raft's empty first entry, so even the shortest
 * term has it.
 *
 * A snapshot stores the valid records in its metadata, as pairs of varints: the
 * lease id and the remaining time in ms. Only some thousands fit there. If
 * there are more leases, we also write all records to a table in the snapshot's
 * preface (proto/raftpb.h). Release 0.7 skips that table. */

#include <assert.h>

#include "src/base/buf.h"
#include "src/kv/records.h"
#include "src/machine/state.h"
#include "src/node/propose.h"

/* We stop adding records to a snapshot's metadata after this many bytes or
 * leases. Older releases refuse large metadata, and the node is blocked while
 * we go through the leases. */
#define SAVED_BYTES     (256 * KiB)
#define SEARCHED_LEASES 50000

/* Up to this many leases, all records are sure to fit into the metadata. An id
 * takes at most 10 bytes, and a time at most 7. */
#define FITTING_LEASES ((size_t)15000)

static_assert(FITTING_LEASES * (10 + 7) < SAVED_BYTES, "they fit");
static_assert(FITTING_LEASES < SEARCHED_LEASES, "they are found");

/* --- the leader's promise to keep records up to date --- */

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

/* Return the oldest term whose records are still valid. If the current term did
 * not start with a promise, only its own records are valid. */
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

uint64_t lease_records_left_ms(const struct kv_machine *m,
                               const struct kv_lease *lease)
{
    if (is_valid(m, lease->record)) {
        return lease->record.left_ms;
    }
    return lease->ttl * 1000;
}

bool lease_records_may_shorten(const struct kv_lease *lease)
{
    if (lease->record.term == 0) {
        /* We have no record, but the snapshot that we loaded may have left one
         * out. Other members could still have it. */
        return lease->is_from_snapshot;
    }
    return lease->record.left_ms < lease->ttl * 1000;
}

/* --- records in snapshots --- */

struct saving {
    const struct kv_machine *m;
    struct buf out;
    size_t n_searched;
};

static bool save_record(void *arg, const struct kv_lease *lease)
{
    struct saving *s = arg;

    if (is_valid(s->m, lease->record)) {
        record_put_varint(&s->out, (uint64_t)lease->id);
        record_put_varint(&s->out, lease->record.left_ms);
    }
    return s->out.len < SAVED_BYTES && ++s->n_searched < SEARCHED_LEASES;
}

void lease_records_save(const struct kv_machine *m, struct raft_snapshot *snap)
{
    struct saving s = {.m = m};

    kvstore_each_lease(m->store, save_record, &s);
    if (s.out.len > 0) {
        snap->leases_len = (uint32_t)s.out.len;
        snap->leases = buf_detach(&s.out, &(size_t){0});
    }
}

uint64_t lease_records_add_table(const struct kv_machine *m,
                                 struct kv_view *view)
{
    if (kvstore_n_leases(m->store) <= FITTING_LEASES) {
        return 0;
    }
    return kv_view_add_lease_table(view, oldest_valid_term(m));
}

int lease_records_read_table(struct kv_content *content,
                             const struct raft_snapshot *snap,
                             struct errmsg *em)
{
    struct raft_snapshot_reader reader = {.snap = snap, .is_of_preface = true};

    return kv_content_read_lease_table(content, raft_snapshot_preface_len(snap),
                                       snap->term, raft_snapshot_read, &reader,
                                       em);
}

void lease_records_restore(struct kv_machine *m,
                           const struct raft_snapshot *snap)
{
    m->lease_records = (struct lease_records){0};
    kvstore_load_lease_records(
        m->store, (struct bytes){snap->leases, snap->leases_len}, snap->term);
}
