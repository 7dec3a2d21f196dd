/* Stops a node that was removed from the cluster. We keep running until a
 * majority of the other voters has told us that they applied the removal,
 * because until then they may need our log and our vote.
 *
 * For example, suppose that one of two voters is removed and stops at once. The
 * other one may still believe that there are two voters, and could then never
 * elect a leader. */

#include "src/base/bounds.h"
#include "src/node/loop/requests.h"
#include "src/node/members/state.h"
#include "src/node/state.h"

/* Return whether a majority of the other voters has told us that we were
 * removed. If we know no other voters, a report from any member is enough. */
static bool is_removal_confirmed(const struct raftnode *rn)
{
    struct members *own = rn->members;
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n_others = 0;
    size_t n_reports = 0;

    for (size_t i = 0; i < voters->n; i++) {
        if (voters->ids[i] != rn->id) {
            n_others++;
            n_reports +=
                id_list_contains(&own->removal_reporters, voters->ids[i]);
        }
    }
    return n_others == 0 ? own->removal_reporters.n > 0
                         : 2 * n_reports > n_others;
}

/* Return whether our clients may be waiting for committed entries that we have
 * not applied yet. Even after our removal, we apply them before we stop. */
static bool has_unapplied_requests(const struct raftnode *rn)
{
    return rn->proposals.n > 0 && rn->applied < core_state(rn).hard.commit;
}

static struct request *own_removal(const struct raftnode *rn)
{
    list_for_each (it, &rn->requests.due) {
        struct request *req = container_of(it, struct request, due_link);

        if (req->kind == REQUEST_REMOVE_MEMBER && req->member_id == rn->id &&
            req->stage == REQUEST_PROPOSED) {
            return req;
        }
    }
    return nullptr;
}

/* Tell clients that asked us to remove ourselves that it has succeeded. We
 * cannot wait for the log entry as usual, because it may never reach us. */
static void finish_own_removal(struct raftnode *rn)
{
    struct request *req;

    /* Search from the beginning each time, because a callback may cancel other
     * requests. */
    while ((req = own_removal(rn)) != nullptr) {
        raftnode_finish(rn, req, 0);
    }
}

void self_removal_begin(struct raftnode *rn)
{
    if (!rn->membership.is_leaving) {
        rn->membership.is_leaving = true;
        log_info(rn->lg,
                 "this node was removed from the cluster; it stops when a "
                 "majority of the other members has applied the removal");
    }
}

void self_removal_tick(struct raftnode *rn)
{
    if (rn->membership.is_leaving && is_removal_confirmed(rn) &&
        !has_unapplied_requests(rn)) {
        finish_own_removal(rn);
        raftnode_fail(rn, RAFTNODE_REMOVED,
                      "this node, id %" PRI_MEMBER
                      ", has been removed from the cluster",
                      rn->id);
    }
}

void members_report_removed(struct raftnode *rn, uint64_t from)
{
    struct members *own = rn->members;

    if (!id_list_contains(&own->removal_reporters, from) &&
        own->removal_reporters.n < MEMBERS_MAX) {
        id_list_push(&own->removal_reporters, from);
        log_info(rn->lg, "member %s reports that this node was removed",
                 raftnode_name(rn, from).text);
    }
    /* With --members, a single report could come from a node with a different
     * history, so we wait for a majority. If we really were removed,
     * src/autopilot also hears that from the leader. */
    if (rn->cfg.seat.list != 0 && !is_removal_confirmed(rn)) {
        return;
    }
    self_removal_begin(rn);
    self_removal_tick(rn);
}

void members_report_unknown(struct raftnode *rn, uint64_t from)
{
    if (rn->membership.is_leaving) {
        members_report_removed(rn, from);
    }
}
