/* Resolves host names (see dns_lookups.h). Each lookup calls getaddrinfo on a
 * thread of net->lookup_pool. It stays in net->lookups until on_looked_up has
 * passed the result to everyone who is waiting for it. */

#include "src/net/dns_lookups.h"

#include <errno.h>
#include <netdb.h>

#include "src/base/alloc.h"
#include "src/net/http_net.h"
#include "src/net/job_pool.h"

/* If a lookup takes LATE_MS or longer, we cache its answer for REMEMBER_MS. We
 * do not cache fast answers, so that we notice at once when a host has
 * moved. */
#define LATE_MS     1000
#define REMEMBER_MS 30000

/* The resolver has its own timeouts, so this limit only matters if it hangs. It
 * is long enough to try six search domains with two dead name servers. */
#define HANGS_MS 90000

/* If we have kept an answer, we wait only this long for a new one. Without a
 * connection that needs it, a kept answer is due again after DUE_MS. */
#define NEW_ANSWER_MS 100
#define DUE_MS        60000

struct known_name {
    struct known_name *older;
    char host[ADDR_HOST_MAX];
    struct address_list addresses; /* empty if no lookup has succeeded yet */
    uint64_t until_ms; /* until when we need not ask; 0 for a kept answer */
    uint64_t asked_ms; /* when the last lookup began; only for a kept answer */
};

struct lookup {
    struct http_net *net; /* we hold a reference */
    struct list link;     /* in net->lookups */
    struct list waiters;
    struct pool_job job;
    char host[ADDR_HOST_MAX];
    uint64_t begun_ms;

    /* The result of the lookup. Only the worker thread writes these fields. */
    int rc;
    struct address_list found;
};

/* We do not use uv_now, because its cached time is stale during startup. */
static uint64_t precise_ms(void)
{
    return uv_hrtime() / 1000000;
}

/* --- the cache of slow answers --- */

/* Forget the answer at *at, and all older ones. */
static void forget_names_from(struct known_name **at)
{
    while (*at != nullptr) {
        AUTO_FREE struct known_name *name = *at;

        *at = name->older;
    }
}

void known_names_release(struct known_names *names)
{
    forget_names_from(&names->newest);
}

static void remember_answer(struct known_names *names, const struct lookup *l)
{
    struct known_name *name = xcalloc(1, sizeof(*name));
    struct known_name **expired = &names->newest;
    uint64_t now = precise_ms();

    while (*expired != nullptr && (*expired)->until_ms > now) {
        expired = &(*expired)->older;
    }
    forget_names_from(expired);

    memcpy(name->host, l->host, sizeof(name->host));
    name->addresses = l->found;
    name->until_ms = now + REMEMBER_MS;
    name->older = names->newest;
    names->newest = name;
}

const struct address_list *lookup_recall(const struct http_net *net,
                                         const char *host)
{
    uint64_t now = precise_ms();

    for (const struct known_name *name = net->names->newest;
         name != nullptr && name->until_ms > now; name = name->older) {
        if (strcmp(name->host, host) == 0) {
            return &name->addresses;
        }
    }
    return nullptr;
}

/* --- answers that we keep --- */

static struct known_name *find_name(const struct known_names *names,
                                    const char *host)
{
    struct known_name *name = names->keeps_answers ? names->newest : nullptr;

    while (name != nullptr && strcmp(name->host, host) != 0) {
        name = name->older;
    }
    return name;
}

static struct known_name *find_or_add_name(struct known_names *names,
                                           const struct lookup *l)
{
    struct known_name *name = find_name(names, l->host);

    if (name == nullptr) {
        name = xcalloc(1, sizeof(*name));
        memcpy(name->host, l->host, sizeof(name->host));
        name->older = names->newest;
        names->newest = name;
    }
    return name;
}

const struct address_list *lookup_last_answer(const struct http_net *net,
                                              const char *host)
{
    const struct known_name *name = find_name(net->names, host);

    return name != nullptr && name->addresses.n > 0 ? &name->addresses
                                                    : nullptr;
}

bool lookup_is_due(const struct known_names *names, const struct addr *addr)
{
    const struct known_name *name = find_name(names, addr->host);
    union ip_address literal;

    ASSERT(names->keeps_answers);
    if (addr->is_unix || uv_ip4_addr(addr->host, 0, &literal.v4) == 0 ||
        uv_ip6_addr(addr->host, 0, &literal.v6) == 0) {
        return false;
    }
    return name == nullptr || precise_ms() >= name->asked_ms + DUE_MS;
}

/* --- code that runs on a worker thread --- */

/* Translate a result of getaddrinfo into an error code of libuv. */
static int lookup_error(int result)
{
    switch (result) {
    case EAI_AGAIN:
        return UV_EAI_AGAIN;
    case EAI_FAIL:
        return UV_EAI_FAIL;
    case EAI_MEMORY:
        return UV_EAI_MEMORY;
    case EAI_SYSTEM:
        return errno != 0 ? -errno : UV_EAI_FAIL;
    default:
        return UV_EAI_NONAME;
    }
}

/* Find the first address of this family at or after `ai`, and add it to `out`.
 * Returns where to continue the search, or NULL if there is nothing more to
 * add. */
static const struct addrinfo *add_next_of_family(struct address_list *out,
                                                 const struct addrinfo *ai,
                                                 int family)
{
    while (ai != nullptr && ai->ai_family != family) {
        ai = ai->ai_next;
    }
    if (ai == nullptr || out->n == ADDRESSES_MAX) {
        return nullptr;
    }
    ASSERT(ai->ai_addrlen <= sizeof(out->items[0]));
    memcpy(&out->items[out->n++], ai->ai_addr, ai->ai_addrlen);
    return ai->ai_next;
}

/* Often only one of IPv4 and IPv6 works. So we start with the resolver's first
 * choice, and then alternate between the two families [RFC 8305 4]. */
static void interleave_families(const struct addrinfo *all,
                                struct address_list *out)
{
    int first_family = all->ai_family == AF_INET6 ? AF_INET6 : AF_INET;
    int second_family = first_family == AF_INET6 ? AF_INET : AF_INET6;
    const struct addrinfo *first = all;
    const struct addrinfo *second = all;

    while (first != nullptr || second != nullptr) {
        first = add_next_of_family(out, first, first_family);
        second = add_next_of_family(out, second, second_family);
    }
}

static void look_up(void *arg)
{
    struct lookup *l = arg;
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    int result = getaddrinfo(l->host, nullptr, &hints, &all);

    if (result != 0) {
        l->rc = lookup_error(result);
        return;
    }
    interleave_families(all, &l->found);
    freeaddrinfo(all);
    l->rc = l->found.n > 0 ? 0 : UV_EAI_NODATA;
}

/* --- code that runs on the event loop --- */

static void free_lookup(struct lookup *l)
{
    struct http_net *net = l->net;

    ASSERT(list_is_empty(&l->waiters));
    list_remove(&l->link);
    xfree(l);
    http_net_unref(net);
}

static void on_looked_up(void *arg)
{
    struct lookup *l = arg;
    uint64_t took_ms = precise_ms() - l->begun_ms;
    struct list *it;

    if (l->rc == 0 && l->net->names->keeps_answers) {
        find_or_add_name(l->net->names, l)->addresses = l->found;
    } else if (l->rc == 0 && took_ms >= LATE_MS) {
        remember_answer(l->net->names, l);
        http_net_warn(l->net, &l->net->late_answer_limit,
                      "looking up %s took %.1f s: check that the first name "
                      "server in /etc/resolv.conf answers",
                      l->host, (double)took_ms / 1000);
    }
    while ((it = list_pop_front(&l->waiters)) != nullptr) {
        struct lookup_waiter *w = container_of(it, struct lookup_waiter, link);

        w->lookup = nullptr;
        w->on_answer(w, l->rc, &l->found);
    }
    free_lookup(l);
}

static struct lookup *find_or_begin_lookup(struct http_net *net,
                                           const char *host)
{
    struct lookup *l;

    list_for_each (it, &net->lookups) {
        l = container_of(it, struct lookup, link);
        if (strcmp(l->host, host) == 0) {
            return l;
        }
    }
    l = xcalloc(1, sizeof(*l));
    l->net = net;
    http_net_ref(net);
    list_push_back(&net->lookups, &l->link);
    list_init(&l->waiters);
    (void)snprintf(l->host, sizeof(l->host), "%s", host);
    l->begun_ms = precise_ms();
    if (net->names->keeps_answers) {
        find_or_add_name(net->names, l)->asked_ms = l->begun_ms;
    }
    l->job = (struct pool_job){.work = look_up, .done = on_looked_up, .arg = l};
    job_pool_add(net->lookup_pool, &l->job);
    return l;
}

void lookup_begin(struct http_net *net, const char *host)
{
    (void)find_or_begin_lookup(net, host);
}

bool lookup_is_running(const struct http_net *net)
{
    return !list_is_empty(&net->lookups);
}

bool lookup_is_awaited(const struct http_net *net)
{
    list_for_each (it, &net->lookups) {
        if (!list_is_empty(&container_of(it, struct lookup, link)->waiters)) {
            return true;
        }
    }
    return false;
}

uint64_t lookup_join(struct http_net *net, const char *host,
                     struct lookup_waiter *w)
{
    ASSERT(w->lookup == nullptr);
    w->lookup = find_or_begin_lookup(net, host);
    list_push_back(&w->lookup->waiters, &w->link);
    return w->lookup->begun_ms + (lookup_last_answer(net, host) != nullptr
                                      ? NEW_ANSWER_MS
                                      : HANGS_MS);
}

void lookup_leave(struct lookup_waiter *w)
{
    struct lookup *l = w->lookup;

    if (l == nullptr) {
        return;
    }
    w->lookup = nullptr;
    list_remove(&w->link);
    if (list_is_empty(&l->waiters) &&
        job_pool_cancel(l->net->lookup_pool, &l->job)) {
        free_lookup(l);
    }
}
