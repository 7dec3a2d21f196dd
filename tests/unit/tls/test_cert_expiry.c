/* Goal: the log warns in time of each certificate that will expire, at most
 * once a day, and certificates that are no longer used are forgotten. Method:
 * days pass hour by hour, and the lines are counted. */

#include "src/modules/tls/cert_expiry.h"

#include "src/base/buf.h"
#include "tests/lib/test.h"

#define DAY_S UINT64_C(86400)
#define END_S (1000 * DAY_S)

static struct {
    struct cert_expiry w;
    unsigned n_warnings;
    unsigned n_errors;
    char last[300];
} t;

static void on_line(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    t.n_warnings += level == LOG_WARN;
    t.n_errors += level == LOG_ERROR;
    (void)snprintf(t.last, sizeof(t.last), "%s", line);
}

static const struct logger lg = {LOG_INFO, on_line, NULL};

static void setup(void **state)
{
    memset(&t, 0, sizeof(t));
}

static void teardown(void **state)
{
    cert_expiry_release(&t.w);
}

FIXTURE(setup, teardown);

static void read_files(const char *port, const struct cert_end *ends, size_t n)
{
    cert_expiry_begin(&t.w, port);
    for (size_t i = 0; i < n; i++) {
        cert_expiry_add(&t.w, &ends[i]);
    }
}

/* Count the log lines from `first` to `last` days before expiry. */
static unsigned lines_between(int first, int last)
{
    unsigned before = t.n_warnings + t.n_errors;

    for (int hour = first * 24; hour > last * 24; hour--) {
        cert_expiry_log(&t.w, END_S - (uint64_t)(int64_t)(hour * 3600), &lg);
    }
    return t.n_warnings + t.n_errors - before;
}

static const struct cert_end own = {CERT_OWN, "peer", "/a.pem", "CN=a", END_S};

TEST(test_days)
{
    read_files("peer", &own, 1);
    assert_int_equal(lines_between(50, 30), 0);
    assert_int_equal(lines_between(30, 7), 1);
    assert_string_equal(t.last,
                        "the certificate in /a.pem expires on 1972-09-27 "
                        "00:00 UTC: renew it (CN=a)");
    for (int day = 7; day > 0; day--) {
        assert_int_equal(lines_between(day, day - 1), 1);
    }
    assert_int_equal(t.n_errors, 0);
    assert_int_equal(lines_between(0, -3), 3);
    assert_int_equal(t.n_errors, 3);
    assert_string_equal(t.last,
                        "the certificate in /a.pem expired on 1972-09-27 "
                        "00:00 UTC: renew it (CN=a)");
}

TEST(test_renewal_ends_the_lines)
{
    struct cert_end renewed = own;

    read_files("peer", &own, 1);
    assert_int_equal(lines_between(6, 5), 1);
    read_files("peer", &own, 1); /* another file has changed */
    assert_int_equal(lines_between(5, 4), 1);
    renewed.end_s += 50 * DAY_S;
    read_files("peer", &renewed, 1);
    assert_int_equal(lines_between(4, -9), 0);
    assert_int_equal(t.w.n, 1);
}

TEST(test_one_file_for_both_ports)
{
    struct cert_end client = own;

    client.port = "client";
    read_files("peer", &own, 1);
    read_files("client", &client, 1);
    assert_int_equal(t.w.n, 2);
    assert_int_equal(lines_between(2, 1), 1);
    read_files("client", NULL, 0);
    assert_int_equal(t.w.n, 1);
    assert_string_equal(t.w.entries[0].end.port, "peer");
}

TEST(test_list_of_revoked_ones)
{
    static const struct cert_end list = {CERT_LIST, "peer", "/a.crl", "CN=ca",
                                         END_S};
    struct buf b = {0};

    read_files("peer", &list, 1);
    assert_int_equal(lines_between(50, 0), 0);
    assert_int_equal(lines_between(0, -3), 3);
    assert_int_equal(t.n_errors, 0);
    assert_contains(t.last, "the certificate revocation list (CRL) in /a.crl "
                            "expired on 1972-09-27");
    cert_expiry_put_metrics(&t.w, &b);
    assert_null(strstr(buf_cstr(&b), "a.crl"));
    buf_release(&b);
}

/* A CA's certificates can be in any order. */
TEST(test_renewed_ca_beside_the_old_one)
{
    const struct cert_end cas[] = {
        {CERT_CA, "peer", "/ca.pem", "CN=ca", END_S},
        {CERT_CA, "peer", "/ca.pem", "CN=ca", END_S + 99 * DAY_S},
        {CERT_CA, "peer", "/ca.pem", "CN=ca", END_S + DAY_S},
        {CERT_CA, "peer", "/ca.pem", "CN=other", END_S + 99 * DAY_S},
    };

    read_files("peer", cas, ARRAY_LEN(cas));
    assert_int_equal(t.w.n, 2);
    assert_int_equal(lines_between(30, -9), 0);
    read_files("peer", cas, 1); /* only the old CA is left */
    assert_int_equal(lines_between(5, 4), 1);
    assert_contains(t.last, "the CA certificate in /ca.pem");
}

TEST(test_member)
{
    struct cert_end shown = {CERT_MEMBER, "peer", "https://b:1", "CN=b", END_S};
    uint64_t now_s = END_S - 3 * DAY_S;

    cert_expiry_shown(&t.w, &shown, now_s);
    read_files("peer", &own, 1);
    assert_int_equal(t.w.n, 2);
    cert_expiry_log(&t.w, now_s, &lg);
    assert_int_equal(t.n_warnings, 2);
    shown.subject = "CN=new";
    shown.end_s += 99 * DAY_S;
    cert_expiry_shown(&t.w, &shown, now_s);
    assert_int_equal(t.w.n, 2);
    assert_string_equal(t.w.entries[0].end.subject, "CN=new");
    /* The member was removed from the cluster, or no longer runs. */
    cert_expiry_log(&t.w, now_s + 3600, &lg);
    assert_int_equal(t.w.n, 2);
    cert_expiry_log(&t.w, now_s + 3601, &lg);
    assert_int_equal(t.w.n, 1);
    assert_int_equal(t.n_warnings, 2);
}

/* Prometheus refuses a page with a label that is not UTF-8. */
TEST(test_metrics)
{
    static const struct cert_end mine = {CERT_OWN, "client", "/a \"b\\.pem",
                                         "CN=J\303\266rg", 1797851804};
    static const struct cert_end theirs = {CERT_MEMBER, "peer", "https://b:1",
                                           "CN=\377\n", 7};
    struct buf b = {0};

    cert_expiry_add(&t.w, &mine);
    cert_expiry_add(&t.w, &theirs);
    cert_expiry_put_metrics(&t.w, &b);
    assert_contains(
        buf_cstr(&b),
        "\nraftexample_certificate_expiry_timestamp_seconds{kind=\"own\","
        "port=\"client\",source=\"/a \\\"b\\\\.pem\","
        "subject=\"CN=J\303\266rg\"} 1797851804\n");
    assert_contains(buf_cstr(&b),
                    "\nraftexample_certificate_expiry_timestamp_seconds{"
                    "kind=\"member\",port=\"peer\",source=\"https://b:1\","
                    "subject=\"CN=?\\n\"} 7\n");
    buf_release(&b);
}

/* Certificates of CAs are valid for long. Dates after 2038 must be right even
 * where time_t has 32 bits. */
TEST(test_dates)
{
    char date[CERT_DATE_MAX];

    assert_string_equal(cert_date(1797851804, date), "2026-12-21 11:16 UTC");
    assert_string_equal(cert_date(UINT64_C(2398377600), date),
                        "2046-01-01 00:00 UTC");
}
