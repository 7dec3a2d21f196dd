/* The real struct s3_system (see s3.h), built on the HTTP client in src/net.
 *
 * We do not use libcurl, because Debian's build of it cannot be linked into a
 * static program. docs/dev/architecture.md has the other reasons. The price is
 * that we only support plain HTTP proxies.
 *
 * We have a private event loop, which runs on the calling thread while it waits
 * for a response. Connections stay open for later requests. A timer polls for
 * objstore_cancel, and aborts the running requests. The process must ignore
 * SIGPIPE. */

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/objstore/s3_client.h"
#include "src/modules/tls/tls.h"
#include "src/net/http.h"

#define CONNECT_MS 5000
#define SILENCE_MS 20000
#define POLL_MS    50u /* how often we check for objstore_cancel */

/* A download times out unless at least this much arrives every SILENCE_MS.
 * Other responses may be slower, because S3 sends only spaces while it
 * completes an upload. */
#define PROGRESS_BYTES (16 * KiB)

static const struct logger silent = {.level = LOG_NONE};

/* A connection, which carries one exchange at a time. */
struct channel {
    struct s3_http *h;
    struct http_client *client; /* or NULL */
    struct addr to;             /* the server that `client` talks to */
    struct s3_exchange *x;      /* the running exchange, or NULL */
    int rc;                     /* result of the last exchange */
    struct errmsg *em;
    uint64_t progress_ms; /* when the response last made progress */
    size_t progress_len;  /* how many bytes we had received by then */
};

struct s3_http {
    struct s3 *s;
    uv_loop_t loop;
    uv_timer_t poll;
    uv_prepare_t flush;
    struct http_net *net; /* NULL before the first exchange */
    struct tls *tls;      /* shared by the channels, or NULL */
    struct channel channels[S3_PARALLEL_MAX];
    size_t n_running; /* number of busy channels */
};

static void on_s3_head(void *ctx, const struct http_head *head)
{
    struct s3_exchange *x = ((struct channel *)ctx)->x;

    x->status = head->status;
    for (const struct http_field *f = head->fields;
         f < head->fields + head->n_fields; f++) {
        buf_printf(&x->head, "%.*s: %.*s\n", (int)f->name.len, f->name.data,
                   (int)f->value.len, f->value.data);
    }
}

static void on_s3_end(void *ctx, int rc, const char *why)
{
    struct channel *c = ctx;
    bool is_distrusted = rc == ERR_TLS_UNKNOWN_CA || rc == ERR_TLS_BAD_CERT;

    c->rc = is_distrusted || rc == ERR_TLS_ALERT_NO_CERT ? ERR_REFUSED : rc;
    if (rc < 0) {
        errmsg_text(c->em, rc, "%s:%u: %s%s", c->to.host, c->to.port, why,
                    is_distrusted ? "; for a private CA, set AWS_CA_BUNDLE"
                                  : "");
        http_client_close(c->client);
        c->client = nullptr;
        c->x->status = 0;
    }
    c->x = nullptr;
    if (--c->h->n_running == 0) {
        uv_stop(&c->h->loop);
    }
}

static void on_s3_body(void *ctx, struct bytes piece)
{
    struct channel *c = ctx;

    if (buf_append(&c->x->answer, piece.data, piece.len) < 0) {
        on_s3_end(c, ERR_REFUSED, "the response is too long");
    }
}

static void on_flush(uv_prepare_t *prepare)
{
    http_net_flush(container_of(prepare, struct s3_http, flush)->net);
}

static void check_exchange(struct channel *c)
{
    uint64_t now_ms = uv_now(&c->h->loop);
    bool is_download = strcmp(c->x->method, "GET") == 0;

    if (c->x->answer.len >= c->progress_len + PROGRESS_BYTES ||
        http_client_is_warming_up(c->client)) {
        c->progress_len = c->x->answer.len;
        c->progress_ms = now_ms;
    }
    if (objstore_check(&c->h->s->objstore, nullptr) < 0) {
        on_s3_end(c, ERR_STOPPED, "stopped");
    } else if (is_download && now_ms > c->progress_ms + SILENCE_MS) {
        on_s3_end(c, ERR_TIMED_OUT, "wait for the response: timed out");
    }
}

static void on_poll(uv_timer_t *timer)
{
    struct s3_http *h = container_of(timer, struct s3_http, poll);

    for (size_t i = 0; i < S3_PARALLEL_MAX; i++) {
        if (h->channels[i].x != nullptr) {
            check_exchange(&h->channels[i]);
        }
    }
}

/* Read a proxy variable. The lower-case name takes priority over the upper-case
 * one. */
static struct bytes proxy_variable(const char *lower, const char *upper)
{
    const char *value =
        getenv(lower) != nullptr ? getenv(lower) : getenv(upper);

    return text_trim(text_bytes(value == nullptr ? "" : value));
}

/* Return whether NO_PROXY exempts this host. It can list "*", the host itself,
 * or a parent domain. */
static bool is_direct(const struct addr *to)
{
    struct bytes list = proxy_variable("no_proxy", "NO_PROXY");
    char with_port[ADDR_URL_MAX];
    struct bytes name;
    bool is = false;

    addr_print_host(to, with_port);
    while (text_take_element(&list, &name)) {
        is |= text_is(name, "*") || text_alike(name, with_port);
        if (text_starts_with(name, ".") || text_starts_with(name, "*.")) {
            (void)text_cut(&name, '.');
        }
        for (const char *c = to->host; *c != '\0'; c++) {
            is |= (c == to->host || c[-1] == '.') && text_alike(name, c);
        }
    }
    return is;
}

/* Set the proxy in `o` from HTTPS_PROXY or HTTP_PROXY, which must have the form
 * [http://][USER:PASSWORD@]HOST[:PORT]. */
static int set_proxy(struct http_client_options *o, struct errmsg *em)
{
    struct bytes url = o->addr.is_tls
                           ? proxy_variable("https_proxy", "HTTPS_PROXY")
                           : proxy_variable("http_proxy", "HTTP_PROXY");
    AUTO_BUF field = {};

    if (url.len == 0 || is_direct(&o->addr)) {
        return 0;
    }
    size_t scheme = text_starts_with(url, "http://") ? strlen("http://") : 0;

    url = (struct bytes){url.data + scheme, url.len - scheme};
    bool is_http = !objstore_is_url((const char *)url.data);
    struct bytes user =
        text_find(url, '@') != nullptr ? text_cut(&url, '@') : text_bytes("");
    AUTO_FREE char *plain = xasprintf("http://%.*s", (int)url.len, url.data);
    bool is_valid = is_http && s3_parse_url(text_bytes(plain), &o->proxy, &url);
    AUTO_FREE char *login = xasprintf("%.*s", (int)user.len, user.data);
    size_t login_len = s3_unescape(login);

    text_put_base64(&field, (struct bytes){(const uint8_t *)login, login_len});
    is_valid &= field.len < sizeof(o->proxy_login);
    (void)snprintf(o->proxy_login, sizeof(o->proxy_login), "%s",
                   buf_cstr(&field));
    return is_valid
               ? 0
               : errmsg_text(em, ERR_INVALID,
                             "HTTPS_PROXY and HTTP_PROXY must have the form "
                             "http://[USER:PASSWORD@]HOST:PORT");
}

/* Return the file with the trusted CAs, or NULL to use OpenSSL's default. In a
 * static build, that default is a path from the build machine, so we first look
 * in the usual places. */
static const char *find_cas(const struct s3 *s)
{
    static const char *const usual[] = {"/etc/ssl/certs/ca-certificates.crt",
                                        "/etc/pki/tls/certs/ca-bundle.crt",
                                        "/etc/ssl/ca-bundle.pem",
                                        "/etc/ssl/cert.pem"};
    bool is_set = s->ca_file != nullptr || getenv("SSL_CERT_FILE") != nullptr ||
                  getenv("SSL_CERT_DIR") != nullptr;

    for (size_t i = 0; !is_set && i < ARRAY_LEN(usual); i++) {
        if (vfs_exists(s->fs, usual[i])) {
            return usual[i];
        }
    }
    return s->ca_file;
}

static int open_client(struct channel *c, const struct s3_exchange *x,
                       struct errmsg *em)
{
    static const struct http_client_ops ops = {on_s3_head, on_s3_body,
                                               on_s3_end};
    const struct addr *to = &x->to;
    struct http_client_options o = {.addr = *to,
                                    .connect_timeout_ms = CONNECT_MS,
                                    .head_max = 64 * KiB,
                                    .ops = &ops,
                                    .ctx = c};
    struct s3_http *h = c->h;

    if ((!x->avoids_proxy && set_proxy(&o, em) < 0) ||
        (to->is_tls && h->tls == nullptr &&
         tls_new(&(struct tls_options){.ca = find_cas(h->s), .lg = &silent},
                 &h->tls, em) < 0)) {
        return ERR_REFUSED;
    }
    (void)tls_refresh(h->tls);
    o.filter = tls_filter(h->tls);
    http_client_close(c->client);
    c->client = http_client_new(h->net, &o);
    c->to = *to;
    return 0;
}

static int prepare_loop(struct s3_http *h, struct errmsg *em)
{
    if (h->net == nullptr) {
        int rc = uv_loop_init(&h->loop);

        if (rc < 0) {
            return errmsg_set(em, rc, "set up the event loop");
        }
        h->net = http_net_new(&h->loop, &silent);
        (void)uv_timer_init(&h->loop, &h->poll);
        (void)uv_timer_start(&h->poll, on_poll, POLL_MS, POLL_MS);
        (void)uv_prepare_init(&h->loop, &h->flush);
        (void)uv_prepare_start(&h->flush, on_flush);
    }
    /* Notice if the server has closed connections in the meantime. */
    (void)uv_run(&h->loop, UV_RUN_NOWAIT);
    return 0;
}

/* Begin an exchange. After await_exchanges, its result is in c->rc. */
static void begin_exchange(struct channel *c, struct s3_exchange *x,
                           struct errmsg *em)
{
    bool can_reuse = c->client != nullptr && addr_equal(&c->to, &x->to) &&
                     !x->needs_new_connection;

    c->rc = can_reuse ? 0 : open_client(c, x, em);
    if (c->rc < 0) {
        return;
    }
    c->x = x;
    c->em = em;
    c->progress_ms = uv_now(&c->h->loop);
    c->progress_len = 0;
    c->h->n_running++;
    http_client_request(
        c->client,
        &(struct http_request){x->method, x->target, x->fields, x->body,
                               .has_body = x->method[0] == 'P', /* PUT, POST */
                               .read_timeout_ms = SILENCE_MS});
}

static void await_exchanges(struct s3_http *h)
{
    if (h->n_running > 0) {
        (void)uv_run(&h->loop, UV_RUN_DEFAULT); /* until the last on_s3_end */
    }
    /* A DNS lookup cannot be cancelled, so we wait for it here. A process can
     * exit without waiting for this worker thread, but it would hang if
     * s3_http_close had to wait. */
    (void)uv_run(&h->loop, UV_RUN_NOWAIT);
    while (http_net_only_resolves(h->net)) {
        (void)uv_run(&h->loop, UV_RUN_ONCE);
    }
}

static int exchange(void *ctx, struct s3_exchange *x, struct errmsg *em)
{
    struct s3_http *h = ctx;
    int rc = prepare_loop(h, em);

    if (rc < 0) {
        return rc;
    }
    begin_exchange(&h->channels[0], x, em);
    await_exchanges(h);
    return h->channels[0].rc;
}

static void exchange_all(void *ctx, struct s3_exchange *all, size_t n)
{
    struct s3_http *h = ctx;

    if (prepare_loop(h, nullptr) < 0) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        begin_exchange(&h->channels[i], &all[i], nullptr);
    }
    await_exchanges(h);
}

static const char *get_variable(void *, const char *name)
{
    return getenv(name);
}

static int64_t get_time(void *)
{
    return time(nullptr);
}

static void pause_for(void *ctx, unsigned ms)
{
    struct s3_http *h = ctx;

    for (unsigned i = 0;
         i < ms && objstore_check(&h->s->objstore, nullptr) == 0;
         i += POLL_MS) {
        uv_sleep(POLL_MS);
    }
}

struct s3_system s3_http_open(struct s3 *s)
{
    struct s3_http *h = xcalloc(1, sizeof(*h));

    h->s = s;
    for (size_t i = 0; i < S3_PARALLEL_MAX; i++) {
        h->channels[i].h = h;
    }
    return (struct s3_system){
        h,         get_variable,         get_time,
        pause_for, .exchange = exchange, .exchange_all = exchange_all};
}

void s3_http_close(const struct s3_system *system)
{
    AUTO_FREE struct s3_http *h =
        system->exchange == exchange ? system->ctx : nullptr;

    if (h != nullptr && h->net != nullptr) {
        for (size_t i = 0; i < S3_PARALLEL_MAX; i++) {
            http_client_close(h->channels[i].client);
        }
        uv_close((uv_handle_t *)&h->poll, nullptr);
        uv_close((uv_handle_t *)&h->flush, nullptr);
        (void)uv_run(&h->loop, UV_RUN_DEFAULT);
        http_net_free(h->net);
        (void)uv_run(&h->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&h->loop);
        tls_destroy(h->tls);
    }
}
