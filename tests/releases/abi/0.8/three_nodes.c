/* A complete libetcdraft program that runs three nodes in one process.
 *
 * They elect a leader, which accepts three proposals and then hands over to
 * another node. Storage is in memory, and a function acts as the network. */

#include <etcdraft/etcdraft.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 3

struct node {
    uint64_t id;
    struct etcdraft *raft;
    struct etcdraft_memory_storage storage; /* stands in for the disk */
    uint64_t applied;
    bool leads;
};

static struct node nodes[NODES];

static void must(int rc, const char *what)
{
    if (rc < 0) {
        fprintf(stderr, "%s: %s\n", what, etcdraft_err_str(rc));
        exit(1);
    }
}

/* Start a member of a new group. All members must start with the same peers. */
static void start(struct node *n, uint64_t id)
{
    struct etcdraft_peer peers[NODES] = {{.id = 1}, {.id = 2}, {.id = 3}};

    n->id = id;
    etcdraft_memory_storage_init(&n->storage, NULL);
    n->raft = etcdraft_new(&(struct etcdraft_config){
        .id = id,
        .election_ticks = 10,
        .heartbeat_ticks = 1,
        .storage = &n->storage.base,
        .max_size_per_msg = 1024 * 1024,
        .max_inflight_msgs = 256,
        .check_quorum = true,
        .pre_vote = true,
        .seed = id, /* a real program uses a random number */
    });
    must(etcdraft_bootstrap(n->raft, peers, NODES), "bootstrap");
}

/* Apply a committed entry, and print it if it holds one of our words. */
static void apply(struct node *n, const struct etcdraft_entry *e)
{
    struct etcdraft_conf_state members;
    int changed = etcdraft_apply_conf_entry(n->raft, e, &members);

    must(changed, "configuration change");
    etcdraft_conf_state_release(&members);
    n->applied = e->index;
    if (!changed && e->len > 0) { /* a new leader's first entry is empty */
        printf("node %d applies %d: %.*s\n", (int)n->id, (int)e->index,
               (int)e->len, (const char *)e->data);
    }
}

/* Send a message. We encode and decode it, as we would for a real network. */
static void send(const struct etcdraft_message *m)
{
    struct etcdraft_message received;
    size_t len;
    uint8_t *p = etcdraft_message_marshal(m, &len);

    must(etcdraft_message_decode((struct etcdraft_bytes){p, len}, &received),
         "decode");
    must(etcdraft_step(nodes[m->to - 1].raft, &received), "step");
    etcdraft_message_release(&received);
    etcdraft_memory_free(p);
}

/* Process one Ready. We must store, send, apply and advance, in this order. */
static void work(struct node *n)
{
    struct etcdraft_ready rd;

    etcdraft_ready(n->raft, &rd);
    if (rd.soft_state != NULL) {
        n->leads = rd.soft_state->role == ETCDRAFT_LEADER;
    }
    etcdraft_memory_storage_save(&n->storage, &rd);
    for (size_t i = 0; i < rd.n_messages; i++) {
        send(&rd.messages[i]);
    }
    for (size_t i = 0; i < rd.n_committed_entries; i++) {
        apply(n, rd.committed_entries[i]);
    }
    etcdraft_advance(n->raft);
}

/* Keep going until no node has any work left. */
static void settle(void)
{
    for (size_t i = 0, idle = 0; idle < NODES; i = (i + 1) % NODES) {
        idle++;
        if (etcdraft_has_ready(nodes[i].raft)) {
            work(&nodes[i]);
            idle = 0;
        }
    }
}

/* Return the leader. If there is none, tick the nodes until they elect one. */
static struct node *leader(void)
{
    for (size_t i = 0;; i = (i + 1) % NODES) {
        if (nodes[i].leads) {
            return &nodes[i];
        }
        etcdraft_tick(nodes[i].raft);
        settle();
    }
}

int main(void)
{
    static const char *const words[] = {"paxos", "is", "hard"};

    for (size_t i = 0; i < NODES; i++) {
        start(&nodes[i], i + 1);
    }
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        struct etcdraft_bytes data = {(const uint8_t *)words[i],
                                      strlen(words[i])};

        must(etcdraft_propose(leader()->raft, etcdraft_entry_new(0, data)),
             words[i]);
        settle();
    }
    etcdraft_transfer_leader(leader()->raft, leader()->id % NODES + 1);
    settle();
    for (size_t i = 0; i < NODES; i++) {
        printf("node %d has applied %d%s\n", (int)nodes[i].id,
               (int)nodes[i].applied, nodes[i].leads ? ", it leads" : "");
        etcdraft_free(nodes[i].raft);
        etcdraft_memory_storage_release(&nodes[i].storage);
    }
    return 0;
}
