/* A scene (scenes.h) in which a machine dies, and the operator replaces it with
 * a machine at another URL. We send the same requests as `member replace`
 * (src/cli/cluster/member_replace.c). */

#include "tests/sim/seats/scenes.h"

struct change {
    struct request request;
    bool is_over;
};

static void on_changed(struct request *req, int rc)
{
    (void)rc; /* the operator looks at the members instead */
    container_of(req, struct change, request)->is_over = true;
}

/* Ask a machine in `seats` to remove or to promote member `id`. A crash of the
 * leader may interrupt the change. */
static void try_change(struct world *w, unsigned seats, enum request_kind kind,
                       uint64_t id)
{
    struct computer *c = pick(w, seats);
    struct change change = {.is_over = false};

    AWAIT(w, c->node != NULL, PATIENCE_MS);
    uint64_t life = c->life;

    raftnode_init_member(c->node, &change.request, kind, id, NULL, on_changed);
    change.request.learner = LEARNER_ENDS;
    raftnode_submit(c->node, &change.request);
    process_after_input(c);
    run_ms(w, draw(w, 0, 50));
    if (chance(w, 25) && leader_of(w, seats) != NULL) {
        process_crash(leader_of(w, seats));
    }
    AWAIT(w, change.is_over || c->life != life, PATIENCE_MS);
    run_ms(w, 300);
}

static bool is_ready_guest(const struct computer *c)
{
    return process_is_ready(c, false) && raftnode_is_guest(c->node, c->id);
}

static void replace(struct world *w, unsigned survivors, uint64_t old_id,
                    const struct computer *successor)
{
    AWAIT(w, is_ready_guest(successor), PATIENCE_MS);
    uint64_t end = w->now + PATIENCE_MS * MS;

    while (check_is_member(w->confirming, old_id)) {
        EXPECT(w, w->now < end);
        try_change(w, survivors, REQUEST_REMOVE_MEMBER, old_id);
    }
    while ((w->confirming->voters & SEAT(successor->seat)) == 0) {
        EXPECT(w, w->now < end);
        try_change(w, survivors, REQUEST_ADD_MEMBER, successor->id);
    }
    count(w, FACT_REPLACE_DONE);
}

/* Start the replaced machine with its old list. No leader gives it a vote. */
static void bring_back(struct world *w, struct computer *dead, unsigned voters)
{
    if (chance(w, 30)) {
        drive_wipe(dead);
    }
    process_start(dead);
    AWAIT(w, is_ready_guest(dead), PATIENCE_MS);
    process_crash(await_leader(w, voters));
    KEEP(w, w->confirming->voters == voters, chance(w, 80) ? 8000 : 70000);
    count(w, FACT_REPLACE_RETURN);
}

/* The replacement lasts, although the survivors get the new list much later. */
void scene_replace(struct world *w)
{
    unsigned all = found(w, chance(w, 70) ? 3 : 5);
    struct computer *dead = pick(w, all);
    struct computer *successor = &w->computers[6];
    unsigned survivors = without(all, dead);
    unsigned next = survivors | SEAT(successor->number);
    uint64_t old_id = dead->id;

    process_stop(dead);
    run_ms(w, chance(w, 80) ? draw(w, 0, 5000) : 70000);
    successor->flags.seats = next;
    process_start(successor);
    replace(w, survivors, old_id, successor);
    w->is_calm = true;
    settle(w, next);
    if (chance(w, 60)) {
        bring_back(w, dead, next);
        settle(w, next);
    }
    if (chance(w, 50)) {
        struct computer *c = pick(w, next);

        lose_data(c);
        process_start(c);
        settle(w, next);
    }
    for_each_of (c, w, survivors) {
        process_terminate(c);
        c->flags.seats = next;
        process_start(c);
        settle(w, next);
    }
    process_stop(dead);
    AWAIT(w, w->confirming->learners == 0, PATIENCE_MS);
}
