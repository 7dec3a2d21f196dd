/* Adds, removes and lists the members of the group, and tells the program when
 * the leader changes. */

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/lib/member/state.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"

static bool get_peer(const struct etcdraft_member *m, uint64_t id,
                     struct transport_peer_status *out)
{
    return m->host.transport != nullptr &&
           transport_peer_status(m->host.transport, id, out);
}

/* --- changes --- */

static int begin_change(struct call *c, enum request_kind kind, const char *url)
{
    raftnode_init_member(c->m->host.node, &c->w.req, kind, c->id, url,
                         member_on_request_done);
    c->w.req.learner = c->role;
    return 0;
}

static void probe(struct call *c);

/* After adding a member, wait a moment for it to connect, so that we can find
 * out whether it already belongs to another group. */
static void begin_to_probe(struct call *c)
{
    member_poll(c, probe, c->m->o.election_ms / 2);
}

static int begin_addition(struct call *c)
{
    const struct raftnode *rn = c->m->host.node;
    const char *before = roster_url(raftnode_roster(rn), c->id);
    AUTO_FREE char *url =
        member_url(c->m, text_bytes((const char *)c->data), &c->why);
    int rc = ERR_INVALID;

    if (c->id == 0 || c->id >= RAFT_LOCAL_APPLY_THREAD) {
        c->why = "the id is 0 or too large";
    } else if (url != nullptr && before != nullptr &&
               strcmp(before, url) != 0 && raftnode_is_connected(rn, c->id)) {
        c->why = "a member with this id is running at another address: choose "
                 "an id that no member has had";
    } else if (url != nullptr) {
        c->proceed = before == nullptr ? begin_to_probe : c->proceed;
        rc = begin_change(c, REQUEST_ADD_MEMBER, url);
    }
    return rc;
}

static int begin_promotion(struct call *c)
{
    return begin_change(c, REQUEST_ADD_MEMBER, nullptr);
}

static int begin_removal(struct call *c)
{
    return begin_change(c, REQUEST_REMOVE_MEMBER, nullptr);
}

static void post_change(struct call *c, uint64_t id, enum learner_wish role)
{
    c->id = id;
    c->role = role;
    member_post(c);
}

static struct bytes with_nul(const char *text)
{
    text = text == nullptr ? "" : text;
    return (struct bytes){(const uint8_t *)text, strlen(text) + 1};
}

void etcdraft_member_add(struct etcdraft_member *m, uint64_t id,
                         const char *address, etcdraft_member_done *done,
                         void *ctx)
{
    post_change(
        member_new_call(m, begin_addition, with_nul(address), done, ctx), id,
        LEARNER_FOR_NOW);
}

void etcdraft_member_add_copy(struct etcdraft_member *m, uint64_t id,
                              const char *address, etcdraft_member_done *done,
                              void *ctx)
{
    post_change(
        member_new_call(m, begin_addition, with_nul(address), done, ctx), id,
        LEARNER_STAYS);
}

void etcdraft_member_promote(struct etcdraft_member *m, uint64_t id,
                             etcdraft_member_done *done, void *ctx)
{
    post_change(
        member_new_call(m, begin_promotion, (struct bytes){}, done, ctx), id,
        LEARNER_ENDS);
}

void etcdraft_member_remove(struct etcdraft_member *m, uint64_t id,
                            etcdraft_member_done *done, void *ctx)
{
    post_change(member_new_call(m, begin_removal, (struct bytes){}, done, ctx),
                id, LEARNER_FOR_NOW);
}

static void on_stranger_removed(struct request *req, int rc)
{
    struct call *c = container_of(req, struct call, w.req);

    c->why = rc == 0 ? "a member of another group runs at this address: start "
                       "it with a new id, an empty directory and no list of "
                       "members, and add that id"
                     : "a member of another group runs at this address, and "
                       "was added in vain: remove it";
    member_finish(c, ERR_INVALID);
}

static void probe(struct call *c)
{
    struct etcdraft_member *m = c->m;
    struct transport_peer_status st;
    bool is_peer = get_peer(m, c->id, &st);

    if (is_peer && st.is_stranger) {
        list_remove(&c->link);
        list_push_back(&m->calls, &c->link);
        raftnode_init_member(m->host.node, &c->w.req, REQUEST_REMOVE_MEMBER,
                             c->id, nullptr, on_stranger_removed);
        raftnode_submit(m->host.node, &c->w.req);
        m->has_work = true;
    } else if (!is_peer || st.active || m->is_leaving || m->error != 0 ||
               uv_now(m->host.loop) >= c->until_ms) {
        member_finish(c, 0);
    }
}

/* --- changes of leader, and other news --- */

void member_watch_group(struct etcdraft_member *m)
{
    uint64_t leader = m->error != 0 ? RAFT_NONE : raftnode_leader(m->host.node);
    const struct machine_report *own = raftnode_machine_report(m->host.node);

    if (m->announced != own->checked * 2 + own->is_behind && m->error == 0) {
        m->announced = own->checked * 2 + own->is_behind;
        transport_announce(m->host.transport);
    }
    for (struct list *it = m->polled.next, *next; it != &m->polled; it = next) {
        struct call *c = container_of(it, struct call, link);

        next = it->next;
        c->poll(c);
    }
    if (m->successor != 0 && m->error == 0) {
        m->has_work |= raftnode_hand_over_to(m->host.node, m->successor);
        m->successor = 0;
    }
    if (leader != m->leader && m->o.leader != nullptr) {
        m->leader = leader;
        m->o.leader(m->o.ctx, leader);
    }
}

bool etcdraft_member_hand_over(struct etcdraft_member *m, uint64_t id)
{
    const struct raftnode *rn = m->host.node;

    if (!member_has_node(m) || m->error != 0 || !raftnode_is_leader(rn) ||
        !roster_has(raftnode_roster(rn), id) || raftnode_is_learner(rn, id)) {
        return false;
    }
    m->successor = id;
    (void)uv_async_send(&m->mail);
    return true;
}

/* --- the list of members, and numbers --- */

static const struct member_state *find_state(const struct members_state *st,
                                             uint64_t id)
{
    for (size_t i = 0; i < st->n; i++) {
        if (st->items[i].id == id) {
            return &st->items[i];
        }
    }
    return nullptr;
}

static uint32_t version_of(const struct etcdraft_member *m, uint64_t id)
{
    struct transport_peer_status st;

    return id == m->o.id          ? m->o.version
           : get_peer(m, id, &st) ? (uint32_t)st.hello->version
                                  : 0;
}

static bool is_behind(const struct etcdraft_member *m, uint64_t id)
{
    struct transport_peer_status st;

    return id == m->o.id ? raftnode_machine_report(m->host.node)->is_behind
                         : get_peer(m, id, &st) && st.hello->is_behind;
}

const struct etcdraft_member_info *
etcdraft_member_list(struct etcdraft_member *m, size_t position)
{
    const struct raftnode *rn = m->host.node;
    const struct roster *roster = raftnode_roster(rn);
    const struct member_state *is;
    struct members_state st;
    struct roster_member r;

    if (!member_has_node(m) || position >= roster_size(roster)) {
        return nullptr;
    }
    r = roster_at(roster, position);
    members_get_state(rn, &st);
    is = find_state(&st, r.id);
    m->info = (struct etcdraft_member_info){
        .id = r.id,
        .address = r.url == nullptr ? "" : strstr(r.url, "://") + 3,
        .leads = r.id == raftnode_leader(rn),
        .votes = !raftnode_is_learner(rn, r.id),
        .is_ready = is != nullptr && is->lacks == MEMBER_LACKS_NOTHING &&
                    !is_behind(m, r.id),
        .may_stop = is != nullptr && is->may_restart,
        .version = version_of(m, r.id),
    };
    members_state_release(&st);
    return &m->info;
}

static uint64_t lowest_version(const struct etcdraft_member *m)
{
    const struct roster *roster = raftnode_roster(m->host.node);
    uint64_t lowest = roster_size(roster) == 0 ? 0 : m->o.version;

    for (size_t i = 0; i < roster_size(roster); i++) {
        lowest = min_u64(lowest, version_of(m, roster_at(roster, i).id));
    }
    return lowest;
}

uint64_t etcdraft_member_get_number(struct etcdraft_member *m, int which)
{
    const struct raftnode *rn = m->host.node;
    struct raftnode_status st;

    if (!member_has_node(m)) {
        return 0;
    }
    raftnode_get_status(rn, &st);
    const uint64_t numbers[] = {
        [ETCDRAFT_MEMBER_LEADER] = raftnode_leader(rn),
        [ETCDRAFT_MEMBER_TERM] = raftnode_term(rn),
        [ETCDRAFT_MEMBER_FINAL] = raftnode_commit_index(rn),
        [ETCDRAFT_MEMBER_APPLIED] = raftnode_applied(rn).index,
        [ETCDRAFT_MEMBER_SAVED] = st.snapshot_index,
        [ETCDRAFT_MEMBER_PENDING] = raftnode_pending(rn),
        [ETCDRAFT_MEMBER_FAILED_WRITES] = st.failed_writes,
        [ETCDRAFT_MEMBER_FAILED_SAVES] = st.failed_snapshots,
        [ETCDRAFT_MEMBER_LOWEST_VERSION] = lowest_version(m),
        [ETCDRAFT_MEMBER_LAST_TERM] = raftnode_last_entry(rn).term,
        [ETCDRAFT_MEMBER_LAST_INDEX] = raftnode_last_entry(rn).index,
    };

    raftnode_status_release(&st);
    return (unsigned)which < ARRAY_LEN(numbers) ? numbers[which] : 0;
}
