/* Refuses to start if --cluster lists several members, but our data comes from
 * a cluster that only ever had one member. We would otherwise run as a separate
 * cluster, and our clients would not notice.
 *
 * Other differences between --cluster and the data are normal, because members
 * get added and removed, and a survivor may have continued without the others.
 * peer_addresses.c handles members that have moved. */

#include "src/node/members/state.h"

bool directory_is_of_one(const struct raftnode_recovered *found, uint64_t id)
{
    bool has_id = false;

    if (found->snapshot != nullptr) {
        const struct conf_state *cs = &found->snapshot->conf_state;

        if (cs->voters.n != 1 || cs->voters.ids[0] != id ||
            cs->learners.n + cs->voters_outgoing.n > 0) {
            return false;
        }
        has_id = true;
    }

    for (size_t i = 0; i < found->entries.len; i++) {
        const struct raft_entry *e = found->entries.items[i];
        struct conf_change cc;

        if (e->type == RAFT_ENTRY_NORMAL) {
            continue;
        }
        if (e->type != RAFT_ENTRY_CONF_CHANGE ||
            conf_change_decode(raft_entry_data(e), &cc) < 0 ||
            cc.node_id != id) {
            return false;
        }
        has_id = has_id || change_adds_member(&cc);
    }
    return has_id;
}

int cluster_flag_check(const struct raftnode_config *cfg,
                       const struct raftnode_recovered *found,
                       struct errmsg *em)
{
    const struct raft_snapshot *snap = found->snapshot;
    struct errmsg warning;

    if (cfg->level < CLUSTER_LEVEL_IDENTITY || found->is_new || cfg->join ||
        cfg->n_cluster <= 1 || !directory_is_of_one(found, cfg->id)) {
        return 0;
    }
    if (snap == nullptr || snap->always_one) {
        int rc = errmsg_text(em, ERR_INVALID,
                             "the data of node %" PRIu64
                             " is of a cluster with one member, but this node "
                             "was started with a list of %zu members",
                             cfg->id, cfg->n_cluster);

        return advise(&cfg->advisor, SITUATION_DATA_OF_ONE_MEMBER, rc, em);
    }
    (void)errmsg_text(&warning, 0,
                      "this node is the only member of its cluster, but was "
                      "started with a list of %zu members",
                      cfg->n_cluster);
    (void)advise(&cfg->advisor, SITUATION_MEMBERS_NOT_ADDED, 0, &warning);
    log_warn(cfg->lg, "%s", warning.text);
    return 0;
}
