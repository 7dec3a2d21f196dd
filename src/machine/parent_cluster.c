/* Replicates the cluster's parent (see parent_cluster.h). It travels in
 * snapshots, and in a COMMAND_REVOKE with no leases.
 *
 * Snapshots of releases up to 0.6 lack it, so a member that has started from
 * one may not have it. We therefore propose it again whenever we see that
 * another member has started or restarted.
 *
 * We encode it as the length-prefixed cluster id, followed by the revision and
 * the checksum as varints. */

#include "src/machine/parent_cluster.h"

#include "proto/peer_hello.h"
#include "src/kv/snapshot_records.h"
#include "src/machine/state.h"
#include "src/node/members/members.h"
#include "src/raft/quorum.h"

const struct cluster_parent *machine_parent(const struct raftnode *rn)
{
    const struct cluster_parent *p = &machine_of(rn)->parent.value;

    /* Data of release 0.5 may name an earlier folder of this same cluster here.
     * That is not a parent, so we ignore it. */
    if (!cluster_identity_has_id(&p->cluster) ||
        cluster_identity_same_id(&p->cluster, members_identity(rn))) {
        return nullptr;
    }
    return p;
}

void machine_offer_parent(struct raftnode *rn, const struct cluster_parent *p)
{
    if (machine_parent(rn) == nullptr) {
        machine_of(rn)->parent.value = *p;
    }
}

/* --- the parent in entries and snapshots --- */

static void encode_parent(const struct cluster_parent *p, struct buf *out)
{
    record_put_bytes(out, (struct bytes){p->cluster.id, CLUSTER_ID_SIZE});
    record_put_varint(out, p->point.revision);
    record_put_varint(out, p->point.sum);
}

void parent_adopt(struct kv_machine *m, struct bytes in)
{
    struct cluster_parent p = {};
    struct bytes id;

    if (in.len > 0 && record_take_bytes(&in, &id) &&
        id.len == CLUSTER_ID_SIZE &&
        record_take_varint(&in, &p.point.revision) &&
        record_take_varint(&in, &p.point.sum)) {
        memcpy(p.cluster.id, id.data, id.len);
        m->parent.value = p;
        m->parent.is_pending = false;
    }
}

void parent_save(const struct kv_machine *m, struct raft_snapshot *snap)
{
    struct buf b = {};

    if (machine_parent(m->rn) != nullptr) {
        encode_parent(&m->parent.value, &b);
        snap->parent_len = (uint32_t)b.len;
        snap->parent = buf_detach(&b, &(size_t){});
    }
}

/* --- proposing the parent --- */

/* Remember which process each connected member is running as. Returns true if
 * we see a process that was not there at the last call. */
static bool update_processes(struct kv_machine *m)
{
    const struct roster *roster = raftnode_roster(m->rn);
    struct id_list connected = {};
    bool has_new = false;

    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;
        struct hello h;

        if (id != raftnode_id(m->rn) && raftnode_peer_hello(m->rn, id, &h) &&
            h.process != 0) {
            has_new |= !id_set_contains(&m->parent.processes, h.process);
            (void)id_set_add(&connected, h.process);
        }
    }
    id_set_release(&m->parent.processes);
    m->parent.processes = connected;
    return has_new;
}

static bool can_propose_parent(const struct kv_machine *m)
{
    const struct raftnode *rn = m->rn;
    bool has_caught_up = raftnode_leader(rn) != RAFT_NONE &&
                         raftnode_applied(rn).term == raftnode_term(rn);

    return has_caught_up && !m->is_restored &&
           kvstore_has_revisions(m->store) && !raftnode_is_ending(rn);
}

void parent_tick(struct kv_machine *m)
{
    struct parent_keeper *k = &m->parent;

    if (machine_parent(m->rn) == nullptr || raftnode_now(m->rn) < k->retry_at ||
        !can_propose_parent(m)) {
        return;
    }
    k->is_pending |= update_processes(m);
    if (k->is_pending) {
        struct command c = {.kind = COMMAND_REVOKE};
        struct buf b = {};

        encode_parent(&k->value, &b);
        c.revoke.parent = buf_bytes(&b);
        (void)times_propose(m, &c);
        buf_release(&b);
        k->retry_at = raftnode_now(m->rn) + m->cfg->election_ticks;
    }
}
