/* Goal: the leader closes a cluster without reviving old passwords, and records
 * the secrets that most voters have (secret_record.c). Method: clusters in one
 * process (tests/lib/sim_cluster.h), whose hellos the test sets. */

#include "src/modules/auth/auto_enable.h"

#include "src/base/text.h"
#include "src/kv/users.h"
#include "src/machine/machine.h"
#include "src/modules/auth/secret_record.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define N_MEMBERS 3

static struct sim_cluster *c;
static uint64_t leader;
static struct auto_enable upkeeps[N_MEMBERS + 1];
static uint64_t now_ms;

static void setup(void **state)
{
    c = CLUSTER(.n = N_MEMBERS, .level = 3);
    leader = sim_elect(c);
    sim_run(c, 20); /* until the store has revisions */
    for (uint64_t id = 1; id <= N_MEMBERS; id++) {
        auto_enable_start(&upkeeps[id], c->nodes[id].node, &c->nodes[id].rules);
    }
}

static void teardown(void **state)
{
    for (uint64_t id = 1; id <= N_MEMBERS; id++) {
        auto_enable_stop(&upkeeps[id]);
    }
}

FIXTURE(setup, teardown);

static void run(void)
{
    for (int i = 0; i < 8; i++) {
        now_ms += 100;
        for (uint64_t id = 1; id <= N_MEMBERS; id++) {
            auto_enable_step(&upkeeps[id], now_ms);
        }
        sim_run(c, 1);
    }
}

/* Return the leader for 0, and the followers for 1 and 2. */
static struct sim_node *member(size_t i)
{
    return &c->nodes[(leader - 1 + i) % N_MEMBERS + 1];
}

static const struct users *users(void)
{
    return kvstore_users(machine_store(member(0)->node));
}

static void close_all(void)
{
    for (size_t i = 0; i < N_MEMBERS; i++) {
        machine_announce_closed(member(i)->node);
    }
    run();
    assert_true(users()->are_on);
}

/* --- closing the cluster --- */

static void on_done(struct request *req, int rc)
{
    assert_int_equal(rc, 0);
}

static void add_user(const char *name, uint64_t secret)
{
    static struct kv_request req;
    struct command command = {.kind = COMMAND_AUTH,
                              .auth = {.kind = AUTH_USER_ADD,
                                       .name = text_bytes(name),
                                       .secret = text_bytes("hash"),
                                       .password_secret = secret}};

    kv_request_command(member(0)->node, &req, &command, on_done);
    raftnode_submit(member(0)->node, &req.base);
    sim_run(c, 2);
}

static bool has_password(const char *name)
{
    return users_find(users(), text_bytes(name))->password.len > 0;
}

TEST(test_dormant_passwords_do_not_come_alive)
{
    add_user("ann", 0);
    add_user("root", 0);
    add_user("shop", 1);
    machine_announce_closed(member(0)->node);
    machine_announce_closed(member(1)->node);
    run();
    assert_false(users()->are_on);
    assert_true(has_password("ann") && has_password("root"));

    machine_announce_closed(member(2)->node);
    for (int i = 0; i < 20 && !users()->are_on; i++) {
        auto_enable_step(&upkeeps[leader], now_ms += 100);
        sim_settle(c);
    }
    assert_true(users()->are_on);
    assert_false(has_password("ann") || has_password("root"));
    assert_true(has_password("shop"));
}

/* --- the record of secrets --- */

/* Let the members announce these secrets, which are digits. "-" stands for a
 * member that the others do not hear. */
static void announce(const char *const files[N_MEMBERS])
{
    for (size_t i = 0; i < N_MEMBERS; i++) {
        struct sim_node *n = member(i);

        n->rules = (struct hello_rules){0};
        c->is_undialed[n->id] = files[i][0] == '-';
        for (size_t k = 0; files[i][k] >= '1'; k++) {
            n->rules.secrets[k] = (uint64_t)(files[i][k] - '0');
        }
    }
    run();
}

static void assert_trusted(const char *digits)
{
    const struct secret_set *set = &users()->secrets.trusted;
    char got[SECRET_SET_MAX + 1] = "";

    for (size_t i = 0; i < set->n; i++) {
        got[i] = (char)('0' + set->ids[i]);
    }
    assert_string_equal(got, digits);
}

TEST(test_record_follows_the_majority)
{
    static const struct {
        const char *files[N_MEMBERS];
        const char *trusted;
    } steps[] = {
        {{"1", "", ""}, ""},
        {{"1", "1", "-"}, "1"},
        {{"12", "1", "1"}, "1"},
        {{"12", "12", "1"}, "12"},
        {{"21", "21", "12"}, "12"},
        {{"2", "21", "21"}, "12"},
        /* Silence is no vote against a secret, nor is the lack of any. */
        {{"2", "-", "-"}, "12"},
        {{"2", "", ""}, "12"},
        {{"21", "2", "2"}, "2"},
        /* One hello may be old, so putting a secret back takes all of them. */
        {{"21", "21", "2"}, "2"},
        {{"21", "21", "-"}, "21"},
        {{"2", "2", "-"}, "2"},
        {{"21", "21", "21"}, "21"},
        /* The cluster always keeps some secret. */
        {{"3", "4", "5"}, "21"},
        {{"3", "3", "3"}, "3"},
    };

    close_all();
    for_each_row (i, steps) {
        announce(steps[i].files);
        assert_trusted(steps[i].trusted);
    }
    uint64_t revision = users()->revision;

    run();
    assert_int_equal(users()->revision, revision);
}

TEST(test_record_waits_for_users_and_for_release_10)
{
    static const char *const files[] = {"1", "1", "1"};

    announce(files);
    assert_null(users());
    member(2)->release = 9;
    close_all();
    assert_trusted("");
    member(2)->release = 10;
    run();
    assert_trusted("1");
}

TEST(test_outdated_record)
{
    static const struct {
        struct secret_set trusted;
        struct hello_rules own;
        bool is_outdated;
    } cases[] = {
        {{{0}, 0}, {.secrets = {1}}, false},
        {{{1}, 1}, {.secrets = {0}}, false},
        {{{1}, 1}, {.secrets = {1}}, false},
        {{{1}, 1}, {.secrets = {2, 1}}, false},
        {{{1, 2}, 2}, {.secrets = {2}}, false},
        {{{1}, 1}, {.secrets = {2}}, true},
        {{{1, 2}, 2}, {.secrets = {3, 4}}, true},
    };

    for_each_row (i, cases) {
        const struct users u = {.secrets.trusted = cases[i].trusted};

        assert_int_equal(secret_record_is_outdated(&u, &cases[i].own),
                         cases[i].is_outdated);
        assert_false(secret_record_is_outdated(NULL, &cases[i].own));
    }
}
