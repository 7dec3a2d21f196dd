/* Counts the memory used by request bodies, and reserves memory for long ones
 * (see upload_limit.h). */

#include "src/net/upload_limit.h"

#include "src/base/bounds.h"

void uploads_init(struct uploads *u, size_t max)
{
    *u = (struct uploads){.max = max};
    wait_queue_init(&u->waiting);
}

void upload_init(struct upload *up, void (*on_promise)(struct upload *up))
{
    *up = (struct upload){.on_promise = on_promise};
    waiter_init(&up->waiter, nullptr);
}

/* Reserve memory for as many waiting bodies as we can, oldest first. A body
 * that is too large for the limit gets its reservation once there are no
 * others. */
static void promise_next(struct uploads *u)
{
    struct waiter *first;

    while ((first = wait_first(&u->waiting)) != nullptr) {
        struct upload *up = container_of(first, struct upload, waiter);

        if (u->promised > 0 && u->promised + up->len > u->max / 2) {
            return;
        }
        wait_leave(&up->waiter);
        u->early -= up->bytes;
        u->promised += up->len;
        up->bytes = up->len;
        up->is_promised = true;
        up->on_promise(up);
    }
}

bool uploads_take(struct uploads *u, struct upload *up, size_t received,
                  size_t len)
{
    if (u->max == 0) {
        return true;
    }
    if (up->is_promised) {
        return received <= up->bytes;
    }
    ASSERT(received >= up->bytes);
    ASSERT(u->early <= u->max / 2);
    if (received - up->bytes <= u->max / 2 - u->early) {
        u->early += received - up->bytes;
        up->bytes = received;
    } else if (received > UPLOAD_SMALL_MAX) {
        return false;
    }
    if (len > UPLOAD_EARLY_MAX && !upload_is_waiting(up)) {
        up->len = len;
        wait_join(&u->waiting, &up->waiter);
        promise_next(u);
    }
    return true;
}

void uploads_give_back(struct uploads *u, struct upload *up)
{
    size_t *count = up->is_promised ? &u->promised : &u->early;

    ASSERT(*count >= up->bytes);
    *count -= up->bytes;
    up->bytes = 0;
    up->is_promised = false;
    wait_leave(&up->waiter);
    promise_next(u);
}

bool upload_is_waiting(const struct upload *up)
{
    return waiter_is_queued(&up->waiter);
}

size_t uploads_pace(const struct uploads *u, const struct upload *up)
{
    return up->is_promised && !wait_is_empty(&u->waiting) ? UPLOAD_PACE_BYTES
                                                          : HTTP_PROGRESS_BYTES;
}
