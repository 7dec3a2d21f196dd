/* Hides the checksums in a message (see redact.h). Messages quote file
 * names in many ways, so we search for the pattern of a name itself. */

#include "src/archive/redact.h"

#include "src/base/common.h"

/* Skip a decimal number and the dash after it. Returns NULL if `at` is NULL, or
 * does not point to such a number. */
static char *skip_number(char *at)
{
    size_t len = at == nullptr ? 0 : strspn(at, "0123456789");

    return len > 0 && at[len] == '-' ? at + len + 1 : nullptr;
}

/* `at` points to "REVISION-SUM" in a file name. Replace the SUM with "*".
 * Returns the start of the next field in the name, or NULL if there is none. */
static char *hide_point(char *at)
{
    char *sum = skip_number(at);
    size_t len = sum == nullptr ? 0 : strspn(sum, "0123456789abcdef");

    if (len == 0) {
        return nullptr;
    }
    sum[0] = '*';
    memmove(sum + 1, sum + len, strlen(sum + len) + 1);
    return sum[1] == '-' ? sum + 2 : nullptr;
}

/* Hide the checksums in every file name that begins with `start`. Such a name
 * continues with a number, and then with `n_points` pairs of REVISION-SUM. */
static void hide_in_names(char *text, const char *start, unsigned n_points)
{
    for (char *name = text; (name = strstr(name, start)) != nullptr; name++) {
        char *field = skip_number(name + strlen(start));

        for (unsigned i = 0; i < n_points; i++) {
            field = hide_point(field);
        }
    }
}

void archive_hide_sums(char *text)
{
    hide_in_names(text, "changes-", 2);
    hide_in_names(text, "base-", 1);
}
