/* Keeps a node from serving beside another history (compare.h).
 *
 * A node holds back its clients from its start until it has asked the listed
 * nodes once. From then on, it asks those that are not connected as members of
 * its cluster. A report that forbids it to serve or to move is kept, also on
 * disk, until the same URL shows other files, or none. */

#include "src/archive/survivor.h"
#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/node/services.h"
#include "src/seats/waiting_internal.h"

/* Election timeouts for which the first comparison waits for a listed node. A
 * majority waits briefly, because that node is usually a dead member. */
#define MAJORITY_TIMEOUTS 1
#define MINORITY_TIMEOUTS 10

/* --- the note `histories` --- */

void guard_inherit(struct waiting *w, const struct seat_report *origin)
{
    w->self->n_ancestors = 0;
    for (size_t i = 0; i < origin->n_ancestors; i++) {
        seat_report_add_ancestor(w->self, origin->ancestors[i]);
    }
    w->self->first_revision = origin->first_revision;
    w->saw_founding = origin->is_founding;
    for_each_contact (c, &w->all) {
        seat_report_release(&c->kept);
    }
}

void guard_load(struct waiting *w)
{
    struct seat_report r = {0};
    struct buf note = {0};

    seat_dir_read_histories(w->cfg.dir, &note);
    struct bytes rest = buf_bytes(&note);

    (void)seat_report_load(&rest, &r);
    guard_inherit(w, &r);
    seat_report_release(&r);
    while (seat_report_load(&rest, &r)) {
        struct contact *c = contacts_meet(&w->all, text_bytes(r.url));

        if (c != NULL && c != w->all.self) {
            seat_report_copy(&c->kept, &r);
        }
        seat_report_release(&r);
    }
    buf_release(&note);
}

int guard_save(struct waiting *w, struct errmsg *em)
{
    const struct seat_report origin = {
        .id = w->self->id,
        .ancestors = w->self->ancestors,
        .n_ancestors = w->self->n_ancestors,
        .first_revision = w->self->first_revision,
        .is_founding = w->saw_founding,
    };
    struct buf note = {0};

    seat_report_store(&origin, &note);
    for_each_contact (c, &w->all) {
        if (c->kept.state != 0) {
            seat_report_store(&c->kept, &note);
        }
    }
    int rc = seat_dir_write_histories(w->cfg.dir, buf_bytes(&note), em);

    buf_release(&note);
    w->is_unsaved = rc < 0;
    return rc;
}

/* A failure does not end the process, which would forget what it has seen. */
static void save_if_changed(struct waiting *w)
{
    struct errmsg em;

    if (w->is_unsaved && w->all.now >= w->save_at && guard_save(w, &em) < 0) {
        log_warn(w->cfg.lg, "%s", em.text);
        w->save_at = w->all.now + 10000 / w->cfg.tick_ms;
    }
}

/* --- reports that stand in the way --- */

/* Return whether `r` shows that our files are an outdated copy, or may become
 * one at any moment, because their original still works. */
static bool has_outrun(const struct seat_report *r,
                       const struct seat_report *own)
{
    bool is_original = r->id == own->id && report_has_data_of(r, own);
    bool is_copied_again = report_compare(own, r) == RELATION_BEHIND;

    return (is_original && r->leader != 0 && !is_copied_again) ||
           report_lacks_entries(own, r) || report_descends_from(r, own);
}

static bool is_obstacle(const struct waiting *w, const struct contact *c,
                        const struct seat_report *r)
{
    if (w->is_away) {
        return c->seat == NULL && has_outrun(r, w->self);
    }
    return c->seat != NULL && w->all.self->seat != NULL &&
           report_must_stop(w->self, r);
}

/* Return whether the last response of `c` replaces the kept one. Silence does
 * not, and neither do the same files while they are not loaded. */
static bool has_news(const struct contact *c)
{
    bool is_unread =
        c->r.commit == 0 && (c->kept.commit != 0 || c->r.last_index == 0);

    if (c->r.state == 0) {
        return false;
    }
    return !is_unread ||
           !cluster_identity_same_id(&c->r.cluster, &c->kept.cluster);
}

static void update_kept(struct waiting *w, struct contact *c)
{
    const struct seat_report *r = has_news(c) ? &c->r : &c->kept;
    bool was_kept = c->kept.state != 0;

    if (r->state == 0 || !is_obstacle(w, c, r)) {
        w->is_unsaved |= was_kept;
        seat_report_release(&c->kept);
    } else if (r != &c->kept) {
        w->is_unsaved |= !was_kept || r->process != c->kept.process;
        seat_report_copy(&c->kept, r);
    }
}

const struct contact *guard_obstacle(const struct waiting *w)
{
    for_each_contact (c, &w->all) {
        if (c->kept.state != 0) {
            return c;
        }
    }
    return NULL;
}

/* --- the line for the operator --- */

static void put_last_write(const struct contact *c, struct buf *out)
{
    const struct seat_report *r = contact_shown(c);

    (void)buf_printf(out, "%s: ", c->name);
    last_write_print((struct last_write){r->revision, r->written_at}, out);
    if (r->commit != 0 && r->last_index > r->commit && r->leader == 0) {
        (void)buf_printf(out, " and up to %" PRIu64 " more",
                         r->last_index - r->commit);
    }
}

static void put_choice(const struct contact *c, struct buf *out)
{
    (void)buf_printf(out, "run on %s: ", c->name);
    in_place_put_command(contact_shown(c), out);
    (void)buf_append_str(out, " --choose");
}

static void put_choices(const struct waiting *w, const struct contact *c,
                        struct buf *out)
{
    const struct seat_report *r = contact_shown(c);
    const char *own = w->all.self->name;

    (void)buf_append_str(out, ". Keep the first (");
    if (c->seat == NULL) {
        (void)buf_printf(out, "stop %s, and delete its copy", own);
    } else if ((r->is_serving && c->r.state != 0) || r->commit == 0) {
        /* A node that works needs no command, and release 0.6 has none. */
        (void)buf_printf(out, "restart %s with an empty directory", own);
    } else {
        put_choice(c, out);
    }
    (void)buf_append_str(out, ") or the second (");
    if (w->self->commit == 0) {
        (void)buf_append_str(out, "restore or repair its files");
    } else {
        put_choice(w->all.self, out);
    }
    (void)buf_append_str(out, ")");
}

void guard_explain(struct waiting *w, const struct contact *c)
{
    const struct seat_report *r = contact_shown(c);
    bool is_fork = cluster_identity_same_id(&r->cluster, &w->self->cluster);
    struct buf choices = {0};
    struct buf text = {0};

    (void)buf_printf(
        &text, "%s has %s, so the files stay in place. Last write on ", c->name,
        is_fork ? "another history" : "data of another cluster");
    put_last_write(c, &text);
    (void)buf_append_str(&text, "; on ");
    put_last_write(w->all.self, &text);
    put_choices(w, c, &choices);
    /* Long names and paths must not cut a command in half. */
    bool fits = text.len + choices.len < sizeof(w->st.reason.text);

    (void)buf_append_str(&text,
                         fits ? buf_cstr(&choices)
                              : ". To keep one, run on its node: raftexample "
                                "recover DIR --in-place --choose");
    buf_release(&choices);
    waiting_say(w, "cluster", "%s", buf_cstr(&text));
    buf_release(&text);
}

/* --- a running node --- */

/* Return whether `c` is connected as a member of our cluster. */
static bool is_in_touch(const struct waiting *w, const struct contact *c)
{
    const struct seat *member = seat_list_find(&w->self->members, c->url);

    return member != NULL && member->id != w->self->id &&
           raftnode_is_connected(w->rn, member->id);
}

/* Also drops the responses that would grow old, because nobody renews them. */
static void ask_the_absent(struct waiting *w)
{
    bool is_surveying = w->all.counted_at + 1 == w->all.now;

    for (struct contact *c = w->all.self->next; c != NULL; c = c->next) {
        if (c->seat != NULL && (!is_in_touch(w, c) || c->kept.state != 0)) {
            contacts_ask_if_due(&w->all, c);
        } else if (!w->holds_clients && !is_surveying) {
            contact_forget(c);
        }
    }
}

/* Return whether the first comparison has to wait for the listed node `c`. */
static bool awaits(const struct waiting *w, const struct contact *c)
{
    const struct seat_report *r = &c->r;
    uint64_t patience = report_has_majority(w->self, w->cfg.list)
                            ? MAJORITY_TIMEOUTS
                            : MINORITY_TIMEOUTS;
    bool is_loading = r->state >= SEAT_CLOSED && r->commit == 0 &&
                      (r->state == SEAT_CLOSED || r->last_index != 0);

    if (is_loading && r->n_ancestors > 0 && report_descends_from(r, w->self)) {
        return true;
    }
    if (w->all.now - w->started_at > waiting_timeouts(w, patience)) {
        return false;
    }
    if (c->known_at == 0) {
        return c->call != 0 || !is_in_touch(w, c);
    }
    /* A clone is recognised once it has loaded its files. A node that serves
     * another history stops when it has asked this one. */
    bool is_other = r->id == w->self->id || !report_may_yield(w->self, r);

    return is_other && (is_loading || r->is_serving);
}

static bool is_compared(const struct waiting *w)
{
    for (struct contact *c = w->all.self->next; c != NULL; c = c->next) {
        if (c->seat != NULL && awaits(w, c)) {
            return false;
        }
    }
    /* The first entry of a leader shows whether it overwrites others. */
    return w->is_loaded && w->self->leader != RAFT_NONE;
}

static void hold_clients(struct waiting *w, bool holds)
{
    w->holds_clients = holds;
    raftnode_hold_clients(w->rn, holds);
}

void guard_begin(struct waiting *w)
{
    w->started_at = w->all.now;
    for (struct contact *c = w->all.self->next; c != NULL; c = c->next) {
        contact_forget(c);
        c->asked_at = c->call = 0;
    }
    hold_clients(w, w->cfg.list->n > 1);
}

static void stop_node(struct waiting *w, const struct contact *c)
{
    bool is_replaced = report_compare(w->self, &c->kept) == RELATION_SUCCESSOR;

    (void)errmsg_text(
        &w->problem, 0, "the cluster %s on %s",
        w->self->is_founding ? "was created again" : "was recovered", c->name);
    if (is_replaced) {
        waiting_say(w, "leader", "%s", w->problem.text);
    } else {
        guard_explain(w, c);
    }
    hold_clients(w, true);
    w->st.order = WAITING_CLOSE;
    w->self->state = SEAT_CLOSED;
    w->is_stopped = true;
}

void guard_tick(struct waiting *w)
{
    if (w->rn != NULL) {
        describe_node(w);
        ask_the_absent(w);
    }
    if (!w->is_loaded && !w->is_away) {
        return;
    }
    for (struct contact *c = w->all.self->next; c != NULL; c = c->next) {
        update_kept(w, c);
    }
    const struct contact *obstacle = guard_obstacle(w);

    if (w->rn == NULL) {
        w->is_stopped &= obstacle != NULL;
    } else if (obstacle != NULL) {
        stop_node(w, obstacle);
    } else if (w->holds_clients && is_compared(w)) {
        hold_clients(w, false);
    }
    save_if_changed(w);
}
