/* Check that a node uses its state machine only through struct machine. The
 * machine of these clusters is not a key-value store but a tape, to which each
 * entry appends its text. It has no optional function but check(). */

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/endian.h"
#include "src/node/machine_services.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

/* An entry consists of the request id, which has 8 bytes, and a text. */
#define ID_SIZE 8

struct tape {
    struct raftnode *rn;
    struct buf text;
    unsigned parts; /* remaining parts of the current entry */
    bool is_slow;   /* apply each entry in three parts */
};

struct tape_image {
    struct machine_image base;
    struct buf text;
};

static struct tape *tapes[SIM_NODES_MAX + 1]; /* by the id of the node */

static int start(void *ctx, struct raftnode *rn,
                 const struct raftnode_recovered *found, struct errmsg *em)
{
    struct tape *t = ctx;

    (void)found;
    (void)em;
    t->rn = rn;
    return 0;
}

static void free_tape(void *ctx)
{
    struct tape *t = ctx;

    buf_release(&t->text);
    xfree(t);
}

static int check(void *ctx, const struct request *req)
{
    (void)ctx;
    return req->entry->len == ID_SIZE ? ERR_KEY_EMPTY : 0;
}

static bool apply(void *ctx, struct raft_entry *e, size_t *items)
{
    struct tape *t = ctx;
    struct request *req;

    assert_true(*items > 0);
    if (t->is_slow && t->parts == 0) {
        t->parts = 3;
    }
    if (t->parts > 1) {
        t->parts--;
        return true;
    }
    t->parts = 0;
    assert_int_equal(buf_append(&t->text, e->data + ID_SIZE, e->len - ID_SIZE),
                     0);
    req = raftnode_take_request(t->rn, get_be(e->data, 8), e->term);
    if (req != NULL) {
        raftnode_finish(t->rn, req, 0);
    }
    return false;
}

static struct machine_image *freeze(void *ctx)
{
    struct tape *t = ctx;
    struct tape_image *i = xcalloc(1, sizeof(*i));

    assert_int_equal(t->parts, 0);
    buf_init(&i->text, BUF_UNLIMITED);
    assert_int_equal(buf_append(&i->text, t->text.data, t->text.len), 0);
    return &i->base;
}

static int write_image(void *image, int (*sink)(void *arg, struct bytes piece),
                       void *arg)
{
    struct tape_image *i = image;

    i->base.bytes = i->text.len;
    return sink(arg, buf_bytes(&i->text));
}

static void free_image(struct machine_image *image)
{
    if (image != NULL) {
        buf_release(&((struct tape_image *)image)->text);
        xfree(image);
    }
}

static int adopt(void *ctx, const struct raft_snapshot *snap,
                 struct machine_image *image, struct errmsg *em)
{
    struct raft_snapshot_reader r = {.snap = snap};
    struct tape *t = ctx;
    uint8_t some[16];
    int64_t n;

    assert_int_equal(t->parts, 0);
    assert_null(image);
    buf_reset(&t->text);
    while ((n = raft_snapshot_read(&r, some, sizeof(some), em)) > 0) {
        assert_int_equal(buf_append(&t->text, some, (size_t)n), 0);
    }
    return (int)n;
}

static struct machine new_tape(uint64_t id)
{
    struct tape *t = xcalloc(1, sizeof(*t));

    buf_init(&t->text, BUF_UNLIMITED);
    tapes[id] = t;
    return (struct machine){
        .ctx = t,
        .start = start,
        .free = free_tape,
        .check = check,
        .apply = apply,
        .freeze = freeze,
        .write = write_image,
        .free_image = free_image,
        .adopt = adopt,
    };
}

/* Return a tape that requires level 3 of the cluster. */
static struct machine new_tape_of_level_3(uint64_t id)
{
    struct machine m = new_tape(id);

    m.level = 3;
    return m;
}

/* --- clients --- */

static int outcome;

static void on_done(struct request *req, int rc)
{
    (void)req;
    outcome = rc;
}

static int add(struct sim_cluster *c, uint64_t id, const char *text)
{
    struct raftnode *rn = c->nodes[id].node;
    size_t len = strlen(text);
    struct request req;

    request_init(&req, REQUEST_WRITE, on_done);
    req.id = raftnode_new_request_id(rn);
    req.entry = raft_entry_alloc(RAFT_ENTRY_NORMAL, ID_SIZE + len);
    put_be(req.entry->data, req.id, 8);
    memcpy(req.entry->data + ID_SIZE, text, len);
    outcome = 1;
    raftnode_submit(rn, &req);
    for (int i = 0; i < 20 && outcome > 0; i++) {
        sim_run(c, 1);
    }
    if (outcome > 0) {
        raftnode_cancel(rn, &req);
    }
    return outcome;
}

static void expect_tapes(const struct sim_cluster *c, const char *text)
{
    for (uint64_t id = 1; id <= c->o.n; id++) {
        struct bytes is = buf_bytes(&tapes[id]->text);

        assert_int_equal(is.len, strlen(text));
        assert_memory_equal(is.data, text, is.len);
    }
}

/* --- tests --- */

TEST(test_entries_come_to_every_machine_in_order)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .machine = new_tape);
    uint64_t leader = sim_elect(c);

    assert_int_equal(add(c, leader, "one "), 0);
    assert_int_equal(add(c, sim_other(leader), "two "), 0);
    assert_int_equal(add(c, leader, ""), ERR_KEY_EMPTY);
    assert_int_equal(add(c, leader, "three"), 0);
    sim_run(c, 2);
    expect_tapes(c, "one two three");
}

TEST(test_level_3)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .machine = new_tape_of_level_3,
                                    .level = 3, .snapshot_count = 2);
    uint64_t leader = sim_elect(c);

    assert_int_equal(add(c, leader, "one "), 0);
    assert_int_equal(add(c, sim_other(leader), "two"), 0);
    sim_run(c, 2);
    expect_tapes(c, "one two");
}

/* The nodes of a cluster at level 2 stop at an entry that requires level 3. */
TEST(test_entry_below_its_level)
{
    struct sim_cluster *c =
        CLUSTER(.n = 1, .machine = new_tape_of_level_3, .level = 2);
    const char *why;

    assert_int_equal(sim_elect(c), 1);
    assert_true(add(c, 1, "one") > 0); /* no outcome */
    assert_int_equal(raftnode_get_condition(c->nodes[1].node, &why),
                     RAFTNODE_FAILED);
    assert_non_null(strstr(why, "different lists of members"));
    assert_int_equal(tapes[1]->text.len, 0);
}

/* No snapshot contains an entry that is only partly applied. */
TEST(test_entries_in_parts)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .machine = new_tape, .snapshot_count = 1);
    uint64_t leader = sim_elect(c);

    for (uint64_t id = 1; id <= c->o.n; id++) {
        tapes[id]->is_slow = true;
    }
    assert_int_equal(add(c, leader, "a"), 0);
    assert_int_equal(add(c, leader, "b"), 0);
    assert_int_equal(add(c, leader, "c"), 0);
    sim_run(c, 2);
    expect_tapes(c, "abc");
}

TEST(test_snapshot_of_the_leader_replaces_the_state)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .machine = new_tape, .snapshot_count = 2);
    uint64_t leader = sim_elect(c);
    uint64_t away = sim_other(leader);

    assert_int_equal(add(c, leader, "1"), 0);
    sim_isolate(c, away, true);
    for (int i = 0; i < 8; i++) {
        assert_int_equal(add(c, leader, "2"), 0);
    }
    assert_true(memory_storage_first_index(&c->nodes[leader].node->log) >
                c->nodes[away].node->applied + 1);
    sim_isolate(c, away, false);
    sim_run(c, 30);
    expect_tapes(c, "122222222");
}

TEST(test_state_after_a_crash)
{
    struct sim_cluster *c =
        CLUSTER(.n = 1, .machine = new_tape, .snapshot_count = 2);

    assert_int_equal(sim_elect(c), 1);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(add(c, 1, "x"), 0);
    }
    sim_crash(c, 1, SIM_CRASH_DROP);
    sim_start_now(c, 1, false);
    assert_int_equal(sim_elect(c), 1);
    sim_run(c, 2);
    expect_tapes(c, "xxxxx");
}
