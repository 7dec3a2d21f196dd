/* Refuses a client of --tokens that may not write all keys of its lease.
 *
 * The member that received the request has checked this, but another client can
 * attach a key before the request is in the log. So the leader checks again
 * when it appends the command (LeaseGuard in proto/command.proto). A check
 * while the command is applied would be simpler, but members of releases up to
 * 0.5 would skip it, and then have other data. */

#include "proto/pb_wire.h"
#include "src/base/buf.h"
#include "src/machine/state.h"
#include "src/node/propose.h"

/* Append each struct txn_put that may attach a key to a lease, whichever branch
 * is executed. The keys are borrowed from the entry of `t`. */
static void add_lease_puts(struct buf *puts, const struct txn *t)
{
    for (size_t i = 0; i < t->success.n + t->failure.n; i++) {
        const struct txn_op *op = i < t->success.n
                                      ? &t->success.items[i]
                                      : &t->failure.items[i - t->success.n];

        if (op->kind == TXN_OP_TXN) {
            add_lease_puts(puts, op->txn);
        } else if (op->kind == TXN_OP_PUT && op->put.lease != 0) {
            (void)buf_append(puts, &op->put, sizeof(op->put));
        }
    }
}

static bool decode_command(const struct raft_entry *e, struct command *c)
{
    return e->type == RAFT_ENTRY_NORMAL &&
           command_decode(raft_entry_data(e), c) == 0;
}

static int add_entries(void *ctx, struct raft_entry *const *entries, size_t n)
{
    struct command c;

    for (size_t i = 0; i < n; i++) {
        if (decode_command(entries[i], &c)) {
            if (c.kind == COMMAND_TXN) {
                add_lease_puts(ctx, &c.txn);
            }
            command_release(&c);
        }
    }
    return 0;
}

struct verdict {
    struct bytes guard;
    bool ok;
};

static void check_key(void *arg, int64_t lease, struct bytes key)
{
    struct verdict *v = arg;
    struct pb_reader r = pb_reader_of(v->guard);
    struct pb_field f;

    (void)lease;
    while (pb_next(&r, &f) > 0) {
        if (f.number == GUARD_PREFIX && f.wire == PB_BYTES &&
            key.len >= f.bytes.len &&
            memcmp(key.data, f.bytes.data, f.bytes.len) == 0) {
            return;
        }
    }
    v->ok = false;
}

static bool is_permitted(const struct kvstore *store, const struct buf *puts,
                         struct bytes guard)
{
    struct verdict v = {guard, true};
    struct pb_reader r = pb_reader_of(guard);
    struct pb_field f;
    struct txn_put put;

    while (pb_next(&r, &f) > 0 && f.number == GUARD_LEASE) {
        kvstore_each_lease_key(store, (int64_t)f.value, check_key, &v);
        for (size_t at = 0; at < puts->len; at += sizeof(put)) {
            memcpy(&put, puts->data + at, sizeof(put));
            if (put.lease == (int64_t)f.value) {
                check_key(&v, put.lease, put.key);
            }
        }
    }
    return v.ok;
}

void lease_guard_check(struct kv_machine *m, struct raft_entry **entries,
                       size_t n)
{
    bool has_scanned = false;
    struct command c;
    struct buf puts = {0};
    int rc = 0;

    for (size_t i = 0; i < n; i++) {
        if (!decode_command(entries[i], &c)) {
            continue;
        }
        if (c.guard.len > 0 && !has_scanned) {
            has_scanned = true;
            rc = raftnode_scan_unapplied(m->rn, &puts, add_entries);
        }
        if (c.guard.len > 0 &&
            (rc < 0 || !is_permitted(m->store, &puts, c.guard))) {
            raft_entry_unref(entries[i]);
            entries[i] = command_entry(
                &(struct command){.id = c.id, .kind = COMMAND_REVOKE});
        } else if (c.kind == COMMAND_TXN) {
            add_lease_puts(&puts, &c.txn);
        }
        command_release(&c);
    }
    buf_release(&puts);
}

void machine_guard_leases(struct raftnode *rn)
{
    machine_of(rn)->guards_leases = true;
}
