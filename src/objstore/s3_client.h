/* The state and functions that the s3*.c files share. Together, they send
 * signed requests to one bucket. Private to src/objstore. */

#ifndef SRC_OBJSTORE_S3_CLIENT_H
#define SRC_OBJSTORE_S3_CLIENT_H

#include "src/base/text.h"
#include "src/objstore/objstore_ops.h"
#include "src/objstore/s3.h"

struct s3_endpoint {
    struct addr addr;
    char *path; /* prefix for all request paths, with no trailing "/" */
};

struct s3_keys {
    char *id;
    char *secret;
    char *token; /* session token, or NULL */
};

/* State for objstore_read_ahead. We prefetch `files` in batches. The current
 * batch covers the indexes [first, end), and `batch` holds its responses. */
struct s3_ahead {
    struct vfs_names files;
    size_t first;
    size_t end;
    struct s3_exchange batch[S3_PARALLEL_MAX];
};

/* All strings are owned. */
struct s3 {
    struct objstore objstore;
    struct s3_system system;
    struct vfs *fs;
    char *prefix; /* prefix for all object keys; "" or ends in "/" */
    char *region;
    char *ca_file; /* or NULL */
    struct s3_endpoint bucket;
    struct s3_endpoint sts; /* only set if we log in with a web identity */
    struct s3_keys keys;
    struct s3_exchange x; /* holds the last response */
    /* When to renew our temporary keys, or 0 if we have none. */
    int64_t renew_at;
    int64_t skew_s; /* server's clock minus our clock */
    /* The last request failed, and its connection may be to blame. Behind a
     * load balancer, a new connection can reach a healthier server. */
    bool needs_new_connection;
    /* One attempt in the last s3_call got no clear response. Even if the call
     * failed, that attempt may have succeeded, and so caused the retry to be
     * refused. */
    bool may_have_succeeded;
    struct s3_ahead ahead;
};

static inline struct s3 *s3_of(struct objstore *d)
{
    return container_of(d, struct s3, objstore);
}

/* These implement uploads for struct objstore_ops (s3_upload.c). */
struct objstore_upload *s3_upload_create(struct objstore *d, const char *name);
MUST_CHECK int s3_upload_append(struct objstore_upload *upload,
                                struct bytes piece);
MUST_CHECK int s3_upload_commit(struct objstore_upload *upload);
void s3_upload_release(struct objstore_upload *upload);
MUST_CHECK int s3_sweep(struct objstore *d, const char *folder,
                        struct errmsg *em);

/* These implement reading for struct objstore_ops (s3_download.c). */
MUST_CHECK int s3_read(struct objstore *d, const char *name,
                       struct vfs_file **out, struct errmsg *em);
void s3_read_ahead(struct objstore *d, const char *const *names, size_t n);

/* Set the prefix, the region and the endpoints (s3_settings.c). */
MUST_CHECK int s3_configure(struct s3 *s, const char *url, struct errmsg *em);

/* Make sure that s->keys holds current credentials. Call this before each
 * request. Returns -EACCES if we cannot find any. */
MUST_CHECK int s3_find_keys(struct s3 *s, struct errmsg *em);
void s3_keys_release(struct s3_keys *k);

/* Create or free the real struct s3_system (s3_http.c). s3_http_close does
 * nothing if it is given a test's system. */
struct s3_system s3_http_open(struct s3 *s);
void s3_http_close(const struct s3_system *system);

/* Parse a URL, in which the port is optional. *path receives whatever follows
 * the host and port. */
bool s3_parse_url(struct bytes url, struct addr *out, struct bytes *path);

struct s3_request {
    const char *method;
    const char *name;  /* the file; NULL for the bucket itself */
    const char *query; /* escaped and sorted by name, or NULL */
    const char *range; /* value for the Range header, or NULL */
    /* If set, the response only counts as complete if it contains this text. */
    const char *end;
    struct bytes body;
    const char *content_md5; /* value for the Content-MD5 header, or NULL */
    bool keeps_existing;     /* as in struct objstore_upload */
};

/* Build the HTTP request for `r` in *x, and sign it with s->keys
 * (s3_signature.c). *x will point into `target` and `header`, so these buffers
 * must outlive it. They must be empty at first. */
void s3_compose(const struct s3 *s, const struct s3_request *r,
                struct buf *target, struct buf *header, struct s3_exchange *x);

/* Send a request, and retry it after temporary errors. Returns 0 for a 2xx
 * status, and otherwise -errno or ERR_STOPPED. The response is in s->x. */
MUST_CHECK int s3_call(struct s3 *s, struct s3_request r, struct errmsg *em);

/* Send `n` requests in parallel, without retries. out[i] receives the response
 * to requests[i], and has the status 0 if that failed. The buffers in `out`
 * must be empty. */
void s3_try_all(struct s3 *s, const struct s3_request *requests, size_t n,
                struct s3_exchange *out);

/* Send the request in `x` once, without signing it. Returns 0 for any HTTP
 * status. The response is in s->x. */
MUST_CHECK int s3_transmit(struct s3 *s, struct s3_exchange x,
                           struct errmsg *em);

/* Like s3_transmit, but treat an error response from S3 or STS as a failure.
 * See struct s3_request for `end`. */
MUST_CHECK int s3_send(struct s3 *s, struct s3_exchange x, const char *end,
                       struct errmsg *em);

/* Turn the error response in s->x into a message and an error code
 * (s3_errors.c).
 *
 * Two codes are meant for s3_call, which does not pass them on. -EAGAIN means
 * that a retry may succeed. ERR_REFUSED means that our keys are unknown or have
 * expired. */
int s3_explain_refusal(const struct s3 *s, struct errmsg *em);

/* Return whether the last response is an error with exactly this code. */
bool s3_is_refusal(const struct s3 *s, const char *code);

/* --- escapes, header fields and XML (s3_text.c) --- */

/* Append `before` as it is, and then `text` percent-encoded. The characters in
 * `kept` are not encoded. */
void s3_escape(struct buf *out, const char *before, const char *text,
               const char *kept);

/* Decode the percent escapes of `text` in place, and return its new length. All
 * other characters stay, including "+" and a "%" that begins no escape. */
size_t s3_unescape(char *text);

/* Write `v` as lower-case hex. `out` must have room for 2 * v.len + 1 bytes. */
void s3_print_hex(struct bytes v, char *out);

/* Look up `name` in lines of the form "name: value". Returns the first value
 * found, or empty bytes. */
struct bytes s3_field(struct bytes lines, const char *name);

/* Advance *v past the first occurrence of `text`. If there is none, return
 * false and leave *v unchanged. */
bool s3_skip_past(struct bytes *v, const char *text);

/* Find the next <tag> element in *xml, advance past it, and return its content.
 * We ignore its attributes and its namespace. Returns {NULL, 0} if there is no
 * such element. */
struct bytes s3_xml_next(struct bytes *xml, const char *tag);

/* Return how many <tag> elements begin in `xml`, at any depth. */
size_t s3_xml_count(struct bytes xml, const char *tag);

/* Return the text in the first <tag> element with its entities decoded, or ""
 * if there is no such element. The caller must free the result. */
char *s3_xml_text(struct bytes xml, const char *tag);

/* Return whether the keys on this page of a listing are percent-encoded. We ask
 * for that because XML cannot carry every character, but not all stores
 * comply. */
bool s3_has_escaped_keys(struct bytes page);

/* Like s3_xml_text, but also decode percent escapes if `has_escapes` is set. */
char *s3_xml_key(struct bytes item, const char *tag, bool has_escapes);

#endif /* SRC_OBJSTORE_S3_CLIENT_H */
