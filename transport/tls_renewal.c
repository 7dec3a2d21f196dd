/* Decides which connections use old certificates, and which stream to replace
 * next. See tls_renewal.h. */

#include "transport/tls_renewal.h"

#include "src/base/text.h"
#include "src/net/tls_filter.h"
#include "transport/peer.h"
#include "transport/transport_internal.h"

void renewal_note_request(struct peer *p, const struct http_head *h)
{
    uint64_t n = 0;

    if (text_get_u64(http_head_field(h, FIELD_RELOADS), UINT64_MAX, &n) &&
        n != p->n_reloads) {
        p->generation++;
    }
    p->n_reloads = n;
}

static void note_own_reload(struct transport *t)
{
    if (t->n_reloads == t->filter->n_reloads) {
        return;
    }
    t->n_reloads = t->filter->n_reloads;
    list_for_each (it, &t->peers) {
        container_of(it, struct peer, link)->generation++;
    }
}

/* Search the streams of all peers, and return the first for which `condition`
 * is true, or NULL. */
static struct stream_reader *
find_reader(const struct transport *t,
            bool (*condition)(const struct stream_reader *r))
{
    list_for_each (it, &t->peers) {
        struct peer *p = container_of(it, struct peer, link);

        for (int kind = 0; kind < STREAM_KINDS; kind++) {
            if (condition(&p->readers[kind])) {
                return &p->readers[kind];
            }
        }
    }
    return nullptr;
}

void renewal_tick(struct transport *t)
{
    if (t->filter == nullptr) {
        return;
    }
    note_own_reload(t);

    struct stream_reader *next = find_reader(t, stream_reader_needs_renewal);
    if (next != nullptr &&
        find_reader(t, stream_reader_is_renewing) == nullptr) {
        stream_reader_renew(next);
    }
}
