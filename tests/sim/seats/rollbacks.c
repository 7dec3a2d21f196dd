/* Scenes (scenes.h) in which the disks of one cluster are rolled back to older
 * images. check.c judges them, so a confirmed write must survive even if no
 * node knows that it was committed. We excuse only what docs/guarantees.md
 * does: writes that no disk has any more, and a majority in which no member can
 * notice the rollback. */

#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/node/state.h"
#include "src/node/storage/peer_positions.h"
#include "tests/sim/seats/scenes.h"

/* After this time, the members have heard and saved each other's positions. */
#define SAVED_MS 6000

/* --- what the disks know --- */

static char *snap_dir_of(const struct drive *d)
{
    return xasprintf(DATA_DIR "/raftexample-%" PRIu64 "-snap", d->id);
}

static char *positions_path_of(const struct drive *d)
{
    char *dir = snap_dir_of(d);
    char *path = vfs_join(dir, POSITIONS_NAME);

    xfree(dir);
    return path;
}

static uint64_t last_index_on(struct world *w, const struct drive *d)
{
    struct offline_state s = {};

    EXPECT(w, drive_read(d, d->id, &s));
    uint64_t last = s.index + s.n_uncommitted;

    offline_state_release(&s);
    return last;
}

/* Return how far the log of member `id` had got, according to the disks of
 * `machines`. */
static uint64_t position_of(struct world *w, unsigned machines, uint64_t id)
{
    uint64_t position = 0;

    for_each_of (c, w, machines) {
        char *dir = snap_dir_of(c->drive);
        struct hello_peers p =
            positions_read(sim_vfs_base(c->drive->disk), dir);

        for (size_t i = 0; i < ARRAY_LEN(p.ids); i++) {
            position = max_u64(position, p.ids[i] == id ? p.kept[i] : 0);
        }
        xfree(dir);
    }
    return position;
}

static bool can_notice_rollback(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        if (position_of(w, machines, c->drive->id) >
            last_index_on(w, c->drive)) {
            return true;
        }
    }
    return false;
}

/* Return whether a disk knows of a committed entry that no disk has. */
static bool can_notice_loss(struct world *w, unsigned machines)
{
    uint64_t longest = 0;
    uint64_t position = 0;

    for_each_of (c, w, machines) {
        longest = max_u64(longest, last_index_on(w, c->drive));
        position = max_u64(position, position_of(w, machines, c->drive->id));
    }
    return position > longest;
}

/* --- one image --- */

static void set_back(struct computer *c)
{
    drive_swap(c);
    accident(c->world, c, FACT_SET_BACK);
}

/* What we remember of the log of a node that has stopped. */
struct held_log {
    struct entry_id terms[SNAPSHOT_TERMS_MAX]; /* where each term begins */
    size_t n_terms;
    uint64_t last_index;
};

static struct held_log stop_holder(struct computer *holder)
{
    struct held_log held = {.n_terms = holder->node->applying.n_terms};

    memcpy(held.terms, holder->node->applying.terms, sizeof(held.terms));
    process_stop(holder);
    held.last_index = last_index_on(holder->world, holder->drive);
    return held;
}

/* Return whether the last entry that `c` has applied, or a later one of the
 * same term, has an index and a term that also occur in the log `held`. */
static bool may_pass_for_prefix(const struct computer *c,
                                const struct held_log *held)
{
    for (size_t i = 0; i < held->n_terms; i++) {
        if (held->terms[i].term == c->node->applying.term) {
            return i + 1 < held->n_terms
                       ? c->node->applied < held->terms[i + 1].index
                       : c->node->applied <= held->last_index;
        }
    }
    return false;
}

/* The limit of the design: the image meets only a member that has never seen
 * its later state. The writes since the image are lost, but the files of their
 * last holder stay. The holder follows the other history only if both histories
 * have used the same new term. */
static void meet_nobody(struct world *w, struct computer *c,
                        struct computer *lagging, struct computer *holder)
{
    unsigned two = SEAT(c->number) | SEAT(lagging->number);
    uint64_t common_term = lagging->node->applying.term;
    uint64_t held_term;
    struct held_log held;
    size_t n_writes;

    process_stop(lagging);
    run_ms(w, 3000);
    await_writes(w, 4);
    held_term = holder->node->applying.term;
    held = stop_holder(holder);
    set_back(c);
    n_writes = w->n_writes;
    EXPECT(w, !can_notice_rollback(w, two));
    check_excuse(w, two);
    w->counts->facts[FACT_IMAGE_LIMIT] += w->n_writes < n_writes;
    holder->drive->is_diverged = true;
    w->confirming->term = w->confirming->applied = 0;
    /* Data from before release 0.8 has no epochs. Then only the terms in the
     * log or in a snapshot can show that the holder has another history. */
    if (chance(w, 50)) {
        c->flags.reports_no_epochs = true;
        lagging->flags.reports_no_epochs = true;
        holder->flags.reports_no_epochs = true;
    }
    start_all(w, two);
    /* After many writes, the holder needs a snapshot. */
    for (unsigned n = chance(w, 50) ? 1 : 50; n > 0; n--) {
        await_writes(w, 2);
    }
    /* Raft takes two logs for equal up to an entry with the same index and
     * term. Without epochs, nothing could then keep the holder from being
     * elected, and from replacing the writes of the two
     * [docs/dev/healing.md, Older releases]. So they first write past it. */
    if (holder->flags.reports_no_epochs) {
        AWAIT(w,
              !may_pass_for_prefix(c, &held) &&
                  !may_pass_for_prefix(lagging, &held),
              PATIENCE_MS);
    }
    bool looks_alike =
        common_term < held_term && held_term <= w->confirming->term;
    process_start(holder);
    run_ms(w, 10000);
    EXPECT(w, looks_alike || holder->node == NULL ||
                  holder->node->applying.term <= held_term);
    EXPECT(w, !holder->drive->has_left);
    if (holder->node == NULL && waits_for(holder, "cluster")) {
        count(w, FACT_IMAGE_DISPUTED);
        /* The majority seems lost, but a recovery would drop one history. */
        process_stop(lagging);
        AWAIT(w, waits_for(c, "cluster"), 15000);
        EXPECT(w, !recover_end(c, recover_begin(c, true)));
    }
}

/* The disk of a member is set back to an earlier state. */
void scene_image(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *c = pick(w, all);
    struct computer *lagging = pick(w, without(all, c));
    struct computer *holder = pick(w, without(without(all, c), lagging));
    enum fact kind = (enum fact)draw(w, FACT_IMAGE_LEADER, FACT_IMAGE_LIMIT);
    bool has_restarted = kind == FACT_IMAGE_FOLLOWER && chance(w, 70);

    c->spare = drive_clone(c->drive);
    if (kind == FACT_IMAGE_LIMIT) {
        meet_nobody(w, c, lagging, holder);
        return;
    }
    w->is_calm = true;
    await_writes(w, 6);
    run_ms(w, SAVED_MS);
    if (kind == FACT_IMAGE_FOLLOWER) {
        cut_off(w, SEAT(lagging->number));
        run_ms(w, 3000);
        await_writes(w, 2);
        process_stop(holder);
    }
    set_back(c);
    if (has_restarted) {
        process_stop(lagging);
        process_start(lagging);
        count(w, FACT_IMAGE_RESTARTED);
    }
    heal_cuts(w);
    process_start(c);
    if (kind == FACT_IMAGE_FOLLOWER) {
        KEEP(w, leader_of(w, all) == NULL, chance(w, 50) ? 8000 : 60000);
        process_start(holder);
    }
    settle(w, all);
    count(w, kind);
}

static bool names_one_of(struct world *w, const char *text, unsigned machines)
{
    for_each_of (c, w, machines) {
        char name[8];

        (void)snprintf(name, sizeof(name), "db%x", c->flags.seat);
        if (strstr(text, name) != nullptr) {
            return true;
        }
    }
    return false;
}

/* A single node grows to three. Its disk then returns from before that, and its
 * machine boots long before the others. */
void scene_outgrown(struct world *w)
{
    struct computer *first = &w->computers[1];
    unsigned all = FIRST(3);

    w->age.is_old = false; /* an old cluster has had other members */
    (void)found(w, 1);
    take_images(w, SEAT(1));
    process_stop(first);
    set_lists(w, all, all);
    start_all(w, all);
    settle(w, all);
    await_writes(w, draw(w, 1, 5));
    stop_all(w, all);
    set_back_all(w, SEAT(1));
    first->drive->is_diverged = true; /* it leads alone, in a term of its own */
    process_start(first);
    KEEP(w, !process_is_ready(first, false), draw(w, 15000, 130000));
    EXPECT(w, process_is_ready(first, true));
    EXPECT(w, names_one_of(w, supervisor_status(first->waiting)->reason,
                           without(all, first)));
    w->is_calm = true;
    start_all(w, without(all, first));
    AWAIT(w, first->node == nullptr, PATIENCE_MS);
    first->drive->is_diverged = false;
    settle(w, all);
    count(w, FACT_OUTGROWN);
}

/* --- images, and a power failure of all machines --- */

static void take_images_in_turn(struct world *w, unsigned all, unsigned imaged)
{
    while (imaged != 0) {
        struct computer *c = pick(w, imaged);

        imaged = without(imaged, c);
        take_images(w, SEAT(c->number));
        await_writes(w, draw(w, 2, 4));
        run_ms(w, SAVED_MS);
        settle(w, all);
    }
}

/* Let the minority `lagging` miss the last writes. The power then fails before
 * the others have recorded that these are committed. */
static void fail_power(struct world *w, unsigned all, unsigned lagging)
{
    if (chance(w, 50)) {
        stop_all(w, lagging);
    } else {
        cut_off(w, lagging);
    }
    await_writes(w, chance(w, 70) ? 1 : draw(w, 2, 20));
    if (chance(w, 70)) {
        for_each_of (c, w, all) {
            process_cut_power(c);
        }
    }
    stop_all(w, all);
    heal_cuts(w);
}

/* Give the image of `c` the positions that its disk has now, as if its log were
 * on a volume of its own that is rolled back further. */
static void keep_positions(struct computer *c)
{
    char *path = positions_path_of(c->drive);
    size_t len;
    uint8_t *data = sim_vfs_get(c->drive->disk, path, &len);

    sim_vfs_put(c->spare->disk, path, (struct bytes){data, len});
    xfree(data);
    xfree(path);
}

/* Of five voters, the one that was rolled back and the two that lag are a
 * majority. We let one of these two forget the positions, and make it the only
 * machine that reaches the one that was rolled back. It must learn of the
 * rollback from the other, which boots last. Returns the machines that run. */
static unsigned hide_rollback(struct world *w, unsigned all, unsigned imaged,
                              unsigned lagging)
{
    struct computer *ignorant = pick(w, lagging);
    char *path = positions_path_of(ignorant->drive);
    unsigned knowing = without(all & ~imaged, ignorant);

    accident(w, ignorant, FACT_BLACKOUT_HIDDEN);
    drive_delete(ignorant->drive, path);
    xfree(path);
    pick(w, imaged)->cannot_dial = knowing;
    for_each_of (c, w, knowing) {
        c->cannot_dial = imaged;
    }
    start_all(w, imaged | SEAT(ignorant->number));
    run_ms(w, draw(w, 3000, 10000));
    start_all(w, lagging);
    KEEP(w, leader_of(w, all) == nullptr, 10000);
    heal_cuts(w);
    return imaged | lagging;
}

static bool advises_recovery(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        if (waits_for(c, "recover")) {
            return true;
        }
    }
    return false;
}

/* Return whether the machines that are `up` say for whom they wait, if they do
 * so because of a rollback. */
static bool say_for_whom(struct world *w, unsigned up, unsigned down)
{
    bool is_noticed = false;
    bool is_said = true;

    for_each_of (c, w, up) {
        is_noticed |= c->dir.is_set_back;
        is_said &= names_one_of(w, supervisor_status(c->waiting)->reason, down);
    }
    return is_said || !is_noticed || leader_of(w, up) != nullptr;
}

/* Start the machines in any order, some of them minutes apart. Unless writes
 * are known to be lost, nobody may ask for a recovery meanwhile. */
static void boot_slowly(struct world *w, unsigned all, unsigned down,
                        bool is_lost)
{
    while (down != 0) {
        struct computer *c = pick(w, down);
        bool is_late = chance(w, 40);

        down = without(down, c);
        process_start(c);
        KEEP(w, is_lost || !advises_recovery(w, all),
             is_late ? draw(w, 15000, 130000) : draw(w, 0, 3000));
        if (is_late && down != 0 && !is_lost) {
            AWAIT(w, say_for_whom(w, all & ~down, down), PATIENCE_MS);
            count(w, FACT_BLACKOUT_LATE);
        }
    }
}

static void play_blackout(struct world *w, unsigned all)
{
    unsigned imaged = SEAT(pick(w, all)->number);

    if (chance(w, 50)) {
        imaged |= chance(w, 50) ? all : draw(w, 0, all) & all;
    }
    unsigned n_lagging = chance(w, 80) ? count_seats(all) / 2 : draw(w, 0, 1);
    unsigned lagging =
        pick_many(w, chance(w, 70) ? all & ~imaged : all, n_lagging);
    bool is_hidden = count_seats(imaged) == 1 &&
                     count_seats(lagging & ~imaged) == 2 && chance(w, 60);
    unsigned down = all;

    w->is_calm = true;
    take_images_in_turn(w, all, imaged);
    fail_power(w, all, lagging);
    if (imaged == all && chance(w, 20)) {
        keep_positions(pick(w, all));
    }
    set_back_all(w, imaged);
    if (count_seats(imaged) > 1) {
        check_excuse(w, all);
        w->confirming->term = w->confirming->applied = 0;
    }
    bool is_lost = can_notice_loss(w, all);

    w->is_calm = chance(w, 50);
    if (is_hidden) {
        down &= ~hide_rollback(w, all, imaged, lagging);
    }
    boot_slowly(w, all, down, is_lost);
    w->is_calm = true;
    AWAIT(w, is_settled(w, all) || advises_recovery(w, all), PATIENCE_MS);
    if (advises_recovery(w, all)) {
        EXPECT(w, is_lost);
        run_ms(w, 10000);
        (void)recover_any(w, all, false);
        count(w, FACT_BLACKOUT_RECOVERED);
    }
    settle(w, all);
    count(w, count_seats(imaged) == 1 ? FACT_BLACKOUT_ONE : FACT_BLACKOUT_MANY);
}

/* The power of all machines fails, and some return from images of different
 * moments. The cluster goes on with every write that is left, by itself. */
void scene_blackout(struct world *w)
{
    unsigned all = found(w, chance(w, 60) ? 3 : 5);

    for (uint32_t n = draw(w, 1, 2); n > 0; n--) {
        play_blackout(w, all);
    }
}
