/* A library for LD_PRELOAD that imitates a silent name server: a lookup of
 * "silent.test" writes a line to the log, and never ends. Without the variable
 * TEST_SILENT, it fails at once. */

#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **found)
{
    int (*real)(const char *, const char *, const struct addrinfo *,
                struct addrinfo **);

    if (name != NULL && strcmp(name, "silent.test") == 0) {
        if (getenv("TEST_SILENT") == NULL) {
            return EAI_NONAME;
        }
        (void)fputs("a lookup hangs\n", stderr);
        for (;;) {
            (void)pause();
        }
    }
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    return real(name, service, hints, found);
}
