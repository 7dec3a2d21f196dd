/* Rebuilds the list of members by replaying etcd's log (see etcd_membership.h).
 * etcd only validates a membership change when it applies it. Its log therefore
 * also contains changes that it refused, and we must skip those too. */

#include "src/modules/etcdflags/etcd_membership.h"

#include <inttypes.h>
#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/base/text.h"

/* --- the list of etcd's members --- */

static struct etcd_peer *find(const struct etcd_membership *r, uint64_t id)
{
    for (size_t i = 0; i < r->n; i++) {
        if (r->peers[i].id == id) {
            return &r->peers[i];
        }
    }
    return nullptr;
}

static void set_text(char **text, struct bytes v)
{
    xfree(*text);
    *text =
        xasprintf("%.*s", (int)v.len, v.len == 0 ? "" : (const char *)v.data);
}

static void take_field(void *peer, const struct json_member *m)
{
    struct etcd_peer *p = peer;

    if (text_is(m->name, "name")) {
        set_text(&p->name, m->value);
    } else if (text_is(m->name, "peerURLs")) {
        set_text(&p->urls, m->value);
    } else if (text_is(m->name, "isLearner")) {
        p->is_learner = text_is(m->value, "true");
    }
}

int etcd_membership_put(struct etcd_membership *r, uint64_t id,
                        struct bytes json)
{
    struct etcd_peer *p = find(r, id);

    if (p == nullptr) {
        r->peers = xgrow(r->peers, &r->cap, r->n + 1, sizeof(*p));
        p = &r->peers[r->n++];
        *p = (struct etcd_peer){id, xstrdup(""), .urls = xstrdup("")};
    }
    return json_read_members(json, take_field, p);
}

static void drop(struct etcd_membership *r, struct etcd_peer *p)
{
    xfree(p->name);
    xfree(p->urls);
    *p = r->peers[--r->n];
}

void etcd_membership_release(struct etcd_membership *r)
{
    while (r->n > 0) {
        drop(r, &r->peers[r->n - 1]);
    }
    xfree(r->peers);
    xfree(r->removed.ids);
    *r = (struct etcd_membership){};
}

bool etcd_membership_take_url(struct bytes *urls, struct bytes *out)
{
    if (!json_field_take_item(urls, out) || out->len < 2) {
        return false;
    }
    *out = (struct bytes){out->data + 1, out->len - 2}; /* without the quotes */
    return true;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct etcd_peer *)a)->name,
                  ((const struct etcd_peer *)b)->name);
}

void etcd_membership_sort(struct etcd_membership *r)
{
    for (size_t i = 0; i < r->n; i++) {
        struct etcd_peer *p = &r->peers[i];
        struct bytes urls = text_bytes(p->urls);
        struct bytes url;

        if (p->name[0] == '\0' && etcd_membership_take_url(&urls, &url)) {
            set_text(&p->name, url);
        }
    }
    if (r->n > 0) {
        qsort(r->peers, r->n, sizeof(*r->peers), by_name);
    }
}

/* --- members in etcd's snapshot and log --- */

/* Return the id in a path such as /0/members/1d/attributes, or 0. */
static uint64_t id_in(struct bytes path)
{
    size_t len = strlen(ETCD_V2_MEMBERS);
    uint64_t id = 0;

    if (text_starts_with(path, ETCD_V2_MEMBERS)) {
        struct bytes rest = {path.data + len, path.len - len};
        const uint8_t *slash = text_find(rest, '/');

        rest.len = slash == nullptr ? 0 : (size_t)(slash - rest.data);
        (void)text_get_hex(rest, &id);
    }
    return id;
}

static void take_key(void *roster, struct bytes path, struct bytes value)
{
    if (id_in(path) != 0) {
        (void)etcd_membership_put(roster, id_in(path), value);
    }
}

/* Return whether a member other than `id` has one of these URLs. */
static bool is_taken(const struct etcd_membership *r, uint64_t id,
                     struct bytes urls)
{
    for (struct bytes url; json_field_take_item(&urls, &url);) {
        for (size_t i = 0; i < r->n; i++) {
            const struct etcd_peer *p = &r->peers[i];

            if (p->id != id && memmem(p->urls, strlen(p->urls), url.data,
                                      url.len) != nullptr) {
                return true;
            }
        }
    }
    return false;
}

/* Return whether `cc` adds a member, and etcd accepted the change. We cannot
 * repeat etcd's checks, because they depend on its flags. Instead we look in
 * its database (`stored`), which never gets a member that was refused. */
static bool is_added(const struct etcd_membership *r,
                     const struct etcd_membership *stored,
                     const struct conf_change *cc)
{
    return (cc->type == CONF_CHANGE_ADD_NODE ||
            cc->type == CONF_CHANGE_ADD_LEARNER_NODE) &&
           !id_list_contains(&r->removed, cc->node_id) &&
           (find(stored, cc->node_id) != nullptr ||
            id_list_contains(&stored->removed, cc->node_id));
}

static void apply_change(struct etcd_membership *r,
                         const struct etcd_membership *stored,
                         const struct conf_change *cc)
{
    struct etcd_peer *p = find(r, cc->node_id);
    bool promotes = json_field_is_true(cc->context, "isPromote");
    bool sets_urls = p != nullptr ? cc->type == CONF_CHANGE_UPDATE_NODE
                                  : !promotes && is_added(r, stored, cc);

    if (p != nullptr && cc->type == CONF_CHANGE_REMOVE_NODE) {
        id_list_push(&r->removed, p->id);
        drop(r, p);
    } else if (p != nullptr && promotes) {
        p->is_learner = false;
    } else if (sets_urls &&
               !is_taken(r, cc->node_id, json_field(cc->context, "peerURLs"))) {
        (void)etcd_membership_put(r, cc->node_id, cc->context);
    }
}

static void apply(struct etcd_membership *r,
                  const struct etcd_membership *stored,
                  const struct raft_entry *e)
{
    struct conf_change cc;
    struct etcd_v2_write w;

    if (e->type == RAFT_ENTRY_CONF_CHANGE) {
        if (conf_change_decode(raft_entry_data(e), &cc) == 0) {
            apply_change(r, stored, &cc);
        }
    } else if (etcd_log_read_v2(e, &w) && find(r, id_in(w.path)) != nullptr) {
        take_key(r, w.path, w.value);
    }
}

bool etcd_membership_correct(struct etcd_membership *r,
                             const struct etcd_v2_snapshot *snap,
                             const struct etcd_log *log)
{
    struct etcd_membership found = {};
    uint64_t since = snap->index;

    etcd_v2_each_key(snap, take_key, &found);
    bool is_complete = (since == 0 || found.n > 0) && log->first <= since + 1;

    for (size_t i = 0; i < log->n; i++) {
        const struct raft_entry *e = log->entries[i].whole;

        if (e != nullptr && e->index > since && e->index <= log->commit) {
            apply(&found, r, e);
        }
    }
    if (!is_complete || found.n == 0) {
        etcd_membership_release(&found);
        return false;
    }
    etcd_membership_release(r);
    *r = found;
    return true;
}
