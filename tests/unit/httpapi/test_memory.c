/* Goal: clients of the HTTP API stay within their account, get the same
 * responses however little memory there is, and are ended only if nothing else
 * helps, the largest first. Method: one node, and connections in memory. */

#include "src/base/memory_account.h"

#include "httpapi/routes.h"
#include "src/base/bounds.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

#define H           "Host: x\r\n"
#define E           "\r\n"
#define LIMIT       (2 * MiB)
#define N_CLIENTS   20
#define LARGE_BYTES 300001

static struct api_rig *r;
static struct account *account;
static struct fake_end ends[N_CLIENTS];

static void setup(void **state)
{
    r = API_RIG(.n = 1);
    account = http_net_account(r->w.net);
    account->limit = ACCOUNT_UNLIMITED;
}

static void teardown(void **state)
{
    for (size_t i = 0; i < N_CLIENTS; i++) {
        api_release(&ends[i]);
    }
    api_close();
    assert_int_equal(account->used + account->lent + account->n_payers, 0);
}

FIXTURE(setup, teardown);

/* Write a value that repeats `pattern`. */
static void put_large(const char *key, const char *pattern)
{
    static char value[LARGE_BYTES + 1];

    for (size_t i = 0; i < LARGE_BYTES; i++) {
        value[i] = pattern[i % strlen(pattern)];
    }
    assert_int_equal(sim_put_now(r->c, 1, key, value), 0);
    api_pass(0);
}

static void ask(struct fake_end *end, const char *request, size_t room)
{
    api_release(end);
    api_dial(end, room);
    api_send(end, request);
}

static void read_all(struct fake_end *end)
{
    size_t before;

    do {
        before = end->got.len;
        api_read(end, SIZE_MAX);
    } while (end->got.len > before);
}

/* Return the response from its first value on. HTTP/1.0 has no chunks, whose
 * sizes would depend on the memory. */
static struct bytes body_of(const struct fake_end *end)
{
    const uint8_t *p = memmem(end->got.data, end->got.len, E E, 4);

    assert_non_null(p);
    return (struct bytes){p, end->got.len - (size_t)(p - end->got.data)};
}

static void expect_same_with_little_memory(const char *request)
{
    account->limit = ACCOUNT_UNLIMITED;
    ask(&ends[0], request, SIZE_MAX);
    read_all(&ends[0]);
    struct bytes want = body_of(&ends[0]);
    assert_true(want.len > LARGE_BYTES);

    account->limit = LIMIT;
    for (size_t i = 1; i < N_CLIENTS; i++) {
        ask(&ends[i], request, 1000);
    }
    assert_true(account->used < LIMIT / 2);
    for (size_t i = 1; i < N_CLIENTS; i++) {
        read_all(&ends[i]);
        assert_int_equal(body_of(&ends[i]).len, want.len);
        assert_memory_equal(body_of(&ends[i]).data, want.data, want.len);
    }
    assert_int_equal(account->n_ended, 0);
}

TEST(test_many_readers_of_large_values)
{
    put_large("/a/text", "some \"text\"\n");
    put_large("/a/bytes", "\xff\xfe\x01.");
    expect_same_with_little_memory("GET /a/text HTTP/1.0\r\n" E);
    expect_same_with_little_memory("GET /a/bytes HTTP/1.1\r\n" H E);
    expect_same_with_little_memory(
        "GET /a/ HTTP/1.0\r\nAccept: application/x-ndjson\r\n" E);
    assert_non_null(strstr(buf_cstr(&ends[1].got),
                           "\"value\":\"some \\\"text\\\"\\nsome \\\"text"));
    assert_non_null(
        strstr(buf_cstr(&ends[1].got), "\"value_base64\":\"//4BLv/+AS7//gEu"));
    expect_same_with_little_memory(
        "GET /a/ HTTP/1.0\r\nAccept: text/event-stream\r\n" E);
}

TEST(test_requests_behind_a_large_value)
{
    struct raw_answer a[3];

    put_large("/large", "0123456789");
    account->limit = LIMIT;
    ask(&ends[0],
        "GET /large HTTP/1.1\r\n" H E "GET /large HTTP/1.1\r\n" H E
        "GET /none HTTP/1.1\r\n" H E,
        1000);
    read_all(&ends[0]);
    assert_int_equal(raw_parse(buf_bytes(&ends[0].got), a, 3), 3);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(a[i].body.len, LARGE_BYTES);
        assert_memory_equal(a[i].body.data + LARGE_BYTES - 3, "890", 3);
        assert_non_null(raw_field(&a[i], "ETag"));
    }
    assert_int_equal(a[2].status, 404);
}

/* Each client stops reading another value, which the store then forgets. */
TEST(test_last_resort)
{
    struct kvstore *store = machine_of(r->c->nodes[1].node)->store;
    struct fake_end *modest = &ends[0];

    account->limit = LIMIT;
    ask(modest, "GET /w HTTP/1.1\r\n" H "Accept: text/event-stream\r\n" E,
        SIZE_MAX);
    for (size_t i = 1; i < N_CLIENTS; i++) {
        put_large("/large", "x");
        assert_int_equal(kvstore_compact(store, kvstore_revision(store)), 0);
        ask(&ends[i], "GET /large HTTP/1.1\r\n" H E, 1000);
        sim_run(r->c, 1);
        api_pass(0);
        assert_true(account->used <= LIMIT);
    }
    assert_true(account->orphaned > LIMIT / 2);
    assert_true(account->n_ended > 0 && account->n_ended < N_CLIENTS - 5);
    assert_non_null(modest->handle);
    assert_int_equal(
        api_ask("PUT /w HTTP/1.1\r\n" H "Content-Length: 1\r\n" E "1")->status,
        204);
    assert_non_null(strstr(buf_cstr(&modest->got), "event: put"));
}

static void connect_and_use(struct fake_end *end, int n_requests)
{
    ask(end, "", SIZE_MAX);
    for (int i = 0; i < n_requests; i++) {
        api_send(end, "GET /k HTTP/1.1\r\n" H E);
    }
    api_pass(10);
}

/* Act as if the store had grown, and left memory for half of the clients. */
static void end_half_of_the_clients(void)
{
    account->n_ended = 0;
    account->limit = account->used - N_CLIENTS / 2 * HTTP_CONN_BYTES;
    api_pass(0);
    assert_int_equal(account->n_ended, N_CLIENTS / 2);
}

TEST(test_busy_connection_outlasts_leaked_ones)
{
    size_t busy = N_CLIENTS / 2;

    for (size_t i = 0; i < N_CLIENTS; i++) {
        connect_and_use(&ends[i], i == busy ? 20 : 1);
    }
    end_half_of_the_clients();
    assert_non_null(ends[busy].handle);
}

/* A quiet watch and a client that now waits were there before the crowd. A
 * health check has just connected. */
static void expect_only_the_crowd_to_end(int n_requests_each)
{
    struct fake_end *watch = &ends[0];
    struct fake_end *waiting = &ends[1];
    struct fake_end *newcomer = &ends[N_CLIENTS - 1];

    ask(watch, "GET /k HTTP/1.1\r\n" H "Accept: text/event-stream\r\n" E,
        SIZE_MAX);
    connect_and_use(waiting, 20);
    for (size_t i = 2; i < N_CLIENTS - 1; i++) {
        connect_and_use(&ends[i], n_requests_each);
    }
    connect_and_use(newcomer, 0);
    end_half_of_the_clients();
    assert_non_null(waiting->handle);
    assert_non_null(watch->handle);
    assert_non_null(newcomer->handle);
}

TEST(test_crowd_of_leaked_connections)
{
    expect_only_the_crowd_to_end(1);
}

TEST(test_crowd_of_busy_connections)
{
    expect_only_the_crowd_to_end(20);
}

TEST(test_ended_request_gets_a_status)
{
    account->limit = LIMIT;
    account->n_ended = 0;
    ask(&ends[0], "PUT /a HTTP/1.1\r\n" H "Content-Length: 9\r\n" E "half",
        SIZE_MAX);
    account->limit = account->used - 1;
    api_pass(0);
    assert_int_equal(account->n_ended, 1);
    assert_contains(buf_cstr(&ends[0].got), "HTTP/1.1 429 ");
    assert_contains(buf_cstr(&ends[0].got), ACCOUNT_REFUSAL);
}

TEST(test_status_of_a_list_that_kept_too_much)
{
    struct route_answer a =
        route_outcome(&(struct route){.op = ROUTE_LIST}, ERR_LIST_ENDED);

    assert_int_equal(a.status, 503);
    assert_contains(a.text, "memory");
}
