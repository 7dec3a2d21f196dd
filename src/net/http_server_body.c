/* Reads request bodies for the HTTP server.
 *
 * If a body arrives in a single read, we pass it to the handler without copying
 * it. Otherwise we collect it in a buffer. A long body may have to wait until
 * other requests have freed enough memory (see upload_limit.h). We respond with
 * 413 if the body exceeds its limit, and with 503 if we do not even have memory
 * for its first bytes. */

#include "src/base/size_text.h"
#include "src/net/http_server.h"

/* --- memory of a body --- */

/* For an HTTP/2 request, we also charge for the server_conn itself, because the
 * payer's base charge only covers the session's connection. */
void server_body_count(struct server_conn *sc)
{
    payer_count(sc->c.payer, &sc->counted,
                sc->body.cap + (sc->c.carrier != nullptr ? sizeof(*sc) : 0));
}

void server_body_drop(struct server_conn *sc)
{
    sc->whole = (struct bytes){nullptr, 0};
    if (sc->body.data != nullptr || sc->counted > 0) {
        http_net_give_buf(sc->c.net, &sc->body);
        server_body_count(sc);
    }
}

/* --- accepting or refusing a body --- */

/* Return the length of the body that the client has announced, or -1. */
static int64_t body_len(const struct server_conn *sc)
{
    return sc->c.carrier != nullptr ? sc->carried_len
                                    : sc->parser.head.content_length;
}

static bool is_too_long(const struct server_conn *sc)
{
    const struct http_exchange *x = sc->current;

    return x->part_bytes == 0 && body_len(sc) > 0 &&
           (uint64_t)body_len(sc) > x->body_limit;
}

static void refuse_body(struct server_conn *sc)
{
    const struct http_exchange *x = sc->current;
    bool has_flag = x->limit_flag != nullptr;
    char text[100];

    (void)snprintf(text, sizeof(text),
                   "the body is too large: the limit is %s%s%s%s",
                   size_text_of(x->body_limit).text, has_flag ? " (" : "",
                   has_flag ? x->limit_flag : "", has_flag ? ")" : "");
    server_conn_refuse(sc, 413, text);
}

void server_body_check_length(struct server_conn *sc)
{
    if (is_too_long(sc)) {
        refuse_body(sc);
    }
}

void http_accept_parts(struct http_exchange *x, size_t limit, size_t part_bytes)
{
    ASSERT(part_bytes > 0 && part_bytes < limit);
    x->part_bytes = part_bytes;
    http_accept_body(x, limit);
}

void http_pause_body(struct http_exchange *x, bool pause)
{
    struct server_conn *sc = x->sc;

    if (sc->current != x) {
        return; /* the whole body was read */
    }
    sc->body_paused = pause;
    if (!pause) {
        http_conn_todo(&sc->c);
    }
}

void http_name_limit(struct http_exchange *x, const char *flag)
{
    x->limit_flag = flag;
}

void http_accept_body(struct http_exchange *x, size_t limit)
{
    struct server_conn *sc = x->sc;

    x->body_limit = limit;
    if (sc->c.state != HTTP_CONN_OPEN || sc->current != x || !x->expects) {
        return;
    }
    x->expects = false;
    /* Do not send 100 Continue if server_body_check_length is about to refuse
     * the body. */
    if (!is_too_long(sc)) {
        http_exchange_continue(x);
    }
}

/* --- receiving a body --- */

static void restart_deadline(struct server_conn *sc)
{
    sc->body_progress = 0;
    sc->body_deadline_ms = deadline_in(sc, sc->l->o.body_timeout_ms);
}

void server_body_begin(struct server_conn *sc)
{
    sc->body_paused = false;
    restart_deadline(sc);
    server_body_drop(sc);
}

/* Call on_part if at least x->part_bytes bytes of the body are buffered. */
static void pass_part(struct server_conn *sc)
{
    struct http_exchange *x = sc->current;

    if (x->part_bytes == 0 || sc->body.len < x->part_bytes) {
        return;
    }
    x->ops->on_part(x->ctx, x, buf_bytes(&sc->body));
    if (sc->current != x) {
        return; /* on_part has responded, and `x` may be freed */
    }
    if (sc->body.len > 0) {
        x->part_bytes = 0;
    }
}

/* We have received `n` more bytes of the body. Restart its timeout if the
 * client has made enough progress. There is no timeout while the body is
 * waiting for memory. */
static void count_progress(struct server_conn *sc, size_t n)
{
    const struct upload *up = &sc->current->upload;

    sc->body_progress += n;
    if (upload_is_waiting(up)) {
        sc->body_deadline_ms = HTTP_NEVER;
    } else if (sc->body_progress >= uploads_pace(&sc->l->uploads, up)) {
        restart_deadline(sc);
    }
}

void http_exchange_on_promise(struct upload *up)
{
    struct http_exchange *x = container_of(up, struct http_exchange, upload);
    struct server_conn *sc = x->sc;

    if (sc->current != x) {
        return; /* the whole body has arrived in the meantime */
    }
    restart_deadline(sc);
    server_conn_update_deadline(sc);
    if (sc->c.carrier_ctx != nullptr) {
        sc->c.carrier->hold(sc->c.carrier_ctx, false);
    } else if (sc->c.paused) {
        http_conn_todo(&sc->c);
    }
}

/* Reserve memory for `n` more bytes of the body. Returns false if there is
 * none. */
static bool take_piece(struct server_conn *sc, size_t n)
{
    struct upload *up = &sc->current->upload;
    size_t limit = sc->current->body_limit;
    int64_t len = body_len(sc);

    if (len < 0 || (uint64_t)len > limit) {
        len = (int64_t)limit;
    }
    if (!uploads_take(&sc->l->uploads, up, sc->body.len + n, (size_t)len)) {
        return false;
    }
    if (upload_is_waiting(up) && sc->c.carrier_ctx != nullptr) {
        sc->c.carrier->hold(sc->c.carrier_ctx, true);
    }
    count_progress(sc, n);
    return true;
}

void server_body_add(struct server_conn *sc, struct bytes piece)
{
    struct http_exchange *x = sc->current;

    ASSERT(x != nullptr);
    ASSERT(sc->body.len <= x->body_limit);
    size_t room = x->body_limit - sc->body.len;

    /* Refuse the body if it is over the limit, or if the rest of the current
     * chunk would take it over. */
    if (piece.len > room ||
        (x->part_bytes == 0 && sc->parser.left > room - piece.len)) {
        refuse_body(sc);
        return;
    }
    if (sc->parser.head.content_length == (int64_t)piece.len) {
        sc->whole = piece;
        return;
    }
    if (!take_piece(sc, piece.len)) {
        server_conn_refuse(sc, 503,
                           "too many uploads are in progress: try again later");
        return;
    }
    if (sc->body.data == nullptr) {
        http_net_take_buf(sc->c.net, &sc->body);
    }
    buf_append(&sc->body, piece.data, piece.len);
    server_body_count(sc);
    pass_part(sc);
}

uint8_t *http_keep_body(struct http_exchange *x)
{
    struct server_conn *sc = x->sc;
    size_t len;

    if (sc->whole.data != nullptr || sc->body.data == nullptr) {
        return nullptr;
    }
    http_release_body(x);
    return buf_detach(&sc->body, &len);
}

void server_body_end(struct server_conn *sc)
{
    struct http_exchange *x = sc->current;
    struct bytes body =
        sc->whole.data != nullptr ? sc->whole : buf_bytes(&sc->body);

    sc->current = nullptr;
    sc->body_deadline_ms = HTTP_NEVER;
    if (x == nullptr) {
        return; /* the response has already begun */
    }
    if (!x->keep_alive) {
        server_conn_take_no_more(sc);
    }
    x->ops->on_complete(x->ctx, x, body);
    server_body_drop(sc);
}
