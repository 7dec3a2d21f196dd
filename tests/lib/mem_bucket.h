/* A mock of an S3 bucket in memory, which the code under test reaches through
 * struct s3_system. It supports paged listings, range requests, multipart
 * uploads and STS.
 *
 * A client that only pleases a lenient mock may not work at all, so we refuse
 * whatever Amazon's reference says that S3 refuses. We act as a bucket with
 * object lock, where each PUT needs a checksum. We also imitate some habits of
 * other object stores, which are noted in the code.
 *
 *     struct mem_bucket b;
 *     struct mem_link link;
 *
 *     mem_bucket_init(&b);
 *     mem_link_init(&link, &b);
 *     rc = objstore_open("s3://bucket/prefix", fs, &link.system, &d, &em); */

#ifndef TESTS_LIB_MEM_BUCKET_H
#define TESTS_LIB_MEM_BUCKET_H

#include "src/objstore/s3.h"
#include "tests/lib/mem_signature.h"

#define MEM_AGENT_PATH "/v1/credentials"
#define MEM_AGENT_URL  "http://127.0.0.1:9001" MEM_AGENT_PATH

#define MEM_ETAG_SIZE 48

/* Why the bucket cannot deliver an object, although it lists it. */
enum mem_lock {
    MEM_UNLOCKED,
    MEM_COLD, /* in Glacier, or an archive tier of Intelligent-Tiering */
    MEM_KMS_DISABLED, /* its KMS key is disabled */
    MEM_CUSTOMER_KEY, /* it was stored with SSE-C */
};

/* An object, an unfinished upload, or a part of one. */
struct mem_object {
    char *key;
    struct buf content;
    int64_t written_s;        /* time of the bucket, for lifecycle rules */
    char etag[MEM_ETAG_SIZE]; /* with its quotes */
    enum mem_lock lock;
    uint64_t id; /* number of the upload, for an upload and its parts */
    uint64_t part_number;
};

struct mem_objects {
    struct mem_object *items;
    size_t n;
    size_t cap;
};

/* Tests may change the settings at any time, and read everything. */
struct mem_bucket {
    int64_t now_s;      /* clock of the bucket */
    size_t page_size;   /* objects in a page of a listing; 1000 */
    const char *region; /* "us-east-1" */
    const char *key_id; /* the valid key; "KEY", whose secret is "SECRET" */
    /* The valid session token, or NULL. STS returns it for `web_token`, and so
     * does the agent at MEM_AGENT_URL, with a lifetime of 10 minutes. */
    const char *token;
    const char *web_token;
    /* Size below which only the last part of an upload may be. Amazon has
     * 5 MiB. The default is 5 bytes, because tests use tiny parts. */
    size_t part_bytes_min;
    bool uses_kms; /* ETags are then no MD5, and differ with each upload */
    bool forbids_reading;
    bool forbids_listing;
    bool forbids_deletion;
    bool ignores_delimiter;
    bool is_missing;
    struct mem_objects objects; /* sorted by their keys */
    struct mem_objects uploads; /* unfinished uploads in parts */
    struct mem_objects parts;   /* the parts of these uploads */
    uint64_t n_puts, n_gets, n_lists, n_deletes, n_logins;
    uint64_t bytes_put;
    uint64_t n_changed; /* objects that were replaced with other content */
    uint64_t last_id;
    struct mem_signing_key signing_key;
};

void mem_bucket_init(struct mem_bucket *b);
void mem_bucket_release(struct mem_bucket *b);

/* Access the objects directly. Keys include the prefix. */
struct mem_object *mem_bucket_find(struct mem_bucket *b, const char *key);
void mem_bucket_put(struct mem_bucket *b, const char *key,
                    struct bytes content);
void mem_bucket_remove(struct mem_bucket *b, const char *key);

enum mem_fault {
    MEM_NO_FAULT,
    MEM_LOSE_REQUEST,    /* the connection fails, and nothing is executed */
    MEM_LOSE_RESPONSE,   /* the connection fails after the execution */
    MEM_SLOW_DOWN,       /* 503 SlowDown */
    MEM_DENY,            /* 403 AccessDenied */
    MEM_EXPIRED,         /* 400 ExpiredToken */
    MEM_LATE_ERROR,      /* an upload or download gets 200 and an error */
    MEM_SILENCE,         /* the request is executed, but times out */
    MEM_SERVER_ERROR,    /* 500 InternalError */
    MEM_TOO_LARGE,       /* a proxy responds 413 to an upload */
    MEM_GATEWAY_TIMEOUT, /* the request is executed, but a proxy responds 504 */
    MEM_CONFLICT,        /* a write collides with another one, and gets 409 */
    MEM_KMS_THROTTLED,   /* 400 KMS.ThrottlingException */
    MEM_N_FAULTS
};

/* One client's way to the bucket. Pauses take no time. */
struct mem_link {
    struct s3_system system;
    struct mem_bucket *bucket;
    int64_t skew_s; /* clock of the client minus that of the bucket */
    /* "NAME=VALUE" up to a NULL. They precede the defaults, which are an
     * endpoint and the key "KEY". */
    const char *const *variables;
    /* Choose the fault of a request. May be NULL. */
    enum mem_fault (*fault)(void *ctx, const struct s3_exchange *x);
    void *ctx;
    uint64_t n_requests;
    uint64_t n_batches; /* calls of exchange_all */
    uint64_t slept_ms;
    char last_url[512]; /* URL of the last request */
};

void mem_link_init(struct mem_link *l, struct mem_bucket *b);

#endif /* TESTS_LIB_MEM_BUCKET_H */
