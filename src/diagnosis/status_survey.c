/* Collects the answers of the members, and works out the state of each (see
 * status_survey.h). This code does no I/O. */

#include "src/diagnosis/status_survey.h"

#include <inttypes.h>
#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"

const char *survey_role_word(const char *role)
{
    bool is_non_voter =
        strcmp(role, "learner") == 0 || strcmp(role, "copy") == 0;

    return is_non_voter ? "non-voter" : role;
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

/* --- the answers of the members --- */

void survey_add_answer(struct survey *s, uint64_t id, struct bytes status,
                       bool is_stale, struct survey_wait wait)
{
    struct node_status st = {};
    bool is_usable = !is_stale && node_status_read(status, &st) && st.id == id;

    if (is_usable) {
        s->statuses =
            xrealloc_array(s->statuses, s->n_statuses + 1, sizeof(st));
        s->statuses[s->n_statuses++] = st;
    } else {
        node_status_release(&st);
    }
    s->answers =
        xrealloc_array(s->answers, s->n_answers + 1, sizeof(*s->answers));
    s->answers[s->n_answers++] =
        (struct survey_answer){id, status.len > 0 && !is_usable, wait};
}

/* Return the answer of member `id`. It is empty if the asked member does not
 * know that member yet. */
static struct survey_answer answer_of(const struct survey *s, uint64_t id)
{
    static char no_reason[] = "";

    for (size_t i = 0; i < s->n_answers; i++) {
        if (s->answers[i].id == id) {
            return s->answers[i];
        }
    }
    return (struct survey_answer){.wait.reason = no_reason};
}

/* Return the status for member `id`, or NULL. We ignore a status from a
 * different cluster, because a foreign node may have taken over the member's
 * URL. */
static const struct node_status *status_of(const struct survey *s, uint64_t id)
{
    for (size_t i = 0; i < s->n_statuses; i++) {
        const struct node_status *st = &s->statuses[i];

        if (st->id == id &&
            (s->own == nullptr || strcmp(st->cluster, s->own->cluster) == 0)) {
            return st;
        }
    }
    return nullptr;
}

/* Return the status that knows best who leads. A deposed leader that is cut off
 * still claims to lead for a while, so we believe the status with the highest
 * term that names a leader. */
static const struct node_status *latest_status(const struct survey *s)
{
    const struct node_status *latest = s->own;

    for (size_t i = 0; i < s->n_statuses; i++) {
        const struct node_status *st = status_of(s, s->statuses[i].id);

        if (st != nullptr && st->leader != 0 &&
            (st->term > latest->term || latest->leader == 0)) {
            latest = st;
        }
    }
    return latest;
}

/* Return whether `st` was written before its member won the election for
 * `term`. */
static bool is_before_election(const struct node_status *st, uint64_t term)
{
    return st->term < term ||
           (st->term == term &&
            text_is(node_status_field(st, "role"), "\"candidate\""));
}

/* Return whether the members have changed since the leader wrote its status.
 * That status can be a second older than the asked member's. */
static bool has_changed_since_leader(const struct survey *s)
{
    if (s->leader == nullptr || s->own->commit <= s->leader->commit) {
        return false;
    }
    for (size_t i = 0; i < s->own->n_members; i++) {
        if (node_status_find(s->leader, s->own->members[i].id) == nullptr) {
            return true;
        }
    }
    return s->own->n_members != s->leader->n_members;
}

/* --- nodes that wait --- */

static const char *const cause_words[] = {
    [SURVEY_FOR_OTHER] = "",    [SURVEY_FOR_SEAT] = "seat",
    [SURVEY_FOR_DATA] = "data", [SURVEY_FOR_LEADER] = "leader",
    [SURVEY_FOR_VOTE] = "vote", [SURVEY_FOR_RECOVERY] = "recover",
};

const char *survey_cause_word(enum survey_cause cause)
{
    return cause_words[cause];
}

/* Return a copy of `text` that is safe to print on a terminal. */
static char *copy_shown(const char *text)
{
    AUTO_BUF shown = {};

    text_put_shown(&shown, text_bytes(text));
    return xstrdup(buf_cstr(&shown));
}

struct survey_wait survey_wait_of(const char *reason, const char *cause)
{
    struct survey_wait wait = {.reason = copy_shown(reason)};

    for (size_t i = 0; i < ARRAY_LEN(cause_words); i++) {
        if (strcmp(cause, cause_words[i]) == 0) {
            wait.cause = (enum survey_cause)i;
        }
    }
    return wait;
}

struct survey_wait survey_read_wait(const struct json_index *fields,
                                    const char *reason)
{
    uint64_t total = json_value_u64(json_index_find(fields, "transfer_bytes"));
    uint64_t done = json_value_u64(json_index_find(fields, "transferred"));
    AUTO_FREE char *text = json_value_text(json_index_find(fields, reason));
    char cause[16];

    json_value_shown(json_index_find(fields, "cause"), cause, sizeof(cause));
    struct survey_wait wait = survey_wait_of(text, cause);

    wait.progress = (struct survey_progress){min_u64(done, total), total};
    return wait;
}

static struct survey_wait copy_wait(struct survey_wait wait)
{
    wait.reason = xstrdup(wait.reason);
    return wait;
}

void survey_add_node(struct survey *s, const char *name, const char *url,
                     struct survey_wait wait)
{
    s->listed = xrealloc_array(s->listed, s->n_listed + 1, sizeof(*s->listed));
    s->listed[s->n_listed++] =
        (struct survey_node){copy_shown(name), copy_shown(url), wait};
}

/* Add the node in the JSON object `item` to s->listed. */
static void read_node(struct bytes item, struct survey *s)
{
    AUTO_FREE char *name = json_field_text(item, "name");
    AUTO_FREE char *url = json_field_text(item, "url");
    AUTO(json_index_release) struct json_index fields = {};

    json_index_read(item, &fields);
    survey_add_node(s, name, url, survey_read_wait(&fields, "waits_for"));
}

static struct survey_node *find_listed(const struct survey *s, const char *url)
{
    for (size_t i = 0; i < s->n_listed; i++) {
        if (strcmp(s->listed[i].url, url) == 0) {
            return &s->listed[i];
        }
    }
    return nullptr;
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
        AUTO_FREE char *url = json_field_text(item, "url");

        if (find_listed(s, url) == nullptr) {
            read_node(item, s);
        }
        struct survey_wait *wait = &find_listed(s, url)->wait;

        if (wait->reason[0] == '\0') {
            wait->cause = SURVEY_FOR_SEAT;
        }
    }
}

void survey_add_listed(struct survey *s, const struct survey *other)
{
    for (size_t i = 0; i < other->n_listed; i++) {
        const struct survey_node *node = &other->listed[i];

        if (survey_find_listed(s, node->url) == nullptr) {
            survey_add_node(s, node->name, node->url, copy_wait(node->wait));
        }
    }
}

/* --- state of each member --- */

/* Return whether the member gets a vote as soon as it has caught up. */
static bool is_new(const struct survey_member *m)
{
    return strcmp(m->role, "learner") == 0;
}

/* Return what the member says that it waits for. */
static struct survey_wait wait_of(const struct survey *s,
                                  const struct survey_member *m)
{
    const struct survey_node *node = survey_find_listed(s, m->listed.url);
    struct survey_wait answered = answer_of(s, m->listed.id).wait;

    if (m->status != nullptr) {
        return survey_read_wait(&m->status->fields, "waits_for");
    }
    /* The asked member may not have polled a node that has just started, or was
     * just added. It may still have heard from it as a node of --members. */
    if (node != nullptr && (is_new(m) || node->wait.cause == SURVEY_FOR_SEAT) &&
        answered.reason[0] == '\0') {
        return copy_wait(node->wait);
    }
    return copy_wait(answered);
}

/* Return whether a member without a status is on its way to getting the data.
 * A node with an empty disk asks for a new id, opens its files, connects to the
 * leader, and receives a snapshot. To the operator, these steps are one. */
static bool is_joining(const struct survey *s, const struct survey_member *m)
{
    const struct listed_member *here = node_status_find(s->own, m->listed.id);
    enum survey_cause cause = m->wait.cause;

    if (s->leader == nullptr || m->status != nullptr) {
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
                                 (here != nullptr && here->is_connected)));
}

/* Return the state of a member for which we have no current status. */
static enum survey_state state_of_silent(const struct survey *s,
                                         const struct survey_member *m)
{
    bool is_stale = answer_of(s, m->listed.id).has_stale_status ||
                    m->listed.id == s->elected;

    if (m->wait.reason[0] != '\0') {
        return m->listed.is_behind ? SURVEY_CATCHING_UP : SURVEY_WAITING;
    }
    if (s->is_asking || (is_stale && !m->listed.is_cut_off)) {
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

    return m != nullptr && m->is_cut_off && strcmp(m->role, "voter") == 0;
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

    if (m->listed.is_cut_off || here == nullptr || here->is_cut_off ||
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

static void add_member(struct survey *s, const struct listed_member *listed,
                       uint64_t leader)
{
    struct survey_member *m = &s->members[s->n_members++];

    m->listed = *listed;
    m->status = listed->id == s->elected ? nullptr : status_of(s, listed->id);
    m->is_voter = strcmp(listed->role, "voter") == 0;
    m->role = listed->is_copy ? "copy" : listed->role;
    m->is_corrupt = node_status_warns(m->status, WARNING_ALARM_CORRUPT);
    m->wait = wait_of(s, m);
    m->state = is_joining(s, m)       ? SURVEY_CATCHING_UP
               : m->status == nullptr ? state_of_silent(s, m)
                                      : state_of_answering(s, m);
    /* The others go on naming a leader for a moment after it has died or
     * resigned. We only call it so if it agrees, or may still do so. */
    if (listed->id == leader &&
        (s->leader != nullptr || m->state == SURVEY_UNKNOWN)) {
        m->role = "leader";
    }
    s->n_voters += m->is_voter;
    s->spare += m->is_voter && m->state == SURVEY_UP;
    s->is_complete &=
        m->status != nullptr || (listed->is_cut_off && !s->is_asking);
}

/* With --members, the ids depend on the order in which the nodes have joined,
 * and mean nothing to the operator. So we order by name if there is one. */
static int compare_members(const void *left, const void *right)
{
    const struct listed_member *a =
        &((const struct survey_member *)left)->listed;
    const struct listed_member *b =
        &((const struct survey_member *)right)->listed;
    int order =
        strcmp(a->is_named ? a->label : "", b->is_named ? b->label : "");

    return order != 0 ? order : (a->id > b->id) - (a->id < b->id);
}

/* Fill in s->members. We take the details of each from the leader if we can,
 * because only the leader knows who has caught up. */
static void add_members(struct survey *s, uint64_t leader)
{
    const struct node_status *newest =
        s->leader == nullptr || s->is_changing ? s->own : s->leader;

    s->members = xcalloc(newest->n_members, sizeof(*s->members));
    for (size_t i = 0; i < newest->n_members; i++) {
        const struct listed_member *listed = &newest->members[i];
        const struct listed_member *better =
            s->is_changing ? node_status_find(s->leader, listed->id) : nullptr;

        add_member(s, better != nullptr ? better : listed, leader);
    }
    qsort(s->members, s->n_members, sizeof(*s->members), compare_members);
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
    bool is_allowed = s->leader != nullptr && m->listed.is_safe &&
                      !s->is_changing && m->state != SURVEY_UNKNOWN;

    /* A restart does not mend corrupt data, so nothing should suggest one. */
    if (m->is_corrupt || (m->status != nullptr && m->listed.is_unsafe)) {
        return SURVEY_RESTART_UNSAFE;
    }
    if (is_allowed && s->spare >= (m->is_voter && m->state == SURVEY_UP)) {
        return SURVEY_RESTART_SAFE;
    }
    /* The leader counts on a voter that we know is not up. */
    if (is_allowed && m->status != nullptr && !has_unknown_voter(s)) {
        return SURVEY_RESTART_UNSAFE;
    }
    return SURVEY_RESTART_UNKNOWN;
}

/* --- the whole survey --- */

bool survey_evaluate(struct survey *s, uint64_t own_id)
{
    s->is_complete = !s->is_asking_listed;
    s->own = status_of(s, own_id);
    if (s->own == nullptr) {
        return false;
    }
    const struct node_status *latest = latest_status(s);
    uint64_t leader = latest->leader;
    const struct node_status *named = status_of(s, leader);

    s->leader = named != nullptr && named->leader == leader ? named : nullptr;
    if (s->leader != nullptr) {
        read_arriving(node_status_field(s->leader, "arriving"), s);
    } else if (named != nullptr && named != s->own &&
               is_before_election(named, latest->term)) {
        s->elected = leader;
    }
    s->is_changing = has_changed_since_leader(s);
    s->is_complete &= !s->is_changing;
    add_members(s, leader);
    for (size_t i = 0; i < s->n_members; i++) {
        s->members[i].restart = restart_of(s, &s->members[i]);
    }
    return true;
}

const struct survey_member *survey_find(const struct survey *s, uint64_t id)
{
    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].listed.id == id) {
            return &s->members[i];
        }
    }
    return nullptr;
}

void survey_release(struct survey *s)
{
    for (size_t i = 0; i < s->n_statuses; i++) {
        node_status_release(&s->statuses[i]);
    }
    for (size_t i = 0; i < s->n_answers; i++) {
        xfree(s->answers[i].wait.reason);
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
    xfree(s->answers);
    xfree(s->members);
    *s = (struct survey){};
}

/* --- a survey from a cluster page --- */

/* Add the answer in `item`, which is an object in the array "members" of
 * `page`. */
static void read_answer(struct bytes first, const struct json_index *page,
                        struct bytes item, struct survey *s)
{
    AUTO(json_index_release) struct json_index fields = {};
    AUTO_BUF status = {};
    char name[24];

    json_index_read(item, &fields);
    uint64_t id = json_value_u64(json_index_find(&fields, "id"));

    (void)snprintf(name, sizeof(name), "%" PRIu64, id);
    uint64_t age_ms = json_field_u64(json_index_find(page, "ages_ms"), name);
    bool is_stale =
        id != json_value_u64(json_index_find(page, "id")) &&
        (age_ms >= SURVEY_OVERDUE_MS ||
         memmem(first.data, first.len, item.data, item.len) != nullptr);

    (void)json_value_string(json_index_find(&fields, "status"), &status);
    survey_add_answer(s, id, buf_bytes(&status), is_stale,
                      survey_read_wait(&fields, "waits_for"));
}

bool survey_read(struct bytes first, struct bytes page, struct survey *s)
{
    struct json_index fields;
    struct bytes item;

    json_index_read(page, &fields);
    struct bytes members = json_index_find(&fields, "members");
    struct bytes listed = json_index_find(&fields, "listed");
    struct bytes flags = json_index_find(&fields, "protection");
    uint64_t own_id = json_value_u64(json_index_find(&fields, "id"));

    *s = (struct survey){
        .is_asking = text_is(json_index_find(&fields, "asking"), "true"),
        .is_asking_listed =
            text_is(json_index_find(&fields, "asking_listed"), "true"),
        .wait = survey_read_wait(&fields, "message"),
        .port_flags = flags.len > 0 ? json_value_text(flags) : nullptr,
    };
    while (s->n_answers < MEMBERS_MAX &&
           json_field_take_item(&members, &item)) {
        read_answer(first, &fields, item, s);
    }
    while (s->n_listed < MEMBERS_MAX && json_field_take_item(&listed, &item)) {
        read_node(item, s);
    }
    json_index_release(&fields);
    return survey_evaluate(s, own_id);
}
