/* Lets a test play the name servers of a command. test_retry.py preloads this
 * library, where it replaces getaddrinfo.
 *
 * The variable TEST_NAMES names a directory. If it has a file with the name of
 * the host, that file has the address. Otherwise the lookup fails. While the
 * file `silent` exists, we do not answer at all. We add a line to the file
 * `answered` for each address that we have found. */

#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static FILE *open_file(const char *name, const char *mode)
{
    char path[4096];

    (void)snprintf(path, sizeof(path), "%s/%s", getenv("TEST_NAMES"), name);
    return fopen(path, mode);
}

int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **found)
{
    /* ISO C does not allow a cast of the result of dlsym. */
    union {
        void *symbol;
        __typeof__(getaddrinfo) *function;
    } real = {dlsym(RTLD_NEXT, "getaddrinfo")};
    char address[64];
    FILE *f;

    while ((f = open_file("silent", "re")) != NULL) {
        (void)fclose(f);
        (void)usleep(20000);
    }
    f = open_file(name, "re");
    if (f == NULL) {
        return EAI_AGAIN;
    }
    int n = fscanf(f, "%63s", address);

    (void)fclose(f);
    f = open_file("answered", "ae");
    (void)fprintf(f, "%s\n", name);
    (void)fclose(f);
    return n == 1 ? real.function(address, service, hints, found) : EAI_AGAIN;
}
