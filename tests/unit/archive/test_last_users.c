/* Goal: a restore repeats the removals of a cluster that has taken over, but a
 * staging cluster or a trial locks nobody out. Method: imagined machines write
 * the files of the original and of a cluster that is restored from it. */

#include "src/archive/last_users.h"

#include "tests/unit/archive/machines.h"

#define ISSUER       "raftexample 1f0c52ab"
#define OTHER_SECRET 2

static char prod[] = "prod";
static char staging[] = "staging";

static void trust_only(struct process *p, int64_t second, uint64_t secret)
{
    change_users(p, second,
                 (struct auth_change){
                     .kind = AUTH_SECRETS, .secrets = &secret, .n_secrets = 1});
}

/* The user anna has a login file, and ben has a password. */
static struct process *found_original(char *name)
{
    const uint8_t fingerprint[USER_FINGERPRINT_SIZE] = {1};
    struct process *p = start(SHOP, nullptr);

    p->head.name = name;
    trust_only(p, 1, secret_id_of_name(text_bytes(ISSUER)));
    change_users(
        p, 2,
        (struct auth_change){.kind = AUTH_LOGIN_ISSUE,
                             .name = text_bytes("anna"),
                             .certificate = {{fingerprint, sizeof(fingerprint)},
                                             text_bytes(ISSUER),
                                             1,
                                             2},
                             .is_admin = true});
    change_users(p, 3,
                 (struct auth_change){.kind = AUTH_LOGIN_ISSUE,
                                      .name = text_bytes("ben"),
                                      .secret = text_bytes("hash"),
                                      .is_admin = true});
    put(p, 10, "1");
    finish(p, 12);
    return p;
}

/* Restore a cluster with another secret. It begins in second 100. */
static struct process *restore_copy(const struct process *original, char *name)
{
    struct process *p = restore(BANK, original, 1000);

    p->head.name = name;
    trust_only(p, 100, OTHER_SECRET);
    finish(p, 101);
    return p;
}

static void remove_anna(struct process *p)
{
    change_user(p, 110, AUTH_USER_DELETE);
    put(p, 111, "in use");
    finish(p, 112);
}

/* Check what a restore of the original's last state leaves out. */
static void expect_left_out(const char *new_name, const char *want)
{
    const struct archive_query q = {
        .fs = sim_vfs_base(disk), .dir = "ar/" SHOP, .new_name = new_name};
    AUTO(last_users_release) struct last_users last = {};
    AUTO_BUF removed = {};

    last_users_read(&q, &last);
    assert_int_equal(read_query(q, LAST), 0);
    assert_true(last_users_apply(&last, &got, false, &removed));
    assert_string_equal(buf_cstr(&removed), want);
}

#define ANNA "\n  anna: the whole user"
#define FILE_OF_ANNA                                                           \
    "\n  anna: the file 010000000000, which has ended with its secret"
#define PASSWORD_OF_BEN "\n  ben: a password, which has ended with its secret"

TEST(test_a_successor_ends_logins)
{
    struct process *copy = restore_copy(found_original(prod), prod);

    expect_left_out(prod, FILE_OF_ANNA PASSWORD_OF_BEN);
    remove_anna(copy);
    expect_left_out(prod, ANNA PASSWORD_OF_BEN);
    expect_left_out(staging, ANNA PASSWORD_OF_BEN);
}

TEST(test_a_renamed_successor_ends_logins)
{
    struct process *copy =
        start(BANK, restore_copy(found_original(prod), prod));

    copy->head.name = staging;
    remove_anna(copy);
    expect_left_out(prod, ANNA PASSWORD_OF_BEN);
}

TEST(test_a_staging_cluster_beside_the_original_ends_nothing)
{
    struct process *original = found_original(prod);

    remove_anna(restore_copy(original, staging));
    finish(original, 105);
    expect_left_out(prod, "");
    expect_left_out(nullptr, "");
    expect_left_out(staging, ANNA);
}

/* It may have taken over the clients. */
TEST(test_another_name_after_the_loss_keeps_only_its_secret_to_itself)
{
    remove_anna(restore_copy(found_original(prod), staging));
    expect_left_out(prod, ANNA);
    expect_left_out(staging, ANNA PASSWORD_OF_BEN);
}

TEST(test_a_copy_without_a_name_keeps_only_its_secret_to_itself)
{
    struct process *original = found_original(nullptr);

    remove_anna(restore_copy(original, nullptr));
    finish(original, 105);
    expect_left_out("", ANNA);
}

TEST(test_an_earlier_state_ends_no_secret_until_it_is_used)
{
    struct process *original = found_original(prod);
    struct process *copy = restore_copy(original, prod);

    put(original, 20, "2");
    finish(original, 22);
    expect_left_out(prod, "");
    put(copy, 110, "in use");
    finish(copy, 112);
    expect_left_out(prod, FILE_OF_ANNA PASSWORD_OF_BEN);
}
