/* When two nodes have conflicting histories and no rule can settle it, the
 * operator has to choose. This file writes the message that explains the
 * choice.
 *
 * The message offers two "ways" out, one for each history that could be kept.
 * For each way, we say how many writes would be lost and on which machines, and
 * then what the operator has to do. */

#include <inttypes.h>

#include "src/autopilot/supervisor_internal.h"

/* What the operator has to do to keep one of the two histories. */
enum step {
    STEP_RECOVER,     /* run recover --choose on a node that we keep */
    STEP_EMPTY,       /* wipe the other nodes, so that they join */
    STEP_DELETE_COPY, /* delete a clone of a node that still exists */
    STEP_REPAIR,      /* repair the damaged files that we want to keep */
};

/* One way to resolve a conflict: keep the history on the node `kept`, and give
 * up the history on `lost`. For a recovery, `lost` may be NULL, because a
 * recovery replaces every other history that it can see. */
struct way {
    const struct contact *kept;
    const struct contact *lost;
    enum step step;
};

/* --- the machines of a history --- */

static bool has_history_of(const struct contacts *all, const struct contact *c,
                           const struct contact *other)
{
    return c == other ||
           (sides_heeds(all, c) && report_has_history(contact_shown(other)) &&
            reports_on_one_line(contact_shown(c), contact_shown(other)));
}

/* Return whether `c` has the same history as `side`, but not as `other`. A node
 * that stopped before the two diverged would match both. */
static bool is_only_of(const struct contacts *all, const struct contact *c,
                       const struct contact *side, const struct contact *other)
{
    return c == side ||
           (has_history_of(all, c, side) && !has_history_of(all, c, other));
}

static void put_names(const struct contacts *all, const struct contact *side,
                      const struct contact *other, struct buf *out)
{
    const char *comma = "";

    for_each_contact (c, all) {
        if (is_only_of(all, c, side, other)) {
            buf_printf(out, "%s%s", comma, c->name);
            comma = ", ";
        }
    }
}

/* Find the node on which the operator has to run `recover`. Among the nodes
 * that we keep, only the one with the best log accepts the command. If the
 * other data is gone, we may be alone in knowing of it, so we win a tie. */
static const struct contact *find_best(const struct contacts *all,
                                       struct way way)
{
    const struct contact *best = way.kept;

    for_each_contact (c, all) {
        if (is_only_of(all, c, way.kept, way.lost) && c->r.state != 0 &&
            report_is_better(&c->r, contact_shown(best)) &&
            (!contact_has_lost_data(way.lost) ||
             reports_order_logs(&c->r, contact_shown(best)) > 0)) {
            best = c;
        }
    }
    return best;
}

/* --- what the operator has to do --- */

/* Return whether the history that we keep can carry on without a recovery. The
 * operator then only has to wipe the other nodes. */
static bool needs_no_recovery(const struct contacts *all, struct way way)
{
    const struct seat_report *kept = contact_shown(way.kept);
    const struct seat_report *lost = contact_shown(way.lost);

    if (sides_is_serving(all, kept)) {
        return true; /* a serving node refuses to be recovered */
    }
    if (way.kept->r.state == 0 || sides_of(all, kept).n_present == 0) {
        return false;
    }
    return !report_has_history(lost) || reports_on_one_line(kept, lost) ||
           sides_judge(all, kept, lost) == OUTCOME_WINS;
}

/* Return whether `c` keeps our files from moving to this URL (url_change.c). */
static bool is_original(const struct contacts *all, const struct contact *c)
{
    return c->seat == nullptr && c->kept.state != 0 &&
           all->self->r.members.n == 0;
}

static enum step choose_step(const struct contacts *all, struct way way)
{
    if (is_original(all, way.kept)) {
        return STEP_DELETE_COPY;
    }
    if (!report_has_history(contact_shown(way.kept)) ||
        contact_has_lost_data(way.kept)) {
        return STEP_REPAIR;
    }
    if (!is_original(all, way.lost) && needs_no_recovery(all, way)) {
        return STEP_EMPTY;
    }
    return STEP_RECOVER;
}

static struct way make_way(const struct contacts *all,
                           const struct contact *kept,
                           const struct contact *lost)
{
    struct way way = {.kept = kept, .lost = lost};

    ASSERT(kept != lost);
    way.step = choose_step(all, way);
    return way;
}

/* Return whether we can see for ourselves that a recovery on `kept` would give
 * up the data of the node at `url`. If that is our own data, and it is damaged,
 * we cannot compare it, but our message names it anyway. */
static bool sees_loser(const struct contacts *all, const struct contact *kept,
                       const char *url)
{
    for_each_contact (c, all) {
        if (strcmp(c->url, url) != 0) {
            continue;
        }
        if (c == all->self && !report_may_yield(&c->r, contact_shown(kept))) {
            return true;
        }
        return sides_is_loser(all, c, contact_shown(kept));
    }
    return false;
}

bool conflict_put_referral(const struct contacts *all, const struct contact *c,
                           struct buf *out)
{
    for (size_t i = 0; c != all->self && i < c->r.losers.n; i++) {
        const struct seat *loser = &c->r.losers.items[i];

        if (!sees_loser(all, c, loser->url)) {
            buf_printf(out,
                       "follow the advice of %s, which knows of further writes "
                       "on %s",
                       c->name, loser->name);
            return true;
        }
    }
    return false;
}

static void put_recovery(const struct contacts *all, struct way way,
                         struct buf *out)
{
    const struct contact *best = find_best(all, way);
    const struct contact *serving =
        sides_find_serving_rival(all, contact_shown(best));

    if (conflict_put_referral(all, best, out)) {
        return;
    }
    if (serving != nullptr) {
        buf_append_str(out, "stop ");
        put_names(all, serving, best, out);
        buf_append_str(
            out, " for a moment, as with systemctl stop raftexample, and ");
    }
    buf_printf(out, "run on %s: ", best->name);
    in_place_put_command(contact_shown(best), out);
    buf_append_str(out, " --choose");
    if (serving != nullptr || way.lost->r.state == 0) {
        buf_append_str(out, " --force");
    }
}

static void put_step(const struct contacts *all, struct way way,
                     struct buf *out)
{
    switch (way.step) {
    case STEP_RECOVER:
        put_recovery(all, way, out);
        return;
    case STEP_EMPTY:
        buf_append_str(out, "restart ");
        put_names(all, way.lost, way.kept, out);
        buf_append_str(out, " with an empty directory");
        return;
    case STEP_DELETE_COPY:
        buf_printf(out, "stop %s, and delete its copy of the data",
                   way.lost->name);
        return;
    case STEP_REPAIR:
        buf_append_str(out, "restore or repair its files");
        return;
    }
    UNREACHABLE();
}

/* --- counting the lost writes --- */

static bool is_given_up(const struct contacts *all, struct way way,
                        const struct contact *c)
{
    const struct seat_report *kept = contact_shown(way.kept);

    if (way.lost != nullptr && is_only_of(all, c, way.lost, way.kept)) {
        return true;
    }
    return way.step == STEP_RECOVER && sides_is_loser(all, c, kept);
}

/* The operator may have to give up several histories, and our message should
 * mention each only once. So we pick one node to represent each: the first with
 * the highest commit index. Return whether `c` is such a node. */
static bool stands_for_loss(const struct contacts *all, struct way way,
                            const struct contact *c)
{
    uint64_t commit = contact_shown(c)->commit;
    bool is_before = true;

    for_each_contact (other, all) {
        uint64_t its = contact_shown(other)->commit;

        if (other == c) {
            is_before = false;
        } else if ((its > commit || (its == commit && is_before)) &&
                   has_history_of(all, other, c) &&
                   is_given_up(all, way, other)) {
            return false;
        }
    }
    return is_given_up(all, way, c);
}

struct loss {
    struct own_writes writes;
    uint64_t n_unsure;
};

/* Count the writes that would be gone if we replaced the history on `lost` with
 * the history on `kept`. */
static struct loss loss_of(const struct contacts *all,
                           const struct contact *lost,
                           const struct contact *kept)
{
    /* Its files are damaged, so we cannot count their writes. */
    if (!report_has_history(contact_shown(lost))) {
        return (struct loss){.writes = {1, .is_uncounted = true}};
    }
    const struct seat_report *newest =
        sides_of(all, contact_shown(lost)).newest;
    struct loss loss = {.writes =
                            report_own_writes(newest, contact_shown(kept))};

    for_each_contact (c, all) {
        const struct seat_report *r = contact_shown(c);

        /* Only count the entries after newest->commit, because the earlier ones
         * are already in loss.writes. */
        if (is_only_of(all, c, lost, kept) && r->last_index > newest->commit &&
            report_has_unsure_writes(r, contact_shown(kept))) {
            uint64_t n_later = r->last_index - newest->commit;

            loss.n_unsure =
                max_u64(loss.n_unsure, min_u64(r->n_unsure, n_later));
        }
    }
    return loss;
}

static void put_loss(struct loss loss, struct buf *out)
{
    if (loss.writes.is_uncounted) {
        buf_append_str(out, "an unknown number of writes");
        return;
    }
    buf_printf(out, "%" PRIu64 " write%s", loss.writes.n,
               loss.writes.n == 1 ? "" : "s");
    if (loss.n_unsure > 0) {
        buf_printf(out, " and up to %" PRIu64 " more", loss.n_unsure);
    }
}

static void put_losses(const struct contacts *all, struct way way,
                       struct buf *out)
{
    const char *between = "";

    for_each_contact (c, all) {
        if (stands_for_loss(all, way, c)) {
            buf_append_str(out, between);
            put_loss(loss_of(all, c, way.kept), out);
            buf_append_str(out, " on ");
            put_names(all, c, way.kept, out);
            between = " as well as ";
        }
    }
}

void conflict_put_losses(const struct contacts *all, struct buf *out)
{
    ASSERT(report_has_history(&all->self->r));
    put_losses(all, (struct way){.kept = all->self, .step = STEP_RECOVER}, out);
}

/* --- the message --- */

static void put_last_write(const struct seat_report *r, struct buf *out)
{
    if (r->revision > 1) {
        buf_append_str(out, " up to ");
        last_write_print((struct last_write){r->revision, r->written_at}, out);
    }
}

static void put_way(const struct contacts *all, struct way way, struct buf *out)
{
    const struct seat_report *kept = contact_shown(way.kept);

    buf_append_str(out, "the data of ");
    put_names(all, way.kept, way.lost, out);
    if (report_has_history(kept)) {
        put_last_write(sides_of(all, kept).newest, out);
    }
    buf_append_str(out, ", and give up ");
    put_losses(all, way, out);
    buf_append_str(out, " (");
    put_step(all, way, out);
    buf_append_byte(out, ')');
}

/* Return whether we should name `way` first. People tend to take the first way,
 * so within one cluster that is a way that loses no write while the other does.
 * Otherwise we keep the serving history. Failing that, we keep the one with
 * most of the machines, and then the one with more own writes. */
static bool comes_first(const struct contacts *all, struct way way)
{
    const struct seat_report *kept = contact_shown(way.kept);
    const struct seat_report *lost = contact_shown(way.lost);

    if (!report_has_history(kept) || !report_has_history(lost)) {
        return report_has_history(kept);
    }
    struct side x = sides_of(all, kept);
    struct side y = sides_of(all, lost);
    struct own_writes saved = report_own_writes(x.newest, y.newest);
    struct own_writes gone = report_own_writes(y.newest, x.newest);

    if (reports_same_cluster(kept, lost) && (saved.n == 0) != (gone.n == 0)) {
        return gone.n == 0;
    }
    if (sides_is_serving(all, kept) != sides_is_serving(all, lost)) {
        return sides_is_serving(all, kept);
    }
    if (side_covers(&x, &y) != side_covers(&y, &x)) {
        return side_covers(&x, &y);
    }
    return !gone.is_uncounted && (saved.is_uncounted || saved.n > gone.n);
}

void conflict_explain(const struct contacts *all, const struct contact *own,
                      const struct contact *other, struct buf *out)
{
    struct way ways[] = {make_way(all, other, own), make_way(all, own, other)};
    bool is_fork =
        reports_same_cluster(contact_shown(own), contact_shown(other));
    size_t first = comes_first(all, ways[1]);

    if (is_fork) {
        buf_printf(out, "%s has diverged from %s (split brain)", other->name,
                   own == all->self ? "this node" : own->name);
    } else {
        buf_printf(out, "%s has data of another cluster", other->name);
        if (own != all->self) {
            buf_printf(out, " than %s", own->name);
        }
    }
    buf_append_str(out, ", so the files stay in place. Keep ");
    put_way(all, ways[first], out);
    buf_append_str(out, ". Or keep ");
    put_way(all, ways[1 - first], out);
}

void conflict_say(struct supervisor *w, const struct contact *own,
                  const struct contact *other)
{
    AUTO_BUF text = {};

    conflict_explain(&w->all, own, other, &text);
    supervisor_say(w, CAUSE_CONFLICT, "%s", buf_cstr(&text));
}

/* --- nodes that we ignore --- */

void supervisor_add_warnings(const struct supervisor *w,
                             struct warning_list *list)
{
    for_each_contact (c, &w->all) {
        if (c->seat == nullptr || c == w->all.self || c->r.state == 0) {
            continue;
        }
        if (sides_is_stranger(&w->all, &c->r) ||
            (report_ignores(&c->r, w->self) &&
             sides_is_rival(&w->all, c, w->self))) {
            AUTO_BUF members = {};

            seat_list_print(&c->r.list, &members);
            warning_add(list, WARNING_OTHER_CLUSTER,
                        "%s runs a node of another cluster, with --members %s, "
                        "which is ignored",
                        c->name, buf_cstr(&members));
        }
    }
}
