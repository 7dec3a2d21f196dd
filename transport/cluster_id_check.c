/* Checks whether a node belongs to our cluster (see cluster_id_check.h).
 *
 * If someone starts a node on a copy of a member's data directory, two
 * processes have the same id. We refuse requests from the copy for as long as
 * we are connected to the process at the member's URL. */

#include "transport/cluster_id_check.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "transport/handler.h"
#include "transport/peer.h"

#define TEXT_OTHER_CLUSTER "other cluster"
#define TEXT_NO_IDENTITY   "the identity of this cluster is missing"
#define TEXT_LEVEL         "this cluster is at level 3, run a newer release"
#define TEXT_OUTDATED      "too old: " HELLO_TOO_OLD_ADVICE
#define TEXT_OTHER_PROCESS "another process is this member"

static_assert(sizeof(TEXT_OUTDATED) <= sizeof((struct peer_answer){}.text),
              "the refused node logs the whole text");

/* We only log this many hex digits of a cluster's unique id. */
#define SHORT_ID 8

/* A new member may not know our cluster's unique id yet. We only warn if it
 * still does not send the id after this long. */
#define STRANGE_FOR_MS 3000

/* What to log for each reason why we refuse a node. The advice for the operator
 * depends on whether we refused the node's `request` to us, or its `answer` to
 * our request. */
static const struct {
    const char *fact;
    enum situation request;
    enum situation answer;
} reasons[] = {
    [HELLO_OTHER_CLUSTER] = {"is of another cluster",
                             SITUATION_NODE_OF_OTHER_CLUSTER,
                             SITUATION_URL_OF_OTHER_CLUSTER},
    [HELLO_PEER_IS_NEW] = {"is of a new cluster", SITUATION_NODE_OF_NEW_CLUSTER,
                           SITUATION_URL_OF_NEW_CLUSTER},
    [HELLO_SELF_IS_NEW] = {"is of an older cluster",
                           SITUATION_NODE_OF_OLDER_CLUSTER,
                           SITUATION_URL_OF_OLDER_CLUSTER},
    [HELLO_PEER_IS_OLD] = {"cannot read the log of this cluster",
                           SITUATION_PEER_IS_OLD, SITUATION_PEER_IS_OLD},
    [HELLO_SELF_IS_OLD] = {"is of a cluster whose log this node cannot read",
                           SITUATION_SELF_IS_OLD, SITUATION_SELF_IS_OLD},
};

static void warn(struct transport *t, enum hello_verdict v,
                 const struct hello *h, const char *where, bool is_answer)
{
    char own[CLUSTER_ID_TEXT_SIZE];
    char its[CLUSTER_ID_TEXT_SIZE];
    bool is_old = v == HELLO_PEER_IS_OLD || v == HELLO_SELF_IS_OLD;
    const char *who = is_answer ? "peer" : "node";
    struct errmsg em;

    if (v == HELLO_OUTDATED) {
        transport_warn(t, &t->strangers,
                       "%s %s at %s is refused, because it runs a release "
                       "before 0.%d: " HELLO_TOO_OLD_ADVICE,
                       who, transport_name(t, h->id).text, where,
                       HELLO_RELEASE_MIN);
        return;
    }
    (void)errmsg_text(&em, 0, "%s %s at %s %s", who,
                      transport_name(t, h->id).text, where, reasons[v].fact);
    (void)advise(&t->advisor,
                 is_answer ? reasons[v].answer : reasons[v].request, 0, &em);
    /* If our cluster has no unique id yet, it may be new, and its founders may
     * have been started with different levels. */
    if (is_old && !cluster_identity_has_id(&t->hello.cluster)) {
        (void)advise(&t->advisor, SITUATION_FOUNDING_LEVELS_DIFFER, 0, &em);
    }
    cluster_id_print(&t->hello.cluster, own);
    cluster_id_print(&h->cluster, its);
    transport_warn(t, &t->strangers,
                   "%s (identities: %.*s there, %.*s here; this is node "
                   "%s)",
                   em.text, SHORT_ID, its, SHORT_ID, own,
                   transport_name(t, t->id).text);
}

/* Return true if we should not warn about the peer yet, because it may be a new
 * member that is still waiting to learn the cluster's unique id. */
static bool may_be_late(struct peer *p, enum hello_verdict v)
{
    uint64_t now = p->t->now_ms;

    if (v != HELLO_PEER_IS_NEW) {
        return false;
    }
    if (!p->is_strange) {
        p->is_strange = true;
        p->strange_since_ms = now;
    }
    return now - p->strange_since_ms < STRANGE_FOR_MS;
}

static void admit(struct peer *p, const struct hello *its)
{
    p->hello = *its;
    p->is_strange = false;
}

static void report_hello(struct transport *t, const struct hello *its)
{
    if (t->handler.report_hello != nullptr && !t->closing) {
        t->handler.report_hello(t->handler.ctx, its);
    }
}

/* Return whether the hello `h` comes from a different process than the one we
 * are connected to as `p`. This happens if a node runs on a copy of the
 * member's data directory. */
static bool is_other_process(const struct peer *p, const struct hello *h)
{
    for (int kind = 0; kind < STREAM_KINDS; kind++) {
        const struct stream_reader *r = &p->readers[kind];

        if (r->state == STREAM_READER_OPEN && r->process != 0 &&
            r->process != h->process) {
            return true;
        }
    }
    return false;
}

/* If the peer is too old for us or for our cluster's feature level, store its
 * hello even though we refuse it. peer_send then knows to drop messages to
 * it. */
static void note_old(struct peer *p, enum hello_verdict v,
                     const struct hello *its)
{
    if (v == HELLO_PEER_IS_OLD || v == HELLO_OUTDATED) {
        p->hello = *its;
    }
}

/* --- checking requests from other nodes --- */

/* Return the sender's URL from its X-PeerURLs header. If that is missing or
 * malformed, return the address that it connected from. */
static const char *url_of(const struct http_exchange *x,
                          const struct http_head *h, char out[ADDR_URL_MAX])
{
    struct addr addr;

    if (!peer_urls_parse(http_head_field(h, "X-PeerURLs"), &addr)) {
        return http_exchange_peer(x);
    }
    addr_print_url(&addr, out);
    return out;
}

/* Return the error text that we send with status 412. An outdated node only
 * logs it, so it gets the advice too. For other nodes the text need not be
 * precise, because they work out the exact reason from our hello header. */
static const char *refusal(enum hello_verdict v)
{
    if (v == HELLO_OUTDATED) {
        return TEXT_OUTDATED;
    }
    if (v == HELLO_PEER_IS_OLD) {
        return TEXT_LEVEL;
    }
    return v == HELLO_PEER_IS_NEW || v == HELLO_SELF_IS_NEW
               ? TEXT_NO_IDENTITY
               : TEXT_OTHER_CLUSTER;
}

const char *screening_request(struct transport *t,
                              const struct http_exchange *x,
                              const struct http_head *h)
{
    char url[ADDR_URL_MAX];
    struct hello its;
    struct peer *p;
    uint64_t id = RAFT_NONE;

    if (hello_parse(http_head_field(h, HELLO_FIELD), &its) < 0) {
        transport_warn(t, &t->refusals, "request from %s refused: %s",
                       http_exchange_peer(x), "malformed " HELLO_FIELD);
        return "malformed " HELLO_FIELD;
    }
    (void)text_get_hex(http_head_field(h, "X-Server-From"), &id);
    p = peer_find(&t->peers, id);
    its.id = id;
    enum hello_verdict v = hello_check(&t->hello, &its);
    if (v != HELLO_WELCOME) {
        if (p == nullptr || !may_be_late(p, v)) {
            warn(t, v, &its, url_of(x, h, url), false);
        }
        /* If the request comes from a second process with the same id, do not
         * let it overwrite what we know about the real member. */
        if (p != nullptr && !is_other_process(p, &its)) {
            note_old(p, v, &its);
        }
        return refusal(v);
    }
    if (p != nullptr && its.process != 0 && is_other_process(p, &its)) {
        transport_warn(t, &t->strangers,
                       "request from %s refused: another process with the id "
                       "of member %s is connected: stop the node that runs on "
                       "a copy of the member's directory",
                       http_exchange_peer(x), transport_name(t, id).text);
        return TEXT_OTHER_PROCESS;
    }
    if (p != nullptr) {
        admit(p, &its);
    }
    report_hello(t, &its);
    return nullptr;
}

/* --- checking responses from other nodes --- */

bool screening_is_alien(const struct http_head *h)
{
    return h->status >= 300 && http_head_field(h, HELLO_FIELD).len == 0 &&
           http_head_field(h, "X-Etcd-Cluster-ID").len == 0;
}

/* Return whether we refuse a peer that has a cluster, while we have none. For
 * an outdated peer, the verdict does not tell. */
static bool is_of_older_cluster(const struct transport *t, enum hello_verdict v,
                                const struct hello *its)
{
    if (v == HELLO_OUTDATED) {
        return cluster_identity_has_id(&its->cluster) &&
               !cluster_identity_has_id(&t->hello.cluster);
    }
    return v == HELLO_SELF_IS_NEW;
}

bool screening_answer(struct peer *p, const struct http_head *h)
{
    struct transport *t = p->t;
    char url[ADDR_URL_MAX];
    struct hello its;

    if (screening_is_alien(h) ||
        hello_parse(http_head_field(h, HELLO_FIELD), &its) < 0) {
        return true; /* the caller will see the error in the status */
    }
    if (!t->closing) {
        transport_update_hello(t);
    }
    its.id = p->id;
    enum hello_verdict v = hello_check(&t->hello, &its);

    p->is_stranger = v == HELLO_OTHER_CLUSTER;
    if (v != HELLO_WELCOME) {
        addr_print_url(&p->addr, url);
        if (!may_be_late(p, v)) {
            warn(t, v, &its, url, true);
        }
        note_old(p, v, &its);
        if (is_of_older_cluster(t, v, &its) && !p->is_unknown_sender) {
            peer_report(p, TRANSPORT_OLDER_CLUSTER);
        }
        return false;
    }
    admit(p, &its);
    report_hello(t, &its);
    return true;
}

/* Error messages from peers that we explain to the operator. We have to match
 * on the text, because the HTTP status does not tell them apart, and peers send
 * no other error code. */
static const struct {
    const char *text; /* how the response body begins */
    const char *meaning;
    enum situation situation;
} refusals[] = {
    {TEXT_OTHER_PROCESS,
     "another process is connected there with the id of this node",
     SITUATION_COPY_IS_RUNNING},
    /* We only log this if the refusal is one-sided: the peer refuses us,
     * although we accept its hello. */
    {TEXT_OTHER_CLUSTER,
     TEXT_OTHER_CLUSTER ": that node does not support a new cluster at level 3",
     SITUATION_PEER_REFUSES_LEVEL_3},
    {TEXT_UNKNOWN_SENDER,
     TEXT_UNKNOWN_SENDER ": the sender is not a member yet",
     SITUATION_SENDER_NOT_ADDED},
    {TEXT_OTHER_RECEIVER,
     TEXT_OTHER_RECEIVER
     ": the node at this URL has another id, or a host name is out of date",
     SITUATION_ID_DIFFERS},
    {"this port speaks HTTPS",
     "this port speaks HTTPS: only one of the two members uses TLS",
     SITUATION_TLS_DIFFERS},
};

void screening_append_refusal(const struct transport *t, const char *text,
                              struct errmsg *em)
{
    for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
        if (text_starts_with(text_bytes(text), refusals[i].text)) {
            (void)errmsg_text(em, 0, "%s %s", em->text, refusals[i].meaning);
            (void)advise(&t->advisor, refusals[i].situation, 0, em);
            return;
        }
    }
    (void)errmsg_text(em, 0, "%s %s", em->text, text);
}

void screening_explain(const struct peer *p, const struct peer_answer *a,
                       char *out, size_t size)
{
    char url[ADDR_URL_MAX];
    struct errmsg em;

    /* Even a real peer sends some errors without its usual headers: 400 if our
     * request lacks TLS, and 503 if it is busy. So we do not blame the port for
     * those. */
    if (a->is_alien && a->status != 400 && a->status < 500) {
        addr_print_url(&p->addr, url);
        (void)errmsg_text(&em, 0,
                          "%d %s: %s is not the peer port of member %s, but "
                          "perhaps a client port",
                          a->status, a->text, url,
                          transport_name(p->t, p->id).text);
        (void)advise(&p->t->advisor, SITUATION_NOT_A_PEER_PORT, 0, &em);
    } else {
        (void)errmsg_text(&em, 0, "%d", a->status);
        screening_append_refusal(p->t, a->text, &em);
    }
    (void)snprintf(out, size, "%s", em.text);
}
