/* Ports with certificates in files, and connections between them in one
 * process. */

#ifndef TESTS_UNIT_TLS_PORTS_H
#define TESTS_UNIT_TLS_PORTS_H

#include "src/modules/tls/tls.h"

#include <unistd.h>

#include "src/modules/tls/auto_tls.h"
#include "src/modules/tls/cert_expiry.h"
#include "src/net/addr.h"
#include "tests/lib/certs.h"
#include "tests/lib/test.h"

#define WHOLE SIZE_MAX

static struct {
    struct certs files;
    struct cert_expiry ends;
    /* Options for the next call of open_port. */
    struct tls_options rules;
    unsigned n_errors;
    char error[600];
    char warning[500]; /* the last warning */
    char dial_cert[CERT_PATH_MAX];
    char dial_key[CERT_PATH_MAX];
} t;

static inline uint64_t now_s(void)
{
    return (uint64_t)time(NULL);
}

static inline void on_line(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    if (level == LOG_ERROR) {
        t.n_errors++;
        (void)snprintf(t.error, sizeof(t.error), "%s", line);
    } else if (level == LOG_WARN) {
        (void)snprintf(t.warning, sizeof(t.warning), "%s", line);
    }
}

static const struct logger lg = {LOG_INFO, on_line, NULL};

static inline void setup(void **state)
{
    memset(&t, 0, sizeof(t));
    certs_init(&t.files);
    certs_make(&t.files, &(struct cert_spec){.name = "ca", .is_ca = true});
}

static inline void teardown(void **state)
{
    certs_release(&t.files);
    cert_expiry_release(&t.ends);
}

FIXTURE(setup, teardown);

/* --- ports and connections --- */

struct port {
    char cert[CERT_PATH_MAX];
    char key[CERT_PATH_MAX];
    char ca[CERT_PATH_MAX];
    struct tls *tls;
};

/* Open a port with the files NAME.pem and NAME.key. `ca` and `host` may be
 * NULL. */
static inline int open_port(struct port *p, const char *name, const char *ca,
                            const char *host)
{
    struct tls_options o = {.cert = p->cert,
                            .key = p->key,
                            .dial_cert = t.rules.dial_cert,
                            .dial_key = t.rules.dial_key,
                            .ca = ca == NULL ? NULL : p->ca,
                            .secret = t.rules.secret,
                            .trusts_all = t.rules.trusts_all,
                            .crl = t.rules.crl,
                            .names = t.rules.names,
                            .ciphers = t.rules.ciphers,
                            .min_version = t.rules.min_version,
                            .max_version = t.rules.max_version,
                            .what = host == NULL ? "client" : "peer",
                            .lg = &lg,
                            .member_host = host,
                            .now_s = now_s,
                            .ends = &t.ends};
    struct errmsg em = {{0}};

    (void)snprintf(p->cert, sizeof(p->cert), "%s/%s.pem", t.files.dir, name);
    (void)snprintf(p->key, sizeof(p->key), "%s/%s.key", t.files.dir, name);
    (void)snprintf(p->ca, sizeof(p->ca), "%s/%s.pem", t.files.dir,
                   ca == NULL ? "" : ca);
    p->tls = NULL;
    int rc = tls_new(&o, &p->tls, &em);
    if (rc < 0) {
        (void)snprintf(t.error, sizeof(t.error), "%s", em.text);
    }
    return rc;
}

/* Set the certificate and key for outgoing connections. */
static inline void dial_with(const char *cert, const char *key)
{
    (void)snprintf(t.dial_cert, sizeof(t.dial_cert), "%s/%s", t.files.dir,
                   cert);
    (void)snprintf(t.dial_key, sizeof(t.dial_key), "%s/%s", t.files.dir, key);
    t.rules.dial_cert = t.dial_cert;
    t.rules.dial_key = t.dial_key;
}

/* Pass the data that `from` has to send to the other end, and read there.
 * Returns the result of reading. */
static inline int carry(struct tls_conn *from, struct tls_conn *to)
{
    struct buf *out = tls_conn_out(from);
    uint8_t data[100];

    tls_conn_feed(to, buf_bytes(out));
    int n = tls_conn_read(to, data, sizeof(data));
    tls_conn_keep(to);
    buf_reset(out);
    return n;
}

/* The result at both ends, after the handshake and one byte in each
 * direction. */
struct meeting {
    bool works;
    char server[300]; /* the error, if it does not work */
    char client[300];
    int client_rc; /* result of the last read of the client */
};

static inline struct meeting meet_at(const char *host, struct tls *server,
                                     struct tls *client)
{
    struct addr to = {.port = 1, .is_tls = true};

    (void)snprintf(to.host, sizeof(to.host), "%s", host);
    struct tls_conn *s = tls_accept(server, true);
    struct tls_conn *c = tls_connect(client, &to);
    struct meeting m = {0};
    int at_server = 0;
    int at_client = 0;

    tls_conn_write(s, (struct bytes){(const uint8_t *)"s", 1});
    tls_conn_write(c, (struct bytes){(const uint8_t *)"c", 1});
    for (int i = 0; i < 5 && at_client >= 0 && !m.works; i++) {
        at_server = at_server == 0 ? carry(c, s) : at_server;
        at_client = at_client == 0 ? carry(s, c) : at_client;
        m.works = at_server == 1 && at_client == 1;
    }
    if (at_server == 0) {
        (void)carry(c, s); /* the client's alert */
    }
    (void)snprintf(m.server, sizeof(m.server), "%s", tls_conn_why(s));
    (void)snprintf(m.client, sizeof(m.client), "%s", tls_conn_why(c));
    m.client_rc = at_client;
    tls_conn_free(s);
    tls_conn_free(c);
    return m;
}

static inline struct meeting meet(struct tls *server, struct tls *client)
{
    return meet_at("127.0.0.1", server, client);
}

static inline void make_clients(void)
{
    certs_make(&t.files, &(struct cert_spec){.name = "server", .by = "ca"});
    certs_make(&t.files, &(struct cert_spec){
                             .name = "db 1", .by = "ca", .host = "DNS:db1"});
    certs_make(&t.files, &(struct cert_spec){.name = "app", .by = "ca"});
}

/* Concatenate the files of the list to the file `to`. */
static inline void join(const char *const *from, size_t n, const char *to)
{
    FILE *out = fopen(certs_path(&t.files, "joined"), "w");

    assert_non_null(out);
    for (size_t i = 0; i < n; i++) {
        char data[4096];
        FILE *in = fopen(certs_path(&t.files, from[i]), "r");

        assert_non_null(in);
        size_t len = fread(data, 1, sizeof(data), in);
        assert_int_equal(fwrite(data, 1, len, out), len);
        (void)fclose(in);
    }
    (void)fclose(out);
    certs_copy(&t.files, "joined", to, WHOLE);
}

#endif /* TESTS_UNIT_TLS_PORTS_H */
