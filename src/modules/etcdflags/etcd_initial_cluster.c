/* Derives member ids from names (see etcd_initial_cluster.h). We sort the
 * names, so that the ids do not depend on the order in which the operator
 * listed them. */

#include "src/modules/etcdflags/etcd_initial_cluster.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/diagnosis/node_status.h"

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct named *)a)->name,
                  ((const struct named *)b)->name);
}

static struct named *find_name(const struct named_list *l, const char *name)
{
    for (size_t i = 0; i < l->n; i++) {
        if (strcmp(l->items[i].name, name) == 0) {
            return &l->items[i];
        }
    }
    return nullptr;
}

/* Parse "NAME=URL" and add the member to `l`. If a name appears with several
 * URLs, we keep the URL that sorts first, so that all members make the same
 * choice. If the name is empty, we use the URL as the name. */
static int add_named(struct bytes text, struct named_list *l, struct errmsg *em)
{
    const uint8_t *equals = text_find(text, '=');
    size_t len = equals == nullptr ? 0 : (size_t)(equals - text.data);
    struct named *known;
    struct named m = {};
    struct errmsg why = {{0}};
    char old[ADDR_URL_MAX];
    char new[ADDR_URL_MAX];

    if (equals == nullptr || len >= sizeof(m.name) ||
        addr_parse_typed_url((struct bytes){equals + 1, text.len - len - 1},
                             &m.addr, &why) < 0) {
        return errmsg_text(em, ERR_INVALID,
                           "--initial-cluster: \"%.*s\" is not of the form "
                           "NAME=http://host:port%s%s",
                           (int)min_u64(text.len, 200), (const char *)text.data,
                           why.text[0] == '\0' ? "" : ": ", why.text);
    }
    if (len == 0) {
        addr_print_url(&m.addr, old);
        memcpy(m.name, old, sizeof(m.name));
    }
    memcpy(m.name, text.data, len);
    known = find_name(l, m.name);
    if (known != nullptr) {
        addr_print_url(&known->addr, old);
        addr_print_url(&m.addr, new);
        known->addr = strcmp(old, new) <= 0 ? known->addr : m.addr;
        return 0;
    }
    if (l->n == MEMBERS_MAX) {
        return errmsg_text(em, ERR_INVALID,
                           "--initial-cluster: more than %d members",
                           MEMBERS_MAX);
    }
    l->items[l->n++] = m;
    return 0;
}

static int parse_named(const char *text, struct named_list *l,
                       struct errmsg *em)
{
    struct bytes member;
    int rc = 0;

    *l = (struct named_list){};
    l->items = xcalloc(MEMBERS_MAX, sizeof(*l->items));
    while (rc == 0 && options_next(&text, &member)) {
        member = text_trim(member); /* the list may span several lines */
        rc = member.len == 0 ? 0 : add_named(member, l, em);
    }
    qsort(l->items, l->n, sizeof(*l->items), by_name);
    return rc;
}

/* Other members connect to the URL that --initial-cluster lists for us. Check
 * that this URL is also in --initial-advertise-peer-urls. */
static int check_own_url(const struct etcd_flags *f, const struct named *own,
                         struct errmsg *em)
{
    const char *rest = etcd_flag(f, "initial-advertise-peer-urls");
    bool is_there = rest == nullptr;
    char url[ADDR_URL_MAX];
    struct bytes given;
    struct addr a;

    while (!is_there && options_next(&rest, &given)) {
        is_there = addr_parse_typed_url(given, &a, nullptr) == 0 &&
                   a.is_tls == own->addr.is_tls &&
                   addr_compare(&a, &own->addr) != ADDR_DIFFERENT;
    }
    addr_print_url(&own->addr, url);
    return is_there ? 0
                    : errmsg_text(em, ERR_INVALID,
                                  "--initial-cluster has %s=%s, which is "
                                  "missing from --initial-advertise-peer-urls",
                                  own->name, url);
}

int etcd_names_read(const struct etcd_flags *f, const char *given,
                    struct named_list *out, struct errmsg *em)
{
    const char *own = etcd_flag_or(f, "name", ETCD_NAME);
    const char *url =
        etcd_flag_or(f, "initial-advertise-peer-urls", ETCD_PEER_URL);
    char *alone = given != nullptr
                      ? nullptr
                      : xasprintf("%s=%.*s", own, (int)strcspn(url, ","), url);
    const struct named *found;
    int rc = parse_named(given == nullptr ? alone : given, out, em);

    xfree(alone);
    if (rc < 0) {
        return rc;
    }
    found = find_name(out, own);
    if (found == nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "--name: \"%s\" is not in --initial-cluster", own);
    }
    out->own = (size_t)(found - out->items);
    return check_own_url(f, found, em);
}

int etcd_names_read_data(const struct etcd_flags *f,
                         const struct etcd_directory *from,
                         struct named_list *out, struct errmsg *em)
{
    const struct named *found;
    int rc;

    if (from->own == nullptr && from->n_members > 1) {
        return etcd_names_read(f, from->members, out, em);
    }
    rc = parse_named(from->members, out, em);
    if (rc < 0) {
        return rc;
    }
    if (out->n != from->n_members) {
        return errmsg_text(em, ERR_INVALID,
                           "two members have the same name: start etcd with a "
                           "different --name on each, and stop it again");
    }
    found = from->own == nullptr ? out->items : find_name(out, from->own);
    if (found == nullptr) {
        return errmsg_text(em, ERR_INVALID, "no member has the name \"%s\"",
                           from->own);
    }
    out->own = (size_t)(found - out->items);
    return 0;
}

void etcd_names_release(struct named_list *l)
{
    xfree(l->items);
    *l = (struct named_list){};
}

/* --- ids of members by their names --- */

char *etcd_names_found(const struct named_list *l)
{
    AUTO_BUF b = {};
    char *text;

    for (size_t i = 0; i < l->n; i++) {
        char url[ADDR_URL_MAX];

        addr_print_url(&l->items[i].addr, url);
        buf_printf(&b, "%s%zu=%s", i == 0 ? "" : ",", i + 1, url);
    }
    text = xstrdup(buf_cstr(&b));
    return text;
}

uint64_t etcd_names_find(const char *page, const char *own_url,
                         struct buf *cluster)
{
    AUTO(node_status_release) struct node_status st = {};
    uint64_t own = 0;

    node_status_read_members(text_bytes(page), &st);
    for (size_t i = 0; i < st.n_members; i++) {
        const struct listed_member *m = &st.members[i];

        if (m->url[0] != '\0') {
            buf_printf(cluster, "%s%" PRIu64 "=%s",
                       cluster->len == 0 ? "" : ",", m->id, m->url);
            own = strcmp(m->url, own_url) == 0 ? m->id : own;
        }
    }
    return own;
}
