/* Moves the cluster to feature level 3 (proto/cluster_identity.h). From then
 * on, the log contains commands (src/machine/apply_commands.c), which etcd's
 * raftexample cannot read.
 *
 * New clusters begin at level 3. Every founding member starts its log with the
 * same entries: one for each member, and then one that begins level 3. If most
 * founders do not support level 3, they elect a leader that does not have this
 * last entry. That leader then removes it from the other logs.
 *
 * If the founders were given different --cluster lists, their logs start with
 * different entries. A node with the wrong list would miscount majorities, so
 * it stops as soon as it receives an entry that reveals the difference.
 *
 * A cluster that began at a lower level moves to level 3 when every member is
 * connected and supports it. If the program that founded it did not have level
 * 3, every member also needs the flag --level 3, because the change cannot be
 * undone. */

#include "proto/command.h"
#include "proto/peer_hello.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"

/* If a member keeps us from raising the level, we log that after this many
 * election timeouts. We wait because a member that has just started may only
 * need time to connect. */
#define PATIENCE 10

uint64_t members_highest_level(const struct raftnode *rn)
{
    const struct cluster_identity *c = &rn->membership.logged;

    if (!rn->cfg.level_is_default || rn->cfg.level < CLUSTER_LEVEL_COMMANDS) {
        return rn->cfg.level;
    }
    if (c->level >= CLUSTER_LEVEL_COMMANDS) {
        return CLUSTER_LEVEL_COMMANDS;
    }
    return (cluster_identity_has_id(c) ? c->origin : rn->members->origin) >=
                   CLUSTER_LEVEL_COMMANDS
               ? CLUSTER_LEVEL_COMMANDS
               : CLUSTER_LEVEL_COMMANDS - 1;
}

/* --- level of new clusters --- */

struct raft_entry *levels_founding_entry(void)
{
    return command_entry(&(struct command){.kind = COMMAND_LEVEL,
                                           .level = CLUSTER_LEVEL_COMMANDS});
}

/* Return whether the log contains nothing but the entries that a founder writes
 * by itself. They have term 1, while the first leader has at least term 2. */
static bool has_only_founding_entries(const struct raftnode_recovered *found)
{
    const struct raft_entries *log = &found->entries;

    return found->snapshot == nullptr && log->len > 0 &&
           log->items[log->len - 1]->term == 1;
}

bool levels_found(const struct raftnode *rn, struct raftnode_recovered *found)
{
    bool takes_part = members_highest_level(rn) >= CLUSTER_LEVEL_COMMANDS;
    struct raft_entries *log = &found->entries;
    const struct raft_entry *last;

    if (found->is_new && !rn->cfg.join) {
        return takes_part;
    }
    if (rn->cfg.join || !has_only_founding_entries(found)) {
        return false;
    }
    last = log->items[log->len - 1];
    if (command_level(raft_entry_data(last)) == 0) {
        return takes_part;
    }
    if (!takes_part && found->hard_state.commit < last->index) {
        raft_entries_truncate(log, log->len - 1);
    }
    return false;
}

/* --- raising the level of a running cluster --- */

static const char not_level_3[] = "does not accept level 3";

/* If the obstacle is a member that does not accept level 3, append advice for
 * the operator to `em`. */
static void advise_level(const struct raftnode *rn, const char *why,
                         struct errmsg *em)
{
    if (why == not_level_3) {
        (void)advise(&rn->cfg.advisor, SITUATION_LEVEL_3_REFUSED, 0, em);
    }
}

static const char *obstacle(bool connected, const struct hello *h,
                            uint64_t level)
{
    if (!connected) {
        return "is not connected";
    }
    if (h->takes == 0) {
        return "runs an older release or a Go program";
    }
    if (h->takes >= level) {
        return nullptr;
    }
    return level == CLUSTER_LEVEL_IDENTITY ? "accepts only level 1"
                                           : not_level_3;
}

struct announced_levels levels_summarize(const struct raftnode *rn,
                                         uint64_t level)
{
    struct announced_levels announced = {};

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        struct hello h = {};
        bool connected;
        const char *why;

        if (id == rn->id) {
            continue;
        }
        connected = rn->peers.hello(rn->peers.ctx, id, &h);
        why = obstacle(connected, &h, level);
        announced.n_others++;
        /* If several members are in the way, prefer to name a connected one,
         * because the operator has to upgrade it or change its --level. A
         * disconnected member may only need more time. */
        if (why != nullptr && (announced.member == 0 || connected)) {
            announced.member = id;
            announced.why = why;
        } else if (why == nullptr && h.cluster.level == 0) {
            announced.one_lacks_it = true;
        }
        if (cluster_identity_has_id(&h.cluster)) {
            announced.known = h.cluster;
        }
    }
    return announced;
}

void levels_log_waiting(struct raftnode *rn,
                        const struct announced_levels *announced,
                        uint64_t level)
{
    struct level_wait *w = &rn->members->level_wait;
    struct errmsg em;

    if (announced->member != w->member || announced->why != w->why) {
        *w = (struct level_wait){announced->member, announced->why, rn->now,
                                 false};
    }
    if (w->member != 0 && !w->is_logged &&
        rn->now - max_u64(w->since, rn->members->followed_at) >=
            PATIENCE * rn->cfg.election_ticks) {
        w->is_logged = true;
        (void)errmsg_text(
            &em, 0, "feature level %" PRIu64 "%s waits for member %s: it %s",
            level,
            level == CLUSTER_LEVEL_IDENTITY
                ? ", which keeps other clusters out,"
                : "",
            raftnode_name(rn, w->member).text, w->why);
        advise_level(rn, w->why, &em);
        log_info(rn->lg, "%s", em.text);
    }
}

void levels_tick(struct raftnode *rn)
{
    struct members *own = rn->members;
    struct announced_levels announced;

    if (rn->membership.identity.level != 2 ||
        members_highest_level(rn) < CLUSTER_LEVEL_COMMANDS ||
        rn->now < own->level_retry_at) {
        return;
    }
    announced = levels_summarize(rn, CLUSTER_LEVEL_COMMANDS);
    levels_log_waiting(rn, &announced, CLUSTER_LEVEL_COMMANDS);
    if (announced.member != 0) {
        return;
    }
    if (propose_command(rn,
                        &(struct command){.kind = COMMAND_LEVEL,
                                          .level = CLUSTER_LEVEL_COMMANDS})) {
        own->level_retry_at = rn->now + rn->cfg.election_ticks;
        rn->membership.raised_in = rn->term;
    }
}

void members_explain_level(const struct raftnode *rn, char out[LEVEL_TEXT_MAX])
{
    struct announced_levels announced = {.member = rn->id, .why = not_level_3};
    struct errmsg em;

    if (members_highest_level(rn) >= CLUSTER_LEVEL_COMMANDS) {
        announced = levels_summarize(rn, CLUSTER_LEVEL_COMMANDS);
    }
    if (announced.member == 0) {
        (void)snprintf(out, LEVEL_TEXT_MAX,
                       "this needs level 3 of the cluster, which has not begun "
                       "yet");
        return;
    }
    (void)errmsg_text(&em, 0,
                      "this needs level 3 of the cluster, and member %s %s",
                      raftnode_name(rn, announced.member).text, announced.why);
    advise_level(rn, announced.why, &em);
    (void)snprintf(out, LEVEL_TEXT_MAX, "%.*s", LEVEL_TEXT_MAX - 1, em.text);
}
