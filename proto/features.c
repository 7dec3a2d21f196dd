/* Looks up features, and reads a member's abilities from its hello header (see
 * features.h). */

#include "proto/features.h"

#include "proto/hello.h"

const struct feature_row *feature_row(enum feature f)
{
    static const struct feature_row rows[] = {
#define X(name, text, release, if_unknown) {text, release, if_unknown},
        FEATURES(X)
#undef X
    };

    ASSERT((size_t)f < ARRAY_LEN(rows));
    return &rows[f];
}

/* Releases up to 0.3 do not send their release number, so we infer it from
 * which values are present. */
uint64_t hello_release(const struct hello *h)
{
    if (h->release > 0) {
        return h->release;
    }
    if (h->named > 0) {
        return 3;
    }
    if (h->takes == 0) {
        return 1; /* release 0.1 sends no hello header */
    }
    /* A process whose node has not started yet, or has failed, sends an almost
     * empty hello (src/host/peers.c). We must not mistake it for release 0.2.
     * We can tell them apart because that hello has no cluster level. */
    return h->cluster.level > 0 ? 2 : 0;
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
