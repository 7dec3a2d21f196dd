/* The state of a process with --members, which the following files share:
 *
 *   waiting.c     opens and closes the node, and exchanges reports
 *   describe.c    puts the content of the files into our report
 *   guard.c       keeps the node from serving beside another history
 *   in_place.c    answers raftexample recover --in-place
 *   leaderless.c  what a node without a leader does
 *   founding.c    what happens if all nodes are empty */

#ifndef SRC_SEATS_WAITING_INTERNAL_H
#define SRC_SEATS_WAITING_INTERNAL_H

#include "src/archive/survivor.h"
#include "src/seats/directory.h"
#include "src/seats/old_cluster.h"
#include "src/seats/survey.h"
#include "src/seats/waiting.h"

/* The search for our cluster in --archive before a recovery. */
struct archive_look {
    const struct waiting_config *cfg;
    struct cluster_identity cluster;
    bool is_running;         /* access is atomic */
    struct archived_end end; /* result of survivor_find_archived */
};

struct waiting {
    struct waiting_config cfg;
    struct waiting_status st;
    struct raftnode *rn;        /* NULL unless the node runs */
    struct seat_leader *leader; /* exists with `rn` */
    struct contacts all;
    struct seat_report *self;    /* report of all.self */
    struct errmsg problem;       /* why this node needs a seat */
    struct seat_report reply;    /* the last refusal of a leader */
    struct raftnode_peer *peers; /* for the next start; the URLs are borrowed */
    size_t n_peers;
    uint64_t replaced; /* the first holder of our seat that a leader reported */
    uint64_t post;     /* number of the POST in flight, or 0 */
    uint64_t doubted_at;    /* last tick at which a node may have had data */
    uint64_t requested_at;  /* tick of the request to recover, or 0 */
    uint64_t commit;        /* commit index of the node */
    uint64_t commit_at;     /* last tick at which it was not stuck */
    uint64_t log_at;        /* tick at which to log the reason again */
    uint64_t archive_at;    /* tick of the next look at the archive */
    uint64_t reread_at;     /* tick of the next attempt after a read error */
    struct old_cluster old; /* the last look at the archive */
    struct archive_look look;
    const struct seat *restorer; /* last seat that was to restore, or NULL */
    uint64_t started_at;         /* tick at which the node has started */
    uint64_t save_at; /* earliest tick for the next write of `histories` */
    int n_io_errors;  /* starts in a row that may have met a bad sector */
    bool is_looking;  /* the result of `old` is still to come */
    bool is_guest_logged;
    bool is_away;    /* the data is of an unlisted seat, and may have moved */
    bool is_stopped; /* the node is closed, because of another history */
    bool holds_clients; /* the first comparison since its start is not over */
    bool is_loaded;     /* the node has applied what it found at its start */
    bool is_restored;   /* the node has started without a first revision */
    bool saw_founding;  /* the seat was granted during the founding */
    bool is_unsaved;    /* the note `histories` is out of date */
    bool is_chosen;     /* the recovery gives up all other histories */
    bool has_moved;     /* the next start dials `peers` */
    bool is_recovering; /* the node is closed for seat_dir_recover */
};

static inline uint64_t waiting_timeouts(const struct waiting *w, uint64_t n)
{
    return n * w->cfg.election_ticks;
}

/* --- functions in waiting.c --- */

/* Set what the process waits for. Logs it if it is new, and once a minute. */
PRINTF_LIKE(3, 4)
void waiting_say(struct waiting *w, const char *word, const char *fmt, ...);

/* Return whether `rc` is a success. Otherwise end the process. */
bool waiting_check(struct waiting *w, int rc, const struct errmsg *em);

/* Close the node, and report its data as unusable. */
void waiting_give_up(struct waiting *w, const char *why, const char *detail);

/* Act on what seat_dir has found, or has just written. */
void waiting_use_directory(struct waiting *w);

/* Add to w->peers, which is sorted by ids. */
void waiting_add_peer(struct waiting *w, uint64_t id, const char *url);

/* --- functions in describe.c --- */

/* Return whether `rn` is the only voter of its cluster. */
bool votes_alone(const struct raftnode *rn);

/* Update the report of this process from its node, if that runs. */
void describe_node(struct waiting *w);

/* Likewise from the files, which no node may have open. Loads all data. */
void describe_files(struct waiting *w);

/* Remove the content of the files from the report. */
void describe_nothing(struct waiting *w);

/* --- functions in guard.c --- */

/* Read or write the note `histories`: our ancestors, and the kept reports. */
void guard_load(struct waiting *w);
MUST_CHECK int guard_save(struct waiting *w, struct errmsg *em);

/* Take the ancestors of `origin` for our own, and drop the kept reports. */
void guard_inherit(struct waiting *w, const struct seat_report *origin);

/* Hold back the clients of a node that has just started. */
void guard_begin(struct waiting *w);

/* Compare our history with the reports. Close the node if it must not serve,
 * and clear w->is_stopped when it may start again. */
void guard_tick(struct waiting *w);

/* Return the first contact with a kept report, or NULL. */
const struct contact *guard_obstacle(const struct waiting *w);

/* Name our history and that of `c`, and say how to keep each. */
void guard_explain(struct waiting *w, const struct contact *c);

/* --- functions in in_place.c --- */

/* Return the pending request, unless it is refused at once. */
enum seat_recover in_place_poll(struct waiting *w);

/* Refuse the request, or close the node for in_place_run. All nodes must have
 * been asked after the request. */
void in_place_decide(struct waiting *w, const struct survey *s,
                     enum seat_recover request);

/* Rewrite the files, and answer the request. An error ends the process. */
MUST_CHECK int in_place_run(struct waiting *w, struct errmsg *em);

/* Append the command that recovers the cluster from the files of `r`. */
void in_place_put_command(const struct seat_report *r, struct buf *out);

/* --- functions in leaderless.c --- */

/* Ask the other nodes, and act on their last answers. */
void leaderless_decide(struct waiting *w, enum seat_recover request);

/* Likewise, but act only on a move. For a leader that cannot commit. */
void leaderless_follow_move(struct waiting *w);

/* --- functions in founding.c --- */

/* Take the result of a look at the archive, if it has arrived. */
void founding_poll_archive(struct waiting *w);

/* Begin a look at the archive, unless one is running. Each node looks at its
 * own, because the founder may not see it. */
void founding_look_at_archive(struct waiting *w, bool needs_state);

/* Object to a founding until it is known to be allowed. */
void founding_begin(struct waiting *w);

/* Decide when all nodes have answered that they are empty. Answers of the same
 * processes, before and after `doubted_at`, show that all were so at once. */
void founding_decide(struct waiting *w, const struct survey *s);

#endif /* SRC_SEATS_WAITING_INTERNAL_H */
