/* State of a member of a program (member.h).
 *
 *   member.c     opens, runs and closes a member
 *   options.c    checks the options
 *   machine.c    applies commands, and saves and loads the state of the program
 *   requests.c   requests, and the list of members
 *   advice.c     instructions in error messages
 *   tls.c        TLS, in a library of its own, because it needs OpenSSL */

#ifndef SRC_LIB_MEMBER_STATE_H
#define SRC_LIB_MEMBER_STATE_H

#include "src/base/list.h"
#include "src/base/log.h"
#include "src/host/host.h"
#include "src/lib/member/member.h"
#include "src/net/addr.h"

struct etcdraft_member {
    struct host host;
    struct etcdraft_member_options o; /* its strings are borrowed, so they are
                                         only valid in etcdraft_member_open */
    struct logger lg;

    /* From the options, with http:// or https://. */
    char *url; /* URL of this member */
    struct raftnode_peer *members;
    size_t n_members;
    struct addr listen;

    const struct etcdraft_member_tls_ops *tls; /* NULL without TLS */
    void *tls_ctx;
    uint64_t refresh_at_ms; /* time of the next call of tls->refresh */

    uv_loop_t own_loop; /* unless the program has set a loop */
    uv_async_t wake;
    /* Ends etcdraft_member_run, and later the wait for another leader. */
    uv_timer_t timer;
    bool is_running; /* the own loop is running, or results are reported */
    bool is_leaving; /* etcdraft_member_close was called */
    bool is_closed;  /* the host and all handles are closed */

    struct list calls; /* requests that are not finished */
    /* Finished requests whose result is reported in the next iteration of the
     * loop, because a callback must not run inside of the request. */
    struct list finished;
    bool is_requesting; /* inside of a function that makes a request */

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

/* Check and convert the options `m->o`. */
MUST_CHECK int member_read_options(struct etcdraft_member *m,
                                   struct errmsg *em);
void member_free_options(struct etcdraft_member *m);

/* Return the URL of "host:port", which the caller frees, or NULL if `address`
 * is malformed. */
char *member_url(const struct etcdraft_member *m, struct bytes address);

/* Return the texts that tell users of this library what to do. */
struct advisor member_advisor(void);

/* Report the results of finished requests. */
void member_report_finished(struct etcdraft_member *m);

/* Finish all requests after a fatal error. Their outcome is unknown. */
void member_end_calls(struct etcdraft_member *m);

/* Pass the answer of a command to its request. */
void member_take_answer(struct request *req, struct bytes answer);

#endif /* SRC_LIB_MEMBER_STATE_H */
