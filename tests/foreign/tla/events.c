/* See events.h. */

#include "tests/foreign/tla/events.h"

#include <stdio.h>

#include "src/raft/rawnode.h"

/* --- views --- */

struct view view_take(const struct raft *r, const struct view *before)
{
    struct view v = {
        .term = r->term,
        .vote = r->vote,
        .commit = r->log.committed,
        .last = raft_log_last_index(&r->log),
        .role = r->role == RAFT_PRE_CANDIDATE ? before->role : r->role,
        .n_msgs = r->msgs.len,
        .n_msgs_after_append = r->msgs_after_append.len,
    };

    tracker_conf_state(&r->trk, &v.members);
    return v;
}

void view_release(struct view *v)
{
    conf_state_release(&v->members);
}

/* --- text --- */

static size_t n_events;

void events_begin(void)
{
    n_events = 0;
    (void)printf("---- MODULE Json ----\nndJsonDeserialize(file) == <<");
}

size_t events_count(void)
{
    return n_events;
}

void events_end(void)
{
    (void)printf("\n>>\n====\n");
}

static void put_ids(const struct id_list *l)
{
    (void)printf("<<");
    for (size_t i = 0; i < l->n; i++) {
        (void)printf("%s\"%" PRIu64 "\"", i == 0 ? "" : ", ", l->ids[i]);
    }
    (void)printf(">>");
}

/* Write an event of node `id` in the state `v`, without the end of the line. */
static void put(const char *name, uint64_t id, const struct view *v)
{
    (void)printf("%s\n[tag |-> \"trace\", event |-> [name |-> \"%s\", nid |-> "
                 "\"%" PRIu64 "\", role |-> \"%s\", log |-> %" PRIu64
                 ", state |-> [term |-> %" PRIu64 ", vote |-> \"%" PRIu64
                 "\", commit |-> %" PRIu64 "], conf |-> <<",
                 n_events++ == 0 ? "" : ",", name, id, raft_role_name(v->role),
                 v->last, v->term, v->vote, v->commit);
    put_ids(&v->members.voters);
    (void)printf(", ");
    put_ids(&v->members.voters_outgoing);
    (void)printf(">>");
}

static void put_end(void)
{
    (void)printf("]]");
}

static void put_event(const char *name, uint64_t id, const struct view *v)
{
    put(name, id, v);
    put_end();
}

/* --- messages --- */

/* Return the specification's name for a message, or NULL if it has none. */
static const char *message_event(uint64_t type)
{
    switch (type) {
    case RAFT_MSG_APP:
    case RAFT_MSG_HEARTBEAT:
    case RAFT_MSG_SNAP:
        return "AppendEntriesRequest";
    case RAFT_MSG_APP_RESP:
    case RAFT_MSG_HEARTBEAT_RESP:
        return "AppendEntriesResponse";
    case RAFT_MSG_VOTE:
        return "RequestVoteRequest";
    case RAFT_MSG_VOTE_RESP:
        return "RequestVoteResponse";
    }
    return NULL;
}

/* Write a message in the form that the specification expects. A snapshot
 * becomes an append of all entries up to its index. A response that only
 * reports a new term has no index, and becomes a refusal. */
static void put_message(const char *verb, uint64_t id, const struct view *v,
                        const struct raft_message *m)
{
    uint64_t entries =
        m->type == RAFT_MSG_SNAP ? m->snapshot->index : m->entries.len;
    uint64_t commit = m->type == RAFT_MSG_APP
                          ? min_u64(m->commit, m->index + entries)
                          : m->commit;
    bool reject = m->reject || (m->type == RAFT_MSG_APP_RESP && m->index == 0);
    char name[64];

    (void)snprintf(name, sizeof(name), "%s%s", verb, message_event(m->type));
    put(name, id, v);
    (void)printf(
        ", msg |-> [type |-> \"%s\", from |-> \"%" PRIu64
        "\", to |-> \"%" PRIu64 "\", term |-> %" PRIu64 ", entries |-> %" PRIu64
        ", logTerm |-> %" PRIu64 ", index |-> %" PRIu64 ", commit |-> %" PRIu64
        ", reject |-> %s]",
        raft_message_type_name(m->type), m->from, m->to, m->term, entries,
        m->log_term, m->index, commit, reject ? "TRUE" : "FALSE");
    put_end();
}

/* Write the messages that the node sends. The specification itself creates the
 * responses to other nodes. */
static void put_sent(const struct raft *r, const struct view *now,
                     const struct message_queue *q, size_t from)
{
    for (size_t i = from; i < q->len; i++) {
        const struct raft_message *m = &q->items[i];

        if (message_event(m->type) != NULL &&
            (m->to == r->id || !raft_message_is_response(m->type))) {
            put_message("Send", r->id, now, m);
        }
    }
}

/* Return whether a leader's lease made the node ignore a request for its
 * vote. */
static bool is_ignored(const struct view *now, const struct raft_message *m)
{
    return m->type == RAFT_MSG_VOTE && m->term > now->term;
}

/* --- the difference --- */

static void put_role(const struct raft *r, const struct view *before,
                     const struct view *now)
{
    struct view then = *now;

    if (now->role == RAFT_CANDIDATE && now->term != before->term) {
        put_event("BecomeCandidate", r->id, now);
    } else if (now->role == RAFT_LEADER && before->role != RAFT_LEADER) {
        then.last = before->last; /* put_appended writes the new entry */
        then.commit = before->commit;
        put_event("BecomeLeader", r->id, &then);
    } else if (now->role == RAFT_FOLLOWER && before->role != RAFT_FOLLOWER &&
               now->term == before->term && r->lead == RAFT_NONE) {
        put_event("BecomeFollower", r->id, now);
    }
}

static void put_change(const struct raft *r, const struct view *now,
                       const struct raft_entry *e)
{
    static const char *const actions[] = {
        [CONF_CHANGE_ADD_NODE] = "AddNewServer",
        [CONF_CHANGE_REMOVE_NODE] = "RemoveServer",
        [CONF_CHANGE_ADD_LEARNER_NODE] = "AddLearner",
    };
    struct conf_change cc;
    int rc = conf_change_decode(raft_entry_data(e), &cc);

    ASSERT(rc == 0);
    put("ChangeConf", r->id, now);
    (void)printf(", prop |-> [cc |-> [changes |-> <<[nid |-> \"%" PRIu64
                 "\", action |-> \"%s\"]>>]]",
                 cc.node_id, actions[cc.type]);
    put_end();
}

static void put_appended(const struct raft *r, const struct view *before,
                         const struct view *now)
{
    struct raft_entries added = {0};
    int rc;

    if (now->role != RAFT_LEADER || now->last == before->last) {
        return;
    }
    rc = raft_log_entries(&r->log, before->last + 1, RAFT_NO_LIMIT, &added);
    ASSERT(rc == 0);
    for (size_t i = 0; i < added.len; i++) {
        if (added.items[i]->type == RAFT_ENTRY_CONF_CHANGE) {
            put_change(r, now, added.items[i]);
        } else {
            put_event("Replicate", r->id, now);
        }
    }
    raft_entries_release(&added);
}

/* Return whether the leader has received an acknowledgement of entries. The
 * specification then expects a Commit event, even if the commit index stays the
 * same. */
static bool has_tried_to_commit(const struct raft *r, const struct view *now,
                                const struct raft_message *m)
{
    return now->role == RAFT_LEADER && m != NULL &&
           m->type == RAFT_MSG_APP_RESP && !m->reject && m->term == now->term &&
           tracker_is_voter(&r->trk, r->id) &&
           tracker_progress(&r->trk, m->from) != NULL;
}

void event_start(const struct raft *r, const struct view *now)
{
    put_event("InitState", r->id, now);
}

void event_ready(const struct raft *r, const struct view *now)
{
    put_event("Ready", r->id, now);
}

void events_between(const struct raft *r, const struct view *before,
                    const struct view *now, const struct raft_message *m)
{
    if (m != NULL && message_event(m->type) != NULL && !is_ignored(now, m)) {
        put_message("Receive", r->id, before, m);
    }
    if (!conf_state_equivalent(&before->members, &now->members) ||
        (m != NULL && m->type == RAFT_MSG_STORAGE_APPLY)) {
        put_event("ApplyConfChange", r->id, now);
    }
    put_role(r, before, now);
    put_appended(r, before, now);
    if (has_tried_to_commit(r, now, m) ||
        (now->role == RAFT_LEADER && now->commit != before->commit)) {
        put_event("Commit", r->id, now);
    }
    put_sent(r, now, &r->msgs, before->n_msgs);
    put_sent(r, now, &r->msgs_after_append, before->n_msgs_after_append);
}
