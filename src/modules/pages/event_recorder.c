/* Records events by comparing the node's state with our last check. See
 * event_recorder.h. */

#include "src/modules/pages/event_recorder.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/member_name.h"
#include "src/modules/pages/peer_absences.h"
#include "src/node/events.h"
#include "src/node/member_roster.h"
#include "src/node/machine_services.h"

enum seen_contact {
    SEEN_NEVER, /* not connected since this node started */
    SEEN_CONNECTED,
    SEEN_LOST,
};

struct seen_member {
    uint64_t id;
    /* We keep a copy of the name, because the node forgets it when the member
     * is removed. */
    struct member_name name;
    bool votes;
    enum seen_contact contact;
    bool was_lost;
    struct period absence; /* the last one, if was_lost is set */
};

static void tell_of_leader(struct event_recorder *c, const struct raftnode *rn)
{
    uint64_t leader = raftnode_leader(rn);

    if (leader == c->leader) {
        return;
    }
    c->leader = leader;
    if (leader == RAFT_NONE) {
        events_record(rn, EVENT_LEADER, "no leader is known");
    } else {
        events_record(rn, EVENT_LEADER, "member %s leads now",
                      raftnode_name(rn, leader).text);
    }
}

static void tell_of_removals(struct event_recorder *c,
                             const struct raftnode *rn)
{
    for (size_t i = c->n_members; i > 0; i--) {
        struct seen_member *m = &c->members[i - 1];

        if (roster_has(raftnode_roster(rn), m->id)) {
            continue;
        }
        if (c->is_settled) {
            events_record(rn, EVENT_MEMBERS, "member %s was removed",
                          m->name.text);
        }
        *m = c->members[--c->n_members];
    }
}

/* Return our record for a member. If there is none yet, we create it and report
 * the member as added. */
static struct seen_member *meet_member(struct event_recorder *c,
                                       const struct raftnode *rn, uint64_t id)
{
    for (size_t i = 0; i < c->n_members; i++) {
        if (c->members[i].id == id) {
            return &c->members[i];
        }
    }
    if (c->is_settled) {
        events_record(rn, EVENT_MEMBERS, "member %s was added",
                      raftnode_name(rn, id).text);
    }
    c->members = xgrow(c->members, &c->members_cap, c->n_members + 1,
                       sizeof(*c->members));
    c->members[c->n_members] =
        (struct seen_member){.id = id, .name = raftnode_name(rn, id)};
    return &c->members[c->n_members++];
}

static void tell_of_member(struct event_recorder *c, const struct raftnode *rn,
                           uint64_t id, int64_t now_ms)
{
    struct seen_member *m = meet_member(c, rn, id);
    bool votes = id_list_contains(raftnode_voters(rn), id);
    bool is_connected = raftnode_is_connected(rn, id);

    if (m->contact == SEEN_LOST) {
        m->absence.end_ms = now_ms;
    }
    if (votes == m->votes && is_connected == (m->contact == SEEN_CONNECTED)) {
        return;
    }
    m->name = raftnode_name(rn, id);
    if (votes != m->votes && c->is_settled) {
        events_record(rn, EVENT_MEMBERS, "member %s %s", m->name.text,
                      votes ? "votes now" : "is a non-voter now");
    }
    m->votes = votes;
    if (is_connected) {
        if (m->contact == SEEN_LOST) {
            events_record(rn, EVENT_BACK, "member %s is back", m->name.text);
        }
        m->contact = SEEN_CONNECTED;
    } else if (m->contact == SEEN_CONNECTED) {
        events_record(rn, EVENT_LOST, "lost the connection with member %s",
                      m->name.text);
        m->contact = SEEN_LOST;
        m->was_lost = true;
        m->absence = (struct period){now_ms, now_ms};
    }
}

void event_recorder_look_at_members(struct event_recorder *c,
                                    const struct raftnode *rn, int64_t now_ms)
{
    const struct roster *roster = raftnode_roster(rn);
    const char *why;

    tell_of_removals(c, rn);
    for (size_t i = 0; i < roster_size(roster); i++) {
        tell_of_member(c, rn, roster_at(roster, i).id, now_ms);
    }
    tell_of_leader(c, rn);
    c->is_settled = c->is_settled || raftnode_healthy(rn, &why);
}

void event_recorder_put_absences(const struct event_recorder *c, int64_t now_ms,
                                 struct buf *b)
{
    for (size_t i = 0; i < c->n_members; i++) {
        const struct seen_member *m = &c->members[i];

        if (m->was_lost) {
            buf_append_byte(b, ',');
            absence_put(b, m->id, m->absence, now_ms);
        }
    }
}

void event_recorder_release(struct event_recorder *c)
{
    xfree(c->members);
}
