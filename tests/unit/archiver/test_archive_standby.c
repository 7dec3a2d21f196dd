/* Goal: one member uploads to a bucket, another one continues without a gap,
 * and the alarm of each member is true. Method: three nodes and a bucket in
 * virtual time. */

#include "src/modules/archive/archive.h"

#include "src/archive/point_in_time.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/machine/state.h"
#include "src/node/members/members.h"
#include "src/os/vfs.h"
#include "tests/lib/mem_bucket.h"
#include "tests/lib/sim_corruption.h"
#include "tests/lib/test.h"
#include "tests/lib/test_keys.h"

#define URL   "s3://bucket/prefix"
#define BEGIN INT64_C(1797948000)
#define N     3

static struct {
    struct sim_cluster *c;
    struct mem_bucket buckets[2];
    struct mem_link links[N + 1]; /* that of the reader is the first */
    struct archive archives[N + 1];
    bool is_up[N + 1];
    bool is_denied[N + 1];
    bool lists_slowly;
    struct sim_work listings[N + 1]; /* their results are held back */
    uint64_t now_ms;
    unsigned n_keys;
    struct age_keys *key_files[2]; /* the reader uses the second */
    struct rng rng;
} w;

static uint64_t wall_ms(void *ctx)
{
    return (uint64_t)BEGIN * 1000 + w.now_ms;
}

static uint64_t now_s(void)
{
    return wall_ms(NULL) / 1000;
}

static enum mem_fault choose_fault(void *ctx, const struct s3_exchange *x)
{
    return *(bool *)ctx ? MEM_DENY : MEM_NO_FAULT;
}

static void run_listing(void *ctx, bool brief, void (*work)(void *arg),
                        void (*done)(void *arg), void *arg)
{
    work(arg);
    if (w.lists_slowly) {
        *(struct sim_work *)ctx = (struct sim_work){work, done, arg};
    } else {
        done(arg);
    }
}

static void end_slow_listings(void)
{
    w.lists_slowly = false;
    for (uint64_t id = 1; id <= N; id++) {
        if (w.is_up[id] && w.listings[id].done != NULL) {
            w.listings[id].done(w.listings[id].arg);
        }
    }
}

/* Start the cluster. The member `apart` reaches another bucket. Returns the
 * leader. */
static uint64_t begin(uint64_t apart)
{
    memset(&w, 0, sizeof(w));
    w.c = CLUSTER(.n = N, .level = 3);
    for (size_t i = 0; i < ARRAY_LEN(w.buckets); i++) {
        mem_bucket_init(&w.buckets[i]);
        w.buckets[i].page_size = 7;
    }
    mem_link_init(&w.links[0], &w.buckets[0]);
    for (uint64_t id = 1; id <= N; id++) {
        struct sim_node *n = &w.c->nodes[id];

        mem_link_init(&w.links[id], &w.buckets[id == apart]);
        w.links[id].fault = choose_fault;
        w.links[id].ctx = &w.is_denied[id];
        machine_of(n->node)->times.clock_ms = wall_ms;
        archive_init(&w.archives[id],
                     &(struct archive_options){
                         .fs = sim_vfs_base(n->disk),
                         .s3 = &w.links[id].system,
                         .dir = URL,
                         .id = id,
                         .data_fs = sim_vfs_base(n->disk),
                         .data_dir = "snap",
                         .seed = id,
                         .node = n->node,
                         .lg = &n->lg,
                         .list_worker = {&w.listings[id], run_listing},
                         .now_s = now_s});
        w.is_up[id] = true;
    }
    return sim_elect(w.c);
}

/* End a member without a last upload. */
static void lose(uint64_t id)
{
    w.is_denied[id] = true;
    w.is_up[id] = false;
    archive_close(&w.archives[id]);
    sim_crash(w.c, id, SIM_CRASH_DROP);
    archive_release(&w.archives[id]);
}

static void tear_down(void **state)
{
    for (uint64_t id = 1; id <= N; id++) {
        if (w.is_up[id]) {
            lose(id);
        }
    }
    mem_bucket_release(&w.buckets[0]);
    mem_bucket_release(&w.buckets[1]);
    age_keys_free(w.key_files[0]);
    age_keys_free(w.key_files[1]);
}

FIXTURE(NULL, tear_down);

/* Let time pass. If `writer` is not 0, write a new key there in each second. */
static void pass(unsigned seconds, uint64_t writer)
{
    for (unsigned i = 0; i < 2 * seconds; i++) {
        char key[20];

        if (writer != 0 && i % 2 == 0) {
            (void)snprintf(key, sizeof(key), "/%u", w.n_keys++);
            assert_int_equal(sim_put_now(w.c, writer, key, "v"), 0);
        }
        w.now_ms += 500;
        w.buckets[0].now_s = w.buckets[1].now_s = (int64_t)now_s();
        sim_run(w.c, 5);
        for (uint64_t id = 1; id <= N; id++) {
            if (w.is_up[id]) {
                (void)watch_hub_turn(machine_watches(w.c->nodes[id].node),
                                     w.now_ms);
                archive_turn(&w.archives[id]);
                archive_tick(&w.archives[id], w.now_ms);
            }
        }
    }
}

/* Check that the bucket has all keys. Returns its last revision. */
static uint64_t expect_all_keys(void)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct archive_query q = {.fs = sim_vfs_base(disk),
                              .s3 = &w.links[0].system,
                              .keys = w.key_files[1],
                              .dir = URL};
    struct archive_state got;
    struct bytes value;
    struct errmsg em;

    pass(5, 0);
    if (archive_read(&q, &got, &em) < 0) {
        fail_msg("%s", em.text);
    }
    assert_int_equal(kvstore_len(got.store), w.n_keys);
    if (kvstore_get(got.store, text_bytes("/0"), &value)) {
        assert_true(text_is(value, "v"));
    }
    uint64_t revision = kvstore_revision(got.store);

    assert_int_equal(w.buckets[0].n_changed, 0);
    archive_state_release(&got);
    sim_vfs_free(disk);
    return revision;
}

/* Also check that no member has an alarm, unless it is denied. */
static void expect_all(void)
{
    uint64_t revision = expect_all_keys();

    for (uint64_t id = 1; id <= N; id++) {
        if (!w.is_denied[id]) {
            assert_true(archive_is_ok(&w.archives[id]));
            assert_int_equal(w.archives[id].durable, revision);
        }
    }
}

static unsigned count_uploaders(void)
{
    unsigned n = 0;

    for (uint64_t id = 1; id <= N; id++) {
        n += !w.is_denied[id] && !w.archives[id].stands_by;
    }
    return n;
}

static unsigned count_bases(void)
{
    unsigned n = 0;

    for (size_t i = 0; i < w.buckets[0].objects.n; i++) {
        n += strstr(w.buckets[0].objects.items[i].key, "/base-") != NULL;
    }
    return n;
}

TEST(test_each_change_is_uploaded_once)
{
    uint64_t leader = begin(0);
    struct mem_bucket before;

    pass(10, leader);
    before = w.buckets[0];
    pass(60, leader);
    assert_int_equal(w.buckets[0].n_puts - before.n_puts, 20);
    assert_int_equal(w.buckets[0].n_lists, before.n_lists);
    assert_int_equal(w.buckets[0].n_gets, before.n_gets);
    expect_all();
    assert_int_equal(count_bases(), 1);
}

static void restart_with_keys(uint64_t id, const struct age_keys *keys)
{
    struct archive_options o = w.archives[id].o;

    o.keys = keys;
    archive_close(&w.archives[id]);
    sim_settle(w.c);
    archive_release(&w.archives[id]);
    archive_init(&w.archives[id], &o);
}

TEST(test_a_key_is_introduced_and_replaced_member_by_member)
{
    uint64_t leader = begin(0);
    uint64_t first = leader % N + 1;

    rng_seed(&w.rng, 1);
    w.key_files[0] = test_keys_new(KEY_A, &w.rng);
    w.key_files[1] = test_keys_new(KEY_B "\n" KEY_A, &w.rng);
    pass(10, leader);

    /* One follower with a key is enough to end the plain uploads at once. */
    restart_with_keys(first, w.key_files[0]);
    pass(1, 0);
    uint64_t last_plain = w.archives[leader].durable;

    assert_contains(archive_problem(&w.archives[leader]), "no longer writes");
    pass(20, leader);
    assert_false(w.archives[first].stands_by);
    assert_true(archive_is_ok(&w.archives[first]));
    pass(320, leader);
    assert_false(archive_is_ok(&w.archives[leader]));
    assert_int_equal(w.archives[leader].durable, last_plain);

    for (size_t i = 0; i < ARRAY_LEN(w.key_files); i++) {
        for (uint64_t id = 1; id <= N; id++) {
            restart_with_keys(id, w.key_files[i]);
            pass(20, leader);
        }
        expect_all();
        assert_int_equal(count_uploaders(), 1);
        assert_int_equal(count_bases(), 2 + i);
    }
}

/* --- members with other settings --- */

TEST(test_plain_uploads_do_not_resume_while_the_member_with_the_key_is_down)
{
    uint64_t leader = begin(0);
    uint64_t keyed = leader % N + 1;

    rng_seed(&w.rng, 1);
    w.key_files[0] = test_keys_new(KEY_A, &w.rng);
    pass(10, leader);
    restart_with_keys(keyed, w.key_files[0]);
    pass(1, 0);
    lose(keyed);
    w.buckets[0].n_puts = 0;
    pass(60, leader);
    assert_false(archive_finish(&w.archives[leader], w.now_ms));
    assert_int_equal(w.buckets[0].n_puts, 0);
    assert_contains(archive_problem(&w.archives[leader]), "--archive-key");
}

TEST(test_uploads_resume_if_the_key_is_taken_back_before_it_was_used)
{
    uint64_t leader = begin(0);
    uint64_t keyed = leader % N + 1;

    rng_seed(&w.rng, 1);
    w.key_files[0] = test_keys_new(KEY_A, &w.rng);
    pass(10, leader);
    restart_with_keys(keyed, w.key_files[0]);
    pass(3, leader);
    restart_with_keys(keyed, NULL);
    pass(20, leader);
    expect_all();
}

TEST(test_a_member_that_lacks_the_key_of_another_raises_the_alarm)
{
    uint64_t leader = begin(0);
    uint64_t odd = leader % N + 1;

    rng_seed(&w.rng, 1);
    w.key_files[0] = test_keys_new(KEY_A, &w.rng);
    w.key_files[1] = test_keys_new(KEY_B "\n" KEY_A, &w.rng);
    for (uint64_t id = 1; id <= N; id++) {
        restart_with_keys(id, w.key_files[0]);
    }
    pass(20, leader);
    restart_with_keys(odd, w.key_files[1]);
    pass(1, 0);
    assert_contains(archive_problem(&w.archives[leader]),
                    "with a key that this member lacks");
    pass(20, leader);
    assert_true(archive_is_ok(&w.archives[odd]));

    restart_with_keys(odd, w.key_files[0]);
    pass(20, leader);
    expect_all();
}

TEST(test_an_encrypted_archive_in_another_place_causes_only_a_warning)
{
    uint64_t leader = begin(0);
    uint64_t keyed = leader % N + 1;
    struct warning_list list = {0};

    rng_seed(&w.rng, 1);
    w.key_files[0] = test_keys_new(KEY_A, &w.rng);
    w.archives[keyed].o.dir = "s3://bucket/elsewhere";
    restart_with_keys(keyed, w.key_files[0]);
    pass(30, leader);
    expect_all();
    archive_add_warnings(&w.archives[keyed], &list);
    assert_int_equal(list.n, 0);
    archive_add_warnings(&w.archives[leader], &list);
    assert_non_null(warning_find(&list, WARNING_ARCHIVE_NOT_ENCRYPTED));
    warning_list_release(&list);
}

/* --- members that fail --- */

/* The stores forget their history before the next leader takes over. */
TEST(test_the_uploader_is_lost)
{
    uint64_t leader = begin(0);

    pass(11, leader);
    w.is_denied[leader] = true;
    pass(2, leader);
    lose(leader);
    for (uint64_t id = 1; id <= N; id++) {
        if (w.is_up[id]) {
            struct kvstore *s = machine_of(w.c->nodes[id].node)->store;

            assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
        }
    }
    pass(5, 0);
    pass(10, sim_other(leader));
    expect_all();
    assert_int_equal(count_uploaders(), 1);
    assert_int_equal(count_bases(), 1);
}

TEST(test_only_the_leader_cannot_upload)
{
    uint64_t leader = begin(0);

    pass(10, leader);
    w.is_denied[leader] = true;
    pass(25, leader);
    assert_contains(archive_problem(&w.archives[leader]), "AccessDenied");
    expect_all();
    assert_int_equal(count_uploaders(), 1);
    w.is_denied[leader] = false;
    pass(20, leader);
    expect_all();
    assert_int_equal(count_uploaders(), 1);
}

/* The changes that have piled up behind a failed file do not wait again. */
TEST(test_the_backlog_follows_a_repeated_file_at_once)
{
    uint64_t leader = begin(0);
    const struct archive *a = &w.archives[leader];

    pass(20, leader);
    memset(w.is_denied, true, sizeof(w.is_denied));
    pass(60, leader);
    uint64_t durable = a->durable;

    w.is_denied[leader] = false;
    for (int s = 0; s < 20 && a->durable == durable; s++) {
        pass(1, 0);
    }
    pass(1, 0);
    assert_int_equal(a->durable, kvstore_revision(machine_store(a->o.node)));
}

TEST(test_nobody_can_upload)
{
    uint64_t leader = begin(0);

    pass(10, leader);
    memset(w.is_denied, true, sizeof(w.is_denied));
    pass(25, leader);
    for (uint64_t id = 1; id <= N; id++) {
        assert_contains(archive_problem(&w.archives[id]), "AccessDenied");
    }
    memset(w.is_denied, false, sizeof(w.is_denied));
    pass(20, leader);
    expect_all();
    assert_int_equal(count_uploaders(), 1);
}

/* A member can list the bucket only while the leader cannot upload. */
TEST(test_the_uploader_is_confirmed_late)
{
    uint64_t leader = begin(0);
    uint64_t other = sim_other(leader);

    w.is_denied[other] = true;
    pass(5, leader);
    w.is_denied[leader] = true;
    pass(5, leader);
    w.is_denied[other] = false;
    pass(15, leader);
    w.is_denied[leader] = false;
    pass(20, leader);
    expect_all();
    assert_int_equal(count_uploaders(), 1);
}

/* --- one name for several places --- */

#define NOT_SHARED "is not the same archive"

/* The same URL leads to another store at one member. Both get everything, but
 * only for as long as that member runs. */
TEST(test_two_buckets_with_one_name_raise_the_alarm)
{
    uint64_t leader = begin(2);

    assert_int_not_equal(leader, 2);
    pass(40, leader);
    expect_all_keys();
    w.links[0].bucket = &w.buckets[1];
    expect_all_keys();
    assert_contains(archive_problem(&w.archives[leader]), NOT_SHARED);
    assert_contains(archive_problem(&w.archives[2]), NOT_SHARED);

    w.links[0].bucket = w.links[2].bucket = &w.buckets[0];
    restart_with_keys(2, NULL);
    pass(10, leader);
    expect_all();
}

/* Let member `id` archive to the directory `dir`, on the disk of the member
 * `owner`. */
static void use_directory(uint64_t id, const char *dir, uint64_t owner)
{
    w.archives[id].o.dir = dir;
    w.archives[id].o.fs = sim_vfs_base(w.c->nodes[owner].disk);
    w.archives[id].o.seed += N;
    restart_with_keys(id, NULL);
}

static unsigned count_alarms(void)
{
    unsigned n = 0;

    for (uint64_t id = 1; id <= N; id++) {
        n += !archive_is_ok(&w.archives[id]);
    }
    return n;
}

TEST(test_three_directories_with_one_path_raise_the_alarm)
{
    uint64_t leader = begin(0);

    for (uint64_t id = 1; id <= N; id++) {
        use_directory(id, "archive", id);
    }
    pass(20, leader);
    for (uint64_t id = 1; id <= N; id++) {
        assert_contains(archive_problem(&w.archives[id]), NOT_SHARED);
    }
    for (uint64_t id = 1; id <= N; id++) {
        use_directory(id, "archive", leader);
    }
    pass(20, leader);
    assert_int_equal(count_alarms(), 0);
}

/* All members but one move to another share. The old share still has their
 * files, so only the age of those shows that they no longer write to it. */
TEST(test_a_directory_that_is_no_longer_shared_raises_the_alarm)
{
    uint64_t leader = begin(0);
    uint64_t odd = sim_other(leader);
    char *path;

    for (uint64_t id = 1; id <= N; id++) {
        use_directory(id, "archive", odd);
    }
    pass(20, leader);
    assert_int_equal(count_alarms(), 0);

    struct vfs *share = sim_vfs_base(w.c->nodes[leader].disk);

    path = vfs_join("archive", w.archives[odd].head.cluster);
    assert_int_equal(vfs_mkdir(share, "archive"), 0);
    assert_int_equal(vfs_mkdir(share, path), 0);
    xfree(path);
    for (uint64_t id = 1; id <= N; id++) {
        if (id != odd) {
            use_directory(id, "archive", leader);
        }
    }
    pass(20, leader);
    w.now_ms += 600000;
    pass(20, leader);
    assert_contains(archive_problem(&w.archives[odd]), NOT_SHARED);
}

TEST(test_directories_with_different_paths_may_be_separate)
{
    static const char *const dirs[N + 1] = {NULL, "a", "b", "c"};
    uint64_t leader = begin(0);

    for (uint64_t id = 1; id <= N; id++) {
        use_directory(id, dirs[id], id);
    }
    pass(20, leader);
    assert_int_equal(count_alarms(), 0);
}

/* A member that has lost its disk returns with a new id, and without the
 * store's history. No other member has filled its archive meanwhile. */
TEST(test_a_new_member_reports_the_gap_in_an_archive_of_its_own)
{
    uint64_t leader = begin(0);
    uint64_t odd = sim_other(leader);
    struct archive *a = &w.archives[odd];
    struct kvstore *s = machine_of(w.c->nodes[odd].node)->store;

    a->o.id = N + 1;
    use_directory(odd, "own", odd);
    pass(10, leader);
    archive_close(a);
    pass(10, leader);
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    a->o.id = odd;
    use_directory(odd, "own", odd);
    pass(10, leader);
    assert_int_not_equal(a->n_lost, 0);
    assert_false(archive_is_ok(a));
}

/* --- the rules of a bucket, and bases --- */

TEST(test_a_bucket_that_forbids_deletion)
{
    uint64_t leader = begin(0);
    uint64_t n_gets;

    w.buckets[0].forbids_deletion = true;
    for (int i = 0; i < 4; i++) {
        n_gets = w.buckets[0].n_gets;
        pass(6, leader);
        pass(4, 0);
        w.now_ms += 600000;
    }
    assert_true(w.archives[leader].is_append_only);
    assert_int_equal(w.buckets[0].n_gets, n_gets); /* nothing is joined */
    expect_all();
}

TEST(test_a_full_bucket_that_forbids_deletion_is_not_searched)
{
    uint64_t leader = begin(0);
    struct archive *a = &w.archives[leader];

    pass(10, leader);
    for (int i = 0; i < 20000; i++) {
        char key[100];

        (void)snprintf(key, sizeof(key), "prefix/%s/x/%05d", a->head.cluster,
                       i);
        mem_bucket_put(&w.buckets[0], key, text_bytes("x"));
    }
    w.buckets[0].forbids_deletion = true;
    w.buckets[0].page_size = 1000;
    w.buckets[0].n_lists = 0;
    a->prune_ms = 0;
    pass(1, 0);
    assert_true(a->is_append_only);
    assert_in_range(w.buckets[0].n_lists, 1, 19);
}

/* After an outage that is longer than --archive-for, a cluster that was
 * restored from this one takes it for dead, and deletes its files. */
TEST(test_files_expire_just_as_the_bucket_returns)
{
    uint64_t leader = begin(0);

    w.archives[leader].o.keep_s = 600;
    pass(10, leader);
    memset(w.is_denied, true, sizeof(w.is_denied));
    pass(5, leader);
    w.now_ms += 700000;
    pass(2, 0);
    w.is_denied[leader] = false;
    while (archive_problem(&w.archives[leader]) != NULL) {
        pass(1, 0);
    }
    pass(2, 0);
    while (w.buckets[0].objects.n > 0) {
        mem_bucket_remove(&w.buckets[0], w.buckets[0].objects.items[0].key);
    }
    pass(20, 0);
    expect_all();
}

TEST(test_a_lifecycle_rule_deletes_everything)
{
    uint64_t leader = begin(0);

    pass(10, leader);
    pass(5, 0);
    while (w.buckets[0].objects.n > 0) {
        mem_bucket_remove(&w.buckets[0], w.buckets[0].objects.items[0].key);
    }
    w.now_ms += 300000;
    pass(5, 0);
    expect_all();
    assert_int_equal(count_bases(), 1);
}

/* A base follows the file that has its last change. */
TEST(test_the_first_base_does_not_wait_for_the_usual_upload)
{
    uint64_t leader = begin(0);

    w.archives[leader].base_ms = UINT64_MAX;
    pass(10, leader);
    for (uint64_t n = w.buckets[0].n_puts; n == w.buckets[0].n_puts;) {
        pass(1, leader);
    }
    w.archives[leader].base_ms = 0;
    pass(2, leader);
    assert_int_equal(count_bases(), 1);
}

/* The leader writes the first base before its damage is noticed. */
TEST(test_base_of_a_corrupt_member_is_superseded)
{
    uint64_t leader = begin(0);

    assert_int_equal(sim_put_now(w.c, leader, "/0", "v"), 0);
    w.n_keys++;
    w.is_denied[leader] = true; /* the change waits in the feed */
    pass(2, 0);
    sim_flip_bit(w.c, leader, "/0");
    w.is_denied[leader] = false;
    pass(30, leader);
    assert_int_equal(count_bases(), 1);
    sim_set_corrupt(w.c, leader, true);
    pass(60, 0);
    expect_all();
    assert_int_equal(count_bases(), 2);
}

/* Return the second before which the bucket claims to have all changes. */
static int64_t complete_until(void)
{
    struct archive_file f;
    int64_t until = 0;

    for (size_t i = 0; i < w.buckets[0].objects.n; i++) {
        if (archive_file_parse(
                w.buckets[0].objects.items[i].key + strlen("prefix/"), &f) &&
            !f.is_base && f.until > until) {
            until = f.until;
        }
    }
    return until;
}

/* A write gets its time when it enters the log. Reads succeed while it waits
 * there for slow disks. */
TEST(test_a_write_that_waits_for_its_commit_ends_the_quiet_time)
{
    uint64_t leader = begin(0);

    pass(10, leader);
    pass(30, 0);
    int64_t logged = (int64_t)now_s();

    w.c->lost = RAFT_MSG_APP_RESP;
    struct sim_op *put = sim_put(w.c, leader, "/late", "v");

    sim_settle(w.c);
    w.now_ms += 60000;
    pass(1, 0);
    assert_false(put->done);
    assert_true(complete_until() <= logged);
    w.c->lost = 0;
    w.n_keys++;
    pass(20, 0);
    assert_true(complete_until() > logged + 60);
    expect_all();
}

/* --- slow listings --- */

TEST(test_uploads_continue_during_a_listing)
{
    uint64_t leader = begin(0);

    pass(10, leader);
    w.lists_slowly = true;
    w.archives[leader].list_ms = 0;
    pass(30, leader);
    expect_all();
    end_slow_listings();
    pass(15, leader);
    expect_all();
    assert_int_equal(count_bases(), 1);
}

TEST(test_uploads_go_ahead_of_the_first_listing)
{
    uint64_t leader = begin(0);

    pass(10, leader);
    w.lists_slowly = true;
    restart_with_keys(leader, NULL);
    pass(5, leader);
    expect_all();
    end_slow_listings();
    pass(15, leader);
    expect_all();
    assert_int_equal(count_bases(), 2);
}

TEST(test_a_new_leader_does_not_wait_for_its_listing)
{
    uint64_t old = begin(0);

    pass(10, old);
    w.lists_slowly = true;
    lose(old);
    pass(5, 0);
    pass(30, sim_other(old));
    pass(4, 0);
    struct raftnode *rn = w.c->nodes[sim_other(old)].node;

    assert_int_equal(w.archives[raftnode_leader(rn)].durable,
                     kvstore_revision(machine_store(rn)));
    assert_int_equal(count_uploaders(), 1);
    for (uint64_t id = 1; id <= N; id++) {
        if (w.is_up[id] && w.archives[id].stands_by) {
            assert_contains(archive_problem(&w.archives[id]),
                            "is being listed");
        }
    }
    end_slow_listings();
    expect_all();
    assert_int_equal(count_bases(), 1);
}

/* Restart the only uploader, after more changes than it repeats when it goes
 * ahead. Returns its store. */
static struct kvstore *restart_after_long_outage(uint64_t leader)
{
    pass(10, leader);
    memset(w.is_denied, true, sizeof(w.is_denied));
    for (int i = 0; i < 16500; i++) {
        assert_int_equal(sim_put_now(w.c, leader, "/0", "v"), 0);
    }
    w.lists_slowly = true;
    restart_with_keys(leader, NULL);
    w.is_denied[leader] = false;
    pass(20, 0);
    assert_true(archive_is_ok(&w.archives[leader]));
    return machine_of(w.c->nodes[leader].node)->store;
}

static bool bucket_has(uint64_t revision)
{
    struct archive_file f;

    for (size_t i = 0; i < w.buckets[0].objects.n; i++) {
        if (archive_file_parse(w.buckets[0].objects.items[i].key, &f) &&
            f.from.revision < revision && revision <= f.to.revision) {
            return true;
        }
    }
    return false;
}

TEST(test_a_late_listing_fills_the_gap)
{
    (void)restart_after_long_outage(begin(0));
    assert_false(bucket_has(50));
    end_slow_listings();
    pass(20, 0);
    assert_true(bucket_has(50));
    expect_all();
}

TEST(test_a_late_listing_reports_the_gap)
{
    uint64_t leader = begin(0);
    struct kvstore *s = restart_after_long_outage(leader);

    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    pass(1, 0);
    end_slow_listings();
    assert_in_range(w.archives[leader].n_lost, 100, 130);
}

TEST(test_a_member_without_the_key_does_not_go_ahead)
{
    uint64_t leader = begin(0);

    rng_seed(&w.rng, 1);
    w.key_files[0] = test_keys_new(KEY_A, &w.rng);
    restart_with_keys(leader, w.key_files[0]);
    pass(5, leader);
    w.lists_slowly = true;
    restart_with_keys(leader, NULL);
    w.buckets[0].n_puts = 0;
    pass(30, leader);
    assert_int_equal(w.buckets[0].n_puts, 0);
    assert_contains(archive_problem(&w.archives[leader]), "--archive-key");
}

static enum mem_fault deny_root(void *ctx, const struct s3_exchange *x)
{
    return text_ends_in(x->target, "prefix=prefix%2F") ? MEM_DENY
                                                       : MEM_NO_FAULT;
}

TEST(test_going_ahead_needs_no_right_to_list_other_clusters)
{
    uint64_t leader = begin(0);

    w.links[leader].fault = deny_root;
    w.lists_slowly = true;
    pass(10, leader);
    assert_true(w.archives[leader].has_put);
    assert_true(archive_is_ok(&w.archives[leader]));
}

/* --- orderly stops --- */

/* Continue a stop for up to `seconds`. Returns whether it has ended. */
static bool finish(uint64_t id, unsigned seconds)
{
    for (uint64_t end = w.now_ms + seconds * 1000; w.now_ms < end;
         w.now_ms += 100) {
        if (!archive_finish(&w.archives[id], w.now_ms)) {
            return true;
        }
    }
    return false;
}

static enum mem_fault fail_all(void *ctx, const struct s3_exchange *x)
{
    return MEM_SERVER_ERROR;
}

/* Most of the changes do not fit into the feed, and wait in the store. */
TEST(test_a_stop_outlasts_an_outage)
{
    uint64_t leader = begin(0);
    struct archive *a = &w.archives[leader];
    struct errmsg missing;

    pass(10, leader);
    pass(4, 0);
    a->feed.lines_max = 100;
    w.links[leader].fault = fail_all;
    pass(7, leader);
    archive_stop(a);
    assert_false(finish(leader, 10));
    assert_true(archive_name_missing(a, &missing));
    assert_string_equal(missing.text, "revisions 12 to 18");
    w.links[leader].fault = NULL;
    assert_true(finish(leader, 5));
    assert_false(archive_name_missing(a, &missing));
    assert_true(bucket_has(18));
}

TEST(test_a_follower_uploads_at_its_stop_unless_the_leader_does)
{
    uint64_t leader = begin(0);
    uint64_t first = leader % N + 1;
    uint64_t second = first % N + 1;

    pass(10, leader);
    assert_int_equal(sim_put_now(w.c, leader, "/last", "v"), 0);
    sim_run(w.c, 5);
    assert_true(finish(first, 1));
    assert_false(bucket_has(12));
    lose(first);
    w.is_denied[leader] = true;
    pass(5, 0);
    assert_true(finish(second, 1));
    assert_true(bucket_has(12));
}

TEST(test_a_listing_that_a_stop_cancels_is_no_problem)
{
    uint64_t leader = begin(0);
    struct archive *a = &w.archives[leader];

    pass(10, leader);
    w.lists_slowly = true;
    a->list_ms = 0;
    pass(1, 0);
    assert_true(finish(leader, 1));
    archive_close(a);
    objstore_listing_release(&a->listing);
    w.listings[leader].work(a);
    assert_int_equal(a->lister.rc, ERR_STOPPED);
    end_slow_listings();
    assert_null(archive_problem(a));
}
