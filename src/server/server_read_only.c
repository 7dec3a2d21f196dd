/* Serves read-only data (see server_read_only.h). We run the ordinary server,
 * but start it from a made-up snapshot of a single-member cluster. */

#include "src/server/server_read_only.h"

#include "src/base/alloc.h"
#include "src/server/server.h"

/* --cluster needs a peer URL for this node, so we give it a dummy. Nothing
 * listens there. */
#define NO_PEERS "http://127.0.0.1:1"

/* --- options of a read-only server --- */

/* We ignore the environment, because it may hold the settings of a real member
 * on this machine. For example, RAFTEXAMPLE_ARCHIVE would make us write to that
 * member's archive. */
static const char *no_environment(void *, const char *name)
{
    (void)name;
    return nullptr;
}

int server_read_only_options(const char *host, const char *port,
                             struct options *o, struct errmsg *em)
{
    const char *const words[] = {"raftexample", "--cluster", NO_PEERS, "--host",
                                 host,          "--port",    port};
    char *argv[ARRAY_LEN(words)];
    enum options_result result;

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        argv[i] = (char *)(uintptr_t)words[i];
    }
    result =
        options_parse(ARRAY_LEN(words), argv, no_environment, nullptr, o, em);
    o->listen_addr = (struct addr){.port = 0};
    return result == OPTIONS_RUN ? 0 : ERR_INVALID;
}

/* --- node of a read-only server --- */

void server_read_only_recover(const struct options *o,
                              struct raftnode_recovered *out)
{
    struct raft_snapshot *snap = raft_snapshot_new();

    snap->index = 1;
    snap->term = 1;
    snap->always_one = true;
    snap->identity =
        (struct cluster_identity){.level = o->level, .origin = o->level};
    (void)uv_random(nullptr, nullptr, snap->identity.id,
                    sizeof(snap->identity.id), 0, nullptr);
    id_list_push(&snap->conf_state.voters, o->id);
    snap->members = xcalloc(1, sizeof(*snap->members));
    snap->n_members = 1;
    snap->members[0] = (struct snapshot_member){
        .id = o->id, .url = xstrdup(o->cluster[0].url)};
    *out = (struct raftnode_recovered){
        .snapshot = snap,
        .hard_state = {.term = 1, .commit = 1},
    };
}

/* --- loading more read-only data --- */

static void read_more(void *arg)
{
    struct server_read_only *f = arg;

    f->has_more = f->read_more(f, &f->more);
}

static void on_read(void *arg)
{
    struct server_read_only *f = arg;

    if (f->s->host.is_stopped) {
        return;
    }
    if (f->has_more) {
        machine_extend_read_only(f->s->host.node, &f->more);
    }
    f->on_more(f);
}

void server_read_only_begin(struct server *s)
{
    struct server_read_only *f = s->o->fixed;

    f->s = s;
    f->on_open(f, s->own_client_urls[0]);
    if (f->read_more != nullptr) {
        /* Pass true, so that the process can exit without waiting for this
         * job. */
        struct raftnode_worker w = host_new_worker(&s->host, true);

        raftnode_work(&w, false, read_more, on_read, f);
    }
}

/* --- process of a read-only server --- */

int server_read_only_run(struct server_read_only *f, struct options *o,
                         const struct logger *lg)
{
    o->fixed = f;
    return server_run(o, lg);
}
