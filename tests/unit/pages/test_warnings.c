/* Goal: a node warns from the thresholds of the alert rules on, and stops when
 * the cause is over. Method: facts on both sides of each threshold. */

#include "src/modules/pages/warnings.h"

#include "tests/lib/test.h"

/* Expect one warning that contains `text`, or none if `text` is NULL. */
static void expect(const struct warnings *w, const struct warning_facts *now,
                   const char *text)
{
    struct warning_list list = {0};

    warnings_from_facts(w, now, &list);
    assert_int_equal(list.n, text != NULL);
    if (text != NULL) {
        assert_contains(list.items[0].cause, text);
    }
    warning_list_release(&list);
}

TEST(test_thresholds)
{
    static const struct {
        struct warning_facts facts;
        const char *text;
    } cases[] = {
        {{.connections = 91}, NULL},
        {{.connections = 90, .connection_limit = 100}, NULL},
        {{.connections = 91, .connection_limit = 100},
         "91 % of the connections"},
        {{.is_corrupt = true}, "CORRUPT"},
        {{.disconnected = 2, .disconnected_name = {"db2"}},
         "no connection with member db2"},
        {{.pending_writes = 1000}, NULL},
        {{.pending_writes = 1001}, "1001 writes are waiting"},
        {{.counts.errors = 1}, "errors were logged"},
        {{.counts.failed_snapshots = 1}, "snapshots could not be saved"},
        {{.counts.failed_writes = 5}, NULL},
        {{.counts.failed_writes = 6}, "writes have failed"},
        {{.counts.leader_changes = 3}, NULL},
        {{.counts.leader_changes = 4}, "leader changes are frequent"},
        {{.counts.refused_clients = 1}, "held too much memory"},
        {{.counts = {.syncs = 2, .slow_syncs = 2}}, NULL},
        {{.counts = {.syncs = 300, .slow_syncs = 3}}, NULL},
        {{.counts = {.syncs = 299, .slow_syncs = 3}},
         "syncs of the log were slow"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct warnings w = {0};

        warnings_sample(&w, &cases[i].facts, 2);
        expect(&w, &cases[i].facts, cases[i].text);
    }
}

TEST(test_brief_states_are_harmless)
{
    struct warning_facts now = {.disconnected = 2, .pending_writes = 5000};
    struct warnings w = {0};

    warnings_sample(&w, &now, 1);
    expect(&w, &now, NULL);
}

TEST(test_events_are_forgotten)
{
    struct warning_facts now = {.counts.errors = 7};
    struct warnings w = {0};

    for (uint64_t minute = 1; minute <= WARNING_MINUTES; minute++) {
        expect(&w, &now, "(7 in the last 15 minutes)");
        warnings_sample(&w, &now, minute);
    }
    expect(&w, &now, NULL);
    now.counts.errors++;
    expect(&w, &now, "(1 in the last 15 minutes)");
    warnings_sample(&w, &now, 100000); /* the machine was suspended */
    expect(&w, &now, NULL);
}
