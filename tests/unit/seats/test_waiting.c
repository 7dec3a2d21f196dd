/* Goal: a process with --members does the right thing for each state of its
 * directory and of the others. Method: the process is db2, on a disk in memory.
 * The tests write the reports of the others. If db2 needs a running node, it
 * gets one of a simulated cluster. tests/sim runs whole clusters. */

#include "src/seats/waiting.h"

#include <errno.h>

#include "src/base/text.h"
#include "src/members/members.h"
#include "src/node/state.h"
#include "src/os/vfs.h"
#include "src/seats/directory.h"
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
static struct waiting_config cfg;
static struct waiting *w;
static const struct waiting_status *st;
static struct sim_cluster *cluster;
static struct errmsg em;

static struct seat_report others[7]; /* by the number in the URL */
static struct seat members[3];
static uint64_t grant; /* the id in the next response to a POST */
static size_t n_posts;
static struct call {
    uint64_t number;
    size_t to;
    bool is_post;
} calls[16];
static size_t n_calls;

static void on_call(void *ctx, uint64_t call, const char *url,
                    struct bytes post, uint64_t ticks)
{
    assert_true(n_calls < ARRAY_LEN(calls));
    calls[n_calls++] = (struct call){
        call, (size_t)(url[strlen("http://10.0.0.")] - '0'), post.len > 0};
    n_posts += post.len > 0;
}

static void answer(struct call c)
{
    struct seat_report r = others[c.to];
    struct buf b;

    r.granted = c.is_post ? grant : 0;
    buf_init(&b, BUF_UNLIMITED);
    seat_report_encode(&r, &b);
    waiting_answer(w, c.number, buf_bytes(&b), r.state ? NULL : "it is off");
    buf_release(&b);
}

static void run(unsigned ticks)
{
    while (ticks-- > 0) {
        waiting_tick(w);
        while (n_calls > 0) {
            answer(calls[--n_calls]);
        }
    }
}

static uint64_t read_clock(void *ctx)
{
    return (uint64_t)RIG_BEGIN * 1000000;
}

static void use_list(const char *text)
{
    seat_list_release(&list);
    assert_int_equal(seat_list_parse(text, &list, &em), 0);
}

static void set_up(void **state)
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
    cfg = (struct waiting_config){.list = &list,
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

static void tear_down(void **state)
{
    waiting_free(w);
    w = NULL;
    seat_list_release(&list);
    seat_dir_close(&dir);
    sim_vfs_free(disk);
    archive_rig_end();
}

FIXTURE(set_up, tear_down);

static void start(void)
{
    waiting_free(w);
    w = waiting_new(&cfg);
    st = waiting_status(w);
}

static struct seat_report *set_empty(size_t i)
{
    others[i] = (struct seat_report){
        .state = SEAT_EMPTY, .process = 100 + i, .url = urls[i], .list = list};
    return &others[i];
}

static struct seat_report *set_running(size_t i, uint64_t leader)
{
    struct seat_report *r = set_empty(i);

    r->state = SEAT_RUNNING;
    r->id = i;
    r->cluster = ours;
    r->leader = leader;
    r->members = (struct seat_list){members, ARRAY_LEN(members)};
    return r;
}

/* Give the directory the files of member `id`, from the seat `url`. */
static void put_data(uint64_t id, const char *url)
{
    struct raftnode_peer peers[] = {{1, URL(1)}, {id, url}};

    assert_int_equal(seat_dir_begin(&dir, id, &ours, peers, 2, &em), 0);
}

/* Start as member 2, with a node that has lost its leader unless `is_led`. */
static void start_running(bool is_led)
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
    assert_int_equal(st->order, WAITING_OPEN);
    cluster->nodes[2].node->cfg.seat.list = seat_list_hash(&list);
    waiting_started(w, cluster->nodes[2].node);
}

static void expect(enum waiting_order order, const char *word, const char *text)
{
    if (st->order != order || strcmp(st->word, word) != 0 ||
        strstr(st->reason.text, text) == NULL) {
        fail_msg("order %d, %s: %s", st->order, st->word, st->reason.text);
    }
}

/* Expect that the closed node waits for good, and leaves its files alone. */
static void expect_waiting(const char *word, const char *text)
{
    uint64_t id = dir.id;

    run(10 * TIMEOUT);
    expect(WAITING_CLOSE, word, text);
    assert_int_equal(dir.id, id);
}

static bool exists(const char *path)
{
    return vfs_exists(sim_vfs_base(disk), path);
}

/* Let the leader grant the id 4, and expect that the node starts with it. */
static void expect_return(void)
{
    static uint64_t replaced = 2;
    struct raftnode_config node = {0};

    members[1].id = grant = 4;
    others[1].removed = &replaced;
    others[1].n_removed = 1;
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
    waiting_configure(w, &node);
    assert_int_equal(node.id, 4);
    assert_true(node.join);
    assert_int_equal(node.n_cluster, 3);
    assert_int_equal(node.cluster[2].id, 4);
}

static uint64_t reported_state(void)
{
    struct seat_report r;
    struct buf b;

    buf_init(&b, BUF_UNLIMITED);
    waiting_get(w, &b);
    assert_int_equal(seat_report_decode(buf_bytes(&b), &r), 0);
    uint64_t state = r.state;
    seat_report_release(&r);
    buf_release(&b);
    return state;
}

/* --- with data --- */

TEST(test_data_starts_without_asking_anybody)
{
    start_running(true);
    waiting_tick(w);
    assert_int_equal(n_calls, 0);
    expect(WAITING_OPEN, "", "");
}

TEST(test_failing_disk_ends_the_process)
{
    put_data(2, URL(2));
    start();
    waiting_ended(w, -EIO, "read log: I/O error");
    run(1);
    expect(WAITING_EXIT, "disk", "read log: I/O error");
    assert_int_equal(dir.state, SEAT_DIR_USABLE);
}

TEST(test_volume_that_is_mounted_late_is_used)
{
    start();
    run(TIMEOUT);
    put_data(2, URL(2));
    dir.state = SEAT_DIR_EMPTY; /* the files came from outside */
    run(1);
    assert_int_equal(st->order, WAITING_OPEN);
}

/* --- taking a seat --- */

TEST(test_empty_node_takes_its_seat)
{
    set_running(1, 1);
    start();
    expect_waiting("seat", "db2 has no data; asking db1");
    expect_return();
}

TEST(test_unlisted_leader_is_found_through_a_follower)
{
    members[0].url = urls[4];
    set_running(3, 1);
    set_running(4, 1)->id = 1;
    start();
    run(TIMEOUT);
    expect_return();
}

TEST(test_held_seat_is_reported)
{
    char text[] = "member 2 has this seat";

    set_running(1, 1)->is_held = true;
    others[1].refusal = text;
    start();
    expect_waiting("holder", text);
}

TEST(test_grant_of_another_seat_is_ignored)
{
    set_running(1, 1);
    grant = 3;
    start();
    expect_waiting("seat", "");
}

TEST(test_doubled_grant_is_used_once)
{
    set_running(1, 1);
    start();
    while (n_calls == 0 || !calls[n_calls - 1].is_post) {
        while (n_calls > 0) {
            answer(calls[--n_calls]);
        }
        waiting_tick(w);
    }
    struct call post = calls[--n_calls];
    members[1].id = grant = 4;
    answer(post);
    waiting_ended(w, ERR_DAMAGED, "bad");
    answer(post);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
}

TEST(test_damaged_files_stay_until_the_grant)
{
    put_data(2, URL(2));
    set_running(1, 1);
    start();
    waiting_ended(w, ERR_DAMAGED, "crc mismatch");
    expect_waiting("seat", "crc mismatch");
    assert_int_equal(reported_state(), SEAT_UNUSABLE);
    assert_false(exists("d/aside"));
    expect_return();
    assert_true(exists("d/aside/raftexample-2"));
}

static enum seat_dir_state state_after_restart(void)
{
    struct seat_dir_config same = dir.cfg;

    seat_dir_close(&dir);
    assert_int_equal(seat_dir_open(&dir, &same, &em), 0);
    return dir.state;
}

/* Somebody may have repaired the files. */
TEST(test_next_process_reads_damaged_files_again)
{
    put_data(2, URL(2));
    start();
    waiting_ended(w, ERR_DAMAGED, "crc mismatch");
    assert_int_equal(seat_dir_inspect(&dir, &em), 0);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
    assert_int_equal(state_after_restart(), SEAT_DIR_USABLE);
}

TEST(test_lost_entries_count_as_damage)
{
    start_running(true);
    raftnode_fail_with_advice(cluster->nodes[2].node, SITUATION_ENTRIES_LOST,
                              "old image");
    waiting_ended(w, 0, NULL);
    assert_int_equal(dir.state, SEAT_DIR_DAMAGED);
    assert_int_equal(state_after_restart(), SEAT_DIR_DAMAGED);
    set_running(1, 1);
    expect_waiting("seat", "old image");
}

TEST(test_third_damage_waits_for_a_person)
{
    for (uint64_t id = 5; id < 8; id++) {
        put_data(id, URL(2));
        assert_int_equal(seat_dir_set_damaged(&dir, "bad", &em), 0);
    }
    members[1].id = 7;
    set_running(1, 1);
    start();
    expect_waiting("disk", "replace this disk, or delete d/aside");
    assert_int_equal(n_posts, 0);
    assert_int_equal(vfs_unlink(sim_vfs_base(disk), "d/aside/5"), 0);
    expect_waiting("seat", "bad");
}

TEST(test_replaced_member_takes_a_new_seat)
{
    start_running(false);
    members[1].id = 9;
    set_running(1, 1)->removed = (uint64_t[]){2};
    others[1].n_removed = 1;
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_CLOSE);
    assert_int_equal(n_posts, 0);
    waiting_ended(w, 0, NULL);
    expect_waiting("seat", "out of date");
    expect_return();
}

TEST(test_copy_of_another_seat_never_runs)
{
    put_data(3, URL(3));
    set_running(1, 0);
    start();
    expect_waiting("leader", "a copy of db3");
    set_running(1, 1);
    run(TIMEOUT);
    expect_return();
}

TEST(test_data_of_the_parent_is_kept)
{
    start_running(false);
    memcpy(set_running(1, 1)->cluster.id + 8, ours.id, 8);
    others[1].cluster.id[0] ^= 1;
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_CLOSE);
    waiting_ended(w, 0, NULL);
    expect_return();
    assert_true(exists("d/before-recover/raftexample-2"));
}

TEST(test_removed_node_that_is_not_listed_idles)
{
    use_list(URL(1) "," URL(3));
    start_running(true);
    raftnode_fail(cluster->nodes[2].node, RAFTNODE_REMOVED, "removed");
    waiting_ended(w, 0, NULL);
    set_running(1, 1);
    expect_waiting("left", "can be switched off");
    assert_int_equal(n_posts, 0);
}

/* --- files that may be the only good copy --- */

TEST(test_files_of_another_cluster_stay)
{
    put_data(2, URL(2));
    assert_int_equal(seat_dir_set_damaged(&dir, "bad", &em), 0);
    set_running(1, 1)->cluster = other;
    start();
    expect_waiting("cluster", "db1 has data of another cluster");
    assert_int_equal(n_posts, 0);
}

TEST(test_different_backups_are_named)
{
    start_running(false);
    set_running(1, 0)->cluster = other;
    run(TIMEOUT);
    expect(WAITING_OPEN, "cluster", "different backups");
}

/* Run with a leader and three members, which are a minority of the list. */
static void start_as_minority(void)
{
    use_list(THREE "," URL(4) "," URL(5) "," URL(6));
    start_running(true);
    set_empty(5);
    set_empty(6);
    set_running(1, 1);
    set_running(3, 1);
    set_running(4, 4)->cluster = other;
}

TEST(test_node_closes_beside_another_cluster_until_that_is_gone)
{
    start_as_minority();
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_CLOSE);
    waiting_ended(w, 0, NULL);
    expect_waiting("cluster", "10.0.0.4 has data of another cluster");
    others[4].state = 0;
    expect_waiting("cluster", "");
    set_empty(4);
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
    assert_int_equal(n_posts, 0);
}

TEST(test_smaller_cluster_does_not_stop_ours)
{
    start_as_minority();
    others[4].members.n = 1;
    run(TIMEOUT);
    expect(WAITING_OPEN, "", "");
}

TEST(test_id_is_not_opened_again_after_its_files_were_deleted)
{
    start_as_minority();
    run(TIMEOUT);
    waiting_ended(w, 0, NULL);
    assert_int_equal(vfs_rename(sim_vfs_base(disk), "d/raftexample-2", "a"), 0);
    assert_int_equal(
        vfs_rename(sim_vfs_base(disk), "d/raftexample-2-snap", "b"), 0);
    set_empty(4);
    run(TIMEOUT);
    expect(WAITING_EXIT, "disk", "the data is gone");
}

TEST(test_files_of_an_unknown_member_stay)
{
    put_data(8, URL(2));
    assert_int_equal(seat_dir_set_damaged(&dir, "bad", &em), 0);
    set_running(1, 1);
    start();
    expect_waiting("cluster", "do not know member 8");
    assert_int_equal(n_posts, 0);
}

TEST(test_log_that_contradicts_the_leader_stays)
{
    start_running(true);
    raftnode_fail_with_advice(cluster->nodes[2].node, SITUATION_ENTRIES_DIFFER,
                              "entries differ");
    waiting_ended(w, 0, NULL);
    set_running(1, 1);
    expect_waiting("cluster", "entries differ");
    assert_int_equal(n_posts, 0);
}

/* --- founding --- */

/* Start as the first of the seats 2 to 4, beside two empty nodes. */
static void start_first(void)
{
    use_list("db2=" URL(2) ",db3=" URL(3) ",db4=" URL(4));
    set_empty(3);
    set_empty(4);
    start();
}

static void expect_founding(void)
{
    struct raftnode_config node = {0};

    run(3 * TIMEOUT);
    expect(WAITING_CLOSE, "founder", "db2 is founding");
    run(2 * TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
    waiting_configure(w, &node);
    assert_int_equal(node.id, 1);
    assert_false(node.join);
}

TEST(test_first_seat_founds_after_two_rounds)
{
    start_first();
    expect_founding();
}

TEST(test_list_of_one_listens_before_it_founds)
{
    use_list("db2=" URL(2));
    start();
    expect_founding();
}

TEST(test_later_seat_founds_only_after_copies)
{
    set_empty(1);
    set_empty(3);
    start();
    expect_waiting("founder", "db1 is founding");
    others[1].is_copy = true;
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
}

TEST(test_silent_seat_prevents_a_founding)
{
    start_first();
    others[4].state = 0;
    run(100 * TIMEOUT);
    expect_waiting("members",
                   "waiting for db4, which may have data: it is off");
    assert_true(st->awaits_later);
    set_empty(4);
    run(1);
    expect_founding();
}

TEST(test_new_process_begins_the_rounds_again)
{
    start_first();
    for (int i = 0; i < 5; i++) {
        run(2 * TIMEOUT);
        others[3].process++;
    }
    assert_int_equal(st->order, WAITING_CLOSE);
}

TEST(test_damaged_seat_prevents_a_founding)
{
    start_first();
    others[3].state = SEAT_UNUSABLE;
    expect_waiting("disk", "db3 has unusable files");
}

TEST(test_caller_with_data_prevents_a_founding)
{
    start_first();
    for (int i = 0; i < 5; i++) {
        waiting_called(w, text_bytes(""), true);
        run(2 * TIMEOUT);
    }
    assert_int_equal(st->order, WAITING_CLOSE);
    waiting_called(w, text_bytes(URL(5)), false);
    expect_waiting("members", URL(5));
    set_running(5, 0);
    expect_waiting("recover", "");
}

TEST(test_different_lists_prevent_a_founding)
{
    start_first();
    others[3].list.n--;
    expect_waiting("lists", "db3 has another --members");
    assert_true(st->lists_differ);
    set_empty(3)->cluster_name = 1;
    expect_waiting("lists", "--cluster-name");
}

TEST(test_two_urls_of_one_process_prevent_a_founding)
{
    start_first();
    others[4] = others[3];
    expect_waiting("members", "its process runs as " URL(3));
}

TEST(test_if_empty_wait_of_any_seat_prevents_a_founding)
{
    char text[] = "it objects";

    start_first();
    others[4].refusal = text;
    expect_waiting("archive", "db4: it objects");
    cfg.if_empty = IF_EMPTY_WAIT;
    start_first();
    expect_waiting("permission", "--if-empty wait");
}

TEST(test_archive_is_restored_only_on_request)
{
    struct archive_rig *rig = archive_rig_begin(1, 0);

    for (int i = 0; i < 8; i++) {
        archive_rig_second(rig, i < 3 ? 5 : 0);
    }
    dir.cfg.archive_fs = sim_vfs_base(rig->disk);
    cfg.archive = "archive";
    cfg.url = URL(1);
    use_list(URL(1));
    start();
    expect_waiting("archive", "--if-empty restore");

    cfg.if_empty = IF_EMPTY_RESTORE;
    sim_vfs_fail_from(rig->disk, 1, -EIO);
    start();
    expect_waiting("archive", "cannot be read");
    sim_vfs_heal(rig->disk);
    run(60 * TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
}

/* The first start has the flag, too. But the path may also be wrong. */
TEST(test_founder_says_that_it_has_nothing_to_restore)
{
    cfg.archive = "typo";
    cfg.if_empty = IF_EMPTY_RESTORE;
    start_first();
    run(3 * TIMEOUT);
    expect(WAITING_CLOSE, "founder", "no data of these peer URLs is in typo");
}

static void (*slow_work)(void *arg);
static void *slow_arg;

static void run_later(void (*work)(void *arg), void *arg)
{
    assert_null(slow_work);
    slow_work = work;
    slow_arg = arg;
}

static void finish_slow_work(void)
{
    assert_non_null(slow_work);
    slow_work(slow_arg);
    slow_work = NULL;
}

TEST(test_slow_archive_is_not_taken_for_none)
{
    struct archive_rig *rig = archive_rig_begin(1, 0);

    for (int i = 0; i < 8; i++) {
        archive_rig_second(rig, i < 3 ? 5 : 0);
    }
    dir.cfg.archive_fs = sim_vfs_base(rig->disk);
    cfg.archive = "archive";
    cfg.url = URL(1);
    cfg.if_empty = IF_EMPTY_RESTORE;
    cfg.run_aside = run_later;
    use_list(URL(1));
    start();
    expect_waiting("archive", "waiting for a response");
    finish_slow_work();
    expect_waiting("founder", "is restoring");
    for (int i = 0; i < 2 && st->order != WAITING_OPEN; i++) {
        finish_slow_work();
        run(TIMEOUT);
    }
    assert_int_equal(st->order, WAITING_OPEN);
}

TEST(test_failed_restore_is_shown_by_the_other_seats)
{
    char found[] = "there is an archive";
    char failed[] = "it is damaged";

    set_empty(1)->refusal = set_empty(3)->refusal = found;
    others[1].restores = others[3].restores = true;
    start();
    expect_waiting("founder", "db1 is restoring");
    set_empty(1)->refusal = failed;
    expect_waiting("archive", "db1: it is damaged");
}

/* --- without a leader --- */

TEST(test_empty_node_waits_for_a_leader)
{
    set_running(1, 0);
    start();
    expect_waiting("leader", "waiting for db3");
    assert_true(st->awaits_later);
    set_running(3, 0);
    expect_waiting("leader", "waiting for a leader: db1 has data");
    assert_false(st->awaits_later);
}

TEST(test_ordered_start_needs_responses_without_a_leader)
{
    set_running(1, 3);
    start();
    waiting_tick(w);
    assert_false(st->awaits_later);
    run(2 * TIMEOUT);
    assert_false(st->awaits_later);
}

TEST(test_leader_at_our_own_url_is_reported)
{
    set_running(1, 2);
    set_running(3, 2);
    start();
    expect_waiting("holder", "another process runs as db2");
}

TEST(test_lost_majority_prints_the_command)
{
    static char path[] = "/disk 1";

    cfg.path = "/disk 2";
    set_running(1, 0);
    set_empty(3);
    start();
    expect_waiting("recover",
                   "2 of 3 voters have no data. Check their volumes. "
                   "If they are lost, run on db1: raftexample "
                   "recover DIR --in-place");
    others[1].path = path;
    expect_waiting("recover", "run on db1: raftexample recover '/disk 1' --in");
}

/* Otherwise, the others would reject all reports of this node. */
TEST(test_path_with_a_line_break_is_not_reported)
{
    struct seat_report r;
    struct buf b;

    cfg.path = "/two\nlines";
    start();
    buf_init(&b, BUF_UNLIMITED);
    waiting_get(w, &b);
    assert_int_equal(seat_report_decode(buf_bytes(&b), &r), 0);
    assert_string_equal(r.path, "");
    seat_report_release(&r);
    buf_release(&b);
}

/* Act as `recover --in-place`. Expect a refusal with `text`, or with NULL that
 * the node is closed for the recovery. */
static void expect_recover(enum seat_recover request, const char *text)
{
    struct vfs *fs = sim_vfs_base(disk);
    struct vfs_file *lock;
    char line[512] = {(char)request};

    assert_int_equal(vfs_open(fs, "d/seat.command", VFS_WRITE, &lock), 0);
    assert_int_equal(vfs_lock(lock), 0);
    assert_true(vfs_pwrite(dir.files[SEAT_REQUEST], line, sizeof(line), 0) >=
                0);
    run(TIMEOUT);
    assert_true(vfs_pread(dir.files[SEAT_REQUEST], line, sizeof(line), 0) > 0);
    assert_int_equal(vfs_close(lock), 0);
    if (text == NULL) {
        expect(WAITING_CLOSE, "data", "recovering");
    } else if (line[0] != SEAT_RECOVER_REFUSED || strstr(line, text) == NULL) {
        fail_msg("the answer is %s", line);
    }
}

TEST(test_recover_needs_data_and_no_leader)
{
    start();
    expect_recover(SEAT_RECOVER_FORCED, "no usable data");
    start_running(true);
    expect_recover(SEAT_RECOVER_FORCED, "has a leader");
}

TEST(test_recover_needs_a_lost_majority)
{
    start_running(false);
    set_empty(1);
    set_empty(3);
    run(1); /* these responses are too old to count */
    set_running(3, 0)->last_index = 1;
    expect_recover(SEAT_RECOVER_FORCED, "enough voters");
    set_empty(3);
    expect_recover(SEAT_RECOVER_ASKED, NULL);
}

TEST(test_recover_needs_force_beside_a_silent_member)
{
    start_running(false);
    set_empty(1);
    expect_recover(SEAT_RECOVER_ASKED, "db3 does not run");
    expect_recover(SEAT_RECOVER_FORCED, NULL);
}

TEST(test_recover_does_not_choose_between_histories)
{
    start_running(false);
    set_empty(1);
    set_running(3, 0)->state = SEAT_UNUSABLE;
    others[3].is_disputed = true;
    expect_recover(SEAT_RECOVER_FORCED, "db3 has another history");
    expect(WAITING_OPEN, "cluster", "db3 has another history");
    others[3].cluster = other;
    expect_recover(SEAT_RECOVER_ASKED, NULL);
}

TEST(test_only_one_survivor_agrees_to_recover)
{
    start_running(false);
    struct entry_id end = rawnode_last_entry_id(cluster->nodes[2].node->raw);
    struct seat_report *learner = set_running(1, 0);

    set_empty(3);
    learner->id = 9;
    learner->last_term = end.term;
    learner->last_index = end.index;
    expect_recover(SEAT_RECOVER_FORCED, "db1");
    learner->last_term++;
    learner->last_index--;
    expect_recover(SEAT_RECOVER_FORCED, "db1");
    learner->last_term--;
    memcpy(learner->cluster.id + 8, ours.id, 8);
    expect_recover(SEAT_RECOVER_FORCED, "db1 has recovered");
    learner->cluster = ours;
    expect_recover(SEAT_RECOVER_ASKED, NULL);
}

/* --- moves --- */

static void expect_move(const char *third)
{
    struct raftnode_config node = {0};

    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
    waiting_configure(w, &node);
    assert_true(node.is_moved);
    assert_int_equal(node.n_cluster, 3);
    assert_string_equal(node.cluster[1].url, URL(2));
    assert_string_equal(node.cluster[2].url, third);
    assert_string_equal(dir.url, URL(2));
}

TEST(test_moved_data_runs_when_all_answer_and_the_original_is_gone)
{
    put_data(2, URL(5));
    set_running(1, 0);
    start();
    expect_waiting("leader", "waiting for db3");
    set_running(3, 0);
    set_running(5, 0)->id = 2;
    expect_waiting("leader", "");
    others[5].state = 0;
    expect_move(URL(3));
}

TEST(test_move_needs_data_at_most_seats)
{
    put_data(2, URL(5));
    set_empty(1);
    set_empty(3);
    start();
    expect_waiting("leader", "is from " URL(5));
    expect_waiting("leader", "list only this node in --members");
    set_running(1, 0);
    run(TIMEOUT);
    assert_int_equal(st->order, WAITING_OPEN);
}

TEST(test_node_follows_a_member_that_has_moved)
{
    use_list(URL(1) "," URL(2) "," URL(4));
    start_running(false);
    set_running(1, 0);
    set_running(4, 0)->id = 3;
    run(TIMEOUT);
    expect(WAITING_CLOSE, "data", "the members have moved");
    waiting_ended(w, 0, NULL);
    expect_move(URL(4));
}
