/* Parsing the time or revision that a command reads from an archive. See
 * archive_moment.h. */

#include "src/cli/archive_moment.h"

#include <time.h>

#include "src/base/text.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

struct archive_moment archive_moment_of(const char *text)
{
    struct archive_moment m = {0};

    if (text != NULL &&
        !text_get_u64(text_bytes(text), INT64_MAX, &m.revision)) {
        (void)time_text_parse(text_bytes(text), (int64_t)time(NULL), &m.second);
    }
    return m;
}

static void ignore_change(void *arg, const struct kv_change *c, int64_t second,
                          struct bytes by)
{
    (void)arg;
    (void)c;
    (void)second;
    (void)by;
}

int archive_moment_check(const char *dir, struct archive_moment at,
                         struct errmsg *em)
{
    /* Unlike archive_query.at, `since` may be after the end of the archive. */
    const struct archive_query q = {
        .fs = vfs_posix(), .dir = dir, .since = at, .cb = ignore_change};
    struct archive_state state = {0};
    int rc = at.second == 0 ? 0 : archive_read(&q, &state, em);

    rc = state.is_uncertain ? rc : 0;
    archive_state_release(&state);
    return rc;
}
