/* Runs raftexample-dump on a disk in memory (see dump_rig.h). */

#include "tests/lib/dump_rig.h"

#include "src/base/alloc.h"
#include "src/dump/dump.h"
#include "tests/lib/asserts.h"

void dump_set_up(void **state)
{
    struct dump_rig *r = xcalloc(1, sizeof(*r));

    r->v = sim_vfs_new();
    r->fs = sim_vfs_base(r->v);
    buf_init(&r->out, BUF_UNLIMITED);
    assert_int_equal(vfs_mkdir(r->fs, "data"), 0);
    *state = r;
}

void dump_tear_down(void **state)
{
    struct dump_rig *r = *state;

    sim_vfs_free(r->v);
    buf_release(&r->out);
    xfree(r);
}

static void capture(void *ctx, struct bytes text)
{
    struct dump_rig *r = ctx;

    assert_true(text.len == 0 || text.data[text.len - 1] == '\n');
    buf_append(&r->out, text.data, text.len);
}

int dump_dir(struct dump_rig *r, const char *path, bool json)
{
    struct dump_options o = {r->fs, path, json, capture, r};

    buf_reset(&r->out);
    r->em.text[0] = '\0';
    return dump_run(&o, &r->em);
}

void assert_dumped(struct dump_rig *r, const char *what)
{
    assert_contains(buf_cstr(&r->out), what);
}
