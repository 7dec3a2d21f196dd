/* Goal: a client uses the resolver's answer however late it comes, and is not
 * held up by an address that cannot be used. Method: this file replaces
 * getaddrinfo by a function that answers when the test lets it. */

#include "src/net/dns_lookups.h"

#include <netdb.h>
#include <poll.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "tests/lib/http_fixture.h"
#include "tests/lib/test.h"

#define HOST "db.test"

/* TCP cannot use a multicast address, so the kernel refuses to connect, and
 * sends no packet. */
#define UNUSABLE "ff02::1"

static struct {
    struct http_fixture f;
    int listener;
    uint16_t port;

    const char *addresses[8]; /* the answer of the resolver */
    uv_sem_t may_answer;      /* each lookup takes one count */
    size_t n_lookups;
    struct known_names kept;

    bool has_ended;
    int rc;
    struct address_list found;
} t;

/* --- the resolver --- */

struct answer {
    struct addrinfo info;
    union ip_address address;
};

int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **found)
{
    (void)service;
    (void)hints;
    ASSERT(strcmp(name, HOST) == 0);
    uv_sem_wait(&t.may_answer);
    t.n_lookups++;
    if (t.addresses[0] == NULL) {
        return EAI_AGAIN;
    }
    for (const char **text = t.addresses; *text != NULL; text++) {
        struct answer *a = xcalloc(1, sizeof(*a));
        bool is_v4 = uv_ip4_addr(*text, 0, &a->address.v4) == 0;

        if (!is_v4) {
            (void)uv_ip6_addr(*text, 0, &a->address.v6);
        }
        a->info.ai_family = a->address.any.sa_family;
        a->info.ai_addr = &a->address.any;
        a->info.ai_addrlen =
            is_v4 ? sizeof(a->address.v4) : sizeof(a->address.v6);
        *found = &a->info;
        found = &a->info.ai_next;
    }
    return 0;
}

void freeaddrinfo(struct addrinfo *ai)
{
    while (ai != NULL) {
        struct addrinfo *next = ai->ai_next;

        xfree(ai);
        ai = next;
    }
}

/* --- clients --- */

static void setup(void **state)
{
    memset(&t, 0, sizeof(t));
    http_fixture_init(&t.f);
    t.listener = raw_listen(&t.port);
    t.addresses[0] = "127.0.0.1";
    assert_int_equal(uv_sem_init(&t.may_answer, 0), 0);
}

static void teardown(void **state)
{
    http_fixture_release(&t.f);
    (void)close(t.listener);
    uv_sem_destroy(&t.may_answer);
    known_names_release(&t.kept);
}

FIXTURE(setup, teardown);

static void on_end(void *ctx, int rc, const char *why)
{
    (void)ctx;
    (void)why;
    t.has_ended = true;
    t.rc = rc;
}

/* Send a request to HOST. No test answers it. */
static struct http_client *ask(uint64_t connect_timeout_ms)
{
    static const struct http_client_ops ops = {.on_end = on_end};
    struct http_client_options o = {.addr = {.host = HOST, .port = t.port},
                                    .connect_timeout_ms = connect_timeout_ms,
                                    .head_max = KiB,
                                    .ops = &ops};
    struct http_client *client = http_client_new(t.f.net, &o);

    http_client_request(client,
                        &(struct http_request){.method = "GET", .target = "/"});
    return client;
}

/* Wait for the request of `client` to arrive, and close both ends. */
static void expect_request(struct http_client *client)
{
    int fd = raw_accept(&t.f, t.listener);
    struct buf got = {0};

    raw_read_until(&t.f, fd, &got, "Host: " HOST);
    assert_false(t.has_ended);
    http_client_close(client);
    (void)close(fd);
    buf_release(&got);
}

/* Run the loop for at least this time. */
static void let_pass(int ms)
{
    for (int i = 0; i < ms; i += 10) {
        http_fixture_turn(&t.f);
        (void)poll(NULL, 0, 10);
    }
}

static bool is_remembered(void *ctx)
{
    (void)ctx;
    return lookup_recall(t.f.net, HOST) != NULL;
}

static bool is_quiet(void *ctx)
{
    (void)ctx;
    return !lookup_is_running(t.f.net);
}

/* Let one lookup end, and wait for that. */
static void answer(void)
{
    uv_sem_post(&t.may_answer);
    http_fixture_until(&t.f, is_quiet, NULL);
}

/* Keep answers, and get the first one without a client. */
static void keep_first_answer(void)
{
    const struct addr addr = {.host = HOST};

    t.kept.keeps_answers = true;
    http_net_share_names(t.f.net, &t.kept);
    assert_true(lookup_is_due(&t.kept, &addr));
    lookup_begin(t.f.net, HOST);
    answer();
    assert_false(lookup_is_due(&t.kept, &addr));
}

/* --- tests --- */

TEST(test_lookup_does_not_count_as_connecting)
{
    struct http_client *client = ask(100);

    let_pass(200);
    assert_true(http_client_is_warming_up(client));
    uv_sem_post(&t.may_answer);
    expect_request(client);
}

TEST(test_clients_share_a_lookup)
{
    struct http_client *impatient = ask(0);
    struct http_client *client = ask(0);

    http_client_close(impatient);
    uv_sem_post(&t.may_answer);
    expect_request(client);
    assert_int_equal(t.n_lookups, 1);
}

TEST(test_late_answer_serves_the_next_client)
{
    struct http_client *impatient = ask(0);

    let_pass(1000);
    http_client_close(impatient);
    uv_sem_post(&t.may_answer);
    http_fixture_until(&t.f, is_remembered, NULL);
    assert_contains(buf_cstr(&t.f.log), "looking up " HOST " took");
    expect_request(ask(0));
    assert_int_equal(t.n_lookups, 1);
}

TEST(test_kept_answer_outlives_the_resolver)
{
    keep_first_answer();
    t.addresses[0] = NULL;
    expect_request(ask(0)); /* the resolver hangs */
    answer();
    uv_sem_post(&t.may_answer);
    expect_request(ask(0)); /* the resolver fails */
    http_fixture_until(&t.f, is_quiet, NULL);
}

TEST(test_late_answer_replaces_a_kept_one)
{
    t.addresses[0] = UNUSABLE;
    keep_first_answer();
    t.addresses[0] = "127.0.0.1";
    struct http_client *client = ask(0);

    http_fixture_until_set(&t.f, &t.has_ended);
    http_client_close(client);
    t.has_ended = false;
    answer();
    expect_request(ask(0));
    answer();
}

TEST(test_unusable_address_is_skipped)
{
    t.addresses[0] = UNUSABLE;
    t.addresses[1] = "127.0.0.1";
    uv_sem_post(&t.may_answer);
    expect_request(ask(0));
}

/* Commands go on to the next member only after a refusal. */
TEST(test_refusal_outweighs_other_errors)
{
    struct http_client *client = ask(0);

    (void)close(t.listener);
    t.listener = -1;
    t.addresses[1] = UNUSABLE;
    uv_sem_post(&t.may_answer);
    http_fixture_until_set(&t.f, &t.has_ended);
    assert_int_equal(t.rc, UV_ECONNREFUSED);
    http_client_close(client);
}

static void on_answer(struct lookup_waiter *w, int rc,
                      const struct address_list *found)
{
    (void)w;
    t.has_ended = true;
    t.rc = rc;
    t.found = *found;
}

TEST(test_families_take_turns)
{
    static const char *const given[] = {"2001:db8::1", "2001:db8::2",
                                        "2001:db8::3", "192.0.2.1"};
    static const size_t order[] = {0, 3, 1, 2};
    struct lookup_waiter w = {.on_answer = on_answer};
    char text[64];

    memcpy(t.addresses, given, sizeof(given));
    uv_sem_post(&t.may_answer);
    (void)lookup_join(t.f.net, HOST, &w);
    http_fixture_until_set(&t.f, &t.has_ended);
    assert_int_equal(t.rc, 0);
    assert_int_equal(t.found.n, ARRAY_LEN(order));
    for_each_row (i, order) {
        assert_int_equal(uv_ip_name(&t.found.items[i].any, text, sizeof(text)),
                         0);
        assert_string_equal(text, given[order[i]]);
    }
}
