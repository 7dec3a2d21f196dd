/* Caches one watch response (see shared_events.h). We can only reuse it until
 * the store moves to a new revision. */

#include "src/modules/etcdapi/shared_events.h"

void shared_events_init(struct shared_events *e)
{
    *e = (struct shared_events){.n = 0};
}

void shared_events_release(struct shared_events *e)
{
    buf_release(&e->range);
    buf_release(&e->response);
}

static bool is_same_range(const struct shared_events *e,
                          const struct watcher *w)
{
    return e->from_len == w->from.len && e->range.len == w->keys.len &&
           memcmp(e->range.data, w->keys.data, w->keys.len) == 0;
}

bool shared_events_fit(const struct shared_events *e, const struct watcher *w,
                       unsigned options)
{
    return e->n > 0 && e->next == w->next && e->options == options &&
           e->revision == kvstore_revision(w->hub->store) &&
           is_same_range(e, w);
}

void shared_events_keep(struct shared_events *e, const struct watcher *w,
                        uint64_t next, unsigned options, struct bytes response,
                        size_t n)
{
    if (response.len + w->keys.len > SHARED_EVENTS_MAX) {
        return;
    }
    buf_reset(&e->range);
    buf_reset(&e->response);
    buf_append(&e->range, w->keys.data, w->keys.len);
    buf_append(&e->response, response.data, response.len);
    e->len = response.len;
    e->from_len = w->from.len;
    e->next = next;
    e->revision = kvstore_revision(w->hub->store);
    e->options = options;
    e->n = n;
}
