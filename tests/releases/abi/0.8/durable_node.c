/* A group of one node that keeps its log on disk. Each run appends a word to
 * the log and prints all words that are in it.
 *
 *   cc -o durable_node durable_node.c \
 *      $(pkg-config --cflags --libs etcdraft-store)
 *   ./durable_node node.data hello */

#include <etcdraft/store.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct etcdraft_store *store;
static struct etcdraft *node;
static struct etcdraft_errmsg why;
static uint64_t term; /* the current term, or 0 if not known yet */

static void must(int rc)
{
    if (rc < 0) {
        fprintf(stderr, "%s: %s\n", etcdraft_err_str(rc), why.text);
        exit(1);
    }
}

static void start(const char *dir)
{
    must(etcdraft_store_open(&(struct etcdraft_store_options){.dir = dir},
                             &store, &why));
    node = etcdraft_new(&(struct etcdraft_config){
        .id = 1,
        .election_ticks = 10,
        .heartbeat_ticks = 1,
        .storage = etcdraft_store_storage(store),
        .max_size_per_msg = 1024 * 1024,
        .max_inflight_msgs = 256,
        .check_quorum = true,
        .pre_vote = true,
        .seed = 1, /* give each node a different seed */
    });
    must(etcdraft_found(node, &(struct etcdraft_peer){.id = 1}, 1));
}

/* Apply a committed entry. Returns true if it is the word that we proposed in
 * this run. */
static bool apply(const struct etcdraft_entry *e)
{
    struct etcdraft_conf_state members;
    int changed = etcdraft_apply_conf_entry(node, e, &members);

    must(changed);
    etcdraft_conf_state_release(&members);
    if (changed || e->len == 0) { /* a new leader's first entry is empty */
        return false;
    }
    printf("%.*s\n", (int)e->len, (const char *)e->data);
    return e->term == term;
}

/* Do the work of one Ready. Returns true once our word has been applied. */
static bool work(void)
{
    struct etcdraft_ready rd;
    bool done = false;

    etcdraft_ready(node, &rd);
    if (rd.hard_state != NULL) {
        term = rd.hard_state->term;
    }
    /* Steps 1 and 2: write to the disk, and update the storage in memory. */
    must(etcdraft_store_save(store, &rd, &why));
    /* Step 3 would send rd.messages, but a single node has none. */
    /* Step 4: apply the committed entries. */
    for (size_t i = 0; i < rd.n_committed_entries; i++) {
        done |= apply(rd.committed_entries[i]);
    }
    etcdraft_advance(node); /* Step 5: tell the node that we are done. */
    return done;
}

int main(int argc, char **argv)
{
    const char *word = argc > 2 ? argv[2] : "hello";
    struct etcdraft_bytes data = {(const uint8_t *)word, strlen(word)};
    bool proposed = false;
    bool done = false;

    start(argc > 1 ? argv[1] : "node.data");
    while (!done) {
        etcdraft_tick(node); /* a real program does this every 100 ms */
        while (etcdraft_has_ready(node)) {
            done |= work();
        }
        if (!proposed) { /* fails until the node is the leader */
            proposed = etcdraft_propose(node, etcdraft_entry_new(0, data)) == 0;
        }
    }
    etcdraft_free(node);
    must(etcdraft_store_close(store, &why));
    return 0;
}
