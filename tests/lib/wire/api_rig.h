/* Lets a test use the HTTP client API without a network. Node 1 of a simulated
 * cluster (tests/lib/sim_cluster.h) serves fake connections (fake_uv.h), and
 * the test plays the client on each.
 *
 *     struct api_rig *r = API_RIG(.n = 1);
 *     assert_int_equal(api_ask("GET /k HTTP/1.1\r\n\r\n")->status, 404); */

#ifndef TESTS_LIB_WIRE_API_RIG_H
#define TESTS_LIB_WIRE_API_RIG_H

#include "httpapi/httpapi.h"
#include "httpapi/routes.h"
#include "tests/lib/raw_answers.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/wire/http_wire.h"

struct api_rig {
    struct wire w;
    struct sim_cluster *c;
    struct httpapi *api; /* NULL: closed */
    bool is_held;        /* the node does no work, so that requests wait */
    bool is_closed;
    /* Calls of httpapi_options.on_outcome. */
    size_t n_outcomes;
    int outcome;        /* last outcome */
    enum route_op kind; /* operation of the request with that outcome */
};

/* Create a rig whose cluster has a leader, and release the previous rig. `ao`
 * has options of the API; NULL selects the defaults. */
struct api_rig *api_rig_begin(const struct sim_options *so,
                              const struct httpapi_options *ao);
#define API_RIG(...)                                                           \
    api_rig_begin(&(struct sim_options){.level = 3, __VA_ARGS__}, NULL)

/* Let `ms` pass, and do all the work that is then possible. */
void api_pass(uint64_t ms);

/* Open a connection and send data on it. `room` is the number of bytes that the
 * connection takes before the first api_read. */
void api_dial(struct fake_end *end, size_t room);
void api_give(struct fake_end *end, struct bytes data);
void api_send(struct fake_end *end, const char *text);

/* Let the client receive `room` more bytes. SIZE_MAX removes the limit. */
void api_read(struct fake_end *end, size_t room);

/* Reset the connection from the client's side. */
void api_reset(struct fake_end *end);

/* Close the connection, and free what it has received. */
void api_release(struct fake_end *end);

/* Send requests on a new connection, and return their responses, which are
 * valid until the next call. Fails the test unless there are exactly `n`
 * responses; api_ask expects one. */
const struct raw_answer *api_ask_all(struct bytes requests, size_t n);
const struct raw_answer *api_ask(const char *request);

/* Close the API, and wait until it is closed. */
void api_close(void);

#endif /* TESTS_LIB_WIRE_API_RIG_H */
