/* Questions at the terminal. See confirm.h. */

#include "src/cli/confirm.h"

#include <uv.h>

bool confirm(const char *question)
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
