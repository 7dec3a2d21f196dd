/* Goal: store, log and queues fit into memory together, and large machines get
 * the limits of bounds.h. Whatever the limit, descriptors are left for files
 * and for connections to the peers. Method: tables of sizes and limits, and all
 * limits of descriptors up to 40,000. */

#include "src/server/memory_budget.h"

#include "src/base/bounds.h"
#include "tests/lib/test.h"

static struct budget make(uint64_t memory, uint64_t max_data)
{
    struct options o = {.history_bytes = HISTORY_BY_MEMORY,
                        .max_data = max_data,
                        .max_value_size = VALUE_SIZE_DEFAULT};

    return budget_make(&o, memory);
}

TEST(test_shares)
{
    static const uint64_t sizes[] = {128 * MiB, 256 * MiB, 1000000000, GiB,
                                     24 * GiB};

    for_each_row (i, sizes) {
        struct budget b = make(sizes[i], 0);

        assert_true(b.max_data > sizes[i] / 2);
        assert_true(sizes[i] < 1000000000 || b.max_data == sizes[i] / 4 * 3);
        assert_true(b.store > b.max_data);
        /* Clients get 1/8, and the empty process 8 MiB. */
        assert_true(b.store + 6 * b.window + sizes[i] / 8 + 8 * MiB < sizes[i]);
        assert_true(b.queue >= min_u64(2 * b.window, PEER_QUEUE_BYTES_MAX));
        assert_true(b.requests >= 2 * VALUE_SIZE_DEFAULT);
    }
}

TEST(test_documented_limits)
{
    assert_int_equal(make(128 * MiB, 0).max_data, 72 * MiB);
    assert_int_equal(make(256 * MiB, 0).max_data, 172 * MiB);
    assert_int_equal(make(GiB, 0).max_data, 768 * MiB);
}

TEST(test_large_machine)
{
    struct budget b = make(24 * GiB, 0);

    assert_int_equal(b.history, 256 * MiB);
    assert_int_equal(b.requests, HTTP_BODIES_MAX);
    assert_int_equal(b.queue, PEER_QUEUE_BYTES_MAX);
    assert_int_equal(b.window, RAFT_MAX_UNCOMMITTED_BYTES);
    assert_true(b.log > LOG_BYTES_MAX);
}

TEST(test_given_limit)
{
    assert_int_equal(make(GiB, 5 * MiB).max_data, 5 * MiB);
    assert_true(make(128 * MiB, 90 * MiB).store > 90 * MiB);
    /* Messages between members have 18 digits for max_data. */
    assert_true(make(GiB, UINT64_MAX).max_data < UINT64_C(1000000000000000000));
}

TEST(test_large_values_take_from_the_store)
{
    struct options o = {.max_value_size = VALUE_SIZE_DEFAULT};

    assert_int_equal(budget_least_memory(&o), 0);
    for (o.max_value_size = 2 * MiB; o.max_value_size <= VALUE_SIZE_LIMIT;
         o.max_value_size *= 2) {
        uint64_t memory = budget_least_memory(&o);

        o.max_data = 0;
        struct budget b = budget_make(&o, memory);

        assert_true(b.max_data >= 2 * o.max_value_size);
        assert_int_equal(b.store + b.large_values, make(memory, 0).store);
        assert_true(b.store + b.clients + b.requests < memory);
        /* A container may shrink while the node runs. */
        assert_true(budget_make(&o, memory / 2).store > MiB);
        o.max_data = UINT64_MAX;
        assert_int_equal(budget_make(&o, memory).store, b.store + memory / 8);
    }
}

struct share_case {
    uint64_t limit;
    size_t clients;
    size_t peers;
};

TEST(test_limits_of_descriptors)
{
    static const struct share_case cases[] = {
        {0, 8, 16},          {64, 8, 16},
        {128, 32, 16},       {256, 144, 24},
        {1024, 720, 120},    {4096, 3520, 256},
        {16960, 16384, 256}, {UINT64_MAX, 16384, 256},
    };

    for_each_row (i, cases) {
        struct descriptors d = descriptors_share(cases[i].limit);

        assert_int_equal(d.clients, cases[i].clients);
        assert_int_equal(d.peers, cases[i].peers);
    }
}

TEST(test_descriptors_are_left_for_files)
{
    for (uint64_t limit = FD_LIMIT_MIN; limit < 40000; limit++) {
        struct descriptors d = descriptors_share(limit);
        uint64_t left = limit - d.clients - d.peers;

        /* Outgoing connections need as many descriptors as incoming ones. */
        assert_true(left >= 24 + d.peers);
    }
}
