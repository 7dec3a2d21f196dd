/* Injects faults into the directory or bucket that holds an archive (see
 * places.h). Calls fail or hang, the power is cut, and files are lost. We can
 * also copy the archive while it is in use. */

#include "tests/sim/places.h"

#include <errno.h>

#include "src/base/alloc.h"

static uint32_t pick(struct place *p, uint32_t n)
{
    return choose(p->choices, SITE_FAULT, n);
}

/* --- calls and requests that fail --- */

/* Update a file of the list after a power failure. */
static void recover(struct place *p, struct place_file *f)
{
    struct buf content = {0};

    if (!place_get(p, f->name, &content)) {
        f->fate = f->fate == FATE_PRESENT ? FATE_UNSYNCED : f->fate;
    } else if (key_compare(buf_bytes(&content), buf_bytes(&f->content)) == 0) {
        f->fate = FATE_PRESENT;
    } else if (f->fate != FATE_DESTROYED) {
        checker_fail(p->checker, "I43", "a power failure damages %s", f->name);
    }
    buf_release(&content);
}

static void cut_power(struct place *p)
{
    struct rng rng;

    rng_seed(&rng, choose(p->choices, SITE_CRASH, 1 << 20));
    sim_vfs_crash(p->v.disk,
                  (enum sim_crash_mode)choose(p->choices, SITE_CRASH, 4), &rng);
    for (size_t i = 0; i < p->v.n; i++) {
        recover(p, &p->v.files[i]);
    }
    p->version++;
}

static const char *fail_directory(struct place *p)
{
    static const uint32_t calls[] = {SIM_CALL_SYNC, SIM_CALL_SYNC_DIR,
                                     SIM_CALL_WRITE, SIM_CALLS_CHANGE,
                                     SIM_CALLS_ALL};
    static const int errors[] = {-EIO, -ETIMEDOUT, -ESTALE, -EDQUOT, -EROFS};
    struct sim_fault fault = {.half = true};

    switch (pick(p, 4)) {
    case 0:
        cut_power(p);
        return "the archive loses power";
    case 1:
        p->is_failing = true;
        sim_vfs_set_capacity(p->v.disk,
                             sim_vfs_used(p->v.disk) + pick(p, 1024));
        return "the archive is full";
    default:
        fault.ops = calls[pick(p, ARRAY_LEN(calls))];
        fault.rc = errors[pick(p, ARRAY_LEN(errors))];
        fault.after = pick(p, 10);
        fault.forever = pick(p, 2) == 1;
        p->is_failing = true;
        sim_vfs_fail(p->v.disk, fault);
        return "the archive fails";
    }
}

static const char *fail_bucket(struct place *p)
{
    struct mem_bucket *b = &p->bucket;

    switch (pick(p, 8)) {
    case 0:
        b->forbids_deletion = true;
        return "the bucket forbids deletion";
    case 1:
        if (p->has_logins) {
            b->token = strcmp(b->token, "first") == 0 ? "second" : "first";
            return "the session token expires";
        }
        p->is_failing = true;
        b->key_id = "OTHER";
        return "the key is revoked";
    case 2:
        p->is_failing = true;
        b->is_missing = true;
        return "the bucket is missing";
    case 3:
    case 4:
        p->lists_slowly = true;
        return "listings of the bucket take minutes";
    default:
        p->is_failing = true;
        p->fault = (enum mem_fault)(1 + pick(p, MEM_N_FAULTS - 1));
        p->fault_percent = pick(p, 2) == 0 ? 100 : 30 + pick(p, 60);
        return "requests to the bucket fail";
    }
}

const char *place_fail(struct place *p)
{
    p->has_failed = true;
    if (pick(p, 8) == 7) {
        p->is_hung = true;
        return "the archive hangs";
    }
    return p->is_bucket ? fail_bucket(p) : fail_directory(p);
}

/* --- files that are lost --- */

static void destroy(const struct place *p, struct place_file *f)
{
    f->fate = FATE_DESTROYED;
    place_tell(p, 0, "loses", f->name);
}

/* Remove the files that were written from the second `from` until `to`. */
static void remove_files(struct place *p, int64_t from, int64_t to)
{
    for (size_t i = 0; i < p->v.n; i++) {
        struct place_file *f = &p->v.files[i];

        if (f->fate == FATE_PRESENT && f->written_s >= from &&
            f->written_s < to) {
            place_remove(p, f->name);
            destroy(p, f);
        }
    }
}

static void shorten(struct place *p, struct place_file *f)
{
    if (f->fate == FATE_PRESENT) {
        size_t len = pick(p, (uint32_t)f->content.len);

        place_set(p, f->name, (struct bytes){f->content.data, len});
        destroy(p, f);
    }
}

static void make_dir(struct place *p, const char *path)
{
    char *file = vfs_join(path, "file");

    sim_vfs_put(p->v.disk, file, (struct bytes){0});
    sim_vfs_remove(p->v.disk, file);
    xfree(file);
}

static void unmount(struct place *p)
{
    p->away = p->v;
    p->v = (struct medium){.disk = sim_vfs_new()};
    make_dir(p, PLACE_DIR);
}

const char *place_harm(struct place *p)
{
    struct place_file *f;

    if (p->v.n == 0) {
        return "the archive has nothing to lose";
    }
    f = &p->v.files[p->v.n - 1 - pick(p, (uint32_t)p->v.n)];
    p->has_failed = p->has_lost_files = true;
    p->version++;
    switch (pick(p, p->is_bucket || p->away.disk != NULL ? 4 : 7)) {
    case 0:
        remove_files(p, f->written_s, f->written_s + 1);
        return "some files of the archive disappear";
    case 1:
        shorten(p, f);
        return "a file of the archive becomes shorter";
    case 2:
        remove_files(p, 0, f->written_s);
        return "a lifecycle rule deletes old files";
    case 3:
        remove_files(p, f->written_s, INT64_MAX);
        return "the archive is set back";
    case 4:
        unmount(p);
        medium_release(&p->away);
        return "the share is lost for good";
    default:
        unmount(p);
        return "the share is away";
    }
}

void place_clean_up(struct place *p)
{
    for (size_t i = 0; i < p->v.n; i++) {
        const struct place_file *f = &p->v.files[i];
        struct buf rest = {0};

        if (f->fate == FATE_DESTROYED && (f->is_orphan || p->is_bucket) &&
            place_get(p, f->name, &rest)) {
            place_remove(p, f->name);
        }
        buf_release(&rest);
    }
}

void place_make_folder(struct place *p, const char *cluster)
{
    char *path = vfs_join(PLACE_DIR, cluster);

    make_dir(p, path);
    xfree(path);
}

void place_heal(struct place *p)
{
    if (p->away.disk != NULL) {
        medium_release(&p->v);
        p->v = p->away;
        p->away = (struct medium){0};
        p->version++;
    }
    sim_vfs_heal(p->v.disk);
    sim_vfs_set_capacity(p->v.disk, UINT64_MAX);
    p->fault = MEM_NO_FAULT;
    p->bucket.key_id = "KEY";
    p->bucket.is_missing = false;
    p->is_failing = p->is_hung = p->lists_slowly = false;
}

/* --- copies --- */

void place_begin_copy(const struct place *from, struct place *to)
{
    struct medium *v = &to->v;

    place_init(to, from->checker, from->choices, false);
    place_set_keys(to, from->keys[0] != NULL);
    to->has_lost_files = true; /* the list lacks deleted files */
    v->files = xgrow(NULL, &v->cap, from->v.n + 1, sizeof(*v->files));
    for (size_t i = 0; i < from->v.n; i++) {
        struct place_file f = from->v.files[i];

        if (f.fate == FATE_PRESENT) {
            f.f.name = f.name = xstrdup(f.name);
            buf_init(&f.content, BUF_UNLIMITED);
            v->files[v->n++] = f;
        }
    }
}

void place_end_copy(struct place *from, struct place *to)
{
    for (size_t i = 0; i < to->v.n; i++) {
        struct place_file *f = &to->v.files[i];

        if (place_get(from, f->name, &f->content)) {
            place_set(to, f->name, buf_bytes(&f->content));
        } else if (f->keep_s != 0 || from->has_failed) {
            f->fate = FATE_DESTROYED;
        }
    }
}
