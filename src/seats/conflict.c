/* Tells the operator about two histories between which only a person can
 * choose.
 *
 * The message offers two ways, one for each history that could be kept. Each
 * way says which writes it gives up, and where, before it names its command. */

#include <inttypes.h>

#include "src/seats/waiting_internal.h"

/* One way out: the history of `kept` replaces that of `lost`. */
struct way {
    const struct contact *kept;
    const struct contact *lost;
};

/* --- the machines of a history --- */

static bool has_history_of(const struct contact *c, const struct contact *other)
{
    const struct seat_report *r = contact_shown(c);

    return c == other || (c->seat != NULL && report_has_history(r) &&
                          report_has_history(contact_shown(other)) &&
                          reports_on_one_line(r, contact_shown(other)));
}

/* Return whether `c` has the history of `side`, and not that of `other`. A node
 * that lags behind the fork has both. */
static bool is_only_of(const struct contact *c, const struct contact *side,
                       const struct contact *other)
{
    return c == side || (has_history_of(c, side) && !has_history_of(c, other));
}

static void put_names(const struct contacts *all, const struct contact *side,
                      const struct contact *other, struct buf *out)
{
    const char *comma = "";

    for_each_contact (c, all) {
        if (is_only_of(c, side, other)) {
            (void)buf_printf(out, "%s%s", comma, c->name);
            comma = ", ";
        }
    }
}

/* Return the node of a history that would accept `recover`. */
static const struct contact *find_best(const struct contacts *all,
                                       struct way way)
{
    const struct contact *best = way.kept;

    for_each_contact (c, all) {
        if (is_only_of(c, way.kept, way.lost) && c->r.state != 0 &&
            report_is_better(&c->r, contact_shown(best))) {
            best = c;
        }
    }
    return best;
}

/* --- what a way gives up --- */

struct loss {
    struct own_writes writes;
    uint64_t n_unsure;
};

static struct loss loss_of(const struct contacts *all, struct way way)
{
    const struct seat_report *kept = contact_shown(way.kept);
    const struct seat_report *lost = contact_shown(way.lost);

    if (!report_has_history(lost)) { /* its files are damaged */
        return (struct loss){.writes = {1, .is_uncounted = true}};
    }
    struct side side = sides_of(all, lost);
    struct loss loss = {.writes = report_own_writes(side.newest, kept)};

    for_each_contact (c, all) {
        const struct seat_report *r = contact_shown(c);

        /* The unconfirmed entries of a node that lags are already counted. */
        if (is_only_of(c, way.lost, way.kept) &&
            r->last_index > side.newest->commit) {
            uint64_t n_later = r->last_index - side.newest->commit;

            loss.n_unsure =
                max_u64(loss.n_unsure, min_u64(r->n_unsure, n_later));
        }
    }
    return loss;
}

static uint64_t weight_of(struct loss loss)
{
    if (loss.writes.is_uncounted) {
        return UINT64_MAX;
    }
    return loss.writes.n + min_u64(loss.n_unsure, UINT64_MAX - loss.writes.n);
}

void conflict_put_loss(const struct contacts *all, const struct contact *kept,
                       const struct contact *lost, struct buf *out)
{
    struct loss loss = loss_of(all, (struct way){kept, lost});

    if (loss.writes.is_uncounted) {
        (void)buf_append_str(out, "an unknown number of writes");
    } else if (loss.writes.n == 1) {
        (void)buf_append_str(out, "1 write");
    } else {
        (void)buf_printf(out, "%" PRIu64 " writes", loss.writes.n);
    }
    if (loss.n_unsure > 0 && !loss.writes.is_uncounted) {
        (void)buf_printf(out, " and up to %" PRIu64 " more", loss.n_unsure);
    }
    (void)buf_append_str(out, " on ");
    put_names(all, lost, kept, out);
}

/* --- the step that a way needs --- */

/* Return whether the history of way.kept goes on by itself. The other nodes
 * then only have to get out of its way. */
static bool needs_no_recovery(const struct contacts *all, struct way way)
{
    const struct seat_report *kept = contact_shown(way.kept);
    const struct seat_report *lost = contact_shown(way.lost);

    if (kept->commit == 0) {
        return true; /* release 0.6 has no --choose */
    }
    if (way.kept->r.state == 0 || sides_of(all, kept).n_present == 0) {
        return false;
    }
    return !report_has_history(lost) || reports_on_one_line(kept, lost) ||
           sides_judge(all, kept, lost) == OUTCOME_WINS;
}

/* A node that does not list the kept one would never learn of the choice. */
static bool would_obey(struct way way)
{
    return seat_list_find(&contact_shown(way.lost)->list, way.kept->url) !=
           NULL;
}

static void put_recovery(const struct contacts *all, struct way way,
                         struct buf *out)
{
    const struct contact *best = find_best(all, way);

    (void)buf_printf(out, "run on %s: ", best->name);
    in_place_put_command(contact_shown(best), out);
    (void)buf_append_str(out, " --choose");
    if (way.lost->seat != NULL &&
        sides_is_serving(all, contact_shown(way.lost))) {
        (void)buf_append_str(out, " --force");
    }
}

static void put_step(const struct contacts *all, struct way way,
                     struct buf *out)
{
    if (way.kept->seat == NULL && way.kept != all->self) {
        (void)buf_printf(out, "stop %s, and delete its copy", way.lost->name);
    } else if (!report_has_history(contact_shown(way.kept))) {
        (void)buf_append_str(out, "restore or repair its files");
    } else if (way.lost->seat == NULL ||
               (would_obey(way) && !needs_no_recovery(all, way))) {
        put_recovery(all, way, out);
    } else {
        (void)buf_append_str(out, "restart ");
        put_names(all, way.lost, way.kept, out);
        (void)buf_append_str(out, " with an empty directory");
    }
}

/* --- the message --- */

static void put_way(const struct contacts *all, struct way way, struct buf *out)
{
    const struct seat_report *kept = contact_shown(way.kept);

    (void)buf_append_str(out, "the data of ");
    put_names(all, way.kept, way.lost, out);
    if (report_has_history(kept)) {
        const struct seat_report *r = sides_of(all, kept).newest;

        (void)buf_append_str(out, " up to ");
        last_write_print((struct last_write){r->revision, r->written_at}, out);
    }
    (void)buf_append_str(out, ", and give up ");
    conflict_put_loss(all, way.kept, way.lost, out);
    (void)buf_append_str(out, " (");
    put_step(all, way, out);
    (void)buf_append_byte(out, ')');
}

void conflict_explain(const struct contacts *all, const struct contact *own,
                      const struct contact *other, struct buf *out)
{
    struct way ways[] = {{other, own}, {own, other}};
    bool is_fork =
        reports_same_cluster(contact_shown(own), contact_shown(other));
    size_t first =
        weight_of(loss_of(all, ways[1])) < weight_of(loss_of(all, ways[0]));

    ASSERT(own != other);
    (void)buf_printf(out, "%s has %s", other->name,
                     is_fork ? "another history" : "data of another cluster");
    if (own != all->self) {
        (void)buf_printf(out, " than %s", own->name);
    }
    (void)buf_append_str(out, ", so the files stay in place. Keep ");
    put_way(all, ways[first], out);
    (void)buf_append_str(out, ". Or keep ");
    put_way(all, ways[1 - first], out);
}

void conflict_say(struct waiting *w, const struct contact *own,
                  const struct contact *other)
{
    struct buf text = {0};

    conflict_explain(&w->all, own, other, &text);
    waiting_say(w, "cluster", "%s", buf_cstr(&text));
    buf_release(&text);
}

/* --- nodes that we ignore --- */

void waiting_put_warnings(const struct waiting *w, struct buf *lines)
{
    for_each_contact (c, &w->all) {
        if (c->seat == NULL || c == w->all.self || c->r.state == 0) {
            continue;
        }
        bool is_deaf = seat_list_find(&c->r.list, w->cfg.url) == NULL;

        if (sides_is_stranger(&w->all, &c->r) ||
            (is_deaf && report_has_history(w->self) &&
             sides_is_rival(&w->all, c, w->self))) {
            (void)buf_printf(lines,
                             "%s runs a node of another cluster, with "
                             "--members ",
                             c->name);
            seat_list_print(&c->r.list, lines);
            (void)buf_append_str(lines, ", which is ignored: correct its "
                                        "settings, or replace this member\n");
        }
    }
}
