/* Takes a survey by polling one member until it has a fresh status from all
 * others (see survey.h). If a member is disconnected, we wait for it only while
 * the page has the flag "asking". survey_read evaluates each page from
 * scratch. */

#include "src/client/survey.h"

#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/client/cluster_calls.h"
#include "src/client/login.h"
#include "src/client/json_field.h"

#define POLL_MS 100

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
    };

    return names[state];
}

/* --- statuses in a page --- */

static void read_statuses(struct bytes first, struct bytes page,
                          struct survey *s)
{
    uint64_t own = json_field_u64(page, "id");
    struct bytes items = json_field(page, "members");
    struct bytes item;
    struct buf text = {0};
    size_t cap = 0;

    while (s->n_statuses < MEMBERS_MAX && json_field_take_item(&items, &item)) {
        uint64_t id = json_field_u64(item, "id");
        struct node_status st;

        buf_reset(&text);
        if (id == own ||
            memmem(first.data, first.len, item.data, item.len) == NULL) {
            (void)json_field_string(item, "status", &text);
        }
        if (client_read_status(buf_bytes(&text), &st) && st.id == id) {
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

/* --- the nodes of --members --- */

static void read_listed(struct bytes page, struct survey *s)
{
    struct bytes items = json_field(page, "listed");
    struct bytes item;
    size_t cap = 0;

    while (s->n_listed < MEMBERS_MAX && json_field_take_item(&items, &item)) {
        s->listed = xgrow(s->listed, &cap, s->n_listed + 1, sizeof(*s->listed));
        s->listed[s->n_listed++] = (struct survey_node){
            .name = json_field_text(item, "name"),
            .url = json_field_text(item, "url"),
            .waits_for = json_field_text(item, "waits_for"),
        };
    }
}

/* --- state of each member --- */

/* Return the JSON object for member `id` in `page`, or an empty value. */
static struct bytes find_item(struct bytes page, uint64_t id)
{
    struct bytes items = json_field(page, "members");
    struct bytes item;

    while (json_field_take_item(&items, &item)) {
        if (json_field_u64(item, "id") == id) {
            return item;
        }
    }
    return text_bytes("");
}

static enum survey_state state_of(const struct survey *s,
                                  const struct survey_member *m)
{
    const struct listed_member *here = node_status_find(s->own, m->listed.id);

    if (m->status == NULL && m->waits_for[0] != '\0') {
        return m->listed.is_behind ? SURVEY_CATCHING_UP : SURVEY_WAITING;
    }
    if (m->status == NULL && m->listed.is_connected) {
        return SURVEY_UNREACHABLE;
    }
    if (m->status == NULL) {
        return m->listed.is_awaited ? SURVEY_NOT_STARTED : SURVEY_DOWN;
    }
    if (m->listed.is_cut_off || here == NULL || here->is_cut_off) {
        return SURVEY_UNREACHABLE;
    }
    if (m->listed.is_behind) {
        return SURVEY_CATCHING_UP;
    }
    return m->status->is_healthy ? SURVEY_UP : SURVEY_UNHEALTHY;
}

static void add_member(struct survey *s, struct bytes page,
                       const struct listed_member *listed, uint64_t leader)
{
    struct survey_member *m = &s->members[s->n_members++];

    m->listed = *listed;
    m->status = status_of(s, listed->id);
    m->waits_for =
        json_field_text(m->status != NULL ? buf_bytes(&m->status->json)
                                          : find_item(page, listed->id),
                        "waits_for");
    m->is_voter = strcmp(listed->role, "voter") == 0;
    m->role = listed->id == leader ? "leader"
              : listed->is_copy    ? "copy"
                                   : listed->role;
    m->state = state_of(s, m);
    s->n_voters += m->is_voter;
    s->spare += m->is_voter && m->state == SURVEY_UP;
    s->is_complete &=
        m->status != NULL ||
        (listed->is_cut_off && !json_field_is_true(page, "asking"));
}

bool survey_read(struct bytes first, struct bytes page, struct survey *s)
{
    const struct node_status *best;
    uint64_t leader;

    *s = (struct survey){.is_complete =
                             !json_field_is_true(page, "asking_listed")};
    read_listed(page, s);
    read_statuses(first, page, s);
    s->own = status_of(s, json_field_u64(page, "id"));
    if (s->own == NULL) {
        return false;
    }
    leader = latest_leader(s);
    best = status_of(s, leader);
    s->leader = best != NULL && best->leader == leader ? best : NULL;
    best = s->leader != NULL ? s->leader : s->own;
    s->members = xcalloc(best->n_members, sizeof(*s->members));
    for (size_t i = 0; i < best->n_members; i++) {
        add_member(s, page, &best->members[i], leader);
    }
    s->spare -= s->n_voters / 2 + 1;
    for (size_t i = 0; i < s->n_members; i++) {
        struct survey_member *m = &s->members[i];

        m->may_restart = s->leader != NULL && m->listed.is_safe &&
                         s->spare >= (m->is_voter && m->state == SURVEY_UP);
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
    return NULL;
}

void survey_release(struct survey *s)
{
    for (size_t i = 0; i < s->n_statuses; i++) {
        node_status_release(&s->statuses[i]);
    }
    for (size_t i = 0; i < s->n_members; i++) {
        xfree(s->members[i].waits_for);
    }
    for (size_t i = 0; i < s->n_listed; i++) {
        xfree(s->listed[i].name);
        xfree(s->listed[i].url);
        xfree(s->listed[i].waits_for);
    }
    xfree(s->listed);
    xfree(s->statuses);
    xfree(s->members);
    *s = (struct survey){0};
}

/* --- requests for the page --- */

/* Return whether a request with this result has a body worth parsing. A waiting
 * node sends its page with status 503. We also accept 404, so that we can tell
 * the operator that this is not a member's client URL. */
static bool has_page(int rc)
{
    return rc == 0 || rc == ERR_NO_LEADER || rc == ERR_NOT_FOUND;
}

#define ACCEPT "Accept: application/vnd.raftexample.cluster+json\r\n"

/* Fetch the page with a user's password. We do not ask for a token first as
 * other requests do, because that would fail without a leader. */
static int fetch_with_password(const struct endpoint *to,
                               const struct login *login, struct http_answer *a,
                               struct errmsg *em)
{
    struct http_call c = {.method = "GET", .target = "/"};
    struct buf both = {0};
    struct buf fields = {0};

    buf_append(&both, login->user.data, login->user.len);
    buf_append_byte(&both, ':');
    buf_append(&both, login->password.data, login->password.len);
    buf_append_str(&fields, ACCEPT "Authorization: Basic ");
    text_put_base64(&fields, buf_bytes(&both));
    buf_append_str(&fields, "\r\n");
    c.fields = buf_cstr(&fields);
    int rc = cluster_call(to, &c, a, em);

    if (a->status == 401) {
        (void)errmsg_text(
            em, rc,
            "%s does not accept the user and password in RAFTEXAMPLE_USER",
            to->url);
    }
    buf_release(&both);
    buf_release(&fields);
    return rc;
}

/* Fetch the page. Only some ports need a login for it, and these have TLS. */
static int fetch(const struct endpoint *to, struct http_answer *a,
                 struct errmsg *em)
{
    static const struct http_call c = {
        .method = "GET", .target = "/", .fields = ACCEPT};
    struct endpoint anonymous = *to;

    anonymous.login = NULL;
    int rc = cluster_call(&anonymous, &c, a, em);

    if (a->status != 401 || to->login == NULL ||
        !text_starts_with(text_bytes(to->url), "https://")) {
        return rc;
    }
    http_answer_release(a);
    return fetch_with_password(&anonymous, to->login, a, em);
}

int survey_take(const struct endpoint *to, uint64_t patience_ms,
                struct survey *out, struct errmsg *em)
{
    struct http_answer first;
    struct http_answer page = {0};
    struct bytes latest;
    int rc;

    *out = (struct survey){0};
    rc = fetch(to, &first, em);
    latest = buf_bytes(&first.body);
    for (uint64_t ms = 0; has_page(rc); ms += POLL_MS) {
        bool has_own = survey_read(buf_bytes(&first.body), latest, out);
        bool is_waiting = rc == ERR_NO_LEADER;

        /* A new node appears in its own member list only after it has applied
         * its first log entries. */
        if (!has_own && json_field_u64(latest, "id") != 0) {
            rc = errmsg_text(
                em, ERR_PENDING,
                "%s is starting, and does not list its members yet", to->url);
            break;
        }
        if (!has_own && !is_waiting) {
            rc = errmsg_text(em, ERR_MALFORMED,
                             "%s does not report the state of its "
                             "cluster: " CLUSTER_OTHER_URL,
                             to->url);
            break;
        }
        if (out->is_complete || ms >= patience_ms) {
            break;
        }
        survey_release(out);
        http_answer_release(&page);
        uv_sleep(POLL_MS);
        rc = fetch(to, &page, em);
        latest = buf_bytes(&page.body);
    }
    http_answer_release(&first);
    http_answer_release(&page);
    return rc;
}

int survey_check_release(const struct endpoint *to, struct errmsg *em)
{
    struct survey s;
    struct errmsg why;
    int rc = survey_take(to, 0, &s, &why);

    if (rc == 0) {
        rc = node_status_check_release(s.own, to->url, em);
    } else if (rc == ERR_TIMED_OUT || rc == UV_ETIMEDOUT) {
        *em = why;
    } else {
        rc = 0;
    }
    survey_release(&s);
    return rc;
}
