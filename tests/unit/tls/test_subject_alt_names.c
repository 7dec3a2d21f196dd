/* Goal: a node's certificate has only names that every client can read.
 * Method: we collect the hosts of various options. */

#include "src/modules/tls/subject_alt_names.h"

#include "src/base/buf.h"
#include "src/server/options.h"
#include "tests/lib/test.h"

#define LOOPBACK "localhost 127.0.0.1 ::1 "
#define LABEL_OF_61                                                            \
    "0123456789012345678901234567890123456789012345678901234567890"
#define LABEL_OF_63 LABEL_OF_61 "12"
#define NAME_OF_253 LABEL_OF_63 "." LABEL_OF_63 "." LABEL_OF_63 "." LABEL_OF_61

/* Check the names for a node with this peer host and --hosts. In `want`, a "|"
 * precedes those that only the peer port has. */
static void expect(const char *peer, const char *hosts, const char *want)
{
    struct options o = {.hosts = hosts, .client_addr.host = "10.0.0.1"};
    struct own_hosts h;
    struct buf got = {0};

    (void)snprintf(o.peer_addr.host, sizeof(o.peer_addr.host), "%s", peer);
    own_hosts_init(&h, &o);
    for (size_t i = 0; i < h.n_for_peers; i++) {
        buf_printf(&got, "%s%s ", i == h.n ? "| " : "", h.names[i]);
    }
    assert_string_equal(buf_cstr(&got), want);
    buf_release(&got);
    own_hosts_release(&h);
}

TEST(test_valid_names)
{
    expect("db1", "DB.example,my_db,a-b,fd00::7," NAME_OF_253,
           "db1 10.0.0.1 DB.example my_db a-b fd00::7 " NAME_OF_253
           " " LOOPBACK);
}

TEST(test_invalid_names_are_left_out)
{
    static const char *const names[] = {
        "*",   "*.example", ".",       ".example",      "a..b",
        "a..", "-a",        "a-",      "a.-b",          "db1:80",
        "a b", "\xc3\xa4",  "fd00:::", LABEL_OF_63 "3", NAME_OF_253 "1",
    };

    for_each_row (i, names) {
        expect("db1", names[i], "db1 10.0.0.1 " LOOPBACK);
    }
}

/* Members of 0.9 look for the name of a peer with its dot. */
TEST(test_final_dot)
{
    expect("db1", "db.example.", "db1 10.0.0.1 db.example " LOOPBACK);
    expect("db1.example.", NULL,
           "db1.example 10.0.0.1 " LOOPBACK "| db1.example. ");
}
