/* Goal: on macOS, we fall back to fsync only if the file system lacks
 * F_FULLFSYNC. Method: compile platform_posix.c as for that system, with fakes
 * for both calls. */

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "tests/lib/test.h"

static int full_sync_error;
static int fsync_error;
static int n_fsyncs;

static int result_of(int error)
{
    errno = error;
    return error == 0 ? 0 : -1;
}

static int fake_fcntl(int, int, ...)
{
    return result_of(full_sync_error);
}

static int fake_fsync(int)
{
    n_fsyncs++;
    return result_of(fsync_error);
}

#ifndef F_FULLFSYNC
#define F_FULLFSYNC 51
#endif
#define fcntl fake_fcntl
#define fsync fake_fsync
#include "src/os/platform_posix.c" /* NOLINT(bugprone-suspicious-include) */

TEST(test_fsync_only_replaces_an_unsupported_sync)
{
    static const struct {
        int full_sync_error;
        int fsync_error;
        int n_fsyncs;
        int error;
    } cases[] = {
        {0, 0, 0, 0},         {ENOTSUP, 0, 1, 0},     {EOPNOTSUPP, 0, 1, 0},
        {ENOTTY, 0, 1, 0},    {EINVAL, 0, 1, 0},      {ENOTSUP, EIO, 1, EIO},
        {EIO, 0, 0, EIO},     {ENOSPC, 0, 0, ENOSPC}, {EDQUOT, 0, 0, EDQUOT},
        {EINTR, 0, 0, EINTR},
    };
    int (*const syncs[])(int) = {platform_sync, platform_datasync};

    for_each_row (i, cases) {
        for (size_t k = 0; k < ARRAY_LEN(syncs); k++) {
            full_sync_error = cases[i].full_sync_error;
            fsync_error = cases[i].fsync_error;
            n_fsyncs = 0;
            assert_int_equal(syncs[k](3) == 0 ? 0 : errno, cases[i].error);
            assert_int_equal(n_fsyncs, cases[i].n_fsyncs);
        }
    }
}
