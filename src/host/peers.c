/* Connects the node with the transport. Each of them calls the other through a
 * struct of callbacks, which we implement here. */

#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/host/host.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"

/* --- functions that the transport calls --- */

struct peer_message {
    struct host *h;
    const struct raft_message *m;
    int rc;
};

static void step_message(void *arg)
{
    struct peer_message *p = arg;

    p->rc = raftnode_step(p->h->node, p->m);
}

static int on_peer_message(void *ctx, const struct raft_message *m)
{
    struct peer_message p = {ctx, m, ERR_STOPPED};

    return host_guard(ctx, step_message, &p) ? p.rc : ERR_STOPPED;
}

struct peer_report {
    struct raftnode *node;
    uint64_t id;
    enum transport_event event;
};

static void pass_report(void *arg)
{
    const struct peer_report *r = arg;

    switch (r->event) {
    case TRANSPORT_PEER_UNREACHABLE:
        raftnode_report_unreachable(r->node, r->id);
        return;
    case TRANSPORT_PEER_GONE:
        raftnode_report_gone(r->node, r->id);
        return;
    case TRANSPORT_RECEIVING:
        raftnode_report_receiving(r->node, r->id);
        return;
    case TRANSPORT_SNAPSHOT_DELIVERED:
        raftnode_report_snapshot(r->node, r->id, true);
        return;
    case TRANSPORT_SNAPSHOT_FAILED:
        raftnode_report_snapshot(r->node, r->id, false);
        return;
    case TRANSPORT_SELF_REMOVED:
        members_report_removed(r->node, r->id);
        return;
    case TRANSPORT_SELF_UNKNOWN:
        members_report_unknown(r->node, r->id);
        return;
    case TRANSPORT_OLDER_CLUSTER:
        raftnode_report_older_cluster(r->node, r->id);
        return;
    }
    UNREACHABLE();
}

static void on_report(void *ctx, uint64_t id, enum transport_event event)
{
    struct host *h = ctx;
    struct peer_report r = {h->node, id, event};

    (void)host_guard(h, pass_report, &r);
}

static struct raft_file *on_new_file(void *ctx, uint64_t len)
{
    struct host *h = ctx;
    struct raft_file *file = persist_new_file(h->persist, len);

    if (h->node != nullptr && !h->is_broken) {
        raftnode_tap_snapshot(h->node, file, len);
    }
    return file;
}

static bool is_id_removed(void *ctx, uint64_t id)
{
    const struct host *h = ctx;

    return !h->is_broken && raftnode_was_removed(h->node, id);
}

static const char *own_url(void *ctx)
{
    const struct host *h = ctx;
    const char *url =
        h->node == nullptr || h->is_broken ? nullptr : members_own_url(h->node);

    return url != nullptr ? url : h->url;
}

static struct member_name name_of_peer(void *ctx, uint64_t id)
{
    const struct host *h = ctx;

    if (h->node == nullptr || h->is_broken) {
        return member_name_of_id(id);
    }
    return raftnode_name(h->node, id);
}

static void on_hello(void *ctx, struct hello *out)
{
    struct host *h = ctx;

    *out = (struct hello){.takes = h->level, .id = h->id};
    if (h->node != nullptr && !h->is_broken) {
        members_hello(h->node, out);
    }
    out->process = h->process;
    if (h->user.hello != nullptr) {
        h->user.hello(h, out);
    }
}

static void on_peer_hello(void *ctx, const struct hello *its)
{
    struct host *h = ctx;

    if (h->node != nullptr && !h->is_broken) {
        if (h->user.hear != nullptr) {
            h->user.hear(h, its);
        }
        members_report_hello(h->node, its);
    }
}

struct transport_handler host_handler(struct host *h)
{
    return (struct transport_handler){
        .ctx = h,
        .process = on_peer_message,
        .new_file = on_new_file,
        .report = on_report,
        .is_id_removed = is_id_removed,
        .own_url = own_url,
        .name = name_of_peer,
        .hello = on_hello,
        .report_hello = on_peer_hello,
    };
}

/* --- functions by which the node uses the transport --- */

static void peers_send(void *ctx, const struct raft_message *messages, size_t n)
{
    transport_send(((struct host *)ctx)->transport, messages, n);
}

static const char *dialed_url(struct host *h, uint64_t id, const char *url)
{
    return h->user.dialed_url == nullptr ? url : h->user.dialed_url(h, id, url);
}

static void peers_remove(void *ctx, uint64_t id)
{
    transport_remove_peer(((struct host *)ctx)->transport, id);
}

static void peers_update(void *ctx, uint64_t id, const char *url)
{
    struct host *h = ctx;
    int rc = transport_update_peer(h->transport, id, dialed_url(h, id, url));

    if (rc < 0) {
        log_warn(h->lg, "member %s is not reachable at %s: %s",
                 name_of_peer(h, id).text, url, err_str(rc));
    }
}

static void peers_answer(void *ctx, uint64_t from, int rc)
{
    transport_answer(((struct host *)ctx)->transport, from, rc);
}

static void peers_redial(void *ctx, uint64_t id, uint64_t silent_ms)
{
    transport_redial(((struct host *)ctx)->transport, id, silent_ms);
}

static bool peers_takes_snapshot(void *ctx, uint64_t id)
{
    return transport_takes_snapshot(((struct host *)ctx)->transport, id);
}

/* A worker's job may end after the transport has closed, and then still ask the
 * next two functions. */

static bool peers_hello(void *ctx, uint64_t id, struct hello *out)
{
    struct host *h = ctx;

    if (id == h->id) {
        on_hello(h, out);
        return true;
    }
    return h->transport != nullptr &&
           transport_peer_hello(h->transport, id, out);
}

static uint64_t peers_round_trip_us(void *ctx, uint64_t id)
{
    const struct host *h = ctx;

    return h->transport == nullptr ? 0
                                   : transport_round_trip_us(h->transport, id);
}

char *host_check_url(void *, struct bytes url)
{
    char printed[ADDR_URL_MAX];
    struct addr addr;

    /* Refuse URLs of UNIX sockets, which other machines cannot reach. This must
     * never change, because all members must accept the same membership
     * changes, also when they replay an old log. */
    if (addr_parse_url(url, &addr, nullptr) < 0 || addr.is_unix) {
        return nullptr;
    }
    addr_print_url(&addr, printed);
    return xstrdup(printed);
}

enum url_relation host_compare_urls(void *, const char *a, const char *b)
{
    struct addr x;
    struct addr y;

    if (addr_parse_url(text_bytes(a), &x, nullptr) < 0 ||
        addr_parse_url(text_bytes(b), &y, nullptr) < 0 ||
        x.is_tls != y.is_tls) {
        return URLS_DIFFERENT;
    }
    switch (addr_compare(&x, &y)) {
    case ADDR_DIFFERENT:
        return URLS_DIFFERENT;
    case ADDR_MAYBE_SAME:
        return URLS_MAYBE_SAME;
    case ADDR_SAME:
        return URLS_SAME;
    }
    UNREACHABLE();
}

struct raftnode_peers host_peers(struct host *h)
{
    return (struct raftnode_peers){
        .ctx = h,
        .send = peers_send,
        .remove = peers_remove,
        .update = peers_update,
        .check_url = host_check_url,
        .compare_urls = host_compare_urls,
        .answer = peers_answer,
        .hello = peers_hello,
        .round_trip_us = peers_round_trip_us,
        .redial = peers_redial,
        .takes_snapshot = peers_takes_snapshot,
    };
}
