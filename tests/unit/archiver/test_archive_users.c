/* Goal: the archive returns the users and roles of every moment, also when they
 * change just before or after a key, or while the disk of the archive fails.
 * Method: a node in virtual time, whose users and keys change. */

#include "tests/lib/archive_rig.h"

#include <errno.h>

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/kv/users.h"
#include "src/kv/watch.h"
#include "src/machine/machine.h"

static void tear_down(void **state)
{
    archive_rig_end();
}

FIXTURE(NULL, tear_down);

static void on_done(struct request *req, int rc)
{
    (void)req;
    assert_int_equal(rc, 0);
}

static void change_users(struct archive_rig *r, uint64_t kind, const char *name)
{
    archive_rig_command(r, &(struct command){.kind = COMMAND_AUTH,
                                             .auth = {.kind = kind,
                                                      .name = text_bytes(name),
                                                      .no_password = true}});
}

TEST(test_users_are_as_they_were)
{
    struct archive_rig *r = archive_rig_begin(7, 0);
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};

    archive_rig_pass(r, 5, 1);
    change_users(r, AUTH_USER_ADD, "anna");
    archive_rig_pass(r, 5, 1);
    change_users(r, AUTH_USER_ADD, "bert");
    change_users(r, AUTH_USER_DELETE, "anna");
    archive_rig_settle(r);
    for (int i = 0; i < 3; i++) {
        struct archive_state got;
        struct errmsg em;

        q.at.second = i == 2 ? 0 : RIG_BEGIN + 5 + 5 * i;
        assert_int_equal(archive_read(&q, &got, &em), 0);
        assert_int_equal(
            users_find(kvstore_users(got.store), text_bytes("anna")) != NULL,
            i == 1);
        assert_int_equal(
            users_find(kvstore_users(got.store), text_bytes("bert")) != NULL,
            i == 2);
        archive_state_release(&got);
    }
}

/* Return whether the last state, or that of a revision, has the user. */
static bool has_user(struct archive_rig *r, uint64_t revision, const char *name)
{
    char *folder = vfs_join("archive", r->a.folder);
    struct archive_query q = {
        .fs = sim_vfs_base(r->disk), .dir = folder, .at.revision = revision};
    struct archive_state got;
    struct errmsg em;
    bool has;

    assert_int_equal(archive_read(&q, &got, &em), 0);
    has = users_find(kvstore_users(got.store), text_bytes(name)) != NULL;
    archive_state_release(&got);
    xfree(folder);
    return has;
}

/* The process ends before it has archived the deletion of a user. The next one
 * archives it much later, but with its true time. */
TEST(test_a_late_change_of_users_has_its_time)
{
    struct archive_rig *r = archive_rig_begin(33, 0);
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};
    struct archive_state got;
    struct errmsg em;

    change_users(r, AUTH_USER_ADD, "anna");
    archive_rig_pass(r, 6, 1);
    sim_vfs_fail_from(r->disk, 1, -EROFS);
    change_users(r, AUTH_USER_DELETE, "anna");
    archive_rig_pass(r, 10, 0);
    archive_rig_restart(r, true);
    archive_rig_settle(r);
    q.at.second = r->seconds[8];
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_null(users_find(kvstore_users(got.store), text_bytes("anna")));
    archive_state_release(&got);
}

/* A copy of the machine has added a user, and archived that. The folder of the
 * machine must not return this user, although it has no base of its own. */
TEST(test_users_that_only_a_copy_has)
{
    struct archive_rig *r = archive_rig_begin(36, 0);
    struct sim_vfs *own;

    archive_rig_pass(r, 5, 1);
    archive_rig_settle(r);
    own = sim_vfs_clone(r->c->nodes[1].disk);
    archive_rig_restart(r, false);
    change_users(r, AUTH_USER_ADD, "anna");
    archive_rig_settle(r);
    assert_true(has_user(r, 0, "anna"));
    archive_rig_set_back(r, own);
    r->a.base_ms = UINT64_MAX;
    archive_rig_pass(r, 10, 1);
    assert_false(has_user(r, 0, "anna"));
}

/* Enabling users does not change any of them. */
TEST(test_users_are_enabled)
{
    struct archive_rig *r = archive_rig_begin(32, 0);
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};
    struct command grant = {.kind = COMMAND_AUTH,
                            .auth = {.kind = AUTH_USER_GRANT,
                                     .name = text_bytes("root"),
                                     .role = text_bytes("root")}};
    struct archive_state got;
    struct errmsg em;

    change_users(r, AUTH_USER_ADD, "root");
    archive_rig_command(r, &grant);
    archive_rig_pass(r, 10, 1);
    change_users(r, AUTH_ENABLE, "");
    archive_rig_settle(r);
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_true(kvstore_has_users_on(got.store));
    archive_state_release(&got);
}

/* Users change while a base is written, without a change of a key. */
TEST(test_users_between_a_base_and_its_file)
{
    struct archive_rig *r = archive_rig_begin(23, 0);

    archive_rig_pass(r, 3, 1);
    archive_rig_pass(r, 9, 0);
    r->a.needs_base = true;
    r->is_hung = true;
    archive_rig_pass(r, 3, 0);
    assert_non_null(r->held[1].work);
    r->is_hung = false;
    change_users(r, AUTH_USER_ADD, "anna");
    archive_rig_pass(r, 6, 1);
    archive_rig_settle(r);
    assert_true(has_user(r, 0, "anna"));
}

/* The users and roles need more memory than their earlier states may use. */
TEST(test_users_that_are_large)
{
    struct archive_rig *r = archive_rig_begin(25, 0);
    uint8_t *secret = xcalloc(1, 2 * MiB);
    struct command c = {.kind = COMMAND_AUTH,
                        .auth = {.kind = AUTH_USER_ADD,
                                 .name = text_bytes("anna"),
                                 .secret = {secret, 2 * MiB}}};

    archive_rig_pass(r, 5, 1);
    archive_rig_command(r, &c);
    archive_rig_pass(r, 5, 1);
    archive_rig_settle(r);
    assert_true(has_user(r, 0, "anna"));
    xfree(secret);
}

/* The disk does not work while only users change. They are so large that the
 * node keeps only their last state. */
TEST(test_a_gap_of_only_users_is_logged)
{
    struct archive_rig *r = archive_rig_begin(26, 0);
    uint8_t *secret = xcalloc(1, 3 * MiB);
    struct command c = {.kind = COMMAND_AUTH,
                        .auth = {.kind = AUTH_USER_ADD,
                                 .name = text_bytes("anna"),
                                 .secret = {secret, 3 * MiB}}};

    archive_rig_pass(r, 5, 1);
    archive_rig_settle(r);
    sim_vfs_fail_from(r->disk, 1, -EROFS);
    archive_rig_command(r, &c);
    change_users(r, AUTH_USER_ADD, "ben");
    archive_rig_restart(r, false);
    sim_vfs_heal(r->disk);
    archive_rig_settle(r);
    assert_contains(r->c->nodes[1].last_error, "changes of users at revision");
    assert_true(has_user(r, r->a.durable, "ben"));
    xfree(secret);
}

/* The disk does not work while users and keys change. */
TEST(test_users_of_a_revision)
{
    struct archive_rig *r = archive_rig_begin(24, 0);
    uint64_t revisions[3];

    archive_rig_pass(r, 5, 1);
    sim_vfs_fail_from(r->disk, 1, -EROFS);
    for (size_t i = 0; i < ARRAY_LEN(revisions); i++) {
        archive_rig_pass(r, 3, 1);
        revisions[i] = kvstore_revision(machine_store(r->a.o.node));
        if (i < 2) {
            change_users(r, i == 0 ? AUTH_USER_ADD : AUTH_USER_DELETE, "anna");
        }
    }
    sim_vfs_heal(r->disk);
    archive_rig_pass(r, 10, 1);
    archive_rig_settle(r);
    assert_false(has_user(r, revisions[0] - 1, "anna"));
    assert_true(has_user(r, revisions[1] - 1, "anna"));
    assert_false(has_user(r, revisions[2], "anna"));
}

/* A change of users and two later changes of keys are committed together. */
TEST(test_users_between_changes_of_one_write)
{
    struct archive_rig *r = archive_rig_begin(35, 0);
    struct raftnode *rn = r->a.o.node;
    struct txn_op put = {.kind = TXN_OP_PUT, .put.key = text_bytes("/a")};
    struct command commands[3] = {
        {.kind = COMMAND_AUTH,
         .auth = {.kind = AUTH_USER_ADD,
                  .name = text_bytes("anna"),
                  .no_password = true}},
        {.kind = COMMAND_TXN, .txn.success = {&put, 1}},
        {.kind = COMMAND_TXN, .txn.success = {&put, 1}},
    };
    struct kv_request requests[ARRAY_LEN(commands)] = {0};
    uint64_t before;

    archive_rig_pass(r, 5, 1);
    before = kvstore_revision(machine_store(rn));
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        kv_request_command(rn, &requests[i], &commands[i], on_done);
        raftnode_submit(rn, &requests[i].base);
    }
    while (sim_round(r->c)) {
        (void)watch_hub_turn(machine_watches(rn), r->now_ms);
        archive_turn(&r->a);
    }
    archive_rig_settle(r);
    assert_false(has_user(r, before - 1, "anna"));
    assert_true(has_user(r, before + 1, "anna"));
}
