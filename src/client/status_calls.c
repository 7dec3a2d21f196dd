/* Fetches a node's status (see status_calls.h). For a survey, we poll one
 * member until it has a fresh status from all others. survey_read evaluates
 * each page from scratch. */

#include "src/client/status_calls.h"

#include <uv.h>

#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/client/cluster_calls.h"
#include "src/client/login.h"

/* Our first request makes the member ask its peers, and nearby ones answer
 * within milliseconds. So we begin with a short pause, and then double it. */
#define FIRST_POLL_MS 4
#define POLL_MS       100

bool client_get_status(const struct endpoint *to, uint64_t silence_ms,
                       struct node_status *out)
{
    const struct http_call c = {
        .method = "GET", .target = "/status", .silence_ms = silence_ms};
    AUTO(http_answer_release) struct http_answer a = {};
    bool ok;

    *out = (struct node_status){};
    ok = http_call(to, &c, &a, nullptr) == 0 && a.status == 200 &&
         node_status_read(buf_bytes(&a.body), out);
    return ok;
}

/* Return whether a request with this result has a body worth parsing. A waiting
 * node sends its page with status 503. We also accept 404, so that we can tell
 * the operator that this is not a member's client URL. */
static bool has_page(int rc)
{
    return rc == 0 || rc == ERR_NO_LEADER || rc == ERR_NOT_FOUND;
}

#define ACCEPT "Accept: application/vnd.raftexample.cluster+json\r\n"

/* Fetch the page with a user's password. We do not ask for a token first as
 * other requests do, because that would fail without a leader. */
static int fetch_with_password(const struct endpoint *to,
                               const struct login *login, struct http_answer *a,
                               struct errmsg *em)
{
    struct http_call c = {.method = "GET", .target = "/"};
    AUTO_BUF both = {};
    AUTO_BUF fields = {};

    buf_append(&both, login->user.data, login->user.len);
    buf_append_byte(&both, ':');
    buf_append(&both, login->password.data, login->password.len);
    buf_append_str(&fields, ACCEPT "Authorization: Basic ");
    text_put_base64(&fields, buf_bytes(&both));
    buf_append_str(&fields, "\r\n");
    c.fields = buf_cstr(&fields);
    int rc = cluster_call(to, &c, a, em);

    if (a->status == 401) {
        (void)errmsg_text(
            em, rc,
            "%s does not accept the user and password in RAFTEXAMPLE_USER",
            to->url);
    }
    return rc;
}

/* Fetch the page. Only some ports need a login for it, and these have TLS. */
static int fetch(const struct endpoint *to, struct http_answer *a,
                 struct errmsg *em)
{
    static const struct http_call c = {
        .method = "GET", .target = "/", .fields = ACCEPT};
    struct endpoint anonymous = *to;

    anonymous.login = nullptr;
    int rc = cluster_call(&anonymous, &c, a, em);

    if (a->status != 401 || to->login == nullptr ||
        !text_starts_with(text_bytes(to->url), "https://")) {
        return rc;
    }
    http_answer_release(a);
    return fetch_with_password(&anonymous, to->login, a, em);
}

int survey_take(const struct endpoint *to, uint64_t patience_ms,
                struct survey *out, struct errmsg *em)
{
    struct http_answer first;
    AUTO(http_answer_release) struct http_answer page = {};
    struct bytes latest;
    uint64_t waited_ms = 0;
    uint64_t pause_ms = FIRST_POLL_MS;
    int rc;

    *out = (struct survey){};
    rc = fetch(to, &first, em);
    latest = buf_bytes(&first.body);
    while (has_page(rc)) {
        bool has_own = survey_read(buf_bytes(&first.body), latest, out);
        bool is_waiting = rc == ERR_NO_LEADER;

        /* A new node appears in its own member list only after it has applied
         * its first log entries. */
        if (!has_own && json_field_u64(latest, "id") != 0) {
            rc = errmsg_text(
                em, ERR_PENDING,
                "%s is starting, and does not list its members yet", to->url);
            break;
        }
        if (!has_own && !is_waiting) {
            rc = errmsg_text(em, ERR_MALFORMED,
                             "%s does not report the state of its "
                             "cluster: " CLUSTER_OTHER_URL,
                             to->url);
            break;
        }
        if (out->is_complete || waited_ms >= patience_ms) {
            break;
        }
        survey_release(out);
        http_answer_release(&page);
        uv_sleep((unsigned)pause_ms);
        waited_ms += pause_ms;
        pause_ms = min_u64(2 * pause_ms, POLL_MS);
        rc = fetch(to, &page, em);
        latest = buf_bytes(&page.body);
    }
    http_answer_release(&first);
    return rc;
}
