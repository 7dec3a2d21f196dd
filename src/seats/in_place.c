/* Answers `raftexample recover --in-place`, which makes the files of this node
 * a new cluster. With --choose, that cluster also replaces every other history
 * that the listed nodes have shown. */

#include "src/archive/survivor.h"
#include "src/base/endian.h"
#include "src/base/text.h"
#include "src/node/services.h"
#include "src/seats/waiting_internal.h"

#define ARCHIVE_MS 10000 /* longest wait for the archive */

static bool chooses(enum seat_recover request)
{
    return request == SEAT_RECOVER_CHOSEN ||
           request == SEAT_RECOVER_CHOSEN_FORCED;
}

static bool forces(enum seat_recover request)
{
    return request == SEAT_RECOVER_FORCED ||
           request == SEAT_RECOVER_CHOSEN_FORCED;
}

void in_place_put_command(const struct seat_report *r, struct buf *out)
{
    (void)buf_append_str(out, "raftexample recover");
    text_put_shell_word(out, r->path[0] != '\0' ? r->path : "DIR");
    (void)buf_append_str(out, " --in-place");
}

/* --- the look at the archive --- */

static bool is_looking(const struct waiting *w)
{
    return __atomic_load_n(&w->look.is_running, __ATOMIC_ACQUIRE);
}

static void run_look(void *arg)
{
    struct archive_look *look = arg;
    const struct seat_dir_config *d = &look->cfg->dir->cfg;

    survivor_find_archived(d->archive_fs ? d->archive_fs : d->fs,
                           look->cfg->archive, look->cfg->archive_keys,
                           &look->cluster, &look->end);
    __atomic_store_n(&look->is_running, false, __ATOMIC_RELEASE);
}

static void begin_look(struct waiting *w)
{
    if (w->cfg.archive == NULL || is_looking(w)) {
        return;
    }
    w->look =
        (struct archive_look){&w->cfg, w->self->cluster, .is_running = true};
    if (w->cfg.run_aside != NULL) {
        w->cfg.run_aside(run_look, &w->look);
    } else {
        run_look(&w->look);
    }
}

/* --- the decision --- */

/* Return why the request is refused whatever the others report, or NULL. */
static const char *own_refusal(const struct waiting *w)
{
    if (w->rn != NULL) {
        return raftnode_leader(w->rn) != RAFT_NONE ? "the cluster has a leader"
                                                   : NULL;
    }
    if (w->self->commit == 0 || w->all.self->seat == NULL) {
        return "this member has no usable data";
    }
    return NULL;
}

enum seat_recover in_place_poll(struct waiting *w)
{
    enum seat_recover request = seat_dir_request(w->cfg.dir);
    const char *refusal = own_refusal(w);

    if (request != SEAT_RECOVER_NONE && refusal != NULL) {
        seat_dir_answer(w->cfg.dir, false, refusal);
        request = SEAT_RECOVER_NONE;
    }
    if (request == SEAT_RECOVER_NONE) {
        w->requested_at = 0;
    } else if (w->requested_at == 0) {
        w->requested_at = w->all.now;
        begin_look(w);
    }
    return request;
}

static bool is_ahead(const struct waiting *w, const struct contact *c)
{
    return c != NULL && report_compare(w->self, &c->r) == RELATION_AHEAD;
}

/* Return 0, or ERR_INVALID with the reason for a refusal in `why`. */
static int check_request(struct waiting *w, const struct survey *s,
                         enum seat_recover request, struct errmsg *why)
{
    bool has_choice = w->rn == NULL || s->rival != NULL || s->child != NULL;
    bool overrules = chooses(request) && has_choice;
    bool has_quorum = 2 * s->n_with_data > s->n_voters;
    const struct contact *unknown = s->silent ? s->silent : s->closed;

    if (s->child != NULL && !overrules) {
        return errmsg_text(why, ERR_INVALID,
                           "%s has recovered the cluster already",
                           s->child->name);
    }
    if (s->rival != NULL && !overrules) {
        guard_explain(w, s->rival);
        return errmsg_text(why, ERR_INVALID, "%s", w->st.reason.text);
    }
    if (s->leader != NULL || (has_quorum && !overrules)) {
        return errmsg_text(why, ERR_INVALID,
                           "enough voters have data to elect a leader");
    }
    if (w->rn == NULL && !overrules) {
        return errmsg_text(why, ERR_INVALID, "%s", w->st.reason.text);
    }
    if (overrules ? is_ahead(w, s->best) : s->best != w->all.self) {
        return errmsg_text(
            why, ERR_INVALID,
            "the log of %s is at least as new: run the command there",
            s->best->name);
    }
    if (is_ahead(w, s->unseated)) {
        return errmsg_text(
            why, ERR_INVALID,
            "%s has a newer log, in files that do not belong to "
            "its peer URL: attach each volume to its own machine, "
            "or run the command there with %s",
            s->unseated->name, "--choose");
    }
    if (unknown != NULL && !forces(request)) {
        return errmsg_text(
            why, ERR_INVALID,
            "%s does not run, and may have newer data: start it, "
            "or add --force if it is lost for good",
            unknown->name);
    }
    return 0;
}

void in_place_decide(struct waiting *w, const struct survey *s,
                     enum seat_recover request)
{
    uint64_t waited_ms = (w->all.now - w->requested_at) * w->cfg.tick_ms;
    struct errmsg why;

    if (check_request(w, s, request, &why) < 0) {
        seat_dir_answer(w->cfg.dir, false, why.text);
        w->requested_at = 0;
    } else if (!is_looking(w) || waited_ms > ARCHIVE_MS) {
        waiting_say(w, "data", "recovering the cluster from this member");
        w->st.order = WAITING_CLOSE;
        w->self->state = SEAT_CLOSED;
        w->is_recovering = true;
        w->is_chosen = chooses(request);
        w->is_stopped = w->is_away = false;
        w->post = 0;
    }
}

/* --- the recovery --- */

/* Record the clusters of all listed nodes as ancestors, so that they yield. */
static void give_up_others(struct waiting *w)
{
    for_each_contact (c, &w->all) {
        const struct cluster_identity *its = &contact_shown(c)->cluster;

        if (c->seat != NULL && cluster_identity_has_id(its)) {
            seat_report_add_ancestor(
                w->self, (struct ancestor){get_be(its->id, 8), UINT64_MAX});
        }
    }
}

static void answer_done(struct waiting *w)
{
    static const struct archived_end unfinished = {
        .why = {"reading it takes too long"}};
    struct seat_dir *d = w->cfg.dir;
    int64_t now = (int64_t)(d->cfg.now_us(d->cfg.ctx) / 1000000);
    struct buf text = {0};

    (void)buf_append_str(
        &text, "this member is a new cluster, and the others join it");
    if (w->cfg.is_copy) {
        (void)buf_printf(
            &text,
            ". It votes now. To make it a copy again, wait until they vote, "
            "and run: raftexample member demote %" PRI_MEMBER,
            d->id);
    }
    (void)buf_append_str(&text, "\n");
    survivor_describe(d->recovered, now, w->cfg.archive, w->cfg.archive_keys,
                      is_looking(w) ? &unfinished : &w->look.end, &text);
    seat_dir_answer(d, true, buf_cstr(&text));
    buf_release(&text);
}

int in_place_run(struct waiting *w, struct errmsg *em)
{
    struct seat_dir *d = w->cfg.dir;

    w->is_recovering = false;
    w->requested_at = 0;
    if (w->is_chosen) {
        give_up_others(w);
    }
    /* The recovery overwrites the only other record of our parent. */
    int rc = guard_save(w, em);

    rc = rc < 0 ? rc : seat_dir_recover(d, w->cfg.url, em);
    if (rc < 0) {
        seat_dir_answer(d, false, em->text);
    } else {
        answer_done(w);
    }
    return rc == ERR_INVALID || rc == ERR_DAMAGED ? 0 : rc;
}
