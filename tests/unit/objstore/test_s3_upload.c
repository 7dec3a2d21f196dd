/* Goal: after a lost response, an upload never takes its own file for that of
 * another, or the other way round. Method: each request of an upload fails in
 * turn, in buckets in memory that grant different rights. */

#include "src/objstore/objstore.h"

#include <errno.h>

#include "src/base/text.h"
#include "tests/lib/mem_bucket.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

/* With parts of 8 bytes, these are single PUTs and multipart uploads. */
static const char *const contents[] = {"", "small", "just two parts..",
                                       "twenty-one bytes long"};

/* The store executes the request, but the client does not learn that. */
static const enum mem_fault losses[] = {MEM_LOSE_RESPONSE, MEM_SILENCE,
                                        MEM_GATEWAY_TIMEOUT};

static const struct setup {
    bool forbids_reading;
    bool forbids_listing;
    bool uses_kms;
    bool can_prove; /* that a file is our own */
} setups[] = {
    {.can_prove = true},
    {.uses_kms = true, .can_prove = true},
    {.forbids_listing = true, .can_prove = true},
    {.forbids_reading = true, .can_prove = true},
    {.forbids_reading = true, .uses_kms = true},
    {.forbids_reading = true, .forbids_listing = true},
};

static struct sim_vfs *disk;
static struct mem_bucket bucket;
static struct mem_link way;
static struct objstore *objstore;
static struct errmsg em;

/* Request number `failing` gets `fault`. The first one has the number 0. */
static uint64_t failing;
static enum mem_fault fault;

static enum mem_fault fail_one(void *ctx, const struct s3_exchange *x)
{
    return way.n_requests == failing ? fault : MEM_NO_FAULT;
}

static void set_up(void **state)
{
    disk = sim_vfs_new();
    mem_bucket_init(&bucket);
    mem_link_init(&way, &bucket);
    way.system.part_bytes = 8;
    way.fault = fail_one;
    assert_int_equal(objstore_open("s3://b/p", sim_vfs_base(disk), &way.system,
                                   &objstore, &em),
                     0);
}

static void tear_down(void **state)
{
    objstore_close(objstore);
    mem_bucket_release(&bucket);
    sim_vfs_free(disk);
}

FIXTURE(set_up, tear_down);

static void empty_bucket(const struct setup *setup)
{
    mem_bucket_release(&bucket);
    mem_bucket_init(&bucket);
    bucket.forbids_reading = setup->forbids_reading;
    bucket.forbids_listing = setup->forbids_listing;
    bucket.uses_kms = setup->uses_kms;
}

/* Return the number of the request that makes the file appear. */
static uint64_t last_request(const char *content)
{
    size_t n_parts = (strlen(content) + 7) / 8;

    return n_parts <= 1 ? 0 : n_parts + 1;
}

static int upload(const char *content, bool keeps_existing)
{
    struct objstore_upload *u = objstore_create(objstore, "f");

    way.n_requests = 0;
    u->keeps_existing = keeps_existing;
    u->rc = vfs_pwrite(&u->file, content, strlen(content), 0);
    return objstore_finish(u, &em);
}

static void expect_content(const char *content)
{
    const struct mem_object *o = mem_bucket_find(&bucket, "p/f");

    assert_non_null(o);
    assert_true(text_is(buf_bytes(&o->content), content));
}

static void expect_doubt(int rc)
{
    assert_int_equal(rc, -EIO);
    assert_non_null(strstr(em.text, "may have succeeded"));
    assert_null(strstr(em.text, "exists"));
    assert_null(strstr(em.text, "discarded"));
}

static void lose_each_response(const struct setup *setup, const char *content,
                               bool keeps_existing)
{
    uint64_t last = last_request(content);
    bool is_last_repeatable = last == 0 && !keeps_existing;

    for (failing = 0; failing <= last; failing++) {
        empty_bucket(setup);
        int rc = upload(content, keeps_existing);

        expect_content(content);
        if (failing < last || is_last_repeatable || setup->can_prove) {
            assert_int_equal(rc, 0);
        } else {
            expect_doubt(rc);
        }
    }
}

TEST(test_own_file_is_recognized_or_reported_as_unknown)
{
    for_each_row (i, setups) {
        for_each_row (j, contents) {
            for_each_row (k, losses) {
                fault = losses[k];
                lose_each_response(&setups[i], contents[j], false);
                lose_each_response(&setups[i], contents[j], true);
            }
        }
    }
}

static enum mem_fault fail_later_writes(void *ctx, const struct s3_exchange *x)
{
    bool is_write = strcmp(x->method, "GET") != 0;

    return is_write && way.n_requests >= failing ? fault : MEM_NO_FAULT;
}

TEST(test_own_file_is_recognized_if_all_responses_are_lost)
{
    way.fault = fail_later_writes;
    fault = MEM_GATEWAY_TIMEOUT;
    for_each_row (i, setups) {
        for_each_row (j, contents) {
            empty_bucket(&setups[i]);
            failing = last_request(contents[j]);
            int rc = upload(contents[j], true);

            expect_content(contents[j]);
            if (setups[i].can_prove) {
                assert_int_equal(rc, 0);
            } else {
                expect_doubt(rc);
            }
        }
    }
}

static enum mem_fault forbid_overwriting(void *ctx, const struct s3_exchange *x)
{
    if (strcmp(x->method, "PUT") == 0 && bucket.objects.n > 0) {
        return MEM_DENY;
    }
    return way.n_requests == 0 ? MEM_LOSE_RESPONSE : MEM_NO_FAULT;
}

TEST(test_own_file_is_recognized_if_it_may_not_be_overwritten)
{
    way.fault = forbid_overwriting;
    assert_int_equal(upload("small", false), 0);
    assert_int_equal(upload("other", false), -EACCES);
}

TEST(test_file_of_another_is_never_taken_for_ours)
{
    static const struct {
        const char *ours;
        const char *theirs;
    } cases[] = {
        {"small", "smalL"},
        {"small", "small, and more"},
        {"", "1"},
        {"twenty-one bytes long", "twenty-one bytes lonG"},
    };

    fault = MEM_LOSE_RESPONSE;
    for_each_row (i, setups) {
        for_each_row (j, cases) {
            empty_bucket(&setups[i]);
            mem_bucket_put(&bucket, "p/f", text_bytes(cases[j].theirs));
            failing = last_request(cases[j].ours);
            int rc = upload(cases[j].ours, true);

            expect_content(cases[j].theirs);
            if (setups[i].forbids_reading) {
                expect_doubt(rc);
            } else {
                assert_int_equal(rc, -EEXIST);
            }
        }
    }
}

/* A lifecycle rule aborts the upload just before we complete it. */
static enum mem_fault discard_upload(void *ctx, const struct s3_exchange *x)
{
    if (way.n_requests == failing) {
        bucket.uploads.items[0].id = 0;
    }
    return fail_one(ctx, x);
}

TEST(test_discarded_upload_is_never_a_success)
{
    const char *content = "twenty-one bytes long";

    way.fault = discard_upload;
    failing = last_request(content);
    fault = MEM_NO_FAULT;
    assert_int_equal(upload(content, false), -EIO);
    assert_non_null(strstr(em.text, "discarded"));

    fault = MEM_LOSE_REQUEST;
    empty_bucket(&setups[0]);
    mem_bucket_put(&bucket, "p/f2", text_bytes(content));
    expect_doubt(upload(content, false));

    empty_bucket(&setups[0]);
    mem_bucket_put(&bucket, "p/f", text_bytes("an older file, as big"));
    expect_doubt(upload(content, false));
}

TEST(test_clear_refusal_leaves_no_doubt)
{
    empty_bucket(
        &(struct setup){.forbids_reading = true, .forbids_listing = true});
    mem_bucket_put(&bucket, "p/f", text_bytes("theirs"));
    failing = 0;
    fault = MEM_CONFLICT;
    assert_int_equal(upload("ours", true), -EEXIST);
    assert_int_equal(way.n_requests, 2);
}

TEST(test_conflict_repeats_a_put_but_ends_a_multipart_upload)
{
    const char *large = "twenty-one bytes long";

    fault = MEM_CONFLICT;
    failing = last_request(large);
    assert_int_equal(upload(large, true), -EIO);
    assert_non_null(strstr(em.text, "at the same time"));
    assert_int_equal(bucket.uploads.n + bucket.objects.n, 0);
    failing = 0;
    assert_int_equal(upload("small", true), 0);
}

TEST(test_error_after_the_status_200_is_repeated)
{
    const char *large = "twenty-one bytes long";

    fault = MEM_LATE_ERROR;
    failing = last_request(large);
    assert_int_equal(upload(large, true), 0);
    expect_content(large);
}

TEST(test_limits_of_amazon_are_named)
{
    fault = MEM_NO_FAULT;
    bucket.part_bytes_min = 9;
    assert_int_equal(upload("twenty-one bytes long", false), -EIO);
    assert_non_null(strstr(em.text, "EntityTooSmall"));
    assert_int_equal(bucket.uploads.n + bucket.objects.n, 0);
}

TEST(test_lost_response_to_a_sweep_or_a_deletion_is_no_error)
{
    fault = MEM_LOSE_RESPONSE;
    failing = 0; /* the upload is created twice */
    assert_int_equal(upload("twenty-one bytes long", false), 0);
    assert_int_equal(bucket.uploads.n, 1);

    failing = way.n_requests + 1; /* the abort, which follows the listing */
    assert_int_equal(objstore_sweep(objstore, "", &em), 0);
    assert_int_equal(bucket.uploads.n, 0);

    failing = way.n_requests;
    assert_int_equal(objstore_delete(objstore, "f", &em), 0);
    assert_int_equal(bucket.objects.n, 0);
}
