/* A node without a leader acts on the reports of the others. It recovers the
 * cluster on request, follows a move, asks another node's leader for a seat, or
 * takes part in a founding. Otherwise it says what it waits for. */

#include <inttypes.h>

#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/seats/waiting_internal.h"

/* Return whether this node has to finish a move, although another one leads.
 * After restarts during a move, both may dial each other's old URL. */
static bool is_left_behind(struct waiting *w, const struct contact *leader)
{
    const struct seat *own = seat_list_find_id(&leader->r.members, w->self->id);

    if (own == NULL || w->is_away) {
        return own != NULL && strcmp(own->url, w->cfg.url) == 0;
    }
    const char *dialed = addresses_dialed(w->rn, leader->r.id);

    /* If our data is a copy, its original may run there. */
    (void)contacts_meet(&w->all, text_bytes(own->url));
    return leader->seat != NULL && strcmp(own->url, w->cfg.url) != 0 &&
           (dialed == NULL || strcmp(dialed, leader->url) != 0);
}

/* Return whether a listed node has all entries that `r` has committed. */
static bool is_covered(const struct waiting *w, const struct seat_report *r)
{
    for_each_contact (c, &w->all) {
        if (c->seat != NULL && report_has_data_of(&c->r, r) &&
            !report_lacks_entries(&c->r, r)) {
            return true;
        }
    }
    return false;
}

/* Return an unlisted contact whose writes a move would leave behind, or NULL.
 * Our own original may have confirmed more since it was last seen at work. */
static const struct contact *find_newer_original(const struct waiting *w)
{
    for_each_contact (c, &w->all) {
        const struct seat_report *r = &c->kept;

        if (r->state != 0 && (r->id == w->self->id || !is_covered(w, r))) {
            return c;
        }
    }
    return NULL;
}

/* Start again with the URLs at which the members answer, if these differ from
 * the recorded ones. All listed seats must answer, most of them with data, and
 * no id twice, because the data may be a copy whose original still runs. */
static bool maybe_move(struct waiting *w, const struct contact *leader)
{
    bool differs = w->is_away || leader != NULL;
    struct errmsg em;

    if (w->all.self->seat == NULL ||
        (leader != NULL && !is_left_behind(w, leader))) {
        return false;
    }
    if (leader == NULL && find_newer_original(w) != NULL) {
        return false;
    }
    w->n_peers = 0;
    for_each_contact (c, &w->all) {
        const struct seat *m = seat_list_find_id(&w->self->members, c->r.id);
        bool is_member = report_has_data_of(&c->r, w->self);

        if (c->seat != NULL ? c->r.state == 0 : c->known_at == 0) {
            return false;
        }
        for (struct contact *b = w->all.self; is_member && b != c;
             b = b->next) {
            if (b->r.id == c->r.id) {
                return false;
            }
        }
        if (c->seat != NULL && is_member) {
            differs |= m != NULL && strcmp(m->url, c->url) != 0;
            waiting_add_peer(w, c->r.id, c->url);
        }
    }
    differs &= 2 * w->n_peers > w->cfg.list->n;
    if (differs &&
        waiting_check(w, seat_dir_set_url(w->cfg.dir, w->cfg.url, &em), &em)) {
        waiting_say(w, "data", "the members have moved");
        w->st.order = WAITING_CLOSE;
        w->self->state = SEAT_CLOSED;
        w->has_moved = true;
        w->is_away = false;
        w->post = 0;
    }
    return differs;
}

/* Decide when another node leads, but ours has no leader or does not run. */
static void decide_with_leader(struct waiting *w, const struct contact *leader)
{
    const struct seat_report *r = &leader->r;
    bool is_same = cluster_identity_has_id(&r->cluster) &&
                   cluster_identity_same_id(&r->cluster, &w->self->cluster);
    bool is_removed = false;
    struct buf post;

    for (size_t i = 0; i < r->n_removed; i++) {
        is_removed |= is_same && r->removed[i] == w->self->id;
    }
    if (is_same && !is_removed &&
        !seat_list_find_id(&r->members, w->self->id)) {
        waiting_say(w, "cluster",
                    "the others do not know member %" PRI_MEMBER
                    ": were they set back?",
                    w->self->id);
    } else if (w->rn != NULL && is_removed) {
        waiting_give_up(
            w, "this directory is out of date: its member was removed", "");
    } else if (w->rn != NULL &&
               report_compare(w->self, r) == RELATION_SUCCESSOR) {
        waiting_give_up(w, "the cluster was recovered on ", leader->name);
    } else if (w->rn != NULL) {
        waiting_say(w, "leader", "%s leads, but does not reach this node",
                    leader->name);
    } else if (is_same && w->is_stopped) {
        guard_explain(w, guard_obstacle(w));
    } else if (report_lacks_entries(r, w->self)) {
        guard_explain(w, leader);
    } else {
        const struct seat *holder = seat_list_find(&r->members, w->cfg.url);

        w->replaced = w->replaced == 0 && holder ? holder->id : w->replaced;
        waiting_say(w, w->reply.is_held ? "holder" : "seat",
                    "%s; asking %s for a member id%s%s%s", w->problem.text,
                    leader->name, w->reply.refusal ? ": " : "",
                    w->reply.refusal ? w->reply.refusal : "",
                    w->reply.is_held ? ". If two processes have it, stop one"
                                     : "");
        if (w->post == 0 &&
            w->all.now % (waiting_timeouts(w, 1) / 10 + 1) == 0) {
            buf_init(&post, SEAT_REPORT_MAX);
            seat_report_encode(w->self, &post);
            w->post = contacts_call(&w->all, leader->url, buf_bytes(&post));
            buf_release(&post);
        }
    }
}

/* If this node's files are unusable, say why first: repairing them may save
 * writes. That text is cut, to leave room for the command. */
static void advise_recovery(struct waiting *w, const struct survey *s)
{
    bool has_files = w->self->state == SEAT_UNUSABLE;
    const struct contact *survivor = s->best;
    struct buf command = {0};

    if (s->unseated != NULL &&
        report_compare(&survivor->r, &s->unseated->r) == RELATION_AHEAD) {
        survivor = s->unseated;
    }
    in_place_put_command(&survivor->r, &command);
    waiting_say(
        w, "recover",
        "%.200s%s%zu of %zu voters have no data. Check their volumes. If they "
        "are lost, run on %s: %s%s",
        has_files ? w->problem.text : "", has_files ? "; " : "",
        s->n_voters - s->n_with_data - s->n_silent, s->n_voters, survivor->name,
        buf_cstr(&command), survivor == s->best ? "" : " --choose");
    buf_release(&command);
}

/* Return a contact between whose history and ours a person has to choose, or
 * NULL. A successor that can elect a leader needs no person. */
static const struct contact *find_conflict(const struct waiting *w,
                                           const struct survey *s)
{
    bool may_elect = s->n_voters == 0 || 2 * s->n_with_data > s->n_voters;

    if (s->rival != NULL) {
        return s->rival;
    }
    if (w->is_away) {
        return find_newer_original(w);
    }
    return s->child != NULL && may_elect ? NULL : guard_obstacle(w);
}

static void explain_no_leader(struct waiting *w, const struct survey *s)
{
    const struct contact *conflict = find_conflict(w, s);
    const char *gap = w->rn == NULL ? "; " : "";
    const char *own = w->rn == NULL ? w->problem.text : "";

    if (conflict != NULL) {
        guard_explain(w, conflict);
    } else if (s->is_led_from_here && w->all.now < waiting_timeouts(w, 3)) {
        /* The others may not have noticed the end of our predecessor yet. */
        waiting_say(w, "leader", "waiting for a new leader%s%s", gap, own);
    } else if (s->is_led_from_here) {
        waiting_say(
            w, "holder",
            "the others follow a leader at this URL. If another process runs "
            "as %s, stop one of the two",
            w->all.self->name);
    } else if (s->n_voters > 0 &&
               2 * (s->n_with_data + s->n_silent) <= s->n_voters) {
        advise_recovery(w, s);
    } else if (s->silent != NULL) {
        waiting_say(w, s->best ? "leader" : "members",
                    "waiting for %s, which may have data: %s%s%s",
                    s->silent->name, s->silent->failure, gap, own);
    } else if (w->is_away && s->n_voters == 0) {
        waiting_say(
            w, "leader",
            "%s. A move needs the data of most members, and none at the URL of "
            "another. If the others are lost, run raftexample recover DIR "
            "--in-place --choose",
            own);
    } else if (s->n_voters > 0 || s->closed != NULL ||
               (s->best != NULL && s->best->r.commit != 0)) {
        waiting_say(w, "leader", "waiting for a leader: %s has data%s%s",
                    s->best->name, gap, own);
    } else if (s->unseated != NULL) {
        waiting_say(w, "recover",
                    "no node can run with the files that it has. Attach each "
                    "volume to its own machine, or run on %s: raftexample "
                    "recover DIR --in-place --choose%s%s",
                    s->unseated->name, gap, own);
    } else {
        waiting_say(
            w, "disk",
            "%s has unusable files, and no member has data: repair them, "
            "restore a backup or an archive, try raftexample recover DIR to "
            "see "
            "what can be saved, or delete them for an empty cluster, and "
            "restart it%s%s",
            s->used->name, gap, own);
    }
}

static struct survey look_around(struct waiting *w)
{
    describe_node(w);
    for (size_t i = 0; i < w->self->members.n; i++) {
        (void)contacts_meet(&w->all, text_bytes(w->self->members.items[i].url));
    }
    (void)contacts_meet(&w->all, text_bytes(w->cfg.dir->url));
    return survey_count(&w->all);
}

void leaderless_follow_move(struct waiting *w)
{
    (void)look_around(w);
    (void)maybe_move(w, NULL);
}

/* Return whether all nodes are empty, or are left from a founding that cannot
 * finish, because too many of its voters have lost their disks. */
static bool may_found(const struct survey *s)
{
    return s->silent == NULL && s->used == NULL &&
           2 * s->n_with_data <= s->n_voters;
}

void leaderless_decide(struct waiting *w, enum seat_recover request)
{
    struct survey s = look_around(w);

    w->st.is_leaderless = s.known_at > 0 && !s.is_led;
    w->st.awaits_later = s.is_later_silent && w->st.is_leaderless;
    w->st.lists_differ = s.differs != NULL;
    if (!may_found(&s)) {
        w->doubted_at = w->all.now;
    }
    if (request != SEAT_RECOVER_NONE && s.known_at >= w->requested_at) {
        in_place_decide(w, &s, request);
    } else if ((w->rn != NULL || w->is_away) && maybe_move(w, s.leader)) {
        return;
    } else if (s.leader != NULL) {
        decide_with_leader(w, s.leader);
    } else if (may_found(&s)) {
        founding_decide(w, &s);
    } else if (s.known_at > 0) {
        explain_no_leader(w, &s);
    }
}
