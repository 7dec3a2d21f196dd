/* Applies commands: log entries such as transactions, lease grants and
 * compactions. Commands require feature level 3 (proto/cluster_identity.h). The
 * one command that switches to this level is applied by src/node instead.
 *
 * We evaluate a transaction's conditions when its entry is applied, not when it
 * is proposed. Only the node that received the request builds the response.
 *
 * A command that touches many keys is spread over several turns of the event
 * loop. It only counts as applied once it has finished.
 *
 * Counterpart: etcd server/etcdserver/apply. */

#include "proto/command.h"
#include "src/base/bounds.h"
#include "src/kv/users.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"

/* --- inspecting the payloads of log entries --- */

/* Return whether this is a valid command for a client to send. The other
 * commands are internal to the cluster. */
static bool is_of_client(const struct command *c)
{
    switch (c->kind) {
    case COMMAND_TXN:
        return txn_check(&c->txn, TXN_OPS_LIMIT) == 0;
    case COMMAND_GRANT:
        return true;
    case COMMAND_REVOKE:
        return c->revoke.term == 0 && c->revoke.n_times == 0;
    case COMMAND_COMPACTION:
    case COMMAND_AUTH:
    case COMMAND_ALARM:
    case COMMAND_PART:
        return true;
    case COMMAND_LEVEL:
    case COMMAND_RESTORED:
    case COMMAND_MAX_DATA:
    case COMMAND_NONE:
        return false;
    }
    UNREACHABLE();
}

bool commands_can_apply(const struct kv_machine *m, const struct raft_entry *e)
{
    struct command c;
    bool ok;

    if (!raftnode_may_log_commands(m->rn) ||
        command_decode(raft_entry_data(e), &c) < 0) {
        return false;
    }
    ok = is_of_client(&c);
    command_release(&c);
    return ok;
}

/* --- applying commands --- */

void commands_begin(void *machine, bool is_new)
{
    struct kv_machine *m = machine;

    if (!kvstore_has_revisions(m->store)) {
        kvstore_begin_revisions(m->store);
        if (kvstore_len(m->store) == 0) {
            steps_begin(m, POINT_OF_NOTHING);
        }
    }
    if (!is_new) {
        log_change(m->rn,
                   "--level 3 is now in use: conditions, deletion, lists, "
                   "watches and expiry are available, and etcd's example "
                   "program cannot read the log");
    }
}

/* Revoke the leases that the command lists, and store the remaining times that
 * it carries for other leases. Returns 1 if there is more to do.
 *
 * We ignore the command if it was proposed in an earlier term, because the new
 * leader has restarted the countdowns. */
static int update_leases(struct kv_machine *m, const struct raft_entry *e,
                         size_t *items)
{
    struct running_command *r = &m->running;

    if (r->c.revoke.term != 0 && r->c.revoke.term != e->term) {
        return 0;
    }
    for (; r->n_revoked < r->c.revoke.n; r->n_revoked++) {
        if (*items == 0) {
            return 1;
        }
        if (r->revocation == nullptr) {
            r->revocation =
                kv_revocation_begin(m->store, r->c.revoke.ids[r->n_revoked]);
        }
        r->rc = kv_revocation_go_on(r->revocation, items);
        if (r->rc > 0) {
            return 1;
        }
        kv_revocation_free(r->revocation);
        r->revocation = nullptr;
        /* Count the lease itself as an item, because it may have no keys. */
        *items -= min_size(*items, 1);
    }
    lessor_applied(m, &r->c);
    lease_checkpoints_applied(m, &r->c);
    *items -= min_size(*items, r->c.revoke.n_times / 2);
    return r->rc;
}

/* Carry out a COMMAND_REVOKE, or its next part. Returns 1 if there is more to
 * do. */
static int apply_revocation(struct kv_machine *m, const struct raft_entry *e,
                            size_t *items)
{
    const struct command *c = &m->running.c;

    if (c->revoke.epoch != 0) {
        epochs_begin(m, e, c->revoke.epoch);
    }
    switch (command_revoke_purpose(c)) {
    case REVOKE_LEASES:
    case REVOKE_LEASE_TIMES:
    case REVOKE_PROMISE:
        return update_leases(m, e, items);
    case REVOKE_DENIAL:
        return ERR_PERMISSION_DENIED;
    case REVOKE_SEED:
        /* The network can duplicate a proposal. We mix in the log index, so
         * that each duplicate leads to a different checksum. */
        steps_add(m, (c->revoke.seed + 2 * e->index) | 1,
                  m->times.origins.term == e->term);
        return 0;
    case REVOKE_PARENT:
        parent_adopt(m, c->revoke.parent);
        return 0;
    case REVOKE_EPOCH:
        return 0; /* already handled above */
    case REVOKE_CLOCK_STEP:
        return 0; /* begin_command has already recorded the time */
    }
    UNREACHABLE();
}

/* Run the transaction, or its next part. Returns 1 if there is more to do. */
static int run_txn(struct kv_machine *m, size_t *items)
{
    struct running_command *r = &m->running;

    if (r->txn == nullptr) {
        compactor_note_txn(m, &r->c.txn);
        r->apply_memory = kvstore_apply_memory(m->store, &r->c.txn, 0).bytes;
        r->txn = kv_txn_begin(m->store, &r->c.txn,
                              r->is_awaited ? &r->result : nullptr);
    }
    return apply_memory_run_txn(m, items);
}

/* Compact the history. If a client asked for this (c->id is set), we also stop
 * accepting watches from compacted revisions, as etcd does. */
static int apply_compaction(struct kv_machine *m, const struct command *c)
{
    int rc;

    steps_count(m);
    rc = kvstore_compact(m->store, c->compact_to);
    if (rc == 0 && c->id != 0) {
        kvstore_forget_deletions(m->store);
    }
    return rc;
}

/* Check that the client is still allowed to run the command. We only do this in
 * the command's first turn. Internal commands (id 0) need no check, and changes
 * to users get most of their checks from kvstore_change_users. */
static int check_auth(struct kv_machine *m)
{
    struct running_command *r = &m->running;

    if (r->is_checked) {
        return 0;
    }
    r->is_checked = true;
    int rc = token_key_check(m, r->c.token);

    if (rc < 0 || r->c.id == 0 || r->c.kind == COMMAND_AUTH) {
        return rc;
    }
    rc = kvstore_check_auth(m->store, r->c.auth_revision);
    if (rc < 0) {
        return rc;
    }
    return kvstore_check_leases(m->store, &r->c);
}

/* Carry out the command, or its next part. Returns 1 if there is more to do. */
static int carry_out(struct kv_machine *m, const struct raft_entry *e,
                     size_t *items)
{
    const struct command *c = &m->running.c;
    int rc = check_auth(m);

    if (rc < 0) {
        return rc;
    }
    switch (c->kind) {
    case COMMAND_TXN:
        return run_txn(m, items);
    case COMMAND_PART:
        return staged_txn_apply(m, items);
    case COMMAND_GRANT:
        return kvstore_grant(m->store, c->grant.id, c->grant.ttl);
    case COMMAND_REVOKE:
        return apply_revocation(m, e, items);
    case COMMAND_COMPACTION:
        return apply_compaction(m, c);
    case COMMAND_RESTORED:
        restored_applied(m, c->goes_on_at);
        return 0;
    case COMMAND_MAX_DATA:
        quota_applied(m, c->max_data);
        return 0;
    case COMMAND_AUTH:
        return user_changes_apply(m, c, items);
    case COMMAND_ALARM:
        return alarms_applied(m, c);
    case COMMAND_LEVEL:
    case COMMAND_NONE:
        break;
    }
    UNREACHABLE();
}

void commands_release(struct kv_machine *m)
{
    struct running_command *r = &m->running;

    kv_txn_free(r->txn);
    joined_txn_release(&r->joined);
    kv_revocation_free(r->revocation);
    txn_result_release(&r->result);
    if (r->is_running) {
        command_release(&r->c);
    }
    *r = (struct running_command){.is_running = false};
}

/* Decode the command in `e` and make it the running command. If it cannot be
 * decoded, we stop the node and return false. */
static bool begin_command(struct kv_machine *m, const struct raft_entry *e)
{
    struct running_command *r = &m->running;

    if (command_decode(raft_entry_data(e), &r->c) < 0) {
        raftnode_fail(m->rn, RAFTNODE_FAILED,
                      "entry %" PRIu64 " cannot be decoded", e->index);
        return false;
    }
    r->is_running = true;
    r->revision = kvstore_revision(m->store);
    if (r->c.second != 0) {
        revision_times_set_time(&m->times.origins, r->c.second, e->term,
                                r->revision);
    }
    r->is_awaited = raftnode_find_request(m->rn, r->c.id, e->term) != nullptr;
    return true;
}

/* Record the time and the author for any revisions that the command has created
 * since the last call. */
static void note_origin(struct kv_machine *m, const struct raft_entry *e)
{
    struct running_command *r = &m->running;
    /* A revocation without a term comes from a client, which has deleted the
     * keys on purpose, for example to free a lock. */
    bool ends_lease = r->c.kind == COMMAND_REVOKE;

    times_applied(m, e->term, r->revision,
                  &(struct revision_origin){
                      .author = r->c.author,
                      .is_expiry = ends_lease && r->c.revoke.term != 0,
                      .is_revocation = ends_lease && r->c.revoke.term == 0,
                  });
    r->has_changed_keys |= r->revision != kvstore_revision(m->store);
    r->revision = kvstore_revision(m->store);
}

/* Return whether the finished command counts as a write by a client. `rc` is
 * its result. */
static bool was_write(const struct running_command *r, int rc)
{
    if (r->c.kind == COMMAND_AUTH) {
        /* Changing users creates no revision. */
        return rc == 0 && epochs_may_be_write(&r->c);
    }
    return r->has_changed_keys && epochs_may_be_write(&r->c);
}

/* Answer the client, if it is waiting on this node, and free the command. */
static void end_command(struct kv_machine *m, const struct raft_entry *e,
                        int rc)
{
    struct running_command *r = &m->running;
    struct request *req = r->is_awaited
                              ? raftnode_take_request(m->rn, r->c.id, e->term)
                              : nullptr;

    if (req != nullptr) {
        kv_request_of(req)->revision = kvstore_revision(m->store);
        kv_request_of(req)->result = &r->result;
        raftnode_finish(m->rn, req, rc);
    }
    commands_release(m);
}

bool commands_apply(struct kv_machine *m, const struct raft_entry *e,
                    size_t *items)
{
    int rc;

    if (!m->running.is_running && !begin_command(m, e)) {
        return false;
    }
    rc = carry_out(m, e, items);
    note_origin(m, e);
    if (rc > 0) {
        return true;
    }
    if (was_write(&m->running, rc)) {
        epochs_count_write(m, e);
    }
    end_command(m, e, rc);
    return false;
}
