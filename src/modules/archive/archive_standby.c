/* Decides in each tick, from the hellos of the others, whether this member
 * uploads to the bucket or stands by, and announces its own progress. */

#include "src/modules/archive/archive_internal.h"

#include "src/base/log.h"
#include "src/node/members/members.h"
#include "src/node/services.h"

/* A member that stands by takes over if no other one has announced uploads for
 * this time. Each member with a lower id adds a turn, so that one goes first.
 */
#define SILENCE_MS 8000
#define TURN_MS    5000

/* A hello has numbers of up to 18 digits. */
#define HELLO_NUMBER_MAX UINT64_C(999999999999999999)

/* A member with a key announces another sum than one without. It therefore does
 * not stand by while the uploads are plain. */
static uint64_t bucket_sum(const struct archive *a)
{
    return archive_place_sum(a, a->o.keys != NULL);
}

/* Find the member that uploads: the leader, or else the one with the lowest id.
 * Returns 0 if there is none. Sets *wait_ms to the silence after which it is
 * the turn of this member. */
static uint64_t find_uploader(const struct archive *a, struct hello_upload *out,
                              uint64_t *wait_ms)
{
    const struct roster *roster = raftnode_roster(a->o.node);
    uint64_t leader = raftnode_leader(a->o.node);
    uint64_t best = 0;
    struct hello h;

    *wait_ms = SILENCE_MS;
    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;

        if (id == a->o.id || !raftnode_peer_hello(a->o.node, id, &h)) {
            continue;
        }
        *wait_ms += id < a->o.id && id != leader ? TURN_MS : 0;
        if (h.upload.bucket == bucket_sum(a) &&
            (best == 0 || id == leader || (id < best && best != leader))) {
            best = id;
            *out = h.upload;
        }
    }
    return best;
}

static void take_over(struct archive *a, const char *why)
{
    log_info(a->o.lg, "archive: this member uploads to %s, because %s",
             a->o.dir, why);
    a->stands_by = a->has_put = false;
    a->took_over_at = kvstore_revision(archive_store(a));
    a->must_list = a->must_sweep = a->needs_file = true;
    a->retry_ms = 0;
    /* A running listing may lack the last files of the previous uploader. */
    a->base_listings = a->n_listings;
    a->list_ms = 0;
}

/* Return whether the member `id` makes the uploads of this one needless. */
static bool yields_to(const struct archive *a, uint64_t id,
                      const struct hello_upload *u)
{
    return (id == raftnode_leader(a->o.node) || id < a->o.id) &&
           u->revision >= a->took_over_at && !a->chores.is_busy &&
           !a->is_ahead &&
           (a->draft == DRAFT_NONE ||
            (a->draft == DRAFT_COMPLETE &&
             u->revision >= a->changes.file.f.to.revision));
}

static void stand_by(struct archive *a, uint64_t id)
{
    log_info(a->o.lg, "archive: member %s uploads to %s now",
             raftnode_name(a->o.node, id).text, a->o.dir);
    a->stands_by = true;
    a->needs_base = false;
    a->must_list = archive_has(a, ARCHIVE_CHANGES); /* may end the alarm */
    a->problems[ARCHIVE_BASES].text[0] = '\0';
    archive_drop_draft(a);
}

/* Announce revision 0 while the archive cannot be restored yet, or the others
 * would not find a file of this member. */
static void announce(const struct archive *a)
{
    struct hello_upload own = {0};

    if (!a->stands_by && !archive_is_barred(a) &&
        !archive_has(a, ARCHIVE_CHANGES) && !archive_has(a, ARCHIVE_BASES) &&
        a->durable <= HELLO_NUMBER_MAX && a->gap <= HELLO_NUMBER_MAX) {
        own = (struct hello_upload){
            bucket_sum(a), a->lacks_base || !a->has_put ? 0 : a->durable,
            a->gap};
    }
    members_announce_upload(a->o.node, &own);
}

static void decide(struct archive *a)
{
    struct hello_upload u = {0};
    uint64_t wait_ms;
    uint64_t id = find_uploader(a, &u, &wait_ms);
    /* This member can fill a gap that the other one has left. */
    bool helps = u.revision != 0 && id == a->confirmed &&
                 (u.gap <= archive_written(a).revision || a->feed.is_lost);
    bool is_being_confirmed = id != a->confirmed && a->lister.is_busy;

    if (u.revision != 0 && id != a->uploader) {
        a->uploader = id;
        a->announced = 0; /* a running listing cannot confirm this member */
        a->list_ms = 0;
        a->heard_ms = a->now_ms;
    }
    a->uploader_revision = u.revision;
    if (helps || (id != 0 && (u.revision == 0 || is_being_confirmed))) {
        a->heard_ms = a->now_ms;
    }
    if (raftnode_is_leader(a->o.node)) {
        if (a->stands_by) {
            take_over(a, "it is the leader");
        }
    } else if (!a->stands_by) {
        if (helps && yields_to(a, id, &u)) {
            stand_by(a, id);
        }
    } else if (a->now_ms > a->heard_ms + wait_ms) {
        take_over(a, "no other member does");
    } else if (helps && u.revision < a->aim && !a->lacks_base &&
               archive_delay_ms(a) > TAKE_OVER_MS) {
        take_over(a, "the uploads of the others are late");
    }
    if (a->stands_by && id != 0) {
        a->lacks_base = !helps && (u.revision == 0 || a->lacks_base);
    }
    if (a->stands_by && helps) {
        feed_drop(&a->feed, u.revision);
        a->durable = u.revision;
    }
}

void archive_share_work(struct archive *a)
{
    if (!a->changes.is_busy && !a->is_stopping && !archive_is_barred(a)) {
        decide(a);
    }
    announce(a);
}

void archive_share_last_work(struct archive *a)
{
    struct hello_upload u = {0};
    uint64_t wait_ms;
    uint64_t id = find_uploader(a, &u, &wait_ms);

    if (id == 0 || id != raftnode_leader(a->o.node)) {
        take_over(a, "it stops, and no leader uploads its last changes");
    }
}
