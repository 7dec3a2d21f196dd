/* The `join` module runs before a node without data starts with --join, and
 * talks to the members that are already running.
 *
 * New members always start as learners (src/node/members/learners.c). So if the
 * cluster lists us as a voter although we have no data, we must have lost it,
 * and we refuse to join. If no member responds, we cannot tell. In that case
 * src/node/members/join_guard.c keeps us from voting too early. */

#include <inttypes.h>

#include "proto/peer_hello.h"
#include "src/base/log.h"
#include "src/client/await.h"
#include "src/client/cluster_calls.h"
#include "src/client/status_calls.h"
#include "src/node/peer_list.h"
#include "src/os/vfs.h"
#include "src/server/advice.h"
#include "src/server/module.h"
#include "wal/wal.h"

/* Treat o->join_url as a peer URL, and ask the member there for its client
 * URL. */
static int get_client_url(const struct options *o, char out[HELLO_URL_SIZE],
                          struct errmsg *em)
{
    struct endpoint to = {
        .url = o->join_url, .tls = o->peer_tls, .ca_flag = "--peer-ca"};
    struct http_call c = {
        .method = "GET", .target = "/raft/probing", .field = HELLO_FIELD};
    AUTO(http_answer_release) struct http_answer answer = {};
    struct hello h = {};
    int rc = http_call(&to, &c, &answer, em);

    if (rc == 0) {
        rc = hello_parse(buf_bytes(&answer.field), &h);
    }
    if (rc == 0 && h.client_url[0] == '\0') {
        rc = ERR_NOT_FOUND;
    }
    memcpy(out, h.client_url, HELLO_URL_SIZE);
    return rc;
}

/* Fetch the list of members from to->url. If that turns out to be a peer URL,
 * we replace it with the same member's client URL and try again. */
static int find_members(const struct options *o, struct endpoint *to,
                        char url[HELLO_URL_SIZE],
                        Etcd__MemberListResponse **out, struct errmsg *em)
{
    int rc = cluster_members(to, out, em);

    if (rc < 0 && get_client_url(o, url, nullptr) == 0) {
        to->url = url;
        rc = cluster_members(to, out, em);
    }
    return rc;
}

/* Add the members in `list` to o->cluster. Returns ERR_NO_LEADER for an empty
 * list, so that the caller tries again. */
static int add_others(struct options *o, const Etcd__MemberListResponse *list,
                      struct errmsg *em)
{
    int rc = 0;

    if (list->n_members == 0) {
        return errmsg_text(em, ERR_NO_LEADER, "%s has no list of members yet",
                           o->join_url);
    }
    for (size_t i = 0; i < list->n_members && rc == 0; i++) {
        const Etcd__Member *m = list->members[i];

        if (m->n_peerurls > 0) {
            rc = options_add_member(o, m->id, m->peerurls[0]);
        }
    }
    return rc < 0 ? errmsg_set(em, rc, "read the list of members") : 0;
}

/* --- refusing to join as a voter without data --- */

/* Return whether the status lists `id` as a voter that has connected before. A
 * founding member that has never connected does not count, because it had no
 * data to lose. Below feature level 3, we always return false. */
static bool is_voter(const struct node_status *st, uint64_t id)
{
    const struct listed_member *m = node_status_find(st, id);

    return st->level >= 3 && st->cluster[0] != '\0' && m != nullptr &&
           strcmp(m->role, "voter") == 0 && !m->is_awaited;
}

/* Return an error if the cluster already lists us as a voter. We go by the
 * first member that responds. */
static int refuse_voter(const struct options *o, struct errmsg *em)
{
    bool has_status = false;
    bool votes = false;

    for (size_t i = 0; i < o->n_cluster && !has_status; i++) {
        struct endpoint to = {.url = o->cluster[i].url,
                              .tls = o->peer_tls,
                              .ca_flag = "--peer-ca"};
        struct node_status st;

        if (o->cluster[i].id != o->id) {
            has_status = client_get_status(&to, 0, &st);
            votes = is_voter(&st, o->id);
            node_status_release(&st);
        }
    }
    if (!votes) {
        return 0;
    }
    struct advisor a = server_advisor(o);

    (void)errmsg_text(em, ERR_INVALID,
                      "member %" PRIu64
                      " is a voter of this cluster, but has no data in %s",
                      o->id, o->data_dir);
    return advise(&a, SITUATION_VOTER_WITHOUT_DATA, ERR_INVALID, em);
}

/* --- the flag --join URL --- */

/* Ask the cluster at to.url to add this node as a member. */
static int add_self(struct options *o, struct endpoint to,
                    const struct logger *lg, struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    const char *own = peer_list_url(o->cluster, o->n_cluster, o->id);
    char url[HELLO_URL_SIZE];
    char printed[ADDR_URL_MAX];
    int rc = find_members(o, &to, url, &list, em);

    if (rc < 0) {
        return rc;
    }
    rc = cluster_check_new(list, o->id, own, printed, em);
    if (rc == 0) {
        rc = add_others(o, list, em);
    }
    if (rc == 0 && cluster_find(list, o->id) != nullptr) {
        rc = refuse_voter(o, em);
    }
    if (rc == 0) {
        rc = cluster_add(&to, list, o->id, own, o->copy, em);
    }
    cluster_free(list);
    if (rc < 0) {
        return rc;
    }
    log_info(lg, "%s has added this node as member %" PRIu64 "%s", to.url,
             o->id, o->copy ? ", a non-voter" : "");
    return 0;
}

/* Describe how to call the member at the --join URL. We have no login there but
 * our certificate. */
static struct endpoint join_endpoint(const struct options *o)
{
    struct endpoint to = {
        .url = o->join_url,
        .tls = o->client_tls,
        .ca_flag = "--client-ca",
        .login_advice = "add this node with raftexample member add, and start "
                        "it with the command that is printed",
    };

    /* The secret makes us root, which our own certificate would not. */
    if (to.tls.covers_http) {
        to.tls.cert = to.tls.key = nullptr;
    }
    /* If no client CA is set, fall back to --peer-ca. The same CA has probably
     * issued the other member's client-facing certificate. */
    if (to.tls.ca == nullptr && o->peer_tls.ca != nullptr) {
        to.tls.ca = o->peer_tls.ca;
        to.ca_flag = "--peer-ca";
    }
    return to;
}

/* Add this node to the cluster at the --join URL, and add that cluster's
 * members to o->cluster. We keep trying until the cluster has a leader. */
static int join_at_url(struct options *o, const struct logger *lg,
                       struct errmsg *em)
{
    struct await w = {};
    int rc;

    do {
        rc = add_self(o, join_endpoint(o), lg, em);
        if (w.n_pauses == 0 && cluster_may_answer_later(rc)) {
            log_info(lg,
                     "waiting for the cluster: %s; if the cluster is new, "
                     "start its first member without --join",
                     em->text);
        }
    } while (cluster_may_answer_later(rc) && await_again(&w, rc, em));
    return rc;
}

static int prepare(struct options *o, const struct logger *lg,
                   struct errmsg *em)
{
    int rc;

    if (!o->join || o->given.members != nullptr ||
        wal_exists(vfs_posix(), o->wal_dir)) {
        return 0;
    }
    rc = o->join_url == nullptr ? refuse_voter(o, em) : join_at_url(o, lg, em);
    return rc < 0 ? errmsg_prefix(em, rc, "--join") : 0;
}

const struct module join_module = {.prepare = prepare};
