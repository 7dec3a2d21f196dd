/* With asynchronous storage, a node keeps working while its disk is busy.
 *
 * Three nodes run in one process, as in three_nodes.c. A queue stands in for
 * each node's disk, where a real program would use a thread. The order matters:
 * first write to the disk, then update the storage that the node reads, and
 * then deliver the responses. Vote requests must wait for the disk too. */

#include <etcdraft/etcdraft.h>

#include <stdio.h>
#include <stdlib.h>

#define NODES     3
#define QUEUE_MAX 64

struct node {
    struct etcdraft *raft;
    struct etcdraft_memory_storage storage;
    struct etcdraft_message disk[QUEUE_MAX]; /* MsgStorageAppend and MsgVote */
    size_t n_disk;
};

static struct node nodes[NODES];

static void must(int rc, const char *what)
{
    if (rc < 0) {
        fprintf(stderr, "%s: %s\n", what, etcdraft_err_str(rc));
        exit(1);
    }
}

static void start(struct node *n, uint64_t id)
{
    struct etcdraft_peer peers[NODES] = {{.id = 1}, {.id = 2}, {.id = 3}};

    etcdraft_memory_storage_init(&n->storage, NULL);
    n->raft = etcdraft_new(&(struct etcdraft_config){
        .id = id,
        .election_ticks = 10,
        .heartbeat_ticks = 1,
        .storage = &n->storage.base,
        .async_storage_writes = true,
        .max_inflight_msgs = 256,
        .seed = id,
    });
    must(etcdraft_bootstrap(n->raft, peers, NODES), "bootstrap");
}

/* Pass each message to the node that it is addressed to. This may be the node
 * that sent it. */
static void deliver(const struct etcdraft_message *m, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        must(etcdraft_step(nodes[m[i].to - 1].raft, &m[i]), "step");
    }
}

static void apply(struct node *n, const struct etcdraft_message *m)
{
    for (size_t i = 0; i < m->entries.len; i++) {
        const struct etcdraft_entry *e = m->entries.items[i];
        struct etcdraft_conf_state members;
        int changed = etcdraft_apply_conf_entry(n->raft, e, &members);

        must(changed, "configuration change");
        etcdraft_conf_state_release(&members);
        if (!changed && e->len > 0) {
            printf("node %d applies %.*s\n", (int)(n - nodes + 1), (int)e->len,
                   (const char *)e->data);
        }
    }
    deliver(m->responses, m->n_responses);
}

/* Process one Ready. We copy the messages that must wait for the disk, because
 * the next Ready invalidates them. */
static void take_ready(struct node *n)
{
    struct etcdraft_ready rd;

    etcdraft_ready(n->raft, &rd);
    for (size_t i = 0; i < rd.n_messages; i++) {
        const struct etcdraft_message *m = &rd.messages[i];

        if (m->type == ETCDRAFT_MSG_STORAGE_APPLY) {
            apply(n, m);
        } else if (m->type == ETCDRAFT_MSG_STORAGE_APPEND ||
                   m->type == ETCDRAFT_MSG_VOTE) {
            must(n->n_disk < QUEUE_MAX ? 0 : -1, "queue of the disk");
            etcdraft_message_copy(&n->disk[n->n_disk++], m);
        } else {
            deliver(m, 1);
        }
    }
}

/* Pretend that the disk has written and synced everything in its queue, and
 * deliver the messages that were waiting for that. */
static void disk_is_done(struct node *n)
{
    for (size_t i = 0; i < n->n_disk; i++) {
        struct etcdraft_message *m = &n->disk[i];

        if (m->type == ETCDRAFT_MSG_VOTE) {
            deliver(m, 1);
        } else {
            struct etcdraft_hard_state hs = {m->term, m->vote, m->commit};

            /* We never compact the log, so m->snapshot is never set. */
            if (hs.term != 0) { /* 0 means the hard state is unchanged */
                etcdraft_memory_storage_set_hard_state(&n->storage, &hs);
            }
            etcdraft_memory_storage_append(&n->storage, m->entries.items,
                                           m->entries.len);
            deliver(m->responses, m->n_responses);
        }
        etcdraft_message_release(m);
    }
    n->n_disk = 0;
}

int main(void)
{
    struct etcdraft_bytes hello = {(const uint8_t *)"hello", 5};
    bool proposed = false;

    for (size_t i = 0; i < NODES; i++) {
        start(&nodes[i], i + 1);
    }
    for (int round = 0; round < 100; round++) {
        for (struct node *n = nodes; n < nodes + NODES; n++) {
            disk_is_done(n); /* finish the writes from the previous round */
            etcdraft_tick(n->raft);
            while (etcdraft_has_ready(n->raft)) {
                take_ready(n);
            }
        }
        if (!proposed) {
            proposed = etcdraft_propose(nodes[0].raft,
                                        etcdraft_entry_new(0, hello)) == 0;
        }
    }
    for (size_t i = 0; i < NODES; i++) {
        etcdraft_free(nodes[i].raft);
        etcdraft_memory_storage_release(&nodes[i].storage);
    }
    return 0;
}
