/* Replicates the attributes of members: their names, their URLs for clients,
 * and their abilities (proto/capabilities.h). We keep them in the log, so that
 * we know them even while a member is down.
 *
 * Each member sends its attributes to the others in its hello
 * (proto/peer_hello.h). If they differ from what the log says, the leader
 * writes them to the log. It attaches them to a membership change that has no
 * effect, so that etcd's raftexample can apply the entry.
 *
 * Logs of releases 0.3 to 0.7 have names without abilities. Such an entry
 * clears the abilities of its members, until the leader writes them again.
 *
 * Snapshots written by release 0.7 or earlier contain no abilities, and up to
 * 0.2 they contain no names either. A node may start from such a snapshot, for
 * example after an upgrade. So each node also reports for how many members it
 * knows the name and the release. If a node is missing some, the leader writes
 * all attributes again.
 *
 * Counterpart: etcd server/etcdserver server.go, publishV3.
 * Differs: the leader does this for all members, so followers propose
 * nothing. */

#include "proto/attributes.h"

#include "proto/peer_hello.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"

/* If a member has been missing some attributes for this many election timeouts,
 * the leader writes all attributes to the log again. */
#define PATIENCE 10

static bool is_named(const struct roster_member *m)
{
    return m->name[0] != '\0' || m->client_urls[0] != '\0';
}

/* Return the attributes that the log has recorded for a member. The strings are
 * borrowed from the roster. */
static struct member_attributes recorded(const struct raftnode *rn,
                                         const struct roster_member *m)
{
    return (struct member_attributes){
        .id = m->id,
        .name = text_bytes(m->name),
        .client_urls = text_bytes(m->client_urls),
        .abilities = roster_abilities(&rn->roster, m->id),
    };
}

static bool is_empty(const struct member_attributes *a)
{
    return a->name.len == 0 && a->client_urls.len == 0 &&
           a->abilities.release == 0;
}

uint64_t attributes_known(const struct raftnode *rn)
{
    uint64_t n = 0;

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        n += is_named(&m);
    }
    return n;
}

uint64_t attributes_recorded(const struct raftnode *rn)
{
    uint64_t n = 0;

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;

        n += roster_abilities(&rn->roster, id).release != 0;
    }
    return n;
}

/* --- attributes in log entries and snapshots --- */

void attributes_apply(struct raftnode *rn, struct bytes in)
{
    struct member_attributes m;

    while (attributes_take(&in, &m)) {
        if (is_empty(&m) && !roster_has(&rn->roster, m.id)) {
            /* attributes_save stores each removed member as an id without
             * attributes. */
            roster_remove(&rn->roster, m.id);
        }
        roster_set_attributes(&rn->roster, m.id, m.name, m.client_urls);
        roster_set_abilities(&rn->roster, m.id, m.abilities);
    }
}

/* Besides the attributes, we save the ids of removed members, so that they are
 * never given to a new member. */
void attributes_save(const struct raftnode *rn, struct raft_snapshot *snap)
{
    AUTO_BUF b = {};

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);
        struct member_attributes a = recorded(rn, &m);

        if (!is_empty(&a)) {
            attributes_put(&b, &a);
        }
    }
    for (size_t i = 0; i < rn->roster.n_removed; i++) {
        attributes_put(
            &b, &(struct member_attributes){.id = rn->roster.removed[i]});
    }
    if (b.len > 0) {
        snap->attributes_len = (uint32_t)b.len;
        snap->attributes = buf_detach(&b, &(size_t){});
    }
}

/* --- proposing the attributes of members, on the leader --- */

/* Return whether a peer has reported a lower count than ours. A hello contains
 * the count plus 1, or 0 if the peer does not report it. */
static bool is_fewer(uint64_t announced, uint64_t own)
{
    return announced > 0 && announced - 1 < own;
}

/* Return whether it is time to write the attributes of all members to the log
 * again. We do this when some member has been missing attributes for PATIENCE
 * election timeouts. */
static bool is_repeat_due(struct raftnode *rn)
{
    struct members *own = rn->members;
    uint64_t known = attributes_known(rn);
    uint64_t n_releases = attributes_recorded(rn);
    bool one_lacks_some = false;

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct hello h = {};

        one_lacks_some |=
            rn->peers.hello(rn->peers.ctx, roster_at(&rn->roster, i).id, &h) &&
            (is_fewer(h.named, known) || is_fewer(h.recorded, n_releases));
    }
    if (!one_lacks_some) {
        own->names_missed_since = rn->now;
    }
    return rn->now - own->names_missed_since >=
           PATIENCE * rn->cfg.election_ticks;
}

/* Return the abilities that we should record for the sender of `h`. Free disk
 * space keeps changing, so we only record it if it is what limits how much data
 * the member can hold. */
static struct abilities abilities_to_record(const struct hello *h)
{
    struct abilities a = hello_abilities(h);

    if (a.disk != a.max_data) {
        a.disk = 0;
    }
    return a;
}

static bool are_equal(const struct member_attributes *a,
                      const struct member_attributes *b)
{
    return bytes_equal(a->name, b->name) &&
           bytes_equal(a->client_urls, b->client_urls) &&
           a->abilities.release == b->abilities.release &&
           a->abilities.max_data == b->abilities.max_data &&
           a->abilities.room == b->abilities.room &&
           a->abilities.disk == b->abilities.disk;
}

/* Append a member's attributes to `b` if they differ from the log, or if
 * `repeats` is set. If the member's hello leaves out an attribute, we keep the
 * recorded value. A Go node, for example, sends no name. */
static void put_news(struct raftnode *rn, const struct roster_member *m,
                     bool repeats, struct buf *b)
{
    char urls[HELLO_URL_SIZE + HELLO_MORE_SIZE];
    const struct member_attributes old = recorded(rn, m);
    struct member_attributes now = old;
    struct hello h;

    if (raftnode_peer_hello(rn, m->id, &h)) {
        if (h.name[0] != '\0') {
            now.name = text_bytes(h.name);
        }
        if (h.client_url[0] != '\0') {
            (void)snprintf(urls, sizeof(urls), "%s%s%s", h.client_url,
                           h.more_urls[0] == '\0' ? "" : ",", h.more_urls);
            now.client_urls = text_bytes(urls);
        }
        if (hello_release(&h) != 0) {
            now.abilities = abilities_to_record(&h);
        }
    }
    if ((repeats && !is_empty(&now)) || !are_equal(&now, &old)) {
        attributes_put(b, &now);
    }
}

static void put_all_news(struct raftnode *rn, bool repeats, struct buf *b)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        put_news(rn, &m, repeats, b);
    }
}

static void add_to_entry(const struct buf *news, struct buf *entry)
{
    int rc = conf_change_add_attributes(buf_bytes(news), entry);

    ASSERT(rc == 0);
}

void attributes_add(struct raftnode *rn, struct buf *entry)
{
    AUTO_BUF news = {};

    put_all_news(rn, false, &news);
    if (news.len > 0) {
        add_to_entry(&news, entry);
    }
}

void attributes_tick(struct raftnode *rn)
{
    struct members *own = rn->members;
    AUTO_BUF news = {};
    struct buf entry;

    if (!may_propose_change(rn) ||
        rn->membership.identity.level < CLUSTER_LEVEL_IDENTITY ||
        !cluster_identity_has_id(&rn->membership.identity)) {
        own->names_missed_since = rn->now;
        return;
    }
    put_all_news(rn, is_repeat_due(rn), &news);
    if (news.len > 0) {
        own->names_missed_since = rn->now;
        propose_begin_noop(rn, &entry);
        add_to_entry(&news, &entry);
        propose_end(rn, &entry);
    }
}
