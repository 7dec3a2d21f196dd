/* The memory of connections: buffers that are kept for reuse, and the last
 * resort of the account of clients (src/base/account.h). */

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

    ASSERT(b->data == NULL);
    /* While memory is short, a few bytes must not occupy a large buffer. */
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
    if (b->data == NULL || b->cap > HTTP_POOL_BUF_MAX ||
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

/* --- ending connections for lack of memory --- */

struct account *http_net_account(struct http_net *net)
{
    return &net->account;
}

size_t http_conn_held(const struct http_conn *c)
{
    return c->payer == NULL ? 0 : c->payer->base + payer_weight(c->payer);
}

/* A connection that has been active this often is not a leaked one. */
#define OFTEN 16

/* Return whether to end `c` rather than `other`. The largest payer is ended
 * first. Among small ones, the largest is simply one that is in use. So there,
 * those that were hardly used come first, and then those that have been quiet
 * for longest. */
static bool ends_before(const struct http_conn *c,
                        const struct http_conn *other)
{
    size_t weight = payer_weight(c->payer);
    size_t others = payer_weight(other->payer);

    if (max_size(weight, others) > ACCOUNT_SMALL) {
        return weight > others;
    }
    if ((c->n_active < OFTEN) != (other->n_active < OFTEN)) {
        return c->n_active < OFTEN;
    }
    return c->active_ms < other->active_ms;
}

/* Return the next connection to end, or NULL if the account is in balance once
 * the closed connections are freed. */
static struct http_conn *next_to_end(struct http_net *net)
{
    struct http_conn *found = NULL;
    size_t closed = 0;

    list_for_each (it, &net->conns) {
        struct http_conn *c = container_of(it, struct http_conn, node);

        if (c->payer == NULL || c->carrier != NULL) {
            continue;
        }
        if (c->state == HTTP_CONN_CLOSING) {
            closed += http_conn_held(c);
        } else if (found == NULL || ends_before(c, found)) {
            found = c;
        }
    }
    return net->account.used > net->account.limit + closed ? found : NULL;
}

void http_net_balance(struct http_net *net)
{
    struct http_conn *c;

    while ((c = next_to_end(net)) != NULL) {
        http_net_warn(net, &net->ended_limit,
                      "client %s: closing the connection, which holds %zu "
                      "bytes, because all clients together may hold %zu bytes "
                      "of memory. The client should read its responses, and "
                      "close what it no longer needs",
                      http_conn_peer(c), http_conn_held(c), net->account.limit);
        net->account.n_ended++;
        if (c->state == HTTP_CONN_OPEN && c->ops->on_no_memory != NULL) {
            c->ops->on_no_memory(c);
        }
        if (c->writing) { /* the reset frees the output in the kernel */
            http_conn_set_reset(c, true);
        }
        http_conn_close(c);
        buf_release(&c->out);
        http_conn_count(c);
    }
}
