/* Goal: members never differ in silence, and a group survives its changes, its
 * upgrades and the loss of its majority. Method: several members in this
 * process. */

#include "src/node/members/members.h"
#include "src/node/policy/bootstrap.h"
#include "src/node/state.h"
#include "tests/unit/member/group.h"

FIXTURE(set_up, tear_down);

static const char *alone(int i)
{
    static char list[64];

    (void)snprintf(list, sizeof(list), "%d=%s", i, addresses[i]);
    return list;
}

static uint64_t number(int i, int which)
{
    return etcdraft_member_get_number(ones[i].m, which);
}

/* Return what member `by` knows about member `i`. */
static struct etcdraft_member_info info(int by, int i)
{
    const struct etcdraft_member_info *m;

    for (size_t k = 0; (m = etcdraft_member_list(ones[by].m, k)) != NULL; k++) {
        if (m->id == (uint64_t)i) {
            return *m;
        }
    }
    return (struct etcdraft_member_info){0};
}

/* Make a request whose last arguments are `done` and its context. */
#define await(request, ...)                                                    \
    do {                                                                       \
        bool is_done = false;                                                  \
                                                                               \
        etcdraft_member_##request(__VA_ARGS__, on_done, &is_done);             \
        run_until(is_done);                                                    \
    } while (0)

static void expect_failure(int i, const char *text)
{
    run_until(ones[i].ended != 0);
    assert_int_equal(ones[i].ended, ETCDRAFT_MEMBER_FAILED);
    assert_contains(etcdraft_member_why(ones[i].m), text);
}

static void expect_refused(const char *text)
{
    assert_int_equal(result.error, ETCDRAFT_MEMBER_REFUSED);
    assert_contains(why, text);
}

/* --- equal states --- */

TEST(test_new_member_begins_with_the_state_of_the_group)
{
    ones[1].first = 1000;
    ones[2].first = 55;
    start(1, alone(1));
    assert_int_equal(add(1, 1), 0);
    start(2, NULL);
    assert_int_equal(add_member(1, 2), 0);
    run_until(add(2, 1) == 0);
    assert_int_equal(answered, 1002);
}

TEST(test_founders_with_different_states)
{
    ones[2].first = 1000;
    start_all();
    expect_failure(2, "begin with different states");
    assert_int_equal(ones[2].count, 1000);
}

/* Let members 1 and 2 found the group without member 3, as release 0.8 did. */
static void found_without_3(void)
{
    start(1, members);
    start(2, members);
    for (int i = 0; number(1, ETCDRAFT_MEMBER_LEADER) == 0 ||
                    number(2, ETCDRAFT_MEMBER_LEADER) == 0;
         i++) {
        assert_true(i < WAITS_MAX);
        bootstrap_permit(ones[1].m->host.node, INIT_FORCED);
        bootstrap_permit(ones[2].m->host.node, INIT_FORCED);
        run_for(WAIT_MS);
    }
}

TEST(test_founders_wait_for_all)
{
    start(1, members);
    start(2, members);
    run_until(ones[1].m->host.node->founding.has_warned);
    assert_contains(etcdraft_member_why(ones[1].m), "waiting for member 3");
    assert_contains(etcdraft_member_why(ones[1].m), "list of only themselves");
    assert_int_equal(number(1, ETCDRAFT_MEMBER_TERM), 1);
    start(3, members);
    run_until(add(1, 1) == 0);
}

TEST(test_founder_that_comes_late_with_another_state)
{
    found_without_3();
    run_until(add(1, 1) == 0);
    ones[3].first = 1000;
    start(3, members);
    expect_failure(3, "begin with different states");
    stop(3);
    start(3, members);
    expect_failure(3, "begin with different states");
    assert_int_equal(add(1, 1), 0);
    assert_int_equal(ones[1].ended + ones[2].ended, 0);
}

/* A follower may not have applied the first command yet. */
TEST(test_late_founder_ends_no_member_of_a_working_group)
{
    found_without_3();
    ones[3].first = 1000;
    start(3, members);
    expect_failure(3, "begin with different states");
    assert_int_equal(add(1, 1), 0);
    assert_int_equal(ones[1].ended + ones[2].ended, 0);
}

static uint64_t checksum(void *ctx)
{
    return ((struct one *)ctx)->count;
}

TEST(test_checksum_finds_the_member_that_differs)
{
    options.checksum = checksum;
    start_all();
    assert_int_equal(add(2, 1), 0);
    ones[2].count += 100;
    assert_int_equal(add(1, 1), 0);
    expect_failure(2, "differs from that of a majority");
    run_until(add(1, 1) == 0);
    assert_int_equal(ones[1].ended + ones[3].ended, 0);
}

static int fail_to_save(void *ctx, struct etcdraft_member_stream *to)
{
    return 28;
}

static bool is_disk_full;

static int save_unless_full(void *ctx, struct etcdraft_member_stream *to)
{
    return is_disk_full ? 28 : save(ctx, to);
}

TEST(test_restart_with_another_first_state)
{
    options.save = save_unless_full;
    ones[1].first = 1000;
    is_disk_full = false;
    start(1, alone(1));
    is_disk_full = true;
    assert_int_equal(add(1, 1), 0);
    stop(1);

    is_disk_full = false;
    ones[1].first = 0;
    start(1, NULL);
    expect_failure(1, "another state than at its first start");
    stop(1);
    opener = etcdraft_member_recover;
    start(1, NULL);
    expect_failure(1, "another state than at its first start");
    stop(1);

    ones[1].first = 1000;
    start(1, NULL);
    run_until(add(1, 0) == 0 && number(1, ETCDRAFT_MEMBER_SAVED) > 0);
    stop(1);
    ones[1].first = 0;
    start(1, NULL);
    assert_int_equal(add(1, 0), 0);
    assert_int_equal(answered, 1001);
}

TEST(test_save_that_always_fails)
{
    options.save = fail_to_save;
    start(1, alone(1));
    run_until(add(1, 1) == 0 && strstr(etcdraft_member_why(ones[1].m),
                                       "the state is not saved") != NULL);
    assert_true(number(1, ETCDRAFT_MEMBER_FAILED_SAVES) >= 3);
}

static void apply_slowly(void *ctx, const struct etcdraft_member_command *c)
{
    apply(ctx, c);
    if (ctx == &ones[3]) {
        uv_sleep(11);
    }
}

TEST(test_member_that_is_far_behind_is_not_ready)
{
    options.apply = apply_slowly;
    start_all();
    run_until(add(1, 1) == 0 && info(1, 3).is_ready);
    for (int i = 0; i < 200; i++) {
        etcdraft_member_write(ones[1].m, "\1", 1, NULL, NULL);
    }
    run_until(!info(1, 3).is_ready && !info(3, 3).is_ready &&
              *etcdraft_member_why(ones[3].m) != '\0');
    run_until(info(1, 3).is_ready && *etcdraft_member_why(ones[3].m) == '\0');
}

/* --- upgrades --- */

static uint8_t highest[N_MAX + 1]; /* command that each member knows */

static void apply_known(void *ctx, const struct etcdraft_member_command *c)
{
    if (*(const uint8_t *)c->data > highest[(struct one *)ctx - ones]) {
        etcdraft_member_fail(NULL, "a command of a newer version");
    } else {
        apply(ctx, c);
    }
}

static void start_version(int i, uint8_t version)
{
    stop(i);
    highest[i] = version;
    options.version = version;
    options.apply = apply_known;
    start(i, members);
}

TEST(test_command_of_a_newer_version)
{
    start_version(1, 2);
    start_version(2, 2);
    start_version(3, 1);
    assert_int_equal(add(1, 1), 0);
    run_until(number(1, ETCDRAFT_MEMBER_LOWEST_VERSION) == 1);
    assert_int_equal(add(1, 2), 0);
    expect_failure(3, "newer version");
    stop(3);
    assert_int_equal(number(1, ETCDRAFT_MEMBER_LOWEST_VERSION), 1);
    start_version(3, 2);
    run_until(ones[3].count == 3 &&
              number(1, ETCDRAFT_MEMBER_LOWEST_VERSION) == 2);
}

/* --- changes of the members --- */

TEST(test_wrong_additions)
{
    start_all();
    assert_int_equal(add(2, 1), 0);
    run_until(info(1, 2).is_ready);
    await(add, ones[1].m, 2, addresses[4]);
    expect_refused("running at another address");
    await(add, ones[1].m, 1, addresses[4]);
    expect_refused("running at another address");
    await(add, ones[1].m, 4, "0.0.0.0:7000");
    expect_refused("no other member can connect");
    await(add, ones[1].m, 0, addresses[4]);
    expect_refused("the id is 0");
    assert_int_equal(add_member(1, 2), 0);
}

TEST(test_addition_of_a_member_of_another_group)
{
    options.election_ms = 2000;
    start(1, alone(1));
    start(4, alone(4));
    assert_int_equal(add(1, 1), 0);
    assert_int_equal(add(4, 5), 0);
    (void)add_member(1, 4);
    expect_refused("another group");
    assert_int_equal(info(1, 4).id, 0);
    assert_int_equal(add(4, 5), 0);
    assert_int_equal(answered, 10);
}

TEST(test_all_members_move_and_keep_their_first_list)
{
    start_all();
    for (int i = 1; i <= N_FOUNDERS; i++) {
        run_until(add(i, 0) == 0);
        stop(i);
        addresses[i][strlen("127.0.0.")] = '2';
        start(i, members);
        for (int k = 1; k <= N_FOUNDERS; k++) {
            run_until(info(i, k).is_ready && info(k, i).is_ready &&
                      strcmp(info(k, i).address, addresses[i]) == 0);
        }
    }
    for (int i = 1; i <= N_FOUNDERS; i++) {
        stop(i);
    }
    start_all();
    run_until(add(1, 0) == 0);
}

TEST(test_copy_gets_a_vote_only_when_it_is_promoted)
{
    start_all();
    assert_int_equal(add(1, 1), 0);
    start(4, NULL);
    await(add_copy, ones[1].m, 4, addresses[4]);
    assert_int_equal(result.error, 0);
    run_until(add(4, 1) == 0);
    run_for(500);
    assert_false(info(1, 4).votes);
    await(promote, ones[2].m, 4);
    assert_int_equal(result.error, 0);
    run_until(info(1, 4).votes);
}

static void on_leader(void *ctx, uint64_t id)
{
    assert_int_not_equal(id, ((struct one *)ctx)->leader);
    ((struct one *)ctx)->leader = id;
}

TEST(test_hand_over)
{
    options.leader = on_leader;
    start_all();
    assert_int_equal(add(1, 1), 0);
    uint64_t term = number(1, ETCDRAFT_MEMBER_TERM);
    uint64_t next = ones[1].leader % 3 + 1;

    assert_int_equal(ones[1].leader, number(1, ETCDRAFT_MEMBER_LEADER));
    assert_false(etcdraft_member_hand_over(ones[ones[1].leader].m, 4));
    assert_true(etcdraft_member_hand_over(ones[ones[1].leader].m, next));
    run_until(ones[1].leader == next);
    assert_false(etcdraft_member_hand_over(ones[next % 3 + 1].m, next));
    assert_true(number(1, ETCDRAFT_MEMBER_TERM) > term);
    assert_int_equal(number(1, 1000), 0);
}

/* --- backups and recovery --- */

static char path[96];

static struct etcdraft_member *restore(const struct etcdraft_member_options *o)
{
    return etcdraft_member_restore(o, path);
}

static void start_restored(int i)
{
    stop(i);
    opener = restore;
    start(i, members);
}

static void write_backup(void)
{
    (void)snprintf(path, sizeof(path), "%s/backup", dir);
    start(4, alone(4));
    assert_int_equal(add(4, 42), 0);
    await(backup, ones[4].m, path);
    assert_int_equal(result.error, 0);
    assert_int_equal(add(4, 1), 0);
}

TEST(test_new_group_from_a_backup)
{
    options.once = 1;
    write_backup();
    start_restored(1);
    assert_int_equal(add(1, 1), 0);
    assert_int_equal(answered, 43);
    start(2, NULL);
    assert_int_equal(add_member(1, 2), 0);
    run_until(info(1, 2).votes);
    start_restored(1);
    expect_failure(1, "has data already");
    stop(1);
    start(1, members);
    run_until(add(2, 0) == 0);
    assert_int_equal(answered, 43);
}

TEST(test_backups_that_cannot_be_written_or_read)
{
    write_backup();
    await(backup, ones[4].m, "/dev/null/backup");
    expect_refused("/dev/null/backup was not written");
    assert_int_equal(truncate(path, 40), 0);
    start_restored(1);
    expect_failure(1, "damaged or incomplete");
    assert_int_equal(truncate(path, 10), 0);
    start_restored(1);
    expect_failure(1, "is no file of etcdraft_member_backup");
    assert_int_equal(unlink(path), 0);
    start_restored(1);
    expect_failure(1, path);
}

TEST(test_backup_of_a_survivor_without_a_majority)
{
    (void)snprintf(path, sizeof(path), "%s/backup", dir);
    start_all();
    assert_int_equal(add(2, 42), 0);
    for (int i = 1; i <= N_FOUNDERS; i++) {
        stop(i);
    }
    start(2, members);
    await(backup_local, ones[2].m, path);
    assert_int_equal(result.error, 0);
    opener = restore;
    start(4, NULL);
    assert_int_equal(add(4, 0), 0);
    assert_int_equal(answered, 42);
}

/* After a crash, the commit index on disk can be older than a state on disk. */
TEST(test_backup_of_a_survivor_whose_state_is_ahead)
{
    (void)snprintf(path, sizeof(path), "%s/backup", dir);
    start(1, alone(1));
    start(2, NULL);
    assert_int_equal(add_member(1, 2), 0);
    run_until(info(1, 2).votes);
    assert_int_equal(add(1, 0), 0);
    etcdraft_member_fail(ones[2].m, "lost");
    etcdraft_member_write(ones[1].m, "\7", 1, NULL, NULL);
    run_until(number(1, ETCDRAFT_MEMBER_LEADER) == 0);
    options.applied = number(1, ETCDRAFT_MEMBER_LAST_INDEX);
    stop(2);
    stop(1);

    ones[1].first = 7;
    start(1, NULL);
    await(backup_local, ones[1].m, path);
    assert_int_equal(result.error, 0);
    assert_true(number(1, ETCDRAFT_MEMBER_FINAL) < options.applied);
    options.applied = 0;
    opener = restore;
    start(4, NULL);
    assert_int_equal(add(4, 1), 0);
    assert_int_equal(answered, 8);
}

TEST(test_no_backup_of_a_member_without_a_state)
{
    (void)snprintf(path, sizeof(path), "%s/backup", dir);
    options.request_ms = 50;
    start(1, members);
    start(4, NULL);
    await(backup_local, ones[1].m, path);
    assert_int_equal(result.error, ETCDRAFT_MEMBER_NOT_DONE);
    await(backup_local, ones[4].m, path);
    assert_int_equal(result.error, ETCDRAFT_MEMBER_NOT_DONE);
    assert_int_equal(access(path, F_OK), -1);
}

static const struct vfs_ops *real;

static int rename_and_fail(struct vfs *fs, const char *from, const char *to)
{
    int rc = real->rename(fs, from, to);

    return strstr(to, ".snap2") != NULL ? -ENOSPC : rc;
}

/* The first attempt leaves a snapshot that is later than the second backup. */
TEST(test_older_backup_after_an_interrupted_restore)
{
    struct vfs_ops failing = *vfs_posix()->ops;

    write_backup();
    (void)snprintf(path, sizeof(path), "%s/later", dir);
    await(backup, ones[4].m, path);
    stop(4);
    real = vfs_posix()->ops;
    failing.rename = rename_and_fail;
    vfs_posix()->ops = &failing;
    start_restored(1);
    vfs_posix()->ops = real;
    expect_failure(1, "No space left");
    (void)snprintf(path, sizeof(path), "%s/backup", dir);
    start_restored(1);
    assert_int_equal(add(1, 0), 0);
    assert_int_equal(answered, 42);
}

static int fail_to_load(void *ctx, struct etcdraft_member_stream *from)
{
    return 28;
}

static struct etcdraft_member *
restore_in_vain(const struct etcdraft_member_options *o)
{
    struct etcdraft_member_options failing = *o;

    failing.load = fail_to_load;
    return restore(&failing);
}

TEST(test_older_backup_after_one_that_the_program_cannot_load)
{
    write_backup();
    (void)snprintf(path, sizeof(path), "%s/later", dir);
    await(backup, ones[4].m, path);
    for (int i = 0; i < 2; i++) {
        opener = restore_in_vain;
        start(1, members);
        expect_failure(1, "could not load");
        stop(1);
    }
    /* A state on disk may have kept the index of the failed attempt. */
    options.applied = number(4, ETCDRAFT_MEMBER_APPLIED);
    (void)snprintf(path, sizeof(path), "%s/backup", dir);
    start_restored(1);
    assert_int_equal(add(1, 0), 0);
    assert_int_equal(answered, 42);
    start_restored(1);
    expect_failure(1, "has data already");
}

TEST(test_recovery_from_one_survivor)
{
    start_all();
    for (int i = 0; i < 50; i++) {
        assert_int_equal(add(2, 1), 0);
    }
    for (int i = 1; i <= N_FOUNDERS; i++) {
        stop(i);
    }
    opener = etcdraft_member_recover;
    start(2, members);
    assert_int_equal(add(2, 1), 0);
    assert_int_equal(answered, 51);

    /* The old members return, and continue the old group. */
    start(1, members);
    start(3, members);
    run_until(add(1, 0) == 0);
    start(4, NULL);
    assert_int_equal(add_member(2, 4), 0);
    run_until(info(2, 4).votes);
    stop(2);
    start(2, members);
    run_until(add(4, 0) == 0);
    assert_int_equal(answered, 51);
    assert_int_equal(ones[1].count, 50);
}

/* The log of the survivor ends with an entry that is no command. */
TEST(test_backup_and_new_member_right_after_a_recovery)
{
    write_backup();
    assert_int_equal(add_member(4, 3), 0);
    stop(4);
    opener = etcdraft_member_recover;
    start(4, alone(4));
    await(backup, ones[4].m, path);
    assert_int_equal(result.error, 0);
    start(2, NULL);
    assert_int_equal(add_member(4, 2), 0);
    run_until(info(4, 2).votes && ones[2].count == 43);
}

/* A recovery applies commands that were not final, so a state on disk no longer
 * fits the old group. */
TEST(test_failed_recovery_does_not_return_to_the_old_group)
{
    start_all();
    assert_int_equal(add(2, 1), 0);
    stop(2);
    options.force = 1; /* the old group is running */
    options.save = fail_to_save;
    opener = etcdraft_member_recover;
    start(2, members);
    expect_failure(2, "could not save");
    stop(2);
    options.save = NULL;
    start(2, members);
    expect_failure(2, "was interrupted: repeat etcdraft_member_recover");
    stop(2);
    opener = etcdraft_member_recover;
    start(2, members);
    assert_int_equal(add(2, 1), 0);
    assert_int_equal(answered, 2);
}

static struct etcdraft_member *
recover_as_9(const struct etcdraft_member_options *o)
{
    struct etcdraft_member_options other = *o;

    other.id = 9;
    return etcdraft_member_recover(&other);
}

TEST(test_recovery_with_a_wrong_id_changes_nothing)
{
    start(1, alone(1));
    assert_int_equal(add(1, 1), 0);
    stop(1);
    opener = recover_as_9;
    start(1, NULL);
    expect_failure(1, "member 1");
    assert_int_equal(ones[1].count, 0);
    stop(1);
    start(1, NULL);
    assert_int_equal(add(1, 1), 0);
    assert_int_equal(answered, 2);
}

TEST(test_recovery_without_data)
{
    opener = etcdraft_member_recover;
    start(1, members);
    expect_failure(1, "no data to recover");
}

/* Member 3 hears that its log was once longer. Only a recovery lets that data
 * run again. */
TEST(test_member_that_was_set_back_stays_stopped)
{
    struct hello seen;

    start_all();
    assert_int_equal(add(3, 1), 0);
    members_hello(ones[3].m->host.node, &seen);
    seen.id = 2;
    seen.peers = (struct hello_peers){.ids = {3}, .kept = {1000}};
    members_report_hello(ones[3].m->host.node, &seen);
    expect_failure(3, "was rolled back");
    for (int i = 1; i <= N_FOUNDERS; i++) {
        stop(i);
    }
    start(3, members);
    expect_failure(3, "open this member with its newest data");
    stop(3);
    opener = etcdraft_member_recover;
    start(3, members);
    assert_int_equal(add(3, 1), 0);
    stop(3);
    start(3, NULL);
    assert_int_equal(add(3, 1), 0);
    assert_int_equal(answered, 3);
}

TEST(test_end_of_the_log_shows_the_best_survivor)
{
    start_all();
    assert_int_equal(add(3, 1), 0);
    stop(3);
    run_until(add(2, 1) == 0);
    uint64_t term = number(2, ETCDRAFT_MEMBER_TERM);
    uint64_t confirmed = number(2, ETCDRAFT_MEMBER_APPLIED);

    stop(1);
    stop(2);
    start(3, members);
    assert_in_range(number(3, ETCDRAFT_MEMBER_LAST_TERM), 2, term);
    assert_in_range(number(3, ETCDRAFT_MEMBER_LAST_INDEX), 1, confirmed - 1);
    start(2, members);
    assert_true(number(2, ETCDRAFT_MEMBER_LAST_TERM) >= term);
    assert_true(number(2, ETCDRAFT_MEMBER_LAST_INDEX) >= confirmed);
}

/* --- a new group beside running members --- */

static struct {
    int id;
    const char *list;
    int error;
    _Atomic bool is_over;
} attempt;

static void open_and_close(void *unused)
{
    struct one *one = &ones[attempt.id];

    open_member(attempt.id, attempt.list, NULL);
    attempt.error = etcdraft_member_run(one->m, 0);
    (void)snprintf(why, sizeof(why), "%s", etcdraft_member_why(one->m));
    etcdraft_member_close(one->m);
    one->m = NULL;
    attempt.is_over = true;
}

/* Open a member on another thread, so that the others can respond, and close
 * it. Returns its error. */
static int try_to_open(int i, const char *list)
{
    uv_thread_t thread;

    attempt.id = i;
    attempt.list = list;
    attempt.is_over = false;
    assert_int_equal(uv_thread_create(&thread, open_and_close, NULL), 0);
    run_until(attempt.is_over);
    assert_int_equal(uv_thread_join(&thread), 0);
    return attempt.error;
}

static void expect_no_new_group(int i, const char *list, int running)
{
    assert_int_equal(try_to_open(i, list), ETCDRAFT_MEMBER_FAILED);
    assert_contains(why, "a member is running at");
    assert_contains(why, addresses[running]);
    assert_int_equal(ones[i].count, 0);
}

TEST(test_recovery_beside_a_member_that_only_the_log_names)
{
    start(1, alone(1));
    start(2, NULL);
    assert_int_equal(add_member(1, 2), 0);
    run_until(info(1, 2).votes);
    assert_int_equal(add(1, 1), 0);
    stop(1);
    opener = etcdraft_member_recover;
    expect_no_new_group(1, NULL, 2);

    start(1, NULL);
    run_until(add(2, 0) == 0);
    assert_int_equal(answered, 1);
}

TEST(test_recovery_of_a_second_survivor)
{
    start_all();
    assert_int_equal(add(1, 1), 0);
    assert_int_equal(add(2, 1), 0);
    for (int i = 1; i <= N_FOUNDERS; i++) {
        stop(i);
    }
    opener = etcdraft_member_recover;
    start(2, members);
    opener = etcdraft_member_recover;
    expect_no_new_group(1, members, 2);
}

/* The others cannot respond, because the recovery blocks their loop. */
TEST(test_recovery_beside_paused_members)
{
    start_all();
    assert_int_equal(add(2, 1), 0);
    stop(2);
    opener = etcdraft_member_recover;
    start(2, members);
    expect_failure(2, "a member may be running at");
}

TEST(test_same_restore_on_two_members)
{
    write_backup();
    start_restored(1);
    opener = restore;
    expect_no_new_group(2, members, 1);
}

TEST(test_restore_beside_a_member_that_waits_to_be_added)
{
    write_backup();
    start(2, NULL);
    opener = restore;
    assert_int_equal(try_to_open(1, members), 0);
}
