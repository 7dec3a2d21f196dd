/* Check the advice for operators in error messages. */

#include "src/server/advice.h"

#include <errno.h>

#include "src/server/options.h"
#include "tests/lib/test.h"

TEST(test_advice_completes_or_replaces_the_text)
{
    static const struct {
        enum situation s;
        int rc;
        const char *text;
    } cases[] = {
        {SITUATION_STORAGE_ERROR, 0, "FACT"},
        {SITUATION_STORAGE_ERROR, ERR_DAMAGED, "FACT"},
        {SITUATION_STORAGE_ERROR, -ENOSPC,
         "FACT; free space, then start again"},
        {SITUATION_STORAGE_ERROR, -EDQUOT,
         "FACT; raise the quota or free space, then start again"},
        {SITUATION_STORAGE_ERROR, -EFBIG,
         "FACT; raise the limit of file sizes (ulimit -f), then start again"},
        {SITUATION_STORAGE_ERROR, -EROFS,
         "FACT; see dmesg for the reason, and mount the file system "
         "read-write, then start again"},
        {SITUATION_STORAGE_ERROR, ERR_LOCKED,
         "FACT; this member is already running: stop that process, or set the "
         "--id and --data-dir of another member, then start again"},
        {SITUATION_TWO_VOTERS, 0,
         "FACT, or keep one as a non-voter: raftexample member "
         "demote URL ID"},
        {SITUATION_SNAPSHOT_ERROR, -ENOSPC, "FACT; free space"},
        {SITUATION_HALF_RESTORED, ERR_INVALID,
         "raftexample restore or recover was interrupted: repeat it. To start "
         "without its data, remove raftexample-7 and raftexample-7-snap from "
         "--data-dir"},
        {SITUATION_LOG_CUT_OFF, ERR_DAMAGED,
         "FACT: put back what is missing. If it is lost, run raftexample "
         "member replace or, if this is the only member, raftexample recover "
         "DATA-DIR"},
        {SITUATION_LOG_TOO_SHORT, 0,
         "FACT. If files of the log were deleted, run raftexample member "
         "replace"},
        {SITUATION_DISK_HANGS, 0,
         "FACT. Clients wait or get status 503. If this continues, look for "
         "disk errors in dmesg"},
        {SITUATION_OLDER_MEMBER, 0,
         "FACT. To add this node to that cluster, stop it, move raftexample-7 "
         "and raftexample-7-snap out of --data-dir, and start it with --join. "
         "If it has lost its data, run raftexample member replace. For a new "
         "cluster, correct --cluster"},
        {SITUATION_SECOND_CLUSTER, 0,
         "--join is missing: FACT. If the member is new, move raftexample-7 "
         "and raftexample-7-snap out of --data-dir, and start it with --join. "
         "If it had data, check --data-dir. If that is lost, run raftexample "
         "member replace"},
        {SITUATION_SECOND_CLUSTER_VOTED, 0,
         "--join is missing: this node created a new cluster and voted in it, "
         "so its id must not be used again: run raftexample member replace"},
        {SITUATION_URL_OF_OTHER_CLUSTER, 0,
         "FACT: correct its URL in --cluster. If that cluster was made from a "
         "copy of this data, for example by raftexample recover, it has the "
         "newer data: stop this node"},
        {SITUATION_ID_DIFFERS, 0,
         "FACT. --cluster must have the same list ID=URL,... on all nodes, and "
         "each node its own --id"},
        {SITUATION_COPY_ALONE, 0,
         "FACT: start the voters; if they are lost for good, raftexample "
         "recover makes a new cluster from this data"},
    };
    struct options o = {.id = 7};
    struct advisor a = server_advisor(&o);

    for_each_row (i, cases) {
        struct errmsg em = {"FACT"};

        assert_int_equal(advise(&a, cases[i].s, cases[i].rc, &em), cases[i].rc);
        assert_string_equal(em.text, cases[i].text);
    }
}

TEST(test_damaged_log_leads_to_the_others_and_then_to_recover)
{
    char long_path[400] = {0};
    struct options o = {.data_dir = "/my data"};
    struct advisor a = server_advisor(&o);
    struct errmsg em = {"FACT"};

    (void)advise(&a, SITUATION_LOG_DAMAGED, ERR_DAMAGED, &em);
    assert_string_equal(
        em.text, "FACT: run raftexample member replace. If this is the only "
                 "member, restore a backup or an archive, or see what can be "
                 "saved: try raftexample recover '/my data'");

    o.data_dir = memset(long_path, 'x', sizeof(long_path) - 1);
    em = (struct errmsg){"FACT"};
    (void)advise(&a, SITUATION_LOG_DAMAGED, ERR_DAMAGED, &em);
    assert_contains(em.text, "raftexample recover DATA-DIR");
}

TEST(test_node_that_heals_does_not_ask_to_be_replaced)
{
    static const enum situation damage[] = {
        SITUATION_LOG_LOST, SITUATION_LOG_DAMAGED, SITUATION_LOG_CUT_OFF};
    struct options o = {.given.members = "http://db1:1"};
    struct advisor a = server_advisor(&o);

    for_each_row (i, damage) {
        struct errmsg em = {"FACT"};

        (void)advise(&a, damage[i], ERR_DAMAGED, &em);
        assert_string_equal(em.text, "FACT");
    }
}

TEST(test_data_of_a_single_node_names_its_directories)
{
    char wal[300] = "/wal/raftexample-7";
    char snap[] = "./raftexample-7-snap";
    struct options o = {.id = 7, .wal_dir = wal, .snap_dir = snap};
    struct advisor a = server_advisor(&o);
    struct errmsg em = {"FACT"};

    (void)advise(&a, SITUATION_DATA_OF_ONE_MEMBER, ERR_INVALID, &em);
    assert_string_equal(
        em.text,
        "FACT. To keep the data, start this node with --cluster 7=URL (add "
        "--moved if this URL is new); the others then log how to join it. Only "
        "if you do not need it, delete the directories /wal/raftexample-7 and "
        "./raftexample-7-snap, and start again");

    /* A long path is left out, not cut off. */
    memset(wal, 'x', sizeof(wal) - 1);
    em = (struct errmsg){"FACT"};
    (void)advise(&a, SITUATION_DATA_OF_ONE_MEMBER, ERR_INVALID, &em);
    assert_contains(
        em.text,
        "directories raftexample-7 and raftexample-7-snap of this node,");
}

TEST(test_missing_permission_names_the_user)
{
    struct options o = {.id = 7};
    struct advisor a = server_advisor(&o);
    struct errmsg em = {"FACT"};

    (void)advise(&a, SITUATION_STORAGE_ERROR, -EACCES, &em);
    assert_contains(em.text, "FACT; give the user of this process, uid ");
}

TEST(test_no_text_or_no_advisor)
{
    struct options o = {.id = 7};
    struct advisor a = server_advisor(&o);
    struct advisor none = {0};
    struct errmsg em = {"FACT"};

    assert_int_equal(advise(&a, SITUATION_STORAGE_ERROR, -ENOSPC, NULL),
                     -ENOSPC);
    assert_int_equal(advise(&none, SITUATION_STORAGE_ERROR, -ENOSPC, &em),
                     -ENOSPC);
    assert_string_equal(em.text, "FACT");
}
