/* Questions and colours. See terminal.h. */

#include "src/cli/terminal.h"

#include <uv.h>

bool terminal_confirm(const char *question)
{
    FILE *f = uv_guess_handle(0) == UV_TTY ? stdin : fopen("/dev/tty", "re");
    int answer;

    (void)fflush(stdout);
    (void)fprintf(stderr, "%s? [y/N] ", question);
    answer = f == NULL ? EOF : fgetc(f);
    if (f != NULL && f != stdin) {
        (void)fclose(f);
    }
    return answer == 'y' || answer == 'Y';
}

bool terminal_has_color(void)
{
    const char *no_color = getenv("NO_COLOR");
    const char *term = getenv("TERM");

    return uv_guess_handle(1) == UV_TTY &&
           (no_color == NULL || *no_color == '\0') &&
           (term == NULL || strcmp(term, "dumb") != 0);
}
