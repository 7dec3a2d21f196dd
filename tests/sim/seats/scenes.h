/* A scene is a function that plays through an accident and checks its outcome.
 * It causes the faults, acts as the operator, and lets virtual time pass.
 * Meanwhile check.c checks the rules that must always hold. The scenes and
 * their helpers are in these files:
 *
 *   operator.c   the steps and expectations that scenes share
 *   losses.c     lost, damaged and copied disks
 *   rollbacks.c  disks that return from older images
 *   beginnings.c founding, recovery and archives
 *   lists.c      changes of --members, and rolling updates
 *   replace.c    `member replace` for a dead machine
 *   histories.c  mistakes that bring two histories under one list
 *   lives.c      several large events in the life of one cluster
 *   storms.c     random accidents that overlap
 *
 * Some scenes create several histories on purpose, and are checked by truth.h
 * instead:
 *
 *   mishaps.c    the steps that these scenes share
 *   advice.c     an operator who follows the printed advice
 *   strays.c     foreign clusters, trial restores, clones and old disk images
 *   tangle.c     all of these in random order */

#ifndef TESTS_SIM_SEATS_SCENES_H
#define TESTS_SIM_SEATS_SCENES_H

#include "tests/sim/seats/world.h"

struct scene {
    const char *name;
    void (*play)(struct world *w);
};

extern const struct scene scenes[];
extern const size_t n_scenes;

/* Iterate over the machines whose number is in the set `seats`. */
#define for_each_of(c, w, seats)                                               \
    for_each_computer (c, w)                                                   \
        if ((SEAT(c->number) & (seats)) == 0) {                                \
        } else

/* Run until `condition` holds after an event, but at most for `ms`. */
#define RUN_UNTIL(w, condition, ms)                                            \
    for (uint64_t end_ = (w)->now + (ms) * MS;                                 \
         !(condition) && step((w), end_);) {                                   \
    }

#define EXPECT(w, condition)                                                   \
    ((condition)                                                               \
         ? (void)0                                                             \
         : fail((w), "expected", "%s:%d: %s", __FILE__, __LINE__, #condition))

/* Like RUN_UNTIL, but fail if the time is over. */
#define AWAIT(w, condition, ms)                                                \
    do {                                                                       \
        RUN_UNTIL(w, condition, ms)                                            \
        EXPECT(w, condition);                                                  \
    } while (0)

/* Run for `ms`, and fail as soon as `condition` does not hold. */
#define KEEP(w, condition, ms)                                                 \
    do {                                                                       \
        RUN_UNTIL(w, !(condition), ms)                                         \
        EXPECT(w, condition);                                                  \
    } while (0)

/* Time within which anything that can heal must have healed. */
#define PATIENCE_MS 180000

/* --- operator.c --- */

static inline unsigned count_seats(unsigned seats)
{
    return (unsigned)__builtin_popcount(seats);
}

/* Return one of the machines in `seats`, which must not be empty. */
struct computer *pick(struct world *w, unsigned seats);

/* Return `n` of the `machines`, or all if there are fewer. */
unsigned pick_many(struct world *w, unsigned machines, unsigned n);

/* Return the machine in `seats` that leads in the highest term, or NULL. The
 * second function waits for one. */
struct computer *leader_of(struct world *w, unsigned seats);
struct computer *await_leader(struct world *w, unsigned seats);

struct computer *pick_follower(struct world *w, unsigned seats);

/* Return the set `seats` without the number of `c`. */
unsigned without(unsigned seats, const struct computer *c);

/* Give the machines in `seats` the list `list` for their next start. */
void set_lists(struct world *w, unsigned seats, unsigned list);

/* Start or stop machines, in a random order and a little apart. */
void start_all(struct world *w, unsigned seats);
void stop_all(struct world *w, unsigned seats);

/* Found a cluster of the seats 1 to n, and let it confirm some writes. Returns
 * these seats. */
unsigned found(struct world *w, unsigned n);

/* Return whether exactly the machines in `seats` vote, are ready, and have all
 * confirmed writes. */
bool is_settled(struct world *w, unsigned seats);

/* End the losses of the network, wait until the machines in `seats` are
 * settled, and have confirmed another write unless the clients are idle. */
void settle(struct world *w, unsigned seats);

/* Wait until `n` further writes are confirmed. */
void await_writes(struct world *w, size_t n);

bool waits_for(const struct computer *c, const char *word);
void cut_off(struct world *w, unsigned seats);
void heal_cuts(struct world *w);

/* Let an accident happen to `c` that loses no data. It may last until
 * end_accidents. */
void strike(struct world *w, unsigned all, struct computer *c);
void end_accidents(struct world *w);

/* Take the data of `c` in one of the ways that it must heal from. */
void lose_data(struct computer *c);

/* Wipe all machines. The checks forget the cluster, as far as the archive need
 * not have its writes. */
void lose_everything(struct world *w, unsigned all, bool is_kept);

/* Do as `raftexample recover DIR --in-place` does. recover_end waits for the
 * answer, and returns whether the node has agreed. It returns false if the
 * process ends first. */
struct vfs_file *recover_begin(struct computer *c, bool is_forced);
struct vfs_file *recover_send(struct computer *c, enum seat_recover kind);
bool recover_end(struct computer *c, struct vfs_file *lock);

/* Run the command with --choose, and return whether the node has agreed. */
bool recover_chosen(struct computer *c);

/* Run `recover` on each machine in `survivors` until one agrees, and expect the
 * new cluster to have every write that one of them has. Returns that machine.
 */
struct computer *recover_any(struct world *w, unsigned survivors,
                             bool is_forced);

/* Excuse the writes that no machine in `survivors` has, and allow one cluster
 * to begin from old data. */
void expect_heir(struct world *w, unsigned survivors);

/* --- mishaps.c --- */

/* Switch to the judge of truth.h, found a cluster of the machines in `list`,
 * and let it confirm some writes. Returns `list`. */
unsigned found_production(struct world *w, unsigned list);

/* Start or restart `machines` with `list`. */
void run_with(struct world *w, unsigned machines, unsigned list,
              enum owner owner);

/* Wait until `machines` have confirmed `n` further writes. */
void await_confirmed(struct world *w, unsigned machines, unsigned n);

/* Wait until all `machines` serve one history, and it has got another write. */
void await_service(struct world *w, unsigned machines);

/* Keep an image of each drive as the spare one of its machine. */
void take_images(struct world *w, unsigned machines);

/* Replace w->backup by the state of the leader among `machines`. */
struct drive *take_backup(struct world *w, unsigned machines);

/* Put a key with a lease of `ttl` seconds. It is in no struct keys. */
void put_expiring_key(struct computer *c, uint64_t ttl);

/* The next functions replace drives, and leave their machines off. */
void mount_copy(struct computer *c, const struct drive *d);
void set_back_all(struct world *w, unsigned machines);
void wipe_all(struct world *w, unsigned machines);

/* Returns whether the backup had epochs, which is drawn at random. */
bool restore_backup(struct computer *c, const struct drive *backup);

/* Run a lone node without --members for a moment, as the package does. */
void install_package(struct computer *c, bool is_written);

/* --- advice.c --- */

bool all_serve(struct world *w, unsigned machines);

/* End all accidents, start `machines`, and do what they print until they serve.
 * Returns how many steps that took. */
unsigned follow_advice(struct world *w, unsigned machines);

/* --- the scenes --- */

#define SCENES(X)                                                              \
    X(wipe)                                                                    \
    X(holder)                                                                  \
    X(crashes)                                                                 \
    X(stale)                                                                   \
    X(volume)                                                                  \
    X(clone)                                                                   \
    X(image)                                                                   \
    X(outgrown)                                                                \
    X(blackout)                                                                \
    X(sleeper)                                                                 \
    X(damage)                                                                  \
    X(rot)                                                                     \
    X(sectors)                                                                 \
    X(disk)                                                                    \
    X(founding)                                                                \
    X(init)                                                                    \
    X(empty)                                                                   \
    X(size)                                                                    \
    X(lists)                                                                   \
    X(replace)                                                                 \
    X(rolling)                                                                 \
    X(recover)                                                                 \
    X(archive)                                                                 \
    X(copy)                                                                    \
    X(move)                                                                    \
    X(rough_move)                                                              \
    X(twins)                                                                   \
    X(old_volumes)                                                             \
    X(outdated)                                                                \
    X(swapped)                                                                 \
    X(life)                                                                    \
    X(storm)                                                                   \
    X(chaos)                                                                   \
    X(strangers)                                                               \
    X(trial)                                                                   \
    X(lone_trial)                                                              \
    X(waiting)                                                                 \
    X(third)                                                                   \
    X(resized)                                                                 \
    X(package)                                                                 \
    X(set_back)                                                                \
    X(images)                                                                  \
    X(clones)                                                                  \
    X(returns)                                                                 \
    X(takeover)                                                                \
    X(no_epochs)                                                               \
    X(tangle)

#define X(name) void scene_##name(struct world *w);
SCENES(X)
#undef X

#endif /* TESTS_SIM_SEATS_SCENES_H */
