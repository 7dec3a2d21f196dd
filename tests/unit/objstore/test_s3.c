/* Goal: a bucket keeps the promises of an objstore, and each refusal is
 * explained. Method: a bucket in memory with faults, or fixed responses.
 * Nothing connects. tests/foreign/buckets compares the requests with
 * botocore's, and sends them to real servers. */

#include "src/objstore/objstore.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/rng.h"
#include "tests/unit/objstore/bucket_fixture.h"

#define CONTENT "twenty-one bytes long"

/* Read a file. If that succeeds, it must have this content. */
static int get(const char *name, struct bytes expected)
{
    struct buf b = {0};

    int rc = objstore_get(objstore, name, &b, &em);

    assert_true(rc < 0 || bytes_equal(buf_bytes(&b), expected));
    buf_release(&b);
    return rc;
}

static int count_files(const char *folder)
{
    struct objstore_listing l;
    int rc = objstore_list(objstore, folder, &l, &em);

    rc = rc < 0 ? rc : (int)l.n;
    objstore_listing_release(&l);
    return rc;
}

/* --- files --- */

TEST(test_files_of_all_sizes_around_parts)
{
    for (size_t len = 0; len <= strlen(CONTENT); len++) {
        struct bytes content = {(const uint8_t *)CONTENT, len};

        bucket.n_puts = bucket.n_gets = 0;
        assert_int_equal(objstore_put(objstore, "a b/ü&<+%", content, &em), 0);
        assert_non_null(mem_bucket_find(&bucket, "p/a b/ü&<+%"));
        assert_int_equal(get("a b/ü&<+%", content), 0);
        assert_int_equal(bucket.n_puts, max_size(1, (len + 7) / 8));
        assert_int_equal(bucket.n_gets, bucket.n_puts);
        assert_int_equal(count_files("a b"), 1);
    }
    assert_int_equal(objstore_delete(objstore, "a b/ü&<+%", &em), 0);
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
    objstore->list_max = 2001;
    assert_int_equal(count_files("a"), 2001);
    assert_int_equal(count_files(""), ERR_TOO_LARGE);
}

TEST(test_listing_returns_any_name_as_it_is)
{
    static const char name[] = "a +%41/ +%41&amp;\001\r\nü";
    struct objstore_listing l;

    assert_int_equal(put(name), 0);
    assert_int_equal(objstore_list(objstore, "a +%41", &l, &em), 0);
    assert_int_equal(l.n, 1);
    assert_string_equal(l.items[0].name, name);
    objstore_listing_release(&l);
}

static int print_name(void *ctx, const char *name, int64_t size,
                      struct errmsg *why)
{
    buf_printf(ctx, "%s ", name);
    return 0;
}

TEST(test_shallow_scan_skips_the_files_in_folders)
{
    struct buf names = {0};
    struct objstore_scan scan = {"a", print_name, &names, .is_shallow = true};

    bucket.page_size = 2;
    for (int i = 0; i < 30; i++) {
        char name[32];

        (void)snprintf(name, sizeof(name), "a/%d/%d", i % 3, i);
        assert_int_equal(put(name), 0);
    }
    for (int i = 0; i < 2; i++) {
        bucket.ignores_delimiter = i == 1;
        bucket.n_lists = 0;
        assert_int_equal(objstore_scan(objstore, &scan, &em), 0);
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
        int rc = objstore_put(objstore, "f", content, &em);
        struct mem_object *o = mem_bucket_find(&bucket, "p/f");
        int n = count_files("");

        n_failed += rc < 0;
        assert_true(o == NULL ? rc < 0
                              : bytes_equal(buf_bytes(&o->content), content));
        assert_true(n < 0 || n == 1 + (o != NULL));
        assert_true(get("f", content) != -ENOENT || o == NULL);
        way.fault = NULL;
        assert_int_equal(objstore_sweep(objstore, "", &em), 0);
        assert_int_equal(bucket.uploads.n, 0);
        mem_bucket_remove(&bucket, "p/f");
    }
    assert_in_range(n_failed, 50, 250);
}

TEST(test_interrupted_upload_is_aborted_or_swept)
{
    struct objstore_upload *u = objstore_create(objstore, "a/f");

    assert_int_equal(vfs_pwrite(&u->file, CONTENT, 9, 0), 0);
    objstore_abandon(u);
    assert_int_equal(bucket.uploads.n, 0);
    u = objstore_create(objstore, "a/f");
    assert_int_equal(vfs_pwrite(&u->file, CONTENT, 9, 0), 0);
    objstore_cancel(objstore);
    assert_int_equal(objstore_finish(u, &em), ERR_STOPPED);
    assert_int_equal(reopen("s3://b/p"), 0);
    assert_int_equal(objstore_sweep(objstore, "b", &em), 0);
    assert_int_equal(bucket.uploads.n, 1);
    assert_int_equal(objstore_sweep(objstore, "a", &em), 0);
    assert_int_equal(bucket.uploads.n + bucket.objects.n, 0);
}

static int put_if_missing(const char *name, const char *content)
{
    struct objstore_upload *u = objstore_create(objstore, name);

    u->keeps_existing = true;
    assert_int_equal(vfs_pwrite(&u->file, content, strlen(content), 0), 0);
    return objstore_finish(u, &em);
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
        objstore_read_ahead(objstore, (const char *[]){"f"}, 1);
        assert_int_equal(get("f", text_bytes("")), -EREMOTE);
        assert_int_equal(count_files(""), 1);
        assert_int_equal(objstore_delete(objstore, "f", &em), 0);
    }
    assert_int_equal(way.slept_ms, 0);
}

TEST(test_file_that_disappears_while_it_is_read)
{
    struct vfs_file *f;
    char bytes[32];

    mem_bucket_put(&bucket, "p/f", text_bytes(CONTENT));
    assert_int_equal(objstore_read(objstore, "f", &f, &em), 0);
    mem_bucket_put(&bucket, "p/f", text_bytes(CONTENT "!"));
    assert_int_equal(vfs_pread(f, bytes, sizeof(bytes), 0), -EIO);
    mem_bucket_remove(&bucket, "p/f");
    assert_int_equal(vfs_pread(f, bytes, sizeof(bytes), 0), -ENOENT);
    objstore_read_failed(objstore, "f", -ENOENT, &em);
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
        assert_int_equal(
            objstore_put(objstore, names[i], text_bytes(names[i]), &em), 0);
    }
    objstore_read_ahead(objstore, names, ARRAY_LEN(names));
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
    assert_int_equal(objstore_delete(objstore, "f", &em), -EACCES);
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
    struct objstore_listing l;

    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 200;
    fixed_answer =
        "<ListBucketResult><Contents><Key>p/+%41&#x1;</Key><Size>1</"
        "Size></Contents><IsTruncated>false</IsTruncated></ListBucketResult>";
    assert_int_equal(objstore_list(objstore, "", &l, &em), 0);
    assert_string_equal(l.items[0].name, "+%41\001");
    objstore_listing_release(&l);
}

TEST(test_upload_without_an_id_sends_no_part)
{
    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 200;
    fixed_answer = "<UploadId></UploadId>";
    assert_int_equal(objstore_put(objstore, "f", text_bytes(CONTENT), &em),
                     -EIO);
    expect_message("no UploadId");
}

#define PAGE(items)                                                            \
    ("<ListBucketResult><IsTruncated>false</IsTruncated>" items                \
     "</ListBucketResult>")
#define FILE_F "<Key>p/f</Key><Size>1</Size>"

TEST(test_a_listing_is_understood_or_refused)
{
    static const struct {
        const char *answer;
        int n_files;
    } cases[] = {
        {PAGE(""), 0},
        {PAGE("<KeyCount>0</KeyCount><Prefix/>"), 0},
        {PAGE("<KeyCount>1</KeyCount><Contents>" FILE_F "</Contents>"), 1},
        {PAGE("<Contents xmlns=\"http://a/b/\">" FILE_F "</Contents >"), 1},
        {PAGE("<Contents\n>" FILE_F "</Contents>"), 1},
        {PAGE("<s3:Contents><s3:Key>p/f</s3:Key><s3:Size>1</s3:Size></"
              "s3:Contents>"),
         1},
        {PAGE("<KeyCount>1</KeyCount>"), -EIO},
        {PAGE("<Object>" FILE_F "</Object>"), -EIO},
        {PAGE("<Contents>" FILE_F), -EIO},
        {PAGE("<Contents/>"), -EIO},
        {PAGE("<Contents>" FILE_F FILE_F "</Contents>"), -EIO},
        {PAGE("<Contents><Key>p/f</Key></Contents>"), -EIO},
        {PAGE("<Contents><Key>q</Key><Size>1</Size></Contents>"), -EIO},
        {PAGE("<Contents><Key>p/<![CDATA[f]]></Key><Size>1</Size></Contents>"),
         -EIO},
        {PAGE("<CommonPrefixes><Prefix>p/a/</Prefix></CommonPrefixes>"), -EIO},
        {"<ListBucketResult></ListBucketResult>", -EIO},
        {"<ListBucketResult><Contents>" FILE_F "</Contents></ListBucketResult>",
         -EIO},
        {"<ListBucketResult><IsTruncated>1</IsTruncated></ListBucketResult>",
         -EIO},
        {"<ListAllMyBucketsResult></ListAllMyBucketsResult>", -EIO},
        {"{}", -EIO},
        {"", -EIO},
    };

    way.system.exchange = respond_alike;
    assert_int_equal(reopen("s3://b/p"), 0);
    fixed_status = 200;
    for_each_row (i, cases) {
        fixed_answer = cases[i].answer;
        assert_int_equal(count_files(""), cases[i].n_files);
    }
}

TEST(test_odd_responses_are_never_a_success)
{
    static const char *const listings[] = {
        "<html>welcome</html>",
        "<ListBucketResult><Contents><Key>p/f</Key><Size>1</Size></Contents>",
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
