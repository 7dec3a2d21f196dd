/* Works out the state of each member from a cluster page (see survey.h). This
 * code does no I/O. */

#include "src/verdict/survey.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/json_field.h"
#include "src/base/text.h"

/* An object in the page's array "members". */
struct page_item {
    uint64_t id;
    struct bytes text;
    struct json_index fields;
};

/* A page and its items are long, because they contain whole statuses. So we
 * parse each of them once. */
struct page {
    struct json_index fields;
    struct page_item *items; /* owned */
    size_t n_items;
    bool is_asking; /* the first answers of some members may still come */
};

const char *survey_role_word(const char *role)
{
    return strcmp(role, "learner") == 0 ? "copy" : role;
}

const char *survey_state_name(enum survey_state state)
{
    static const char *const names[] = {
        [SURVEY_UP] = "up",
        [SURVEY_CATCHING_UP] = "catching-up",
        [SURVEY_UNHEALTHY] = "unhealthy",
        [SURVEY_UNREACHABLE] = "unreachable",
        [SURVEY_WAITING] = "waiting",
        [SURVEY_NOT_STARTED] = "not-started",
        [SURVEY_DOWN] = "down",
        [SURVEY_UNKNOWN] = "unknown",
    };

    return names[state];
}

/* --- statuses in a page --- */

static struct bytes field_of(const struct page *page, const char *name)
{
    return json_index_find(&page->fields, name);
}

static void read_page(struct bytes text, struct page *page)
{
    struct bytes item;
    size_t cap = 0;

    *page = (struct page){0};
    json_index_read(text, &page->fields);
    page->is_asking = text_is(field_of(page, "asking"), "true");
    struct bytes items = field_of(page, "members");

    while (page->n_items < MEMBERS_MAX && json_field_take_item(&items, &item)) {
        struct page_item one = {.text = item};

        json_index_read(item, &one.fields);
        one.id = json_value_u64(json_index_find(&one.fields, "id"));
        page->items = xgrow(page->items, &cap, page->n_items + 1, sizeof(one));
        page->items[page->n_items++] = one;
    }
}

static void release_page(struct page *page)
{
    for (size_t i = 0; i < page->n_items; i++) {
        json_index_release(&page->items[i].fields);
    }
    xfree(page->items);
    json_index_release(&page->fields);
}

/* Return whether the status in `item`, which is that of the peer `id`, is too
 * old to rely on. */
static bool is_stale(struct bytes first, struct bytes ages, struct bytes item,
                     uint64_t id)
{
    char name[24];

    (void)snprintf(name, sizeof(name), "%" PRIu64, id);
    return json_field_u64(ages, name) >= SURVEY_OVERDUE_MS ||
           memmem(first.data, first.len, item.data, item.len) != NULL;
}

static void read_statuses(struct bytes first, const struct page *page,
                          struct survey *s)
{
    uint64_t own = json_value_u64(field_of(page, "id"));
    struct bytes ages = field_of(page, "ages_ms");
    struct buf text = {0};
    size_t cap = 0;

    for (size_t i = 0; i < page->n_items; i++) {
        const struct page_item *item = &page->items[i];
        struct node_status st;

        buf_reset(&text);
        if (item->id == own || !is_stale(first, ages, item->text, item->id)) {
            (void)json_value_string(json_index_find(&item->fields, "status"),
                                    &text);
        }
        if (node_status_read(buf_bytes(&text), &st) && st.id == item->id) {
            s->statuses =
                xgrow(s->statuses, &cap, s->n_statuses + 1, sizeof(st));
            s->statuses[s->n_statuses++] = st;
        } else {
            node_status_release(&st);
        }
    }
    buf_release(&text);
}

/* Return the status for member `id`, or NULL. We ignore a status from a
 * different cluster, because a foreign node may have taken over the member's
 * URL. */
static const struct node_status *status_of(const struct survey *s, uint64_t id)
{
    for (size_t i = 0; i < s->n_statuses; i++) {
        const struct node_status *st = &s->statuses[i];

        if (st->id == id &&
            (s->own == NULL || strcmp(st->cluster, s->own->cluster) == 0)) {
            return st;
        }
    }
    return NULL;
}

/* Return the current leader's id, or 0. A deposed leader that is cut off still
 * claims to lead for a while, so we believe the status with the highest term
 * that names a leader. */
static uint64_t latest_leader(const struct survey *s)
{
    const struct node_status *latest = s->own;

    for (size_t i = 0; i < s->n_statuses; i++) {
        const struct node_status *st = status_of(s, s->statuses[i].id);

        if (st != NULL && st->leader != 0 &&
            (st->term > latest->term || latest->leader == 0)) {
            latest = st;
        }
    }
    return latest->leader;
}

/* Return whether the members have changed since the leader wrote its status.
 * That status can be a second older than the asked member's. */
static bool has_changed_since_leader(const struct survey *s)
{
    if (s->leader == NULL || s->own->commit <= s->leader->commit) {
        return false;
    }
    for (size_t i = 0; i < s->own->n_members; i++) {
        if (node_status_find(s->leader, s->own->members[i].id) == NULL) {
            return true;
        }
    }
    return s->own->n_members != s->leader->n_members;
}

/* --- nodes that wait --- */

static enum survey_cause read_cause(struct bytes word)
{
    static const char *const words[] = {
        [SURVEY_FOR_SEAT] = "\"seat\"",
        [SURVEY_FOR_DATA] = "\"data\"",
        [SURVEY_FOR_LEADER] = "\"leader\"",
        [SURVEY_FOR_VOTE] = "\"vote\"",
    };

    for (size_t i = SURVEY_FOR_SEAT; i < ARRAY_LEN(words); i++) {
        if (text_is(word, words[i])) {
            return (enum survey_cause)i;
        }
    }
    return SURVEY_FOR_OTHER;
}

/* `reason` is the name of the field that has the node's explanation. */
static struct survey_wait read_wait(const struct json_index *ix,
                                    const char *reason)
{
    uint64_t total = json_value_u64(json_index_find(ix, "transfer_bytes"));
    uint64_t done = json_value_u64(json_index_find(ix, "transferred"));

    return (struct survey_wait){
        .reason = json_value_text(json_index_find(ix, reason)),
        .cause = read_cause(json_index_find(ix, "cause")),
        .progress = {min_u64(done, total), total},
    };
}

static struct survey_wait copy_wait(struct survey_wait wait)
{
    wait.reason = xstrdup(wait.reason);
    return wait;
}

static void add_listed(struct survey *s, struct survey_node node)
{
    s->listed = xrealloc_array(s->listed, s->n_listed + 1, sizeof(node));
    s->listed[s->n_listed++] = node;
}

static void read_listed(struct bytes items, struct survey *s)
{
    struct bytes item;

    while (s->n_listed < MEMBERS_MAX && json_field_take_item(&items, &item)) {
        struct json_index ix;

        json_index_read(item, &ix);
        add_listed(s, (struct survey_node){json_field_text(item, "name"),
                                           json_field_text(item, "url"),
                                           read_wait(&ix, "waits_for")});
        json_index_release(&ix);
    }
}

static struct survey_node *find_listed(const struct survey *s, const char *url)
{
    for (size_t i = 0; i < s->n_listed; i++) {
        if (strcmp(s->listed[i].url, url) == 0) {
            return &s->listed[i];
        }
    }
    return NULL;
}

const struct survey_node *survey_find_listed(const struct survey *s,
                                             const char *url)
{
    return find_listed(s, url);
}

/* A node on its way to a seat can miss a poll of the asked member. The leader
 * still knows that it is coming, so we list it as waiting for its seat, unless
 * it has given another reason itself. */
static void read_arriving(struct bytes items, struct survey *s)
{
    struct bytes item;

    while (s->n_listed < MEMBERS_MAX && json_field_take_item(&items, &item)) {
        char *url = json_field_text(item, "url");

        if (find_listed(s, url) == NULL) {
            add_listed(s, (struct survey_node){json_field_text(item, "name"),
                                               xstrdup(url),
                                               {.reason = xstrdup("")}});
        }
        struct survey_wait *wait = &find_listed(s, url)->wait;

        if (wait->reason[0] == '\0') {
            wait->cause = SURVEY_FOR_SEAT;
        }
        xfree(url);
    }
}

void survey_add_listed(struct survey *s, const struct survey *other)
{
    for (size_t i = 0; i < other->n_listed; i++) {
        const struct survey_node *node = &other->listed[i];

        if (survey_find_listed(s, node->url) == NULL) {
            add_listed(s, (struct survey_node){xstrdup(node->name),
                                               xstrdup(node->url),
                                               copy_wait(node->wait)});
        }
    }
}

/* --- state of each member --- */

/* Return the fields of the page's item for member `id`. They are empty if there
 * is no such item. */
static const struct json_index *find_item(const struct page *page, uint64_t id)
{
    static const struct json_index none;

    for (size_t i = 0; i < page->n_items; i++) {
        if (page->items[i].id == id) {
            return &page->items[i].fields;
        }
    }
    return &none;
}

/* Return whether the member gets a vote as soon as it has caught up. */
static bool is_new(const struct survey_member *m)
{
    return strcmp(m->role, "learner") == 0;
}

/* Return what the member says that it waits for. `item` is its object in the
 * page. */
static struct survey_wait wait_of(const struct survey *s,
                                  const struct survey_member *m,
                                  const struct json_index *item)
{
    const struct survey_node *node = survey_find_listed(s, m->listed.url);

    if (m->status != NULL) {
        return read_wait(&m->status->fields, "waits_for");
    }
    /* The asked member may not have polled a node that has just started, or was
     * just added. It may still have heard from it as a node of --members. */
    if (node != NULL && (is_new(m) || node->wait.cause == SURVEY_FOR_SEAT) &&
        json_index_find(item, "waits_for").len == 0) {
        return copy_wait(node->wait);
    }
    return read_wait(item, "waits_for");
}

/* Return whether a member without a status is on its way to getting the data.
 * A node with an empty disk asks for a new id, opens its files, connects to the
 * leader, and receives a snapshot. To the operator, these steps are one. */
static bool is_joining(const struct survey *s, const struct survey_member *m)
{
    const struct listed_member *here = node_status_find(s->own, m->listed.id);
    enum survey_cause cause = m->wait.cause;

    if (s->leader == NULL || m->status != NULL) {
        return false;
    }
    if (cause == SURVEY_FOR_SEAT || cause == SURVEY_FOR_VOTE) {
        return true;
    }
    if (!is_new(m)) {
        return false;
    }
    /* With --members, the leader has only added it because it could reach
     * it. */
    return m->listed.is_connected ||
           (s->own->has_seat && (cause != SURVEY_FOR_OTHER ||
                                 (here != NULL && here->is_connected)));
}

/* Return whether the page has a status of this member that we did not read,
 * because it is stale. */
static bool has_stale_status(const struct survey *s, uint64_t id,
                             const struct json_index *item)
{
    for (size_t i = 0; i < s->n_statuses; i++) {
        if (s->statuses[i].id == id) {
            return false;
        }
    }
    return text_starts_with(json_index_find(item, "status"), "\"");
}

/* Return the state of a member for which we have no current status. */
static enum survey_state state_of_silent(const struct survey_member *m,
                                         bool has_old_status, bool is_asking)
{
    if (m->wait.reason[0] != '\0') {
        return m->listed.is_behind ? SURVEY_CATCHING_UP : SURVEY_WAITING;
    }
    if (is_asking || (has_old_status && !m->listed.is_cut_off)) {
        return SURVEY_UNKNOWN;
    }
    if (m->listed.is_connected) {
        return SURVEY_UNREACHABLE;
    }
    return m->listed.is_awaited ? SURVEY_NOT_STARTED : SURVEY_DOWN;
}

static bool misses_voter(const struct node_status *st, uint64_t id)
{
    const struct listed_member *m = node_status_find(st, id);

    return m != NULL && m->is_cut_off && strcmp(m->role, "voter") == 0;
}

/* Two followers that have no link with each other both answer the leader. But
 * they could not elect a new one, so we may only count on one of them. Return
 * whether `m` is the one with the higher id in such a pair. */
static bool is_apart_from_follower(const struct survey *s,
                                   const struct survey_member *m)
{
    for (size_t i = 0; i < s->n_statuses; i++) {
        const struct node_status *other = &s->statuses[i];

        if (other != s->leader && m->status != s->leader &&
            other->id < m->listed.id && misses_voter(other, m->listed.id) &&
            misses_voter(m->status, other->id)) {
            return true;
        }
    }
    return false;
}

static enum survey_state state_of_answering(const struct survey *s,
                                            const struct survey_member *m)
{
    const struct listed_member *here = node_status_find(s->own, m->listed.id);

    if (m->listed.is_cut_off || here == NULL || here->is_cut_off ||
        is_apart_from_follower(s, m)) {
        return SURVEY_UNREACHABLE;
    }
    if (m->is_corrupt) {
        return SURVEY_UNHEALTHY;
    }
    if (m->listed.is_behind) {
        return SURVEY_CATCHING_UP;
    }
    return m->status->is_healthy ? SURVEY_UP : SURVEY_UNHEALTHY;
}

static void add_member(struct survey *s, const struct page *page,
                       const struct listed_member *listed, uint64_t leader)
{
    struct survey_member *m = &s->members[s->n_members++];
    const struct json_index *item = find_item(page, listed->id);
    bool is_old = has_stale_status(s, listed->id, item);

    m->listed = *listed;
    m->status = status_of(s, listed->id);
    m->is_voter = strcmp(listed->role, "voter") == 0;
    m->role = listed->id == leader ? "leader"
              : listed->is_copy    ? "copy"
                                   : listed->role;
    m->is_corrupt = node_status_warns(m->status, WARNING_ALARM_CORRUPT);
    m->wait = wait_of(s, m, item);
    m->state = is_joining(s, m)    ? SURVEY_CATCHING_UP
               : m->status == NULL ? state_of_silent(m, is_old, page->is_asking)
                                   : state_of_answering(s, m);
    s->n_voters += m->is_voter;
    s->spare += m->is_voter && m->state == SURVEY_UP;
    s->is_complete &=
        m->status != NULL || (listed->is_cut_off && !page->is_asking);
}

/* Fill in s->members. We take the details of each from the leader if we can,
 * because only the leader knows who has caught up. */
static void add_members(struct survey *s, const struct page *page,
                        uint64_t leader)
{
    const struct node_status *newest =
        s->leader == NULL || s->is_changing ? s->own : s->leader;

    s->members = xcalloc(newest->n_members, sizeof(*s->members));
    for (size_t i = 0; i < newest->n_members; i++) {
        const struct listed_member *listed = &newest->members[i];
        const struct listed_member *better =
            s->is_changing ? node_status_find(s->leader, listed->id) : NULL;

        add_member(s, page, better != NULL ? better : listed, leader);
    }
    s->spare -= s->n_voters / 2 + 1;
}

/* --- who may be restarted --- */

static bool has_unknown_voter(const struct survey *s)
{
    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].is_voter && s->members[i].state == SURVEY_UNKNOWN) {
            return true;
        }
    }
    return false;
}

static enum survey_restart restart_of(const struct survey *s,
                                      const struct survey_member *m)
{
    bool is_allowed = s->leader != NULL && m->listed.is_safe &&
                      !s->is_changing && m->state != SURVEY_UNKNOWN;

    /* A restart does not mend corrupt data, so nothing should suggest one. */
    if (m->is_corrupt || (m->status != NULL && m->listed.is_unsafe)) {
        return SURVEY_RESTART_UNSAFE;
    }
    if (is_allowed && s->spare >= (m->is_voter && m->state == SURVEY_UP)) {
        return SURVEY_RESTART_SAFE;
    }
    /* The leader counts on a voter that we know is not up. */
    if (is_allowed && m->status != NULL && !has_unknown_voter(s)) {
        return SURVEY_RESTART_UNSAFE;
    }
    return SURVEY_RESTART_UNKNOWN;
}

/* --- the whole survey --- */

static bool evaluate(struct bytes first, const struct page *page,
                     struct survey *s)
{
    *s = (struct survey){
        .wait = read_wait(&page->fields, "message"),
        .is_complete = !text_is(field_of(page, "asking_listed"), "true"),
    };
    read_listed(field_of(page, "listed"), s);
    read_statuses(first, page, s);
    s->own = status_of(s, json_value_u64(field_of(page, "id")));
    if (s->own == NULL) {
        return false;
    }
    uint64_t leader = latest_leader(s);
    const struct node_status *named = status_of(s, leader);

    s->leader = named != NULL && named->leader == leader ? named : NULL;
    if (s->leader != NULL) {
        read_arriving(node_status_field(s->leader, "arriving"), s);
    }
    s->is_changing = has_changed_since_leader(s);
    s->is_complete &= !s->is_changing;
    if (field_of(page, "protection").len > 0) {
        s->port_flags = json_value_text(field_of(page, "protection"));
    }
    add_members(s, page, leader);
    for (size_t i = 0; i < s->n_members; i++) {
        s->members[i].restart = restart_of(s, &s->members[i]);
    }
    return true;
}

bool survey_read(struct bytes first, struct bytes page, struct survey *s)
{
    struct page parsed;

    read_page(page, &parsed);
    bool has_own = evaluate(first, &parsed, s);

    release_page(&parsed);
    return has_own;
}

const struct survey_member *survey_find(const struct survey *s, uint64_t id)
{
    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].listed.id == id) {
            return &s->members[i];
        }
    }
    return NULL;
}

void survey_release(struct survey *s)
{
    for (size_t i = 0; i < s->n_statuses; i++) {
        node_status_release(&s->statuses[i]);
    }
    for (size_t i = 0; i < s->n_members; i++) {
        xfree(s->members[i].wait.reason);
    }
    for (size_t i = 0; i < s->n_listed; i++) {
        xfree(s->listed[i].name);
        xfree(s->listed[i].url);
        xfree(s->listed[i].wait.reason);
    }
    xfree(s->wait.reason);
    xfree(s->port_flags);
    xfree(s->listed);
    xfree(s->statuses);
    xfree(s->members);
    *s = (struct survey){0};
}
