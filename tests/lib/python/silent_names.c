/* A library for LD_PRELOAD that imitates a name server that does not answer. If
 * the variable TEST_SILENT is set, a lookup of "silent.test" writes a line to
 * stderr and then hangs forever. Otherwise that lookup fails at once. */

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
