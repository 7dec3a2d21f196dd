/* Sends one HTTP request to one server, and blocks until the response is
 * complete. Most callers want http_call.h, which also logs in.
 *
 * The process must ignore SIGPIPE. */

#ifndef SRC_CLIENT_HTTP_EXCHANGE_H
#define SRC_CLIENT_HTTP_EXCHANGE_H

#include "httpapi/log_position.h"
#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/client/error_codes.h"
#include "src/server/options.h"

struct connection_pool;
struct credentials;
struct login;
struct login_file;
struct endpoint_choice;
struct tls;

/* Lets a caller interrupt a blocking call, after a time or on an event. */
struct call_limit {
    /* The call fails with ERR_TIMED_OUT after this time, even if data is still
     * arriving. If this is 0, only http_call.silence_ms applies. */
    uint64_t time_ms;
    /* The call ends with ERR_STOPPED as soon as this file is readable. -1 means
     * that there is no such file. */
    int wake_fd;
    /* Optional callback for when time_ms has passed. It returns how many more
     * milliseconds to wait, or 0 to give up. It may itself use http_call. */
    uint64_t (*extend)(void *ctx);
    void *ctx;
};

/* Says where requests go, and with which credentials. All strings are
 * borrowed. */
struct endpoint {
    const char *url;      /* http://host:port or https://host:port */
    struct tls_files tls; /* for https; `cert` and `key` may be NULL */
    const char *token;    /* for the Authorization field, or NULL */
    /* If `token` is NULL, http_call uses this to obtain one. May be NULL. */
    struct login *login;
    /* The file that `tls` names, if it is a login file. We use it to explain
     * errors. May be NULL. */
    const struct login_file *login_file;
    const char *ca_flag; /* flag that sets tls.ca, for error messages */
    /* What to do if the server wants a login. If this is NULL, we tell the user
     * how to give a command one. */
    const char *login_advice;
    bool forces_changes; /* allow member changes that stop all writes */
    bool has_path;       /* `url` may have a path, which the caller uses */
    /* Never send a token or a password to another machine without TLS. Members
     * can announce URLs with http://, which the user has not agreed to. */
    bool hides_login;
    /* A cache for the loaded TLS files, which the first call fills. If this is
     * NULL, every call loads them again. */
    struct tls **loaded;
    /* Keeps connections and addresses between calls (connection_pool.h), and
     * needs `loaded`. If this is NULL, every call connects anew. */
    struct connection_pool *pool;
    /* Where the login came from, for credentials_read_again. May be NULL. */
    struct credentials *credentials;
    struct buf *long_text;          /* see error_text.h; may be NULL */
    const struct call_limit *limit; /* applies to each call; may be NULL */
    /* If set, a member serves a list or a watch only if its history contains
     * this position. We then replace it with that of the response. */
    struct log_position *position;
    /* Lets cluster_call move on to other members (endpoint_choice.h). May be
     * NULL. It applies only while `url` points to its URL, so you can copy the
     * endpoint and change `url` to reach one specific member. */
    struct endpoint_choice *choice;
};

/* Return the path in a URL, or "" if it has none. */
const char *endpoint_path(const char *url);

/* Parse to->url. The error message contains the URL. */
MUST_CHECK int endpoint_addr(const struct endpoint *to, struct addr *out,
                             struct errmsg *em);

/* Error texts for when we have reached a peer port or some other program. */
#define CLUSTER_OTHER_URL "use the client URL, not the peer URL"
#define CLUSTER_NOT_A_MEMBER                                                   \
    "%s: the response is not from a member of a cluster: " CLUSTER_OTHER_URL

/* Says what a successful response from a member looks like. Some other programs
 * answer 200 to everything, and we must not mistake that for a successful write
 * or an empty list. */
enum http_success {
    SUCCESS_ANY,        /* the caller checks the body */
    SUCCESS_NO_CONTENT, /* a member never answers with 200 */
    SUCCESS_LIST,       /* a 200 must have the type application/x-ndjson */
};

struct http_call {
    const char *method;
    const char *target;
    const char *body;   /* request body, or NULL */
    size_t body_len;    /* 0 if `body` is a C string */
    const char *fields; /* further header fields, or NULL */
    const char *field;  /* name of a response field to copy, or NULL */
    /* Give up if no data arrives for this long. 0 means 10 s. */
    uint64_t silence_ms;
    /* If the status is 200, this optional callback receives the body piece by
     * piece. It can abort the call by returning an error. Without a callback,
     * or for any other status, we collect the body in http_answer.body. */
    int (*on_body)(void *ctx, struct bytes piece, struct errmsg *em);
    /* Like on_body, but receives lines without their newlines. */
    int (*on_line)(void *ctx, struct bytes line, struct errmsg *em);
    size_t line_max; /* longest line that we buffer; 0 for no limit */
    void *ctx;
    enum http_success success;
};

struct http_answer {
    int status;
    /* Why the request was refused. It is REFUSAL_OTHER after a success. */
    enum refusal refusal;
    bool may_be_sent;   /* false if the server cannot have got the request */
    bool invites_retry; /* the response has the field Retry-After */
    bool has_body;
    struct buf body; /* empty if a callback has received it */
    struct buf field;
};

/* Send the request to to->url, and wait for the whole response. An HTTP error
 * status still returns 0, but a response that does not match c->success is an
 * error. Error messages contain the URL. Release *out even after an error. */
MUST_CHECK int http_exchange(const struct endpoint *to,
                             const struct http_call *c, struct http_answer *out,
                             struct errmsg *em);
void http_answer_release(struct http_answer *a);

#endif /* SRC_CLIENT_HTTP_EXCHANGE_H */
