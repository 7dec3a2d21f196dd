/* One HTTP request from the command line, with its own event loop.
 *
 * The process must ignore SIGPIPE. */

#ifndef SRC_CLIENT_HTTP_CALL_H
#define SRC_CLIENT_HTTP_CALL_H

#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/client/login.h"
#include "src/client/refusal.h"
#include "src/server/options.h"

struct known_names;
struct tls;

/* Lets a caller that has other duties take control back from a call. */
struct call_limit {
    /* The call ends with ERR_TIMED_OUT after this time, even if data still
     * arrives. With 0, only http_call.silence_ms applies. */
    uint64_t time_ms;
    /* The call ends with ERR_STOPPED as soon as this file is readable. -1 means
     * that there is no such file. */
    int wake_fd;
    /* If this is set, we call it when the time is over. It returns how many
     * more milliseconds the call may take, or 0 to end it. It may make calls of
     * its own. */
    uint64_t (*extend)(void *ctx);
    void *ctx;
};

/* Destination and credentials of requests. All texts are borrowed. */
struct endpoint {
    const char *url;      /* http://host:port or https://host:port */
    struct tls_files tls; /* for https; `cert` and `key` may be NULL */
    const char *token;    /* for the Authorization field, or NULL */
    struct login *login;  /* gets a token if `token` is NULL; or NULL */
    const char *ca_flag;  /* flag that sets tls.ca, for error messages */
    bool forces_changes;  /* allow member changes that stop all writes */
    bool has_path;        /* `url` may have a path, which the caller uses */
    /* Where the first call keeps the loaded files of `tls` for later ones. NULL
     * if each call loads them. */
    struct tls **loaded;
    /* Where calls keep the late answers of the resolver for later ones. NULL if
     * each call looks up the host. */
    struct known_names *names;
    struct buf *long_text;          /* see cluster_quote; may be NULL */
    const struct call_limit *limit; /* applies to each call; may be NULL */
    /* If the member at `chosen` refuses the connection, http_call tries the
     * spare URLs. A copy of the endpoint with another `url` does not. */
    const char *chosen;
    char *const *spare_urls;
    size_t n_spare_urls;
};

/* Return the path in a URL, or "" if it has none. */
const char *endpoint_path(const char *url);

/* Parse to->url. The error message contains the URL. */
MUST_CHECK int endpoint_addr(const struct endpoint *to, struct addr *out,
                             struct errmsg *em);

/* Errors for a response from a peer port, or from another program. */
#define CLUSTER_OTHER_URL "use the client URL, not the peer URL"
#define CLUSTER_NOT_A_MEMBER                                                   \
    "%s: the response is not from a member of a cluster: " CLUSTER_OTHER_URL

/* How a member answers a request that succeeds. Other programs may answer 200
 * to everything, which must not pass for a write or for an empty list. */
enum http_success {
    SUCCESS_ANY,        /* the caller checks the body */
    SUCCESS_NO_CONTENT, /* never with 200 */
    SUCCESS_LIST,       /* with the type application/x-ndjson */
};

struct http_call {
    const char *method;
    const char *target;
    const char *body;    /* request body, or NULL */
    size_t body_len;     /* 0 if `body` is a C string */
    const char *fields;  /* further header fields, or NULL */
    const char *field;   /* name of a response field to copy, or NULL */
    uint64_t silence_ms; /* time limit without data; 0 selects 10 s */
    /* Receives the body of a response with status 200, in pieces. Returning an
     * error ends the call. For another status, or without on_body and on_line,
     * the body is in http_answer.body. */
    int (*on_body)(void *ctx, struct bytes piece, struct errmsg *em);
    /* Like on_body, but receives lines without their newlines. */
    int (*on_line)(void *ctx, struct bytes line, struct errmsg *em);
    size_t line_max; /* limit for buffering a line, in bytes; 0 for none */
    void *ctx;
    enum http_success success;
};

struct http_answer {
    int status;
    enum refusal refusal; /* REFUSAL_OTHER unless `status` is an error */
    bool has_body;
    struct buf body; /* empty if a callback has received it */
    struct buf field;
};

/* Send the request, and wait for the whole response. Returns 0 for any HTTP
 * status, unless it contradicts c->success. Error messages contain the URL.
 * Release *out even after an error. */
MUST_CHECK int http_call(const struct endpoint *to, const struct http_call *c,
                         struct http_answer *out, struct errmsg *em);
void http_answer_release(struct http_answer *a);

#endif /* SRC_CLIENT_HTTP_CALL_H */
