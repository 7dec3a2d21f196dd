/* Handles what other nodes send us at /raft/seat (node_report.h): their
 * responses to our requests, and their own requests. We store their reports in
 * the contacts, where the other files judge them. Only if a leader grants us a
 * member id do we act here, by creating the directories of that member. */

#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/autopilot/replace_members.h"
#include "src/autopilot/supervisor_internal.h"

static_assert(sizeof(SEAT_TOO_OLD) <= sizeof((struct contact){}.failure),
              "advice is never cut");

/* Return whether a new cluster may be created beside the data in `r`. */
static bool is_harmless(const struct supervisor *w, const struct seat_report *r)
{
    return r->is_founding || sides_is_stranger(&w->all, r);
}

/* --- responses of other nodes --- */

/* The node that creates a cluster learns the cluster's id only after it has
 * written its files. Record the id before we move those files away, because it
 * decides whether they are kept for ever or may be deleted. Returns false on a
 * fatal error. */
static bool record_cluster(struct supervisor *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->state != SEAT_DIR_USABLE || cluster_identity_has_id(&d->cluster)) {
        return true;
    }
    d->cluster = w->self->cluster;
    return supervisor_check(w, seat_dir_set_url(d, d->url, &em), &em);
}

/* Log that we are joining as a new member. If we are empty although our URL had
 * a member before, a disk has lost its data. We recover from that
 * automatically, but we warn so that somebody looks for the cause. */
static void log_new_seat(const struct supervisor *w, uint64_t id)
{
    if (w->phase != PHASE_EMPTY || w->replaced == 0 || w->replaced == id) {
        log_info(w->cfg.lg, "%s; it joins as a new member", w->problem.text);
        return;
    }
    log_warn(w->cfg.lg,
             "%s, although it was a member before: it joins again, and gets "
             "all data from the leader. Unless you have emptied or replaced "
             "its disk, check that the right volume is mounted at %s",
             w->problem.text, w->cfg.dir->cfg.data_dir);
}

/* A leader has granted us a member id in w->reply. Create the directories for
 * that member, and start the node. */
static void take_seat(struct supervisor *w)
{
    const struct seat_report *r = &w->reply;
    const struct seat *own = seat_list_find(&r->members, w->cfg.url);
    struct peer_set peers = {};
    struct errmsg em;

    ASSERT(w->rn == nullptr);
    if (own == nullptr || own->id != r->granted) {
        return;
    }
    /* Check the leader again, because the reply may come from a different
     * process than the one whose report we judged. */
    if (sides_is_stranger(&w->all, r) || !report_may_yield(w->self, r)) {
        return;
    }
    for (size_t i = 0; i < r->members.n; i++) {
        const struct seat *m = &r->members.items[i];

        if (m->url[0] != '\0') {
            peer_set_add(&peers, m->id, m->url);
        }
    }
    /* We need at least two members, or the node would create a new cluster
     * instead of joining. */
    if (peers.n >= 2 && record_cluster(w)) {
        log_new_seat(w, r->granted);
        int rc = seat_dir_begin(w->cfg.dir, r->granted, &r->cluster,
                                peers.items, peers.n, &em);

        if (supervisor_check(w, rc, &em)) {
            supervisor_use_directory(w);
            guard_begin_note(w, r);
        }
    }
    xfree(peers.items);
}

/* Handle the leader's response to our request for a member id. Takes ownership
 * of *r. */
static void take_reply(struct supervisor *w, const struct seat_report *r,
                       const char *failure)
{
    ASSERT(phase_wants_seat(w->phase));
    w->post = 0;
    seat_report_release(&w->reply);
    w->reply = *r;
    if (failure != nullptr) {
        xfree(w->reply.refusal);
        w->reply.refusal = xstrdup(failure);
    } else if (r->granted != 0) {
        take_seat(w);
    }
}

/* Store the report that `c` has sent in response to our GET. Takes ownership of
 * *r. */
static void take_report(struct supervisor *w, struct contact *c,
                        struct seat_report *r, const char *failure)
{
    if (failure != nullptr) {
        (void)snprintf(c->failure, sizeof(c->failure), "%s", failure);
        seat_report_release(r);
    } else if (strcmp(r->url, c->url) != 0) {
        (void)snprintf(c->failure, sizeof(c->failure), "its process runs as %s",
                       r->url);
        seat_report_release(r);
    } else if (w->leader != nullptr) {
        seat_leader_saw(w->leader, c->url, r);
    }
    if (c->seat != nullptr &&
        (r->process != c->r.process || r->state != c->r.state ||
         (r->has_permission && !c->r.has_permission))) {
        supervisor_doubt(w);
    }
    if (r->state != 0) {
        c->had_data = report_has_files(r) && !is_harmless(w, r);
    }
    seat_report_release(&c->r);
    c->r = *r;
    c->known_call = c->call;
    c->call = 0;
    c->known_at = c->asked_at;
}

void supervisor_answer(struct supervisor *w, uint64_t call, struct bytes body,
                       const char *failure)
{
    struct seat_report r = {};

    ASSERT(call != 0);
    w->has_news = true;
    if (failure == nullptr &&
        (seat_report_decode(body, &r) < 0 || r.state == 0)) {
        failure = "its response is malformed";
    }
    /* Releases before 0.8 leave out fields that we decide by, so their data
     * could look like none. We treat such a node as if it had not answered. It
     * then counts as one that may have data. */
    if (failure == nullptr && !r.counts_writes) {
        seat_report_release(&r);
        failure = SEAT_TOO_OLD;
    }
    if (call == w->post) {
        take_reply(w, &r, failure);
        return;
    }
    for_each_contact (c, &w->all) {
        if (c->call == call) {
            take_report(w, c, &r, failure);
            return;
        }
    }
    seat_report_release(&r);
}

/* --- requests of other nodes --- */

void supervisor_called(struct supervisor *w, struct bytes from, bool is_raft)
{
    struct contact *c = contacts_meet(&w->all, from);

    /* A node that sends raft messages has data, which may belong to our
     * cluster. So we put off creating a new one. */
    if (is_raft && (c == nullptr || !is_harmless(w, &c->r))) {
        w->called_at = w->all.now;
        supervisor_doubt(w);
    }
    /* The caller may be notifying us, for example because it can now give us a
     * member id. */
    if (!is_raft && c != nullptr) {
        c->has_called = w->may_post = w->has_news = true;
    }
}

void supervisor_get(struct supervisor *w, struct buf *out)
{
    describe_node(w);
    describe_losers(w);
    seat_report_encode(w->self, out);
}

int supervisor_post(struct supervisor *w, struct bytes body, bool may_be_guest,
                    struct buf *out)
{
    struct seat_verdict v = {.why = {"it does not run"}};
    struct seat_report r;

    if (seat_report_decode(body, &r) < 0) {
        return ERR_MALFORMED;
    }
    if (!r.counts_writes) {
        (void)errmsg_text(&v.why, 0, SEAT_TOO_OLD);
    } else if (w->phase == PHASE_LOADING || w->phase == PHASE_COMPARING) {
        (void)errmsg_text(&v.why, 0, "the leader has just started");
    } else if (w->phase == PHASE_SERVING && sides_is_stranger(&w->all, &r)) {
        (void)errmsg_text(&v.why, 0, "the leader lists other machines");
    } else if (w->phase == PHASE_SERVING && w->leader != nullptr) {
        seat_leader_ask(w->leader, &r, may_be_guest, &v);
    }
    /* If we gave our URL, the asker would repeat its request at once, and we
     * would look again. */
    if (v.needs_look) {
        contacts_ask_anonymously(&w->all,
                                 contacts_meet(&w->all, text_bytes(r.url)));
    }
    seat_report_release(&r);
    describe_node(w);
    r = *w->self;
    r.granted = v.id;
    r.refusal = v.why.text;
    r.is_held = v.is_held;
    seat_report_encode(&r, out);
    return 0;
}
