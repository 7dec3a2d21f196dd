/* Runs the archive of one member, as src/modules/archive does in the daemon. We
 * also watch what the archive does, and check everything that we can without
 * reading it back (I43):
 *
 * - It leaves no gap as long as the member's store still has the missing
 *   changes.
 * - Whatever it reports as durable has really been written, and survives a
 *   power failure.
 * - Unless it reports a problem, each change can be restored soon after it is
 *   made.
 * - It deletes a file only if a larger file has the same changes, or if the
 *   file was written with --archive-for.
 * - If a network share is no longer mounted, it writes nothing below the empty
 *   mount point. */

#ifndef TESTS_SIM_ARCHIVIST_H
#define TESTS_SIM_ARCHIVIST_H

#include "src/modules/archive/archive.h"
#include "tests/lib/sim_node.h"
#include "tests/sim/places.h"

struct archivist {
    /* The owner sets these fields before the first start. */
    struct place *place; /* borrowed, like `n` */
    struct sim_node *n;  /* machine of the member */
    uint64_t keep_s;     /* --archive-for */
    bool rehearses;      /* no other history in the place has its peer URLs */
    struct selection history; /* files of the member's history */
    /* Called before a new file is checked, and for a file that is deleted
     * because of its age. Both may be NULL. */
    void (*on_put)(struct archivist *g, struct place_file *f);
    void (*on_expired)(struct archivist *g, const struct place_file *f);
    bool knows_share; /* a file was put with the present data directory */

    struct archive a;
    struct access access;
    struct logger lg;
    struct sim_work held[4]; /* jobs, which wait for archivist_work */
    bool is_up;
    uint64_t aim;        /* a revision that cannot be restored yet, or 0 */
    uint64_t waited_ms;  /* time since the store has had `aim` */
    uint64_t version;    /* place.version when `restorable` was computed */
    uint64_t restorable; /* last revision to which the files have led */
    uint64_t checked;    /* last value of a.durable that was checked */
    struct point lacked; /* the store lacked it when a gap was accepted */
};

/* Start the archive of a node that has just started. */
void archivist_start(struct archivist *g, uint64_t id, uint64_t seed);

/* These functions call the archive as its module does in the daemon. */
void archivist_tick(struct archivist *g, uint64_t now_ms);
void archivist_turn(struct archivist *g);
void archivist_close(struct archivist *g);

/* Run the jobs that wait, unless the place hangs. Returns whether there were
 * any. */
bool archivist_work(struct archivist *g);

/* The process has ended. Its jobs get as far as `n_calls` calls or requests
 * that change something. */
void archivist_end(struct archivist *g, uint64_t n_calls);

/* Run the command that the alarm names for a share that is lost for good. */
void archivist_follow_advice(struct archivist *g);

#endif /* TESTS_SIM_ARCHIVIST_H */
