/* The state of a process with --members, which the following files share:
 *
 *   waiting.c     opens and closes the node, and exchanges reports
 *   leaderless.c  what a node without a leader does
 *   founding.c    what happens if all nodes are empty */

#ifndef SRC_SEATS_WAITING_INTERNAL_H
#define SRC_SEATS_WAITING_INTERNAL_H

#include "src/seats/directory.h"
#include "src/seats/old_cluster.h"
#include "src/seats/survey.h"
#include "src/seats/waiting.h"

/* Only a person can choose between two clusters, or two histories of one. */
#define CHOOSE_DATA                                                            \
    "Stop the nodes whose data you do not want, empty their data "             \
    "directories, and "
#define TWO_CLUSTERS                                                           \
    "%s has data of another cluster. " CHOOSE_DATA "start them again"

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
    int n_io_errors;        /* starts in a row that may have met a bad sector */
    bool is_looking;        /* the result of `old` is still to come */
    bool is_guest_logged;
    bool is_away;   /* the data is of an unlisted seat, and may have moved */
    bool has_rival; /* the node is closed, because of another cluster */
    bool has_moved; /* the next start dials `peers` */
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

/* Update the report of this process from its node, if that runs. */
void waiting_describe(struct waiting *w);

/* Add to w->peers, which is sorted by ids. */
void waiting_add_peer(struct waiting *w, uint64_t id, const char *url);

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
