/* Goal: an outline is short, and proves the same chains as the whole listing.
 * Method: a bucket in memory with one base and a long chain of changes. */

#include "src/archive/listing_outline.h"

#include "src/archive/file_names.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/lib/mem_bucket.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define N_FILES 20000

static struct objstore_listing listing;
static struct archive_files files;

static void tear_down(void **state)
{
    archive_files_release(&files);
    objstore_listing_release(&listing);
}

FIXTURE(NULL, tear_down);

static struct point point_after(uint64_t number)
{
    return (struct point){number + 10, number + 77};
}

/* List the files 1 to N_FILES, except for `missing`. The first is a base. */
static void list(uint64_t missing, struct outline_exempt exempt)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct mem_bucket bucket;
    struct mem_link way;
    struct objstore *d;

    mem_bucket_init(&bucket);
    mem_link_init(&way, &bucket);
    for (uint64_t i = 1; i <= N_FILES; i++) {
        struct archive_file f = {.is_base = i == 1,
                                 .number = i,
                                 .from = point_after(i - 1),
                                 .to = point_after(i)};
        char *name = archive_file_name("c/1", &f);

        if (i != missing) {
            mem_bucket_put(&bucket, name, text_bytes("x"));
        }
        xfree(name);
    }
    assert_int_equal(
        objstore_open("s3://b", sim_vfs_base(disk), &way.system, &d, NULL), 0);
    assert_int_equal(outline_list(d, "c", exempt, &listing, NULL),
                     bucket.objects.n);
    archive_files_parse(&listing, &files);
    objstore_close(d);
    mem_bucket_release(&bucket);
    sim_vfs_free(disk);
}

TEST(test_long_chain_still_leads_to_its_base)
{
    int64_t size = 0;

    list(0, (struct outline_exempt){0});
    assert_in_range(files.n, 1, 5200);
    for (size_t i = 0; i < files.n; i++) {
        size += files.items[i].size;
    }
    assert_int_equal(size, N_FILES);
    assert_true(archive_files_have_base(&files, point_after(N_FILES)));
}

TEST(test_gap_stays_visible)
{
    list(12345, (struct outline_exempt){0});
    assert_false(archive_files_have_base(&files, point_after(N_FILES)));
    assert_true(archive_files_have_base(&files, point_after(12344)));
    assert_true(archive_files_have_base(&files, point_after(12330)));
}

TEST(test_exempt_files_keep_their_entries)
{
    list(0, (struct outline_exempt){"c/1", N_FILES - 2999});
    assert_in_range(files.n, 3000, 7200);
    assert_int_equal(files.items[files.n - 3000].number, N_FILES - 2999);
}
