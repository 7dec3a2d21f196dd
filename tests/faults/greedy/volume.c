/* A small volume for a process that may not mount one. This library is loaded
 * before libc, and limits the files below VOLUME_DIR to VOLUME_BYTES.
 *
 * The process must keep all its files there, because each call that enlarges a
 * file is checked, and statvfs describes this volume for any path. */

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#define BLOCK 4096

/* Declare `real`, libc's function. ISO C does not allow a cast. */
#define FIND_REAL(name)                                                        \
    __typeof__(name) *real;                                                    \
    void *found = dlsym(RTLD_NEXT, #name);                                     \
    memcpy(&real, &found, sizeof(real))

static _Thread_local long long used;

static int add_file(const char *path, const struct stat *st, int kind)
{
    (void)path;
    used += kind == FTW_F ? st->st_blocks * 512LL : 0;
    return 0;
}

static long long volume_bytes(void)
{
    return atoll(getenv("VOLUME_BYTES"));
}

static long long free_bytes(void)
{
    used = 0;
    (void)ftw(getenv("VOLUME_DIR"), add_file, 8);
    return used < volume_bytes() ? volume_bytes() - used : 0;
}

/* Return whether a file may grow to `end` bytes. Sets errno if not. */
static bool fits(int fd, long long end)
{
    struct stat st;

    if (fstat(fd, &st) != 0 || end <= st.st_blocks * 512LL ||
        end - st.st_blocks * 512LL <= free_bytes()) {
        return true;
    }
    errno = ENOSPC;
    return false;
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t off)
{
    FIND_REAL(pwrite);

    return fits(fd, off + (long long)len) ? real(fd, data, len, off) : -1;
}

ssize_t pwritev(int fd, const struct iovec *iov, int n, off_t off)
{
    FIND_REAL(pwritev);
    long long end = off;

    for (int i = 0; i < n; i++) {
        end += (long long)iov[i].iov_len;
    }
    return fits(fd, end) ? real(fd, iov, n, off) : -1;
}

int fallocate(int fd, int mode, off_t off, off_t len)
{
    FIND_REAL(fallocate);

    return fits(fd, off + len) ? real(fd, mode, off, len) : -1;
}

int fstatvfs(int fd, struct statvfs *out)
{
    fsblkcnt_t n_free = (fsblkcnt_t)(free_bytes() / BLOCK);

    (void)fd;
    *out = (struct statvfs){.f_bsize = BLOCK,
                            .f_frsize = BLOCK,
                            .f_blocks = (fsblkcnt_t)(volume_bytes() / BLOCK),
                            .f_bfree = n_free,
                            .f_bavail = n_free};
    return 0;
}

int statvfs(const char *path, struct statvfs *out)
{
    (void)path;
    return fstatvfs(-1, out);
}
