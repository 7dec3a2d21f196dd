/* Goal: misspelt and removed variables are refused, and no others. Method:
 * tables of environments, and the errors. */

#include "src/server/env_check.h"

#include "src/base/text.h"
#include "src/server/flag.h"
#include "src/server/module.h"
#include "tests/lib/test.h"

/* A module adds these flags. */
static const struct flag flags[] = {{.name = "secret"}, {0}};
static const struct module module = {.flags = flags};
const struct module *const modules[] = {&module, NULL};

static int check(const char *variable, struct errmsg *em)
{
    char *variables[] = {(char *)(uintptr_t)"PATH=/bin",
                         (char *)(uintptr_t)variable,
                         (char *)(uintptr_t)"RAFTEXAMPLE_ID=1", NULL};

    return environment_check(variables, em);
}

TEST(test_misspelt_variables_are_named)
{
    static const struct {
        const char *variable;
        const char *nearest; /* "": none */
    } cases[] = {
        {"RAFTEXAMPLE_CLUSTR=x", "RAFTEXAMPLE_CLUSTER"},
        {"RAFTEXAMPLE_DATADIR=x", "RAFTEXAMPLE_DATA_DIR"},
        {"RAFTEXAMPLE_DATA-DIR=x", "RAFTEXAMPLE_DATA_DIR"},
        {"RAFTEXAMPLE_SECERT=x", "RAFTEXAMPLE_SECRET"},
        {"RAFTEXAMPLE_SNAPSHOTS_COUNT=x", "RAFTEXAMPLE_SNAPSHOT_COUNT"},
        {"RAFTEXAMPLE_id=2", "RAFTEXAMPLE_ID"},
        {"raftexample_secret=x", "RAFTEXAMPLE_SECRET"},
        {"RAFTEXAMPLE_SECRET_FILE=x", "RAFTEXAMPLE_SECRET"},
        {"RAFTEXAMPLE_LOGNI=x", "RAFTEXAMPLE_LOGIN"},
        {"RAFTEXAMPLE_LISTEN=tcp://10.0.0.7:1", ""},
        {"RAFTEXAMPLE_NODE_NAME=db1", ""},
        {"RAFTEXAMPLE_FOO=x", ""},
        {"RAFTEXAMPLE_=x", ""},
        {"RAFTEXAMPLE_SUPERVISOR=x", ""},
        {"RAFTEXAMPLE_A_NAME_THAT_IS_LONGER_THAN_THAT_OF_ANY_FLAG_CAN_BE_AT_ALL"
         "=x",
         ""},
    };
    struct errmsg em;

    for_each_row (i, cases) {
        const char *variable = cases[i].variable;
        char want[256];

        assert_int_equal(check(variable, &em), ERR_INVALID);
        (void)snprintf(want, sizeof(want),
                       "%.*s: no such setting: ", (int)strcspn(variable, "="),
                       variable);
        assert_contains(em.text, want);
        (void)snprintf(want, sizeof(want), "did you mean %s?",
                       cases[i].nearest);
        assert_contains(em.text, cases[i].nearest[0] == '\0'
                                     ? "remove this variable"
                                     : want);
    }
}

TEST(test_token_file_is_not_simply_to_be_removed)
{
    struct errmsg em;

    /* A node that ignored this one would let every client do everything. */
    assert_int_equal(check("RAFTEXAMPLE_TOKENS=f", &em), ERR_INVALID);
    assert_contains(em.text, "give each client a user, and enable users");
}

TEST(test_others_are_passed_over)
{
    static const char *const good[] = {
        "HOME=/",
        "RAFTEXAMPLE=1",
        "RAFTEXAMPLES_CLUSTR=x",
        "RAFTEXAMPLE_TOKEN=secret",
        "RAFTEXAMPLE_LOGIN=shop.pem",
        "RAFTEXAMPLE_URL=localhost:12380",
        "RAFTEXAMPLE_USER=root:secret",
        "RAFTEXAMPLE_CLIENT_CERT=client.pem",
        /* Kubernetes sets these for the services raftexample and
         * raftexample-peers. */
        "RAFTEXAMPLE_SERVICE_HOST=10.0.0.7",
        "RAFTEXAMPLE_SERVICE_PORT=9121",
        "RAFTEXAMPLE_SERVICE_PORT_HTTP=9121",
        "RAFTEXAMPLE_PORT=tcp://10.0.0.7:9121",
        "RAFTEXAMPLE_PORT_9121_TCP=tcp://10.0.0.7:9121",
        "RAFTEXAMPLE_PORT_9121_TCP_ADDR=10.0.0.7",
        "RAFTEXAMPLE_PEERS_SERVICE_HOST=10.0.0.7",
        "RAFTEXAMPLE_PEERS_PORT=tcp://10.0.0.7:9021",
        "RAFTEXAMPLE_PEERS_PORT_9021_TCP_PROTO=tcp",
        /* Docker sets these for a link to the container raftexample-1. */
        "RAFTEXAMPLE_1_NAME=/web/raftexample-1",
        "RAFTEXAMPLE_1_ENV_RAFTEXAMPLE_HOST=0.0.0.0",
    };
    char name[OPTIONS_VARIABLE_MAX];
    char variable[OPTIONS_VARIABLE_MAX + 1];
    struct errmsg em;

    for_each_row (i, good) {
        if (check(good[i], &em) < 0) {
            fail_msg("%s", em.text);
        }
    }
    for (size_t i = 0; flag_at(i) != NULL; i++) {
        options_variable(text_bytes(flag_at(i)->name), name);
        (void)snprintf(variable, sizeof(variable), "%s=", name);
        assert_int_equal(check(variable, &em), 0);
    }
}
