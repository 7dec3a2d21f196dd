/* Takes steps between ticks (supervisor_step in supervisor.h).
 *
 * A new cluster and a restart each need a chain of requests and log entries. If
 * each link waited for a tick, they would take seconds. So we run the decisions
 * of a tick again whenever one of their inputs may have changed. No time passes
 * in a step, so timeouts and pauses are as long as without it. */

#include "src/base/text.h"
#include "src/node/machine_services.h"
#include "src/autopilot/replace_members.h"
#include "src/autopilot/supervisor_internal.h"

/* Notify the nodes whose request for a member id can go on now. */
static void recall_askers(struct supervisor *w)
{
    const char *url;

    while ((url = seat_leader_take_ready(w->leader)) != nullptr) {
        struct contact *c = contacts_meet(&w->all, text_bytes(url));

        if (c != nullptr) {
            c->must_notify = w->has_news = true;
        }
    }
}

/* Return whether we are waiting for our own node to apply some entry. It does
 * not tell us when it has, so we have to look in each turn. */
static bool awaits_entries(const struct supervisor *w)
{
    if (w->phase == PHASE_LOADING) {
        return true;
    }
    return (w->phase == PHASE_COMPARING || w->st.cause == CAUSE_VOTE) &&
           raftnode_leader(w->rn) != RAFT_NONE;
}

static void step_running(struct supervisor *w)
{
    recall_askers(w);
    if (!w->has_news && !awaits_entries(w) && !history_check_has_newcomer(w)) {
        return;
    }
    uint64_t last_index = raftnode_last_index(w->rn);

    w->has_news = false;
    contacts_follow_up(&w->all);
    guard_step(w);
    if (w->phase == PHASE_SERVING && raftnode_is_forming(w->rn)) {
        seat_leader_tick(w->leader);
    }
    if (supervisor_is_order_done(w) && w->phase != PHASE_LOADING &&
        !raftnode_is_cut_off(w->rn)) {
        supervisor_report_progress(w);
    }
    w->has_acted |= raftnode_last_index(w->rn) != last_index;
}

/* If a node has files but cannot run, we decide about them only on ticks. There
 * is no hurry, and a request to recover must not be overtaken. */
static void step_closed(struct supervisor *w)
{
    if (w->has_news && w->phase == PHASE_EMPTY) {
        w->has_news = false;
        contacts_follow_up(&w->all);
        supervisor_decide_closed(w, SEAT_RECOVER_NONE);
    }
}

bool supervisor_step(struct supervisor *w)
{
    /* Wait for the first tick, because a time of 0 stands for "never". */
    if (w->all.now == 0 || !supervisor_is_order_done(w)) {
        return false;
    }
    w->has_acted = false;
    if (w->rn != nullptr) {
        step_running(w);
    } else {
        step_closed(w);
    }
    return w->has_acted;
}
