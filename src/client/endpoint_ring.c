/* See endpoint_ring.h. No URL is in the ring twice, so the current one tells us
 * where we are. */

#include "src/client/endpoint_ring.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/base/text.h"

/* Return the position of `url`, or ring->n if it has none. */
static size_t find(const struct endpoint_ring *ring, struct bytes url)
{
    size_t i = 0;

    while (i < ring->n && !text_is(url, ring->urls[i])) {
        i++;
    }
    return i;
}

static void add(struct endpoint_ring *ring, struct bytes url)
{
    if (find(ring, url) == ring->n) {
        ring->urls =
            xrealloc_array(ring->urls, ring->n + 1, sizeof(*ring->urls));
        ring->urls[ring->n++] =
            xasprintf("%.*s", (int)url.len, (const char *)url.data);
    }
}

static void keep_first(struct endpoint_ring *ring, size_t n)
{
    while (ring->n > n) {
        xfree(ring->urls[--ring->n]);
    }
}

/* Call this when the ring has only the user's URLs. The same URLs always get
 * the same order. */
static void shuffle_given(struct endpoint_ring *ring)
{
    struct rng rng;

    ring->n_given = ring->n;
    rng_seed(&rng, ring->seed);
    for (size_t i = 1; ring->seed != 0 && i < ring->n; i++) {
        size_t other = (size_t)rng_below(&rng, i + 1);
        char *url = ring->urls[i];

        ring->urls[i] = ring->urls[other];
        ring->urls[other] = url;
    }
}

void endpoint_ring_init(struct endpoint_ring *ring, char *const *given,
                        size_t n_given, uint64_t seed)
{
    *ring = (struct endpoint_ring){.seed = seed};
    for (size_t i = 0; i < n_given; i++) {
        add(ring, text_bytes(given[i]));
    }
    ASSERT(ring->n > 0);
    shuffle_given(ring);
    ring->current = xstrdup(ring->urls[0]);
}

void endpoint_ring_release(struct endpoint_ring *ring)
{
    keep_first(ring, 0);
    xfree(ring->urls);
    xfree(ring->current);
}

bool endpoint_ring_has_given(const struct endpoint_ring *ring,
                             struct bytes list)
{
    size_t n = 0;

    for (; list.len > 0; n++) {
        if (find(ring, text_cut(&list, ',')) >= ring->n_given) {
            return false;
        }
    }
    return n == ring->n_given;
}

void endpoint_ring_set_given(struct endpoint_ring *ring, struct bytes list)
{
    AUTO(endpoint_ring_release) struct endpoint_ring old = *ring;

    ASSERT(list.len > 0);
    *ring = (struct endpoint_ring){.current = xstrdup(old.current),
                                   .seed = old.seed};
    while (list.len > 0) {
        add(ring, text_cut(&list, ','));
    }
    shuffle_given(ring);
    for (size_t i = old.n_given; i < old.n; i++) {
        add(ring, text_bytes(old.urls[i]));
    }
}

static void add_member(struct endpoint_ring *ring, const Etcd__Member *m)
{
    for (size_t i = 0; i < m->n_clienturls; i++) {
        if (strncmp(m->clienturls[i], ring->urls[0], strlen("https")) == 0) {
            add(ring, text_bytes(m->clienturls[i]));
            return;
        }
    }
}

void endpoint_ring_set_members(struct endpoint_ring *ring,
                               const Etcd__MemberListResponse *list)
{
    keep_first(ring, ring->n_given);
    for (size_t i = 0; i < list->n_members; i++) {
        add_member(ring, list->members[i]);
    }
}

bool endpoint_ring_is_at_given(const struct endpoint_ring *ring)
{
    return find(ring, text_bytes(ring->current)) < ring->n_given;
}

const char *endpoint_ring_next(const struct endpoint_ring *ring)
{
    size_t next = find(ring, text_bytes(ring->current)) + 1;

    return ring->urls[next < ring->n ? next : 0];
}

void endpoint_ring_move_to(struct endpoint_ring *ring, const char *url)
{
    char *copy = xstrdup(url);

    xfree(ring->current);
    ring->current = copy;
}
