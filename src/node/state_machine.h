/* The interface between a node and its state machine.
 *
 * The node replicates entries without interpreting them, and passes them to the
 * functions in struct machine. src/machine implements these functions as a
 * key-value store. apply() must have the same effect on every member, so its
 * result may depend only on the entry and the state.
 *
 * Functions that are marked as optional may be NULL. All functions are called
 * on the node's thread, unless a comment says otherwise. When a client writes,
 * the node that receives the write calls check(), the leader calls stamp(), and
 * every node calls apply().
 *
 * If an entry starts with the byte COMMAND_MARK (0x80), it must be a valid
 * command (proto/command.h). That is because the node itself handles the
 * command that raises the cluster to feature level 3. The state machine sees
 * neither that command nor empty entries.
 *
 * machine_services.h lists the functions that a state machine may call on the
 * node. tests/unit/node/test_state_machine.c is a short example.
 *
 * Counterpart: cowsql/raft raft.h, struct raft_fsm. */

#ifndef SRC_NODE_STATE_MACHINE_H
#define SRC_NODE_STATE_MACHINE_H

#include "src/base/common.h"
#include "src/base/err.h"

struct hello;
struct raft_entry;
struct raft_snapshot;
struct raftnode;
struct raftnode_recovered;
struct request;

/* The content of a snapshot in memory. It is either a frozen state that we are
 * saving, or a state that we have read and will restore. */
struct machine_image {
    size_t bytes; /* size of the content, once write() is done */
    /* freeze() may set this to store the first bytes of the content separately,
     * as the snapshot's preface (proto/raftpb.h). write() must then end one of
     * its pieces exactly at this offset. */
    uint64_t preface_len;
};

/* Reads the snapshot at startup, when the state machine does not exist yet. */
struct machine_loader {
    /* Read the content of `snap` from beginning to end. Returns an image for
     * machine.adopt, or NULL after any error. */
    struct machine_image *(*read)(const struct raft_snapshot *snap,
                                  uint64_t seed);
    void (*free_image)(struct machine_image *image);
    uint64_t seed; /* seed for the state's hash tables */
};

/* A cursor remembers how far we have encoded a frozen state. */
struct machine_cursor; /* opaque */

/* These functions encode a frozen state one piece at a time. They may be called
 * on any thread. Several cursors and write() may read the same state at
 * once. */
struct machine_cursor_ops {
    struct machine_cursor *(*open)(struct machine_image *image,
                                   int (*sink)(void *arg, struct bytes piece),
                                   void *arg);
    /* Pass the next bytes to the sink. Returns 1 if more follow, 0 after the
     * last ones, or ERR_STOPPED after stop(). */
    int (*advance)(struct machine_cursor *c);
    /* Free the cursor, if it is not NULL. This is safe even after the state was
     * freed. */
    void (*close)(struct machine_cursor *c);
};

/* Sizes of a question to the leader and of its answer. Some reads need such an
 * answer, for example how long a lease still lasts (read_index.h). */
#define MACHINE_QUESTION_SIZE 9
#define MACHINE_ANSWER_SIZE   8

struct machine {
    void *ctx;

    /* Called once, before any entry is applied. If this fails, the node does
     * not start, and `em` is shown to the operator. */
    int (*start)(void *ctx, struct raftnode *rn,
                 const struct raftnode_recovered *found, struct errmsg *em);
    void (*free)(void *ctx);

    /* --- entries for the state machine --- */

    /* The feature level (proto/cluster_identity.h) that the cluster must reach
     * before clients may write plain entries. Commands always require
     * CLUSTER_LEVEL_COMMANDS. If the node has to apply an entry before its
     * level is reached, it stops. That only happens if the founding members
     * were started with different member lists. */
    uint64_t level;

    /* Optional. Called when the cluster reaches feature level 3. `is_new` is
     * true if the cluster was founded at this level. */
    void (*begin_level_3)(void *ctx, bool is_new);

    /* Optional. Check a client's request before it is queued. Return 0 to
     * accept it, or an error to refuse it. */
    int (*check)(void *ctx, const struct request *req);

    /* Optional. Called for an entry that another member has proposed. Return
     * whether every member can apply it. The default accepts everything except
     * commands. */
    bool (*can_apply)(void *ctx, const struct raft_entry *e);

    /* Optional. Estimate how much memory applying `e` may take, in addition to
     * the size of `e` itself. The leader asks before it appends `e`, and limits
     * the total for all entries in flight (src/node/policy/flow_control.h).
     * `backlog` is the size of the earlier entries that are not applied yet. */
    uint64_t (*apply_memory)(void *ctx, const struct raft_entry *e,
                             uint64_t backlog);

    /* Apply `e`, and answer the request that proposed it. Use
     * raftnode_take_request() to get the request, and raftnode_finish() to
     * answer it (machine_services.h).
     *
     * A long entry may be applied in parts, so that it does not block the event
     * loop. *items says how many more items, such as keys, may be read or
     * changed in this turn. Subtract what you use. Return true to be called
     * again with `e` in the next turn. Until `e` is complete, readers must see
     * the old state. The node takes and restores no snapshot during that
     * time. */
    bool (*apply)(void *ctx, struct raft_entry *e, size_t *items);

    /* Optional. Answer a question that another member has sent to us as the
     * leader, for example how long a lease still lasts. Return false if there
     * is no answer yet, and the member will ask again. The node calls this only
     * after confirming that it still leads. It may call it more than once for
     * the same question (leader_answers.h). */
    bool (*answer)(void *ctx, struct bytes question,
                   uint8_t out[MACHINE_ANSWER_SIZE]);

    /* Optional. Called on the leader before it appends entries. Add the current
     * time to the entries that need it. You may replace an entry in the array,
     * which the caller owns. If raft then refuses the entries, the node calls
     * this again with n = 0, so that you can put the time into the next
     * entries. */
    void (*stamp)(void *ctx, struct raft_entry **entries, size_t n);

    /* --- time and leadership --- */

    /* Optional. Create the first entry that we append as the leader of `term`,
     * or return NULL for an empty entry. Any log that has entries from this
     * term has this one, which is not true of the entries that lead() proposes.
     * This function must not change the node. */
    struct raft_entry *(*first_entry)(void *ctx, uint64_t term);

    /* Optional. Called when we have become the leader, before we propose any
     * client requests. Propose any entries that must come first. Return false
     * if raft refused them, and you will be called again. */
    bool (*lead)(void *ctx);

    /* Optional. Return whether stamp() is still waiting to learn what time the
     * other members have. */
    bool (*lacks_clocks)(void *ctx);

    void (*tick)(void *ctx); /* optional */

    /* Optional. Called at the start of each turn of the event loop. */
    void (*turn)(void *ctx);

    /* Optional. Called at the end of each turn of the event loop. Return true
     * if turn() has more work, so that the loop does not sleep. */
    bool (*has_work)(void *ctx);

    /* --- snapshots of the state machine --- */

    /* freeze() returns an immutable copy of the state, in constant time.
     * describe() is optional. It adds metadata to `snap`, such as the times at
     * which revisions were made. */
    struct machine_image *(*freeze)(void *ctx);
    void (*describe)(void *ctx, struct raft_snapshot *snap);

    /* Encode a frozen state and pass it to `sink`, piece by piece. Called on a
     * worker thread, as snapshot_content.write. */
    int (*write)(void *image, int (*sink)(void *arg, struct bytes piece),
                 void *arg);

    /* Optional. If this is set, a leader can send a snapshot while it is still
     * saving the file (snapshot_send_early.h). Used from feature level 3 on. */
    const struct machine_cursor_ops *cursors;

    /* Optional. These functions read a snapshot while it is still arriving.
     * begin_feeding() returns an empty image for up to `len` bytes of content,
     * or NULL if memory is short. feed() adds a piece and returns 0 or an
     * error. It may be called on any thread. The image may outlive the state
     * machine. */
    struct machine_image *(*begin_feeding)(void *ctx, uint64_t len);
    int (*feed)(struct machine_image *image, struct bytes piece, bool is_last);

    /* Optional. These functions read a received snapshot on a worker thread.
     * Without them, adopt() has to read it, which blocks the event loop.
     *
     * expect() returns an empty image for `snap`, which must stay valid until
     * the image is freed. The worker then calls read(), which fills the image
     * and returns 0 or an error. If feed() has already read the content into
     * `fed`, expect() returns `fed`, and read() only adds the preface. */
    struct machine_image *(*expect)(void *ctx, const struct raft_snapshot *snap,
                                    struct machine_image *fed);
    int (*read)(struct machine_image *image, struct errmsg *em);

    /* Replace the state with the content of `snap`. If that content was already
     * read, it is passed in `image`, which adopt() must free. Otherwise `image`
     * is NULL. */
    int (*adopt)(void *ctx, const struct raft_snapshot *snap,
                 struct machine_image *image, struct errmsg *em);

    /* Optional. Ask a write() or read() that is running on a worker thread to
     * return ERR_STOPPED soon. */
    void (*stop)(struct machine_image *image);
    void (*free_image)(struct machine_image *image); /* does nothing for NULL */

    /* --- data of other members --- */

    /* Optional. Return whether member `id` has enough capacity for our data to
     * become a voter. `h` is what the member reports about itself
     * (proto/peer_hello.h). */
    bool (*can_hold)(void *ctx, uint64_t id, const struct hello *h);

    /* Optional. Return whether the learner `id` has enough memory for the
     * cluster's data. If not, the leader sends it no data, because it would run
     * out of memory again after every restart. `h` is what the learner reports
     * about itself. */
    bool (*has_room)(void *ctx, uint64_t id, const struct hello *h);

    /* Optional. Compute a checksum of the data, so that the members can compare
     * theirs (checksum_exchange.h). Every member calls this when it applies the
     * entry at `index`. */
    void (*compare)(void *ctx, uint64_t index);

    /* Optional. Return whether member `id` is known to have different data than
     * the others. Such a member avoids leading and taking snapshots. */
    bool (*distrusts)(void *ctx, uint64_t id);
};

/* Set the optional functions that are NULL to their defaults. */
void machine_fill_in(struct machine *m);

/* The state machine keeps these values up to date, and the node only reads
 * them. */
struct machine_report {
    bool is_short;     /* we are running out of memory */
    bool is_freeing;   /* unneeded memory is being freed */
    bool has_watchers; /* our clients are watching for changes */
    uint64_t memory;   /* bytes of memory that the state uses */
    /* Total extra memory that applying entries has taken since the start (see
     * machine.apply_memory). */
    uint64_t apply_memory;

    /* If the leader sends us no data because we have too little memory, this
     * text explains it. Otherwise NULL. */
    const char *lacks_room;

    /* We pass these values on to the other members. See struct hello in
     * proto/peer_hello.h for their meaning. */
    uint64_t max_data;
    uint64_t keys;
    uint64_t room;
    uint64_t disk;
    uint64_t history;
    uint64_t checked;
    uint64_t sum;
    uint64_t version;
    uint64_t first_sum;
    bool is_behind;
    bool is_closed;
};

#endif /* SRC_NODE_STATE_MACHINE_H */
