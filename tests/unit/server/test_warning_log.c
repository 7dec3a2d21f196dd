/* Goal: each kind of warning reaches the log and the events in its own words,
 * and does not flood them. Method: we pass lists of warnings for a node in
 * memory, and read its last log line and its events. */

#include "src/server/warning_log.h"

#include "src/node/events.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static struct sim_node *node;
static struct warning_log news;
static char last_event[EVENT_TEXT_SIZE];
static size_t n_events;

static void hear(void *ctx, enum event_kind kind, const char *text)
{
    (void)ctx;
    (void)kind;
    (void)snprintf(last_event, sizeof(last_event), "%s", text);
    n_events++;
}

static void begin(void)
{
    struct sim_cluster *c = CLUSTER(.n = 1);

    node = &c->nodes[sim_elect(c)];
    n_events = 0;
    events_listen(node->node, (struct event_listener){NULL, hear});
}

/* Let `n` warnings of one kind apply. Returns the number of new events. */
static size_t tell(enum warning_code code, int n, uint64_t now_ms)
{
    struct warning_list list = {0};
    size_t before = n_events;

    for (int i = 0; i < n; i++) {
        if (warning_kind_of(code)->remedy == NULL) {
            warning_add_with_remedy(&list, code, "act", "cause %d", i);
        } else {
            warning_add(&list, code, "cause %d", i);
        }
    }
    (void)warning_log_tell(&news, node->node, list, now_ms);
    return n_events - before;
}

TEST(test_every_kind_is_logged_in_its_own_words)
{
    begin();
    for (enum warning_code code = 0; code < N_WARNING_CODES; code++) {
        const char *remedy = warning_kind_of(code)->remedy;

        node->last_error[0] = '\0';
        assert_int_equal(tell(code, 1, 1), 1);
        assert_string_equal(last_event, "cause 0");
        if (warning_kind_of(code)->weight == WARNING_ALSO_PLANNED) {
            assert_string_equal(node->last_error, "");
        } else {
            assert_contains(node->last_error, "cause 0: ");
            assert_contains(node->last_error, remedy != NULL ? remedy : "act");
        }
        assert_int_equal(tell(code, 1, 10 * WARNING_QUIET_MS), 0);
        assert_int_equal(tell(code, 0, 10 * WARNING_QUIET_MS), 1);
        assert_string_equal(last_event, "no longer reported: cause 0");
    }
    warning_log_release(&news);
    news = (struct warning_log){0};
}

TEST(test_warning_that_comes_and_goes_is_told_once_a_minute)
{
    const enum warning_code code = WARNING_CLOCK_DIFFERS;

    begin();
    assert_int_equal(tell(code, 1, 0), 1);
    assert_int_equal(tell(code, 0, 5000), 1);
    assert_int_equal(tell(code, 1, 10000), 0);
    assert_int_equal(tell(code, 0, 15000), 0);
    assert_int_equal(tell(code, 1, 20000), 0);
    assert_int_equal(tell(code, 1, WARNING_QUIET_MS), 1);
    /* Now it applies to a second member, too. */
    assert_int_equal(tell(code, 2, WARNING_QUIET_MS + 5000), 0);
    assert_int_equal(tell(code, 2, 2 * WARNING_QUIET_MS), 2);
    warning_log_release(&news);
    news = (struct warning_log){0};
}
