/* Decides what a process with --members does, from its directory and from the
 * reports of the other nodes. Unless its node has a leader, it asks for these
 * twice per election timeout.
 *
 *   from      to        when
 *   EMPTY     RUNNING   a leader grants the seat, or all are empty (found)
 *   UNUSABLE  RUNNING   a leader grants the seat (waiting_answer)
 *   RUNNING   UNUSABLE  damage, removal, or the cluster was recovered elsewhere
 *   RUNNING   RUNNING   through CLOSED: a move, a recovery, or a rival cluster
 *
 * No step leads back to EMPTY. The founding relies on that. */

#include "src/seats/waiting.h"

#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/members/state.h"
#include "src/seats/directory.h"
#include "src/seats/leader.h"
#include "src/seats/old_cluster.h"
#include "src/seats/survey.h"

/* In election timeouts: the time between the two rounds of a founding, and
 * between two attempts to restore an archive. */
#define FOUND_TIMEOUTS   3
#define RESTORE_TIMEOUTS 60

/* Only a person can choose between two clusters, or two histories of one. */
#define CHOOSE_DATA                                                            \
    "Stop the nodes whose data you do not want, empty their data "             \
    "directories, and "
#define TWO_HISTORIES "%s has another history. " CHOOSE_DATA "restart all nodes"

struct waiting {
    struct waiting_config cfg;
    struct waiting_status st;
    struct raftnode *rn;        /* NULL unless the node runs */
    struct seat_leader *leader; /* exists with `rn` */
    struct contacts all;
    struct seat_report *self;    /* report of all.self */
    struct errmsg problem;       /* why this node needs a seat */
    struct seat_report reply;    /* the last refusal of a leader */
    struct raftnode_peer *peers; /* for the next start; the URLs are borrowed */
    size_t n_peers;
    uint64_t replaced; /* the first holder of our seat that a leader reported */
    uint64_t post;     /* number of the POST in flight, or 0 */
    uint64_t doubted_at;    /* last tick at which a node may have had data */
    uint64_t requested_at;  /* tick of the request to recover, or 0 */
    uint64_t log_at;        /* tick at which to log the reason again */
    uint64_t archive_at;    /* tick of the next look at the archive */
    struct old_cluster old; /* the last look at the archive */
    bool is_looking;        /* the result of `old` is still to come */
    bool is_guest_logged;
    bool is_away;   /* the data is of an unlisted seat, and may have moved */
    bool has_rival; /* the node is closed, because of another cluster */
    bool has_moved; /* the next start dials `peers` */
    bool is_recovering; /* the node is closed for seat_dir_recover */
};

static uint64_t timeouts(const struct waiting *w, uint64_t n)
{
    return n * w->cfg.election_ticks;
}

/* Set what the process waits for. Logs it if it is new, and once a minute. */
PRINTF_LIKE(3, 4)
static void say(struct waiting *w, const char *word, const char *fmt, ...)
{
    struct errmsg old = w->st.reason;
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(w->st.reason.text, sizeof(old.text), fmt, ap);
    va_end(ap);
    w->st.word = word;
    if (w->all.now >= w->log_at || strcmp(old.text, w->st.reason.text) != 0) {
        log_warn(w->cfg.lg, "%s", w->st.reason.text);
        w->log_at = w->all.now + 60000 / w->cfg.tick_ms;
    }
}

/* --- this node and its directory --- */

/* Return whether `rc` is a success. Otherwise end the process. */
static bool check(struct waiting *w, int rc, const struct errmsg *em)
{
    if (rc < 0) {
        w->st = (struct waiting_status){WAITING_EXIT, "disk", .reason = *em};
    }
    return rc >= 0;
}

/* Close the node for good. It continues only with a new id. */
static void give_up(struct waiting *w, const char *why, const char *detail)
{
    struct errmsg old = w->problem;

    w->self->state = SEAT_UNUSABLE;
    w->st.order = WAITING_CLOSE;
    w->is_recovering = w->has_moved = w->has_rival = false;
    (void)errmsg_text(&w->problem, 0, "%s%s", why, detail);
    if (strcmp(old.text, w->problem.text) != 0) {
        log_warn(w->cfg.lg, "%s", w->problem.text);
    }
}

/* Act on what seat_dir has found, or has just written. */
static void use_directory(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->state == SEAT_DIR_EMPTY) {
        return;
    }
    w->self->id = d->id;
    w->self->cluster = d->cluster;
    w->self->state = SEAT_CLOSED;
    w->is_away = false;
    if (d->state != SEAT_DIR_USABLE) {
        give_up(w, d->damage.text, "");
    } else if (d->url[0] != '\0' && strcmp(d->url, w->cfg.url) != 0) {
        w->is_away = seat_list_find(w->cfg.list, d->url) == NULL;
        give_up(w,
                w->is_away ? "this directory is from "
                           : "this directory is a copy of ",
                seat_list_name(w->cfg.list, d->url));
        w->self->state = w->is_away ? SEAT_CLOSED : SEAT_UNUSABLE;
    } else if (d->url[0] != '\0' ||
               check(w, seat_dir_set_url(d, w->cfg.url, &em), &em)) {
        w->st = (struct waiting_status){WAITING_OPEN, "data",
                                        .reason = {"loading the data"}};
        w->post = w->replaced = 0;
        log_info(w->cfg.lg, "%s is member %" PRI_MEMBER, w->all.self->name,
                 d->id);
    }
}

/* Update the report of this process from its node, if that runs. */
static void describe(struct waiting *w)
{
    struct seat_report *r = w->self;
    const struct raftnode *rn = w->rn;

    if (rn == NULL) {
        return;
    }
    if (cluster_identity_has_id(members_identity(rn))) {
        r->cluster = *members_identity(rn);
    }
    r->leader = raftnode_leader(rn);
    r->term = raftnode_term(rn);
    r->last_term = rawnode_last_entry_id(rn->raw).term;
    r->last_index = rawnode_last_entry_id(rn->raw).index;
    seat_list_release(&r->members);
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        const char *url = addresses_dialed(rn, id);
        struct seat *s = seat_list_add(&r->members, url ? url : "", "");

        s->id = id;
        s->is_voter = !raftnode_is_learner(rn, id);
    }
    xfree(r->removed);
    r->n_removed = rn->roster.n_removed;
    r->removed = xmemdup(rn->roster.removed, r->n_removed * sizeof(uint64_t));
}

static void add_peer(struct waiting *w, uint64_t id, const char *url)
{
    w->peers = xrealloc_array(w->peers, w->n_peers + 1, sizeof(*w->peers));
    size_t i = w->n_peers++;

    for (; i > 0 && w->peers[i - 1].id > id; i--) {
        w->peers[i] = w->peers[i - 1];
    }
    w->peers[i] = (struct raftnode_peer){id, url};
}

/* --- responses of other nodes --- */

/* Create the directories for the id that a leader has sent in w->reply. */
static void take_seat(struct waiting *w)
{
    const struct seat_report *r = &w->reply;
    const struct seat *own = seat_list_find(&r->members, w->cfg.url);
    struct errmsg em;

    w->n_peers = 0;
    for (size_t i = 0; i < r->members.n; i++) {
        if (r->members.items[i].url[0] != '\0') {
            add_peer(w, r->members.items[i].id, r->members.items[i].url);
        }
    }
    /* A directory with only one member would found a cluster. */
    if (w->n_peers < 2 || own == NULL || own->id != r->granted ||
        !report_may_yield(w->self, r)) {
        return;
    }
    (void)errmsg_text(&em, 0, " in place of member %" PRI_MEMBER, w->replaced);
    log_info(w->cfg.lg, "%s; it takes its seat as member %" PRI_MEMBER "%s",
             w->problem.text, r->granted,
             w->replaced != 0 && w->replaced != r->granted ? em.text : "");
    if (check(w,
              seat_dir_begin(w->cfg.dir, r->granted, &r->cluster, w->peers,
                             w->n_peers, &em),
              &em)) {
        use_directory(w);
    }
}

void waiting_answer(struct waiting *w, uint64_t call, struct bytes body,
                    const char *failure)
{
    struct seat_report r = {0};

    if (failure == NULL && (seat_report_decode(body, &r) < 0 || !r.state)) {
        failure = "its response is malformed";
    }
    if (call == w->post && w->st.order == WAITING_CLOSE) {
        w->post = 0;
        seat_report_release(&w->reply);
        w->reply = r;
        if (failure != NULL) {
            xfree(w->reply.refusal);
            w->reply.refusal = xstrdup(failure);
        } else if (r.granted != 0) {
            take_seat(w);
        }
        return;
    }
    for_each_contact (c, &w->all) {
        if (c->call != call) {
            continue;
        }
        if (failure != NULL || strcmp(r.url, c->url) != 0) {
            (void)snprintf(c->failure, sizeof(c->failure), "%s%s",
                           failure ? failure : "its process runs as ",
                           failure ? "" : r.url);
            seat_report_release(&r);
        } else if (w->leader != NULL) {
            seat_leader_saw(w->leader, c->url, &r);
        }
        if (r.process != c->r.process && c->seat != NULL) {
            w->doubted_at = w->all.now;
        }
        seat_report_release(&c->r);
        c->r = r;
        c->call = 0;
        c->known_at = c->asked_at;
        return;
    }
    seat_report_release(&r);
}

/* --- the decisions --- */

/* Put into our report why no cluster may be founded, or NULL. */
static void object(struct waiting *w, const char *why, bool restores)
{
    xfree(w->self->refusal);
    w->self->refusal = xstrdup(why);
    w->self->restores = restores;
}

/* Take the result of a look at the archive, if it has arrived. */
static void poll_archive(struct waiting *w)
{
    const struct old_cluster *o = &w->old;

    if (w->is_looking && __atomic_load_n(&o->is_done, __ATOMIC_ACQUIRE)) {
        bool is_unusable = o->result == OLD_CLUSTER_UNUSABLE;

        w->is_looking = false;
        w->archive_at = w->all.now + timeouts(w, is_unusable ? RESTORE_TIMEOUTS
                                                             : FOUND_TIMEOUTS);
        if (w->self->state == SEAT_EMPTY) {
            object(w, o->result == OLD_CLUSTER_NONE ? NULL : o->why.text,
                   o->result == OLD_CLUSTER_FOUND &&
                       w->cfg.if_empty == IF_EMPTY_RESTORE);
        }
    }
    if (!w->is_looking && w->self->state != SEAT_EMPTY) {
        archive_state_release(&w->old.state);
    }
}

/* Begin a look at the archive, unless one is running. Each node looks at its
 * own, because the founder may not see it. */
static void look_at_archive(struct waiting *w, bool needs_state)
{
    const struct seat_dir_config *d = &w->cfg.dir->cfg;

    if (w->is_looking || w->cfg.archive == NULL ||
        w->cfg.if_empty == IF_EMPTY_WAIT) {
        return;
    }
    archive_state_release(&w->old.state);
    w->old = (struct old_cluster){.fs = d->archive_fs ? d->archive_fs : d->fs,
                                  .archive = w->cfg.archive,
                                  .list = w->cfg.list,
                                  .url = w->cfg.url,
                                  .needs_state = needs_state};
    w->is_looking = true;
    if (w->cfg.run_aside != NULL) {
        w->cfg.run_aside(old_cluster_find, &w->old);
    } else {
        old_cluster_find(&w->old);
        poll_archive(w);
    }
}

/* Begin a cluster of one, empty or from the archive. The caller repeats this
 * until the archive has been read, unless a node has got data meanwhile. */
static void found(struct waiting *w, bool restores)
{
    struct raftnode_peer self = {1, w->cfg.url};
    struct cluster_identity none = {0};
    struct errmsg em;
    int rc;

    if (restores && !w->is_looking && w->old.state.store == NULL) {
        look_at_archive(w, true);
    }
    if (restores && (w->is_looking || w->old.state.store == NULL)) {
        return;
    }
    rc = restores ? seat_dir_restore(w->cfg.dir, self.url, &w->old.state, &em)
                  : seat_dir_begin(w->cfg.dir, 1, &none, &self, 1, &em);
    if (check(w, rc, &em)) {
        use_directory(w);
    }
    poll_archive(w); /* frees the state before the node loads it again */
}

/* Decide when all nodes have answered that they are empty. Answers of the same
 * processes, before and after `doubted_at`, show that all were so at once. */
static void decide_founding(struct waiting *w, const struct survey *s)
{
    bool restores = s->founder != NULL && s->founder->r.restores;

    if (s->differs != NULL) {
        struct buf list;

        buf_init(&list, BUF_UNLIMITED);
        seat_list_print(&s->differs->r.list, &list);
        say(w, "lists", "%s has another --members or --cluster-name: %s",
            s->differs->name, buf_cstr(&list));
        buf_release(&list);
    } else if (s->founder == NULL) {
        say(w, "lists", "all members have --copy, so none founds a cluster");
    } else if (s->objector != NULL && !restores) {
        say(w, w->cfg.if_empty == IF_EMPTY_WAIT ? "permission" : "archive",
            "all members are empty; %s: %s", s->objector->name,
            s->objector->r.refusal);
    } else {
        bool finds_none = !restores && w->cfg.if_empty == IF_EMPTY_RESTORE;

        say(w, "founder", "all %zu members are empty: %s is %s a cluster%s%s",
            w->cfg.list->n, s->founder->name,
            restores ? "restoring" : "founding",
            finds_none ? ", because no data of these peer URLs is in " : "",
            finds_none ? w->cfg.archive : "");
        if (s->founder == w->all.self &&
            s->known_at > w->doubted_at + timeouts(w, FOUND_TIMEOUTS)) {
            found(w, restores);
        }
    }
}

/* Start again with the URLs at which the members answer, if these differ from
 * the recorded ones. All listed seats must answer, most of them with data, and
 * no id twice, because the data may be a copy whose original still runs. */
static bool maybe_move(struct waiting *w, const struct survey *s)
{
    const struct seat_list *known =
        s->leader != NULL ? &s->leader->r.members : &w->self->members;
    const struct seat *own = seat_list_find(known, w->cfg.url);
    bool differs = w->is_away;
    struct errmsg em;

    if (w->all.self->seat == NULL ||
        (s->leader != NULL && !(w->is_away && own && own->id == w->self->id))) {
        return false;
    }
    w->n_peers = 0;
    for_each_contact (c, &w->all) {
        const struct seat *m = seat_list_find_id(known, c->r.id);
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
            add_peer(w, c->r.id, c->url);
        }
    }
    differs &= 2 * w->n_peers > w->cfg.list->n;
    if (differs &&
        check(w, seat_dir_set_url(w->cfg.dir, w->cfg.url, &em), &em)) {
        say(w, "data", "the members have moved");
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
        say(w, "cluster",
            "the others do not know member %" PRI_MEMBER
            ": were they set back?",
            w->self->id);
    } else if (w->rn != NULL && is_removed) {
        give_up(w, "this directory is out of date: its member was removed", "");
    } else if (w->rn != NULL &&
               seat_is_parent(&w->self->cluster, &r->cluster)) {
        give_up(w, "the cluster was recovered on ", leader->name);
    } else if (w->rn != NULL) {
        say(w, "leader", "%s leads, but does not reach this node",
            leader->name);
    } else {
        const struct seat *holder = seat_list_find(&r->members, w->cfg.url);

        w->replaced = w->replaced == 0 && holder ? holder->id : w->replaced;
        say(w, w->reply.is_held ? "holder" : "seat",
            "%s; asking %s for a seat%s%s%s", w->problem.text, leader->name,
            w->reply.refusal ? ": " : "",
            w->reply.refusal ? w->reply.refusal : "",
            w->reply.is_held ? ". If two processes have it, stop one" : "");
        if (w->post == 0 && w->all.now % (timeouts(w, 1) / 10 + 1) == 0) {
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
    const char *path = s->best->r.path;
    struct buf word;

    buf_init(&word, BUF_UNLIMITED);
    text_put_shell_word(&word, path[0] != '\0' ? path : "DIR");
    say(w, "recover",
        "%.200s%s%zu of %zu voters have no data. Check their volumes. If they "
        "are lost, run on %s: raftexample recover %s --in-place",
        has_files ? w->problem.text : "", has_files ? "; " : "",
        s->n_voters - s->n_with_data - s->n_silent, s->n_voters, s->best->name,
        buf_cstr(&word));
    buf_release(&word);
}

static void explain_no_leader(struct waiting *w, const struct survey *s)
{
    const char *gap = w->rn == NULL ? "; " : "";
    const char *own = w->rn == NULL ? w->problem.text : "";

    if (s->stranger != NULL) {
        say(w, "cluster",
            "%s has data of another cluster. If the members were restored from "
            "different backups, restore one, and start the others empty",
            s->stranger->name);
    } else if (s->is_led_from_here) {
        say(w, "holder",
            "the others follow a leader at this URL. If another process runs "
            "as %s, stop one of the two",
            w->all.self->name);
    } else if (s->disputed != NULL) {
        say(w, "cluster", TWO_HISTORIES, s->disputed->name);
    } else if (s->n_voters > 0 &&
               2 * (s->n_with_data + s->n_silent) <= s->n_voters) {
        advise_recovery(w, s);
    } else if (s->silent != NULL) {
        say(w, s->best ? "leader" : "members",
            "waiting for %s, which may have data: %s%s%s", s->silent->name,
            s->silent->failure, gap, own);
    } else if (w->is_away && s->n_voters == 0) {
        say(w, "leader",
            "%s. A move needs the data of most members, and none at the URL of "
            "another. If the others are lost, list only this node in "
            "--members, run raftexample recover DIR --in-place --force, and "
            "list all again",
            own);
    } else if (s->n_voters > 0 || s->closed != NULL) {
        say(w, "leader", "waiting for a leader: %s has data%s%s", s->best->name,
            gap, own);
    } else {
        say(w, "disk",
            "%s has unusable files, and no member has data: repair them, "
            "restore a backup, try raftexample recover DIR, or delete them for "
            "an empty cluster, and restart it%s%s",
            s->used->name, gap, own);
    }
}

/* Answer `recover --in-place` when all nodes were asked after the request. */
static void decide_recovery(struct waiting *w, const struct survey *s,
                            bool is_forced)
{
    const struct contact *unknown = s->silent ? s->silent : s->closed;
    struct errmsg why;

    if (s->child != NULL) {
        (void)errmsg_text(&why, 0, "%s has recovered the cluster already",
                          s->child->name);
    } else if (s->leader != NULL || 2 * s->n_with_data > s->n_voters) {
        (void)errmsg_text(&why, 0, "enough voters have data to elect a leader");
    } else if (s->disputed != NULL) {
        (void)errmsg_text(&why, 0, TWO_HISTORIES, s->disputed->name);
    } else if (s->best != w->all.self) {
        (void)errmsg_text(
            &why, 0, "the log of %s is at least as new: run the command there",
            s->best->name);
    } else if (unknown != NULL && !is_forced) {
        (void)errmsg_text(&why, 0,
                          "%s does not run, and may have newer data: start it, "
                          "or add --force if it is lost for good",
                          unknown->name);
    } else {
        say(w, "data", "recovering the cluster from this member");
        w->st.order = WAITING_CLOSE;
        w->self->state = SEAT_CLOSED;
        w->is_recovering = true;
        return;
    }
    seat_dir_answer(w->cfg.dir, false, why.text);
}

/* Open the node again, which was closed with usable data. */
static void reopen(struct waiting *w)
{
    struct errmsg em = {"this member is a new cluster, and the others join it"};
    struct seat_dir *d = w->cfg.dir;
    int rc = 0;

    if (w->is_recovering) {
        rc = seat_dir_recover(d, &em);
        seat_dir_answer(d, rc == 0, em.text);
        rc = rc == ERR_INVALID || rc == ERR_DAMAGED ? 0 : rc;
        w->is_recovering = false;
    }
    rc = rc < 0 ? rc : seat_dir_inspect(d, &em);
    if (rc == 0 && d->state == SEAT_DIR_EMPTY) {
        rc = errmsg_text(&em, ERR_NOT_FOUND, "the data is gone: start again");
    }
    if (check(w, rc, &em)) {
        use_directory(w);
    }
}

/* Ask the other nodes, and act on their last answers. */
static void decide(struct waiting *w, enum seat_recover request)
{
    struct survey s;

    describe(w);
    for (size_t i = 0; i < w->self->members.n; i++) {
        (void)contacts_meet(&w->all, text_bytes(w->self->members.items[i].url));
    }
    (void)contacts_meet(&w->all, text_bytes(w->cfg.dir->url));
    s = survey_count(&w->all);
    w->st.is_leaderless = s.known_at > 0 && !s.is_led;
    w->st.awaits_later = s.is_later_silent && w->st.is_leaderless;
    w->st.lists_differ = s.differs != NULL;
    if (s.silent != NULL || s.used != NULL) {
        w->doubted_at = w->all.now;
    }
    if (request != SEAT_RECOVER_NONE && s.known_at >= w->requested_at) {
        decide_recovery(w, &s, request == SEAT_RECOVER_FORCED);
    } else if ((w->rn != NULL || w->is_away) && maybe_move(w, &s)) {
        return;
    } else if (s.leader != NULL) {
        decide_with_leader(w, s.leader);
    } else if (s.silent == NULL && s.used == NULL) {
        decide_founding(w, &s);
    } else if (s.known_at > 0) {
        explain_no_leader(w, &s);
    }
}

/* Return the request of `recover --in-place`, unless it is refused at once. */
static enum seat_recover poll_request(struct waiting *w)
{
    enum seat_recover request = seat_dir_request(w->cfg.dir);

    if (request != SEAT_RECOVER_NONE &&
        (w->rn == NULL || raftnode_leader(w->rn) != RAFT_NONE)) {
        seat_dir_answer(w->cfg.dir, false,
                        w->rn == NULL ? "this member has no usable data"
                                      : "the cluster has a leader");
        request = SEAT_RECOVER_NONE;
    }
    w->requested_at = request == SEAT_RECOVER_NONE ? 0
                      : w->requested_at == 0       ? w->all.now
                                                   : w->requested_at;
    return request;
}

size_t waiting_vacant(const struct waiting *w)
{
    size_t n = 0;

    if (w->rn == NULL) {
        return 0;
    }
    for (size_t i = 0; i < roster_size(&w->rn->roster); i++) {
        const char *url =
            addresses_dialed(w->rn, roster_at(&w->rn->roster, i).id);

        n += url != NULL && seat_list_find(w->cfg.list, url) != NULL;
    }
    return w->cfg.list->n - min_size(n, w->cfg.list->n);
}

/* Keep the node closed while a listed seat has another cluster that is at least
 * as large, because clients would write to both. */
static void avoid_rival(struct waiting *w)
{
    describe(w);
    struct survey s = survey_count(&w->all);

    if (s.stranger && s.stranger->r.members.n >= w->self->members.n) {
        say(w, "cluster",
            "%s has data of another cluster. " CHOOSE_DATA "start them again",
            s.stranger->name);
        w->st.order = WAITING_CLOSE;
        w->self->state = SEAT_CLOSED;
        w->has_rival = true;
    } else if (s.stranger == NULL && s.silent == NULL) {
        w->has_rival = false;
    }
}

static void tick_running(struct waiting *w, enum seat_recover request)
{
    uint64_t id = w->self->id;
    const char *why;

    seat_leader_tick(w->leader);
    if (raftnode_is_cut_off(w->rn)) {
        decide(w, request);
        return;
    }
    /* If half of the seats are vacant, their nodes could be another cluster. */
    if (2 * waiting_vacant(w) >= w->cfg.list->n &&
        raftnode_is_up_to_date(w->rn, &why)) {
        avoid_rival(w);
    } else {
        for (struct contact *c = w->all.self->next; c != NULL; c = c->next) {
            seat_report_release(&c->r);
            c->known_at = 0;
        }
    }
    if (w->has_rival) {
        return;
    }
    w->st.lists_differ = seat_leader_lists_differ(w->leader);
    w->st.awaits_later = w->st.is_leaderless = false;
    if (raftnode_is_forming(w->rn) ||
        (raftnode_is_learner(w->rn, id) && !raftnode_is_copy(w->rn, id))) {
        say(w, "vote", "waiting until the new members have caught up and vote");
    } else {
        w->st.word = "";
        w->st.reason.text[0] = '\0';
    }
    bool is_guest =
        raftnode_is_guest(w->rn, id) && raftnode_is_up_to_date(w->rn, &why);

    if (is_guest && !w->is_guest_logged) {
        log_info(w->cfg.lg,
                 "%s is a guest, and votes when the leader's --members has it",
                 w->all.self->name);
    }
    w->is_guest_logged = is_guest;
}

static void tick_closed(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->state == SEAT_DIR_EMPTY && vfs_is_locked(d->files[SEAT_RESTORE])) {
        say(w, "data", "waiting for the restore into %s", d->cfg.data_dir);
        return;
    }
    /* A volume may have been mounted, or a person may have deleted aside/. */
    if ((d->state == SEAT_DIR_EMPTY || d->state == SEAT_DIR_WORN) &&
        check(w, seat_dir_inspect(d, &em), &em)) {
        use_directory(w);
    }
    if (w->self->state == SEAT_EMPTY && w->all.now >= w->archive_at) {
        look_at_archive(w, false);
    }
    if (w->st.order != WAITING_CLOSE) {
        return;
    }
    if (w->has_rival) {
        avoid_rival(w);
    } else if (w->self->is_disputed) {
        say(w, "cluster", "%s; the files stay in place", w->problem.text);
    } else if (w->all.self->seat == NULL) {
        say(w, "left", "%s has left the cluster, and can be switched off: %s",
            w->cfg.url, w->problem.text);
    } else if (d->state == SEAT_DIR_WORN) {
        say(w, "disk", "replace this disk, or delete %s/aside to try again: %s",
            d->cfg.data_dir, w->problem.text);
    } else {
        decide(w, SEAT_RECOVER_NONE);
    }
}

void waiting_tick(struct waiting *w)
{
    contacts_tick(&w->all);
    poll_archive(w);
    if (w->st.order == WAITING_OPEN && w->rn != NULL) {
        tick_running(w, poll_request(w));
    } else if (w->st.order != WAITING_CLOSE || w->rn != NULL) {
        return; /* the order is not carried out yet */
    } else if (w->self->state == SEAT_CLOSED && !w->is_away && !w->has_rival) {
        reopen(w);
    } else {
        (void)poll_request(w);
        tick_closed(w);
    }
}

/* --- the process and its node --- */

struct waiting *waiting_new(const struct waiting_config *cfg)
{
    struct waiting *w = xcalloc(1, sizeof(*w));

    w->cfg = *cfg;
    contacts_init(&w->all, &w->cfg);
    w->self = &w->all.self->r;
    w->self->path = xstrdup(
        cfg->path != NULL && seat_report_allows(cfg->path) ? cfg->path : "");
    (void)errmsg_text(&w->problem, 0, "%s has no data", w->all.self->name);
    w->st =
        (struct waiting_status){WAITING_CLOSE, "members", .reason = w->problem};
    use_directory(w);
    if (w->self->state == SEAT_EMPTY && cfg->if_empty == IF_EMPTY_WAIT) {
        object(w, "--if-empty wait forbids a new cluster", false);
    } else if (w->self->state == SEAT_EMPTY && cfg->archive != NULL) {
        object(w, "waiting for a response from its archive", false);
        look_at_archive(w, false);
    }
    return w;
}

void waiting_free(struct waiting *w)
{
    if (w == NULL) {
        return;
    }
    archive_state_release(&w->old.state);
    contacts_release(&w->all);
    seat_leader_free(w->leader);
    seat_report_release(&w->reply);
    xfree(w->peers);
    xfree(w);
}

const struct waiting_status *waiting_status(const struct waiting *w)
{
    return &w->st;
}

uint64_t waiting_replacements(const struct waiting *w, const char *url)
{
    return w->leader == NULL ? 0 : seat_leader_replacements(w->leader, url);
}

void waiting_called(struct waiting *w, struct bytes from, bool is_raft)
{
    (void)contacts_meet(&w->all, from);
    w->doubted_at = is_raft ? w->all.now : w->doubted_at;
}

void waiting_get(struct waiting *w, struct buf *out)
{
    describe(w);
    seat_report_encode(w->self, out);
}

int waiting_post(struct waiting *w, struct bytes body, bool may_be_guest,
                 struct buf *out)
{
    struct seat_verdict v = {.why = {"it does not run"}};
    struct seat_report r;

    if (seat_report_decode(body, &r) < 0) {
        return ERR_MALFORMED;
    }
    if (w->leader != NULL && w->st.order == WAITING_OPEN) {
        seat_leader_ask(w->leader, &r, may_be_guest, &v);
    }
    if (v.needs_look) {
        contacts_ask(&w->all, contacts_meet(&w->all, text_bytes(r.url)));
    }
    seat_report_release(&r);
    describe(w);
    r = *w->self;
    r.granted = v.id;
    r.refusal = v.why.text;
    r.is_held = v.is_held;
    seat_report_encode(&r, out);
    return 0;
}

void waiting_configure(struct waiting *w, struct raftnode_config *cfg)
{
    const struct seat_dir *d = w->cfg.dir;

    if (!w->has_moved) {
        w->n_peers = 0;
        add_peer(w, d->id, w->cfg.url);
    }
    /* Founders of --cluster have no recorded URL. They announce it as after a
     * move, because no other list has it now. */
    cfg->is_moved = w->has_moved || d->n_members == 0;
    cfg->cluster = cfg->is_moved ? w->peers : d->members;
    cfg->n_cluster = cfg->is_moved ? w->n_peers : d->n_members;
    cfg->id = d->id;
    cfg->join = d->n_members != 1;
    cfg->goes_by_data = cfg->can_be_dialed = true;
    cfg->seat = (struct raftnode_seat){.list = seat_list_hash(w->cfg.list),
                                       .is_listed = w->all.self->seat != NULL,
                                       .cluster = d->cluster};
}

void waiting_started(struct waiting *w, struct raftnode *rn)
{
    w->rn = rn;
    w->leader = seat_leader_new(rn, w->cfg.list, w->cfg.cluster_name);
    w->self->state = SEAT_RUNNING;
    w->has_moved = false;
    w->st = (struct waiting_status){WAITING_OPEN, .word = ""};
    seat_report_release(&w->reply);
}

void waiting_ended(struct waiting *w, int rc, const char *why)
{
    enum raftnode_condition end =
        w->rn == NULL ? RAFTNODE_FAILED : raftnode_get_condition(w->rn, &why);
    enum situation failure =
        w->rn == NULL ? SITUATION_STORAGE_ERROR : raftnode_get_failure(w->rn);
    struct errmsg em;

    describe(w);
    seat_leader_free(w->leader);
    w->leader = NULL;
    w->rn = NULL;
    w->self->leader = 0;
    if (end == RAFTNODE_RUNNING || w->st.order == WAITING_EXIT) {
        return;
    }
    give_up(w, end == RAFTNODE_REMOVED ? "this directory is out of date: " : "",
            why);
    if (rc == ERR_DAMAGED) {
        (void)check(w, seat_dir_set_unreadable(w->cfg.dir, why, &em), &em);
    } else if (failure == SITUATION_ENTRIES_LOST) {
        (void)check(w, seat_dir_set_damaged(w->cfg.dir, why, &em), &em);
    } else if (failure == SITUATION_ENTRIES_DIFFER) {
        w->self->is_disputed = true;
    } else if (end == RAFTNODE_FAILED) {
        (void)check(w, ERR_STOPPED, &w->problem);
    }
}
