/* The system services that the S3 code needs: environment variables, a clock
 * and HTTP. s3_http.c provides the real ones. Tests replace them, to run the
 * protocol code against a bucket in memory. */

#ifndef SRC_OBJSTORE_S3_H
#define SRC_OBJSTORE_S3_H

#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/net/addr.h"

/* Maximum number of requests in flight, each on its own connection. */
#define S3_PARALLEL_MAX 32

/* One HTTP request and its response. Both bodies are in memory. */
struct s3_exchange {
    struct addr to;
    const char *method;
    const char *target; /* path and query, with percent escapes */
    const char *fields; /* header lines ending in "\r\n", without Host */
    struct bytes body;
    bool needs_new_connection;
    bool avoids_proxy;
    /* The response. Its buffers are empty before the exchange. */
    int status;
    struct buf head; /* lines of "name: value\n" */
    struct buf answer;
};

struct s3_system {
    void *ctx;
    /* Return the value of an environment variable, or NULL. Borrowed. */
    const char *(*variable)(void *ctx, const char *name);
    int64_t (*now_s)(void *ctx); /* seconds since 1970 */
    void (*sleep_ms)(void *ctx, unsigned ms);
    /* Send the request, and receive the whole response. Returns 0 for any HTTP
     * status. After an error, the server may still have executed the request.
     * The caller retries after any error except ERR_REFUSED and ERR_STOPPED. */
    int (*exchange)(void *ctx, struct s3_exchange *x, struct errmsg *em);
    /* Run `n` exchanges in parallel, and wait for all of them. A failed
     * exchange has its status set to 0. */
    void (*exchange_all)(void *ctx, struct s3_exchange *all, size_t n);
    /* We upload and download in parts of this many bytes. 0 means 8 MiB. */
    size_t part_bytes;
};

#endif /* SRC_OBJSTORE_S3_H */
