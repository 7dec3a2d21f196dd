/* Goal: a secret's file is read as people save it, and its certificates open
 * the right ports whatever the clocks say. Method: both ends of each connection
 * run in one process, and the node under test has a clock that we set. */

#include "src/modules/tls/secret.h"

#include <sys/stat.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/unit/tls/ports.h"

#define OLD "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define NEW "f0e1d2c3b4a5968778695a4b3c2d1e0ff0e1d2c3b4a5968778695a4b3c2d1e0f"

/* Computed from OLD with the openssl command, as docs/dev/formats.md says. */
#define OLD_CA "raftexample 638e2f72"

#define DAY_S  INT64_C(86400)
#define YEAR_S (365 * DAY_S)

/* Replace a file in the test's directory. Returns its path, as certs_path
 * does. */
static const char *save(const char *name, const char *text, mode_t mode)
{
    char part[CERT_PATH_MAX];

    (void)snprintf(part, sizeof(part), "%s", certs_path(&t.files, "part"));
    FILE *f = fopen(part, "w");

    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
    assert_int_equal(chmod(part, mode), 0);
    assert_int_equal(rename(part, certs_path(&t.files, name)), 0);
    return certs_path(&t.files, name);
}

/* Return the name of the CA that signs, or the error message. */
static const char *load(const char *path)
{
    static struct errmsg em;
    struct secret *s;

    if (secret_load(path, &s, &em) == 0) {
        (void)errmsg_text(&em, 0, "%s", secret_ca_name(s, 0));
        secret_free(s);
    }
    assert_null(strstr(em.text, "0405060708"));
    return em.text;
}

/* --- the file --- */

TEST(test_contents_of_the_file)
{
    static const struct {
        const char *text;
        const char *result;
    } cases[] = {
        {OLD "\n", OLD_CA},
        {OLD, OLD_CA},
        {"\xef\xbb\xbf" OLD "\r\n", OLD_CA},
        {"# production\n\n \t" OLD "  \n\n", OLD_CA},
        {"000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F",
         OLD_CA},
        {OLD "\n" NEW "\n", OLD_CA},
        {"", "has no secret"},
        {"000102030405060708090a0b", "line 1: the secret is too short"},
        {OLD "\nf0e1d2c3", "line 2: the secret is too short"},
        {OLD NEW "\n", "on a line of its own"},
        {"\"" OLD "\"\n", "only hex digits"},
        {OLD "\n" NEW "\n" OLD "\n", "line 3: the file can only hold"},
    };

    for_each_row (i, cases) {
        assert_contains(load(save("secret", cases[i].text, 0600)),
                        cases[i].result);
    }
}

TEST(test_modes_of_the_file)
{
    assert_contains(load(save("secret", OLD, 0640)), OLD_CA);
    assert_contains(load(save("secret", OLD, 0444)), OLD_CA);
    assert_contains(load(save("secret", OLD, 0644)), "run chmod o= ");
    assert_contains(load(save("secret", OLD, 0602)), "run chmod o= ");
}

TEST(test_secret_in_place_of_its_path)
{
    assert_contains(load(OLD), "give the name of the file");
    assert_contains(load("/nowhere/secret"), "/nowhere/secret: No such file");
}

TEST(test_pipe_is_read_once)
{
    char path[32];
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], OLD, strlen(OLD)), strlen(OLD));
    (void)close(ends[1]);
    (void)snprintf(path, sizeof(path), "/dev/fd/%d", ends[0]);
    assert_contains(load(path), OLD_CA);
    assert_contains(load(path), "was already read");
    (void)close(ends[0]);
}

/* --- connections --- */

static int64_t ahead_s;

static uint64_t moved_now_s(void)
{
    return (uint64_t)((int64_t)now_s() + ahead_s);
}

enum role {
    PEER_PORT,
    CLIENT_PORT,
    COMMAND,
};

/* Open `p` with the secret in the file `name`, and the CA in t.rules. */
static struct tls *open_with(struct port *p, enum role role, const char *name,
                             uint64_t (*clock)(void))
{
    static const char *const hosts[] = {"127.0.0.1", "db1"};
    struct tls_options o = {.secret = p->key,
                            .ca = t.rules.ca,
                            .hosts = role == COMMAND ? NULL : hosts,
                            .n_hosts = role == COMMAND ? 0 : ARRAY_LEN(hosts),
                            .what = "test",
                            .lg = &lg,
                            .member_host = role == PEER_PORT ? hosts[0] : NULL,
                            .is_for_members = role == PEER_PORT,
                            .now_s = clock,
                            .ends = role == COMMAND ? NULL : &t.ends};

    (void)snprintf(p->key, sizeof(p->key), "%s", certs_path(&t.files, name));
    assert_int_equal(tls_new(&o, &p->tls, NULL), 0);
    return p->tls;
}

/* Open `p` as a user whose login has these dates, in days from now. */
static struct tls *open_user(struct port *p, int64_t from, int64_t to)
{
    struct secret_holder h = {
        .kind = CERTIFIED_USER,
        .name = "shop",
        .begin_s = (uint64_t)((int64_t)now_s() + from * DAY_S),
        .end_s = (uint64_t)((int64_t)now_s() + to * DAY_S)};
    uint8_t fingerprint[CERTIFIED_FINGERPRINT];
    struct buf pem = {0};
    struct secret *s;

    assert_int_equal(secret_load(save("signer", OLD, 0600), &s, NULL), 0);
    secret_issue(s, &h, &pem, fingerprint);
    secret_put_cas(s, &pem);
    (void)save("shop.pem", buf_cstr(&pem), 0600);
    (void)save("shop.key", buf_cstr(&pem), 0600);
    assert_int_equal(open_port(p, "shop", "shop", NULL), 0);
    buf_release(&pem);
    secret_free(s);
    return p->tls;
}

/* Save the CAs of a secret with these lines in the file `name`. */
static void save_cas(const char *name, const char *lines)
{
    struct buf pem = {0};
    struct secret *s;

    assert_int_equal(
        secret_parse("lines", text_bytes(lines), nullptr, &s, NULL), 0);
    secret_put_cas(s, &pem);
    (void)save(name, buf_cstr(&pem), 0600);
    buf_release(&pem);
    secret_free(s);
}

/* Each derivation gives a CA another serial number. So equal certificates show
 * that we have derived only one. */
TEST(test_known_secret_lends_only_the_lines_of_the_file)
{
    AUTO_BUF known_ca = {};
    AUTO_BUF cas = {};
    struct secret *known;
    struct secret *both;
    struct secret *replaced;

    assert_int_equal(
        secret_parse("", text_bytes(OLD), nullptr, &known, nullptr), 0);
    secret_put_cas(known, &known_ca);
    assert_int_equal(secret_load_sharing(save("secret", NEW "\n" OLD, 0600),
                                         known, &both, nullptr),
                     0);
    assert_int_equal(secret_load_sharing(save("secret", NEW, 0600), known,
                                         &replaced, nullptr),
                     0);
    secret_free(known);

    secret_put_cas(both, &cas);
    assert_true(text_ends_in(buf_cstr(&cas), buf_cstr(&known_ca)));
    assert_string_equal(secret_ca_name(both, 1), OLD_CA);
    assert_string_equal(secret_ca_name(replaced, 0), secret_ca_name(both, 0));
    assert_true(secret_line_id(replaced, 0) != secret_line_id(both, 1));
    assert_null(secret_ca_name(replaced, 1));
    secret_free(both);
    secret_free(replaced);
}

TEST(test_only_nodes_open_the_peer_port)
{
    struct port p[4];

    (void)save("secret", OLD, 0600);
    struct tls *peers = open_with(&p[0], PEER_PORT, "secret", now_s);
    struct tls *clients = open_with(&p[1], CLIENT_PORT, "secret", now_s);
    struct tls *root = open_with(&p[2], COMMAND, "secret", NULL);
    struct tls *user = open_user(&p[3], -1, 1);

    assert_true(meet(peers, peers).works);
    assert_false(meet(peers, root).works);
    assert_false(meet(peers, user).works);
    assert_true(meet(clients, root).works);
    assert_true(meet_at("db1", clients, user).works);
    assert_contains(meet_at("db2", clients, root).client, "to --hosts");
    for (size_t i = 0; i < ARRAY_LEN(p); i++) {
        tls_destroy(p[i].tls);
    }
}

/* A cluster that moves from its own CA to a secret trusts both for a while. */
TEST(test_peer_port_with_secret_and_own_ca)
{
    char ca[CERT_PATH_MAX];
    char secret[CERT_PATH_MAX];
    struct port p[2];

    (void)snprintf(ca, sizeof(ca), "%s", certs_path(&t.files, "ca.pem"));
    (void)snprintf(secret, sizeof(secret), "%s", save("secret", OLD, 0600));
    certs_make(&t.files, &(struct cert_spec){.name = "node", .by = "ca"});
    t.rules.ca = ca;
    t.rules.secret = secret;
    struct tls *moved = open_with(&p[0], PEER_PORT, "secret", now_s);

    assert_int_equal(open_port(&p[1], "node", "ca", "127.0.0.1"), 0);
    assert_true(meet(moved, p[1].tls).works);
    assert_true(meet(p[1].tls, moved).works);
    tls_destroy(p[0].tls);
    tls_destroy(p[1].tls);
}

TEST(test_other_secret_is_named_at_both_ends)
{
    struct port p[2];

    (void)save("old", OLD, 0600);
    (void)save("new", NEW, 0600);
    struct meeting m = meet(open_with(&p[0], PEER_PORT, "old", now_s),
                            open_with(&p[1], PEER_PORT, "new", now_s));

    assert_false(m.works);
    assert_contains(m.client, "another secret (" OLD_CA ")");
    assert_contains(m.server, "another secret");
    tls_destroy(p[0].tls);
    tls_destroy(p[1].tls);
}

TEST(test_wrong_clock_locks_nobody_out)
{
    static const int64_t offsets_s[] = {-20 * YEAR_S, -YEAR_S, YEAR_S,
                                        20 * YEAR_S};

    (void)save("secret", OLD, 0600);
    for_each_row (i, offsets_s) {
        struct port p[6];

        ahead_s = offsets_s[i];
        struct tls *wrong = open_with(&p[0], PEER_PORT, "secret", moved_now_s);
        struct tls *right = open_with(&p[1], PEER_PORT, "secret", now_s);

        assert_true(meet(wrong, right).works);
        assert_true(meet(right, wrong).works);
        assert_true(meet(open_with(&p[2], CLIENT_PORT, "secret", now_s),
                         open_with(&p[3], COMMAND, "secret", moved_now_s))
                        .works);
        assert_true(meet(open_with(&p[4], CLIENT_PORT, "secret", moved_now_s),
                         open_user(&p[5], -1, 1))
                        .works);
        for (size_t k = 0; k < ARRAY_LEN(p); k++) {
            tls_destroy(p[k].tls);
        }
    }
}

/* A node with the secret goes by the cluster's record and time instead
 * (tests/unit/auth/test_login_expiry.c). A port that has only the CA cannot. */
TEST(test_login_expires_only_at_a_port_without_the_secret)
{
    struct port p[4];

    (void)save("secret", OLD, 0600);
    struct tls *clients = open_with(&p[0], CLIENT_PORT, "secret", now_s);
    struct tls *early = open_user(&p[1], 2, 3);
    struct tls *expired = open_user(&p[2], -3, -2);

    assert_true(meet(clients, early).works);
    assert_true(meet(clients, expired).works);
    tls_destroy(expired);

    certs_make(&t.files, &(struct cert_spec){.name = "server", .by = "ca"});
    assert_int_equal(open_port(&p[2], "shop", "ca", NULL), 0);
    save_cas("cas.pem", OLD);
    assert_int_equal(open_port(&p[3], "server", "cas", NULL), 0);
    assert_contains(meet(p[3].tls, p[2].tls).server, "expired");
    for (size_t i = 0; i < ARRAY_LEN(p); i++) {
        tls_destroy(p[i].tls);
    }
}

/* Open `p` as the holder of a file that the first of these lines has issued,
 * and that has the chain of both. */
static struct tls *open_chain(struct port *p, const char *lines,
                              enum certified_kind kind)
{
    const struct secret_holder h = {
        .kind = kind, .name = "shop", .end_s = SECRET_END_S};
    uint8_t fingerprint[CERTIFIED_FINGERPRINT];
    struct buf pem = {0};
    struct secret *s;

    assert_int_equal(
        secret_parse("lines", text_bytes(lines), nullptr, &s, NULL), 0);
    secret_issue(s, &h, &pem, fingerprint);
    secret_put_chain(s, &pem);
    (void)save("shop.pem", buf_cstr(&pem), 0600);
    (void)save("shop.key", buf_cstr(&pem), 0600);
    save_cas("cas.pem", lines);
    assert_int_equal(open_port(p, "shop", "cas", NULL), 0);
    buf_release(&pem);
    secret_free(s);
    return p->tls;
}

/* In the first step of a replacement, the new secret signs the CA of the old
 * one. That certificate is in login files, so a thief may get it. */
TEST(test_chain_gives_the_first_line_no_power)
{
    static const struct {
        const char *lines; /* of the node */
        bool works;
    } cases[] = {
        {OLD, true},
        {OLD "\n" NEW, true},
        {NEW "\n" OLD, true},
        {NEW, false},
    };
    static const enum certified_kind kinds[] = {CERTIFIED_USER, CERTIFIED_ROOT,
                                                CERTIFIED_NODE};

    for_each_row (i, cases) {
        for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
            struct port p[2];

            (void)save("secret", cases[i].lines, 0600);
            struct meeting m =
                meet(open_with(&p[0], CLIENT_PORT, "secret", now_s),
                     open_chain(&p[1], OLD "\n" NEW, kinds[k]));

            assert_int_equal(m.works, cases[i].works);
            if (!m.works) {
                assert_contains(m.server, "path length constraint exceeded");
            }
            tls_destroy(p[0].tls);
            tls_destroy(p[1].tls);
        }
    }
}

/* Complete a handshake, and return the server's end of the connection. */
static struct tls_conn *accept_from(struct tls *server, struct tls *client)
{
    struct tls_conn *s = tls_accept(server, true);
    struct tls_conn *c =
        tls_connect(client, &(struct addr){.host = "127.0.0.1", .port = 1});

    for (int i = 0; i < 2; i++) {
        assert_int_equal(carry(c, s), 0);
        assert_int_equal(carry(s, c), 0);
    }
    assert_true(tls_conn_is_open(s));
    tls_conn_free(c);
    return s;
}

static enum certified_kind kind_of(const struct tls_conn *c)
{
    struct certified *certified = tls_conn_certified(c);
    enum certified_kind kind = certified->kind;

    xfree(certified);
    return kind;
}

TEST(test_connection_lasts_as_long_as_its_secret)
{
    struct port p[3];

    ahead_s = 0;
    (void)save("live", OLD, 0600);
    (void)save("old", OLD, 0600);
    struct tls *node = open_with(&p[0], CLIENT_PORT, "live", moved_now_s);
    struct tls_conn *root =
        accept_from(node, open_with(&p[1], COMMAND, "old", NULL));

    assert_int_equal(
        tls_new(&(struct tls_options){.trusts_all = true}, &p[2].tls, NULL), 0);
    struct tls_conn *anonymous = accept_from(node, p[2].tls);

    ahead_s = 2 * YEAR_S;
    assert_true(tls_conn_is_checked(root));
    (void)save("live", NEW "\n" OLD, 0600);
    assert_false(tls_refresh(node));
    assert_true(tls_conn_check(root));
    assert_int_equal(kind_of(root), CERTIFIED_ROOT);

    (void)save("live", "f0e1d2", 0600); /* still being written */
    assert_true(tls_refresh(node));
    assert_true(tls_conn_is_checked(root));

    (void)save("live", NEW, 0600);
    assert_false(tls_refresh(node));
    assert_int_equal(kind_of(root), CERTIFIED_USER);
    assert_false(tls_conn_is_checked(root));
    assert_false(tls_conn_check(root));
    assert_true(tls_conn_is_checked(anonymous));
    tls_conn_free(root);
    tls_conn_free(anonymous);
    for (size_t i = 0; i < ARRAY_LEN(p); i++) {
        tls_destroy(p[i].tls);
    }
}

/* The file of this node still has the old secret, as its second line. */
TEST(test_secret_that_the_cluster_has_dropped)
{
    const struct secret_set old = {{secret_id_of_name(text_bytes(OLD_CA))}, 1};
    struct port p[5];

    (void)save("both", NEW "\n" OLD, 0600);
    (void)save("stolen", OLD "\n" NEW, 0600); /* trusts our certificate */
    struct tls *clients = open_with(&p[0], CLIENT_PORT, "both", now_s);
    struct tls *peers = open_with(&p[1], PEER_PORT, "both", now_s);
    struct tls *new_root = open_with(&p[2], COMMAND, "both", NULL);
    struct tls *old_root = open_with(&p[3], COMMAND, "stolen", NULL);
    struct tls *old_node = open_with(&p[4], PEER_PORT, "stolen", now_s);
    struct tls_conn *open = accept_from(clients, old_root);
    struct certified *certified = tls_conn_certified(open);

    assert_int_equal(certified->secret, old.ids[0]);
    assert_true(meet(peers, old_node).works);
    assert_true(tls_refuse_secrets(clients, &old));
    assert_true(tls_refuse_secrets(peers, &old));
    assert_false(tls_refuse_secrets(peers, &old));
    assert_false(tls_conn_is_checked(open));
    assert_false(tls_conn_check(open));
    assert_false(meet(clients, old_root).works);
    assert_false(meet(peers, old_node).works);
    assert_false(meet(old_node, peers).works);
    assert_true(meet(clients, new_root).works);

    assert_true(tls_refuse_secrets(clients, &(struct secret_set){0}));
    assert_true(meet(clients, old_root).works);
    xfree(certified);
    tls_conn_free(open);
    for (size_t i = 0; i < ARRAY_LEN(p); i++) {
        tls_destroy(p[i].tls);
    }
}

TEST(test_no_expiry_is_watched)
{
    struct port p;

    (void)save("secret", OLD, 0600);
    struct tls *peers = open_with(&p, PEER_PORT, "secret", now_s);

    assert_true(meet(peers, peers).works);
    assert_int_equal(t.ends.n, 0);
    tls_destroy(peers);
}
