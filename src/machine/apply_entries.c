/* Applies log entries to the store. An entry is either a plain PUT, in the
 * format that all releases understand (src/kv/gob.h), or a command
 * (apply_commands.c). Commands require feature level 3
 * (proto/cluster_identity.h).
 *
 * While authentication is on, PUTs are sent as commands too, because only a
 * command can record when the client's rights were checked.
 *
 * Counterpart: etcd contrib/raftexample kvstore.go, readCommits. */

#include "src/kv/gob.h"
#include "src/kv/users.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"

bool entries_can_apply(void *machine, const struct raft_entry *e)
{
    struct kv_command put;

    if (command_is_one(raft_entry_data(e))) {
        return commands_can_apply(machine, e);
    }
    return gob_decode(raft_entry_data(e), &put) == 0;
}

static void drop_entry(void *owner)
{
    raft_entry_unref(owner);
}

/* Set the key and return the new revision. If the value is large, the store
 * keeps a reference to the log entry instead of copying the value. */
static uint64_t set_key_of_entry(struct kv_machine *m, struct raft_entry *e,
                                 const struct kv_command *put)
{
    if (put->value.len >= max_u64(KV_APART_MIN, e->len / 2)) {
        return kvstore_take(m->store, put->key, put->value, raft_entry_ref(e),
                            drop_entry);
    }
    return kvstore_set(m->store, put->key, put->value);
}

static void apply_put(struct kv_machine *m, struct raft_entry *e)
{
    struct request *req;
    struct kv_command put;
    uint64_t before = kvstore_revision(m->store);
    uint64_t revision = 0;
    int rc;

    if (gob_decode(raft_entry_data(e), &put) < 0) {
        raftnode_fail(m->rn, RAFTNODE_FAILED,
                      "entry %" PRIu64 " cannot be decoded", e->index);
        return;
    }
    /* A plain PUT does not show whether the client's rights were checked, so we
     * refuse it while authentication is on. */
    rc = kvstore_check_auth(m->store, 0);
    if (rc == 0) {
        rc = kvstore_check_put(m->store, put.key, put.value,
                               kvstore_max_data(m->store));
    }
    if (rc == 0) {
        revision = set_key_of_entry(m, e, &put);
        epochs_count_write(m, e);
    }
    times_applied(m, e->term, before,
                  &(struct revision_origin){.second = (int64_t)put.second});
    req = raftnode_take_request(m->rn, put.id, e->term);
    if (req != nullptr) {
        kv_request_of(req)->revision = revision;
        raftnode_finish(m->rn, req, rc);
    }
}

bool entries_apply(void *machine, struct raft_entry *e, size_t *items)
{
    if (command_is_one(raft_entry_data(e))) {
        return commands_apply(machine, e, items);
    }
    apply_put(machine, e);
    return false;
}
