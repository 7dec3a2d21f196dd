/* Formats sizes (see size_text.h). We use binary units, to match the examples
 * for --max-data and other flags. */

#include "src/base/size_text.h"

#include <stdio.h>

struct size_text size_text_of(uint64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    double amount = (double)bytes / 1024;
    struct size_text out;
    size_t unit = 0;

    if (bytes < 1024) {
        (void)snprintf(out.text, sizeof(out.text), "%u %s", (unsigned)bytes,
                       bytes == 1 ? "byte" : "bytes");
        return out;
    }
    while (amount >= 1000 && unit + 1 < ARRAY_LEN(units)) {
        amount /= 1024;
        unit++;
    }
    (void)snprintf(out.text, sizeof(out.text), "%.1f %s", amount, units[unit]);
    return out;
}
