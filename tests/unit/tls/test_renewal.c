/* Goal: a renewal never replaces working certificates by others that do not
 * work. Method: both ends in one process, and files that are made for each
 * case. */

#include "tests/unit/tls/ports.h"

/* Return the subject of the port's certificate, as another member records
 * it. */
static const char *shown_by(const struct port *p)
{
    assert_true(meet(p->tls, p->tls).works);
    for (size_t i = 0; i < t.ends.n; i++) {
        if (t.ends.entries[i].end.kind == CERT_MEMBER) {
            return t.ends.entries[i].subject;
        }
    }
    return "none";
}

/* Return the subject of the certificate that was last loaded from the file. */
static const char *own_subject(const char *path)
{
    for (size_t i = 0; i < t.ends.n; i++) {
        const struct cert_end *end = &t.ends.entries[i].end;

        if (end->kind == CERT_OWN && strcmp(end->source, path) == 0) {
            return end->subject;
        }
    }
    return "none";
}

/* Replace the files one after the other, and look for changes four times after
 * each. */
static void replace(const struct port *p, const char *cert, const char *key,
                    size_t cert_len)
{
    char file[CERT_PATH_MAX];

    (void)snprintf(file, sizeof(file), "%s.pem", cert);
    certs_copy(&t.files, file, "live.pem", cert_len);
    for (int i = 0; i < 4; i++) {
        tls_refresh(p->tls);
    }
    (void)snprintf(file, sizeof(file), "%s.key", key);
    certs_link(&t.files, file, "live.key");
    for (int i = 0; i < 4; i++) {
        tls_refresh(p->tls);
    }
}

TEST(test_renewal)
{
    static const struct cert_spec specs[] = {
        {.name = "first", .by = "ca"},
        {.name = "second", .by = "ca"},
        {.name = "rsa", .by = "ca", .is_rsa = true},
        {.name = "ended", .by = "ca", .from_days = -9, .to_days = -1},
        {.name = "early", .by = "ca", .from_days = 2},
        {.name = "elsewhere", .by = "ca", .host = "DNS:db2.example"},
        {.name = "stranger"},
        {.name = "client", .by = "ca", .usage = "clientAuth"},
    };
    static const struct {
        const char *cert;
        const char *key;
        const char *shown;
        const char *error; /* NULL: not checked */
        size_t cert_len;
    } steps[] = {
        {"second", "second", "CN=second", NULL, WHOLE},
        {"rsa", "rsa", "CN=rsa", NULL, WHOLE},
        {"first", "rsa", "CN=rsa", "live.key is not the key of", WHOLE},
        {"first", "first", "CN=first", NULL, WHOLE},
        {"second", "first", "CN=first", "live.key is not the key of", WHOLE},
        {"second", "second", "CN=first", "live.pem: no certificate", 300},
        {"ended", "ended", "CN=first", "live.pem: expired on", WHOLE},
        {"early", "early", "CN=first", "live.pem: not valid before", WHOLE},
        {"elsewhere", "elsewhere", "CN=first", "address mismatch", WHOLE},
        {"stranger", "stranger", "CN=first", "self-signed", WHOLE},
        {"client", "client", "CN=first", "certificate purpose", WHOLE},
        {"second", "second", "CN=second", NULL, WHOLE},
    };
    struct port p;

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        certs_make(&t.files, &specs[i]);
    }
    certs_copy(&t.files, "first.pem", "live.pem", WHOLE);
    certs_link(&t.files, "first.key", "live.key");
    assert_int_equal(open_port(&p, "live", "ca", "127.0.0.1"), 0);
    assert_string_equal(shown_by(&p), "CN=first");
    for_each_row (i, steps) {
        t.error[0] = '\0';
        t.n_errors = 0;
        replace(&p, steps[i].cert, steps[i].key, steps[i].cert_len);
        assert_string_equal(shown_by(&p), steps[i].shown);
        assert_true(t.n_errors <= 2); /* one for each change */
        if (steps[i].error != NULL && strstr(t.error, steps[i].error) == NULL) {
            fail_msg("%s, key %s: %s", steps[i].cert, steps[i].key, t.error);
        }
    }
    tls_destroy(p.tls);
}

/* The certificate with which a member dials others is checked like that of its
 * port. */
TEST(test_renewal_of_the_certificate_for_dialing)
{
    static const struct cert_spec specs[] = {
        {.name = "node", .by = "ca"},
        {.name = "first", .by = "ca", .usage = "clientAuth"},
        {.name = "second", .by = "ca", .usage = "clientAuth"},
        {.name = "ended", .by = "ca", .from_days = -9, .to_days = -1},
        {.name = "stranger"},
        {.name = "server", .by = "ca", .usage = "serverAuth"},
    };
    static const struct {
        const char *cert;
        const char *used;
        const char *error;
    } steps[] = {
        {"second", "CN=second", ""},
        {"ended", "CN=second", "live.pem: expired on"},
        {"stranger", "CN=second", "self-signed"},
        {"server", "CN=second", "certificate purpose"},
        {"first", "CN=first", ""},
    };
    struct port p;

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        certs_make(&t.files, &specs[i]);
    }
    certs_copy(&t.files, "first.pem", "live.pem", WHOLE);
    certs_link(&t.files, "first.key", "live.key");
    dial_with("live.pem", "live.key");
    t.rules.names = "node,first,second";
    assert_int_equal(open_port(&p, "node", "ca", "127.0.0.1"), 0);
    assert_int_equal(t.n_errors, 0);
    for_each_row (i, steps) {
        replace(&p, steps[i].cert, steps[i].cert, WHOLE);
        assert_true(meet(p.tls, p.tls).works);
        assert_contains(t.error, steps[i].error);
        assert_string_equal(own_subject(t.rules.dial_cert), steps[i].used);
    }
    tls_destroy(p.tls);
}

/* A peer port either refuses the certificates of people, or does not open. */
TEST(test_clients_at_the_peer_port)
{
    static const struct cert_spec specs[] = {
        {.name = "node", .by = "ca", .usage = "serverAuth,clientAuth"},
        {.name = "out", .by = "ca", .usage = "clientAuth"},
        {.name = "alice", .by = "ca", .usage = "clientAuth"},
        {.name = "bob", .by = "ca", .host = "email:bob@example.com"},
        {.name = "web", .by = "ca", .host = "DNS:web.example"},
    };
    static const struct {
        const char *cert; /* for dialing */
        const char *key;
        const char *names;
        bool opens;
    } cases[] = {
        {NULL, NULL, NULL, true},
        {"node.pem", "node.key", NULL, true},
        {"out.pem", "out.key", NULL, false},
        {"bob.pem", "bob.key", NULL, false},
        {"web.pem", "web.key", NULL, false},
        {"out.pem", "out.key", "node,out", true},
    };
    struct port alice;
    struct port bob;
    struct port p;

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        certs_make(&t.files, &specs[i]);
    }
    assert_int_equal(open_port(&alice, "alice", "ca", NULL), 0);
    assert_int_equal(open_port(&bob, "bob", "ca", NULL), 0);
    for_each_row (i, cases) {
        if (cases[i].cert != NULL) {
            dial_with(cases[i].cert, cases[i].key);
        }
        t.rules.names = cases[i].names;
        assert_int_equal(open_port(&p, "node", "ca", "127.0.0.1") == 0,
                         cases[i].opens);
        if (cases[i].opens) {
            assert_true(meet(p.tls, p.tls).works);
            assert_false(meet(p.tls, alice.tls).works);
            assert_false(meet(p.tls, bob.tls).works);
        } else {
            assert_contains(t.error, "list the members in --peer-names");
        }
        tls_destroy(p.tls);
    }
    tls_destroy(alice.tls);
    tls_destroy(bob.tls);
}

/* An expired CA does not replace a valid one. */
TEST(test_renewal_of_the_ca)
{
    struct port p;
    struct port client;

    certs_make(&t.files, &(struct cert_spec){.name = "public"});
    certs_make(&t.files, &(struct cert_spec){.name = "client", .by = "ca"});
    certs_make(&t.files, &(struct cert_spec){.name = "ended",
                                             .is_ca = true,
                                             .from_days = -9,
                                             .to_days = -1});
    certs_copy(&t.files, "ca.pem", "live.pem", WHOLE);
    assert_int_equal(open_port(&p, "public", "live", NULL), 0);
    assert_int_equal(open_port(&client, "client", "public", NULL), 0);
    assert_true(meet(p.tls, client.tls).works);
    certs_copy(&t.files, "ended.pem", "live.pem", WHOLE);
    tls_refresh(p.tls);
    tls_refresh(p.tls);
    assert_contains(t.error, "live.pem: expired on");
    assert_true(meet(p.tls, client.tls).works);
    certs_copy(&t.files, "public.pem", "live.pem", WHOLE);
    tls_refresh(p.tls);
    assert_false(meet(p.tls, client.tls).works);
    tls_destroy(client.tls);
    tls_destroy(p.tls);
}

/* Files that are replaced within a second cause no error. */
TEST(test_moment_between_two_files)
{
    struct port p;

    certs_make(&t.files, &(struct cert_spec){.name = "a", .by = "ca"});
    certs_make(&t.files, &(struct cert_spec){.name = "b", .by = "ca"});
    certs_copy(&t.files, "a.pem", "live.pem", WHOLE);
    certs_copy(&t.files, "a.key", "live.key", WHOLE);
    assert_int_equal(open_port(&p, "live", "ca", "127.0.0.1"), 0);
    certs_copy(&t.files, "b.pem", "live.pem", WHOLE);
    tls_refresh(p.tls);
    certs_copy(&t.files, "b.key", "live.key", WHOLE);
    tls_refresh(p.tls);
    assert_string_equal(shown_by(&p), "CN=b");
    assert_int_equal(t.n_errors, 0);
    tls_destroy(p.tls);
}

/* The clock may be wrong, so an expired certificate is only reported. */
TEST(test_start)
{
    struct port p;

    certs_make(&t.files, &(struct cert_spec){.name = "ended",
                                             .by = "ca",
                                             .from_days = -9,
                                             .to_days = -1});
    certs_make(&t.files, &(struct cert_spec){.name = "public"});
    certs_make(&t.files,
               &(struct cert_spec){.name = "rsa", .by = "ca", .is_rsa = true});
    assert_int_equal(open_port(&p, "ended", "ca", "127.0.0.1"), 0);
    assert_int_equal(t.n_errors, 1);
    assert_contains(t.error, "ended.pem: expired on");
    tls_destroy(p.tls);
    assert_int_equal(open_port(&p, "public", "ca", NULL), 0);
    assert_int_equal(t.n_errors, 1);
    tls_destroy(p.tls);
    certs_copy(&t.files, "ended.key", "rsa.key", WHOLE);
    assert_int_equal(open_port(&p, "rsa", "ca", NULL), ERR_INVALID);
    assert_contains(t.error, "rsa.key is not the key of the "
                             "certificate in");
}

TEST(test_ends_are_noted)
{
    struct port p;
    unsigned kinds[3] = {0};

    certs_make(&t.files,
               &(struct cert_spec){.name = "node", .by = "ca", .to_days = 5});
    assert_int_equal(open_port(&p, "node", "ca", "127.0.0.1"), 0);
    assert_true(meet(p.tls, p.tls).works);
    for (size_t i = 0; i < t.ends.n; i++) {
        const struct cert_end *end = &t.ends.entries[i].end;
        uint64_t days = end->kind == CERT_CA ? 90 : 5;

        kinds[end->kind]++;
        assert_in_range(end->end_s, now_s() + days * 86400 - 600,
                        now_s() + days * 86400);
        assert_string_equal(end->source, end->kind == CERT_OWN  ? p.cert
                                         : end->kind == CERT_CA ? p.ca
                                                                : "https://"
                                                                  "127.0.0.1:"
                                                                  "1");
    }
    assert_int_equal(t.ends.n, 3);
    assert_int_equal(kinds[CERT_MEMBER], 1);
    tls_destroy(p.tls);
}

/* The certificates of intermediate CAs expire, too, also those in the file for
 * outgoing connections. */
TEST(test_ends_of_intermediate_cas)
{
    static const char *const chain[] = {"out.pem", "middle.pem"};
    struct port p;
    unsigned found = 0;

    certs_make(&t.files, &(struct cert_spec){.name = "node", .by = "ca"});
    certs_make(&t.files,
               &(struct cert_spec){
                   .name = "middle", .by = "ca", .is_ca = true, .to_days = 5});
    certs_make(&t.files, &(struct cert_spec){.name = "out", .by = "middle"});
    join(chain, ARRAY_LEN(chain), "chain.pem");
    dial_with("chain.pem", "out.key");
    assert_int_equal(open_port(&p, "node", "ca", "127.0.0.1"), 0);
    for (size_t i = 0; i < t.ends.n; i++) {
        const struct cert_end *end = &t.ends.entries[i].end;

        if (strcmp(end->source, t.rules.dial_cert) == 0) {
            found += strcmp(end->subject, "CN=out") == 0;
            found += strcmp(end->subject, "CN=middle") == 0;
        }
    }
    assert_int_equal(found, 2);
    tls_destroy(p.tls);
}

/* A list of revoked certificates can be in the CA file, too. */
TEST(test_end_of_a_list_in_the_ca_file)
{
    static const char *const both[] = {"ca.pem", "ca.crl"};
    struct port p;
    unsigned found = 0;

    make_clients();
    certs_revoke(&t.files, "ca", "app", "ca.crl", true);
    join(both, ARRAY_LEN(both), "both.pem");
    assert_int_equal(open_port(&p, "server", "both", NULL), 0);
    for (size_t i = 0; i < t.ends.n; i++) {
        const struct cert_end *end = &t.ends.entries[i].end;

        found += end->kind == CERT_LIST && strcmp(end->source, p.ca) == 0;
    }
    assert_int_equal(found, 1);
    tls_destroy(p.tls);
}
