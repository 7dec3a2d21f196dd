/* See terminal.h. Warnings and questions go to stderr, so that stdout has only
 * the results of a command. */

#include "src/cli/terminal.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "src/cli/common/progress_line.h"

static void print_line(void *, enum log_level level, const char *line)
{
    progress_line_clear();
    (void)fprintf(stderr, "%s: %s\n", log_level_name(level), line);
}

const struct logger command_logger = {.level = LOG_WARN, .sink = print_line};

bool terminal_confirm(const char *question)
{
    bool is_typed = uv_guess_handle(0) == UV_TTY;
    FILE *f = is_typed ? stdin : fopen("/dev/tty", "re");
    int answer;

    progress_line_clear();
    (void)fflush(stdout);
    (void)fprintf(stderr, "%s? [y/N] ", question);
    answer = f == nullptr ? EOF : fgetc(f);
    if (f != nullptr && !is_typed) {
        (void)fclose(f);
    }
    return answer == 'y' || answer == 'Y';
}

bool terminal_has_color(void)
{
    const char *no_color = getenv("NO_COLOR");
    const char *term = getenv("TERM");

    return uv_guess_handle(1) == UV_TTY &&
           (no_color == nullptr || *no_color == '\0') &&
           (term == nullptr || strcmp(term, "dumb") != 0);
}

int terminal_allow_closed_pipe(int rc)
{
    /* EPIPE can also come from a connection to a member, so we check that
     * stdout itself has failed. */
    return rc == -EPIPE && ferror(stdout) ? 0 : rc;
}
