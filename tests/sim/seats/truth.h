/* Checks the scenes in which several histories exist at once. We call this
 * module the "judge".
 *
 * check.c follows a single history, so a scene has to tell it about every
 * legitimate departure from that history. The judge needs no such help. Each
 * write uses a new key, so the keys in a store show which writes it really has.
 * We never rely on the lineage that a node reports.
 *
 * We check the promises in docs/dev/healing.md:
 *
 *   overlap    Two histories never serve at the same time if their nodes heed
 *              and reach each other. truth.c describes the one exception.
 *   kept       A node never gives up a write that it knows to be committed,
 *              unless a recovery has announced that loss.
 *   strangers  A node never gets a seat from a foreign cluster.
 *   majority   A working majority stops only for a recovery, a restore, or an
 *              equally large rival (majority.c).
 *   advice     Following the printed advice leads to a serving cluster, and
 *              loses no more writes than the advice says. Clients go on writing
 *              meanwhile (advice.c). */

#ifndef TESTS_SIM_SEATS_TRUTH_H
#define TESTS_SIM_SEATS_TRUTH_H

#include "src/base/common.h"

#define COMPUTERS    8
#define KEYS_MAX     8192
#define CONSENTS_MAX 64

struct cluster;
struct computer;
struct world;

/* A set of writes, by their keys. */
struct keys {
    uint64_t bits[KEYS_MAX / 64];
};

/* The last seat that a leader has granted to a machine. */
struct grant {
    uint64_t id;      /* 0 once the machine has taken it */
    struct keys keys; /* what the leader had */
    unsigned list;    /* its --members */
    bool is_foreign;
    const struct cluster *cluster;
};

/* What the judge knows about one machine. */
struct witness {
    uint64_t started_at; /* of the process */

    /* The node that runs now, or has run last. */
    uint64_t opened_at;
    struct keys stored;
    uint64_t revision; /* at which we have read `stored` */
    uint64_t first_confirmed_at, last_confirmed_at; /* or 0 */
    uint64_t last_confirmed;                        /* its key */

    struct keys ever; /* all writes that any drive has had here */
    struct grant grant;
    /* When this machine and each other one last did not heed or reach each
     * other. */
    uint64_t apart_at[COMPUTERS + 1];
};

/* A recovery has announced that it gives up some writes. */
struct consent {
    struct keys keys; /* the writes that it may have meant */
    uint64_t n;       /* the number that it has announced */
    uint64_t n_left;  /* how many of them may still be given up */
};

/* The last write that production has confirmed, and the machines that have
 * worked together on it (majority.c). */
struct majority {
    uint64_t key;
    uint64_t confirmed_at;
    const struct cluster *cluster;
    unsigned list;
    uint64_t rival_at; /* when a rival last existed that may stop them, or 0 */
    unsigned machines; /* those that the promise protects now, or none */
    uint64_t since;    /* when that set last changed */
    uint64_t served_at;
};

struct truth {
    bool is_on;
    struct consent consents[CONSENTS_MAX];
    size_t n_consents;
    struct keys given_up;
    struct majority majority;
    unsigned rows; /* bit N: row N of the table has decided something */
};

/* --- sets of writes --- */

bool keys_has(const struct keys *k, uint64_t key);
void keys_unite(struct keys *k, const struct keys *other);
uint64_t keys_count_missing(const struct keys *k, const struct keys *from);

/* Return the writes that the drives of `machines` know to be committed. */
struct keys truth_keys_of(struct world *w, unsigned machines);

/* --- what the simulator tells the judge --- */

/* Use this judge instead of check.c. Call it before any machine starts. */
void truth_begin(struct world *w);

/* Look at the network and at the majority. This happens ten times a second, and
 * must also happen before the network changes. */
void truth_watch(struct world *w);

/* The process has opened its directory, or the node its log. */
void truth_started(struct computer *c);
void truth_opened(struct computer *c, bool is_new);

/* The node has had a turn. */
void truth_look(struct computer *c);

void truth_confirmed(struct computer *c, uint64_t key, uint64_t sent_at);
void truth_granted(struct computer *leader, struct computer *c, uint64_t id);
void truth_logged(struct computer *c, const char *line);

/* --- shared with majority.c and the scenes --- */

/* Return whether most of the shorter list is in the longer one. */
bool lists_belong(unsigned a, unsigned b);

/* Return whether both machines run, and each can open connections to the other.
 */
bool are_linked(const struct computer *a, const struct computer *b);

/* Return whether the node accepts clients, even if it has no vote. */
bool is_serving(const struct computer *c);

void majority_confirmed(struct computer *c, uint64_t key);
void majority_watch(struct world *w);

/* --- reading the product's messages (advice.c) --- */

struct announced {
    uint64_t n; /* UINT64_MAX if the number is unknown */
    unsigned machines;
};

/* Add up a text such as "3 writes on db1, db2 as well as 1 write on db3". */
struct announced advice_read_losses(struct world *w, const char *text);

#endif /* TESTS_SIM_SEATS_TRUTH_H */
