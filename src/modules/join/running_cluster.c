/* Looks for a cluster that is already running (see running_cluster.h).
 *
 * We ignore members that do not respond, because a majority must be able to
 * found a cluster while the others are down. */

#include "src/modules/join/running_cluster.h"

#include <inttypes.h>

#include <uv.h>

#include "src/base/log.h"
#include "src/client/node_status.h"
#include "src/server/advice.h"

#define POLL_MS 500

/* While we wait, we repeat the warning after this many polls, which is about a
 * minute. */
#define REMINDER 120

/* A member that has just restarted may still be replaying its log, and not know
 * yet which founding members have never started. So if it has no leader, we
 * only trust its status after this many polls. */
#define PATIENCE 4

/* Timeout for connecting to a member and for its response. We keep it short,
 * because we ask the members one by one and they may all be down. It is still
 * long enough for TCP to resend a lost SYN, which takes 1 s. */
#define ANSWER_MS 2000

/* What the status of a member says about its cluster. */
struct other_cluster {
    bool is_older; /* it was founded without us */
    bool has_self; /* it lists a member with our id */
    bool has_leader;
};

/* Ask the member `m` about its cluster. Returns false if it does not respond,
 * or has no status yet.
 *
 * We do not count the cluster as older if it has no id yet, because it may be
 * brand new. Nor do we if it is still waiting for us as one of its founders. */
static bool ask(const struct options *o, const struct raftnode_peer *m,
                struct other_cluster *out)
{
    struct endpoint to = {
        .url = m->url, .tls = o->peer_tls, .ca_flag = "--peer-ca"};
    struct node_status st;
    bool ok = client_get_status(&to, ANSWER_MS, &st);
    const struct listed_member *self = node_status_find(&st, o->id);

    *out = (struct other_cluster){
        .is_older =
            st.cluster[0] != '\0' && (self == NULL || !self->is_awaited),
        .has_self = self != NULL,
        .has_leader = st.leader != 0,
    };
    node_status_release(&st);
    return ok;
}

/* Build the error for when an existing cluster lists us as a member, but we
 * have no data and no --join. */
static int refuse_listed(const struct options *o, const struct raftnode_peer *m,
                         struct errmsg *em)
{
    return errmsg_text(
        em, ERR_INVALID,
        "--join is missing: the cluster of member %" PRIu64
        " at %s has a member %" PRIu64
        ", but there is no data in %s: check --data-dir and --wal-dir. If "
        "this member is new, start it with --join. If it has lost its data, "
        "run %s. To create a new cluster, correct the "
        "URL of member %" PRIu64 " in --cluster",
        m->id, m->url, o->id, o->data_dir, server_replace_command(o), m->id);
}

static void log_waiting(const struct options *o, const struct logger *lg,
                        const struct raftnode_peer *m)
{
    const char *how_to_join =
        o->is_etcd ? "run etcdctl member add NAME --peer-urls=URL, and then "
                     "start this node with --initial-cluster-state=existing. "
                     "The cluster is at"
                   : "start it with --join";

    log_warn(
        lg,
        "waiting, because member %" PRIu64
        " at %s already has a cluster, and this node would create a second "
        "one without its data. To add this node to that cluster, %s %s. "
        "To create a new cluster, correct the URL of member %" PRIu64
        " in --cluster or, if that member is lost, restart this node",
        m->id, m->url, how_to_join, m->url, m->id);
}

/* Wait for as long as the member `m` belongs to an older cluster. If it stops
 * responding during the wait, we keep waiting, because it may be restarting. */
static int await_member(const struct options *o, const struct raftnode_peer *m,
                        const struct logger *lg, struct errmsg *em)
{
    bool is_older = false;
    int log_at = 0;

    for (int n_polls = 0;; n_polls++) {
        struct other_cluster its;

        if (ask(o, m, &its) ? !its.is_older : !is_older) {
            return 0;
        }
        is_older = true;
        if (its.has_self && (its.has_leader || n_polls >= PATIENCE)) {
            return refuse_listed(o, m, em);
        }
        if (!its.has_self && n_polls >= log_at) {
            log_waiting(o, lg, m);
            log_at = n_polls + REMINDER;
        }
        uv_sleep(POLL_MS);
    }
}

int running_cluster_check(const struct options *o, const struct logger *lg,
                          struct errmsg *em)
{
    int rc = 0;

    for (size_t i = 0; i < o->n_cluster && rc == 0; i++) {
        if (o->cluster[i].id != o->id) {
            rc = await_member(o, &o->cluster[i], lg, em);
        }
    }
    return rc;
}
