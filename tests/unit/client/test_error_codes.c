/* Goal: clients recognize the errors of etcd and of our members. Method:
 * bodies of error responses, and the texts of this program's error codes. */

#include "src/client/error_codes.h"

#include "src/base/err.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

#define ETCD(text) "{\"message\":\"etcdserver: " text "\"}"

TEST(test_bodies_of_refusals)
{
    static const struct {
        const char *body;
        enum refusal refusal;
    } cases[] = {
        {ETCD("request is too large"), REFUSAL_TOO_LARGE},
        {ETCD("request timed out"), REFUSAL_TIMED_OUT},
        {ETCD("bad leader transferee"), REFUSAL_BAD_SUCCESSOR},
        {"{\"error\":" ETCD("user name is empty") "}", REFUSAL_NO_TOKEN},
        {"this needs level 3 of the cluster, which has not begun yet\n",
         REFUSAL_LEVEL_PENDING},
        {"404 page not found\n", REFUSAL_PEER_PORT},
        {"this port speaks HTTPS: write https://\n", REFUSAL_NEEDS_TLS},
        {"", REFUSAL_OTHER},
        {ETCD("no right to read /compacted"), REFUSAL_OTHER},
        {"{\"message\":\"no\",\"key\":\"page not found\"}", REFUSAL_OTHER},
    };

    for_each_row (i, cases) {
        assert_int_equal(refusal_of(text_bytes(cases[i].body)),
                         cases[i].refusal);
    }
}

/* Rewording one of these errors would break clients. */
TEST(test_errors_that_members_send)
{
    static const struct {
        int rc;
        enum refusal refusal;
    } cases[] = {
        {ERR_AUTH_OFF, REFUSAL_AUTH_OFF},
        {ERR_USER_EMPTY, REFUSAL_NO_TOKEN},
        {ERR_AUTH_OLD, REFUSAL_OLD_TOKEN},
        {ERR_REVISION_COMPACTED, REFUSAL_COMPACTED},
        {ERR_TXN_TOO_LONG, REFUSAL_TOO_LARGE},
        {ERR_AUTH_FAILED, REFUSAL_OTHER},
    };

    for_each_row (i, cases) {
        assert_int_equal(refusal_of(text_bytes(err_str(cases[i].rc))),
                         cases[i].refusal);
    }
}
