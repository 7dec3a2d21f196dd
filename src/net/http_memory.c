/* Manages the memory of connections. We pool buffers for reuse, and limit the
 * size of the kernel's receive buffers. If clients exceed their memory limit in
 * spite of all other measures (see src/base/memory_account.h), we close
 * connections. */

#include "src/base/size_text.h"
#include "src/net/http_conn.h"

/* --- buffers for reuse --- */

void http_net_trim(struct http_net *net)
{
    while (net->n_pool > 0) {
        buf_release(&net->pool[--net->n_pool]);
    }
    net->pool_bytes = 0;
}

void http_net_take_buf(struct http_net *net, struct buf *b)
{
    size_t limit = buf_limit(b);

    ASSERT(b->data == nullptr);
    /* When memory is short, do not hand out a large buffer, since the caller
     * may only need a few bytes. */
    if (net->n_pool > 0 &&
        (net->pool[net->n_pool - 1].cap <= ACCOUNT_PIECE_MIN ||
         net->pool[net->n_pool - 1].cap <= account_free(&net->account) / 16)) {
        *b = net->pool[--net->n_pool];
        net->pool_bytes -= b->cap;
        b->limit = limit;
        b->has_limit = limit != BUF_UNLIMITED;
    }
}

void http_net_give_buf(struct http_net *net, struct buf *b)
{
    size_t limit = buf_limit(b);

    buf_reset(b);
    if (b->data == nullptr || b->cap > HTTP_POOL_BUF_MAX ||
        net->n_pool == HTTP_POOL_BUFS ||
        net->pool_bytes + b->cap >
            min_size(HTTP_POOL_BYTES_MAX, net->account.limit / 16)) {
        buf_release(b);
        return;
    }
    net->pool_bytes += b->cap;
    net->pool[net->n_pool++] = *b;
    buf_init(b, limit);
}

/* --- buffers in the kernel --- */

/* Receive buffers are usually empty, so we only charge clients for them while a
 * connection is paused. But the other buffers could all fill up at once, so
 * they need a limit too. We allow half of the account's free memory, plus an
 * eighth of its limit. That extra eighth fits into the reserve that the server
 * keeps outside the account. */
void http_net_limit_sockets(struct http_net *net, size_t peer_bytes)
{
    const struct account *a = &net->account;
    uint64_t now = uv_now(net->loop);

    rcvbuf_pool_limit(&net->client_rcvbufs, a->limit / 8 + account_free(a) / 2,
                      now);
    rcvbuf_pool_limit(&net->peer_rcvbufs, peer_bytes, now);
}

/* --- ending connections for lack of memory --- */

struct account *http_net_account(struct http_net *net)
{
    return &net->account;
}

size_t http_conn_held(const struct http_conn *c)
{
    return c->payer == nullptr ? 0 : c->payer->base + payer_weight(c->payer);
}

/* After this many reads and writes, we consider a connection to be in real use,
 * and not just leaked by its client. */
#define OFTEN 16

static bool is_often_active(const struct http_conn *c)
{
    return c->n_active >= OFTEN;
}

/* Each HTTP/2 request has its own http_conn, but we skip those, because their
 * memory is charged to the session. */
static bool is_payer(const struct http_conn *c)
{
    return c->payer != nullptr && c->carrier == nullptr;
}

struct census {
    size_t closed_bytes; /* memory that closed connections are about to free */
    size_t n_open;
    size_t n_busy;
    struct http_conn *largest; /* NULL if all open connections are small */
};

static struct census take_census(struct http_net *net)
{
    struct census all = {};
    size_t most = ACCOUNT_SMALL;

    list_for_each (it, &net->conns) {
        struct http_conn *c = container_of(it, struct http_conn, node);

        if (!is_payer(c)) {
            continue;
        }
        if (c->state == HTTP_CONN_CLOSING) {
            all.closed_bytes += http_conn_held(c);
            continue;
        }
        size_t weight = payer_weight(c->payer);

        all.n_open++;
        all.n_busy += is_often_active(c);
        if (weight > most) {
            most = weight;
            all.largest = c;
        }
    }
    return all;
}

/* No connection is large, so there must be too many small ones. Pick a typical
 * one to close. We split them into busy and quiet connections, and take the one
 * of median age from the larger group. This spares old clients that were here
 * before the flood, even quiet ones, and also clients that have only just
 * connected. */
static struct http_conn *middle_of_crowd(struct http_net *net,
                                         const struct census *all)
{
    size_t n_others = all->n_open - all->n_busy;
    bool is_crowd_busy = all->n_busy > n_others;
    size_t n_older = max_size(all->n_busy, n_others) / 2;

    list_for_each (it, &net->conns) {
        struct http_conn *c = container_of(it, struct http_conn, node);
        bool is_in_crowd = is_payer(c) && c->state != HTTP_CONN_CLOSING &&
                           is_often_active(c) == is_crowd_busy;

        if (is_in_crowd && n_older == 0) {
            return c;
        }
        n_older -= is_in_crowd;
    }
    return nullptr;
}

/* Choose the next connection to close. Returns NULL if we will be within the
 * memory limit once the connections that are already closing have been
 * freed. */
static struct http_conn *next_to_end(struct http_net *net)
{
    struct census all = take_census(net);

    if (net->account.used <= net->account.limit + all.closed_bytes) {
        return nullptr;
    }
    return all.largest != nullptr ? all.largest : middle_of_crowd(net, &all);
}

void http_net_balance(struct http_net *net)
{
    struct http_conn *c;

    while ((c = next_to_end(net)) != nullptr) {
        http_net_warn(net, &net->ended_limit,
                      "client %s: closing the connection, which holds %s, "
                      "because all clients together may hold %s of memory. The "
                      "client should read its responses, and close what it no "
                      "longer needs",
                      http_conn_peer(c), size_text_of(http_conn_held(c)).text,
                      size_text_of(net->account.limit).text);
        net->account.n_ended++;
        if (c->state == HTTP_CONN_OPEN && c->ops->on_no_memory != nullptr) {
            c->ops->on_no_memory(c);
        }
        if (c->writing) { /* a reset frees the kernel's send buffer */
            http_conn_set_reset(c, true);
        }
        http_conn_close(c);
        buf_release(&c->out);
        http_conn_count(c);
    }
}
