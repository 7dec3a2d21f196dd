/* Parsing the time or revision that a command reads from an archive. See
 * archive_moment.h. */

#include "src/cli/archive_moment.h"

#include <time.h>

#include "src/base/text.h"
#include "src/os/time_text.h"

int archive_moment_parse(const char *flag, const char *text,
                         struct archive_moment *out, struct errmsg *em)
{
    *out = (struct archive_moment){0};
    return text == NULL ||
                   text_get_u64(text_bytes(text), INT64_MAX, &out->revision) ||
                   time_text_parse(text_bytes(text), (int64_t)time(NULL),
                                   &out->second)
               ? 0
               : errmsg_text(em, ERR_INVALID,
                             "%s: \"%s\" is no moment such as \"2026-12-21 "
                             "14:02\", 14:02:30, 10m or a revision",
                             flag, text);
}
