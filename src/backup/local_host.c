/* Compares the addresses of a host with those of this machine's interfaces. */

#include "src/backup/local_host.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <unistd.h>
#include <uv.h>

/* Return `sa` as text. The host is empty unless `sa` is an IP address. */
static struct addr numeric(const struct sockaddr *sa)
{
    struct addr a = {.port = 0};

    if (sa != nullptr) {
        (void)uv_ip_name(sa, a.host, sizeof(a.host));
    }
    return a;
}

static bool can_bind(const struct addrinfo *a)
{
    int fd = socket(a->ai_family, SOCK_STREAM, 0);

    if (fd < 0) {
        return false;
    }
    bool is_bound = bind(fd, a->ai_addr, a->ai_addrlen) == 0;

    (void)close(fd);
    return is_bound;
}

/* Return whether one of this machine's interfaces has the address `a`. Trying
 * to bind it is a poor test, because with ip_nonlocal_bind every address works.
 * We only fall back on that if a sandbox hides the interfaces. */
static bool is_local(const struct addrinfo *a)
{
    struct addr wanted = numeric(a->ai_addr);
    struct ifaddrs *all;
    bool found = false;

    if (addr_is_loopback(&wanted) || addr_is_any(&wanted)) {
        return true;
    }
    if (getifaddrs(&all) != 0) {
        return can_bind(a);
    }
    for (const struct ifaddrs *i = all; i != nullptr && !found;
         i = i->ifa_next) {
        struct addr own = numeric(i->ifa_addr);

        found = addr_compare(&own, &wanted) == ADDR_SAME;
    }
    freeifaddrs(all);
    return found;
}

int local_host_check(const struct addr *a)
{
    struct addrinfo *all;
    bool is_here = false;

    if (getaddrinfo(a->host, nullptr, nullptr, &all) != 0) {
        return UV_EAI_NONAME;
    }
    for (const struct addrinfo *ai = all; ai != nullptr && !is_here;
         ai = ai->ai_next) {
        is_here = is_local(ai);
    }
    freeaddrinfo(all);
    return is_here;
}
