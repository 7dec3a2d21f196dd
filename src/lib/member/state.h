/* State of a member of a program (member.h).
 *
 *   member.c     runs and closes a member
 *   open.c       opens its directory, its port and its node
 *   options.c    checks the options
 *   requests.c   takes requests from any thread, and reports their results
 *   future.c     lets a thread wait for a result
 *   group.c      changes and lists the members
 *   rescue.c     backup, restore and recovery
 *   roll_call.c  checks that no old member runs beside a new group
 *   program.h    the program as a state machine, without I/O
 *   advice.c     instructions in error messages
 *   tls.c        TLS, in a library of its own, because it needs OpenSSL */

#ifndef SRC_LIB_MEMBER_STATE_H
#define SRC_LIB_MEMBER_STATE_H

#include <limits.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/list.h"
#include "src/base/log.h"
#include "src/host/host.h"
#include "src/lib/member/rescue.h"
#include "src/net/addr.h"

/* Result of call.begin if there is no request for the node. */
#define CALL_IS_POLLED 1

/* One request of the program, with all its attempts. */
struct call {
    struct member_write w; /* other requests than writes use only w.req */
    struct etcdraft_member *m;
    struct list link;
    /* Initialize w.req for the next attempt. Returns 0, its result, or
     * CALL_IS_POLLED after member_poll. */
    int (*begin)(struct call *c);
    /* Optional. Go on after w.req has succeeded, and call member_finish. */
    void (*proceed)(struct call *c);
    void (*poll)(struct call *c); /* see member_poll */
    etcdraft_member_done *done;
    void *ctx;
    struct etcdraft_member_future *future; /* NULL unless a thread waits */
    int rc;
    const char *why; /* replaces the text of `rc`, or NULL */
    struct etcdraft_member_result result;
    bool is_repeated;
    size_t reserved; /* its part of etcdraft_member.write_bytes */

    uint64_t id; /* of the member to change */
    enum learner_wish role;
    uint64_t until_ms; /* end of the time in `polled` */

    size_t len;
    uint8_t data[]; /* the command, or a text with its NUL */
};

struct backup_job {
    struct raftnode_worker worker;
    struct call *call;         /* NULL after a fatal error */
    struct rescue_state state; /* without an image unless one is written */
    char *path;
    int rc;
    struct errmsg why;
};

/* Where the state of a member comes from at its start. */
struct origin {
    const char *backup; /* etcdraft_member_restore */
    bool is_recovered;  /* etcdraft_member_recover */
};

struct etcdraft_member {
    struct host host;
    struct etcdraft_member_options o; /* its strings are borrowed, so they are
                                         only valid in etcdraft_member_open */
    struct logger lg;

    /* From the options, with http:// or https://. */
    char *url; /* URL of this member */
    struct raftnode_peer *members;
    size_t n_members;
    bool is_list_old; /* `address` has replaced a URL in `members` */
    struct addr listen;
    char *wal_dir;
    char *snap_dir;

    const struct etcdraft_member_tls_ops *tls; /* NULL without TLS */
    void *tls_ctx;
    uint64_t refresh_at_ms; /* time of the next call of tls->refresh */

    uv_loop_t own_loop; /* unless the program has set a loop */
    uv_async_t wake;
    /* Ends etcdraft_member_run, and later the wait for another leader. */
    uv_timer_t timer;
    bool is_running;  /* the own loop is running, or results are reported */
    bool must_return; /* from etcdraft_member_run */
    bool is_leaving;  /* etcdraft_member_close was called */
    bool is_closed;   /* the host and all handles are closed */
    unsigned n_forks; /* when the member was opened; see member_is_inherited */

    /* A call is in one of these lists, which it passes in this order. */
    struct list inbox;    /* made by any thread */
    struct list calls;    /* passed to the node, or to a worker */
    struct list polled;   /* waiting for a condition (member_poll) */
    struct list finished; /* the result is not reported yet */
    uv_mutex_t lock;      /* protects the inbox, is_shut and has_ended */
    uv_async_t mail;      /* the inbox is not empty */
    bool is_shut;         /* `mail` does not exist */
    bool has_ended;       /* `error` is set; copy for other threads */
    bool has_work;        /* the next turn has work, and must not wait */

    size_t write_bytes; /* memory of writes without a result; atomic access */
    /* Number of the thread that has opened the member, or has last read its
     * inbox (future_thread_number). Atomic access. */
    uintptr_t runner;

    struct backup_job backup;
    uint64_t leader;    /* last argument of the program's `leader` */
    uint64_t announced; /* stands for the last news in this member's hello */
    uint64_t successor; /* argument of etcdraft_member_hand_over, or 0 */

    int error; /* 0 until the member has ended */
    struct errmsg why;
    bool is_reported; /* `ended` was called */
    /* A fatal error has occurred in the loop, outside of the node. The loop
     * must not run again. */
    bool is_loop_lost;
    struct etcdraft_member *next_broken; /* see release in member.c */
    struct etcdraft_member_info info;
};

/* Functions of the library for TLS. They work with one port of one member. */
struct etcdraft_member_tls_ops {
    /* Load the files. Returns NULL and sets `em` if this fails. */
    void *(*open)(const struct etcdraft_member *m, struct errmsg *em);
    const struct http_filter *(*filter)(void *ctx);
    /* Read the files again if they have changed, and end connections whose
     * certificate is no longer valid. Called once per REFRESH_MS. */
    void (*refresh)(void *ctx, struct http_net *net);
    void (*close)(void *ctx);
};

/* --- functions in member.c --- */

/* Return the number of calls of fork() that have led to this process. */
unsigned member_count_forks(void);

/* Return whether this process is a child of the one that has opened `m`. */
bool member_is_inherited(const struct etcdraft_member *m);

/* Return whether the member has a node that can be used. */
bool member_has_node(const struct etcdraft_member *m);

/* --- functions in options.c and advice.c --- */

/* Check and convert the options `m->o`. */
MUST_CHECK int member_read_options(struct etcdraft_member *m,
                                   struct errmsg *em);
void member_free_options(struct etcdraft_member *m);

/* Return the URL of "host:port", which the caller frees. Returns NULL if no
 * member can have this address, and sets *why to a static text. */
char *member_url(const struct etcdraft_member *m, struct bytes address,
                 const char **why);

/* Return `path` as seen from the root, or NULL for NULL. The caller frees it.
 * Both libraries have this function. */
static inline char *member_absolute(const char *path)
{
    char here[PATH_MAX];

    return path == NULL || path[0] == '/' || getcwd(here, sizeof(here)) == NULL
               ? xstrdup(path)
               : xasprintf("%s/%s", here, path);
}

/* Return the texts that tell users of this library what to do. */
struct advisor member_advisor(void);

/* --- functions in open.c --- */

MUST_CHECK int member_open_parts(struct etcdraft_member *m, struct origin from,
                                 struct errmsg *em);

/* --- functions in roll_call.c --- */

/* Implements rescue.check_others. Returns ERR_INVALID if a member may be
 * running at an address in `logged` or in the options. Blocks for a few
 * seconds. */
MUST_CHECK int member_check_others_are_down(void *member,
                                            const struct roster *logged,
                                            struct errmsg *em);

/* --- functions in requests.c --- */

/* Return a call with a copy of `data`, for member_post. */
struct call *member_new_call(struct etcdraft_member *m,
                             int (*begin)(struct call *c), struct bytes data,
                             etcdraft_member_done *done, void *ctx);

/* Put the call into the inbox. Any thread may do that. */
void member_post(struct call *c);

/* Begin the calls in the inbox. Without a running node, they end at once. */
void member_feed(struct etcdraft_member *m);

/* For call.begin: wait until the state is up to date. */
int member_begin_read(struct call *c);
request_cb member_on_request_done;

/* Call poll(c) in each turn, until it finishes the call or moves it to another
 * list. Sets c->until_ms to `ms` from now. */
void member_poll(struct call *c, void (*poll)(struct call *c), uint64_t ms);

/* End the present attempt. */
void member_finish(struct call *c, int rc);

/* Report the results of finished calls. */
void member_report_finished(struct etcdraft_member *m);

/* Finish all calls after a fatal error. Their outcome is unknown. */
void member_end_calls(struct etcdraft_member *m);

/* End the futures of a member that has ended. Some of its calls only finish
 * when it is closed, but the program may first join the threads that wait. */
void member_end_waits(struct etcdraft_member *m);

/* Report the last results, before the member is freed. */
void member_report_rest(struct etcdraft_member *m);

/* --- functions in group.c --- */

/* Continue polled calls, and pass news on to the other members and to the
 * program. Called in each turn. */
void member_watch_group(struct etcdraft_member *m);

#endif /* SRC_LIB_MEMBER_STATE_H */
