/* Each exchange takes a connection (connection_pool.h), and runs its event loop
 * until the response is complete (see http_exchange.h). */

#include "src/client/http_exchange.h"

#include <uv.h>

#include "src/base/bounds.h"
#include "src/base/flag_names.h"
#include "src/base/text.h"
#include "src/client/connection_pool.h"
#include "src/client/line_splitter.h"
#include "src/client/login_file.h"
#include "src/modules/tls/tls.h"
#include "src/net/addr.h"
#include "src/net/http.h"
#include "src/net/dns_lookups.h"

#define CONNECT_MS 5000
#define SILENCE_MS 10000 /* longer than the default --request-timeout */
#define HEAD_MAX   (16 * KiB)

/* Size limit for http_answer.body. It must hold the largest value in base64. */
#define BODY_MAX (2 * VALUE_SIZE_LIMIT)

struct running_call {
    const struct endpoint *to;
    const struct http_call *c;
    struct http_answer *answer;
    struct errmsg *em;
    int rc;
    bool is_foreign;            /* the response does not match c->success */
    struct line_splitter lines; /* for c->on_line */
    struct connection *conn;
    uv_timer_t timer;   /* for to->limit->time_ms */
    uv_check_t stepper; /* see on_step */
    int n_steps;
    bool is_timer_fresh; /* the loop has not polled since the timer began */
    uv_poll_t waker;     /* for to->limit->wake_fd, if has_waker is set */
    bool has_waker;
};

/* Return the call that is using the connection `ctx`. */
static struct running_call *call_on(void *ctx)
{
    return ((struct connection *)ctx)->user;
}

/* End the call with the result `rc`. After an error, more of the response may
 * still arrive, so the connection is of no use to the next call. */
static void finish_call(struct running_call *r, int rc)
{
    r->rc = rc;
    r->answer->may_be_sent = http_client_may_have_sent(r->conn->client);
    if (rc < 0) {
        connection_drop(r->conn);
    }
    uv_stop(&r->conn->loop);
    uv_close((uv_handle_t *)&r->timer, nullptr);
    uv_close((uv_handle_t *)&r->stepper, nullptr);
    if (r->has_waker) {
        uv_close((uv_handle_t *)&r->waker, nullptr);
    }
}

static void on_time_over(uv_timer_t *h)
{
    struct running_call *r = h->data;
    const struct call_limit *limit = r->to->limit;
    uint64_t more_ms = limit->extend == nullptr ? 0 : limit->extend(limit->ctx);

    /* If we got no processor for all that time, our output has not even left,
     * so the server is not to blame. */
    if (r->is_timer_fresh) {
        more_ms = limit->time_ms;
    }
    if (more_ms == 0) {
        finish_call(r, errmsg_text(r->em, ERR_TIMED_OUT,
                                   "%s%s has not answered in time",
                                   lookup_is_awaited(r->conn->net)
                                       ? "the name server for "
                                       : "",
                                   r->to->url));
        return;
    }
    uv_update_time(h->loop); /* `extend` may have taken long */
    (void)uv_timer_start(&r->timer, on_time_over, more_ms, 0);
}

/* A new connection takes up to three round trips: for TCP, for TLS, and for the
 * request. We give the server the whole time limit for each. Otherwise a busy
 * machine would throw away handshakes that are almost done, and get busier. */
static void on_step(uv_check_t *h)
{
    struct running_call *r = h->data;
    struct sockaddr_storage peer;

    http_client_where(r->conn->client, &peer);
    int n_steps =
        (peer.ss_family != 0) + http_client_may_have_sent(r->conn->client);

    r->is_timer_fresh = n_steps > r->n_steps;
    if (r->is_timer_fresh) {
        r->n_steps = n_steps;
        uv_update_time(h->loop);
        (void)uv_timer_start(&r->timer, on_time_over, r->to->limit->time_ms, 0);
    }
}

static void on_woken(uv_poll_t *h, int status, int events)
{
    struct running_call *r = h->data;

    (void)status;
    (void)events;
    finish_call(r, errmsg_text(r->em, ERR_STOPPED,
                               "the request to %s was cancelled", r->to->url));
}

static void apply_limit(struct running_call *r, const struct call_limit *limit)
{
    if (limit->time_ms > 0) {
        (void)uv_timer_start(&r->timer, on_time_over, limit->time_ms, 0);
    }
    if (limit->wake_fd >= 0) {
        int rc = uv_poll_init(&r->conn->loop, &r->waker, limit->wake_fd);

        ASSERT(rc == 0);
        r->has_waker = true;
        r->waker.data = r;
        (void)uv_poll_start(&r->waker, UV_READABLE, on_woken);
    }
}

static void on_response(void *ctx, const struct http_head *head)
{
    struct running_call *r = call_on(ctx);
    bool is_list = text_starts_with(http_head_field(head, "Content-Type"),
                                    "application/x-ndjson");

    r->answer->status = head->status;
    r->answer->invites_retry = http_head_count(head, "Retry-After") > 0;
    r->is_foreign =
        head->status == 200 && (r->c->success == SUCCESS_NO_CONTENT ||
                                (r->c->success == SUCCESS_LIST && !is_list));
    if (r->to->position != nullptr) {
        (void)log_position_parse(http_head_field(head, LOG_POSITION_FIELD),
                                 r->to->position);
    }
    if (r->c->field != nullptr) {
        struct bytes value = http_head_field(head, r->c->field);

        buf_append(&r->answer->field, value.data, value.len);
    }
}

static int refuse_foreign(const struct running_call *r)
{
    return r->is_foreign ? errmsg_text(r->em, ERR_REFUSED, CLUSTER_NOT_A_MEMBER,
                                       r->to->url)
                         : 0;
}

/* Pass each complete line to the caller. If a line grows beyond the limit, we
 * conclude that the server is not one of our members. */
static int take_lines(struct running_call *r, struct bytes piece)
{
    int rc = line_splitter_add(&r->lines, piece, r->em);

    if (rc == 0 && r->c->line_max > 0 && r->lines.rest.len > r->c->line_max) {
        return errmsg_text(r->em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER,
                           r->to->url);
    }
    return rc;
}

static int take_piece(struct running_call *r, struct bytes piece)
{
    const struct http_call *c = r->c;
    struct http_answer *a = r->answer;
    int rc = refuse_foreign(r);

    a->has_body |= piece.len > 0;
    if (rc < 0) {
        return rc;
    }
    if (a->status == 200 && c->on_line != nullptr) {
        return take_lines(r, piece);
    }
    if (a->status == 200 && c->on_body != nullptr) {
        return c->on_body(c->ctx, piece, r->em);
    }
    rc = buf_append(&a->body, piece.data, piece.len);
    return rc < 0 ? errmsg_set(r->em, rc, "read the response of %s", r->to->url)
                  : 0;
}

static void on_body(void *ctx, struct bytes piece)
{
    struct running_call *r = call_on(ctx);
    int rc = take_piece(r, piece);

    if (rc < 0) {
        finish_call(r, rc);
    }
}

/* Return advice for the operator about a TLS error, or NULL if we have none. */
static const char *find_remedy(int rc)
{
    switch (rc) {
    case ERR_TLS_NOT_USED:
        return "this port does not use TLS: use http:// instead of "
               "https://";
    case ERR_TLS_ALERT_NO_CERT:
        return "the server requires a certificate: set --cert and --key, or "
               "the variables RAFTEXAMPLE_CLIENT_CERT and "
               "RAFTEXAMPLE_CLIENT_KEY";
    case ERR_TLS_ALERT_UNKNOWN_CA:
        return "the server does not trust the CA that issued the certificate "
               "in --cert: use a certificate of a CA that the server accepts";
    default:
        return nullptr;
    }
}

static void on_end(void *ctx, int rc, const char *why)
{
    struct running_call *r = call_on(ctx);
    /* With the secret, `why` already has the advice that fits. */
    bool is_explained =
        r->to->tls.covers_http ||
        (r->to->tls.secret != nullptr && r->to->tls.cert == nullptr &&
         rc == ERR_TLS_ALERT_UNKNOWN_CA);
    const char *remedy = is_explained ? nullptr : find_remedy(rc);

    if (remedy != nullptr) {
        errmsg_text(r->em, rc, "%s: %s", r->to->url,
                    flag_names_in(remedy).text);
    } else if (rc == ERR_TLS_UNKNOWN_CA) {
        errmsg_text(r->em, rc, "%s: %s; set %s to the CA of the server",
                    r->to->url, why, flag_names_in(r->to->ca_flag).text);
    } else if (rc < 0) {
        errmsg_text(r->em, rc, "%s: %s", r->to->url, why);
    }
    if (rc < 0 && r->to->login_file != nullptr) {
        login_file_explain_failure(r->to->login_file, r->to->url, rc, r->em);
    }
    finish_call(r, rc < 0 ? rc : refuse_foreign(r));
}

/* Append the Authorization header if we have a token. For etcd's API we omit
 * the word "Bearer", because etcd 3.4 does not accept it. */
static void put_authorization(struct buf *fields, const struct endpoint *to,
                              const char *target)
{
    bool is_etcd_api = text_starts_with(text_bytes(target), "/v3/");

    if (to->token != nullptr) {
        buf_printf(fields, "Authorization: %s%s\r\n",
                   is_etcd_api ? "" : "Bearer ", to->token);
    }
}

static void send_request(struct running_call *r, const struct addr *addr,
                         struct tls *tls)
{
    static const struct http_client_ops ops = {
        .on_response = on_response, .on_body = on_body, .on_end = on_end};
    const char *body = r->c->body == nullptr ? "" : r->c->body;
    size_t len = r->c->body_len > 0 ? r->c->body_len : strlen(body);
    uint64_t silence_ms = r->c->silence_ms == 0 ? SILENCE_MS : r->c->silence_ms;
    AUTO_BUF fields = {};

    connection_aim(r->conn,
                   &(struct http_client_options){
                       .addr = *addr,
                       .filter = tls_filter(tls),
                       .connect_timeout_ms = min_u64(CONNECT_MS, silence_ms),
                       .head_max = HEAD_MAX,
                       .ops = &ops,
                       .ctx = r->conn});
    put_authorization(&fields, r->to, r->c->target);
    if (r->to->position != nullptr && strcmp(r->c->method, "GET") == 0) {
        buf_printf(&fields, LOG_POSITION_FIELD ": %s\r\n",
                   log_position_print(*r->to->position).text);
    }
    if (r->c->fields != nullptr) {
        buf_append_str(&fields, r->c->fields);
    }
    http_client_request(r->conn->client,
                        &(struct http_request){
                            .method = r->c->method,
                            .target = r->c->target,
                            .fields = buf_cstr(&fields),
                            .body = {(const uint8_t *)body, len},
                            .has_body = r->c->body != nullptr,
                            .read_timeout_ms = silence_ms,
                        });
}

static int run_request(struct running_call *r, const struct addr *addr,
                       struct tls *tls)
{
    const struct call_limit *limit = r->to->limit;
    bool has_fixed_limit =
        limit != nullptr && limit->time_ms > 0 && limit->extend == nullptr;
    int rc = connection_take(r->to->pool, addr, r, &r->conn, r->em);

    if (rc < 0) {
        return rc;
    }
    (void)uv_timer_init(&r->conn->loop, &r->timer);
    (void)uv_check_init(&r->conn->loop, &r->stepper);
    r->timer.data = r->stepper.data = r;
    if (limit != nullptr) {
        apply_limit(r, limit);
    }
    line_splitter_init(&r->lines, r->c->on_line, r->c->ctx);
    send_request(r, addr, tls);
    if (has_fixed_limit) {
        r->n_steps = http_client_may_have_sent(r->conn->client) ? 2 : 0;
        r->is_timer_fresh = true;
        (void)uv_check_start(&r->stepper, on_step);
    }
    (void)uv_run(&r->conn->loop, UV_RUN_DEFAULT); /* until finish_call */
    connection_give_back(r->conn);
    rc = r->rc < 0 ? r->rc : line_splitter_end(&r->lines, r->em);
    line_splitter_release(&r->lines);
    return rc;
}

const char *endpoint_path(const char *url)
{
    const char *host = strstr(url, "://");

    return host == nullptr || strncmp(url, "unix", 4) == 0
               ? ""
               : host + 3 + strcspn(host + 3, "/");
}

int endpoint_addr(const struct endpoint *to, struct addr *out,
                  struct errmsg *em)
{
    struct errmsg why = {{0}};
    struct bytes url = text_bytes(to->url);
    int rc;

    url.len -= to->has_path ? strlen(endpoint_path(to->url)) : 0;
    rc = addr_parse_typed_url(url, out, &why);

    return rc < 0 ? errmsg_text(em, rc,
                                "\"%s\" is not a URL of the form "
                                "http://host:port: %s",
                                to->url, why.text)
                  : 0;
}

static bool would_reveal_login(const struct endpoint *to, const struct addr *a)
{
    bool has_login = to->token != nullptr || to->login != nullptr;

    return to->hides_login && has_login && !a->is_tls && !addr_is_loopback(a);
}

int http_exchange(const struct endpoint *to, const struct http_call *c,
                  struct http_answer *out, struct errmsg *em)
{
    struct running_call r = {.to = to, .c = c, .answer = out, .em = em};
    struct tls_options to_tls = {
        /* No server requires a certificate that the node has generated itself,
         * so we do not send it. */
        .cert = to->tls.is_auto ? nullptr : to->tls.cert,
        .key = to->tls.is_auto ? nullptr : to->tls.key,
        .dial_cert = to->tls.dial_cert,
        .dial_key = to->tls.dial_key,
        .ca = to->tls.ca,
        .secret = to->tls.secret,
        .hosts =
            to->tls.member_host == nullptr ? nullptr : &to->tls.member_host,
        .n_hosts = to->tls.member_host != nullptr,
        .covers_http = to->tls.covers_http,
        .allows_plain = to->tls.allows_plain,
        .trusts_all = to->tls.is_auto && to->tls.ca == nullptr,
        .what = "server",
    };
    struct tls *own = nullptr;
    struct tls **tls = to->loaded != nullptr ? to->loaded : &own;
    struct addr addr;
    int rc;

    ASSERT(to->pool == nullptr || to->loaded != nullptr);
    *out = (struct http_answer){};
    buf_init(&out->body, BODY_MAX);
    buf_init(&out->field, HEAD_MAX);
    rc = endpoint_addr(to, &addr, em);
    if (rc < 0) {
        return rc;
    }
    if (would_reveal_login(to, &addr)) {
        return errmsg_text(em, ERR_REFUSED,
                           "%s would get your credentials without encryption: "
                           "to allow that, give the command a URL with http://",
                           to->url);
    }
    /* A watch can run for longer than a certificate is valid, so pick up
     * renewed files. */
    (void)tls_refresh(*tls);
    bool needs_tls = addr.is_tls || to->tls.covers_http;

    /* Callers take an error of the system for one of the network. */
    if (needs_tls && *tls == nullptr && tls_new(&to_tls, tls, em) < 0) {
        rc = ERR_INVALID;
    }
    if (rc == 0) {
        rc = run_request(&r, &addr, needs_tls ? *tls : nullptr);
    }
    if (rc == 0 && out->status >= 400) {
        out->refusal = refusal_of(buf_bytes(&out->body));
    }
    tls_destroy(own);
    return rc;
}

void http_answer_release(struct http_answer *a)
{
    buf_release(&a->body);
    buf_release(&a->field);
}
