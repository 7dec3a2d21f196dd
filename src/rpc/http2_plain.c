/* Serves HTTP/2 requests that are not gRPC calls. We call such a request a
 * page.
 *
 * We give each request a virtual HTTP/1.1 connection that has no socket
 * (http_conn_carry). We translate the request to HTTP/1.1, and the response
 * back to HTTP/2. This way both protocols share the same rules, limits and
 * error texts in src/net, and the same listener callbacks.
 *
 *   HEADERS  -->  PUT /a HTTP/1.1, Host, Transfer-Encoding: chunked
 *   DATA     -->  a chunk
 *   the end  -->  the last chunk
 *
 * If the client resets the stream, we close the virtual connection. If that
 * connection closes before its response is complete, we reset the stream. */

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/rpc/http2_internal.h"

struct page {
    struct http2_stream st;
    struct http_conn *c; /* the HTTP/1.1 side; NULL once closed */
    /* These flags track how far we are with the response. */
    bool has_head;
    bool is_chunked;
    bool has_ended;
};

static struct page *page_of_stream(struct http2_stream *st)
{
    return container_of(st, struct page, st);
}

/* --- translating responses from HTTP/1.1 to HTTP/2 ---
 *
 * http_exchange.c writes a response in one piece, or as whole chunks. */

static struct bytes page_next_line(struct bytes *text)
{
    const uint8_t *end = text_find(*text, '\r');

    ASSERT(end != nullptr);
    struct bytes line = {text->data, (size_t)(end - text->data)};
    *text = (struct bytes){end + 2, text->len - line.len - 2};
    return line;
}

/* Take the HTTP/1.1 status line and headers off the front of `out`, and send
 * them as HTTP/2 headers. */
static void page_put_head(struct page *p, struct bytes *out)
{
    nghttp2_nv fields[HTTP_FIELDS_MAX];
    struct bytes line = page_next_line(out); /* HTTP/1.1 200 OK */
    bool is_answer = line.data[9] != '1';
    size_t n = 0;

    fields[n++] =
        http2_nv(text_bytes(":status"), (struct bytes){line.data + 9, 3});
    while ((line = page_next_line(out)).len > 0) {
        const uint8_t *colon = text_find(line, ':');

        ASSERT(colon != nullptr && n < ARRAY_LEN(fields));
        struct bytes name = {line.data, (size_t)(colon - line.data)};
        if (text_alike(name, "transfer-encoding")) {
            p->is_chunked = true;
        } else if (!text_alike(name, "connection")) {
            fields[n++] = http2_nv(
                name, (struct bytes){colon + 2, line.len - name.len - 2});
        }
    }
    p->has_head = is_answer;
    if (is_answer) {
        http2_stream_respond(&p->st, fields, n, p->is_chunked || out->len > 0);
    } else {
        http2_stream_send_interim(&p->st, fields, n);
    }
}

static void page_on_output(void *ctx, struct bytes out)
{
    struct page *p = ctx;

    while (!p->has_head) {
        if (out.len == 0) {
            return;
        }
        page_put_head(p, &out);
    }
    if (!p->is_chunked) {
        http2_stream_write(&p->st, out);
        p->has_ended = true;
    }
    while (p->is_chunked && out.len > 0) {
        const char *digits = (const char *)page_next_line(&out).data;
        size_t len = strtoul(digits, nullptr, 16);

        http2_stream_write(&p->st, (struct bytes){out.data, len});
        out = (struct bytes){out.data + len + 2, out.len - len - 2};
        p->has_ended = len == 0;
    }
    if (p->has_ended) {
        http2_stream_end(&p->st);
    }
}

/* Return how much output is queued for this request. If the whole session has
 * too much output, we report a large number instead, so that the response
 * pauses. */
static size_t page_queued(void *ctx)
{
    struct page *p = ctx;

    if (!http2_stream_has_room(&p->st, SIZE_MAX)) {
        return HTTP_WRITE_QUEUE_MAX - 1;
    }
    return http2_stream_has_room(&p->st, 0) ? 0 : http2_stream_queued(&p->st);
}

static void page_hold(void *ctx, bool is_held)
{
    struct page *p = ctx;

    http2_stream_hold(&p->st, is_held);
}

static void page_on_gone(void *ctx)
{
    struct page *p = ctx;

    p->c = nullptr;
    if (!p->has_ended) {
        http2_stream_reset(&p->st, NGHTTP2_INTERNAL_ERROR);
    }
}

static const struct http_carrier_ops page_carrier_ops = {
    .on_output = page_on_output,
    .queued = page_queued,
    .hold = page_hold,
    .on_gone = page_on_gone,
};

/* --- translating requests from HTTP/2 to HTTP/1.1 --- */

static void page_take(struct page *p, struct bytes in)
{
    if (p->c != nullptr && p->c->state == HTTP_CONN_OPEN) {
        http_conn_take(p->c, in);
    }
}

/* Pass on request data as HTTP/1.1 chunks. We only send the final chunk if the
 * stream ends properly, so that we never store an incomplete value. */
static void page_on_data(struct http2_stream *st, struct bytes data, bool ends)
{
    struct page *p = page_of_stream(st);
    char size[24];

    if (data.len > 0) {
        (void)snprintf(size, sizeof(size), "%zx\r\n", data.len);
        page_take(p, text_bytes(size));
        page_take(p, data);
        page_take(p, text_bytes("\r\n"));
    }
    if (ends) {
        page_take(p, text_bytes("0\r\n\r\n"));
    }
}

static void page_on_room(struct http2_stream *st)
{
    struct page *p = page_of_stream(st);

    if (p->c != nullptr) {
        http_conn_dirty(p->c);
    }
}

static void page_on_close(struct http2_stream *st)
{
    AUTO_FREE struct page *p = page_of_stream(st);

    if (p->c != nullptr) {
        p->c->carrier_ctx = nullptr;
        http_conn_close(p->c);
    }
    http2_stream_release(st);
}

static const struct http2_stream_ops page_stream_ops = {
    .on_data = page_on_data,
    .on_room = page_on_room,
    .on_close = page_on_close,
};

static void page_append(struct buf *b, struct bytes text)
{
    buf_append(b, text.data, text.len);
}

/* Return whether to skip this header when we translate a request to HTTP/1.1.
 * These headers are replaced by the request line, Host and
 * Transfer-Encoding. */
static bool page_leaves_out(struct bytes name)
{
    return text_starts_with(name, ":") || text_alike(name, "host") ||
           text_alike(name, "content-length");
}

/* Write the request line and headers in HTTP/1.1 form. A CONNECT request has no
 * :path, so we use :authority as its target. */
static void page_write_head(const struct http2_head *h, struct buf *out)
{
    struct bytes authority = http2_field(h, ":authority");
    struct bytes path = http2_field(h, ":path");

    page_append(out, http2_field(h, ":method"));
    buf_append_str(out, " ");
    page_append(out, path.data != nullptr ? path : authority);
    buf_append_str(out, " HTTP/1.1\r\nHost: ");
    page_append(out,
                authority.data != nullptr ? authority : http2_field(h, "host"));
    buf_append_str(out, "\r\nConnection: close\r\n"
                        "Transfer-Encoding: chunked\r\n");
    for (size_t i = 0; i < h->n; i++) {
        struct http_field f = http2_field_at(h, i);

        if (!page_leaves_out(f.name)) {
            page_append(out, f.name);
            buf_append_str(out, ": ");
            page_append(out, f.value);
            buf_append_str(out, "\r\n");
        }
    }
    buf_append_str(out, "\r\n");
}

/* Send an error response directly, without translating the request to
 * HTTP/1.1. */
static void page_refuse(struct page *p, const char *status, const char *text)
{
    struct bytes method = http2_field(&p->st.s->head, ":method");
    AUTO_BUF b = {};

    buf_printf(&b,
               "HTTP/1.1 %s\r\n"
               "Content-Type: text/plain; charset=utf-8\r\n"
               "Content-Length: %zu\r\n\r\n%s",
               status, strlen(text), text_alike(method, "head") ? "" : text);
    page_on_output(p, buf_bytes(&b));
}

void page_begin(struct http2_session *s, int32_t id)
{
    const struct rpc_services *services = &s->h->services;
    struct bytes type = http2_field(&s->head, "content-type");
    struct page *p = xcalloc(1, sizeof(*p));
    struct buf head = {};

    http2_stream_init(&p->st, s, id, &page_stream_ops);
    http2_stream_count(&p->st, sizeof(*p));
    if (!payer_admits(s->c->payer, PAYER_PASSING, 0)) {
        page_refuse(p, "429 Too Many Requests", ACCOUNT_REFUSAL "\n");
        return;
    }
    if (s->head.is_too_large) {
        page_refuse(p, "431 Request Header Fields Too Large",
                    "the header block is too large\n");
        return;
    }
    if (text_starts_with(type, "application/grpc")) {
        page_refuse(p, "415 Unsupported Media Type",
                    "this kind of gRPC is not supported\n");
        return;
    }
    if (services->elsewhere != nullptr && !services->is_waiting) {
        AUTO_FREE char *text =
            xasprintf("%s\n", services->elsewhere(services->ctx));

        page_refuse(p, "404 Not Found", text);
        return;
    }
    p->c = http_conn_carry(s->c, p->st.announced, &page_carrier_ops, p);
    http_net_take_buf(s->c->net, &head);
    page_write_head(&s->head, &head);
    page_take(p, buf_bytes(&head));
    http_net_give_buf(s->c->net, &head);
}
