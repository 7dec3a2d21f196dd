/* Goal: a certificate that is revoked, expires, or loses its CA ends its open
 * connections and its sessions, and no others. Method: both ends in one
 * process, files that change, and a clock that goes forward. */

#include "src/net/client_cert.h"
#include "src/base/alloc.h"
#include "src/modules/tls/cert_expiry.h"
#include "src/modules/tls/tls.h"
#include "src/modules/tls/tls_sessions.h"
#include "src/net/addr.h"
#include "tests/lib/certs.h"
#include "tests/lib/test.h"

static const struct logger silent = {.level = LOG_NONE};
static const struct addr address = {
    .host = "127.0.0.1", .port = 1, .is_tls = true};
static struct certs files;
static struct cert_expiry ends;
static uint64_t later_s; /* how far the clock of both ends is ahead */

static uint64_t now_s(void)
{
    return (uint64_t)time(NULL) + later_s;
}

static void setup(void **state)
{
    later_s = 0;
    ends = (struct cert_expiry){0};
    certs_init(&files);
    certs_make(&files, &(struct cert_spec){.name = "ca", .is_ca = true});
    certs_make(&files, &(struct cert_spec){.name = "ca2", .is_ca = true});
    certs_make(&files, &(struct cert_spec){.name = "app", .by = "ca"});
    certs_make(&files, &(struct cert_spec){.name = "db", .by = "ca"});
    certs_revoke(&files, "ca", "db", "db.crl", true);
    certs_revoke(&files, "ca", "app", "app.crl", true);
    certs_revoke(&files, "ca2", "ca2", "ca2.crl", true);
}

static void teardown(void **state)
{
    certs_release(&files);
    cert_expiry_release(&ends);
}

FIXTURE(setup, teardown);

/* The paths must live as long as the result. */
struct end {
    char paths[4][CERT_PATH_MAX];
    struct tls *tls;
    struct tls_conn *conn;
};

static void open_end(struct end *e, const char *cert, const char *key,
                     const char *ca, const char *crl)
{
    const char *const names[] = {cert, key, ca, crl};

    for_each_row (i, names) {
        (void)snprintf(e->paths[i], CERT_PATH_MAX, "%s/%s", files.dir,
                       names[i] == NULL ? "" : names[i]);
    }
    const struct tls_options o = {.cert = e->paths[0],
                                  .key = e->paths[1],
                                  .ca = e->paths[2],
                                  .crl = crl == NULL ? NULL : e->paths[3],
                                  .what = "client",
                                  .lg = &silent,
                                  .now_s = now_s,
                                  .ends = &ends};
    assert_int_equal(tls_new(&o, &e->tls, NULL), 0);
    e->conn = NULL;
}

static void close_end(struct end *e)
{
    tls_conn_free(e->conn);
    tls_destroy(e->tls);
}

static void carry(const struct end *from, const struct end *to)
{
    struct buf *out = tls_conn_out(from->conn);
    uint8_t data[100];

    tls_conn_feed(to->conn, buf_bytes(out));
    assert_int_equal(tls_conn_read(to->conn, data, sizeof(data)), 0);
    tls_conn_keep(to->conn);
    buf_reset(out);
}

/* Complete the handshake. Returns whether a session was resumed. */
static bool shake_hands(const struct end *server, const struct end *client)
{
    carry(client, server);
    for (int i = 0; i < 2; i++) {
        carry(server, client);
        carry(client, server);
    }
    assert_true(tls_conn_is_open(server->conn));
    assert_true(tls_conn_is_open(client->conn));
    assert_int_equal(tls_conn_is_resumed(server->conn),
                     tls_conn_is_resumed(client->conn));
    return tls_conn_is_resumed(server->conn);
}

/* Interrupt the connection, if there is one, and begin another one. */
static void dial(struct end *server, struct end *client)
{
    tls_conn_free(server->conn);
    tls_conn_free(client->conn);
    server->conn = tls_accept(server->tls, true);
    client->conn = tls_connect(client->tls, &address);
}

/* Make a new connection. Returns whether a session was resumed. */
static bool reconnect(struct end *server, struct end *client)
{
    dial(server, client);
    return shake_hands(server, client);
}

/* Check that the server refuses the next connection of the client. */
static void assert_refused(struct end *server, struct end *client,
                           const char *why)
{
    uint8_t data[100];

    dial(server, client);
    carry(client, server);
    carry(server, client);
    tls_conn_feed(server->conn, buf_bytes(tls_conn_out(client->conn)));
    assert_true(tls_conn_read(server->conn, data, sizeof(data)) < 0);
    assert_contains(tls_conn_why(server->conn), why);
}

/* Check the connection as often as it is due. Returns whether it may
 * continue. */
static bool may_go_on(const struct end *e)
{
    bool ok = true;

    while (ok && tls_begin_check(e->tls)) {
        ok = tls_conn_is_checked(e->conn) || tls_conn_check(e->conn);
        tls_end_check(e->tls);
    }
    return ok;
}

TEST(test_open_connections)
{
    static const struct {
        const char *new_list;
        const char *new_ca;
        unsigned days;
        const char *why; /* NULL: the connection continues */
    } cases[] = {
        {"db.crl", "ca.pem", 89, NULL},
        {"app.crl", "ca.pem", 0, "revoked: CN=app"},
        {"ca2.crl", "ca2.pem", 0, "in certificate chain: CN=ca"},
        {"db.crl", "ca.pem", 91, "certificate has expired"},
    };

    /* Each case runs with a full handshake, and then with a resumed one. */
    for (size_t k = 0; k < 2 * ARRAY_LEN(cases); k++) {
        size_t i = k / 2;
        struct end server;
        struct end client;

        certs_copy(&files, "db.crl", "live.crl", SIZE_MAX);
        certs_copy(&files, "ca.pem", "live.pem", SIZE_MAX);
        open_end(&server, "app.pem", "app.key", "live.pem", "live.crl");
        open_end(&client, "app.pem", "app.key", "ca.pem", NULL);
        assert_false(reconnect(&server, &client));
        if (k % 2 == 1) {
            assert_true(reconnect(&server, &client));
        }
        assert_true(may_go_on(&server));

        certs_copy(&files, cases[i].new_list, "live.crl", SIZE_MAX);
        certs_copy(&files, cases[i].new_ca, "live.pem", SIZE_MAX);
        tls_refresh(server.tls);
        later_s = UINT64_C(86400) * cases[i].days;
        assert_int_equal(may_go_on(&server), cases[i].why == NULL);
        assert_contains(tls_conn_why(server.conn),
                        cases[i].why == NULL ? "" : cases[i].why);
        assert_int_equal(may_go_on(&client), cases[i].days < 90);
        later_s = 0;
        close_end(&server);
        close_end(&client);
    }
}

/* A handshake that began before a revocation may end after it. */
TEST(test_handshake_during_a_revocation)
{
    struct end server;
    struct end client;

    certs_copy(&files, "db.crl", "live.crl", SIZE_MAX);
    open_end(&server, "db.pem", "db.key", "ca.pem", "live.crl");
    open_end(&client, "app.pem", "app.key", "ca.pem", NULL);
    dial(&server, &client);
    certs_copy(&files, "app.crl", "live.crl", SIZE_MAX);
    tls_refresh(server.tls);
    assert_true(may_go_on(&server));
    assert_false(shake_hands(&server, &client));
    assert_false(may_go_on(&server));
    assert_refused(&server, &client, "revoked: CN=app");
    close_end(&server);
    close_end(&client);
}

static bool is_member_watched(void)
{
    for (size_t i = 0; i < ends.n; i++) {
        if (ends.entries[i].end.kind == CERT_MEMBER) {
            return true;
        }
    }
    return false;
}

/* Members keep their connections for months, without another handshake. */
TEST(test_certificate_of_a_member_is_watched_while_it_is_connected)
{
    struct end server;
    struct end client;

    open_end(&server, "db.pem", "db.key", "ca.pem", NULL);
    open_end(&client, "app.pem", "app.key", "ca.pem", NULL);
    assert_false(reconnect(&server, &client));
    for (; later_s < UINT64_C(3) * 60 * 60; later_s += 60) {
        assert_true(may_go_on(&client));
        cert_expiry_log(&ends, now_s(), &silent);
        assert_true(is_member_watched());
    }
    later_s += UINT64_C(60) * 60;
    cert_expiry_log(&ends, now_s(), &silent);
    assert_false(is_member_watched());
    close_end(&server);
    close_end(&client);
}

/* --- resumed sessions --- */

TEST(test_resumed_connection_has_the_name_of_its_client)
{
    struct end server;
    struct end client;

    open_end(&server, "db.pem", "db.key", "ca.pem", NULL);
    open_end(&client, "app.pem", "app.key", "ca.pem", NULL);
    for (int i = 0; i < 2 * TLS_SESSIONS_MAX; i++) {
        assert_int_equal(reconnect(&server, &client), i > 0);
        struct certified *certified = tls_conn_certified(server.conn);
        assert_string_equal(certified->name, "app");
        xfree(certified);
    }
    close_end(&server);
    close_end(&client);
}

TEST(test_revoked_certificate_resumes_no_session)
{
    struct end server;
    struct end client;

    certs_copy(&files, "db.crl", "live.crl", SIZE_MAX);
    open_end(&server, "db.pem", "db.key", "ca.pem", "live.crl");
    open_end(&client, "app.pem", "app.key", "ca.pem", NULL);
    assert_false(reconnect(&server, &client));
    certs_copy(&files, "app.crl", "live.crl", SIZE_MAX);
    tls_refresh(server.tls);
    assert_refused(&server, &client, "revoked: CN=app");
    close_end(&server);
    close_end(&client);
}

TEST(test_client_with_new_files_resumes_no_session)
{
    struct end server;
    struct end client;

    certs_copy(&files, "app.crl", "live.crl", SIZE_MAX);
    open_end(&server, "db.pem", "db.key", "ca.pem", NULL);
    open_end(&client, "app.pem", "app.key", "ca.pem", "live.crl");
    assert_false(reconnect(&server, &client));
    certs_revoke(&files, "ca", "ca2", "live.crl", true);
    tls_refresh(client.tls);
    assert_false(reconnect(&server, &client));
    assert_true(reconnect(&server, &client));
    close_end(&server);
    close_end(&client);
}

/* Only the clock of the server goes forward, so the client sends its ticket.
 * The full handshake then succeeds, because OpenSSL uses the real clock. */
TEST(test_session_ends_with_its_certificate)
{
    struct end server;
    struct end client;

    open_end(&server, "db.pem", "db.key", "ca.pem", NULL);
    open_end(&client, "app.pem", "app.key", "ca.pem", NULL);
    assert_false(reconnect(&server, &client));
    for (unsigned days = 89; days <= 91; days += 2) {
        later_s = 0;
        dial(&server, &client);
        later_s = UINT64_C(86400) * days;
        assert_int_equal(shake_hands(&server, &client), days < 90);
    }
    close_end(&server);
    close_end(&client);
}

/* A session keeps the certificate of its handshake, so resuming it would undo
 * the renewal. */
TEST(test_ticket_that_arrives_after_a_reload)
{
    struct end server;
    struct end client;

    open_end(&server, "db.pem", "db.key", "ca.pem", NULL);
    open_end(&client, "app.pem", "app.key", "ca.pem", NULL);
    dial(&server, &client);
    carry(&client, &server);
    carry(&server, &client);
    certs_make(&files, &(struct cert_spec){.name = "app", .by = "ca"});
    assert_false(tls_refresh(client.tls));
    assert_true(may_go_on(&client));
    assert_false(shake_hands(&server, &client));
    assert_false(reconnect(&server, &client));
    assert_true(reconnect(&server, &client));
    close_end(&client);
    close_end(&server);
}
