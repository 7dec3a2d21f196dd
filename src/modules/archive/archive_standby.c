/* Only one member needs to upload to a bucket, while the others stand by (see
 * archive.h). On each tick we read what the other members have announced in
 * their hellos, decide whether to upload or stand by, and announce our own
 * progress. With a directory we never stand by, but still exchange the
 * progress, so that a listing can check whether we share it
 * (archive_listing.c). */

#include "src/modules/archive/archive_internal.h"

#include "src/base/log.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"

/* We take over if nobody has announced uploads for SILENCE_MS. We wait another
 * TURN_MS for each connected follower with a lower id, so that the members do
 * not all take over at once. */
#define SILENCE_MS 8000
#define TURN_MS    5000

/* Numbers in a hello can have at most 18 digits. */
#define HELLO_NUMBER_MAX UINT64_C(999999999999999999)

/* Return the checksum that identifies our bucket to other members. It depends
 * on whether we encrypt, so that we never stand by for a member that uploads
 * unencrypted files while we have a key. */
static uint64_t bucket_sum(const struct archive *a)
{
    return archive_place_sum(a, a->o.keys != nullptr);
}

/* Find another member that is uploading to our bucket. We prefer the leader,
 * and then the lowest id. Returns its id, or 0 if there is none. *wait_ms is
 * set to how long we should wait before we take over from a silent uploader. */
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
    /* If a listing is running now, it may miss the previous uploader's last
     * files. So we list again before we decide about a base. */
    a->base_listings = a->n_listings;
    a->list_ms = 0;
}

/* Return whether we can stop uploading and leave the work to member `id`. */
static bool yields_to(const struct archive *a, uint64_t id,
                      const struct hello_upload *u)
{
    return (id == raftnode_leader(a->o.node) || id < a->o.id) &&
           u->revision >= a->took_over_at && !a->maintenance.is_busy &&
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
    /* If we have a write error, list the bucket. A successful listing clears
     * the error. */
    a->must_list = archive_has(a, ARCHIVE_CHANGES);
    a->problems[ARCHIVE_BASES].text[0] = '\0';
    archive_drop_draft(a);
}

/* Tell the other members how far we have uploaded. We announce revision 0 until
 * the archive has a base and we have written a file. Otherwise the others would
 * look for our files and not find any. */
static void announce(const struct archive *a)
{
    struct hello_upload own = {};

    if (!a->stands_by && !archive_is_barred(a) &&
        !archive_has(a, ARCHIVE_CHANGES) && !archive_has(a, ARCHIVE_BASES) &&
        a->durable <= HELLO_NUMBER_MAX && a->gap <= HELLO_NUMBER_MAX) {
        own = (struct hello_upload){
            bucket_sum(a), a->lacks_base || !a->has_put ? 0 : a->durable,
            a->gap};
    }
    members_announce_upload(a->o.node, &own);
}

/* Remember what member `id` has announced, for the next listing to check. If it
 * is a new uploader, we list at once. */
static void note_uploader(struct archive *a, uint64_t id, uint64_t revision)
{
    if (revision != 0 && id != a->uploader) {
        a->uploader = id;
        a->announced = 0; /* the running listing is too old to confirm it */
        a->list_ms = 0;
        a->heard_ms = a->now_ms;
    }
    a->uploader_revision = revision;
    /* The operator may have given the other members another archive. If one of
     * them announces uploads again, we check it as a new uploader. */
    if (revision == 0 && archive_has(a, ARCHIVE_UNSHARED)) {
        a->problems[ARCHIVE_UNSHARED].text[0] = '\0';
        a->uploader = a->announced = 0;
    }
}

/* `id`, `u` and `wait_ms` come from find_uploader. */
static void decide(struct archive *a, uint64_t id, struct hello_upload u,
                   uint64_t wait_ms)
{
    /* We rely on the other member only once we have seen its files, and only if
     * it has not left a gap that we could fill. */
    bool helps = u.revision != 0 && id == a->confirmed &&
                 (u.gap <= archive_written(a).revision || a->feed.is_lost);
    bool is_being_confirmed = id != a->confirmed && a->lister.is_busy;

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
        struct hello_upload u = {};
        uint64_t wait_ms;
        uint64_t id = find_uploader(a, &u, &wait_ms);

        note_uploader(a, id, u.revision);
        if (a->is_bucket) {
            decide(a, id, u, wait_ms);
        }
    }
    announce(a);
}

void archive_share_last_work(struct archive *a)
{
    struct hello_upload u = {};
    uint64_t wait_ms;
    uint64_t id = find_uploader(a, &u, &wait_ms);

    if (id == 0 || id != raftnode_leader(a->o.node)) {
        take_over(a, "it stops, and no leader uploads its last changes");
    }
}
