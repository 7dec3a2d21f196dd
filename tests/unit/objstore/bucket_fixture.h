/* Gives each test an objstore in an empty bucket in memory. */

#ifndef TESTS_UNIT_OBJSTORE_BUCKET_FIXTURE_H
#define TESTS_UNIT_OBJSTORE_BUCKET_FIXTURE_H

#include "src/base/text.h"
#include "src/objstore/objstore.h"
#include "tests/lib/mem_bucket.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define VARIABLES(...) ((const char *const[]){__VA_ARGS__, NULL})

static struct sim_vfs *disk;
static struct mem_bucket bucket;
static struct mem_link way;
static struct objstore *objstore;
static struct errmsg em;

static inline int reopen(const char *url)
{
    objstore_close(objstore);
    objstore = NULL;
    return objstore_open(url, sim_vfs_base(disk), &way.system, &objstore, &em);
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
    objstore_close(objstore);
    objstore = NULL;
    mem_bucket_release(&bucket);
    sim_vfs_free(disk);
}

FIXTURE(set_up, tear_down);

static inline int put(const char *name)
{
    return objstore_put(objstore, name, text_bytes("small"), &em);
}

static inline void expect_message(const char *part)
{
    if (strstr(em.text, part) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", em.text, part);
    }
}

#endif /* TESTS_UNIT_OBJSTORE_BUCKET_FIXTURE_H */
