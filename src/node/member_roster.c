/* Keeps the members in sorted arrays (see member_roster.h). There are few of
 * them, so a linear search is enough. */

#include "src/node/member_roster.h"

#include "src/base/alloc.h"
#include "src/node/follower_state.h"

struct roster_entry {
    uint64_t id;
    char *url; /* owned; NULL if it is not known */
    bool stays_learner;
    struct follower follower;
    char *name;        /* owned; NULL if there is none */
    char *client_urls; /* owned; separated by commas, or NULL */
    struct abilities abilities;
};

static void release_member(struct roster_entry *m)
{
    xfree(m->url);
    xfree(m->name);
    xfree(m->client_urls);
}

void roster_clear(struct roster *r)
{
    for (size_t i = 0; i < r->n; i++) {
        release_member(&r->items[i]);
    }
    r->n = 0;
    r->n_removed = 0;
}

/* Return the position of `id`, or the position where it must be inserted. */
static size_t member_pos(const struct roster *r, uint64_t id)
{
    size_t i = 0;

    while (i < r->n && r->items[i].id < id) {
        i++;
    }
    return i;
}

static struct roster_entry *find_entry(const struct roster *r, uint64_t id)
{
    size_t i = member_pos(r, id);

    return i < r->n && r->items[i].id == id ? &r->items[i] : nullptr;
}

static size_t removed_pos(const struct roster *r, uint64_t id)
{
    size_t i = 0;

    while (i < r->n_removed && r->removed[i] < id) {
        i++;
    }
    return i;
}

bool roster_was_removed(const struct roster *r, uint64_t id)
{
    size_t i = removed_pos(r, id);

    return i < r->n_removed && r->removed[i] == id;
}

static void set_removed(struct roster *r, uint64_t id)
{
    size_t i = removed_pos(r, id);

    r->removed =
        xgrow(r->removed, &r->removed_cap, r->n_removed + 1, sizeof(id));
    memmove(r->removed + i + 1, r->removed + i,
            (r->n_removed - i) * sizeof(*r->removed));
    r->removed[i] = id;
    r->n_removed++;
}

static void clear_removed(struct roster *r, uint64_t id)
{
    size_t i = removed_pos(r, id);

    if (i < r->n_removed && r->removed[i] == id) {
        r->n_removed--;
        memmove(r->removed + i, r->removed + i + 1,
                (r->n_removed - i) * sizeof(*r->removed));
    }
}

void roster_set(struct roster *r, uint64_t id, const char *url)
{
    struct roster_entry *m = find_entry(r, id);
    char *copy = xstrdup(url); /* `url` may be m->url, which is freed below */

    clear_removed(r, id);
    if (m != nullptr) {
        xfree(m->url);
        m->url = copy;
        return;
    }
    r->items = xgrow(r->items, &r->cap, r->n + 1, sizeof(*m));
    size_t i = member_pos(r, id);
    memmove(r->items + i + 1, r->items + i, (r->n - i) * sizeof(*m));
    r->items[i] = (struct roster_entry){.id = id, .url = copy};
    r->n++;
}

void roster_set_stays_learner(struct roster *r, uint64_t id, bool stays)
{
    struct roster_entry *m = find_entry(r, id);

    if (m != nullptr) {
        m->stays_learner = stays;
    }
}

struct follower *roster_follower(const struct roster *r, uint64_t id)
{
    struct roster_entry *m = find_entry(r, id);

    return m == nullptr ? nullptr : &m->follower;
}

static void set_text(char **to, struct bytes text)
{
    xfree(*to);
    *to = text.len == 0
              ? nullptr
              : xasprintf("%.*s", (int)text.len, (const char *)text.data);
}

void roster_set_attributes(struct roster *r, uint64_t id, struct bytes name,
                           struct bytes client_urls)
{
    struct roster_entry *m = find_entry(r, id);

    if (m != nullptr) {
        set_text(&m->name, name);
        set_text(&m->client_urls, client_urls);
    }
}

void roster_set_abilities(struct roster *r, uint64_t id, struct abilities a)
{
    struct roster_entry *m = find_entry(r, id);

    if (m != nullptr) {
        m->abilities = a;
    }
}

struct abilities roster_abilities(const struct roster *r, uint64_t id)
{
    const struct roster_entry *m = find_entry(r, id);

    if (m == nullptr) {
        return (struct abilities){};
    }
    return m->abilities;
}

void roster_remove(struct roster *r, uint64_t id)
{
    struct roster_entry *m = find_entry(r, id);

    if (m != nullptr) {
        release_member(m);
        r->n--;
        memmove(m, m + 1, (size_t)(r->items + r->n - m) * sizeof(*m));
    }
    if (!roster_was_removed(r, id)) {
        set_removed(r, id);
    }
}

const char *roster_url(const struct roster *r, uint64_t id)
{
    const struct roster_entry *m = find_entry(r, id);

    return m == nullptr ? nullptr : m->url;
}

const char *roster_name(const struct roster *r, uint64_t id)
{
    const struct roster_entry *m = find_entry(r, id);

    return m == nullptr ? nullptr : m->name;
}

bool roster_has(const struct roster *r, uint64_t id)
{
    return find_entry(r, id) != nullptr;
}

bool roster_stays_learner(const struct roster *r, uint64_t id)
{
    const struct roster_entry *m = find_entry(r, id);

    return m != nullptr && m->stays_learner;
}

size_t roster_size(const struct roster *r)
{
    return r->n;
}

struct roster_member roster_at(const struct roster *r, size_t i)
{
    const struct roster_entry *m;

    ASSERT(i < r->n);
    m = &r->items[i];
    return (struct roster_member){
        .id = m->id,
        .url = m->url,
        .stays_learner = m->stays_learner,
        .name = m->name == nullptr ? "" : m->name,
        .client_urls = m->client_urls == nullptr ? "" : m->client_urls,
    };
}

void roster_release(struct roster *r)
{
    roster_clear(r);
    xfree(r->items);
    xfree(r->removed);
    *r = (struct roster){};
}
