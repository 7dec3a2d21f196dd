/* Checks the options that a program passes to etcdraft_member_open, and
 * converts them to the form that the node needs. */

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/host/host.h"
#include "src/lib/member/state.h"
#include "src/net/bind_address.h"
#include "src/node/peer_list.h"
#include "src/os/vfs.h"

#define ELECTION_MS 1000
#define REQUEST_MS  5000
#define SAVE_EVERY  10000
#define MILLIS_MIN  10

/* Programs that are already compiled pass us this struct, so its size must
 * never change. To add an option, take the space from `reserved`. */
static_assert(sizeof(void *) != 8 ||
                  sizeof(struct etcdraft_member_options) == 408,
              "programs of earlier releases pass a struct of this size");

size_t etcdraft_member_options_size(void)
{
    return sizeof(struct etcdraft_member_options);
}

/* With a secret, members use TLS whatever their URLs say. We keep http:// in
 * that case, so that the URLs stay the same while a group is being closed. */
static const char *scheme_of(const struct etcdraft_member *m)
{
    return m->o.tls_cert == nullptr ? "http" : "https";
}

char *member_url(const struct etcdraft_member *m, struct bytes address,
                 const char **why)
{
    AUTO_FREE char *text =
        xasprintf("%s://%.*s", scheme_of(m), (int)address.len,
                  (const char *)address.data);
    char *url = nullptr;
    struct addr a;

    if (addr_parse_url(text_bytes(text), &a, nullptr) == 0 && addr_is_any(&a)) {
        *why = "no other member can connect to this address: it belongs in the "
               "option listen";
    } else if ((url = host_check_url(nullptr, text_bytes(text))) == nullptr) {
        *why = "the address does not have the form HOST:PORT";
    }
    return url;
}

/* --- the list of members --- */

static void add_member(struct etcdraft_member *m, uint64_t id, char *url)
{
    m->members =
        xrealloc_array(m->members, m->n_members + 1, sizeof(*m->members));
    m->members[m->n_members++] = (struct raftnode_peer){id, url};
}

/* Parse one "ID=HOST:PORT" from the option `members`, and add it to
 * m->members. */
static int read_member(struct etcdraft_member *m, struct bytes item,
                       struct errmsg *em)
{
    struct bytes address = item;
    uint64_t id = 0;
    const char *why = "it does not have the form ID=HOST:PORT";
    char *url = nullptr;

    if (text_find(item, '=') != nullptr &&
        text_get_u64(text_cut(&address, '='), UINT64_MAX, &id) && id > 0) {
        url = member_url(m, address, &why);
    }
    if (url == nullptr) {
        return errmsg_text(em, ERR_INVALID, "members: \"%.*s\": %s",
                           (int)item.len, (const char *)item.data, why);
    }
    add_member(m, id, url);
    return 0;
}

static int read_members(struct etcdraft_member *m, struct errmsg *em)
{
    struct bytes rest = text_bytes(m->o.members == nullptr ? "" : m->o.members);

    while (rest.len > 0) {
        int rc = read_member(m, text_cut(&rest, ','), em);

        if (rc < 0) {
            return rc;
        }
    }
    peer_list_sort(m->members, m->n_members);
    for (size_t i = 1; i < m->n_members; i++) {
        if (m->members[i].id == m->members[i - 1].id) {
            return errmsg_text(em, ERR_INVALID,
                               "members: the number %" PRIu64 " is there twice",
                               m->members[i].id);
        }
    }
    return 0;
}

static int check_addresses(const struct etcdraft_member *m, struct errmsg *em)
{
    for (size_t i = 0; i < m->n_members; i++) {
        for (size_t k = 0; k < i; k++) {
            if (strcmp(m->members[k].url, m->members[i].url) == 0) {
                return errmsg_text(em, ERR_INVALID,
                                   "members: %" PRIu64 " and %" PRIu64
                                   " have the same address",
                                   m->members[k].id, m->members[i].id);
            }
        }
    }
    return 0;
}

/* Work out this member's URL from the options `address` and `members`. We store
 * it in m->url, and in our own entry in m->members. */
static int read_address(struct etcdraft_member *m, struct errmsg *em)
{
    struct raftnode_peer *own = nullptr;
    const char *why;

    for (size_t i = 0; i < m->n_members; i++) {
        own = m->members[i].id == m->o.id ? &m->members[i] : own;
    }
    if (m->o.address != nullptr) {
        m->url = member_url(m, text_bytes(m->o.address), &why);
        if (m->url == nullptr) {
            return errmsg_text(em, ERR_INVALID, "address: \"%s\": %s",
                               m->o.address, why);
        }
    } else if (own != nullptr) {
        m->url = xstrdup(own->url);
    } else {
        return errmsg_text(em, ERR_INVALID,
                           "the address of member %" PRIu64
                           " is neither in address nor in members",
                           m->o.id);
    }
    if (own != nullptr) {
        m->is_list_old = strcmp(own->url, m->url) != 0;
        xfree((void *)(uintptr_t)own->url);
        own->url = xstrdup(m->url);
    } else if (m->n_members > 0) {
        return errmsg_text(em, ERR_INVALID,
                           "members: member %" PRIu64
                           " is missing. To add it to a running group, set "
                           "no members",
                           m->o.id);
    } else {
        add_member(m, m->o.id, xstrdup(m->url));
    }
    return 0;
}

static int read_listen(struct etcdraft_member *m, struct errmsg *em)
{
    struct addr own;
    int rc = addr_parse_url(text_bytes(m->url), &own, em);

    if (rc < 0 || m->o.listen == nullptr) {
        m->listen = own;
    } else {
        rc = addr_parse_listen(m->o.listen, &own, &m->listen, em);
    }
    m->listen.is_tls = m->o.tls != nullptr;
    return rc;
}

static int check_protection(struct etcdraft_member *m, struct errmsg *em)
{
    if (m->o.tls != nullptr || m->o.insecure) {
        return 0;
    }
    if (bind_address_is_loopback(&m->listen)) {
        /* A name may have another address by the time that we listen. */
        m->listen.must_be_loopback = true;
        return 0;
    }
    return errmsg_text(em, ERR_INVALID,
                       "other machines can reach this member at %s, and could "
                       "change its state: set the options secret and tls, or "
                       "set insecure to 1 if you trust the network",
                       m->listen.host);
}

/* --- the other options --- */

static int check_functions(const struct etcdraft_member_options *o,
                           struct errmsg *em)
{
    const char *missing = nullptr;

    if (o->apply == nullptr) {
        missing = "apply";
    } else if (o->save == nullptr) {
        missing = "save";
    } else if (o->load == nullptr && o->prepare == nullptr) {
        missing = "load";
    } else if ((o->freeze == nullptr) != (o->thaw == nullptr)) {
        missing = o->thaw == nullptr ? "thaw" : "freeze";
    } else if (o->prepare != nullptr &&
               (o->adopt == nullptr || o->discard == nullptr)) {
        missing = o->adopt == nullptr ? "adopt" : "discard";
    } else if (o->prepare == nullptr &&
               (o->adopt != nullptr || o->discard != nullptr)) {
        missing = "prepare";
    }
    return missing == nullptr
               ? 0
               : errmsg_text(em, ERR_INVALID, "the function %s is missing",
                             missing);
}

/* A program built for a later release may set options that we do not know. We
 * refuse to start then. */
static int check_reserved(const struct etcdraft_member_options *o,
                          struct errmsg *em)
{
    bool is_set = o->once > 1 || o->force > 1 || o->insecure > 1;

    for (size_t i = 0; i < ARRAY_LEN(o->reserved); i++) {
        is_set |= o->reserved[i] != 0;
    }
    return !is_set
               ? 0
               : errmsg_text(
                     em, ERR_INVALID,
                     "an option is set that this release of libetcdraft-member "
                     "does "
                     "not have: set all options to 0 that are not needed, or "
                     "install a newer release");
}

static int check_required(const struct etcdraft_member_options *o,
                          struct errmsg *em)
{
    if (o->id == 0) {
        return errmsg_text(em, ERR_INVALID, "id: the first member is 1");
    }
    if (o->dir == nullptr || o->dir[0] == '\0') {
        return errmsg_text(em, ERR_INVALID, "dir is missing");
    }
    if ((o->election_ms != 0 && o->election_ms < MILLIS_MIN) ||
        (o->request_ms != 0 && o->request_ms < MILLIS_MIN)) {
        return errmsg_text(em, ERR_INVALID,
                           "election_ms and request_ms must be at least %d",
                           MILLIS_MIN);
    }
    if (o->tls == nullptr && (o->secret != nullptr || o->tls_cert != nullptr ||
                              o->tls_key != nullptr || o->tls_ca != nullptr)) {
        return errmsg_text(em, ERR_INVALID,
                           "tls is missing, but files for TLS are set: set tls "
                           "to etcdraft_member_tls");
    }
    return check_functions(o, em);
}

int member_read_options(struct etcdraft_member *m, struct errmsg *em)
{
    struct etcdraft_member_options *o = &m->o;
    int rc = check_reserved(o, em);

    rc = rc < 0 ? rc : check_required(o, em);
    rc = rc < 0 ? rc : read_members(m, em);
    rc = rc < 0 ? rc : read_address(m, em);
    rc = rc < 0 ? rc : check_addresses(m, em);
    rc = rc < 0 ? rc : read_listen(m, em);
    rc = rc < 0 ? rc : check_protection(m, em);
    if (rc == 0) {
        AUTO_FREE char *dir = member_absolute(o->dir);

        m->wal_dir = vfs_join(dir, "wal");
        m->snap_dir = vfs_join(dir, "snap");
    }
    o->election_ms = o->election_ms == 0 ? ELECTION_MS : o->election_ms;
    o->request_ms = o->request_ms == 0 ? REQUEST_MS : o->request_ms;
    o->save_every = o->save_every == 0 ? SAVE_EVERY : o->save_every;
    return rc;
}

void member_free_options(struct etcdraft_member *m)
{
    peer_list_free(m->members, m->n_members);
    xfree(m->url);
    xfree(m->wal_dir);
    xfree(m->snap_dir);
}
