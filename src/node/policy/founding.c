/* Keeps a node from founding a second cluster by mistake. founding.h explains
 * the rules. */

#include "src/node/policy/founding.h"

#include "proto/hello.h"
#include "proto/init.h"
#include "src/node/services.h"
#include "src/node/state.h"
#include "src/raft/quorum.h"

/* If a member does not respond, we wait this many election timeouts before we
 * found the cluster without it. It may be restarting and need time to read its
 * data. If we need a permission, the wait begins when we get it. */
#define WAIT_TIMEOUTS 30

/* We first log why we are waiting after FIRST_LOG_TIMEOUTS election timeouts,
 * and then every NEXT_LOG_TIMEOUTS. */
#define FIRST_LOG_TIMEOUTS 10
#define NEXT_LOG_TIMEOUTS  60

/* Each founder writes the first log entries by itself, with this term. The
 * first leader has a higher term. */
#define FOUNDING_TERM 1

/* --- before the first leader --- */

/* Return whether this node is founding a cluster that has had no election. */
static bool is_founding(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);

    /* At level 1 we make no checks, just like etcd's Go example. */
    if (rn->cfg.level < CLUSTER_LEVEL_IDENTITY) {
        return false;
    }
    /* A node with a snapshot has data, for example from a backup. */
    if (memory_storage_first_index(&rn->log) > 1) {
        return false;
    }
    return now.hard.term == FOUNDING_TERM && now.soft.lead == RAFT_NONE;
}

static bool has_older_cluster(const struct raftnode *rn, uint64_t id)
{
    return id_set_contains(&rn->founding.of_older_cluster, id);
}

static bool has_found_older_cluster(const struct raftnode *rn)
{
    return rn->founding.of_older_cluster.n > 0;
}

static bool is_founder_connected(const struct raftnode *rn, uint64_t id)
{
    struct hello hello;

    return rn->peers.hello(rn->peers.ctx, id, &hello);
}

/* A member of an older cluster refuses our connections. So if such a member is
 * connected now, the operator must have fixed its directory or its URL, and we
 * stop waiting for it. */
static void forget_corrected_founders(struct raftnode *rn)
{
    const struct id_list *founders = &rn->conf_state.voters;

    for (size_t i = 0; i < founders->n; i++) {
        uint64_t id = founders->ids[i];

        if (has_older_cluster(rn, id) && is_founder_connected(rn, id)) {
            (void)id_set_remove(&rn->founding.of_older_cluster, id);
        }
    }
}

/* --- the permission --- */

/* Return whether we have no leader, and only the entries that we wrote as a
 * founder. Unlike is_founding, this stays true during the first election, whose
 * votes need the permission, too. */
static bool is_empty_founder(const struct raftnode *rn)
{
    return core_state(rn).soft.lead == RAFT_NONE && !rn->cfg.join &&
           memory_storage_first_index(&rn->log) == 1 &&
           raftnode_last_entry(rn).term == FOUNDING_TERM;
}

bool raftnode_awaits_founding(const struct raftnode *rn)
{
    return rn->cfg.awaits_init && is_empty_founder(rn);
}

bool founding_may_be_new(const struct raftnode *rn)
{
    if (is_empty_founder(rn)) {
        return !has_found_older_cluster(rn);
    }
    return rn->now < rn->founding.permitted_until;
}

bool founding_has_permission(const struct raftnode *rn)
{
    return rn->now < rn->founding.permitted_until && is_empty_founder(rn);
}

void founding_permit(struct raftnode *rn)
{
    struct founding *f = &rn->founding;

    ASSERT(founding_may_be_new(rn));
    if (rn->now >= f->permitted_until) {
        log_info(rn->lg, "an operator permits a new cluster");
    }
    f->permitted_until = rn->now + init_permission_ticks(rn->cfg.election_ticks,
                                                         rn->cfg.tick_ms);
}

bool founding_lacks_permission(const struct raftnode *rn)
{
    const struct id_list *founders = &rn->conf_state.voters;

    if (!raftnode_awaits_founding(rn) || founding_has_permission(rn)) {
        return false;
    }
    for (size_t i = 0; i < founders->n; i++) {
        struct hello hello;

        if (rn->peers.hello(rn->peers.ctx, founders->ids[i], &hello) &&
            hello.init != 0) {
            return false;
        }
    }
    return true;
}

/* Return a founder that is not connected, or RAFT_NONE. We go by --cluster,
 * because we may not have applied the first entries yet. */
static uint64_t find_silent_founder(const struct raftnode *rn)
{
    for (size_t i = 0; i < rn->cfg.n_cluster; i++) {
        uint64_t id = rn->cfg.cluster[i].id;

        if (id != rn->id && !is_founder_connected(rn, id)) {
            return id;
        }
    }
    return RAFT_NONE;
}

/* Record that we are waiting for `raftexample init`. We log that at once if the
 * reason is new, except during the first election timeout, in which the other
 * founders usually connect. */
static void explain_no_permission(struct raftnode *rn)
{
    struct founding *f = &rn->founding;
    uint64_t silent = find_silent_founder(rn);
    struct errmsg old = f->reason;

    if (silent == RAFT_NONE) {
        (void)errmsg_text(&f->reason, 0, "all members are empty");
    } else {
        (void)errmsg_text(
            &f->reason, 0,
            "member %" PRI_MEMBER
            " does not respond, and the members that do are empty",
            silent);
    }
    (void)advise(&rn->cfg.advisor, SITUATION_NO_PERMISSION, 0, &f->reason);
    if (silent != RAFT_NONE && rn->now < rn->cfg.election_ticks) {
        f->log_at = 0;
        return;
    }
    if (rn->now >= f->log_at || strcmp(old.text, f->reason.text) != 0) {
        log_warn(rn->lg, "%s", f->reason.text);
        f->log_at = rn->now + NEXT_LOG_TIMEOUTS * rn->cfg.election_ticks;
    }
}

/* --- waiting for other founders --- */

/* Return the tick at which we stop waiting for founders that do not respond. */
static uint64_t end_of_wait(const struct raftnode *rn)
{
    return rn->founding.forbidden_at + WAIT_TIMEOUTS * rn->cfg.election_ticks;
}

/* Return whether the founder `id` keeps this node from campaigning. */
static bool must_wait_for(const struct raftnode *rn, uint64_t id)
{
    if (id == rn->id || is_founder_connected(rn, id)) {
        return false;
    }
    /* We wait forever for a member with an older cluster, even while it is
     * down. */
    if (has_older_cluster(rn, id)) {
        return true;
    }
    return rn->now < end_of_wait(rn);
}

/* Record why this node waits for member `id`, for clients and for the log. */
static void set_reason(struct raftnode *rn, uint64_t id)
{
    struct errmsg *reason = &rn->founding.reason;

    if (has_older_cluster(rn, id)) {
        (void)errmsg_text(
            reason, ERR_INVALID,
            "waiting, because member %" PRI_MEMBER
            " already has a cluster, and this node would create a "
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

/* Log why we are waiting for the member `id`. Once we have found an older
 * cluster, we no longer mention silent members, because that message promises
 * that the wait will end. */
static void log_reason(const struct raftnode *rn, uint64_t id)
{
    struct errmsg em = rn->founding.reason;

    if (has_older_cluster(rn, id)) {
        (void)advise(&rn->cfg.advisor, SITUATION_OLDER_MEMBER, 0, &em);
        log_warn(rn->lg, "%s", em.text);
    } else if (!has_found_older_cluster(rn)) {
        uint64_t left_ms = (end_of_wait(rn) - rn->now) * rn->cfg.tick_ms;

        log_info(rn->lg,
                 "%s. Without a response, a new cluster is created after "
                 "%" PRIu64 " s",
                 em.text, left_ms / 1000);
    }
}

static bool is_time_to_log(const struct raftnode *rn)
{
    if (rn->founding.log_at == 0) {
        return rn->now >= FIRST_LOG_TIMEOUTS * rn->cfg.election_ticks;
    }
    return rn->now >= rn->founding.log_at;
}

static bool must_wait_for_any(const struct raftnode *rn)
{
    const struct id_list *founders = &rn->conf_state.voters;

    for (size_t i = 0; i < founders->n; i++) {
        if (must_wait_for(rn, founders->ids[i])) {
            return true;
        }
    }
    return false;
}

/* Update the reason for waiting that we give to clients. From time to time,
 * also log every member that we are waiting for. */
static void explain_waiting(struct raftnode *rn)
{
    const struct id_list *founders = &rn->conf_state.voters;
    bool logs = is_time_to_log(rn);

    for (size_t i = 0; i < founders->n; i++) {
        uint64_t id = founders->ids[i];

        if (!must_wait_for(rn, id)) {
            continue;
        }
        set_reason(rn, id);
        if (logs) {
            log_reason(rn, id);
        }
    }
    if (logs) {
        rn->founding.log_at =
            rn->now + NEXT_LOG_TIMEOUTS * rn->cfg.election_ticks;
    }
}

bool founding_waits(struct raftnode *rn)
{
    bool lacks_permission = founding_lacks_permission(rn);

    if (!lacks_permission && !is_founding(rn)) {
        return false;
    }
    forget_corrected_founders(rn);
    if (lacks_permission) {
        rn->founding.forbidden_at = rn->now;
    }
    if (lacks_permission && !has_found_older_cluster(rn)) {
        explain_no_permission(rn);
        return true;
    }
    if (!must_wait_for_any(rn)) {
        rn->founding.reason.text[0] = '\0';
        return lacks_permission;
    }
    explain_waiting(rn);
    return true;
}

bool founding_refuses(const struct raftnode *rn, const struct raft_message *m)
{
    if (m->type != RAFT_MSG_PRE_VOTE && m->type != RAFT_MSG_VOTE) {
        return false;
    }
    if (has_found_older_cluster(rn) && is_founding(rn)) {
        return true;
    }
    /* If the candidate has entries from a leader, the cluster was founded
     * before we started, and our vote needs no permission. */
    return m->log_term <= FOUNDING_TERM && founding_lacks_permission(rn);
}

/* --- stopping a node that should not have founded a cluster --- */

static bool log_ends_with_founding_entry(struct raftnode *rn)
{
    struct raft_storage *log = &rn->log.base;
    uint64_t term;
    int rc = log->ops->term(log, memory_storage_last_index(&rn->log), &term);

    return rc == 0 && term == FOUNDING_TERM;
}

bool founding_made_second_cluster(struct raftnode *rn)
{
    /* If we have already acknowledged a leader's entries, we belong to that
     * leader's cluster, so founding it was no mistake. */
    return !rn->founding.is_counted_on && log_ends_with_founding_entry(rn);
}

void founding_fail(struct raftnode *rn)
{
    if (core_state(rn).hard.vote != RAFT_NONE) {
        raftnode_fail_with_advice(
            rn, SITUATION_SECOND_CLUSTER_VOTED,
            "the cluster is already running, but this node created a new one, "
            "and has voted in it");
        return;
    }
    raftnode_fail_with_advice(
        rn, SITUATION_SECOND_CLUSTER,
        "the cluster is already running, but this node created a new one");
}

/* Return whether a majority of the founders is left if we exclude those that
 * belong to an older cluster. */
static bool are_new_founders_a_majority(const struct raftnode *rn)
{
    const struct id_list *founders = &rn->conf_state.voters;
    size_t n_new = 0;

    for (size_t i = 0; i < founders->n; i++) {
        if (!has_older_cluster(rn, founders->ids[i])) {
            n_new++;
        }
    }
    return n_new > founders->n / 2;
}

void raftnode_report_older_cluster(struct raftnode *rn, uint64_t told_by)
{
    bool is_founder = id_list_contains(&rn->conf_state.voters, told_by);

    if (rn->condition != RAFTNODE_RUNNING || !is_founder) {
        return;
    }
    if (id_set_add(&rn->founding.of_older_cluster, told_by)) {
        rn->founding.log_at = rn->now; /* log the new reason at the next tick */
    }
    if (!are_new_founders_a_majority(rn) && founding_made_second_cluster(rn)) {
        founding_fail(rn);
    }
}

/* --- founders with different lists of members --- */

void founding_fail_lists(struct raftnode *rn)
{
    raftnode_fail_with_advice(rn, SITUATION_FOUNDERS_DIFFER,
                              "this node and its leader created the cluster "
                              "with different lists of members");
}

void founding_begin_level(struct raftnode *rn, const struct raft_entry *e)
{
    uint64_t level = command_level(raft_entry_data(e));
    bool is_new = e->term == FOUNDING_TERM;

    if (level != CLUSTER_LEVEL_COMMANDS) {
        raftnode_fail(rn, RAFTNODE_FAILED,
                      "entry %" PRIu64 " begins feature level %" PRIu64
                      " of the cluster, which this release does not support: "
                      "start a newer release",
                      e->index, level);
        return;
    }
    if (rn->membership.identity.level >= level) {
        if (is_new) {
            founding_fail_lists(rn);
        }
        return; /* two successive leaders both proposed the level */
    }
    rn->membership.identity.level = level;
    /* Take a snapshot, so that our newest one has the format of level 3. In a
     * new cluster, we leave that to identity_apply. */
    rn->take.is_wanted |= !is_new;
    rn->machine.begin_level_3(rn->machine.ctx, is_new);
}
