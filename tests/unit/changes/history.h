/* A node in this process that serves the requests for changes, with functions
 * that write its keys and check its answers. */

#ifndef TESTS_UNIT_CHANGES_HISTORY_H
#define TESTS_UNIT_CHANGES_HISTORY_H

#include "src/modules/changes/requests.h"
#include "src/modules/changes/times_page.h"

#include <errno.h>

#include "proto/command.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

#define H       "Host: x\r\n"
#define E       "\r\n"
#define LINES   "Accept: application/x-ndjson\r\n"
#define GET     "GET /p HTTP/1.1\r\n" H LINES
#define UNDO    "POST /p HTTP/1.1\r\n" H
#define DRY_RUN "X-Dry-Run: true\r\n"

#define T0 1766405000 /* 2025-12-22T12:03:20Z */

static struct api_rig *r;
static struct fake_end end;

static inline bool take(void *ctx, struct http_exchange *x,
                        const struct http_head *head)
{
    return changes_take(r->api, r->c->nodes[1].node, x, head);
}

static inline void begin(void)
{
    r = api_rig_begin(
        &(struct sim_options){.n = 1, .level = 3},
        &(struct httpapi_options){.max_value_size = 1000000, .take = take});
}

static inline void setup(void **state)
{
    begin();
}

static inline void teardown(void **state)
{
    api_release(&end);
}

FIXTURE(setup, teardown);

/* --- writes --- */

static inline void on_written(struct request *req, int rc)
{
    assert_int_equal(rc, 0);
}

static inline void command(struct command *c)
{
    struct raftnode *node = r->c->nodes[1].node;
    struct kv_request req = {0};

    kv_request_command(node, &req, c, on_written);
    raftnode_submit(node, &req.base);
    sim_settle(r->c);
}

static inline void txn(struct txn_op op)
{
    command(
        &(struct command){.kind = COMMAND_TXN, .txn = {.success = {&op, 1}}});
}

static inline void put(const char *key, const char *value)
{
    assert_int_equal(sim_put_now(r->c, 1, key, value), 0);
}

static inline void put_leased(const char *key, const char *value, int64_t lease)
{
    txn((struct txn_op){.kind = TXN_OP_PUT,
                        .put = {.key = text_bytes(key),
                                .value = text_bytes(value),
                                .lease = lease}});
}

static inline void put_with_ttl(const char *key, const char *value,
                                uint64_t ttl)
{
    txn((struct txn_op){.kind = TXN_OP_PUT,
                        .put = {.key = text_bytes(key),
                                .value = text_bytes(value),
                                .ttl = ttl}});
}

static inline void delete_all(const char *key, const char *range_end)
{
    txn((struct txn_op){
        .kind = TXN_OP_DELETE,
        .delete = {.key = text_bytes(key), .range_end = text_bytes(range_end)},
    });
}

static inline void grant(int64_t id, uint64_t ttl)
{
    command(&(struct command){.kind = COMMAND_GRANT,
                              .grant = {.id = id, .ttl = ttl}});
}

static inline void end_lease(int64_t id)
{
    command(&(struct command){.kind = COMMAND_REVOKE,
                              .revoke = {.ids = &id, .n = 1}});
}

/* End a lease as the leader does when its time is over. */
static inline void expire_lease(int64_t id)
{
    uint64_t term = raftnode_leading_term(r->c->nodes[1].node);

    command(&(struct command){.kind = COMMAND_REVOKE,
                              .revoke = {.ids = &id, .n = 1, .term = term}});
}

static inline const struct kvstore *store_of(void)
{
    return machine_store(r->c->nodes[1].node);
}

static inline void expect_pair(const char *key, const char *value,
                               int64_t lease)
{
    struct kv_pair pair = {0};

    assert_int_equal(kvstore_get_pair(store_of(), text_bytes(key), &pair),
                     value != NULL);
    if (value != NULL) {
        assert_true(text_is(pair.value, value));
        assert_int_equal(pair.numbers.lease, lease);
    }
}

/* --- answers --- */

static inline const struct raw_answer *expect(const char *request, int status,
                                              const char *body)
{
    const struct raw_answer *a = api_ask(request);

    if (a->status != status || a->body.len != strlen(body) ||
        memcmp(a->body.data, body, a->body.len) != 0) {
        fail_msg("%s\n%d %.*s", request, a->status, (int)a->body.len,
                 (const char *)a->body.data);
    }
    return a;
}

static inline void expect_error(const char *request, int status,
                                const char *text)
{
    const struct raw_answer *a = api_ask(request);

    assert_int_equal(a->status, status);
    assert_non_null(memmem(a->body.data, a->body.len, text, strlen(text)));
}

static inline void read_all(void)
{
    size_t len;

    do {
        len = end.got.len;
        api_read(&end, SIZE_MAX);
    } while (end.got.len > len);
}

static inline size_t count(const char *word)
{
    size_t n = 0;

    for (const char *p = buf_cstr(&end.got); (p = strstr(p, word)) != NULL;
         p++) {
        n++;
    }
    return n;
}

#endif /* TESTS_UNIT_CHANGES_HISTORY_H */
