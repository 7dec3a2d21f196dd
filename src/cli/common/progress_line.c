/* See progress_line.h. We wait FIRST_MS before we draw the line, so that a
 * short command shows nothing. After that, we redraw it at most every EVERY_MS.
 *
 * We leave the cursor at the start of the line. If the process dies, its last
 * message or the shell's prompt then overwrites the line. */

#include "src/cli/common/progress_line.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#define FIRST_MS 500
#define EVERY_MS 100
#define NEVER    UINT64_MAX

#define ERASE_REST "\033[K"

static uint64_t
    next_ms; /* time of the next update; 0 before the first report */
static bool is_drawn;

static bool can_draw(void)
{
    const char *term = getenv("TERM");

    return isatty(STDERR_FILENO) &&
           (term == nullptr || strcmp(term, "dumb") != 0);
}

/* A job in the background would draw over what the user is typing. */
static bool is_in_background(void)
{
    pid_t foreground = tcgetpgrp(STDERR_FILENO);

    return foreground > 0 && foreground != getpgrp();
}

static bool is_due(void)
{
    if (next_ms == NEVER) {
        return false;
    }
    uint64_t now_ms = uv_hrtime() / 1000000;

    if (next_ms == 0) {
        next_ms = can_draw() ? now_ms + FIRST_MS : NEVER;
    }
    if (now_ms < next_ms) {
        return false;
    }
    next_ms = now_ms + EVERY_MS;
    return !is_in_background();
}

static void show(const char *what, uint64_t done, uint64_t total,
                 const char *unit)
{
    char of_total[32] = "";

    if (!is_due()) {
        return;
    }
    if (total > 0) {
        (void)snprintf(of_total, sizeof(of_total), " of %" PRIu64, total);
    }
    (void)fprintf(stderr, "%s: %" PRIu64 "%s %s" ERASE_REST "\r", what, done,
                  of_total, unit);
    is_drawn = true;
}

const struct meter progress_line = {.show = show};

void progress_line_clear(void)
{
    if (is_drawn) {
        (void)fputs(ERASE_REST, stderr);
        is_drawn = false;
    }
}

void progress_line_yield_to_output(void)
{
    struct stat out;

    if (fstat(STDOUT_FILENO, &out) < 0 || !S_ISREG(out.st_mode)) {
        progress_line_clear();
        next_ms = NEVER;
    }
}
