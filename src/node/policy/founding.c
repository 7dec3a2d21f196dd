/* Detecting nodes that found a cluster by mistake. founding.h has the
 * contract. */

#include "src/node/policy/founding.h"

#include "proto/hello.h"
#include "src/node/state.h"
#include "src/raft/quorum.h"

/* Number of election timeouts for which a node waits for members that do not
 * respond, before it founds a cluster without them. A member that restarts may
 * need this time to read its data. */
#define PATIENCE 30

/* Log the reason for waiting after FIRST election timeouts, and again after
 * each REMINDER election timeouts. */
#define FIRST    10
#define REMINDER 60

/* --- before the first leader --- */

/* Return whether the cluster that this node founds has no leader yet. The first
 * leader has term 2. A node with a snapshot was restored from a backup, and has
 * data. */
static bool is_unled(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);

    return now.hard.term == 1 && now.soft.lead == RAFT_NONE &&
           memory_storage_first_index(&rn->log) == 1 &&
           rn->cfg.level >= CLUSTER_LEVEL_IDENTITY;
}

/* Keep the reason for waiting for member `id`, for clients and for the log. */
static void set_reason(struct raftnode *rn, uint64_t id)
{
    struct errmsg *reason = &rn->founding.reason;

    if (id_set_contains(&rn->founding.of_older_cluster, id)) {
        (void)errmsg_text(reason, ERR_INVALID,
                          "waiting, because member %" PRI_MEMBER
                          " already has a cluster, and this node would found a "
                          "second one without its data",
                          id);
    } else if (raftnode_listed_url(rn, id) == NULL) {
        (void)errmsg_text(reason, ERR_INVALID,
                          "waiting for member %" PRI_MEMBER
                          ", which was only in the list of members of the "
                          "first start: use that list, or an empty directory "
                          "for a new member",
                          id);
    } else {
        (void)errmsg_text(reason, ERR_INVALID,
                          "waiting for member %" PRI_MEMBER
                          ", which does not respond, and may have data",
                          id);
    }
}

static void log_reason(const struct raftnode *rn, uint64_t id)
{
    struct errmsg em = rn->founding.reason;

    if (id_set_contains(&rn->founding.of_older_cluster, id)) {
        (void)advise(&rn->cfg.advisor, SITUATION_OLDER_MEMBER, 0, &em);
        log_warn(rn->lg, "%s", em.text);
    } else if (rn->founding.of_older_cluster.n == 0) {
        log_info(rn->lg,
                 "%s. Without a response, a new cluster is founded after "
                 "%" PRIu64 " s",
                 em.text,
                 (PATIENCE - FIRST) * rn->cfg.election_ticks * rn->cfg.tick_ms /
                     1000);
    }
}

/* Return whether this node must wait for the founding member `id`. */
static bool waits_for(struct raftnode *rn, uint64_t id)
{
    bool is_patient = rn->now < PATIENCE * rn->cfg.election_ticks;
    struct hello h;

    if (id == rn->id) {
        return false;
    }
    if (rn->peers.hello(rn->peers.ctx, id, &h)) {
        /* The member never had data of an older cluster, or has lost it. */
        (void)id_set_remove(&rn->founding.of_older_cluster, id);
        return false;
    }
    return is_patient || id_set_contains(&rn->founding.of_older_cluster, id);
}

bool founding_waits(struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;
    struct founding *f = &rn->founding;
    bool logs = rn->now >=
                (f->log_at != 0 ? f->log_at : FIRST * rn->cfg.election_ticks);
    bool waits = false;

    if (!is_unled(rn)) {
        return false;
    }
    for (size_t i = 0; i < voters->n; i++) {
        if (waits_for(rn, voters->ids[i])) {
            waits = true;
            set_reason(rn, voters->ids[i]);
            if (logs) {
                log_reason(rn, voters->ids[i]);
            }
        }
    }
    if (waits && logs) {
        f->log_at = rn->now + REMINDER * rn->cfg.election_ticks;
    }
    return waits;
}

bool founding_refuses(const struct raftnode *rn, const struct raft_message *m)
{
    return (m->type == RAFT_MSG_PRE_VOTE || m->type == RAFT_MSG_VOTE) &&
           rn->founding.of_older_cluster.n > 0 && is_unled(rn);
}

/* --- after the cluster was founded --- */

/* Only the first entries of a new cluster have term 1. A node that has
 * acknowledged entries of a leader belongs to the cluster of that leader. */
bool founding_made_second_cluster(struct raftnode *rn)
{
    struct raft_storage *log = &rn->log.base;
    uint64_t term;

    return !rn->founding.is_counted_on &&
           log->ops->term(log, memory_storage_last_index(&rn->log), &term) ==
               0 &&
           term == 1;
}

void founding_fail(struct raftnode *rn)
{
    if (core_state(rn).hard.vote != RAFT_NONE) {
        raftnode_fail_with_advice(
            rn, SITUATION_SECOND_CLUSTER_VOTED,
            "the cluster is already running, but this node founded a new one, "
            "and has voted in it");
        return;
    }
    raftnode_fail_with_advice(
        rn, SITUATION_SECOND_CLUSTER,
        "the cluster is already running, but this node founded a new one");
}

void raftnode_report_older_cluster(struct raftnode *rn, uint64_t told_by)
{
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n_older = 0;

    if (rn->condition != RAFTNODE_RUNNING ||
        !id_list_contains(voters, told_by)) {
        return;
    }
    if (id_set_add(&rn->founding.of_older_cluster, told_by)) {
        rn->founding.log_at = rn->now;
    }
    for (size_t i = 0; i < voters->n; i++) {
        n_older +=
            id_set_contains(&rn->founding.of_older_cluster, voters->ids[i]);
    }
    if (2 * (voters->n - n_older) <= voters->n &&
        founding_made_second_cluster(rn)) {
        founding_fail(rn);
    }
}

void founding_fail_lists(struct raftnode *rn)
{
    raftnode_fail_with_advice(rn, SITUATION_FOUNDERS_DIFFER,
                              "this node and its leader founded the cluster "
                              "with different lists of members");
}

void founding_begin_level(struct raftnode *rn, const struct raft_entry *e)
{
    uint64_t level = command_level(raft_entry_data(e));
    bool is_new = e->term == 1;

    if (level != CLUSTER_LEVEL_COMMANDS) {
        raftnode_fail(rn, RAFTNODE_FAILED,
                      "entry %" PRIu64 " begins level %" PRIu64
                      " of the cluster, which this release does not support: "
                      "start a newer release",
                      e->index, level);
        return;
    }
    if (rn->membership.identity.level >= level) {
        if (is_new) {
            founding_fail_lists(rn);
        }
        return; /* two leaders have proposed the level */
    }
    rn->membership.identity.level = level;
    /* Take a snapshot, so that older releases refuse to start with this data.
     * If the cluster is new, identity_apply requests the first snapshot. */
    rn->take.is_wanted |= !is_new;
    rn->machine.begin_level_3(rn->machine.ctx, is_new);
}
