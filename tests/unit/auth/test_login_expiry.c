/* Goal: we warn of each login file that is about to expire, and one wrong clock
 * does not decide when it does. Method: tables of times, and a cluster in one
 * process (tests/lib/sim_cluster.h). */

#include "src/modules/auth/login_expiry.h"

#include "src/base/text.h"
#include "src/base/warning.h"
#include "src/kv/kvstore.h"
#include "src/machine/clock_skew.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define DAY_S UINT64_C(86400)

static struct kvstore *store;

static void setup(void **state)
{
    store = kvstore_new(0);
}

static void teardown(void **state)
{
    kvstore_free(store);
}

FIXTURE(setup, teardown);

/* Give the user `name` a file of the secret 1. */
static void issue(const char *name, uint64_t issued_s, uint64_t end_s)
{
    static uint8_t fingerprint[USER_FINGERPRINT_SIZE];
    const struct auth_change c = {
        .kind = AUTH_LOGIN_ISSUE,
        .name = text_bytes(name),
        .is_admin = true,
        .certificate = {{fingerprint, sizeof(fingerprint)},
                        text_bytes("raftexample 00000000"),
                        issued_s,
                        end_s},
    };

    fingerprint[0]++;
    assert_int_equal(kvstore_change_users(store, &c), 0);
}

/* Return the cause of the warning at this time, or "". */
static const char *warning_at(uint64_t now_s)
{
    static char cause[100];
    struct warning_list list = {0};

    expiry_add_warning(kvstore_users(store), now_s, &list);
    assert_true(list.n <= 1);
    const struct warning *w = warning_find(&list, WARNING_LOGIN_EXPIRES);

    (void)snprintf(cause, sizeof(cause), "%s", w == NULL ? "" : w->cause);
    warning_list_release(&list);
    return cause;
}

TEST(test_warning_in_the_last_third_and_afterwards)
{
    static const struct {
        uint64_t now_s;
        const char *cause;
    } cases[] = {
        {2999, ""},
        {3000, "a login file expires at 1970-01-01T01:00:00Z"},
        {3600, "a login file expires at 1970-01-01T01:00:00Z"},
        {3601, "a login file expired at 1970-01-01T01:00:00Z"},
        {4200, "a login file expired at 1970-01-01T01:00:00Z"},
        {4201, ""},
    };

    assert_string_equal(warning_at(3000), "");
    issue("shop", 1800, 3600);
    for_each_row (i, cases) {
        assert_string_equal(warning_at(cases[i].now_s), cases[i].cause);
    }
}

TEST(test_warning_begins_at_most_30_days_before)
{
    issue("shop", 0, 365 * DAY_S);
    issue("ann", 0, 366 * DAY_S);
    assert_string_equal(warning_at(335 * DAY_S - 1), "");
    assert_string_equal(warning_at(335 * DAY_S),
                        "a login file expires at 1971-01-01T00:00:00Z");
    assert_string_equal(warning_at(340 * DAY_S),
                        "a login file expires at 1971-01-01T00:00:00Z");
}

/* The older file may still be in use, but only until it has expired. */
TEST(test_newer_file_does_not_silence_the_warning)
{
    issue("shop", 1800, 3600);
    issue("shop", 3000, SECRET_END_S);
    assert_string_equal(warning_at(3600),
                        "a login file expires at 1970-01-01T01:00:00Z");
    assert_string_equal(warning_at(3601), "");
}

TEST(test_no_warning_for_a_file_of_a_dropped_secret)
{
    uint64_t other = 2;
    const struct auth_change c = {
        .kind = AUTH_SECRETS, .secrets = &other, .n_secrets = 1};

    issue("shop", 1800, 3600);
    assert_int_equal(kvstore_change_users(store, &c), 0);
    assert_string_equal(warning_at(3600), "");
}

TEST(test_latest_expiry)
{
    static const uint64_t cases[][2] = {
        {100, 0}, {101, 100}, {200, 100}, {201, 200}, {301, 300}};

    assert_int_equal(expiry_latest_s(NULL, 1000), 0);
    issue("ann", 0, 200);
    issue("shop", 0, 300);
    issue("shop", 0, 100);
    issue("shop", 0, SECRET_END_S);
    for_each_row (i, cases) {
        assert_int_equal(expiry_latest_s(kvstore_users(store), cases[i][0]),
                         cases[i][1]);
    }
}

/* --- the time of the cluster --- */

#define OWN_S 9000

static void read_clocks(void *ctx, struct sim_node *n, uint64_t *wall_ms,
                        uint64_t *steady_ms)
{
    *wall_ms = OWN_S * 1000;
    *steady_ms = 1000;
}

TEST(test_majority_of_clocks_decides)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    c->nodes[1].hooks.clocks = read_clocks;
    sim_start_all(c);
    (void)sim_elect(c);
    struct raftnode *node = c->nodes[1].node;

    assert_int_equal(expiry_now_s(node, OWN_S), OWN_S);
    machine_report_clock(node, 2, 5000 * 1000, 0);
    assert_int_equal(expiry_now_s(node, OWN_S), OWN_S);
    machine_report_clock(node, 3, 5000 * 1000, 0);
    assert_int_equal(expiry_now_s(node, OWN_S), 5000);
}
