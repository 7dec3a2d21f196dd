/* libetcdraft-member: replicate the state of a program on several machines.
 *
 * The program writes three functions: one changes the state, one saves it, and
 * one loads it. The library has the rest: the raft algorithm, the disk, the
 * network and the clock. This is the whole program:
 *
 *   struct etcdraft_member *m = etcdraft_member_open(&options);
 *
 *   while (etcdraft_member_run(m, 1000) == 0) {
 *       etcdraft_member_write(m, command, len, done, NULL);
 *   }
 *   fprintf(stderr, "%s\n", etcdraft_member_why(m));
 *   etcdraft_member_close(m);
 *
 * A command is final when a majority of the members has it on disk. All members
 * then apply it, in the same order. The group continues while a majority of its
 * members is running.
 *
 * Threads. Any thread may make requests, and call etcdraft_member_wake. A
 * thread that does not run the member can wait for the result of a request with
 * etcdraft_member_await. All other functions belong to the thread that runs the
 * member, one at a time. The functions of the program are called on that
 * thread, unless their comment names another one. A process may have several
 * members, on one thread or on several.
 *
 * Processes. A member stays in the process that has opened it. In a child of
 * fork(), etcdraft_member_run fails, and requests and etcdraft_member_close do
 * nothing. Relative paths keep their meaning after chdir(). Opening a member
 * lets the process ignore SIGPIPE and SIGXFSZ, unless they have handlers, and
 * connects a closed stdin, stdout or stderr to /dev/null.
 *
 * Errors. An error of a member does not end the process: etcdraft_member_run
 * then returns an error, and etcdraft_member_why the reason. Exceptions are a
 * lack of memory, and internal errors in the code for TLS or, if `loop` is set,
 * for the network. After an internal error, the memory of the member is never
 * freed. An exception that leaves a function of the program through
 * etcdraft_member_run counts as such an error. One that leaves
 * etcdraft_member_open closes the member.
 *
 * Compatibility. Programs that were compiled with this header also run with
 * later releases of the library. */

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
struct uv_loop_s;               /* uv_loop_t of libuv */

/* --- errors --- */

enum etcdraft_member_error {
    /* The request had no effect, for example because no leader is known.
     * Repeat the request, for example with etcdraft_member_repeat. */
    ETCDRAFT_MEMBER_NOT_DONE = -20001,
    /* The request may have an effect, now or later. With the option `once`,
     * etcdraft_member_repeat finds out. */
    ETCDRAFT_MEMBER_UNKNOWN = -20002,
    /* The request had no effect and is not possible, for example because the
     * command is too large. */
    ETCDRAFT_MEMBER_REFUSED = -20003,
    /* The request had no effect, because this member has ended or is being
     * closed. */
    ETCDRAFT_MEMBER_ENDED = -20004,
    /* This member has ended, because it was removed from its group. */
    ETCDRAFT_MEMBER_REMOVED = -20005,
    /* This member could not start, or has ended because its disk or its state
     * cannot be trusted. */
    ETCDRAFT_MEMBER_FAILED = -20006,
    /* A repeated command was applied once, but its answer is lost, because this
     * member has loaded a later state instead of applying the command. */
    ETCDRAFT_MEMBER_NO_ANSWER = -20007,
};

/* --- the state of the program --- */

struct etcdraft_member_command {
    /* The bytes that were passed to etcdraft_member_write. They are aligned for
     * numbers of up to 8 bytes. */
    const void *data;
    size_t len;
    /* Position of the command. Each command has a higher one than those before
     * it, and the same on all members. */
    uint64_t index;
    /* Takes the answer to the member that has sent the command
     * (etcdraft_member_put). */
    struct etcdraft_member_stream *answer;
};

/* Append bytes to an answer or to a saved state. Returns 0, or an error that
 * `save` should return at once. */
int etcdraft_member_put(struct etcdraft_member_stream *to, const void *data,
                        size_t len);

/* Read the next `len` bytes of a saved state. Returns 0, or an error that
 * `load` should return at once, for example if fewer bytes are left. */
int etcdraft_member_get(struct etcdraft_member_stream *from, void *data,
                        size_t len);

/* Return how many bytes of a saved state were not read yet. */
uint64_t etcdraft_member_left(const struct etcdraft_member_stream *from);

/* --- opening and running a member --- */

/* Options of a member. Set those that are needed, and all others to 0. */
struct etcdraft_member_options {
    /* Number of this member, from 1. No other member may have or have had the
     * same number. */
    uint64_t id;

    /* Directory for the log and the saved states. It is created if it does not
     * exist. Each member needs its own. */
    const char *dir;

    /* The first members of the group, as "1=10.0.0.1:7000,2=10.0.0.2:7000".
     * Start all of them with the same list. The group begins when all of them
     * are running, or when a majority has waited for 30 times `election_ms`.
     * After the group has begun, a start needs no list if `address` is set.
     *
     * The group begins with the state that these members have at their start.
     * They compare what `save` writes, or else their `checksum`, and fail if it
     * differs. If only one of them has data, list only that one, and add the
     * others: a new member always loads the state of the group.
     *
     * NULL or "" for a new member, which etcdraft_member_add adds to the
     * running group. A member that has lost its directory has forgotten its
     * votes: remove it, and add a new one with another id. */
    const char *members;

    /* Address at which the other members reach this one, as "10.0.0.4:7000".
     * NULL if `members` has it. A member that starts with another address has
     * moved, and informs the others, so no list has to change. If several move
     * at once, or one takes an address from the list, list the present
     * addresses of all members. */
    const char *address;

    /* First argument of the functions below. */
    void *ctx;

    /* Change the state as the command says, and answer. The result may depend
     * only on the state and the command, not on a clock or a random number,
     * because each member calls this function itself. For the same reason, it
     * cannot write. Return within a fraction of `election_ms`, because
     * the member does nothing else meanwhile. If the command cannot be applied
     * here, call etcdraft_member_fail. */
    void (*apply)(void *ctx, const struct etcdraft_member_command *c);

    /* Write the whole state to `to`. Returns 0, or another number if that is
     * not possible. The library then tries again later, and after the third
     * failure in a row, etcdraft_member_why reports it. */
    int (*save)(void *ctx, struct etcdraft_member_stream *to);

    /* Replace the whole state by one that `save` has written, and read it
     * completely. Returns 0, or another number if that is not possible. */
    int (*load)(void *ctx, struct etcdraft_member_stream *from);

    /* --- all options from here on may be 0 --- */

    /* For a large state, which takes long to save: freeze() returns a copy
     * that later commands do not change. It must take little time, for example
     * because the copy shares memory with the state. Returns NULL if that is
     * not possible; the library then tries again later. save() then gets the
     * copy instead of `ctx`, runs on another thread, and may be called twice
     * for the same copy. Finally, thaw() frees the copy. A copy must stay valid
     * while `load` or `adopt` replaces the state, and a backup takes a second
     * one. */
    void *(*freeze)(void *ctx);
    void (*thaw)(void *ctx, void *frozen);

    /* For a large state, which takes long to load. They replace `load`.
     * prepare() reads a new state on another thread, while the present one is
     * still in use. At the start, etcdraft_member_open calls it. Returns NULL
     * if that is not possible. Then either adopt() puts the new state in the
     * place of the present one, or discard() frees the new state. */
    void *(*prepare)(void *ctx, struct etcdraft_member_stream *from);
    void (*adopt)(void *ctx, void *prepared);
    void (*discard)(void *ctx, void *prepared);

    /* For a state that is on disk itself: index of the last command whose
     * effect is in the state. The program must store it together with the
     * effect. The library then neither loads the state at the start nor repeats
     * these commands. The program need not sync its state, because the library
     * repeats whatever a crash has taken back. Lock the state before you read
     * the index, so that an earlier process cannot change it afterwards. */
    uint64_t applied;

    /* Receives the log lines of `log_level` and above. May be called on other
     * threads. */
    void (*log)(void *ctx, int level, const char *line);
    int log_level; /* enum etcdraft_member_log_level */

    /* The member belongs to this event loop, which the program runs.
     * etcdraft_member_run is not needed then. An internal error in the code for
     * the network ends the process in this case. */
    struct uv_loop_s *loop;
    /* Called once if the member ends by itself. `error` is what
     * etcdraft_member_run returns. */
    void (*ended)(void *ctx, int error);
    /* Called when etcdraft_member_close has closed a member of `loop`. */
    void (*closed)(void *ctx);

    /* Address to listen on, if it differs from `address`, as "0.0.0.0:7000". */
    const char *listen;
    /* Number of the group. Members of different groups refuse each other. */
    uint64_t group;
    /* Elect another leader after the present one has not responded for this
     * time. 0 selects 1000 ms. */
    uint32_t election_ms;
    /* Time limit of a request. 0 selects 5000 ms. */
    uint32_t request_ms;
    /* Number of commands after which the state is saved. 0 selects 10,000. */
    uint64_t save_every;

    /* Encrypt the connections, and require certificates of the other members:
     * set `tls` to etcdraft_member_tls, which is in the library
     * libetcdraft-member-tls. The others are names of PEM files: certificate
     * and key of this member, and the CA of all members. */
    const struct etcdraft_member_tls_ops *(*tls)(void);
    const char *tls_cert;
    const char *tls_key;
    const char *tls_ca;

    /* Version of the program, for ETCDRAFT_MEMBER_LOWEST_VERSION. */
    uint32_t version;
    /* If this is 1, a write that etcdraft_member_repeat sends again is applied
     * only once. Such writes end with ETCDRAFT_MEMBER_NOT_DONE while another
     * member runs release 0.5 of this library. */
    uint32_t once;

    /* Return a checksum of the state. All members call this after the same
     * command, about every 10 times `election_ms`. A member whose result
     * differs from that of a majority fails. It must take little time, so let
     * `apply` keep the checksum of a large state up to date. */
    uint64_t (*checksum)(void *ctx);
    /* Called after one or more calls of `apply`, before their results are
     * reported, and before the state is saved or replaced. A database can
     * commit here, once for many commands. */
    void (*batch)(void *ctx);
    /* Called when another member leads, or with 0 when no leader is known. A
     * member may learn late that it no longer leads, so this is no lock. */
    void (*leader)(void *ctx, uint64_t id);

    void *reserved_pointer; /* an option of a later release */

    /* If this is 1, etcdraft_member_restore and etcdraft_member_recover begin a
     * new group even if old members are running. Set it for one start only. */
    uint64_t force;

    /* Options of later releases. */
    uint64_t reserved[22 - sizeof(void *) / 2];
};

/* Return the size of the options, for bindings of other languages: allocate so
 * many zeros, and declare only the first options. No other struct is allocated
 * by the program. */
size_t etcdraft_member_options_size(void);

enum etcdraft_member_log_level {
    ETCDRAFT_MEMBER_LOG_DEBUG = -1,
    ETCDRAFT_MEMBER_LOG_INFO = 0,
    ETCDRAFT_MEMBER_LOG_WARNING = 1,
    ETCDRAFT_MEMBER_LOG_ERROR = 2,
};

/* Start a member, or continue one whose directory exists. The options are
 * copied. Always returns a member for etcdraft_member_close. If it could not
 * start, etcdraft_member_run returns ETCDRAFT_MEMBER_FAILED. */
struct etcdraft_member *
etcdraft_member_open(const struct etcdraft_member_options *o);

/* Like etcdraft_member_open, but begin a new group, with the state in a file of
 * etcdraft_member_backup. The directory must be empty. This member is the only
 * one, whatever `members` says, so add the others with empty directories. Later
 * starts use etcdraft_member_open. If the restore fails, repeat it, with the
 * same file or another one.
 *
 * Without the option `force`, this fails and changes nothing if a member of any
 * group may be running at another address in `members`. The check takes about
 * 3 s, or longer if a name server or a link is slow. */
struct etcdraft_member *
etcdraft_member_restore(const struct etcdraft_member_options *o,
                        const char *path);

/* Like etcdraft_member_restore, but with the directory of a member whose group
 * has lost its majority for good. The new group has all commands that this
 * member had received, even those that were not final, and lacks all others. It
 * refuses the members of the old group. This function calls `apply`. If it
 * fails halfway, repeat it: the member cannot return to the old group.
 *
 * The check for running members includes all those that the log names. */
struct etcdraft_member *
etcdraft_member_recover(const struct etcdraft_member_options *o);

/* Let the member work for `ms` milliseconds, or without limit if `ms` is -1. If
 * `ms` is 0, do only what is possible without waiting. Returns 0, or
 * ETCDRAFT_MEMBER_REMOVED or ETCDRAFT_MEMBER_FAILED if the member has ended.
 * Each later call reports the results of further requests, and returns at once.
 * In a function that the member calls, only returns ETCDRAFT_MEMBER_REFUSED.
 *
 * Unless `ms` is 0, this thread writes small commands to a quick disk itself,
 * which saves time. If that disk hangs, so does the call, and the other members
 * continue without this one. */
int etcdraft_member_run(struct etcdraft_member *m, int ms);

/* Let etcdraft_member_run return now, or at its next call. May be called on any
 * thread and by signal handlers. */
void etcdraft_member_wake(struct etcdraft_member *m);

/* Return in one line why the member has ended or cannot process requests now.
 * Returns "" if it can. Valid until the next call with `m`. */
const char *etcdraft_member_why(struct etcdraft_member *m);

/* End the member with ETCDRAFT_MEMBER_FAILED and this reason, for example a
 * full disk or a command of a newer version of the program. In `apply`, the
 * command does not count as applied, and the next start passes it again. In
 * `apply`, `batch`, `load`, `adopt` and `checksum`, `m` may be NULL. */
void etcdraft_member_fail(struct etcdraft_member *m, const char *why);

/* Let another member lead, complete the requests, and free the member. This
 * takes up to 3 s. Other threads must have ceased to use it, but they may still
 * be in etcdraft_member_await, or call that later. Do not call this function in
 * a function that the member calls. A member of `loop` can be closed
 * everywhere. The loop closes it later, and then calls `closed`. Does nothing
 * if `m` is NULL. */
void etcdraft_member_close(struct etcdraft_member *m);

/* --- requests ---
 *
 * A request waits for the next round of the member's loop, even if `done` has
 * made it. A member takes up to 65,536 writes with 256 MiB in all, and 65,536
 * reads. Further ones end with ETCDRAFT_MEMBER_NOT_DONE. A write for which
 * there is no memory is not copied, so etcdraft_member_repeat returns false for
 * it, and the program has to send it again. */

struct etcdraft_member_result {
    int error;        /* 0, or enum etcdraft_member_error */
    const char *why;  /* one line about the error */
    const void *data; /* the answer of `apply`, aligned for any type */
    size_t len;
};

/* Receives the result of a request. Called exactly once for each request, but
 * never inside of the function that has made the request. `r` is valid only
 * during the call. Make no further request after ETCDRAFT_MEMBER_ENDED. */
typedef void etcdraft_member_done(void *ctx,
                                  const struct etcdraft_member_result *r);

/* In `done`, make the request of `r` again, so that `done` is called once more.
 * Returns false, and does nothing, if that is useless or could apply a command
 * twice: only ETCDRAFT_MEMBER_NOT_DONE and ETCDRAFT_MEMBER_UNKNOWN are
 * repeated, and the latter for a write only with the option `once`.
 *
 * The library recognizes only these repetitions. If the process ends, or a
 * client of the program turns to another member, the second write is a new one.
 */
bool etcdraft_member_repeat(const struct etcdraft_member_result *r);

/* Apply a command of up to 64 MiB on all members. Any member accepts commands.
 * `data` is copied. `done` may be NULL. If the order of two commands matters,
 * send the second one after the result of the first one. */
void etcdraft_member_write(struct etcdraft_member *m, const void *data,
                           size_t len, etcdraft_member_done *done, void *ctx);

/* Wait until the state of this member has the effects of all commands that were
 * final before this call, on any member. If the result has no error, read the
 * state in `done`. */
void etcdraft_member_read(struct etcdraft_member *m, etcdraft_member_done *done,
                          void *ctx);

/* Write the state to the file `path`, with all commands that were final before
 * this call. The file appears complete and durable, or not at all. Like a
 * read, this needs a majority. */
void etcdraft_member_backup(struct etcdraft_member *m, const char *path,
                            etcdraft_member_done *done, void *ctx);

/* Like etcdraft_member_backup, but without the other members, so it also works
 * at a survivor without a majority. The file has the commands that this member
 * has applied, and may lack confirmed ones. etcdraft_member_recover also keeps
 * those between ETCDRAFT_MEMBER_APPLIED and ETCDRAFT_MEMBER_LAST_INDEX. */
void etcdraft_member_backup_local(struct etcdraft_member *m, const char *path,
                                  etcdraft_member_done *done, void *ctx);

/* Add a member to the group, or change the address of a member that is not
 * running at its present one. A new member gets a vote when it has caught up.
 * It is refused if it already runs in another group. */
void etcdraft_member_add(struct etcdraft_member *m, uint64_t id,
                         const char *address, etcdraft_member_done *done,
                         void *ctx);

/* Add a member that gets all commands and accepts requests, but has no vote, or
 * take the vote of a member away. */
void etcdraft_member_add_copy(struct etcdraft_member *m, uint64_t id,
                              const char *address, etcdraft_member_done *done,
                              void *ctx);

/* Give such a member a vote, as soon as it has caught up. */
void etcdraft_member_promote(struct etcdraft_member *m, uint64_t id,
                             etcdraft_member_done *done, void *ctx);

/* Remove a member from the group. Let it run until it ends with
 * ETCDRAFT_MEMBER_REMOVED, because the others may need its vote until then. The
 * result is ETCDRAFT_MEMBER_NOT_DONE if fewer than a majority of the remaining
 * members are running. */
void etcdraft_member_remove(struct etcdraft_member *m, uint64_t id,
                            etcdraft_member_done *done, void *ctx);

/* --- waiting for a result --- */

/* Pass this as `done` to any request, and the address of a pointer as `ctx`.
 * The request stores a future there, which you must pass to
 * etcdraft_member_await exactly once:
 *
 *   struct etcdraft_member_future *f;
 *
 *   etcdraft_member_write(m, command, len, ETCDRAFT_MEMBER_FUTURE, &f);
 *   struct etcdraft_member_result *r = etcdraft_member_await(f, 30000);
 *   ...
 *   free(r);
 *
 * The value is no function that could be called. */
#define ETCDRAFT_MEMBER_FUTURE ((etcdraft_member_done *)1)

/* Wait for the result of a request for up to `ms` milliseconds, or without
 * limit if `ms` is -1, and free `f`. Never returns NULL. The result is one
 * block of memory, with its `why` and `data`, which the caller releases with
 * free(). The member continues meanwhile, so lock the state if you read it
 * after etcdraft_member_read.
 *
 * Repetitions. Until the wait ends, the library repeats the request whenever
 * etcdraft_member_repeat would. It may return ETCDRAFT_MEMBER_NOT_DONE early,
 * if the time that is left is too short for another attempt.
 *
 * Time limit. When the time is over, the result is ETCDRAFT_MEMBER_UNKNOWN if
 * an attempt may have an effect, and otherwise ETCDRAFT_MEMBER_NOT_DONE. No
 * further attempt begins. If the program writes the command again, that is a
 * new write, even with the option `once`.
 *
 * Threads. Another thread must run the member. In a function that a member
 * calls, such as `apply` or `done`, the wait is refused at once. The thread
 * that has opened or last run the member is refused unless another thread runs
 * the member within `request_ms`, or within `ms` if that is less. A refusal is
 * like the end of the time, but with ETCDRAFT_MEMBER_REFUSED in the place of
 * ETCDRAFT_MEMBER_NOT_DONE. A result that has already arrived is returned on
 * any thread. In a child of fork(), the result is an error, without a wait.
 *
 * End of the member. If the member ends or is closed, each of its futures gets
 * a result: ETCDRAFT_MEMBER_ENDED, or ETCDRAFT_MEMBER_UNKNOWN if the request
 * may have an effect. A future stays valid after etcdraft_member_close. */
struct etcdraft_member_result *
etcdraft_member_await(struct etcdraft_member_future *f, int ms);

/* --- the members of the group --- */

struct etcdraft_member_info {
    uint64_t id;
    const char *address; /* "" if it is not known yet */
    bool leads;
    bool votes;
    bool is_ready;    /* connected, and not far behind the group */
    bool may_stop;    /* the others can continue without this member */
    uint32_t version; /* its option when it was last connected, or 0 */
};

/* Return the member with this position in the list of members, from 0. Returns
 * NULL if there are fewer. Valid until the next call with `m`. */
const struct etcdraft_member_info *
etcdraft_member_list(struct etcdraft_member *m, size_t position);

/* Begin to pass the lead to the voter `id`. Returns false unless this member
 * leads. The option `leader` reports the success. */
bool etcdraft_member_hand_over(struct etcdraft_member *m, uint64_t id);

enum etcdraft_member_number {
    ETCDRAFT_MEMBER_LEADER = 1, /* its id, or 0 */
    ETCDRAFT_MEMBER_TERM = 2,   /* grows with each election */
    /* Indexes of the last entry of the log that is final, that this member has
     * applied, and that its saved state includes. */
    ETCDRAFT_MEMBER_FINAL = 3,
    ETCDRAFT_MEMBER_APPLIED = 4,
    ETCDRAFT_MEMBER_SAVED = 5,
    ETCDRAFT_MEMBER_PENDING = 6, /* requests that wait for the group */
    /* Failures since the start. */
    ETCDRAFT_MEMBER_FAILED_WRITES = 7,
    ETCDRAFT_MEMBER_FAILED_SAVES = 8,
    /* The lowest `version` in the list of members. It is 0 until each of them
     * was connected since this start. Send a new kind of command only if all
     * members can apply it. */
    ETCDRAFT_MEMBER_LOWEST_VERSION = 9,
    /* Term and index of the last entry of the log, which need not be final. The
     * best survivor for etcdraft_member_recover has the highest term, and among
     * those the highest index. */
    ETCDRAFT_MEMBER_LAST_TERM = 10,
    ETCDRAFT_MEMBER_LAST_INDEX = 11,
};

/* Return one of these numbers, or 0 if it is unknown. */
uint64_t etcdraft_member_get_number(struct etcdraft_member *m, int which);

/* --- other event loops --- */

/* For an event loop that is not libuv's: when the descriptor is readable, or
 * after the returned number of milliseconds (-1: no limit), call
 * etcdraft_member_run(m, 0). Get the time limit again after each call with
 * `m`. */
int etcdraft_member_fd(const struct etcdraft_member *m);
int etcdraft_member_wait_ms(struct etcdraft_member *m);

/* --- TLS, in libetcdraft-member-tls --- */

/* Only for etcdraft_member_options.tls. */
const struct etcdraft_member_tls_ops *etcdraft_member_tls(void);

#ifdef __cplusplus
}
#endif

#endif /* ETCDRAFT_MEMBER_H */
