/* Simulates operators who raise the alarm CORRUPT for a member, and disarm it
 * later. We do not really damage the member's data, so all other checks still
 * apply. If the member is removed in the meantime, we leave it to the leader to
 * clear the alarm. */

#include "proto/command.h"
#include "src/kv/alarms.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "tests/sim/world.h"

#define LOOK_US (SIM_S / 2)

static void set_alarm(struct sim *s, struct host *leader, uint64_t id,
                      bool is_on)
{
    struct command c = {.kind = COMMAND_ALARM,
                        .alarm = {id, ALARM_CORRUPT, is_on}};

    (void)propose_command(leader->n.node, &c);
    host_wake(s, leader);
}

void suspects_strike(struct sim *s, struct host *m)
{
    struct host *leader = sim_leader(s);

    if (leader == NULL ||
        !kvstore_has_revisions(machine_store(leader->n.node))) {
        return;
    }
    fault_note(s, m, "gets the alarm CORRUPT", 0);
    if (m->suspected_until == 0) {
        sim_schedule(s, EVENT_DISARM, (uint32_t)m->n.id, LOOK_US);
    }
    m->suspected_until =
        s->now + choose_between(&s->choices, SITE_HEAL, 1, 20) * SIM_S;
    checker_suspect(s->checker, &m->n);
    set_alarm(s, leader, sim_id_of(m->n.id), true);
}

void suspects_disarm(struct sim *s, const struct host *m)
{
    struct host *leader = sim_leader(s);
    uint64_t id = sim_id_of(m->n.id);

    if ((s->is_calm || s->now > m->suspected_until) && leader != NULL &&
        raftnode_distrusts(leader->n.node, id) &&
        !roster_was_removed(&leader->n.node->roster, id)) {
        set_alarm(s, leader, id, false);
    }
    sim_schedule(s, EVENT_DISARM, (uint32_t)m->n.id, LOOK_US);
}

bool suspects_follow_advice(struct sim *s)
{
    struct host *leader = sim_leader(s);

    if (leader == NULL || !leader->n.node->take.blocks_member) {
        return false;
    }
    host_stop(s, leader);
    host_start(s, leader);
    return true;
}
