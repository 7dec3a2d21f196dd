/* Reads a member's abilities from its hello header (see capabilities.h). */

#include "proto/capabilities.h"

#include "proto/peer_hello.h"

uint64_t hello_release(const struct hello *h)
{
    return h->takes == 0 ? 1 : h->release;
}

struct abilities hello_abilities(const struct hello *h)
{
    return (struct abilities){
        .release = hello_release(h),
        .max_data = h->max_data,
        .room = h->room,
        .disk = h->disk,
    };
}
