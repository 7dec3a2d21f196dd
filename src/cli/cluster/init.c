/* `raftexample init` permits empty nodes to create a cluster, and waits until
 * the cluster serves. The permission ends soon after our last request
 * (proto/init.h), so we keep repeating that.
 *
 * If a cluster already exists, we only wait until it serves. So the command
 * succeeds each time that a script runs it. With --force, a person expects a
 * new cluster, so we fail at once if a member has data and does not serve. */

#include "proto/init.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/client/await.h"
#include "src/client/cluster_calls.h"
#include "src/client/error_text.h"
#include "src/client/health.h"
#include "src/os/platform.h"

#define POLL_MS    50
#define TIMEOUT_MS 60000 /* default of --timeout */

/* A new cluster goes through several steps in quick succession. We only print a
 * reason for waiting once it has lasted this long. */
#define QUIET_MS 1000

#define PLAIN_FIELDS  "Content-Type: " INIT_TYPE "\r\n"
#define FORCED_FIELDS PLAIN_FIELDS "X-Force: true\r\n"

struct progress {
    struct endpoint to;
    bool is_permitted; /* a node has accepted our request */
    bool has_data;     /* the cluster existed before */
};

static bool is_transient(int rc)
{
    return cluster_may_answer_later(rc) || cluster_was_interrupted(rc);
}

static int give_up(const struct progress *p, struct errmsg *em)
{
    return errmsg_prefix(
        em, ERR_TIMED_OUT, "%s",
        p->has_data ? "a member has data, so nothing was changed, but the "
                      "cluster does not serve"
                    : "the cluster does not serve yet, and init has given up");
}

/* Send the request. Returns 0 if we should keep waiting, and may then replace
 * the reason in `em`. */
static int permit(struct progress *p, struct errmsg *em)
{
    const char *fields = p->to.forces_changes ? FORCED_FIELDS : PLAIN_FIELDS;
    const struct http_call call = {.method = "POST",
                                   .target = "/",
                                   .body = "",
                                   .fields = fields,
                                   .field = "Content-Type"};
    AUTO(http_answer_release) struct http_answer a = {};
    struct errmsg why;
    int rc = cluster_call(&p->to, &call, &a, &why);
    bool is_understood = text_is(buf_bytes(&a.field), INIT_TYPE);

    if (a.status == 401) { /* only a node with a cluster asks for a login */
        p->has_data = true;
        rc = 0;
    } else if (is_understood && a.status == INIT_HAS_DATA) {
        p->has_data = true;
        rc = p->to.forces_changes ? give_up(p, em) : 0;
    } else if (is_understood && a.status == INIT_PERMITTED) {
        p->is_permitted = true;
        *em = error_text_quote(p->to.long_text, buf_bytes(&a.body));
    } else if (rc == 0) {
        rc = errmsg_text(em, ERR_REFUSED, CLUSTER_NOT_A_MEMBER, p->to.url);
    } else {
        *em = why;
        rc = !is_understood && is_transient(rc) ? 0 : rc;
    }
    return rc;
}

int init_run(const struct command_line *c, struct errmsg *em)
{
    struct await w = {
        .title = "raftexample init",
        .long_text = c->to.long_text,
        .quiet_ms = QUIET_MS,
        .until_ms = platform_uptime_ms() +
                    (c->timeout_ms == 0 ? TIMEOUT_MS : c->timeout_ms),
        .pause_max_ms = POLL_MS,
    };
    struct progress p = {.to = c->to};

    p.to.login = nullptr; /* an empty node has no users */
    while (health_check(&p.to, false, em) < 0) {
        int rc = p.has_data ? 0 : permit(&p, em);

        if (rc < 0) {
            return rc;
        }
        if (!await_again(&w, ERR_PENDING, em)) {
            return give_up(&p, em);
        }
    }
    (void)puts(p.is_permitted && !p.has_data
                   ? "created a new cluster"
                   : "the cluster already exists, so nothing was changed");
    return 0;
}
