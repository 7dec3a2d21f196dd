/* Goal: the alarm reports an archive whose restore would not bring the last
 * state, and ends with its cause. Method: one node in virtual time. */

#include "src/base/alloc.h"
#include "src/machine/machine.h"
#include "tests/lib/archive_rig.h"
#include "tests/lib/test_keys.h"

static struct archive_rig *r;
static struct age_keys *keys[2]; /* with which the node is started */

static void set_up(void **state)
{
    r = archive_rig_begin(1, 0);
    archive_rig_pass(r, 8, 2);
}

static void tear_down(void **state)
{
    archive_rig_end();
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        age_keys_free(keys[i]);
        keys[i] = NULL;
    }
}

FIXTURE(set_up, tear_down);

/* Let enough time pass for two rehearsals. */
static void rehearse(size_t writes)
{
    r->a.o.rehearses = true;
    archive_rig_pass(r, 75, writes);
}

static void expect_alarm(const char *text)
{
    assert_false(archive_is_ok(&r->a));
    assert_contains(archive_problem(&r->a), text);
    assert_contains(archive_problem(&r->a), "raftexample archive archive");
    assert_contains(r->c->nodes[1].last_error, text);
}

/* Set the machine back. Returns the folder with the writes that it has lost. */
static char *set_back(void)
{
    struct sim_vfs *image = sim_vfs_clone(r->c->nodes[1].disk);

    archive_rig_restart(r, false);
    archive_rig_pass(r, 8, 2);
    char *lost = vfs_join("archive", r->a.folder);

    archive_rig_set_back(r, image);
    return lost;
}

TEST(test_restarts_raise_no_alarm)
{
    for (size_t i = 0; i < 4; i++) {
        archive_rig_restart(r, i >= 2);
        rehearse(i % 2);
        assert_string_equal(r->a.rehearsal.plan.cluster, r->a.head.cluster);
        assert_int_equal(r->a.rehearsal.n_failures, 0);
        assert_null(archive_problem(&r->a));
    }
}

TEST(test_fork_raises_the_alarm_until_it_is_moved_away)
{
    char *lost = set_back();

    rehearse(1);
    expect_alarm("a restore would have to ask");
    sim_vfs_move(r->disk, lost, "aside");
    xfree(lost);
    rehearse(1);
    assert_true(archive_is_ok(&r->a));
}

TEST(test_rollback_without_writes_raises_the_alarm)
{
    xfree(set_back());
    rehearse(0);
    expect_alarm("a restore would");
}

TEST(test_other_cluster_with_the_same_urls_raises_the_alarm)
{
    archive_rig_set_back(r, sim_vfs_new());
    rehearse(1);
    expect_alarm("a restore would have to ask");
}

static void run_with_little_memory(void *ctx, bool brief,
                                   void (*work)(void *arg),
                                   void (*done)(void *arg), void *arg)
{
    struct objstore *objstore = r->a.rehearsal.job.io.objstore;

    assert_int_not_equal(objstore->list_max, 0);
    objstore->list_max = 2;
    work(arg);
    done(arg);
}

TEST(test_too_many_files_cause_only_a_warning)
{
    r->a.o.rehearsal_worker.run = run_with_little_memory;
    rehearse(1);
    assert_true(archive_is_ok(&r->a));
    assert_contains(r->c->nodes[1].last_error, "is not rehearsed");
    assert_contains(r->c->nodes[1].last_error,
                    "raftexample archive archive --verify");
}

static void never_run(void *ctx, bool brief, void (*work)(void *arg),
                      void (*done)(void *arg), void *arg)
{
    ++*(int *)ctx;
}

TEST(test_hanging_rehearsal_delays_no_upload)
{
    int n_jobs = 0;

    r->a.o.rehearsal_worker = (struct raftnode_worker){&n_jobs, never_run};
    rehearse(1);
    archive_rig_settle(r);
    assert_int_equal(n_jobs, 1);
}

/* --- the key file --- */

static void restart_with_keys(size_t i, const char *text)
{
    r->keys = keys[i] = test_keys_new(text, &r->rng);
    archive_rig_restart(r, false);
}

static void change_key_file(const char *text)
{
    archive_key_file_has(&r->a, test_keys_new(text, &r->rng));
}

TEST(test_replaced_key_raises_the_alarm_until_it_is_back)
{
    restart_with_keys(0, KEY_A);
    rehearse(1);
    change_key_file(KEY_B);
    assert_contains(archive_problem(&r->a), "no longer has the key");
    rehearse(1);
    assert_contains(archive_problem(&r->a), "no longer has the key");

    change_key_file(KEY_B "\n" KEY_A);
    assert_true(archive_is_ok(&r->a));
    rehearse(1);
    assert_true(archive_is_ok(&r->a));
}

TEST(test_unreadable_key_file_raises_the_alarm_but_uploads_continue)
{
    restart_with_keys(0, KEY_A);
    archive_key_file_failed(&r->a, &(struct errmsg){"the file is gone"});
    rehearse(1);
    assert_contains(archive_problem(&r->a), "be refused: the file is gone");
    archive_rig_pass(r, 5, 0);
    assert_int_equal(r->a.durable,
                     kvstore_revision(machine_store(r->a.o.node)));
}

TEST(test_rehearsal_reads_with_the_keys_of_the_file)
{
    restart_with_keys(0, KEY_A);
    rehearse(1);
    restart_with_keys(1, KEY_B "\n" KEY_A);
    change_key_file(KEY_B);
    rehearse(1);
    assert_int_equal(r->a.rehearsal.keys->n, 1);

    /* Whatever the rehearsal reports must be true of a restore. */
    struct archive_query q = {.fs = sim_vfs_base(r->disk),
                              .keys = r->a.rehearsal.keys,
                              .dir = "archive"};
    struct archive_state got;
    struct errmsg em;

    assert_int_equal(archive_read(&q, &got, &em) == 0, archive_is_ok(&r->a));
    archive_state_release(&got);
}
