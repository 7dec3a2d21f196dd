/* Goal: a founder that has lost its disk does not help to elect a leader
 * without committed entries, and a new group gets a leader. Method: scenarios
 * with three founders, and random groups that lose messages, processes and
 * disks. */

#include "tests/lib/raft_fixture.h"

#include "src/base/rng.h"

#define GROUPS    (TEST_SANITIZED ? 100 : 1000)
#define STEPS     300
#define MEMBERS   3
#define INDEX_MAX 1000

static struct node *nodes[MEMBERS + 1]; /* by id; `raw` is NULL if stopped */
static size_t n_founders;
static struct rng rng;

/* Start the founder `id` with its disk, or with an empty one. */
static void start(uint64_t id, bool is_empty)
{
    const struct raft_peer peers[] = {{.id = 1}, {.id = 2}, {.id = 3}};

    if (is_empty) {
        nodes[id] = NODE(.id = id, .seed = 1 + rng_below(&rng, 1000000));
    } else {
        node_start(nodes[id]);
    }
    assert_int_equal(rawnode_found(nodes[id]->raw, peers, n_founders), 0);
    node_drain(nodes[id]);
}

static void start_group(size_t n, uint64_t seed)
{
    rng_seed(&rng, seed);
    n_founders = n;
    for (uint64_t id = 1; id <= MEMBERS; id++) {
        nodes[id] = NULL;
    }
    for (uint64_t id = 1; id <= n; id++) {
        start(id, true);
    }
}

static bool is_up(uint64_t id)
{
    return id <= MEMBERS && nodes[id] != NULL && nodes[id]->raw != NULL;
}

static int deliver(const struct raft_message *m)
{
    return is_up(m->to) ? rawnode_step(nodes[m->to]->raw, m) : 0;
}

/* Deliver all messages, and return how many there were. */
static size_t exchange(void)
{
    size_t n = 0;

    for (uint64_t id = 1; id <= MEMBERS; id++) {
        struct message_queue *q;

        if (!is_up(id)) {
            continue;
        }
        node_drain(nodes[id]);
        q = &nodes[id]->sent;
        for (size_t i = 0; i < q->len; i++) {
            (void)!deliver(&q->items[i]);
        }
        n += q->len;
        message_queue_reset(q);
    }
    return n;
}

static void tick(int times)
{
    while (times-- > 0) {
        for (uint64_t id = 1; id <= MEMBERS; id++) {
            if (is_up(id)) {
                rawnode_tick(nodes[id]->raw);
            }
        }
        while (exchange() > 0) {
        }
    }
}

/* Return a leader that accepts proposals, or 0. */
static uint64_t leader(void)
{
    for (uint64_t id = 1; id <= MEMBERS; id++) {
        if (is_up(id) && nodes[id]->r->role == RAFT_LEADER) {
            return id;
        }
    }
    return 0;
}

static void put(const char *data)
{
    assert_int_equal(node_offer(nodes[leader()], data), 0);
    while (exchange() > 0) {
    }
}

/* --- scenarios --- */

/* [raft-rules NEW-11] */
TEST(test_first_leader_needs_all_founders)
{
    start_group(3, 1);
    node_stop(nodes[3]);
    tick(100);
    assert_int_equal(leader(), 0);
    start(3, false);
    tick(60);
    assert_int_not_equal(leader(), 0);
    /* From now on, a majority is sufficient. */
    node_stop(nodes[leader()]);
    tick(60);
    assert_int_not_equal(leader(), 0);
}

/* Founder 3 misses an entry, and founder 2 loses its disk. Without founder 1,
 * the entry must not be forgotten [raft-rules NEW-11]. */
TEST(test_founder_without_its_disk_does_not_vote)
{
    uint64_t a;
    uint64_t b;
    uint64_t c;

    start_group(3, 1);
    tick(60);
    a = leader();
    b = a % 3 + 1;
    c = b % 3 + 1;
    node_stop(nodes[c]);
    put("precious");
    node_stop(nodes[a]);
    start(b, true);
    start(c, false);
    tick(300);
    assert_int_equal(leader(), 0);
    assert_int_equal(nodes[b]->r->term, 1);
    /* A restart does not give it a vote. */
    node_stop(nodes[b]);
    start(b, false);
    tick(300);
    assert_int_equal(leader(), 0);
    start(a, false);
    tick(60);
    assert_int_equal(leader(), a);
    assert_int_equal(raft_log_last_index(&nodes[b]->r->log), 3);
}

/* The first leader fails before it has sent an entry to founder 3, which has
 * voted, and so has its disk [raft-rules NEW-11]. */
TEST(test_founder_without_entries_may_have_its_disk)
{
    start_group(3, 1);
    assert_int_equal(rawnode_campaign(nodes[1]->raw), 0);
    while (nodes[1]->r->role != RAFT_LEADER) {
        (void)exchange();
    }
    node_drain(nodes[1]);
    message_queue_reset(&nodes[1]->sent);
    node_stop(nodes[1]);
    start(1, false);
    tick(60);
    assert_int_not_equal(leader(), 0);
}

static int beat(uint64_t to)
{
    return node_receive_rc(nodes[to],
                           MSG(HEARTBEAT, 7, to, .term = 5, .commit = 1));
}

/* A single founder may have lost its disk, while members that were added later
 * still run [raft-rules NEW-11]. */
TEST(test_single_founder_listens_first)
{
    start_group(1, 1);
    tick(29);
    assert_int_equal(leader(), 0);
    assert_int_equal(beat(1), ERR_LOG_MISMATCH);
    tick(29);
    assert_int_equal(leader(), 0);
    tick(20);
    assert_int_equal(leader(), 1);
}

/* With a higher term, the founder would look as if it had voted, and so had its
 * disk [raft-rules NEW-11]. */
TEST(test_responses_do_not_end_the_first_term)
{
    struct node *n;

    start_group(3, 1);
    n = nodes[1];
    for (uint64_t term = 1; term <= 2; term++) {
        node_receive(n, MSG(PRE_VOTE_RESP, 2, 1, .term = term, .reject = true));
        node_receive(n, MSG(HEARTBEAT_RESP, 2, 1, .term = term));
        assert_int_equal(n->r->term, 1);
    }
}

/* A member that is added later may be started with the same founders. */
TEST(test_only_founders_found)
{
    const struct raft_peer peers[] = {{.id = 1}, {.id = 2}};
    struct node *n = NODE(.id = 3);

    assert_int_equal(rawnode_found(n->raw, peers, 2), 0);
    assert_int_equal(rawnode_found(n->raw, NULL, 0), 0);
    assert_int_equal(raft_log_last_index(&n->r->log), 0);
    node_receive(n, MSG(HEARTBEAT, 1, 3, .term = 2));
    assert_int_equal(n->r->lead, 1);
}

/* A member that was added later has lost its disk if it has a vote, but no
 * entry [raft-rules NEW-11]. */
TEST(test_added_member_without_entries_does_not_vote)
{
    struct node *n = NODE(.id = 3);

    for (int is_empty = 1; is_empty >= 0; is_empty--) {
        assert_int_equal(rawnode_found(n->raw, NULL, 0), 0);
        node_receive(n, MSG(VOTE, 1, 3, .term = 4, .index = 5, .log_term = 3));
        node_drain(n);
        assert_int_equal(n->sent.len, 1);
        assert_int_equal(n->sent.items[0].reject, is_empty);
        n = NODE(.id = 3, .log = TERMS(1));
    }
    /* Before its first term, it cannot even refuse a pre-vote. */
    n = NODE(.id = 3);
    assert_int_equal(rawnode_found(n->raw, NULL, 0), 0);
    node_receive(n, MSG(PRE_VOTE, 1, 3, .term = 4, .index = 5, .log_term = 3));
    assert_int_equal(drop_messages(n), 0);
}

/* --- random groups --- */

static uint64_t committed[INDEX_MAX]; /* terms of the entries, by index */

/* Compare the entries that a node has applied with those of the others. */
static void check_applied(struct node *n)
{
    for (size_t i = 0; i < n->applied.len; i++) {
        const struct raft_entry *e = n->applied.items[i];

        assert_true(e->index < INDEX_MAX);
        if (committed[e->index] == 0) {
            committed[e->index] = e->term;
        }
        assert_int_equal(committed[e->index], e->term);
    }
    raft_entries_reset(&n->applied);
}

/* Deliver the messages of a node. Some are lost, and some arrive twice. */
static void send_some(struct node *n)
{
    node_drain(n);
    check_applied(n);
    for (size_t i = 0; i < n->sent.len; i++) {
        for (uint64_t k = rng_below(&rng, 8); k > 0 && k < 8; k /= 7) {
            (void)!deliver(&n->sent.items[i]);
        }
    }
    message_queue_reset(&n->sent);
}

/* Return whether the disk of node `id` may be lost: always that of node 1, and
 * that of node 2 as soon as node 3 has an entry of a leader. */
static bool is_disk_expendable(uint64_t id)
{
    uint64_t last = memory_storage_last_index(&nodes[3]->ms);
    uint64_t term = 0;

    return id == 1 ||
           (id == 2 &&
            nodes[3]->ms.base.ops->term(&nodes[3]->ms.base, last, &term) == 0 &&
            term > 1);
}

/* Stop or start a node. */
static void disturb(uint64_t id)
{
    if (is_up(id)) {
        node_stop(nodes[id]);
        message_queue_reset(&nodes[id]->sent);
    } else {
        start(id, is_disk_expendable(id) && rng_below(&rng, 3) == 0);
    }
}

/* A group may lose the disks of a majority, but not its entries, as long as one
 * disk has some of them [raft-rules NEW-11, INV-6]. */
TEST(test_lost_disks_lose_no_entry)
{
    size_t n_entries = 0;

    for (uint64_t seed = 1; seed <= GROUPS; seed++) {
        memset(committed, 0, sizeof(committed));
        start_group(MEMBERS, seed);
        for (int i = 0; i < STEPS; i++) {
            uint64_t id = 1 + rng_below(&rng, MEMBERS);

            if (rng_below(&rng, 40) == 0) {
                disturb(id);
            } else if (is_up(id)) {
                for (uint64_t t = rng_below(&rng, 6); t > 0; t--) {
                    rawnode_tick(nodes[id]->raw);
                }
                (void)!node_offer(nodes[id], "x");
                send_some(nodes[id]);
            }
        }
        for (size_t i = MEMBERS + 1; i < INDEX_MAX; i++) {
            n_entries += committed[i] != 0;
        }
    }
    assert_true(n_entries > GROUPS);
}
