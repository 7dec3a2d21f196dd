/* Check how revisions and times are parsed, and that a time selects the last
 * revision before it. */

#include "src/machine/time_to_revision.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define T0 1700000000 /* 2023-11-14T22:13:20Z */

FIXTURE(NULL, NULL);

TEST(test_parse)
{
    static const struct {
        const char *text;
        bool ok;
        struct moment m;
    } cases[] = {
        {"12", true, {.revision = 12}},
        {"0", true, {0}},
        {"10m", true, {.is_time = true, .second = T0 - 600}},
        {"2023-11-14T22:13Z", true, {.is_time = true, .second = T0 - 20}},
        {"22:13+00:00", true, {.is_time = true, .second = T0 - 20}},
        {"22:13", false, {0}},
        {"2023-11-14", false, {0}},
        {"2023-11-14 22:13 ", false, {0}},
        {"", false, {0}},
        {"12 ", false, {0}},
        {"-1", false, {0}},
        {"18446744073709551616", false, {0}},
        {"later", false, {0}},
    };

    for_each_row (i, cases) {
        struct moment m;

        test_row("%s", cases[i].text);
        assert_int_equal(moment_parse(text_bytes(cases[i].text), T0, &m),
                         cases[i].ok);
        if (cases[i].ok) {
            assert_int_equal(m.is_time, cases[i].m.is_time);
            assert_int_equal(m.second, cases[i].m.second);
            assert_int_equal(m.revision, cases[i].m.revision);
        }
    }
}

TEST(test_find)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    struct moment number = {.revision = 77};
    struct moment then = {.is_time = true, .second = T0 + 1};
    struct moment late = {.is_time = true, .second = T0 + 9};
    uint64_t revision;

    assert_int_equal(sim_elect(c), 1);
    c->nodes[1].wall_s = T0;
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    c->nodes[1].wall_s = T0 + 1;
    assert_int_equal(sim_put_now(c, 1, "/a", "2"), 0);
    assert_int_equal(kvstore_revision(machine_store(c->nodes[1].node)), 3);
    assert_int_equal(machine_now(c->nodes[1].node), T0 + 1);
    assert_int_equal(moment_find(&number, c->nodes[1].node, &revision), 0);
    assert_int_equal(revision, 77);
    assert_int_equal(moment_find(&then, c->nodes[1].node, &revision), 0);
    assert_int_equal(revision, 2);
    assert_int_equal(moment_find(&late, c->nodes[1].node, &revision),
                     ERR_REVISION_FUTURE);
}

TEST(test_errors)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    const struct raftnode *rn = c->nodes[1].node;
    struct moment first = {.is_time = true, .second = T0 + 2};
    char out[MOMENT_ERROR_SIZE];
    uint64_t revision;

    assert_int_equal(sim_elect(c), 1);
    assert_string_equal(moment_error(&first, rn, ERR_REVISION_COMPACTED, out),
                        "the history does not go back to this moment "
                        "(--history); an archive may have it");
    for (unsigned i = 0; i < 4; i++) {
        c->nodes[1].wall_s = T0 + i;
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    assert_int_equal(kvstore_compact(machine_of(rn)->store, 2), 0);
    assert_contains(moment_error(&first, rn, ERR_REVISION_COMPACTED, out),
                    "moment, but to 2023-11-14T22:13:22Z or revision 2 "
                    "(--history)");
    assert_int_equal(moment_find(&first, rn, &revision), 0);
    assert_contains(moment_error(&first, rn, ERR_REVISION_FUTURE, out),
                    "to come");
    assert_null(moment_error(&first, rn, ERR_NO_LEADER, out));
}
