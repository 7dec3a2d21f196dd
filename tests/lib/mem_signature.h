/* Authenticates requests to the mock bucket (mem_bucket.h) as Amazon S3 would.
 * We follow Amazon's description of Signature Version 4, and share no code with
 * the client under test. */

#ifndef TESTS_LIB_MEM_SIGNATURE_H
#define TESTS_LIB_MEM_SIGNATURE_H

#include "src/objstore/s3.h"

struct mem_refusal {
    int status;
    const char *code; /* NULL if the request is accepted */
};

/* The key for the signatures of one day. Deriving it for each request would
 * slow the simulator down, so we keep the last one. All zeros at first. */
struct mem_signing_key {
    char scope[80];
    uint8_t bytes[32];
};

/* Return the value of a header field of the request, or empty bytes. */
struct bytes mem_request_field(const struct s3_exchange *x, const char *name);

/* Check that the request signs all that it must, that its signature was made
 * with the secret "SECRET", and that its body matches the digests in its
 * header. */
struct mem_refusal mem_signature_check(const struct s3_exchange *x,
                                       struct mem_signing_key *key);

/* Append the MD5 of `v` as 16 bytes. */
void mem_put_md5(struct buf *out, struct bytes v);

/* Append `v` in hexadecimal digits. */
void mem_put_hex(struct buf *out, struct bytes v);

/* Return `v` without percent escapes, owned by the caller. */
char *mem_unescape(struct bytes v);

/* Append `text` with percent escapes, except for the characters in `kept`. */
void mem_put_escaped(struct buf *out, const char *text, const char *kept);

#endif /* TESTS_LIB_MEM_SIGNATURE_H */
