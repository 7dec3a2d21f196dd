/* Stops a client that uses --tokens from using a lease if the lease has keys
 * that the client may not write.
 *
 * The member that receives the request checks this first, but another client
 * can attach a key before the request reaches the log. So the command carries a
 * guard, which lists its leases and the key prefixes that the client may write
 * (LeaseGuard in proto/command.proto). The leader checks the guard when it
 * appends the command.
 *
 * It would be simpler to check when the command is applied. But that would
 * change the meaning of entries that are already in logs, and members that
 * apply them in different releases would end up with different data. */

#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/kv/lease_rights.h"
#include "src/machine/state.h"
#include "src/node/propose.h"

/* --- keys that earlier, unapplied entries may attach --- */

/* Remembers how many pending keys we have already checked for one client. The
 * first `n_keys` keys are known to start with one of its `prefixes`. */
struct progress {
    struct bytes prefixes; /* our own copy, as the entry may be freed */
    size_t n_keys;
};

/* The keys that unapplied entries may attach to one lease. Many commands in a
 * batch can use the same lease. To avoid checking the same keys again for each
 * command, we remember how far we got for each client. */
struct pending {
    int64_t lease;
    struct bytes *keys; /* these point into the log entries */
    size_t n_keys;
    size_t keys_cap;
    struct progress *clients;
    size_t n_clients;
    size_t clients_cap;
};

static struct bytes bytes_of_id(const int64_t *id)
{
    return (struct bytes){(const uint8_t *)id, sizeof(*id)};
}

static struct bytes lease_of_pending(const void *pending)
{
    return bytes_of_id(&((const struct pending *)pending)->lease);
}

static void release_pending(struct map *leases)
{
    struct pending *p;
    size_t pos = 0;

    while ((p = map_next(leases, &pos)) != NULL) {
        for (size_t i = 0; i < p->n_clients; i++) {
            xfree((void *)(uintptr_t)p->clients[i].prefixes.data);
        }
        xfree(p->clients);
        xfree(p->keys);
        xfree(p);
    }
    map_release(leases);
}

static void add_lease_put(struct map *leases, const struct txn_put *put)
{
    struct pending *p = map_find(leases, bytes_of_id(&put->lease));

    if (p == NULL) {
        p = xcalloc(1, sizeof(*p));
        p->lease = put->lease;
        (void)map_put(leases, p);
    }
    p->keys = xgrow(p->keys, &p->keys_cap, p->n_keys + 1, sizeof(*p->keys));
    p->keys[p->n_keys++] = put->key;
}

/* Collect every key that `ops` may attach to a lease. In a nested transaction
 * we look at both branches, because we do not know yet which one will run. */
static void add_lease_puts(struct map *leases, const struct txn_ops *ops)
{
    for (size_t i = 0; i < ops->n; i++) {
        const struct txn_op *op = &ops->items[i];

        if (op->kind == TXN_OP_TXN) {
            add_lease_puts(leases, &op->txn->success);
            add_lease_puts(leases, &op->txn->failure);
        } else if (op->kind == TXN_OP_PUT && op->put.lease != 0) {
            add_lease_put(leases, &op->put);
        }
    }
}

static void add_command(struct map *leases, const struct command *c)
{
    if (c->kind == COMMAND_TXN) {
        add_lease_puts(leases, &c->txn.success);
        add_lease_puts(leases, &c->txn.failure);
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
            add_command(ctx, &c);
            command_release(&c);
        }
    }
    return 0;
}

/* --- checking guards --- */

/* Return whether `key` starts with one of the prefixes in a guard, or is one of
 * its single keys. `arg` points to the encoded guard. */
static bool has_prefix(void *arg, struct bytes key)
{
    struct pb_reader r = pb_reader_of(*(const struct bytes *)arg);
    struct pb_field f;

    while (pb_next(&r, &f) > 0) {
        if (f.wire == PB_BYTES &&
            ((f.number == GUARD_PREFIX && key_begins_with(key, f.bytes)) ||
             (f.number == GUARD_KEY && bytes_equal(key, f.bytes)))) {
            return true;
        }
    }
    return false;
}

static struct progress *progress_of(struct pending *p, struct bytes prefixes)
{
    for (size_t i = 0; i < p->n_clients; i++) {
        if (key_compare(p->clients[i].prefixes, prefixes) == 0) {
            return &p->clients[i];
        }
    }
    p->clients = xgrow(p->clients, &p->clients_cap, p->n_clients + 1,
                       sizeof(*p->clients));
    p->clients[p->n_clients] = (struct progress){
        .prefixes = {xmemdup(prefixes.data, prefixes.len), prefixes.len}};
    return &p->clients[p->n_clients++];
}

static bool permits_pending(struct pending *p, struct bytes prefixes)
{
    struct progress *done = progress_of(p, prefixes);

    while (done->n_keys < p->n_keys &&
           has_prefix(&prefixes, p->keys[done->n_keys])) {
        done->n_keys++;
    }
    return done->n_keys == p->n_keys;
}

/* Skip the lease ids at the start of a guard, and return the rest, which holds
 * the prefixes. There can be many ids, up to one for each put in the
 * transaction. */
static struct bytes prefixes_of(struct bytes guard)
{
    struct pb_reader r = pb_reader_of(guard);
    struct bytes rest = guard;
    struct pb_field f;

    while (pb_next(&r, &f) > 0 && f.number == GUARD_LEASE) {
        rest = (struct bytes){r.p, (size_t)(r.end - r.p)};
    }
    return rest;
}

static bool is_permitted(const struct kvstore *store, const struct map *leases,
                         struct bytes guard)
{
    struct bytes prefixes = prefixes_of(guard);
    struct key_test test = {KEY_TEST_GUARD, prefixes, has_prefix, &prefixes};
    struct pb_reader r = pb_reader_of(guard);
    struct pb_field f;

    while (pb_next(&r, &f) > 0 && f.number == GUARD_LEASE) {
        int64_t id = (int64_t)f.value;
        struct pending *p = map_find(leases, bytes_of_id(&id));

        if (!kvstore_test_lease_keys(store, id, &test) ||
            (p != NULL && !permits_pending(p, prefixes))) {
            return false;
        }
    }
    return true;
}

void lease_guard_check(struct kv_machine *m, struct raft_entry **entries,
                       size_t n)
{
    bool has_scanned = false;
    struct command c;
    struct map leases; /* maps a lease id to its struct pending */
    int rc = 0;

    map_init(&leases, lease_of_pending, m->chance);
    for (size_t i = 0; i < n; i++) {
        if (!decode_command(entries[i], &c)) {
            continue;
        }
        if (c.guard.len > 0 && !has_scanned) {
            has_scanned = true;
            rc = raftnode_scan_unapplied(m->rn, &leases, add_entries);
        }
        if (c.guard.len > 0 &&
            (rc < 0 || !is_permitted(m->store, &leases, c.guard))) {
            raft_entry_unref(entries[i]);
            entries[i] = command_entry(
                &(struct command){.id = c.id, .kind = COMMAND_REVOKE});
        } else {
            add_command(&leases, &c);
        }
        command_release(&c);
    }
    release_pending(&leases);
}

void machine_guard_leases(struct raftnode *rn)
{
    machine_of(rn)->guards_leases = true;
}
