/* Check that the additions to raft's messages arrive, and that those of one
 * message do not share a field. Messages are encoded and decoded again. */

#include "proto/message_extras.h"

#include "tests/lib/test.h"

/* Return `m` as its receiver gets it. It owns no memory. */
static struct raft_message received(struct raft_message m)
{
    uint8_t bytes[128];
    size_t size = raft_message_size(&m);
    struct raft_message back;

    assert_in_range(size, 1, sizeof(bytes));
    (void)raft_message_encode(&m, bytes);
    assert_int_equal(raft_message_decode((struct bytes){bytes, size}, &back),
                     0);
    return back;
}

TEST(test_proposal)
{
    for (int requests = 0; requests <= 1; requests++) {
        struct raft_message m = {.type = RAFT_MSG_PROP};

        prop_bind_to_term(&m, 7);
        message_set_requests_announcements(&m, requests);
        m = received(m);
        assert_int_equal(prop_bound_term(&m), 7);
        assert_int_equal(message_requests_announcements(&m), requests);
    }
}

TEST(test_heartbeat)
{
    struct raft_message m = {.type = RAFT_MSG_HEARTBEAT};

    heartbeat_set_announced(&m, 42);
    heartbeat_set_stall_mark(&m, STALL_MARK_BEHIND);
    m = received(m);
    assert_int_equal(heartbeat_announced(&m), 42);
    assert_int_equal(heartbeat_stall_mark(&m), STALL_MARK_BEHIND);
}

TEST(test_heartbeat_response)
{
    for (int bits = 0; bits < 8; bits++) {
        struct raft_message m = {.type = RAFT_MSG_HEARTBEAT_RESP};

        heartbeat_resp_set_is_joining(&m, bits & 1);
        heartbeat_resp_set_has_watchers(&m, bits & 2);
        message_set_requests_announcements(&m, bits & 4);
        heartbeat_resp_set_stall_report(&m, STALL_REPORT_BLOCKED);
        m = received(m);
        assert_int_equal(heartbeat_resp_is_joining(&m), (bits & 1) != 0);
        assert_int_equal(heartbeat_resp_has_watchers(&m), (bits & 2) != 0);
        assert_int_equal(message_requests_announcements(&m), (bits & 4) != 0);
        assert_int_equal(heartbeat_resp_stall_report(&m), STALL_REPORT_BLOCKED);
    }
}

TEST(test_read_index)
{
    struct raft_message m = {.type = RAFT_MSG_READ_INDEX};

    assert_false(read_index_accepts_announced(&m));
    read_index_set_accepts_announced(&m, true);
    m = received(m);
    assert_true(read_index_accepts_announced(&m));
}

TEST(test_timeout_now)
{
    struct raft_message m = {.type = RAFT_MSG_TIMEOUT_NOW};

    assert_false(timeout_now_is_by_operator(&m));
    timeout_now_set_is_by_operator(&m, true);
    m = received(m);
    assert_true(timeout_now_is_by_operator(&m));
}
