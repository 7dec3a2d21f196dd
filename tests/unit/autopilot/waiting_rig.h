/* A process with --members for tests: db2, on a disk in memory. The tests write
 * the reports of the others. If db2 needs a running node, it gets one of a
 * simulated cluster. tests/sim runs whole clusters. */

#ifndef TESTS_UNIT_AUTOPILOT_WAITING_RIG_H
#define TESTS_UNIT_AUTOPILOT_WAITING_RIG_H

#include <errno.h>

#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/node/state.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory.h"
#include "src/autopilot/supervisor.h"
#include "tests/lib/archive_rig.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define URL(n)  "http://10.0.0." #n ":2380"
#define THREE   "db1=" URL(1) ",db2=" URL(2) ",db3=" URL(3)
#define TIMEOUT SIM_ELECTION_TICKS

static char urls[][32] = {"", URL(1), URL(2), URL(3), URL(4), URL(5), URL(6)};
static struct cluster_identity ours;
static const struct cluster_identity other = {.id = {3, [15] = 4}};

static struct sim_vfs *disk;
static struct seat_dir dir;
static struct seat_list list;
static struct supervisor_config cfg;
static struct supervisor *w;
static const struct supervisor_status *st;
static struct sim_cluster *cluster;
static struct errmsg em;

static struct seat_report others[7]; /* by the number in the URL */
static struct seat members[3];
static struct epoch rival_epoch; /* the only one of set_rival */
static uint64_t grant;           /* the id in the next response to a POST */
static size_t n_posts;
static struct call {
    uint64_t number;
    size_t to;
    bool is_post;
    bool is_anonymous;
} calls[16];
static size_t n_calls;

static inline void on_call(void *ctx, uint64_t call, const char *from,
                           const char *url, struct bytes post, uint64_t ticks)
{
    assert_true(n_calls < ARRAY_LEN(calls));
    calls[n_calls++] =
        (struct call){call, (size_t)(url[strlen("http://10.0.0.")] - '0'),
                      post.len > 0, from[0] == '\0'};
    n_posts += post.len > 0;
}

static inline void answer(struct call c)
{
    struct seat_report r = others[c.to];
    struct buf b = {0};

    r.granted = c.is_post ? grant : 0;
    seat_report_encode(&r, &b);
    supervisor_answer(w, c.number, buf_bytes(&b), r.state ? NULL : "it is off");
    buf_release(&b);
}

static inline void run(unsigned ticks)
{
    while (ticks-- > 0) {
        supervisor_tick(w);
        while (n_calls > 0) {
            answer(calls[--n_calls]);
        }
    }
}

/* Take steps and answer requests, without any tick, until nothing happens any
 * more. Returns the number of requests. */
static inline size_t run_steps(void)
{
    size_t n = 0;

    while (supervisor_step(w) || n_calls > 0) {
        for (; n_calls > 0; n++) {
            answer(calls[--n_calls]);
        }
        assert_true(n < 100);
    }
    return n;
}

static inline uint64_t read_clock(void *ctx)
{
    return (uint64_t)RIG_BEGIN * 1000000;
}

static inline void use_list(const char *text)
{
    seat_list_release(&list);
    assert_int_equal(seat_list_parse(text, &list, &em), 0);
}

static inline void set_up(void **state)
{
    disk = sim_vfs_new();
    assert_int_equal(
        seat_dir_open(&dir,
                      &(struct seat_dir_config){.fs = sim_vfs_base(disk),
                                                .data_dir = "d",
                                                .wal_dir = "d",
                                                .segment_bytes = 8192,
                                                .now_us = read_clock},
                      &em),
        0);
    use_list(THREE);
    cfg = (struct supervisor_config){.list = &list,
                                     .url = URL(2),
                                     .process = 2,
                                     .election_ticks = TIMEOUT,
                                     .tick_ms = 100,
                                     .dir = &dir,
                                     .seam = {.call = on_call}};
    ours = (struct cluster_identity){.level = 3, .id = {1, [15] = 2}};
    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        members[i] = (struct seat){urls[i + 1], NULL, i + 1, true};
    }
    memset(others, 0, sizeof(others));
    grant = n_posts = n_calls = 0;
}

static inline void tear_down(void **state)
{
    supervisor_free(w);
    w = NULL;
    seat_list_release(&list);
    seat_dir_close(&dir);
    sim_vfs_free(disk);
    archive_rig_end();
}

static inline void start(void)
{
    supervisor_free(w);
    w = supervisor_new(&cfg);
    st = supervisor_status(w);
}

static inline struct seat_report *set_empty(size_t i)
{
    others[i] = (struct seat_report){.state = SEAT_EMPTY,
                                     .process = 100 + i,
                                     .url = urls[i],
                                     .list = list,
                                     .counts_writes = true};
    return &others[i];
}

static inline struct seat_report *set_running(size_t i, uint64_t leader)
{
    struct seat_report *r = set_empty(i);

    r->state = SEAT_RUNNING;
    r->id = i;
    r->cluster = ours;
    r->leader = leader;
    r->members = (struct seat_list){members, ARRAY_LEN(members)};
    r->last_index = 1;
    r->is_loaded = true;
    return r;
}

/* Let the log of `r` end at `index`, and be committed up to there. */
static inline void set_committed(struct seat_report *r, uint64_t index)
{
    r->commit = r->last_index = index;
}

/* Let db`i` run another cluster, which has had five writes. */
static inline struct seat_report *set_rival(size_t i, uint64_t leader)
{
    struct seat_report *r = set_running(i, leader);

    rival_epoch =
        (struct epoch){.id = 99, .term = 1, .first_index = 1, .n_writes = 5};
    r->cluster = other;
    r->lineage = (struct lineage){.epochs = &rival_epoch, .n_epochs = 1};
    r->term = r->last_term = 1;
    r->commit = r->last_index = r->revision = 6;
    r->n_present = leader == 0 ? 0 : 2;
    return r;
}

/* Give the directory the files of member `id`, from the seat `url`. */
static inline void put_data(uint64_t id, const char *url)
{
    struct raftnode_peer peers[] = {{1, URL(1)}, {id, url}};

    assert_int_equal(seat_dir_begin(&dir, id, &ours, peers, 2, &em), 0);
}

/* Start as member 2, with a node that has lost its leader unless `is_led`. */
static inline void start_running(bool is_led)
{
    cluster = CLUSTER(.n = 3, .level = 3);
    assert_int_equal(sim_put_now(cluster, sim_elect(cluster), "/a", "1"), 0);
    sim_run(cluster, TIMEOUT);
    if (!is_led) {
        sim_isolate(cluster, 2, true);
        sim_run(cluster, 8 * TIMEOUT);
    }
    ours = *members_identity(cluster->nodes[2].node);
    put_data(2, cfg.url);
    start();
    assert_int_equal(st->order, SUPERVISOR_OPEN);
    cluster->nodes[2].node->cfg.seat.list = seat_list_hash(&list);
    supervisor_started(w, cluster->nodes[2].node);
}

static inline void expect(enum supervisor_order order, const char *word,
                          const char *text)
{
    const char *found = waiting_cause_word(st->cause);

    if (st->order != order || strcmp(found, word) != 0 ||
        strstr(st->reason, text) == NULL) {
        fail_msg("order %d, %s: %s", st->order, found, st->reason);
    }
}

/* Expect that the running node has to close, and close it. */
static inline void expect_stop(void)
{
    run(2 * TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_CLOSE);
    supervisor_ended(w, 0, NULL);
}

/* Expect that the closed node waits for good, and leaves its files alone. */
static inline void expect_waiting(const char *word, const char *text)
{
    uint64_t id = dir.id;

    run(10 * TIMEOUT);
    expect(SUPERVISOR_CLOSE, word, text);
    assert_int_equal(dir.id, id);
}

static inline bool exists(const char *path)
{
    return vfs_exists(sim_vfs_base(disk), path);
}

/* Let the leader grant the id 4, and expect that the node starts with it. */
static inline void expect_return(void)
{
    static uint64_t replaced = 2;
    struct raftnode_config node = {0};

    members[1].id = grant = 4;
    others[1].removed = &replaced;
    others[1].n_removed = 1;
    run(TIMEOUT);
    assert_int_equal(st->order, SUPERVISOR_OPEN);
    supervisor_configure(w, &node);
    assert_int_equal(node.id, 4);
    assert_true(node.join);
    assert_int_equal(node.n_cluster, 3);
    assert_int_equal(node.cluster[2].id, 4);
}

static inline uint64_t reported_state(void)
{
    struct seat_report r;
    struct buf b = {0};

    supervisor_get(w, &b);
    assert_int_equal(seat_report_decode(buf_bytes(&b), &r), 0);
    uint64_t state = r.state;
    seat_report_release(&r);
    buf_release(&b);
    return state;
}

#endif /* TESTS_UNIT_AUTOPILOT_WAITING_RIG_H */
