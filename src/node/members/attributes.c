/* Replicates the names of members and their URLs for clients. The log contains
 * both, so that every member can list them, even for members that are down.
 *
 * Each member announces its name and URLs to the others (proto/hello.h). If
 * they differ from those in the log, the leader writes them to the log. The
 * entry is a membership change without effect, so that earlier releases ignore
 * the names in it.
 *
 * A snapshot of an earlier release contains no names. A node that starts from
 * such a snapshot, for example after an upgrade, announces how many names it
 * has. The leader then writes all names again.
 *
 * Counterpart: etcd server/etcdserver server.go, publishV3.
 * Differs: the leader does this for all members, so followers propose
 * nothing. */

#include "proto/attributes.h"

#include "proto/hello.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"

/* Every member stores the names of all members. If one member lacks some names
 * for this number of election timeouts, the leader writes all names to the log
 * again. */
#define PATIENCE 10

static bool is_named(const struct roster_member *m)
{
    return m->name[0] != '\0' || m->client_urls[0] != '\0';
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

/* --- log entry with names and URLs of members --- */

void attributes_apply(struct raftnode *rn, struct bytes in)
{
    struct member_attributes m;

    while (attributes_take(&in, &m)) {
        if (m.name.len + m.client_urls.len == 0 &&
            !roster_has(&rn->roster, m.id)) {
            /* A removed member has an id, but neither a name nor URLs
             * (attributes_save). */
            roster_remove(&rn->roster, m.id);
        }
        roster_set_attributes(&rn->roster, m.id, m.name, m.client_urls);
    }
}

/* Save the names and URLs. Also save the ids of removed members, which no new
 * member may get. */
void attributes_save(const struct raftnode *rn, struct raft_snapshot *snap)
{
    struct buf b = {0};

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (is_named(&m)) {
            attributes_put(
                &b, &(struct member_attributes){m.id, text_bytes(m.name),
                                                text_bytes(m.client_urls)});
        }
    }
    for (size_t i = 0; i < rn->roster.n_removed; i++) {
        attributes_put(
            &b, &(struct member_attributes){.id = rn->roster.removed[i]});
    }
    if (b.len > 0) {
        snap->attributes_len = (uint32_t)b.len;
        snap->attributes = buf_detach(&b, &(size_t){0});
    }
    buf_release(&b);
}

/* --- proposing names and URLs of members, on the leader --- */

/* Return whether the leader must write the names of all members to the log
 * again. This is the case if one member has lacked some of the names for too
 * long (PATIENCE). */
static bool is_repeat_due(struct raftnode *rn)
{
    struct members *own = rn->members;
    uint64_t known = attributes_known(rn);
    bool one_lacks_some = false;

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct hello h = {0};

        one_lacks_some |=
            rn->peers.hello(rn->peers.ctx, roster_at(&rn->roster, i).id, &h) &&
            h.named > 0 && h.named - 1 < known;
    }
    if (!one_lacks_some) {
        own->names_missed_since = rn->now;
    }
    return rn->now - own->names_missed_since >=
           PATIENCE * rn->cfg.election_ticks;
}

/* Append the name and the client URLs of a member to `b` if they differ from
 * the log, or if `repeats` is set. */
static void put_news(struct raftnode *rn, const struct roster_member *m,
                     bool repeats, struct buf *b)
{
    char urls[HELLO_URL_SIZE + HELLO_MORE_SIZE];
    struct hello h = {0};
    bool is_there =
        rn->peers.hello(rn->peers.ctx, m->id, &h) && h.client_url[0] != '\0';
    /* A member that runs an earlier release announces no name. Keep its
     * recorded name. */
    const char *name = h.name[0] == '\0' ? m->name : h.name;
    const char *client_urls = is_there ? urls : m->client_urls;

    (void)snprintf(urls, sizeof(urls), "%s%s%s", h.client_url,
                   h.more_urls[0] == '\0' ? "" : ",", h.more_urls);
    if ((repeats && is_named(m)) || strcmp(name, m->name) != 0 ||
        strcmp(client_urls, m->client_urls) != 0) {
        attributes_put(b, &(struct member_attributes){m->id, text_bytes(name),
                                                      text_bytes(client_urls)});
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
    struct buf news = {0};

    put_all_news(rn, false, &news);
    if (news.len > 0) {
        add_to_entry(&news, entry);
    }
    buf_release(&news);
}

void attributes_tick(struct raftnode *rn)
{
    struct members *own = rn->members;
    struct buf news = {0};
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
    buf_release(&news);
}
