/* Opens the parts of a member: its network port, its directory and its node. */

#include "src/base/bounds.h"
#include "src/lib/member/state.h"
#include "src/net/http.h"
#include "src/os/vfs.h"

#define HEARTBEATS    10 /* heartbeats per election_ms */
#define REQUEST_TICKS 4  /* minimum number of ticks per request_ms */
/* We add the option `group` to this number to get the transport's cluster id.
 * raftexample uses 0x1000. */
#define FIRST_GROUP 0x2000

/* We serve no web pages on the port for other members. */
static int no_page(void *, struct bytes path, struct buf *body,
                   const char **content_type)
{
    (void)path;
    (void)body;
    (void)content_type;
    return 404;
}

static int open_transport(struct etcdraft_member *m, struct errmsg *em)
{
    struct transport_options to = {
        .cluster_id = FIRST_GROUP + m->o.group,
        .advisor = member_advisor(),
        .listener = {.addr = m->listen, .listens_later = true},
        .handler = host_handler(&m->host),
    };

    to.handler.page = no_page;
    if (m->o.tls != nullptr) {
        m->tls = m->o.tls();
        m->tls_ctx = m->tls->open(m, em);
        if (m->tls_ctx == nullptr) {
            return ERR_INVALID;
        }
        to.listener.filter = m->tls->filter(m->tls_ctx);
    }
    return host_open_transport(&m->host, &to, em);
}

static struct persist_options directory_of(const struct etcdraft_member *m)
{
    return (struct persist_options){
        .fs = vfs_posix(),
        .lg = &m->lg,
        .advisor = member_advisor(),
        .wal_dir = m->wal_dir,
        .snap_dir = m->snap_dir,
        .id = m->o.id,
        .cluster_id = FIRST_GROUP + m->o.group,
    };
}

/* Choose the length of a tick in milliseconds. Normally there is one tick per
 * heartbeat. If request_ms is short, we use shorter ticks, so that requests
 * time out promptly. */
static uint64_t choose_tick_ms(const struct etcdraft_member_options *o)
{
    uint64_t heartbeat_ms = o->election_ms / HEARTBEATS;
    uint64_t parts =
        (heartbeat_ms * REQUEST_TICKS + o->request_ms - 1) / o->request_ms;

    return heartbeat_ms / parts;
}

static int open_node(struct etcdraft_member *m,
                     struct raftnode_recovered *found, struct errmsg *em)
{
    uint64_t tick_ms = m->host.tick_ms;
    uint64_t election_ticks = m->o.election_ms / tick_ms;
    struct raftnode_config cfg = {
        .join = m->o.members == nullptr || m->o.members[0] == '\0',
        .advisor = member_advisor(),
        .cluster = m->members,
        .n_cluster = m->n_members,
        .goes_by_data = true,
        /* A group's first log entries contain no URLs, and a member may have
         * moved since. So we let each member add its URL to the log. */
        .is_moved = true,
        .list_age = m->is_list_old ? LIST_IS_OLD : LIST_MAY_BE_OLD,
        .can_be_dialed = true,
        .election_ticks = election_ticks,
        .heartbeat_ticks = (int)(election_ticks / HEARTBEATS),
        .snapshot_count = m->o.save_every,
        .snapshot_catchup_entries = m->o.save_every / 2,
        .spare_log_bytes = SPARE_LOG_BYTES,
        /* Add one tick, because a request may start just before a tick. */
        .request_timeout_ticks = (m->o.request_ms + tick_ms - 1) / tick_ms + 1,
        .machine = member_machine(&(struct member_machine_options){
            .program = &m->o, .now_ns = uv_hrtime}),
    };

    return host_open_node(&m->host, &cfg, found, em);
}

int member_open_parts(struct etcdraft_member *m, struct origin from,
                      struct errmsg *em)
{
    struct rescue r = {
        .directory = directory_of(m),
        .program = &m->o,
        .url = m->url,
        .random = {host_random(), host_random()},
        .check_others = m->o.force ? nullptr : member_check_others_are_down,
        .ctx = m,
    };
    struct raftnode_recovered found;
    int rc = host_open_threads(&m->host, em);

    m->host.tick_ms = choose_tick_ms(&m->o);
    m->host.heartbeat_ms = m->o.election_ms / HEARTBEATS;
    m->backup.worker = host_new_worker(&m->host, false);
    rc = rc < 0 ? rc : open_transport(m, em);
    if (rc == 0 && from.backup != nullptr) {
        rc = rescue_restore(&r, from.backup, em);
    } else if (rc == 0 && from.is_recovered) {
        rc = rescue_recover(&r, em);
    }
    rc = rc < 0 ? rc : host_open_data(&m->host, &r.directory, &found, em);
    rc = rc < 0 ? rc : open_node(m, &found, em);
    return rc < 0 ? rc : http_net_listen(m->host.net, em);
}
