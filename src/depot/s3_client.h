/* Signed requests to one bucket. Only for the files of src/depot. */

#ifndef SRC_DEPOT_S3_CLIENT_H
#define SRC_DEPOT_S3_CLIENT_H

#include "src/base/text.h"
#include "src/depot/depot_ops.h"
#include "src/depot/s3.h"

struct s3_endpoint {
    struct addr addr;
    char *path; /* beginning of all targets, without "/" at the end */
};

struct s3_keys {
    char *id;
    char *secret;
    char *token; /* session token, or NULL */
};

/* The files of depot_read_ahead. Those in [first, end) were requested together,
 * and `batch` has the responses that were not used yet. */
struct s3_ahead {
    struct vfs_names files;
    size_t first;
    size_t end;
    struct s3_exchange batch[S3_PARALLEL_MAX];
};

/* All strings are owned. */
struct s3 {
    struct depot depot;
    struct s3_system system;
    struct vfs *fs;
    char *prefix; /* beginning of all keys: empty, or ends in "/" */
    char *region;
    char *ca_file; /* or NULL */
    struct s3_endpoint bucket;
    struct s3_endpoint sts; /* only set with a web identity */
    struct s3_keys keys;
    struct s3_exchange x; /* has the last response */
    int64_t renew_at; /* when to renew the keys of a login; 0: no such keys */
    int64_t skew_s;   /* clock of the server minus the local clock */
    /* The last request has failed in a way that may be due to its connection,
     * which can lead to a broken server behind a load balancer. */
    bool needs_new_connection;
    /* A try of the last s3_call had no clear response. If the call has failed,
     * that try may still have succeeded, and caused the later refusal. */
    bool may_have_succeeded;
    struct s3_ahead ahead;
};

static inline struct s3 *s3_of(struct depot *d)
{
    return container_of(d, struct s3, depot);
}

/* The functions of struct depot_ops that write a file (s3_upload.c). */
struct depot_upload *s3_upload_create(struct depot *d, const char *name);
MUST_CHECK int s3_upload_append(struct depot_upload *upload,
                                struct bytes piece);
MUST_CHECK int s3_upload_commit(struct depot_upload *upload);
void s3_upload_release(struct depot_upload *upload);
MUST_CHECK int s3_sweep(struct depot *d, const char *folder, struct errmsg *em);

/* The functions `read` and `read_ahead` of struct depot_ops (s3_download.c). */
MUST_CHECK int s3_read(struct depot *d, const char *name, struct vfs_file **out,
                       struct errmsg *em);
void s3_read_ahead(struct depot *d, const char *const *names, size_t n);

/* Set the prefix, the region and the endpoints (s3_settings.c). */
MUST_CHECK int s3_configure(struct s3 *s, const char *url, struct errmsg *em);

/* Update s->keys before a request. Returns -EACCES if there are none. */
MUST_CHECK int s3_find_keys(struct s3 *s, struct errmsg *em);
void s3_keys_release(struct s3_keys *k);

/* Return the real system. Closing another one does nothing (s3_http.c). */
struct s3_system s3_http_open(struct s3 *s);
void s3_http_close(const struct s3_system *system);

/* Parse a URL whose port is optional. *path gets the rest after the port. */
bool s3_parse_url(struct bytes url, struct addr *out, struct bytes *path);

struct s3_request {
    const char *method;
    const char *name;  /* the file; NULL for the bucket itself */
    const char *query; /* escaped and sorted by names, or NULL */
    const char *range; /* value of the field Range, or NULL */
    const char *end;   /* text that a complete response contains, or NULL */
    struct bytes body;
    const char *content_md5; /* value of the field Content-MD5, or NULL */
    bool keeps_existing;     /* as in struct depot_upload */
};

/* Fill in the request of `x`, signed with s->keys (s3_signature.c). Its texts
 * are kept in `target` and `header`, which must be empty and outlive it. */
void s3_compose(const struct s3 *s, const struct s3_request *r,
                struct buf *target, struct buf *header, struct s3_exchange *x);

/* Send a request, and repeat it after errors that may pass. Returns 0 for a
 * status 2xx, otherwise -errno or ERR_STOPPED. The response is in s->x. */
MUST_CHECK int s3_call(struct s3 *s, struct s3_request r, struct errmsg *em);

/* Send `n` requests at once, and do not repeat them. out[i], whose buffers must
 * be empty, gets the response to requests[i], or the status 0 after an error.
 */
void s3_try_all(struct s3 *s, const struct s3_request *requests, size_t n,
                struct s3_exchange *out);

/* Send the request in `x` once, as it is. Returns 0 for any HTTP status. The
 * response is in s->x. */
MUST_CHECK int s3_transmit(struct s3 *s, struct s3_exchange x,
                           struct errmsg *em);

/* Like s3_transmit, but a refusal of S3 or STS is an error. `end` is as in
 * struct s3_request. */
MUST_CHECK int s3_send(struct s3 *s, struct s3_exchange x, const char *end,
                       struct errmsg *em);

/* Describe the refusal in s->x, and return its error code (s3_refusal.c). Two
 * codes are only for s3_call: -EAGAIN means that another try may succeed, and
 * ERR_REFUSED that the keys are unknown or have expired. */
int s3_explain_refusal(const struct s3 *s, struct errmsg *em);

/* Return whether the last response is an error with exactly this code. */
bool s3_is_refusal(const struct s3 *s, const char *code);

/* --- escapes, header fields and XML (s3_text.c) --- */

/* Append `before`, and then `text` with percent escapes, except for the
 * characters in `kept`. */
void s3_escape(struct buf *out, const char *before, const char *text,
               const char *kept);

/* Print `v` in lower case. `out` must have room for 2 * v.len + 1 bytes. */
void s3_print_hex(struct bytes v, char *out);

/* Return the value of the first line "name: value", or empty bytes. */
struct bytes s3_field(struct bytes lines, const char *name);

/* Remove everything up to the end of `text` from *v. Returns false, and changes
 * nothing, if *v does not contain it. */
bool s3_skip_past(struct bytes *v, const char *text);

/* Remove everything up to the end of the first element `tag` from *xml, and
 * return its content. Returns {NULL, 0} if there is none. */
struct bytes s3_xml_next(struct bytes *xml, const char *tag);

/* Return the decoded text of the first element `tag`, or "" if there is none.
 * Owned by the caller. */
char *s3_xml_text(struct bytes xml, const char *tag);

/* XML cannot carry every character, so our listings ask for keys with percent
 * escapes. Not all stores obey. Return whether this page says that it does. */
bool s3_has_escaped_keys(struct bytes page);

/* Like s3_xml_text, for a key in a listing. */
char *s3_xml_key(struct bytes item, const char *tag, bool has_escapes);

#endif /* SRC_DEPOT_S3_CLIENT_H */
