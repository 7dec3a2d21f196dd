/* Defines struct etcdraft_member (member.h), and the internal functions that
 * these files share:
 *
 *   member.c            runs and closes a member
 *   open.c              opens its directory, its port and its node
 *   options.c           checks the options
 *   requests.c          takes requests from any thread, and reports their
 *                       results
 *   future.c            lets a thread wait for a result
 *   membership.c        changes and lists the members
 *   backup_restore.c    writes backups, and restores or recovers a group
 *   old_member_check.c  checks that the old group is down before we start a new
 *                       group
 *   program.h           wraps the program as a state machine, without any I/O
 *   advice.c            adds advice to error messages
 *   tls.c               adds TLS, in a separate library because it needs
 *                       OpenSSL */

#ifndef SRC_LIB_MEMBER_STATE_H
#define SRC_LIB_MEMBER_STATE_H

#include <limits.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/list.h"
#include "src/base/log.h"
#include "src/host/host.h"
#include "src/lib/member/backup_restore.h"
#include "src/net/addr.h"

/* call.begin returns this if it has called member_poll, and has nothing to
 * submit to the node. */
#define CALL_IS_POLLED 1

/* Tracks one request from the program, across all attempts to carry it out. */
struct call {
    struct member_write w; /* if this is not a write, we only use w.req */
    struct etcdraft_member *m;
    struct list link;
    /* Called to prepare w.req for each attempt. Returns 0 to submit w.req, an
     * error to fail the attempt, or CALL_IS_POLLED if it has called
     * member_poll. */
    int (*begin)(struct call *c);
    /* Optional. Called after w.req has succeeded, to do any remaining work.
     * That work must end with member_finish. */
    void (*proceed)(struct call *c);
    void (*poll)(struct call *c); /* see member_poll */
    etcdraft_member_done *done;
    void *ctx;
    struct etcdraft_member_future *future; /* NULL unless a thread waits */
    int rc;
    const char *why; /* error message, or NULL for err_str(rc) */
    struct etcdraft_member_result result;
    bool is_repeated;
    size_t reserved; /* bytes counted in etcdraft_member.write_bytes */

    uint64_t id; /* the member to add, change or remove */
    enum learner_wish role;
    uint64_t until_ms; /* deadline set by member_poll */

    size_t len;
    uint8_t data[]; /* the command, or a NUL-terminated string */
};

struct backup_job {
    struct raftnode_worker worker;
    struct call *call;         /* NULL after a fatal error */
    struct rescue_state state; /* only has an image while we write a backup */
    char *path;
    int rc;
    struct errmsg why;
};

/* Says whether we start a member normally, from a backup, or by recovery. */
struct origin {
    const char *backup; /* the file to restore, or NULL */
    bool is_recovered;  /* set by etcdraft_member_recover */
};

struct etcdraft_member {
    struct host host;
    /* A copy of the program's options. The strings are not copied, so they are
     * only valid during etcdraft_member_open. */
    struct etcdraft_member_options o;
    struct logger lg;
    bool is_disk_full; /* we have logged that it is */

    /* These fields are derived from the options. The URLs start with http:// or
     * https://. */
    char *url; /* URL of this member */
    struct raftnode_peer *members;
    size_t n_members;
    bool is_list_old; /* o.address overrides our entry in o.members */
    struct addr listen;
    char *wal_dir;
    char *snap_dir;

    const struct etcdraft_member_tls_ops *tls; /* NULL without TLS */
    void *tls_ctx;
    uint64_t refresh_at_ms; /* when to call tls->refresh next */

    uv_loop_t own_loop; /* unused if the program has set `loop` */
    uv_async_t wake;
    /* Times out etcdraft_member_run. While we close, it limits how long we wait
     * to hand over leadership. */
    uv_timer_t timer;
    bool is_running;  /* we are running our loop or reporting results */
    bool must_return; /* etcdraft_member_run should return */
    bool is_leaving;  /* etcdraft_member_close was called */
    bool is_closed;   /* the host and all handles are closed */
    unsigned n_forks; /* fork count at opening; see member_is_inherited */

    /* Each call is in one of these lists. It starts in `inbox`, and moves on
     * from there. */
    struct list inbox;    /* new requests from any thread */
    struct list calls;    /* passed to the node, or to a worker */
    struct list polled;   /* waiting for a condition (member_poll) */
    struct list finished; /* waiting for us to report the result */
    uv_mutex_t lock;      /* protects the inbox and has_ended */
    uv_async_t mail;      /* signals that the inbox has new calls */
    bool is_shut;         /* `mail` is not open */
    bool has_ended;       /* tells other threads that `error` is set */
    bool has_work;        /* run the next turn without waiting */

    size_t write_bytes; /* memory used by pending writes; atomic */
    /* Identifies the thread that runs the member (future_thread_number). This
     * is the thread that last read the inbox, or else the one that opened the
     * member. Access it atomically. */
    uintptr_t runner;

    struct backup_job backup;
    uint64_t leader; /* the leader that we last told the program about */
    /* Encodes the checksum index and the `is_behind` flag that we last
     * announced to the other members, so that we notice when they change. */
    uint64_t announced;
    uint64_t successor; /* member to hand leadership to, or 0 */

    int error; /* 0 until the member has ended */
    struct errmsg why;
    bool is_reported; /* `ended` was called */
    /* A fatal error has happened in the event loop, outside the node. We must
     * never run the loop again. */
    bool is_loop_lost;
    struct etcdraft_member *next_broken; /* see release in member.c */
    struct etcdraft_member_info info;
};

/* The functions that libetcdraft-member-tls provides. Each `ctx` serves one
 * member's port. */
struct etcdraft_member_tls_ops {
    /* Load the secret, or the certificate, key and CA files. On failure,
     * returns NULL and sets `em`. */
    void *(*open)(const struct etcdraft_member *m, struct errmsg *em);
    const struct http_filter *(*filter)(void *ctx);
    /* Reload the files if they have changed, and close any connection whose
     * certificate is no longer valid. Called every REFRESH_MS. */
    void (*refresh)(void *ctx, struct http_net *net);
    void (*close)(void *ctx);
};

/* --- functions in member.c --- */

/* Return how many fork() calls led to this process. If the result changes, we
 * are in a new child process. */
unsigned member_count_forks(void);

/* Return true if `m` was opened in a parent process, before a fork(). */
bool member_is_inherited(const struct etcdraft_member *m);

/* Return whether the member has a node that can be used. */
bool member_has_node(const struct etcdraft_member *m);

/* --- functions in options.c and advice.c --- */

/* Check the options in m->o, and fill in the fields that are derived from
 * them. */
MUST_CHECK int member_read_options(struct etcdraft_member *m,
                                   struct errmsg *em);
void member_free_options(struct etcdraft_member *m);

/* Turn "host:port" into a URL, which the caller must free. If the address is
 * not valid for a member, return NULL and point *why at a static message. */
char *member_url(const struct etcdraft_member *m, struct bytes address,
                 const char **why);

/* Return `path` as an absolute path, which the caller must free. Returns NULL
 * if `path` is NULL. This is inline because the TLS library needs it too. */
static inline char *member_absolute(const char *path)
{
    char here[PATH_MAX];

    return path == nullptr || path[0] == '/' ||
                   getcwd(here, sizeof(here)) == nullptr
               ? xstrdup(path)
               : xasprintf("%s/%s", here, path);
}

/* Return an advisor that adds this library's advice to error messages. */
struct advisor member_advisor(void);

/* --- functions in open.c --- */

MUST_CHECK int member_open_parts(struct etcdraft_member *m, struct origin from,
                                 struct errmsg *em);

/* --- functions in old_member_check.c --- */

/* Check that no other member is running at any address in `logged` or in the
 * options. Returns ERR_INVALID if one may be running. This can block for
 * several seconds, or longer if DNS is slow. We use it as
 * rescue.check_others. */
MUST_CHECK int member_check_others_are_down(void *member,
                                            const struct roster *logged,
                                            struct errmsg *em);

/* --- functions in requests.c --- */

/* Create a call that holds a copy of `data`. Pass it to member_post to start
 * it. */
struct call *member_new_call(struct etcdraft_member *m,
                             int (*begin)(struct call *c), struct bytes data,
                             etcdraft_member_done *done, void *ctx);

/* Put a call into the member's inbox. Safe to call from any thread. */
void member_post(struct call *c);

/* Start all calls in the inbox. If the node is not running, they fail at
 * once. */
void member_feed(struct etcdraft_member *m);

/* A call.begin function for reads. The request succeeds once our state is up to
 * date. */
int member_begin_read(struct call *c);
request_cb member_on_request_done;

/* Call poll(c) in each turn of the event loop, until it finishes the call or
 * moves it to another list. We set c->until_ms to `ms` from now, for poll to
 * use as a deadline. */
void member_poll(struct call *c, void (*poll)(struct call *c), uint64_t ms);

/* End the call's current attempt with the result `rc`. */
void member_finish(struct call *c, int rc);

/* Report the results of finished calls. */
void member_report_finished(struct etcdraft_member *m);

/* Finish all calls in progress with an unknown outcome, because the node will
 * never complete them. */
void member_end_calls(struct etcdraft_member *m);

/* Give a result to every thread that is waiting on a stopped member. Some calls
 * only finish when the member is closed, but the program may want to join the
 * waiting threads before that. */
void member_end_waits(struct etcdraft_member *m);

/* Report the results of all remaining calls. Call this before freeing the
 * member. */
void member_report_rest(struct etcdraft_member *m);

/* --- functions in membership.c --- */

/* Called in each turn of the event loop. We poll the waiting calls, announce
 * changes in our status to the other members, and tell the program if the
 * leader has changed. */
void member_watch_group(struct etcdraft_member *m);

#endif /* SRC_LIB_MEMBER_STATE_H */
