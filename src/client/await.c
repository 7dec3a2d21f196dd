/* Paces the loops in which commands wait for the cluster (see await.h). */

#include "src/client/await.h"

#include <uv.h>

#include "src/client/error_text.h"
#include "src/os/platform.h"

/* Most waits end within moments, for example when a node has been restarted. So
 * we begin with short pauses, and let them grow by half. */
#define PAUSE_MS_MIN 20
#define PAUSE_MS_MAX 300

static void show_reason(struct await *w, const struct errmsg *why,
                        uint64_t now_ms)
{
    if (strcmp(why->text, w->reason.text) != 0) {
        w->reason = *why;
        w->reason_ms = now_ms;
        w->is_printed = false;
    }
    if (!w->is_printed && now_ms - w->reason_ms >= w->quiet_ms) {
        w->is_printed = true;
        error_text_print(w->long_text, w->title, why->text);
    }
}

bool await_again(struct await *w, int rc, const struct errmsg *why)
{
    uint64_t now_ms = platform_uptime_ms();
    unsigned max_ms = w->pause_max_ms > 0 ? w->pause_max_ms : PAUSE_MS_MAX;

    if (rc == ERR_PENDING || w->n_pauses == 0) {
        w->pending_ms = now_ms;
    }
    if (rc >= 0 || (w->until_ms > 0 && now_ms >= w->until_ms) ||
        (w->patience_ms > 0 && now_ms - w->pending_ms >= w->patience_ms)) {
        return false;
    }
    if (w->title != nullptr) {
        show_reason(w, why, now_ms);
    }
    w->pause_ms = w->n_pauses++ == 0
                      ? PAUSE_MS_MIN
                      : (unsigned)min_u64(w->pause_ms * 3 / 2, max_ms);
    uv_sleep(w->pause_ms);
    return true;
}
