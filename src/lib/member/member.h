/* libetcdraft-member replicates your program's state across several machines.
 *
 * Each running copy of your program is a "member", and together they form a
 * "group". You write three callbacks: one applies a command to your state, one
 * saves the state, and one loads it. The library takes care of the raft
 * algorithm, the disk, the network and the timers. A complete main loop looks
 * like this:
 *
 *   struct etcdraft_member *m = etcdraft_member_open(&options);
 *
 *   while (etcdraft_member_run(m, 1000) == 0) {
 *       etcdraft_member_write(m, command, len, done, NULL);
 *   }
 *   fprintf(stderr, "%s\n", etcdraft_member_why(m));
 *   etcdraft_member_close(m);
 *
 * A command is "final" (committed) once a majority of the members have it on
 * disk. All members then apply it, in the same order. The group keeps working
 * as long as a majority of its members are running.
 *
 * Threads. Any thread may make requests and call etcdraft_member_wake. A thread
 * that does not run the member can wait for a result with
 * etcdraft_member_await. Call all other functions from the thread that runs the
 * member, one at a time. Your callbacks run on that thread too, unless their
 * comment says otherwise. A process may have several members, on one thread or
 * on several.
 *
 * Processes. A member stays in the process that opened it. In a child of
 * fork(), etcdraft_member_run fails, and requests and etcdraft_member_close do
 * nothing. Calling chdir() does not affect relative paths that you passed
 * earlier. Once you have opened a member, SIGPIPE and SIGXFSZ no longer end
 * your process, but its children do not inherit that. If you have set an action
 * for them, it stays. If stdin, stdout or stderr is closed, we open /dev/null
 * in its place.
 *
 * Errors. If a member fails, your process keeps running. etcdraft_member_run
 * returns an error, and etcdraft_member_why tells you the reason. The process
 * only aborts if it runs out of memory, or after an internal error in the TLS
 * code. If you set `loop`, an internal error in the network code aborts it too.
 * After any other internal error, the member's memory is never freed.
 *
 * If one of your callbacks throws an exception out of etcdraft_member_run, we
 * treat that as an internal error. If it throws out of etcdraft_member_open, we
 * close the member.
 *
 * Compatibility. Programs compiled with this header also run with later
 * releases of the library. */

#ifndef ETCDRAFT_MEMBER_H
#define ETCDRAFT_MEMBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct etcdraft_member;         /* opaque */
struct etcdraft_member_future;  /* opaque */
struct etcdraft_member_stream;  /* opaque */
struct etcdraft_member_tls_ops; /* opaque */
struct uv_loop_s;               /* libuv's uv_loop_t */

/* --- errors --- */

enum etcdraft_member_error {
    /* The request had no effect, for example because there is no leader right
     * now. It is safe to try again, for example with etcdraft_member_repeat. */
    ETCDRAFT_MEMBER_NOT_DONE = -20001,
    /* The request may have taken effect, or may still do so. If you have set
     * the option `once`, you can call etcdraft_member_repeat to find out. */
    ETCDRAFT_MEMBER_UNKNOWN = -20002,
    /* The request had no effect, and trying again will not help. For example,
     * the command may be too large. */
    ETCDRAFT_MEMBER_REFUSED = -20003,
    /* The request had no effect, because this member has stopped or is being
     * closed. */
    ETCDRAFT_MEMBER_ENDED = -20004,
    /* This member has stopped, because it was removed from its group. */
    ETCDRAFT_MEMBER_REMOVED = -20005,
    /* This member could not start, or has stopped because its disk or its state
     * cannot be trusted. */
    ETCDRAFT_MEMBER_FAILED = -20006,
    /* The command was applied exactly once, but its answer is lost. This can
     * happen to a repeated write if this member catches up by loading a newer
     * state, instead of applying the command itself. */
    ETCDRAFT_MEMBER_NO_ANSWER = -20007,
};

/* --- your program's state --- */

struct etcdraft_member_command {
    /* The bytes that were passed to etcdraft_member_write, aligned to 8
     * bytes. */
    const void *data;
    size_t len;
    /* The command's position in the log. It is the same on all members, and
     * increases with each command. */
    uint64_t index;
    /* Write your answer here with etcdraft_member_put. The member that sent the
     * command gets it as the result of its write. */
    struct etcdraft_member_stream *answer;
};

/* Append bytes to an answer or to a saved state. Returns 0 or an error. If you
 * get an error in your `save` callback, return it at once. */
int etcdraft_member_put(struct etcdraft_member_stream *to, const void *data,
                        size_t len);

/* Read the next `len` bytes of a saved state. Returns 0 or an error, for
 * example if fewer bytes are left. If you get an error in your `load` callback,
 * return it at once. */
int etcdraft_member_get(struct etcdraft_member_stream *from, void *data,
                        size_t len);

/* Return how many bytes of a saved state are left to read. */
uint64_t etcdraft_member_left(const struct etcdraft_member_stream *from);

/* --- opening and running a member --- */

/* Options for opening a member. Set any option that you do not need to 0. */
struct etcdraft_member_options {
    /* This member's id, which must be 1 or higher. Never give two members the
     * same id, even if one of them has been removed. */
    uint64_t id;

    /* The directory for the log and the saved states. We create it if it does
     * not exist. Each member needs a separate directory. */
    const char *dir;

    /* The group's first members, such as "1=10.0.0.1:7000,2=10.0.0.2:7000".
     * Start them all with the same list. The group begins once they are all
     * running, because a missing one may have the data that the others have
     * lost. After that, you can restart a member without the list if you set
     * `address`.
     *
     * These members must all start with the same state. They compare their
     * `checksum`, or what `save` writes if there is none, and fail if it
     * differs. If only one of them has data, list just that member and add the
     * others later. An added member always loads the group's state.
     *
     * Use NULL or "" for a new member that you will add to a running group with
     * etcdraft_member_add. A member that has lost its directory has forgotten
     * its votes, so remove it and add a new member with another id. */
    const char *members;

    /* The address at which the other members can reach this one, such as
     * "10.0.0.4:7000". It may be NULL if `members` includes this member.
     *
     * To move a member, just start it with its new address. It tells the
     * others, so you need not change their lists. But if several members move
     * at once, or one takes over an address from the list, put everyone's
     * current address in `members`. */
    const char *address;

    /* Passed as the first argument to the callbacks below. */
    void *ctx;

    /* Apply a command to your state, and write the answer to c->answer.
     *
     * Every member calls this for every command. So the result must depend only
     * on the state and the command, never on a clock or a random number. For
     * the same reason, you cannot call etcdraft_member_write from here.
     *
     * Return within a fraction of `election_ms`, because the member does
     * nothing else meanwhile. If you cannot apply the command on this member,
     * call etcdraft_member_fail. */
    void (*apply)(void *ctx, const struct etcdraft_member_command *c);

    /* Write your whole state to `to`. Return 0 on success, or any other number
     * on failure. After a failure we try again later. If it fails three times
     * in a row, etcdraft_member_why reports the problem. */
    int (*save)(void *ctx, struct etcdraft_member_stream *to);

    /* Replace your whole state with a state that `save` has written. You must
     * read all of `from`. Return 0 on success, or any other number on
     * failure. */
    int (*load)(void *ctx, struct etcdraft_member_stream *from);

    /* --- all options from here on may be 0 --- */

    /* Set these two if your state takes long to save. freeze() must quickly
     * return a copy of the state that later commands do not change, for example
     * by sharing memory with it. If it returns NULL, we try again later.
     *
     * We then call save() on another thread, with the copy in place of `ctx`.
     * We may save the same copy twice. Finally we call thaw() to free it.
     *
     * The copy must stay valid even if `load` or `adopt` replaces your state. A
     * backup takes a separate copy, so two can exist at once. */
    void *(*freeze)(void *ctx);
    void (*thaw)(void *ctx, void *frozen);

    /* Set these three instead of `load` if your state takes long to load.
     * prepare() reads a new state and returns it, or NULL on failure. It runs
     * on another thread while your current state is still in use, except at
     * startup, when etcdraft_member_open calls it.
     *
     * We then call either adopt(), which switches to the new state, or
     * discard(), which frees it. */
    void *(*prepare)(void *ctx, struct etcdraft_member_stream *from);
    void (*adopt)(void *ctx, void *prepared);
    void (*discard)(void *ctx, void *prepared);

    /* If you keep your state on disk yourself, set this to the index of the
     * last command that the state includes. We then neither load the state at
     * startup nor repeat the commands up to this index.
     *
     * Store the index atomically with each command's effect. You need not sync,
     * because we repeat any commands that you lose in a crash. Lock your state
     * before you read the index, so that an earlier process cannot still change
     * it. */
    uint64_t applied;

    /* Called with each log message at `log_level` or above. It may be called
     * from other threads. */
    void (*log)(void *ctx, int level, const char *line);
    int log_level; /* enum etcdraft_member_log_level */

    /* Set this to run the member on your own libuv loop. You then do not need
     * to call etcdraft_member_run. Note that an internal error in the network
     * code will then abort the process. */
    struct uv_loop_s *loop;
    /* Called once if the member stops because it has failed or was removed.
     * `error` is the value that etcdraft_member_run returns. */
    void (*ended)(void *ctx, int error);
    /* If you have set `loop`, this is called once etcdraft_member_close has
     * finished its work. */
    void (*closed)(void *ctx);

    /* The address to listen on, such as "0.0.0.0:7000". Only needed if it
     * differs from `address`. */
    const char *listen;
    /* A number that identifies your group. Members with different numbers
     * refuse to talk to each other. */
    uint64_t group;
    /* If the leader does not respond for this long, the members elect a new
     * leader. The default is 1000 ms. */
    uint32_t election_ms;
    /* The time limit for a request. The default is 5000 ms. */
    uint32_t request_ms;
    /* We save your state after this many commands. The default is 10,000. */
    uint64_t save_every;

    /* To encrypt the connections and require certificates from the other
     * members, set `tls` to etcdraft_member_tls and link with
     * libetcdraft-member-tls. Then set either `secret`, or these three paths to
     * PEM files: this member's certificate, its key, and the CA for all
     * members. */
    const struct etcdraft_member_tls_ops *(*tls)(void);
    const char *tls_cert;
    const char *tls_key;
    const char *tls_ca;

    /* Your program's version number. See ETCDRAFT_MEMBER_LOWEST_VERSION. */
    uint32_t version;
    /* Set this to 1 to ensure that a write is applied only once, even if
     * etcdraft_member_repeat sends it again. */
    uint32_t once;

    /* Return a checksum of your state. All members call this after the same
     * command, at intervals of about 10 times `election_ms`. A member fails if
     * a majority has a different checksum.
     *
     * This must be fast. If your state is large, update the checksum in
     * `apply`. */
    uint64_t (*checksum)(void *ctx);
    /* Called after one or more calls to `apply`, before we report their results
     * and before we save or replace the state. If you use a database, you can
     * commit many commands at once here. */
    void (*batch)(void *ctx);
    /* Called with the leader's id whenever the leader changes, or with 0 if no
     * leader is known. Do not use this as a lock, because a member may find out
     * late that it is no longer the leader. */
    void (*leader)(void *ctx, uint64_t id);

    /* The path of a file with the group's secret, from which each member issues
     * its own certificate. Create it with `raftexample secret FILE`, and give
     * all members a copy. This needs `tls`. */
    const char *secret;

    /* Set this to 1 to let etcdraft_member_restore or etcdraft_member_recover
     * start a new group even though old members are running. Only set it for
     * that one start. */
    uint64_t force;

    /* A member that other machines can reach needs `secret` or `tls_ca`. Set
     * this to 1 to do without them. Whoever can connect can then read and
     * change your state, even if you have also set `secret`. */
    uint64_t insecure;

    /* Reserved for later releases. Must be 0. */
    uint64_t reserved[21 - sizeof(void *) / 2];
};

/* Return sizeof(struct etcdraft_member_options). A binding for another language
 * can allocate this many zero bytes, and declare only the first few options.
 * This is the only struct that you have to allocate. */
size_t etcdraft_member_options_size(void);

enum etcdraft_member_log_level {
    ETCDRAFT_MEMBER_LOG_DEBUG = -1,
    ETCDRAFT_MEMBER_LOG_INFO = 0,
    ETCDRAFT_MEMBER_LOG_WARNING = 1,
    ETCDRAFT_MEMBER_LOG_ERROR = 2,
};

/* Start a new member, or restart a member from its existing directory. We copy
 * the options.
 *
 * This always returns a member, which you must pass to etcdraft_member_close.
 * If the member could not start, etcdraft_member_run returns
 * ETCDRAFT_MEMBER_FAILED. */
struct etcdraft_member *
etcdraft_member_open(const struct etcdraft_member_options *o);

/* Like etcdraft_member_open, but start a new group from the file `path`, which
 * etcdraft_member_backup has written. The directory must be empty. If the
 * restore fails, you can try again with the same file or another file. Use
 * etcdraft_member_open for later starts.
 *
 * This member will be the only member, whatever `members` says. Add the others
 * afterwards, with empty directories.
 *
 * We first check the other addresses in `members`. If a member of any group may
 * be running there, we fail without changing anything, unless you set `force`.
 * The check takes about 3 s, or longer if a name server or the network is
 * slow. */
struct etcdraft_member *
etcdraft_member_restore(const struct etcdraft_member_options *o,
                        const char *path);

/* Like etcdraft_member_restore, but start the new group from this member's
 * directory. Use this if the old group has lost its majority for good. The
 * check for running members also covers the addresses in this member's log.
 *
 * The new group gets exactly the commands that this member had received, even
 * if they were not final. We call `apply` for them before we return. The new
 * group refuses members of the old group.
 *
 * If this function fails halfway, call it again, because the member can no
 * longer return to the old group. */
struct etcdraft_member *
etcdraft_member_recover(const struct etcdraft_member_options *o);

/* Run the member for `ms` milliseconds, or without a time limit if `ms` is -1.
 * If `ms` is 0, only do the work that needs no waiting.
 *
 * Returns 0, or ETCDRAFT_MEMBER_REMOVED or ETCDRAFT_MEMBER_FAILED if the member
 * has stopped. After that, each call just reports the results of any new
 * requests and returns at once. If you call this from a callback, it does
 * nothing and returns ETCDRAFT_MEMBER_REFUSED.
 *
 * To save time, the calling thread writes small commands to the disk itself, if
 * the disk is fast and `ms` is not 0. If the disk then hangs, this call hangs
 * too, and the other members carry on without this member. */
int etcdraft_member_run(struct etcdraft_member *m, int ms);

/* Make etcdraft_member_run return now. If it is not running, its next call
 * returns at once. You may call this from any thread, and from a signal
 * handler. */
void etcdraft_member_wake(struct etcdraft_member *m);

/* Return a one-line message that says why the member has stopped, or why it
 * cannot process requests right now. Returns "" if all is well. The string is
 * valid until your next call with `m`. */
const char *etcdraft_member_why(struct etcdraft_member *m);

/* Stop the member with ETCDRAFT_MEMBER_FAILED and the reason `why`. Use this if
 * your disk is full, for example, or if a command needs a newer version of your
 * program.
 *
 * If you call this from `apply`, the command does not count as applied, and you
 * get it again after a restart. You may pass NULL for `m` from `apply`,
 * `batch`, `load`, `adopt` and `checksum`. */
void etcdraft_member_fail(struct etcdraft_member *m, const char *why);

/* Close the member and free it. We first hand leadership to another member and
 * complete the pending requests, which takes up to 3 s. Does nothing if `m` is
 * NULL.
 *
 * Other threads must have stopped using `m`. They may still be in
 * etcdraft_member_await, or call it later.
 *
 * Do not call this from a callback, unless you have set the option `loop`. With
 * that option, the loop closes the member later, and then calls `closed`. */
void etcdraft_member_close(struct etcdraft_member *m);

/* --- requests ---
 *
 * A request starts in the next iteration of the member's event loop, even if
 * you make it from a `done` callback.
 *
 * A member accepts up to 65,536 pending writes with 256 MiB in total, and up to
 * 65,536 pending reads. Further requests fail with ETCDRAFT_MEMBER_NOT_DONE. If
 * a write exceeds the memory limit, we do not copy it. etcdraft_member_repeat
 * then returns false, and you have to send the write again yourself. */

struct etcdraft_member_result {
    int error;        /* 0, or enum etcdraft_member_error */
    const char *why;  /* a one-line error message */
    const void *data; /* the answer from `apply`, aligned for any type */
    size_t len;
};

/* Called exactly once with the result of each request, but never from inside
 * the function that made the request. `r` is only valid during the call. Do not
 * make any more requests after you get ETCDRAFT_MEMBER_ENDED. */
typedef void etcdraft_member_done(void *ctx,
                                  const struct etcdraft_member_result *r);

/* Call this from a `done` callback to retry the request that failed with the
 * result `r`. If it returns true, your callback will be called again.
 *
 * We retry after ETCDRAFT_MEMBER_NOT_DONE. We also retry after
 * ETCDRAFT_MEMBER_UNKNOWN, but for a write only if you have set the option
 * `once`. If a retry would be useless or could apply a command twice, we do
 * nothing and return false.
 *
 * `once` only detects retries that are made through this function. If your
 * process dies, or your client turns to another member, the second write counts
 * as a new write. */
bool etcdraft_member_repeat(const struct etcdraft_member_result *r);

/* Apply a command of up to 64 MiB on all members. You can call this on any
 * member. We copy `data`, and `done` may be NULL. If two commands must be
 * applied in order, wait for the first result before you send the second
 * command. */
void etcdraft_member_write(struct etcdraft_member *m, const void *data,
                           size_t len, etcdraft_member_done *done, void *ctx);

/* Prepare a linearizable read. We call `done` once this member has applied
 * every command that was final, on any member, when you made this call. If the
 * result has no error, read your state in `done`. */
void etcdraft_member_read(struct etcdraft_member *m, etcdraft_member_done *done,
                          void *ctx);

/* Write your state to the file `path`. The backup includes every command that
 * was final before this call. The file only appears once it is complete and
 * synced to disk. Like a read, this needs a majority of the members. */
void etcdraft_member_backup(struct etcdraft_member *m, const char *path,
                            etcdraft_member_done *done, void *ctx);

/* Like etcdraft_member_backup, but without asking the other members, so it also
 * works after the group has lost its majority. The file only includes the
 * commands that this member has applied, and may miss some that were final.
 *
 * To also keep the commands between ETCDRAFT_MEMBER_APPLIED and
 * ETCDRAFT_MEMBER_LAST_INDEX, use etcdraft_member_recover instead. */
void etcdraft_member_backup_local(struct etcdraft_member *m, const char *path,
                                  etcdraft_member_done *done, void *ctx);

/* Add a member to the group. It gets a vote once it has caught up. We refuse it
 * if it is already running in another group.
 *
 * You can also use this to change a member's address, as long as the member is
 * not running at its old address. */
void etcdraft_member_add(struct etcdraft_member *m, uint64_t id,
                         const char *address, etcdraft_member_done *done,
                         void *ctx);

/* Add a non-voting member. It receives all commands and accepts requests like
 * any other member. If `id` is already a voting member, it loses its vote. */
void etcdraft_member_add_copy(struct etcdraft_member *m, uint64_t id,
                              const char *address, etcdraft_member_done *done,
                              void *ctx);

/* Give a non-voting member a vote, as soon as it has caught up. */
void etcdraft_member_promote(struct etcdraft_member *m, uint64_t id,
                             etcdraft_member_done *done, void *ctx);

/* Remove a member from the group. Keep that member running until it stops with
 * ETCDRAFT_MEMBER_REMOVED, because the others may need its vote until then. The
 * request fails with ETCDRAFT_MEMBER_NOT_DONE unless a majority of the
 * remaining members are running. */
void etcdraft_member_remove(struct etcdraft_member *m, uint64_t id,
                            etcdraft_member_done *done, void *ctx);

/* --- waiting for a result --- */

/* To wait for a result instead of getting a callback, pass this as `done`, and
 * pass the address of a pointer as `ctx`. We store a future in that pointer.
 * You must pass the future to etcdraft_member_await exactly once:
 *
 *   struct etcdraft_member_future *f;
 *
 *   etcdraft_member_write(m, command, len, ETCDRAFT_MEMBER_FUTURE, &f);
 *   struct etcdraft_member_result *r = etcdraft_member_await(f, 30000);
 *   ...
 *   free(r);
 *
 * This value is only a marker, so never call it. */
#define ETCDRAFT_MEMBER_FUTURE ((etcdraft_member_done *)1)

/* Wait up to `ms` milliseconds for the result of a request, or for ever if `ms`
 * is -1. This frees `f`, and never returns NULL. Release the result with
 * free(), which also releases its `why` and `data`.
 *
 * The member keeps applying commands meanwhile. So if you read your state after
 * waiting for etcdraft_member_read, protect it with a lock.
 *
 * Retries. While you wait, we retry the request whenever etcdraft_member_repeat
 * would. If too little time is left for another attempt, we may return
 * ETCDRAFT_MEMBER_NOT_DONE early.
 *
 * Timeout. When the time is up, we make no more attempts. You get
 * ETCDRAFT_MEMBER_UNKNOWN if the request may still take effect, and
 * ETCDRAFT_MEMBER_NOT_DONE otherwise. If you write the command again, it counts
 * as a new write, even with the option `once`.
 *
 * Threads. Another thread must be running the member. If you call this from a
 * callback such as `apply` or `done`, we refuse at once. If you call it from
 * the thread that opened or last ran the member, another thread must start to
 * run the member within `request_ms`, or within `ms` if that is less. Otherwise
 * we refuse too.
 *
 * A refusal works like a timeout, but gives ETCDRAFT_MEMBER_REFUSED instead of
 * ETCDRAFT_MEMBER_NOT_DONE. We never refuse if the result has already arrived.
 * In a child of fork(), you get an error at once.
 *
 * Shutdown. If the member stops or is closed, all of its futures get a result.
 * This is ETCDRAFT_MEMBER_UNKNOWN if the request may still take effect, and
 * ETCDRAFT_MEMBER_ENDED otherwise. A future stays valid after
 * etcdraft_member_close. */
struct etcdraft_member_result *
etcdraft_member_await(struct etcdraft_member_future *f, int ms);

/* --- the members of the group --- */

struct etcdraft_member_info {
    uint64_t id;
    const char *address; /* "" if it is not known yet */
    bool leads;
    bool votes;
    bool is_ready;    /* connected, and not far behind the group */
    bool may_stop;    /* the group can carry on without this member */
    uint32_t version; /* its `version` when last connected, or 0 */
};

/* Return information about the member at `position` in the group's list,
 * counting from 0. Returns NULL past the end of the list. The result is valid
 * until your next call with `m`. */
const struct etcdraft_member_info *
etcdraft_member_list(struct etcdraft_member *m, size_t position);

/* Start handing leadership to the member `id`. Returns false if this member is
 * not the leader, or if `id` is not a voting member. The `leader` callback
 * tells you when the handover has succeeded. */
bool etcdraft_member_hand_over(struct etcdraft_member *m, uint64_t id);

enum etcdraft_member_number {
    ETCDRAFT_MEMBER_LEADER = 1, /* the leader's id, or 0 */
    ETCDRAFT_MEMBER_TERM = 2,   /* grows with each election */
    /* These three are log indexes. FINAL is the last committed entry, APPLIED
     * is the last entry that this member has applied, and SAVED is the last
     * entry in its saved state. */
    ETCDRAFT_MEMBER_FINAL = 3,
    ETCDRAFT_MEMBER_APPLIED = 4,
    ETCDRAFT_MEMBER_SAVED = 5,
    ETCDRAFT_MEMBER_PENDING = 6, /* requests waiting for the group */
    /* How many writes and saves have failed since this member started. */
    ETCDRAFT_MEMBER_FAILED_WRITES = 7,
    ETCDRAFT_MEMBER_FAILED_SAVES = 8,
    /* The lowest `version` option among all members. It is 0 until this member
     * has been connected to each of them since it started. Check it before you
     * send a new kind of command, to be sure that all members can apply it. */
    ETCDRAFT_MEMBER_LOWEST_VERSION = 9,
    /* The term and index of the last log entry, whether final or not. To choose
     * a survivor for etcdraft_member_recover, pick the highest term, and break
     * ties by the highest index. */
    ETCDRAFT_MEMBER_LAST_TERM = 10,
    ETCDRAFT_MEMBER_LAST_INDEX = 11,
};

/* Return the value that `which`, an enum etcdraft_member_number, selects.
 * Returns 0 if the value is unknown. */
uint64_t etcdraft_member_get_number(struct etcdraft_member *m, int which);

/* --- other event loops --- */

/* Use these to run the member in an event loop other than libuv. Wait until the
 * file descriptor is readable, but no longer than etcdraft_member_wait_ms says
 * (-1 means no limit). Then call etcdraft_member_run(m, 0). Get the timeout
 * again after each call with `m`. */
int etcdraft_member_fd(const struct etcdraft_member *m);
int etcdraft_member_wait_ms(struct etcdraft_member *m);

/* --- TLS, in libetcdraft-member-tls --- */

/* Assign this function to etcdraft_member_options.tls. Do not call it
 * yourself. */
const struct etcdraft_member_tls_ops *etcdraft_member_tls(void);

#ifdef __cplusplus
}
#endif

#endif /* ETCDRAFT_MEMBER_H */
