/* Keeps a node from founding a second cluster by mistake. bootstrap.h explains
 * the rules. */

#include "src/node/policy/bootstrap.h"

#include "proto/peer_hello.h"
#include "src/base/buf.h"
#include "src/node/machine_services.h"
#include "src/node/state.h"
#include "src/raft/quorum.h"

/* A founder that is missing for OVERDUE_TIMEOUTS election timeouts causes a
 * warning, which we repeat every NEXT_LOG_TIMEOUTS. */
#define OVERDUE_TIMEOUTS  10
#define NEXT_LOG_TIMEOUTS 60

/* `raftexample init --force` takes effect after this many election timeouts. A
 * member with data may have just started, and needs time to answer. */
#define FORCE_TIMEOUTS 2

/* Each founder writes the first log entries by itself, with this term. The
 * first leader has a higher term. */
#define FOUNDING_TERM 1

/* --- before the first leader --- */

/* Return whether we have no leader, and only the entries that we wrote as a
 * founder. This stays true during the first election. A node with a snapshot
 * has data, for example from a backup. */
static bool has_only_founding_log(const struct raftnode *rn)
{
    return core_state(rn).soft.lead == RAFT_NONE &&
           memory_storage_first_index(&rn->log) == 1 &&
           raftnode_last_entry(rn).term == FOUNDING_TERM;
}

static bool is_empty_founder(const struct raftnode *rn)
{
    return !rn->cfg.join && has_only_founding_log(rn);
}

/* Return whether we have to look at the other founders. At level 1 we do not,
 * just like etcd's Go example. */
static bool is_founding(const struct raftnode *rn)
{
    return rn->cfg.level >= CLUSTER_LEVEL_IDENTITY && has_only_founding_log(rn);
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
    struct id_list *older = &rn->founding.of_older_cluster;

    for (size_t i = older->n; i-- > 0;) {
        if (is_founder_connected(rn, older->ids[i])) {
            (void)id_set_remove(older, older->ids[i]);
        }
    }
}

/* --- the permission --- */

bool raftnode_awaits_bootstrap(const struct raftnode *rn)
{
    return (rn->cfg.awaits_init || rn->founding.has_warned) &&
           is_empty_founder(rn);
}

bool bootstrap_may_be_new(const struct raftnode *rn)
{
    if (is_empty_founder(rn)) {
        return !has_found_older_cluster(rn);
    }
    return rn->now < rn->founding.permitted_until;
}

enum init_permission bootstrap_permission(const struct raftnode *rn)
{
    const struct bootstrap *f = &rn->founding;

    if (rn->now >= f->permitted_until || !is_empty_founder(rn) ||
        has_found_older_cluster(rn)) {
        return INIT_NONE;
    }
    return f->forced_from <= rn->now && rn->now < f->forced_until ? INIT_FORCED
                                                                  : INIT_PLAIN;
}

void bootstrap_permit(struct raftnode *rn, enum init_permission kind)
{
    struct bootstrap *f = &rn->founding;

    ASSERT(kind != INIT_NONE);
    ASSERT(bootstrap_may_be_new(rn));
    if (rn->now >= f->permitted_until) {
        log_info(rn->lg, "an operator permits a new cluster");
    }
    f->permitted_until = rn->now + init_permission_ticks(rn->cfg.election_ticks,
                                                         rn->cfg.tick_ms);
    if (kind != INIT_FORCED) {
        return;
    }
    if (rn->now >= f->forced_until) {
        log_info(rn->lg, "an operator permits a majority to create the "
                         "cluster, even if other members do not respond");
        f->forced_from = rn->now + FORCE_TIMEOUTS * rn->cfg.election_ticks;
    }
    f->forced_until = f->permitted_until;
}

/* Return whether we or a connected founder have at least this permission. */
static bool sees_permission(const struct raftnode *rn,
                            enum init_permission kind)
{
    const struct id_list *founders = &rn->conf_state.voters;

    for (size_t i = 0; i < founders->n; i++) {
        struct hello hello;

        if (rn->peers.hello(rn->peers.ctx, founders->ids[i], &hello) &&
            hello.init >= kind) {
            return true;
        }
    }
    return bootstrap_permission(rn) >= kind;
}

static bool lacks_permission(const struct raftnode *rn)
{
    return rn->cfg.awaits_init && is_empty_founder(rn) &&
           !sees_permission(rn, INIT_PLAIN);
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
    struct bootstrap *f = &rn->founding;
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

static bool is_founder_missing(const struct raftnode *rn, uint64_t id)
{
    return id != rn->id && !is_founder_connected(rn, id);
}

static size_t count_missing(const struct raftnode *rn)
{
    const struct id_list *founders = &rn->conf_state.voters;
    size_t n = 0;

    for (size_t i = 0; i < founders->n; i++) {
        n += is_founder_missing(rn, founders->ids[i]);
    }
    return n;
}

/* Return whether we wait for founders that may have data, or do have it. */
static bool lacks_founders(const struct raftnode *rn)
{
    if (!is_founding(rn)) {
        return false;
    }
    if (has_found_older_cluster(rn)) {
        return true;
    }
    size_t n_missing = count_missing(rn);
    bool has_majority = 2 * n_missing < rn->conf_state.voters.n;

    return n_missing > 0 && !(has_majority && sees_permission(rn, INIT_FORCED));
}

/* Return a missing founder that --cluster no longer lists, or RAFT_NONE. We
 * have no URL for it, so it would never be connected. */
static uint64_t find_unlisted_founder(const struct raftnode *rn)
{
    const struct id_list *founders = &rn->conf_state.voters;

    for (size_t i = 0; i < founders->n; i++) {
        uint64_t id = founders->ids[i];

        if (is_founder_missing(rn, id) &&
            raftnode_listed_url(rn, id) == nullptr) {
            return id;
        }
    }
    return RAFT_NONE;
}

static void name_missing(const struct raftnode *rn, struct errmsg *em)
{
    const struct id_list *founders = &rn->conf_state.voters;
    AUTO_BUF names = {};

    for (size_t i = 0; i < founders->n; i++) {
        if (is_founder_missing(rn, founders->ids[i])) {
            buf_printf(&names, "%smember %s", names.len > 0 ? " and " : "",
                       raftnode_name(rn, founders->ids[i]).text);
        }
    }
    (void)errmsg_text(em, 0,
                      "waiting for %s, which %s not respond, and may have data",
                      buf_cstr(&names), count_missing(rn) > 1 ? "do" : "does");
}

/* Say for which founders we wait, and what the operator can do. */
static void name_awaited(const struct raftnode *rn, struct errmsg *em)
{
    uint64_t unlisted = find_unlisted_founder(rn);

    if (has_found_older_cluster(rn)) {
        (void)errmsg_text(
            em, 0,
            "waiting, because member %s already has a cluster, and this node "
            "would create a second one without its data",
            raftnode_name(rn, rn->founding.of_older_cluster.ids[0]).text);
        (void)advise(&rn->cfg.advisor, SITUATION_OLDER_MEMBER, 0, em);
    } else if (unlisted != RAFT_NONE) {
        (void)errmsg_text(em, 0,
                          "waiting for member %s, which was only in the list "
                          "of members of the first start: use that list, or an "
                          "empty directory for a new member",
                          raftnode_name(rn, unlisted).text);
    } else {
        name_missing(rn, em);
        (void)advise(&rn->cfg.advisor, SITUATION_FOUNDER_MISSING, 0, em);
    }
}

/* Update the reason for waiting that we give to clients. Founders rarely start
 * at the same moment, so we only log it once the wait has lasted. */
static void explain_waiting(struct raftnode *rn)
{
    struct bootstrap *f = &rn->founding;
    bool is_overdue = has_found_older_cluster(rn) ||
                      rn->now >= OVERDUE_TIMEOUTS * rn->cfg.election_ticks;

    name_awaited(rn, &f->reason);
    if (is_overdue && (!f->has_warned || rn->now >= f->log_at)) {
        log_warn(rn->lg, "%s", f->reason.text);
        f->has_warned = true;
        f->log_at = rn->now + NEXT_LOG_TIMEOUTS * rn->cfg.election_ticks;
    }
}

bool bootstrap_is_held(const struct raftnode *rn)
{
    /* We only know the founders once we have applied the first entries. */
    if (is_founding(rn) && rn->applied < core_state(rn).hard.commit) {
        return true;
    }
    return lacks_permission(rn) || lacks_founders(rn);
}

bool bootstrap_waits(struct raftnode *rn)
{
    forget_corrected_founders(rn);
    if (lacks_permission(rn) && !has_found_older_cluster(rn)) {
        explain_no_permission(rn);
    } else if (lacks_permission(rn) || lacks_founders(rn)) {
        explain_waiting(rn);
    } else {
        rn->founding.reason.text[0] = '\0';
    }
    return bootstrap_is_held(rn);
}

bool bootstrap_refuses(const struct raftnode *rn, const struct raft_message *m)
{
    if (m->type != RAFT_MSG_PRE_VOTE && m->type != RAFT_MSG_VOTE) {
        return false;
    }
    if (has_found_older_cluster(rn) && is_founding(rn)) {
        return true;
    }
    /* If the candidate has entries from a leader, the cluster was founded
     * before we started, and our vote does not create a new one. */
    return m->log_term <= FOUNDING_TERM && bootstrap_is_held(rn);
}

/* --- stopping a node that should not have founded a cluster --- */

static bool log_ends_with_founding_entry(struct raftnode *rn)
{
    struct raft_storage *log = &rn->log.base;
    uint64_t term;
    int rc = log->ops->term(log, memory_storage_last_index(&rn->log), &term);

    return rc == 0 && term == FOUNDING_TERM;
}

bool bootstrap_made_second_cluster(struct raftnode *rn)
{
    /* If we have already acknowledged a leader's entries, we belong to that
     * leader's cluster, so founding it was no mistake. */
    return !rn->founding.is_counted_on && log_ends_with_founding_entry(rn);
}

void bootstrap_fail(struct raftnode *rn)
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
    if (!are_new_founders_a_majority(rn) && bootstrap_made_second_cluster(rn)) {
        bootstrap_fail(rn);
    }
}

/* --- founders with different lists of members --- */

void bootstrap_fail_lists(struct raftnode *rn)
{
    raftnode_fail_with_advice(rn, SITUATION_FOUNDERS_DIFFER,
                              "this node and its leader created the cluster "
                              "with different lists of members");
}

void bootstrap_begin_level(struct raftnode *rn, const struct raft_entry *e)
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
            bootstrap_fail_lists(rn);
        }
        return; /* two successive leaders both proposed the level */
    }
    rn->membership.identity.level = level;
    /* Take a snapshot, so that our newest one has the format of level 3. In a
     * new cluster, we leave that to identity_apply. */
    rn->take.is_wanted |= !is_new;
    rn->machine.begin_level_3(rn->machine.ctx, is_new);
}
