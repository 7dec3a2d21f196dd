/* See progress_bar.h. We wait FIRST_MS before we draw the line, so that a short
 * operation shows nothing. After that, we redraw it at most every EVERY_MS. */

#include "src/backup/progress_bar.h"

#include <inttypes.h>

#include <uv.h>

#include "src/base/bounds.h"

#define FIRST_MS 500
#define EVERY_MS 100

#define CLEAR_LINE "\r\033[K"

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

void progress_bar_begin(struct progress_bar *p, const char *what)
{
    bool is_terminal = uv_guess_handle(2) == UV_TTY;

    *p = (struct progress_bar){
        .what = what,
        .next_ms = is_terminal ? now_ms() + FIRST_MS : UINT64_MAX,
    };
}

void progress_bar_count(struct progress_bar *p, uint64_t done, uint64_t total,
                        const char *unit)
{
    if (p->next_ms == UINT64_MAX || now_ms() < p->next_ms) {
        return;
    }
    p->next_ms = now_ms() + EVERY_MS;
    p->is_shown = true;
    if (total == 0) {
        (void)fprintf(stderr, CLEAR_LINE "%s: %" PRIu64 " %s", p->what, done,
                      unit);
    } else {
        (void)fprintf(stderr, CLEAR_LINE "%s: %" PRIu64 " of %" PRIu64 " %s",
                      p->what, done, total, unit);
    }
}

void progress_bar_show(struct progress_bar *p, uint64_t done, uint64_t total)
{
    progress_bar_count(p, done / MiB, total / MiB, "MiB");
}

void progress_bar_end(struct progress_bar *p)
{
    if (p->is_shown) {
        (void)fputs(CLEAR_LINE, stderr);
    }
    p->is_shown = false;
}
