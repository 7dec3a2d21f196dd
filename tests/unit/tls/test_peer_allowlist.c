/* A peer port accepts only certificates for the hosts of members. We connect to
 * it with various server certificates of its own CA. */

#include "src/modules/tls/peer_allowlist.h"

#include "src/base/text.h"
#include "src/net/tls_filter.h"
#include "tests/unit/tls/ports.h"

static void open_peer_port(struct port *p)
{
    certs_make(&t.files, &(struct cert_spec){.name = "node", .by = "ca"});
    assert_int_equal(open_port(p, "node", "ca", "127.0.0.1"), 0);
}

/* Connect to `p` with a certificate that has these alternative names. */
static struct meeting meet_as(const struct port *p, const char *names)
{
    struct port other;

    certs_make(&t.files,
               &(struct cert_spec){.name = "db2", .by = "ca", .host = names});
    assert_int_equal(open_port(&other, "db2", "ca", NULL), 0);
    struct meeting m = meet(p->tls, other.tls);

    tls_destroy(other.tls);
    return m;
}

static void expect(const struct port *p, const char *url)
{
    http_filter_expect(tls_filter(p->tls), text_bytes(url));
}

TEST(test_only_hosts_of_members)
{
    static const struct {
        const char *names;
        bool opens;
    } cases[] = {
        {"DNS:db2", true},          {"DNS:DB2", true},
        {"DNS:web,DNS:db2", true},  {"IP:10.0.0.3", true},
        {"IP:fd00::4", true},       {"DNS:*.pods.example", true},
        {"IP:127.0.0.1", true}, /* our own host */
        {"DNS:web", false},     /* db2 is only its common name */
        {"DNS:db2.example", false}, {"DNS:*.web.example", false},
        {"IP:10.0.0.30", false},
    };
    struct port p;

    open_peer_port(&p);
    expect(&p, "https://db2:12379");
    expect(&p, "https://10.0.0.3:12379");
    expect(&p, "https://[fd00::4]:12379");
    expect(&p, "https://db-5.pods.example:12379");
    expect(&p, "no URL");
    for_each_row (i, cases) {
        struct meeting m = meet_as(&p, cases[i].names);

        assert_int_equal(m.works, cases[i].opens);
        assert_contains(m.server, cases[i].opens ? "" : "no member's host");
    }
    tls_destroy(p.tls);
}

TEST(test_new_member_is_told_why_and_admitted_later)
{
    struct port p;
    struct port db2;

    open_peer_port(&p);
    certs_make(&t.files, &(struct cert_spec){
                             .name = "db2", .by = "ca", .host = "DNS:db2"});
    assert_int_equal(open_port(&db2, "db2", "ca", "db2"), 0);
    assert_contains(meet(p.tls, db2.tls).client, "if this machine is new");
    expect(&p, "https://db2:12379");
    assert_true(meet(p.tls, db2.tls).works);

    /* A reload keeps the hosts. */
    certs_make(&t.files, &(struct cert_spec){.name = "node", .by = "ca"});
    tls_refresh(p.tls);
    assert_int_equal(tls_filter(p.tls)->n_reloads, 1);
    assert_true(meet_as(&p, "DNS:db2").works);
    tls_destroy(p.tls);
    tls_destroy(db2.tls);
}

TEST(test_listed_names_replace_the_hosts)
{
    struct port p;

    t.rules.names = "host:web";
    open_peer_port(&p);
    t.rules.names = NULL;
    expect(&p, "https://db2:12379");
    assert_true(meet_as(&p, "DNS:web").works);
    assert_false(meet_as(&p, "DNS:db2").works);
    tls_destroy(p.tls);
}
