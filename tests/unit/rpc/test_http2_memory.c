/* Goal: an HTTP/2 client that holds too much memory waits, is then refused, and
 * is ended last, with a text that says why. Method: a listener with a small
 * account, and a client whose frames the test chooses (tests/lib/h2_site.h). */

#include "src/net/http_server.h"
#include "tests/lib/h2_site.h"
#include "tests/lib/http_site.h"
#include "tests/lib/test.h"

static struct account *account;

static void setup(void **state)
{
    h2_site_setup(state);
    site.l->o.is_counted = true;
    account = http_net_account(site.f.net);
    open_client();
}

static void teardown(void **state)
{
    h2_client_close(&client);
    h2_site_teardown(state);
}

FIXTURE(setup, teardown);

static struct h2_answer *open_stream(void)
{
    static const char *const fields[] = {":method",
                                         "POST",
                                         ":scheme",
                                         "http",
                                         ":path",
                                         "/a.Test/Each",
                                         ":authority",
                                         "x",
                                         "content-type",
                                         "application/grpc",
                                         NULL};

    return h2_request(&client, fields, NULL, 0, false);
}

TEST(test_streams_that_are_never_closed)
{
    struct h2_answer *a;

    account->limit = 64 * KiB;
    do {
        a = open_stream();
        h2_turn(&client);
    } while (a->status[0] == '\0');
    assert_true(client.n_answers > 10);
    assert_string_equal(a->grpc_status, "8");
    assert_string_equal(a->grpc_message, ACCOUNT_REFUSAL);
    expect_call(h2_call(&client, "/a.Test/Echo", "hello", 5), "0", "");
    assert_int_equal(account->n_ended, 0);

    h2_reset(&client, &client.answers[0]);
    h2_reset(&client, &client.answers[1]);
    a = open_stream();
    h2_data(&client, a, NULL, 0, true);
    expect_call(a, "0", "");
}

static bool has_sent_more(void *ctx)
{
    return served.n_messages >= 4;
}

TEST(test_many_long_answers_wait)
{
    account->limit = 8 * MiB;
    client.is_patient = true;
    for (int i = 0; i < 20; i++) {
        (void)h2_call(&client, "/a.Test/Large", "", 0);
        h2_turn(&client);
    }
    assert_true(served.n_messages < 4);
    assert_int_equal(account->n_ended + account->n_refused, 0);

    /* They go on when the limit has risen, although nothing was read. */
    account->limit = ACCOUNT_UNLIMITED;
    http_fixture_until(&site.f, has_sent_more, NULL);
}

/* Begin calls that nobody reads, until one has to wait. Returns that call. */
static struct h2_answer *fill_session(void)
{
    struct h2_answer *a;

    client.is_patient = true;
    assert_int_equal(nghttp2_submit_window_update(client.ng, 0, 0, 1 << 30), 0);
    do {
        a = h2_call(&client, "/a.Test/Large", "", 0);
        h2_turn(&client);
    } while (served.n_messages == client.n_answers);
    return a;
}

TEST(test_stream_continues_as_soon_as_there_is_room)
{
    struct h2_answer *first = fill_session();
    struct h2_answer *second = h2_call(&client, "/a.Test/Large", "", 0);

    h2_reset(&client, &client.answers[0]);
    h2_turn(&client);
    assert_string_equal(first->status, "200");
    assert_string_equal(second->status, "");
}

TEST(test_unread_streams_do_not_stop_others_for_ever)
{
    struct h2_answer *waiting = fill_session();
    struct http2_session *s =
        container_of(site.l->conns.next, struct server_conn, node)->c.session;

    h2_open_window(&client, waiting, LARGE_BYTES);
    assert_false(client.answers[0].is_closed);
    s->moved_ms -= 60000;
    expect_call(waiting, "0", "");
    assert_int_equal(client.answers[0].code, NGHTTP2_ENHANCE_YOUR_CALM);
}

TEST(test_last_resort)
{
    for (int i = 0; i < 30; i++) {
        (void)open_stream();
    }
    h2_turn(&client);
    account->limit = account->used - 1;
    h2_turn(&client);
    assert_int_equal(account->n_ended, 1);
    assert_int_equal(client.n_goaways, 1);
    assert_true(client.is_gone);
    assert_int_equal(account->used, 0);
}
