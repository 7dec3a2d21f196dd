/* How a node finds itself in --members. */

#include "src/modules/seats/seating.h"

#include <netdb.h>
#include <unistd.h>

#include "src/os/vfs.h"
#include "src/seats/directory.h"
#include "src/server/notify.h"

enum way {
    BY_NAME,
    BY_HOST,
    BY_ADDRESS
};

/* Return whether one of the two names is the other one, or its first label. */
static bool is_same_host(const char *a, const char *b)
{
    size_t len = min_size(strlen(a), strlen(b));

    return strncasecmp(a, b, len) == 0 && strchr(".", a[len] | b[len]) != NULL;
}

/* Return whether `host` has an address of this machine. */
static bool is_here(const char *host, bool *is_unresolved)
{
    struct addrinfo *all = NULL;
    bool found = false;

    *is_unresolved |= getaddrinfo(host, NULL, NULL, &all) != 0;
    for (const struct addrinfo *a = all; a != NULL && !found; a = a->ai_next) {
        int fd = socket(a->ai_family, SOCK_STREAM, 0);

        found = bind(fd, a->ai_addr, a->ai_addrlen) == 0;
        (void)close(fd);
    }
    uv_freeaddrinfo(all);
    return found;
}

static bool is_like(const struct seat *s, enum way way, const char *name,
                    bool *is_unresolved)
{
    struct addr a;

    if (way == BY_NAME || addr_parse_url(text_bytes(s->url), &a, NULL) < 0) {
        return strcmp(s->name, name) == 0;
    }
    return way == BY_HOST
               ? is_same_host(a.host, name) || is_same_host(s->name, name)
               : is_here(a.host, is_unresolved);
}

/* Set g->url to the only seat with this node's name, or else its host name, or
 * else (without --name) its address. An unlisted node keeps the seat of its
 * data. Returns ERR_PENDING if a host that does not resolve may be this one. */
static int look(struct seating *g, struct errmsg *em)
{
    char host[ADDR_HOST_MAX] = "";
    const char *name = g->o->name[0] != '\0' ? g->o->name : host;
    bool is_unresolved = false;
    size_t n = 0;

    (void)gethostname(host, sizeof(host) - 1);
    for (int way = BY_NAME;
         n != 1 && way <= (name == host ? BY_ADDRESS : BY_HOST); way++) {
        n = 0;
        for (size_t i = 0; i < g->list.n; i++) {
            const struct seat *s = &g->list.items[i];

            if (is_like(s, (enum way)way, name, &is_unresolved)) {
                (void)snprintf(g->url, sizeof(g->url), "%s", s->url);
                n++;
            }
        }
    }
    if (n == 1 ||
        seat_dir_read_url(vfs_posix(), g->o->given.data_dir, g->url)) {
        return 0;
    }
    return errmsg_text(
        em, n == 0 && is_unresolved ? ERR_PENDING : ERR_INVALID,
        "--members: %s %s%s: set --name to a listed name, such as %s",
        n > 1 ? "several members could be" : "no member is", name,
        is_unresolved ? ", but some hosts do not resolve" : "",
        g->list.items[0].name);
}

void self_await_name(const struct errmsg *em)
{
    static unsigned n_seconds;

    server_begin_start();
    if (n_seconds++ % 60 == 0) {
        (void)fprintf(stderr, "raftexample: waiting: %s\n", em->text);
        notify_status(em->text);
        notify_ready();
    }
    uv_sleep(1000);
}

int self_find(struct seating *g, struct errmsg *em)
{
    int rc;

    while ((rc = look(g, em)) == ERR_PENDING) {
        self_await_name(em);
    }
    return rc;
}
