/* Goal: a bucket keeps the promises of a depot, and each refusal is explained.
 * Method: a bucket in memory with faults, or fixed responses. Nothing connects.
 * tests/foreign/buckets compares the requests with botocore's, and sends them
 * to real servers. */

#include "src/depot/depot.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "tests/lib/mem_bucket.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define VARIABLES(...) ((const char *const[]){__VA_ARGS__, NULL})
#define CONTENT        "twenty-one bytes long"

static struct sim_vfs *disk;
static struct mem_bucket bucket;
static struct mem_link way;
static struct depot *depot;
static struct errmsg em;

static int reopen(const char *url)
{
    depot_close(depot);
    depot = NULL;
    return depot_open(url, sim_vfs_base(disk), &way.system, &depot, &em);
}

static void set_up(void **state)
{
    disk = sim_vfs_new();
    mem_bucket_init(&bucket);
    mem_link_init(&way, &bucket);
    way.system.part_bytes = 8;
    assert_int_equal(reopen("s3://b/p/"), 0);
}

static void tear_down(void **state)
{
    depot_close(depot);
    depot = NULL;
    mem_bucket_release(&bucket);
    sim_vfs_free(disk);
}

FIXTURE(set_up, tear_down);

static int put(const char *name)
{
    return depot_put(depot, name, text_bytes("small"), &em);
}

/* Read a file. If that succeeds, it must have this content. */
static int get(const char *name, struct bytes expected)
{
    struct buf b = {0};

    int rc = depot_get(depot, name, &b, &em);

    assert_true(rc < 0 || bytes_equal(buf_bytes(&b), expected));
    buf_release(&b);
    return rc;
}

static int count_files(const char *folder)
{
    struct depot_listing l;
    int rc = depot_list(depot, folder, &l, &em);

    rc = rc < 0 ? rc : (int)l.n;
    depot_listing_release(&l);
    return rc;
}

static void expect_message(const char *part)
{
    if (strstr(em.text, part) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", em.text, part);
    }
}

/* --- files --- */

TEST(test_files_of_all_sizes_around_parts)
{
    for (size_t len = 0; len <= strlen(CONTENT); len++) {
        struct bytes content = {(const uint8_t *)CONTENT, len};

        bucket.n_puts = bucket.n_gets = 0;
        assert_int_equal(depot_put(depot, "a b/ü&<+%", content, &em), 0);
        assert_non_null(mem_bucket_find(&bucket, "p/a b/ü&<+%"));
        assert_int_equal(get("a b/ü&<+%", content), 0);
        assert_int_equal(bucket.n_puts, max_size(1, (len + 7) / 8));
        assert_int_equal(bucket.n_gets, bucket.n_puts);
        assert_int_equal(count_files("a b"), 1);
    }
    assert_int_equal(depot_delete(depot, "a b/ü&<+%", &em), 0);
    assert_int_equal(get("a b/ü&<+%", text_bytes("")), -ENOENT);
    assert_int_equal(bucket.uploads.n, 0);
}

TEST(test_listing_of_more_than_a_thousand_objects)
{
    for (int i = 0; i < 2001; i++) {
        char key[32];

        (void)snprintf(key, sizeof(key), "p/a/%04d&", i);
        mem_bucket_put(&bucket, key, text_bytes("1"));
    }
    mem_bucket_put(&bucket, "p/a/", text_bytes(""));
    mem_bucket_put(&bucket, "p/ab/f", text_bytes(""));
    mem_bucket_put(&bucket, "pq/f", text_bytes(""));
    assert_int_equal(count_files("a"), 2001);
    assert_int_equal(bucket.n_lists, 3);
    assert_int_equal(count_files(""), 2002);
    assert_int_equal(count_files("none"), 0);
    depot->list_max = 2001;
    assert_int_equal(count_files("a"), 2001);
    assert_int_equal(count_files(""), ERR_TOO_LARGE);
}

TEST(test_listing_returns_any_name_as_it_is)
{
    static const char name[] = "a +%41/ +%41&amp;\001\r\nü";
    struct depot_listing l;

    assert_int_equal(put(name), 0);
    assert_int_equal(depot_list(depot, "a +%41", &l, &em), 0);
    assert_int_equal(l.n, 1);
    assert_string_equal(l.items[0].name, name);
    depot_listing_release(&l);
}

static int print_name(void *ctx, const char *name, int64_t size,
                      struct errmsg *why)
{
    (void)buf_printf(ctx, "%s ", name);
    return 0;
}

TEST(test_shallow_scan_skips_the_files_in_folders)
{
    struct buf names = {0};
    struct depot_scan scan = {"a", print_name, &names, .is_shallow = true};

    bucket.page_size = 2;
    for (int i = 0; i < 30; i++) {
        char name[32];

        (void)snprintf(name, sizeof(name), "a/%d/%d", i % 3, i);
        assert_int_equal(put(name), 0);
    }
    for (int i = 0; i < 2; i++) {
        bucket.ignores_delimiter = i == 1;
        bucket.n_lists = 0;
        assert_int_equal(depot_scan(depot, &scan, &em), 0);
        assert_string_equal(buf_cstr(&names), "a/0/ a/1/ a/2/ ");
        assert_int_equal(bucket.n_lists, bucket.ignores_delimiter ? 4 : 2);
        buf_release(&names);
    }
}

static enum mem_fault random_fault(void *ctx, const struct s3_exchange *x)
{
    return rng_below(ctx, 2) ? MEM_NO_FAULT
                             : (enum mem_fault)rng_below(ctx, MEM_N_FAULTS);
}

TEST(test_file_is_whole_or_missing_whatever_fails)
{
    struct bytes content = text_bytes(CONTENT);
    struct rng rng;
    int n_failed = 0;

    rng_seed(&rng, 1);
    way.ctx = &rng;
    bucket.page_size = 1;
    assert_int_equal(put("other"), 0);
    for (int i = 0; i < 300; i++) {
        way.fault = random_fault;
        int rc = depot_put(depot, "f", content, &em);
        struct mem_object *o = mem_bucket_find(&bucket, "p/f");
        int n = count_files("");

        n_failed += rc < 0;
        assert_true(o == NULL ? rc < 0
                              : bytes_equal(buf_bytes(&o->content), content));
        assert_true(n < 0 || n == 1 + (o != NULL));
        assert_true(get("f", content) != -ENOENT || o == NULL);
        way.fault = NULL;
        assert_int_equal(depot_sweep(depot, "", &em), 0);
        assert_int_equal(bucket.uploads.n, 0);
        mem_bucket_remove(&bucket, "p/f");
    }
    assert_in_range(n_failed, 50, 250);
}

TEST(test_interrupted_upload_is_aborted_or_swept)
{
    struct depot_upload *u = depot_create(depot, "a/f");

    assert_int_equal(vfs_pwrite(&u->file, CONTENT, 9, 0), 0);
    depot_abandon(u);
    assert_int_equal(bucket.uploads.n, 0);
    u = depot_create(depot, "a/f");
    assert_int_equal(vfs_pwrite(&u->file, CONTENT, 9, 0), 0);
    depot_cancel(depot);
    assert_int_equal(depot_finish(u, &em), ERR_STOPPED);
    assert_int_equal(reopen("s3://b/p"), 0);
    assert_int_equal(depot_sweep(depot, "b", &em), 0);
    assert_int_equal(bucket.uploads.n, 1);
    assert_int_equal(depot_sweep(depot, "a", &em), 0);
    assert_int_equal(bucket.uploads.n + bucket.objects.n, 0);
}

static int put_if_missing(const char *name, const char *content)
{
    struct depot_upload *u = depot_create(depot, name);

    u->keeps_existing = true;
    assert_int_equal(vfs_pwrite(&u->file, content, strlen(content), 0), 0);
    return depot_finish(u, &em);
}

TEST(test_existing_file_is_kept_without_reading_it)
{
    assert_int_equal(put_if_missing("f", "first"), 0);
    assert_int_equal(put_if_missing("f", "second"), -EEXIST);
    assert_int_equal(put_if_missing("f", CONTENT), -EEXIST);
    assert_int_equal(bucket.n_gets + bucket.uploads.n, 0);
    assert_int_equal(get("f", text_bytes("first")), 0);
}

TEST(test_locked_file_is_listed_and_can_be_deleted)
{
    static const enum mem_lock locks[] = {MEM_COLD, MEM_KMS_DISABLED,
                                          MEM_CUSTOMER_KEY};

    for_each_row (i, locks) {
        assert_int_equal(put("f"), 0);
        mem_bucket_find(&bucket, "p/f")->lock = locks[i];
        depot_read_ahead(depot, (const char *[]){"f"}, 1);
        assert_int_equal(get("f", text_bytes("")), -EREMOTE);
        assert_int_equal(count_files(""), 1);
        assert_int_equal(depot_delete(depot, "f", &em), 0);
    }
    assert_int_equal(way.slept_ms, 0);
}

TEST(test_file_that_disappears_while_it_is_read)
{
    struct vfs_file *f;
    char bytes[32];

    mem_bucket_put(&bucket, "p/f", text_bytes(CONTENT));
    assert_int_equal(depot_read(depot, "f", &f, &em), 0);
    mem_bucket_put(&bucket, "p/f", text_bytes(CONTENT "!"));
    assert_int_equal(vfs_pread(f, bytes, sizeof(bytes), 0), -EIO);
    mem_bucket_remove(&bucket, "p/f");
    assert_int_equal(vfs_pread(f, bytes, sizeof(bytes), 0), -ENOENT);
    depot_read_failed(depot, "f", -ENOENT, &em);
    expect_message("GET s3://b/p/f: 127.0.0.1 responds 404 NoSuchKey");
    vfs_close(f);
}

/* --- reading ahead --- */

static char announced[100][8];

/* Announce files whose content is their name. */
static void announce_files(void)
{
    const char *names[ARRAY_LEN(announced)];

    for_each_row (i, announced) {
        (void)snprintf(announced[i], sizeof(announced[i]), "%d", (int)i);
        names[i] = announced[i];
        assert_int_equal(depot_put(depot, names[i], text_bytes(names[i]), &em),
                         0);
    }
    depot_read_ahead(depot, names, ARRAY_LEN(names));
}

TEST(test_announced_files_are_fetched_in_batches)
{
    announce_files();
    for_each_row (i, announced) {
        assert_int_equal(get(announced[i], text_bytes(announced[i])), 0);
        assert_in_range(bucket.n_gets, i + 1, i + S3_PARALLEL_MAX);
    }
    assert_int_equal(way.n_batches, 4);
    assert_int_equal(bucket.n_gets, ARRAY_LEN(announced));
}

TEST(test_announcement_changes_no_result)
{
    announce_files();
    mem_bucket_remove(&bucket, "p/1");
    mem_bucket_put(&bucket, "p/2", text_bytes(""));
    mem_bucket_put(&bucket, "p/3", text_bytes(CONTENT));
    assert_int_equal(get("0", text_bytes("0")), 0);
    assert_int_equal(get("0", text_bytes("0")), 0);
    assert_int_equal(get("1", text_bytes("")), -ENOENT);
    assert_int_equal(get("2", text_bytes("")), 0);
    assert_int_equal(get("other", text_bytes("")), -ENOENT);
    assert_int_equal(get("3", text_bytes(CONTENT)), 0);
    assert_int_equal(get("90", text_bytes("90")), 0);
    assert_int_equal(get("4", text_bytes("4")), 0);
}

static enum mem_fault fail_each_third(void *ctx, const struct s3_exchange *x)
{
    return way.n_requests % 3 == 0 ? *(enum mem_fault *)ctx : MEM_NO_FAULT;
}

TEST(test_failed_request_of_a_batch_is_repeated)
{
    static enum mem_fault faults[] = {MEM_LOSE_RESPONSE, MEM_SLOW_DOWN,
                                      MEM_LATE_ERROR};

    way.fault = fail_each_third;
    for_each_row (k, faults) {
        way.ctx = &faults[k];
        announce_files();
        for_each_row (i, announced) {
            assert_int_equal(get(announced[i], text_bytes(announced[i])), 0);
        }
    }
}

/* --- refusals --- */

static enum mem_fault slow_down(void *ctx, const struct s3_exchange *x)
{
    return (*(int *)ctx)-- > 0 ? MEM_SLOW_DOWN : MEM_NO_FAULT;
}

TEST(test_slow_down_is_repeated_with_growing_pauses)
{
    int n = 3;

    way.fault = slow_down;
    way.ctx = &n;
    assert_int_equal(put("f"), 0);
    assert_int_equal(way.slept_ms, 125 + 250 + 500);
    n = 100;
    assert_int_equal(put("f"), -EIO);
    assert_int_equal(n, 94);
    expect_message("503 SlowDown");
}

struct slow_faults {
    enum mem_fault fault;
    uint64_t n;
};

/* Let the first requests fail, each after a minute. */
static enum mem_fault fail_slowly(void *ctx, const struct s3_exchange *x)
{
    const struct slow_faults *f = ctx;

    assert_int_equal(x->needs_new_connection, way.n_requests > 0);
    bucket.now_s += 60;
    return way.n_requests < f->n ? f->fault : MEM_NO_FAULT;
}

TEST(test_slow_request_is_repeated_on_a_new_connection)
{
    struct slow_faults most[] = {
        {MEM_SILENCE, 2}, {MEM_SERVER_ERROR, 5}, {MEM_LOSE_RESPONSE, 5}};

    way.fault = fail_slowly;
    for_each_row (i, most) {
        assert_int_equal(reopen("s3://b/p"), 0);
        way.ctx = &most[i];
        way.n_requests = 0;
        assert_int_equal(put("f"), 0);
        way.n_requests = 0;
        assert_int_equal(get("f", text_bytes("small")), 0);
        way.n_requests = 0;
        most[i].n++;
        assert_int_equal(count_files(""), -EIO);
    }
}

TEST(test_refusals_name_their_cause)
{
    bucket.forbids_deletion = true;
    assert_int_equal(depot_delete(depot, "f", &em), -EACCES);
    expect_message("DELETE s3://b/p/f: 127.0.0.1 responds 403 AccessDenied");
    bucket.is_missing = true;
    assert_int_equal(count_files(""), -ENOENT);
    expect_message("create the bucket");
    bucket.region = "eu-west-1";
    assert_int_equal(put("f"), -EIO);
    expect_message("set AWS_REGION to eu-west-1");
    bucket.token = "NEW";
    assert_int_equal(put("f"), -EACCES);
    expect_message("ExpiredToken: renew");
    bucket.key_id = "OTHER";
    assert_int_equal(put("f"), -EACCES);
    expect_message("InvalidAccessKeyId");
    assert_int_equal(way.slept_ms, 0);
}

static int add_unsigned_field(void *ctx, struct s3_exchange *x,
                              struct errmsg *why)
{
    struct mem_link plain;
    char *fields = xasprintf("%sRange: bytes=0-1\r\n", x->fields);

    mem_link_init(&plain, &bucket);
    x->fields = fields;
    int rc = plain.system.exchange(&plain, x, why);

    x->fields = "";
    xfree(fields);
    return rc;
}

/* The other tests only prove our signatures if the bucket checks them. */
TEST(test_bucket_checks_signatures)
{
    way.variables = VARIABLES("AWS_SECRET_ACCESS_KEY=WRONG");
    assert_int_equal(put("f"), -EACCES);
    expect_message("SignatureDoesNotMatch");
    way.variables = NULL;
    way.system.exchange = add_unsigned_field;
    assert_int_equal(reopen("s3://b/p"), 0);
    assert_int_equal(put("f"), -EACCES);
    expect_message("AccessDenied");
}

TEST(test_wrong_clock_costs_one_request)
{
    way.skew_s = -86400;
    assert_int_equal(put("f"), 0);
    assert_int_equal(put("g"), 0);
    assert_int_equal(way.n_requests, 3);
    way.skew_s = 0;
    assert_int_equal(put("h"), 0);
}

static int fixed_status;
static const char *fixed_answer;

static int respond_alike(void *ctx, struct s3_exchange *x, struct errmsg *why)
{
    x->status = fixed_status;
    return buf_append_str(&x->answer, fixed_answer);
}

TEST(test_listing_without_escapes_is_not_decoded)
{
    struct depot_listing l;

    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 200;
    fixed_answer = "<ListBucketResult><Contents><Key>p/+%41&#x1;</Key><Size>1</"
                   "Size></Contents></ListBucketResult>";
    assert_int_equal(depot_list(depot, "", &l, &em), 0);
    assert_string_equal(l.items[0].name, "+%41\001");
    depot_listing_release(&l);
}

TEST(test_upload_without_an_id_sends_no_part)
{
    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 200;
    fixed_answer = "<UploadId></UploadId>";
    assert_int_equal(depot_put(depot, "f", text_bytes(CONTENT), &em), -EIO);
    expect_message("no UploadId");
}

TEST(test_odd_responses_are_never_a_success)
{
    static const char *const listings[] = {
        "<html>welcome</html>",
        "<ListBucketResult><Contents><Key>p/f</Key><Size>1</Size></Contents>",
        "<Contents><Key>p/f</Key></Contents></ListBucketResult>",
        "<Contents><Key>q</Key><Size>1</Size></Contents></ListBucketResult>",
        "<IsTruncated>true</IsTruncated></ListBucketResult>",
        ("<IsTruncated>true</IsTruncated><NextContinuationToken>1</"
         "NextContinuationToken></ListBucketResult>"),
    };

    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 200;
    for (size_t i = 0; i < ARRAY_LEN(listings); i++) {
        fixed_answer = listings[i];
        assert_int_equal(count_files(""), -EIO);
    }
    assert_int_equal(put("f"), -EIO);
    expect_message("check AWS_ENDPOINT_URL");
    assert_int_equal(get("f", text_bytes(fixed_answer)), -EIO);
    expect_message("check AWS_ENDPOINT_URL");
    fixed_status = 206; /* without Content-Range */
    assert_int_equal(get("f", text_bytes("")), -EIO);
}

TEST(test_limit_of_a_proxy_and_cold_storage_are_named)
{
    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 413;
    fixed_answer = "<html>413 Request Entity Too Large</html>";
    assert_int_equal(put("f"), -EIO);
    expect_message("too large for a proxy");
    fixed_status = 403;
    fixed_answer = "<Code>InvalidObjectState</Code>";
    assert_int_equal(get("f", text_bytes("")), -EREMOTE);
    expect_message("aws s3api restore-object");
    assert_int_equal(way.slept_ms, 0);
}

TEST(test_unusable_key_of_one_file_is_a_lasting_error)
{
    static const struct {
        int status;
        const char *answer;
        int rc;
        const char *cause;
    } cases[] = {
        {400, "<Code>KMS.DisabledException</Code>", -EREMOTE, "KMS key"},
        {400, "<Code>KMS.KMSInvalidStateException</Code>", -EREMOTE, "KMS key"},
        {400, "<Code>KMS.NotFoundException</Code>", -EREMOTE, "KMS key"},
        {400, "<Code>KMS.AccessDeniedException</Code>", -EREMOTE, "KMS key"},
        {500, "<Code>KMS.DisabledException</Code>", -EREMOTE, "KMS key"},
        {403,
         "<Code>AccessDenied</Code><Message>User: a is not authorized to "
         "perform: kms:Decrypt</Message>",
         -EACCES, "KMS key"},
        {400,
         "<Code>InvalidRequest</Code><Message>The object was stored using a "
         "form of Server Side Encryption.</Message>",
         -EREMOTE, "SSE-C"},
        {403,
         "<Code>InvalidObjectState</Code><StorageClass>INTELLIGENT_TIERING"
         "</StorageClass><AccessTier>ARCHIVE_ACCESS</AccessTier>",
         -EREMOTE, "cold storage"},
    };

    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    for_each_row (i, cases) {
        fixed_status = cases[i].status;
        fixed_answer = cases[i].answer;
        assert_int_equal(get("f", text_bytes("")), cases[i].rc);
        expect_message(cases[i].cause);
    }
    assert_int_equal(way.slept_ms, 0);
}

/* A reader skips files with lasting errors, so these must not look like one. */
TEST(test_passing_failure_of_kms_is_repeated)
{
    static const char *const answers[] = {
        "<Code>KMS.ThrottlingException</Code>",
        "<Code>KMS.KMSInternalException</Code>",
        "<Code>KMS.DependencyTimeoutException</Code>",
        "<Code>KMS.KeyUnavailableException</Code>",
    };

    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 400;
    for_each_row (i, answers) {
        fixed_answer = answers[i];
        way.slept_ms = 0;
        assert_int_equal(get("f", text_bytes("")), -EIO);
        assert_true(way.slept_ms > 0);
    }
}

TEST(test_message_of_server_shows_no_secret)
{
    static const char *const secrets[] = {
        "SECRET", "SESSION", "eyJhbGciOiJSUzI1NiIsImtpZCI6IjEyMzQ1Njc4OTAifQ"};
    static char answer[128];

    way.system.exchange = respond_alike;
    way.variables = VARIABLES("AWS_SESSION_TOKEN=SESSION");
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 400;
    fixed_answer = answer;
    for (size_t i = 0; i < ARRAY_LEN(secrets); i++) {
        (void)snprintf(answer, sizeof(answer),
                       "<Code>Odd</Code><Message>a\nb %s</Message>",
                       secrets[i]);
        assert_int_equal(put("f"), -EIO);
        expect_message("PUT s3://b/p/f: 127.0.0.1 responds 400 Odd, a\\nb");
        assert_null(strstr(em.text, secrets[i]));
    }
}

/* --- settings --- */

static enum mem_fault deny(void *ctx, const struct s3_exchange *x)
{
    return MEM_DENY;
}

TEST(test_endpoints_follow_from_settings)
{
    static const struct {
        const char *url;
        const char *variables[4];
        const char *expected;
    } cases[] = {
        {"s3://b",
         {"AWS_ENDPOINT_URL="},
         "https://b.s3.us-east-1.amazonaws.com:443/f"},
        {"s3://a.b/p",
         {"AWS_ENDPOINT_URL=", "AWS_DEFAULT_REGION=cn-north-1"},
         "https://s3.cn-north-1.amazonaws.com.cn:443/a.b/p/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL=http://[::1]/s3/"},
         "http://::1:80/s3/b/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL_S3=https://localhost:9",
          "AWS_S3_ADDRESSING_STYLE=virtual"},
         "https://b.localhost:9/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config"},
         "https://localhost:443/b/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL=", "AWS_ACCESS_KEY_ID=",
          "AWS_WEB_IDENTITY_TOKEN_FILE=token"},
         "https://sts.us-east-1.amazonaws.com:443/"},
    };

    sim_vfs_put(disk, "token", text_bytes("WEB"));
    sim_vfs_put(disk, "config",
                text_bytes("[default]\nendpoint_url=https://localhost"));
    way.fault = deny;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        way.variables = cases[i].variables;
        assert_int_equal(reopen(cases[i].url), 0);
        assert_int_equal(put("f"), -EACCES);
        assert_string_equal(way.last_url, cases[i].expected);
    }
}

/* If the endpoint were overlooked, the data would be sent to Amazon. */
TEST(test_shared_file_from_any_editor)
{
    static const char text[] = "[default]\rendpoint_url=https://localhost";
    uint8_t utf16[2 * sizeof(text)] = {0xff, 0xfe};
    const struct bytes files[] = {
        text_bytes("\357\273\277[default]\r\nendpoint_url=https://localhost"),
        text_bytes(text),
        {utf16, sizeof(utf16)},
    };

    for (size_t i = 0; text[i] != '\0'; i++) {
        utf16[2 + 2 * i] = (uint8_t)text[i];
    }
    way.fault = deny;
    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config");
    for_each_row (i, files) {
        sim_vfs_put(disk, "config", files[i]);
        assert_int_equal(reopen("s3://b"), 0);
        assert_int_equal(put("f"), -EACCES);
        assert_string_equal(way.last_url, "https://localhost:443/b/f");
        sim_vfs_remove(disk, "config");
    }
}

/* It may name an endpoint, so the requests must not go to AWS. */
TEST(test_unreadable_config_is_not_taken_for_empty)
{
    struct sim_fault fault = {
        .ops = SIM_CALL_OPEN, .rc = -EACCES, .forever = true};

    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "HOME=home");
    sim_vfs_put(disk, "home/.aws/config", text_bytes("[default]"));
    sim_vfs_fail(disk, fault);
    assert_int_equal(reopen("s3://b"), -EACCES);
    expect_message("home/.aws/config");

    fault.ops |= SIM_CALL_STAT; /* the home directory of another user */
    sim_vfs_fail(disk, fault);
    assert_int_equal(reopen("s3://b"), 0);
}

TEST(test_wrong_settings_are_refused_without_repeating_them)
{
    static const char *const urls[] = {"s3://",
                                       "s3:///p",
                                       "gs://b",
                                       "s3://KEY:SECRET@b/p",
                                       "s3://b/p?key=SECRET",
                                       "s3://b//p",
                                       "s3://b/p\r",
                                       "s3://b/p/..",
                                       "s3://b:9000/p"};
    static const char *const variables[] = {
        "AWS_ENDPOINT_URL=localhost:9",
        "AWS_ENDPOINT_URL=http://a:SECRET@localhost",
        "AWS_ENDPOINT_URL=unix://socket", "AWS_REGION=a.example/"};

    for (size_t i = 0; i < ARRAY_LEN(urls); i++) {
        assert_int_equal(reopen(urls[i]), ERR_INVALID);
        assert_null(strstr(em.text, "SECRET"));
    }
    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        way.variables = VARIABLES(variables[i]);
        assert_int_equal(reopen("s3://b"), ERR_INVALID);
        assert_null(strstr(em.text, "SECRET"));
    }
    sim_vfs_put(disk, "config", text_bytes("[default]\nservices = own"));
    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config");
    assert_int_equal(reopen("s3://b"), ERR_INVALID);
}

TEST(test_both_variables_select_a_profile)
{
    static const struct {
        const char *variables[2];
        const char *expected; /* NULL if the profile is refused */
    } cases[] = {
        {{"AWS_DEFAULT_PROFILE=a"}, "http://localhost:2/b/f"},
        {{"AWS_DEFAULT_PROFILE=a", "AWS_PROFILE=default"},
         "http://localhost:1/b/f"},
        {{"AWS_PROFILE=typo"}, NULL},
        {{"AWS_DEFAULT_PROFILE=typo"}, NULL},
    };

    sim_vfs_put(disk, "config",
                text_bytes("[default]\nendpoint_url=http://localhost:1\n"
                           "[profile a]\nendpoint_url=http://localhost:2\n"));
    for_each_row (i, cases) {
        way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config",
                                  cases[i].variables[0], cases[i].variables[1]);
        if (cases[i].expected == NULL) {
            assert_int_equal(reopen("s3://b"), ERR_INVALID);
            expect_message(cases[i].variables[0]);
        } else {
            assert_int_equal(reopen("s3://b"), 0);
            assert_int_equal(put("f"), 0);
            assert_string_equal(way.last_url, cases[i].expected);
        }
    }
}

TEST(test_nothing_is_contacted_without_credentials)
{
    way.variables = VARIABLES("AWS_ACCESS_KEY_ID=");
    assert_int_equal(put("f"), -EACCES);
    expect_message("no credentials");
    assert_int_equal(way.n_requests, 0);
}

TEST(test_shared_file_is_read_again_after_its_keys_were_replaced)
{
    way.variables =
        VARIABLES("AWS_ACCESS_KEY_ID=", "HOME=home", "AWS_PROFILE=x");
    sim_vfs_put(disk, "home/.aws/config",
                text_bytes("[profile x]\nregion = far"));
    sim_vfs_put(
        disk, "home/.aws/credentials",
        text_bytes(
            "[default]\naws_access_key_id=OTHER\n[ x ]\r\n# "
            "aws_access_key_id=OLD\r\naws_access_key_id = "
            "KEY\r\naws_secret_access_key=SECRET\r\n[y]\naws_session_token=T"));
    bucket.region = "far";
    assert_int_equal(reopen("s3://b"), 0);
    assert_int_equal(put("f"), 0);
    bucket.token = "T==";
    sim_vfs_remove(disk, "home/.aws/credentials");
    sim_vfs_put(disk, "home/.aws/credentials",
                text_bytes("[x]\naws_access_key_id=KEY\naws_secret_access_key="
                           "SECRET\naws_session_token=T=="));
    assert_int_equal(put("f"), 0);
}

TEST(test_quoted_values_are_named)
{
    static const char *const cases[][3] = {
        {"AWS_ACCESS_KEY_ID=", "aws_access_key_id = \"KEY\"\r\n",
         "aws_access_key_id has quotes"},
        {"AWS_ACCESS_KEY_ID=", "aws_secret_access_key='SECRET'",
         "aws_secret_access_key has quotes"},
        {"AWS_ACCESS_KEY_ID=", "aws_session_token=\342\200\234T\342\200\235",
         "aws_session_token has quotes"},
        {"AWS_ENDPOINT_URL=", "endpoint_url=\"https://localhost\"",
         "endpoint_url has quotes"},
        {"AWS_REGION=", "region='far'", "region has quotes"},
        {"AWS_DEFAULT_REGION='far'", "", "AWS_DEFAULT_REGION has quotes"},
        {"AWS_SECRET_ACCESS_KEY=\"SECRET\"", "",
         "AWS_SECRET_ACCESS_KEY has quotes"},
    };
    char text[100];

    for_each_row (i, cases) {
        (void)snprintf(text, sizeof(text), "[default]\n%s", cases[i][1]);
        sim_vfs_put(disk, "config", text_bytes(text));
        way.variables = VARIABLES(cases[i][0], "AWS_CONFIG_FILE=config");
        assert_true(reopen("s3://b") < 0 || put("f") < 0);
        expect_message(cases[i][2]);
        assert_int_equal(way.n_requests, 0);
        sim_vfs_remove(disk, "config");
    }

    /* The variables have the keys, so those in the file do not matter. */
    sim_vfs_put(disk, "config", text_bytes("[default]\naws_access_key_id='K'"));
    way.variables = VARIABLES("AWS_CONFIG_FILE=config");
    assert_int_equal(reopen("s3://b"), 0);
    assert_int_equal(put("f"), 0);
}

TEST(test_keys_of_web_identity_are_renewed)
{
    way.variables = VARIABLES("AWS_ACCESS_KEY_ID=", "AWS_ROLE_ARN=arn:role/a",
                              "AWS_WEB_IDENTITY_TOKEN_FILE=token");
    assert_int_equal(reopen("s3://b"), 0);
    assert_int_equal(put("f"), -EACCES);
    expect_message("open token");
    sim_vfs_put(disk, "token", text_bytes("WEB1\n"));
    bucket.web_token = "WEB1";
    bucket.token = "FIRST";
    assert_int_equal(put("f") + put("f"), 0);
    assert_int_equal(bucket.n_logins, 1);

    bucket.token = "SECOND"; /* the keys expire early */
    assert_int_equal(put("f"), 0);
    assert_int_equal(bucket.n_logins, 2);

    bucket.web_token = "WEB2"; /* STS refuses, but the keys are still valid */
    bucket.now_s += 1800;
    assert_int_equal(put("f") + put("f"), 0);
    assert_int_equal(bucket.n_logins, 3);

    bucket.token = "THIRD";
    assert_int_equal(put("f"), -EACCES);
    expect_message("InvalidIdentityToken");
    sim_vfs_set(disk, "token", 0, text_bytes("WEB2"));
    assert_int_equal(put("f"), 0);
}

#define POD_IDENTITY                                                           \
    "AWS_ACCESS_KEY_ID=", ("AWS_CONTAINER_CREDENTIALS_FULL_"                   \
                           "URI=" MEM_AGENT_URL)

TEST(test_keys_of_pod_identity_are_renewed_before_they_expire)
{
    way.variables =
        VARIABLES(POD_IDENTITY, "AWS_CONTAINER_AUTHORIZATION_TOKEN=UNUSED",
                  "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=token");
    assert_int_equal(put("f"), -EACCES);
    expect_message("open token");
    sim_vfs_put(disk, "token", text_bytes("POD1\n"));
    bucket.web_token = "POD1";
    bucket.token = "FIRST";
    assert_int_equal(put("f"), 0);
    bucket.now_s += 299;
    assert_int_equal(put("f"), 0);
    assert_int_equal(bucket.n_logins, 1);

    bucket.web_token = "POD2"; /* the agent refuses, but the keys are valid */
    bucket.now_s += 1;
    assert_int_equal(put("f") + put("f"), 0);
    assert_int_equal(bucket.n_logins, 2);

    bucket.token = "SECOND";
    assert_int_equal(put("f"), -EACCES);
    expect_message("FULL_URI: 127.0.0.1 responds 400");
    sim_vfs_set(disk, "token", 0, text_bytes("POD2"));
    assert_int_equal(put("f"), 0);
}

TEST(test_pod_identity_comes_after_the_profile)
{
    way.variables = VARIABLES(POD_IDENTITY, "AWS_CONFIG_FILE=config",
                              "AWS_CONTAINER_AUTHORIZATION_TOKEN=POD");
    sim_vfs_put(disk, "config",
                text_bytes("[default]\naws_access_key_id=KEY\n"
                           "aws_secret_access_key=SECRET"));
    assert_int_equal(put("f"), 0);
    assert_int_equal(bucket.n_logins, 0);
    sim_vfs_remove(disk, "config");
    bucket.web_token = "POD";
    bucket.token = "FIRST";
    assert_int_equal(put("f"), 0);
}

TEST(test_wrong_settings_of_pod_identity_contact_nothing)
{
    const char *const *cases[] = {
        VARIABLES("AWS_ACCESS_KEY_ID=",
                  "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/v2"),
        VARIABLES("AWS_CONTAINER_CREDENTIALS_FULL_URI=/v1", POD_IDENTITY),
        VARIABLES(POD_IDENTITY, "AWS_CONTAINER_AUTHORIZATION_TOKEN=a\nb"),
    };

    for_each_row (i, cases) {
        way.variables = cases[i];
        assert_int_equal(put("f"), -EACCES);
        assert_int_equal(way.n_requests, 0);
    }
}
