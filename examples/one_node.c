/* The smallest use of libetcdraft: a group of one node that commits one entry.
 *
 *   cc one_node.c $(pkg-config --cflags --libs etcdraft) */

#include <etcdraft/etcdraft.h>

#include <stdio.h>

/* Apply a committed entry, which is a change of the members or the entry that
 * this program has proposed. Returns whether it is the latter. */
static bool apply(struct etcdraft *node, const struct etcdraft_entry *e)
{
    struct etcdraft_conf_state members;
    int changed = etcdraft_apply_conf_entry(node, e, &members);

    etcdraft_conf_state_release(&members);
    if (changed != 0 || e->len == 0) { /* a new leader's first entry is empty */
        return false;
    }
    printf("applied %.*s\n", (int)e->len, (const char *)e->data);
    return true;
}

/* Do the work of one Ready. Returns whether the proposed entry was applied. */
static bool work(struct etcdraft *node, struct etcdraft_memory_storage *log)
{
    struct etcdraft_ready rd;
    bool done = false;

    etcdraft_ready(node, &rd);
    /* 1. Write rd.entries and rd.hard_state to a disk here, and sync it. */
    etcdraft_memory_storage_save(log, &rd); /* 2. Update the log in memory. */
    /* 3. Send rd.messages here; a group of one has none. */
    for (size_t i = 0; i < rd.n_committed_entries; i++) { /* 4. Apply. */
        done |= apply(node, rd.committed_entries[i]);
    }
    etcdraft_advance(node); /* 5. Finish the Ready. */
    return done;
}

int main(void)
{
    struct etcdraft_memory_storage log;
    struct etcdraft_peer self = {.id = 1};
    struct etcdraft_bytes hello = {(const uint8_t *)"hello", 5};
    bool proposed = false;
    bool done = false;

    etcdraft_memory_storage_init(&log, NULL);
    struct etcdraft *node = etcdraft_new(&(struct etcdraft_config){
        .id = 1,
        .election_ticks = 10,
        .heartbeat_ticks = 1,
        .storage = &log.base,
        .max_inflight_msgs = 256,
        .seed = 1,
    });
    if (etcdraft_bootstrap(node, &self, 1) < 0) {
        return 1;
    }
    while (!done) {
        etcdraft_tick(node); /* a real program does this every 100 ms */
        while (etcdraft_has_ready(node)) {
            done |= work(node, &log);
        }
        if (!proposed) { /* fails until the node is the leader */
            proposed =
                etcdraft_propose(node, etcdraft_entry_new(0, hello)) == 0;
        }
    }
    etcdraft_free(node);
    etcdraft_memory_storage_release(&log);
    return 0;
}
