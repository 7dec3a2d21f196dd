/* A library for LD_PRELOAD that shows a process a machine with MACHINE_BYTES of
 * memory, and no control group. If RESIDENT_BYTES is set, the process also
 * seems to use that much. */

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Declare `real`, libc's function. ISO C does not allow a cast. */
#define FIND_REAL(name)                                                        \
    __typeof__(name) *real;                                                    \
    void *found = dlsym(RTLD_NEXT, #name);                                     \
    memcpy(&real, &found, sizeof(real))

long sysconf(int name)
{
    FIND_REAL(sysconf);

    if (name == _SC_PHYS_PAGES) {
        return (long)(atoll(getenv("MACHINE_BYTES")) / real(_SC_PAGESIZE));
    }
    return real(name);
}

static FILE *status_with(const char *resident_bytes)
{
    FILE *f = fmemopen(NULL, 64, "w+");

    if (f != NULL) {
        (void)fprintf(f, "RssAnon: %lld kB\n", atoll(resident_bytes) / 1024);
        (void)fseek(f, 0, SEEK_SET);
    }
    return f;
}

FILE *fopen(const char *path, const char *mode)
{
    const char *resident_bytes = getenv("RESIDENT_BYTES");
    FIND_REAL(fopen);

    if (strcmp(path, "/proc/self/cgroup") == 0) {
        errno = ENOENT;
        return NULL;
    }
    if (strcmp(path, "/proc/self/status") == 0 && resident_bytes != NULL) {
        return status_with(resident_bytes);
    }
    return real(path, mode);
}
