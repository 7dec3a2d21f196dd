/* Goal: readers end with an answer or a message, whatever the names and heads
 * of an archive claim, even circles of points or parents. Method: the input
 * describes files with a few clusters, points and times, so that many meet. */

#include "src/archive/retention.h"
#include "src/archive/point_in_time.h"
#include "src/archive/view_history.h"
#include "src/base/alloc.h"
#include "tests/fuzz/lib/fuzz.h"
#include "tests/lib/archive_base.h"
#include "tests/lib/sim_vfs.h"

#define SECOND    INT64_C(1797948000) /* 2026-12-22T14:00:00Z */
#define FILES_MAX 10

static struct point take_point(struct fuzz_input *in)
{
    uint8_t byte = fuzz_byte(in);
    struct point p = {1 + byte % 4U, byte / 4U % 5};

    return p.sum == 4 ? point_of_restore(p.revision) : p;
}

static void put_base(struct vfs *fs, const char *path, uint64_t revision)
{
    struct kvstore *s = kvstore_new(1);

    kvstore_begin_revisions(s);
    kvstore_go_on_at(s, revision);
    archive_base_put(fs, path, s);
    kvstore_free(s);
}

/* Write lines that lead to f->to: a deletion for each revision, and a step. */
static void put_changes(struct vfs *fs, const char *path,
                        const struct archive_file *f,
                        const struct file_head *head)
{
    struct line l = {.kind = LINE_DELETION,
                     .second = f->since,
                     .revision = f->from.revision,
                     .pair.key = {(const uint8_t *)"/k", 2}};
    struct buf text = {0};

    file_head_print(&text, head);
    while (l.revision < f->to.revision) {
        l.revision++;
        line_print(&text, &l);
    }
    l.kind = LINE_USERS;
    l.sum = f->to.sum;
    line_print(&text, &l);
    archive_stream_append(fs, path, buf_bytes(&text));
    buf_release(&text);
}

static void put_file(struct vfs *fs, uint64_t number, struct fuzz_input *in)
{
    uint8_t writer = fuzz_byte(in);
    uint8_t kind = fuzz_byte(in) % 8;
    struct file_head head = {.keep_s = 1};
    struct archive_file f = {.number = number, .is_base = kind < 2};

    memset(head.cluster, 'a' + writer % 3, sizeof(head.cluster) - 1);
    if (writer >= 128) {
        memset(head.parent.cluster, 'a' + writer / 3 % 3,
               sizeof(head.cluster) - 1);
        head.parent.point = take_point(in);
    }
    f.from = take_point(in);
    f.to = take_point(in);
    f.since = SECOND + fuzz_byte(in);
    f.until = SECOND + fuzz_byte(in);
    char *folder = xasprintf("ar/%s/%d", head.cluster, writer / 9 % 2);
    char *path = kind == 7 ? archive_old_path(folder, f.from.revision)
                           : archive_file_name(folder, &f);

    if (f.is_base) {
        put_base(fs, path, f.to.revision);
    } else {
        put_changes(fs, path, &f, &head);
    }
    xfree(path);
    xfree(folder);
}

static void use_change(void *arg, const struct kv_change *c, int64_t second,
                       struct bytes by)
{
    (void)arg;
    (void)second;
    fuzz_use(c->pair.key);
    fuzz_use(by);
}

static void view(struct vfs *fs, const struct archive_state *s)
{
    struct timeline t;

    timeline_read(&(struct timeline_query){.fs = fs,
                                           .dir = "ar",
                                           .history = s->dir,
                                           .revision = s->revision,
                                           .sum = s->sum,
                                           .bytes_max = UINT64_MAX},
                  &t);
    kvstore_free(t.store);
    revision_times_release(&t.origins);
    buf_release(&t.notes);
}

static void query(const struct archive_query *q)
{
    struct archive_state state;
    struct errmsg em = {{0}};

    if (archive_read(q, &state, &em) == 0) {
        ASSERT(state.store != NULL);
        view(q->fs, &state);
    } else {
        ASSERT(em.text[0] != '\0');
    }
    archive_state_release(&state);
}

/* Check that nothing has expired before the time of the first file. */
static void expire(struct vfs *fs)
{
    struct expired_files expired;
    struct errmsg em;
    struct objstore *d;
    int rc = objstore_open("ar", fs, NULL, &d, &em);

    ASSERT(rc == 0);
    rc = archive_expired_files(d, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa/0", 1,
                               SECOND, &expired, &em);
    ASSERT(rc < 0 || expired.own.n + expired.leftovers.n == 0);
    expired_files_release(&expired);
    objstore_close(d);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct fuzz_input in = {data, len};
    struct sim_vfs *v = sim_vfs_new();
    struct archive_query q = {.fs = sim_vfs_base(v), .dir = "ar"};
    uint8_t choice = fuzz_byte(&in);
    struct archive_moment moment = {.second = SECOND + choice};

    if (choice < 64) {
        moment = (struct archive_moment){.revision = choice % 5U};
    }
    for (uint64_t i = 1; i <= FILES_MAX && in.left > 0; i++) {
        put_file(q.fs, i, &in);
    }
    q.at = moment;
    query(&q);
    q.at = (struct archive_moment){0};
    q.since = moment;
    q.cb = use_change;
    q.refuses_lost = choice % 2 == 1;
    query(&q);
    expire(q.fs);
    sim_vfs_free(v);
    return 0;
}
