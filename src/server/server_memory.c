/* Keeps the process within its memory limit. We read the limit from the system,
 * and plan its use with memory_budget.h. In each turn, we pass the current
 * limits from memory_gauge.h on to the clients, the store and the log. */

#include "src/base/memory_account.h"
#include "src/base/bounds.h"
#include "src/base/flag_names.h"
#include "src/base/size_text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/net/http.h"
#include "src/node/policy/flow_control.h"
#include "src/os/platform.h"
#include "src/os/vfs.h"
#include "src/server/server.h"

/* With less memory than this, we give large blocks back to the system right
 * away, even though that costs time. */
#define LITTLE_MEMORY (2 * GiB)

/* At this interval, we read the memory limit again, and trim the heap if the
 * node is quiet. */
#define REVIEW_INTERVAL_MS 5000

/* A node counts as quiet if it applies less than this per REVIEW_INTERVAL_MS. A
 * busy node keeps its free memory for reuse, because trimming the heap blocks
 * the event loop. */
#define QUIET_BYTES (16 * MiB)

static uint64_t resident(void *ctx)
{
    struct server *s = ctx;

    return memory_resident("", &s->memory_limit,
                           http_net_account(s->host.net)->n_payers);
}

static void return_free_pages(void *ctx)
{
    struct server *s = ctx;

    http_net_trim(s->host.net);
    platform_trim_heap();
}

/* Files on a tmpfs count against our memory limit. Return the first of our
 * directories that is on such a file system, or NULL. */
static const char *find_dir_in_memory(const struct options *o)
{
    const char *dirs[] = {o->wal_dir, o->snap_dir, o->archive};

    for (size_t i = 0; i < ARRAY_LEN(dirs) && o->fixed == nullptr; i++) {
        bool is_local = dirs[i] != nullptr && strstr(dirs[i], "://") == nullptr;

        if (is_local && vfs_takes_memory(vfs_posix(), dirs[i])) {
            return dirs[i];
        }
    }
    return nullptr;
}

/* Find our memory limit, minus the share for files on a tmpfs. Returns false if
 * the result may be too high (see memory_find_limit). */
static bool find_limit(const char *dir_in_memory, struct memory_limit *out)
{
    bool is_found = memory_find_limit("", out);

    if (dir_in_memory != nullptr) {
        memory_set_aside_files(out);
    }
    return is_found;
}

int server_memory_check(const struct options *o, struct errmsg *em)
{
    uint64_t least = budget_least_memory(o);
    struct memory_limit limit;

    (void)find_limit(find_dir_in_memory(o), &limit);
    if (limit.bytes >= least) {
        return 0;
    }
    return errmsg_text(em, ERR_INVALID,
                       "%s: values of %s need %" PRIu64
                       " MiB of memory, but this node has %" PRIu64
                       " MiB%s: lower the flag, or give the node more memory",
                       flag_names_in("--max-value-size").text,
                       size_text_of(o->max_value_size).text, least / MiB,
                       limit.bytes / MiB,
                       limit.files > 0 ? " beside its files on a tmpfs" : "");
}

static void make_budget(struct server *s)
{
    uint64_t files = s->memory_limit.files;

    s->budget = budget_make(s->o, s->memory_limit.bytes);
    /* If our data is on a tmpfs, we also cap --max-data here instead of
     * trusting its free space. After a restart, our files may still be charged
     * to the previous container, so the volume looks larger than it will be
     * once we have rewritten them. */
    if (files > 0 && s->dir_in_memory != s->o->archive) {
        s->budget.max_data = min_u64(s->budget.max_data, files / 8 * 3);
    }
    if (s->budget.memory < LITTLE_MEMORY) {
        platform_return_large_blocks();
    }
}

void server_memory_init(struct server *s)
{
    s->dir_in_memory = find_dir_in_memory(s->o);
    (void)find_limit(s->dir_in_memory, &s->memory_limit);
    make_budget(s);
    if (s->dir_in_memory != nullptr) {
        log_info(s->lg,
                 "%s is on a tmpfs or ramfs, whose files count as memory of "
                 "the container: they get %s of it, and the node the other "
                 "half",
                 s->dir_in_memory, size_text_of(s->memory_limit.files).text);
    }
    s->gauge = (struct gauge){
        .system = {.ctx = s, .resident = resident, .trim = return_free_pages},
        .budget = &s->budget,
    };
}

void server_memory_turn(struct server *s)
{
    struct raftnode *rn = s->host.node;
    struct account *account = http_net_account(s->host.net);
    struct gauge_counts counts = {.store = kvstore_memory(machine_store(rn)),
                                  .log = raftnode_held_bytes(rn),
                                  .clients = account->used};

    gauge_update(&s->gauge, counts, uv_now(&s->loop));
    account->limit = (size_t)min_u64(s->gauge.clients_max, ACCOUNT_UNLIMITED);
    http_net_limit_sockets(s->host.net, (size_t)s->budget.peer_sockets);
    machine_limit_store(rn, s->gauge.store_max);
    flow_set_memory(rn, (struct flow_memory){.state = s->gauge.store_max,
                                             .log = s->budget.log,
                                             .proposals = s->budget.requests,
                                             .window = s->budget.window});
}

/* Check whether our memory limit has changed, and adapt to it. Kubernetes can
 * resize a running container. */
static void follow_limit(struct server *s)
{
    struct memory_limit limit;

    if (!find_limit(s->dir_in_memory, &limit)) {
        return;
    }
    s->memory_limit = limit;
    if (limit.bytes == s->budget.memory) {
        return;
    }
    log_info(s->lg, "the memory limit has changed from %s to %s",
             size_text_of(s->budget.memory).text,
             size_text_of(limit.bytes).text);
    make_budget(s);
    struct machine_config cfg = server_machine_config(s->o, &s->budget);

    machine_resize(s->host.node, &cfg);
    if (s->host.transport != nullptr) {
        transport_limit_queues(s->host.transport, (size_t)s->budget.queue);
    }
}

void server_memory_tick(struct server *s)
{
    uint64_t applied = raftnode_applied_bytes(s->host.node);

    if (uv_now(&s->loop) < s->review_ms) {
        return;
    }
    s->review_ms = uv_now(&s->loop) + REVIEW_INTERVAL_MS;
    follow_limit(s);
    if (applied - s->applied_at_review < QUIET_BYTES) {
        return_free_pages(s);
    }
    s->applied_at_review = applied;
}
