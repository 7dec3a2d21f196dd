/* Stores an archive, and keeps a list of every file that was put into it (see
 * places.h). */

#include "tests/sim/places.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/sim/record.h"
#include "tests/lib/test_keys.h"
#include "src/archive/encrypted_names.h"
#include "src/objstore/age_header.h"

#define BUCKET "bucket"

void place_set_keys(struct place *p, bool is_encrypted)
{
    static const char *const files[] = {KEY_A "\n" KEY_B, KEY_B "\n" KEY_A};

    rng_seed(&p->key_rng, 1);
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        age_keys_free(p->keys[i]);
        p->keys[i] = is_encrypted ? test_keys_new(files[i], &p->key_rng) : NULL;
    }
}

void place_init(struct place *p, struct checker *checker, struct choices *c,
                bool is_bucket)
{
    static const char *const web_identity[] = {
        "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_ROLE_ARN=role",
        "AWS_WEB_IDENTITY_TOKEN_FILE=token", NULL};
    static const char *const pod_identity[] = {
        "AWS_ACCESS_KEY_ID=",
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI=" MEM_AGENT_URL),
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=token", NULL};

    *p = (struct place){.checker = checker,
                        .choices = c,
                        .is_bucket = is_bucket,
                        .v.disk = sim_vfs_new()};
    mem_bucket_init(&p->bucket);
    place_set_keys(p, choose_percent(c, SITE_SWARM, 20));
    if (is_bucket && choose(c, SITE_SWARM, 2) == 1) {
        p->bucket.page_size = choose_between(c, SITE_SWARM, 5, 30);
    }
    if (is_bucket && choose(c, SITE_SWARM, 3) == 2) {
        p->has_logins = true;
        p->vars = choose(c, SITE_SWARM, 2) == 0 ? web_identity : pod_identity;
        p->bucket.token = "first";
        p->bucket.web_token = "pod";
        sim_vfs_put(p->v.disk, "token", text_bytes("pod"));
    }
    p->bucket.uses_kms = is_bucket && choose(c, SITE_SWARM, 2) == 1;
}

void medium_release(struct medium *v)
{
    for (size_t i = 0; i < v->n; i++) {
        xfree(v->files[i].name);
        buf_release(&v->files[i].content);
    }
    xfree(v->files);
    sim_vfs_free(v->disk);
    *v = (struct medium){0};
}

void place_release(struct place *p)
{
    medium_release(&p->v);
    medium_release(&p->away);
    mem_bucket_release(&p->bucket);
    xfree(p->spots);
    place_set_keys(p, false);
}

const char *place_location(const struct place *p)
{
    return p->is_bucket ? "s3://" BUCKET "/" PLACE_DIR : PLACE_DIR;
}

void place_tell(const struct place *p, uint64_t id, const char *what,
                const char *text)
{
    if (getenv("SIM_LOG") != NULL) {
        (void)printf("%" PRIi64 " s, archive of node %d: %s %s\n",
                     p->bucket.now_s, (int)id, what, text);
    }
}

/* --- direct access --- */

bool place_get(struct place *p, const char *name, struct buf *out)
{
    char *path = vfs_join(PLACE_DIR, name);
    const struct mem_object *o = mem_bucket_find(&p->bucket, path);
    bool exists = o != NULL || sim_vfs_size(p->v.disk, path) >= 0;

    if (o != NULL) {
        buf_append(out, o->content.data, o->content.len);
    } else if (exists) {
        size_t len;
        uint8_t *content = sim_vfs_get(p->v.disk, path, &len);

        buf_append(out, content, len);
        xfree(content);
    }
    xfree(path);
    return exists;
}

void place_set(struct place *p, const char *name, struct bytes content)
{
    char *path = vfs_join(PLACE_DIR, name);

    if (p->is_bucket) {
        mem_bucket_put(&p->bucket, path, content);
    } else {
        sim_vfs_put(p->v.disk, path, content);
    }
    xfree(path);
}

void place_remove(struct place *p, const char *name)
{
    char *path = vfs_join(PLACE_DIR, name);

    if (p->is_bucket) {
        mem_bucket_remove(&p->bucket, path);
    } else {
        sim_vfs_remove(p->v.disk, path);
    }
    xfree(path);
}

/* --- the order of points --- */

static struct spot spot_of(const struct place *p, struct point point)
{
    /* The first sight counts, because a copy has indexes of its own later. */
    for (size_t i = 0; i < p->n_spots; i++) {
        if (point_equal(p->spots[i].point, point)) {
            return p->spots[i];
        }
    }
    return (struct spot){point, point_is_first(point)};
}

void place_see(struct place *p, struct point point, uint64_t index)
{
    /* Many clusters have the same first point, which has the rank 1. */
    if (point.sum != 0 && !point_is_first(point) &&
        (p->n_spots == 0 ||
         !point_equal(p->spots[p->n_spots - 1].point, point))) {
        p->spots =
            xgrow(p->spots, &p->spots_cap, p->n_spots + 1, sizeof(*p->spots));
        p->spots[p->n_spots++] = (struct spot){point, index + 2};
    }
}

bool spot_is_before(const struct spot *a, const struct spot *b)
{
    return a->point.revision != b->point.revision
               ? a->point.revision < b->point.revision
               : a->point.sum != b->point.sum && a->rank != 0 &&
                     a->rank < b->rank;
}

/* --- watching the writers --- */

static struct place_file *find(struct medium *v, const char *name)
{
    for (size_t i = v->n; i-- > 0;) {
        if (strcmp(v->files[i].name, name) == 0) {
            return &v->files[i];
        }
    }
    return NULL;
}

/* Add a file to the list. Takes ownership of `content`. */
static struct place_file *add(struct place *p, const char *name,
                              struct buf content)
{
    struct medium *v = &p->v;
    struct place_file *f;

    v->files = xgrow(v->files, &v->cap, v->n + 1, sizeof(*v->files));
    f = &v->files[v->n++];
    *f = (struct place_file){.name = xstrdup(name),
                             .content = content,
                             .fate = FATE_PRESENT,
                             .written_s = p->bucket.now_s};
    char *ordinary = keyed_other_path(p->keys[0], name);

    if (!archive_file_parse(ordinary, &f->f) || f->f.is_old) {
        checker_fail(p->checker, "I43", "an archive has the file %s", name);
    }
    f->f.name = f->name;
    xfree(ordinary);
    if (p->keys[0] != NULL &&
        !text_starts_with(buf_bytes(&content), AGE_VERSION_LINE)) {
        checker_fail(p->checker, "I43", "%s is not encrypted", name);
    }
    f->from = spot_of(p, f->f.from);
    f->to = spot_of(p, f->f.to);
    return f;
}

/* A repeated upload is encrypted anew, so its stored bytes differ. */
static bool have_same_content(const struct place *p, struct bytes a,
                              struct bytes b)
{
    struct buf x = {0};
    struct buf y = {0};

    if (key_compare(a, b) == 0) {
        return true;
    }
    bool have = test_keys_decrypt(p->keys[0], a, &x) == 0 &&
                test_keys_decrypt(p->keys[0], b, &y) == 0 &&
                key_compare(buf_bytes(&x), buf_bytes(&y)) == 0;

    buf_release(&x);
    buf_release(&y);
    return have;
}

/* Compare a file with the list, after a process may have changed it. */
static void notice(struct access *a, const char *path)
{
    const char *name = path + strlen(PLACE_DIR "/");
    struct place *p = a->place;
    struct place_file *f;
    struct buf content = {0};

    if (!text_starts_with(text_bytes(path), PLACE_DIR "/") ||
        text_ends_in(path, ".part")) {
        return;
    }
    f = find(&p->v, name);
    p->version++;
    if (!place_get(p, name, &content)) {
        if (f != NULL && f->fate == FATE_PRESENT) {
            f->fate = FATE_DELETED;
            a->on_delete(a, f);
        }
    } else if (f == NULL) {
        a->on_put(a, add(p, name, content));
        return;
    } else if (have_same_content(p, buf_bytes(&content),
                                 buf_bytes(&f->content))) {
        f->fate = FATE_PRESENT;
    } else if (f->fate != FATE_DESTROYED) {
        checker_fail(p->checker, "I43", "%s gets another content", name);
    }
    buf_release(&content);
}

/* Count a call that changes something. Returns whether the process was killed
 * before. */
static bool is_killed(struct access *a)
{
    if (a->on_put == NULL) {
        checker_fail(a->place->checker, "I43", "a reader changes an archive");
    }
    return a->n_left == 0 || --a->n_left == 0;
}

static struct access *access_of(struct vfs *fs)
{
    return container_of(fs, struct access, fs);
}

static struct vfs *disk_of(struct vfs *fs)
{
    return sim_vfs_base(access_of(fs)->place->v.disk);
}

static int open_file(struct vfs *fs, const char *path, int flags,
                     struct vfs_file **out)
{
    if ((flags & VFS_WRITE) != 0 && !text_ends_in(path, ".part")) {
        checker_fail(access_of(fs)->place->checker, "I43",
                     "%s is opened for writing", path);
    }
    return (flags & VFS_WRITE) != 0 && is_killed(access_of(fs))
               ? -EIO
               : vfs_open(disk_of(fs), path, flags, out);
}

static int stat_file(struct vfs *fs, const char *path, enum vfs_kind *kind)
{
    return vfs_stat(disk_of(fs), path, kind);
}

static int rename_file(struct vfs *fs, const char *from, const char *to)
{
    int rc =
        is_killed(access_of(fs)) ? -EIO : vfs_rename(disk_of(fs), from, to);

    notice(access_of(fs), to);
    return rc;
}

static int unlink_file(struct vfs *fs, const char *path)
{
    int rc = is_killed(access_of(fs)) ? -EIO : vfs_unlink(disk_of(fs), path);

    notice(access_of(fs), path);
    return rc;
}

static int make_dir(struct vfs *fs, const char *path)
{
    struct access *a = access_of(fs);
    int rc = is_killed(a) ? -EIO : vfs_mkdir(disk_of(fs), path);

    if (rc == 0) {
        a->on_folder(a, path);
    }
    return rc;
}

static int remove_dir(struct vfs *fs, const char *path)
{
    return is_killed(access_of(fs)) ? -EIO : vfs_rmdir(disk_of(fs), path);
}

static int sync_dir(struct vfs *fs, const char *path)
{
    return is_killed(access_of(fs)) ? -EIO : vfs_sync_dir(disk_of(fs), path);
}

static int list_dir(struct vfs *fs, const char *path, vfs_list_cb *cb,
                    void *arg)
{
    return vfs_list(disk_of(fs), path, cb, arg);
}

static enum mem_fault choose_fault(void *ctx, const struct s3_exchange *x)
{
    struct access *a = ctx;
    struct place *p = a->place;

    if (strstr(x->target, PLACE_DIR "/") != NULL &&
        strcmp(x->method, "GET") != 0 && is_killed(a)) {
        return MEM_LOSE_REQUEST;
    }
    return p->fault != MEM_NO_FAULT &&
                   choose_percent(p->choices, SITE_FAULT, p->fault_percent)
               ? p->fault
               : MEM_NO_FAULT;
}

static int exchange(void *ctx, struct s3_exchange *x, struct errmsg *em)
{
    struct access *a = container_of(ctx, struct access, link);
    int rc = a->link.system.exchange(ctx, x, em);

    if (strcmp(x->method, "GET") != 0 &&
        text_starts_with(text_bytes(x->target), "/" BUCKET "/")) {
        char *path = xstrdup(x->target + strlen("/" BUCKET "/"));

        path[strcspn(path, "?")] = '\0';
        notice(a, path);
        xfree(path);
    }
    return rc;
}

void access_init(struct access *a, struct place *p)
{
    static const struct vfs_ops ops = {
        .open = open_file,
        .stat = stat_file,
        .rename = rename_file,
        .unlink = unlink_file,
        .mkdir = make_dir,
        .rmdir = remove_dir,
        .sync_dir = sync_dir,
        .list = list_dir,
    };

    *a = (struct access){.fs = {&ops}, .place = p, .n_left = UINT64_MAX};
    mem_link_init(&a->link, &p->bucket);
    a->link.variables = p->vars;
    a->link.fault = choose_fault;
    a->link.ctx = a;
    a->s3 = a->link.system;
    a->s3.exchange = exchange;
    a->s3.part_bytes = 1024; /* larger files are sent in parts */
}

char *place_path(const struct place *p, const char *folder)
{
    return folder == NULL ? xstrdup(place_location(p))
                          : vfs_join(place_location(p), folder);
}

/* The last state is damaged, and *out has the refusal. Do what a person does,
 * and run the query that it suggests. If that works, *out becomes its result,
 * with the notes and the mark of the damage. */
static int follow_advice(struct archive_query q, struct archive_state *out)
{
    struct archive_state earlier;
    struct errmsg em;

    ASSERT(out->store == NULL);
    ASSERT(out->n_choices == 1);
    q.dir = out->choices[0].dir;
    q.at = out->choices[0].at;
    if (archive_read(&q, &earlier, &em) < 0) {
        archive_state_release(&earlier);
        return ERR_NOT_FOUND;
    }
    buf_append(&earlier.notes, out->notes.data, out->notes.len);
    earlier.is_damaged = true;
    archive_state_release(out);
    *out = earlier;
    return 0;
}

int place_read(struct place *p, const struct archive_query *q,
               struct archive_state *out, struct errmsg *em)
{
    struct archive_query whole = *q;
    char *dir = place_path(p, q->dir);
    struct access a;
    int rc;

    access_init(&a, p);
    a.s3.part_bytes *= 4;
    whole.fs = &a.fs;
    whole.s3 = &a.s3;
    whole.keys = p->keys[0];
    whole.dir = dir;
    rc = archive_read(&whole, out, em);
    if (out->is_damaged && q->cb == NULL) {
        ASSERT(rc == ERR_NOT_FOUND);
        rc = follow_advice(whole, out);
    }
    for (size_t i = 0; i < out->n_choices; i++) {
        place_tell(p, 0, out->choices[i].dir, out->choices[i].text);
    }
    if (out->notes.len > 0) {
        place_tell(p, 0, "notes", buf_cstr(&out->notes));
    }
    xfree(dir);
    return rc;
}

int place_read_choice(struct place *p, const struct archive_choice *choice,
                      const struct archive_moment *at,
                      struct archive_state *out)
{
    const char *dir = choice->dir + strlen(place_location(p));
    struct archive_query q = {.dir = *dir == '/' ? dir + 1 : NULL, .at = *at};

    return place_read(p, &q, out, NULL);
}

bool place_offers(struct place *p, const struct archive_moment *at,
                  const struct archive_state *refusal)
{
    bool has = false;

    for (size_t i = 0; i < refusal->n_choices && p->has_lost_files && !has;
         i++) {
        struct archive_state got;

        has = place_read_choice(p, &refusal->choices[i], at, &got) == 0;
        archive_state_release(&got);
    }
    return has;
}

bool place_may_refuse(const struct place *p, int rc)
{
    return rc == ERR_NOT_FOUND || rc == -ENOENT ||
           (rc == ERR_DAMAGED && p->has_lost_files);
}

/* --- what the files have --- */

bool selection_has(const struct selection *s, const struct place_file *f)
{
    return (s->fates & f->fate) != 0 && (s->has == NULL || s->has(s->arg, f));
}

bool place_same_folder(const struct place_file *a, const struct place_file *b)
{
    return strncmp(a->name, b->name, archive_folder_len(a->name) + 1) == 0;
}

bool place_same_cluster(const struct place_file *a, const struct place_file *b)
{
    return strncmp(a->name, b->name, strcspn(a->name, "/") + 1) == 0;
}

/* Return whether `from` is before `to`. A point that no archivist has seen has
 * no rank, but a file from one to the other also shows their order. */
static bool precedes(const struct medium *v, const struct spot *from,
                     const struct spot *to)
{
    bool is = spot_is_before(from, to);

    for (size_t i = 0; !is && from->rank == 0 && i < v->n; i++) {
        is = point_equal(v->files[i].from.point, from->point) &&
             point_equal(v->files[i].to.point, to->point);
    }
    return is;
}

static bool contains(const struct medium *v, const struct place_file *f,
                     const struct spot *at)
{
    return point_equal(f->from.point, at->point) ||
           point_equal(f->to.point, at->point) ||
           (f->from.point.revision <= at->point.revision &&
            spot_is_before(at, &f->to) && precedes(v, &f->from, at));
}

static bool goes_further(const struct place_file *f,
                         const struct place_file *than)
{
    /* Ranks are log indexes, which differ between a machine and its copy. */
    return than == NULL || spot_is_before(&than->to, &f->to) ||
           (point_equal(than->to.point, f->from.point) &&
            !point_equal(f->from.point, f->to.point)) ||
           (point_equal(than->to.point, f->to.point) &&
            than->f.until < f->f.until);
}

/* Return whether a file of another history leads from `at` to the beginning of
 * `f`. The two histories then fork within that file. */
static bool is_bridged(const struct medium *v, unsigned fates,
                       const struct spot *at, const struct place_file *f)
{
    for (const struct place_file *it = v->files; it < f; it++) {
        /* Readers do not replace these by a file of a fork. */
        if (it->record == f->record && place_same_cluster(it, f) &&
            spot_is_before(at, &it->to) &&
            spot_is_before(&it->from, &f->from)) {
            return false;
        }
    }
    for (const struct place_file *it = v->files; it < v->files + v->n; it++) {
        if (it->record != f->record && (it->fate & fates) != 0 &&
            !it->f.is_base && contains(v, it, at) &&
            contains(v, it, &f->from) && place_same_cluster(it, f) &&
            record_has_point(it->record, f->f.from)) {
            return true;
        }
    }
    return false;
}

/* Return the furthest file to which the selected ones lead from `at`. */
static const struct place_file *
follow(const struct medium *v, const struct selection *s, const struct spot *at)
{
    const struct place_file *last = NULL;
    const struct place_file *before;

    do {
        before = last;
        for (size_t i = 0; i < v->n; i++) {
            const struct place_file *f = &v->files[i];

            if (!f->f.is_base && goes_further(f, last) && selection_has(s, f) &&
                (contains(v, f, at) ||
                 (f->record != NULL && spot_is_before(at, &f->from) &&
                  is_bridged(v, s->fates, at, f)))) {
                last = f;
                at = &f->to;
            }
        }
    } while (last != before);
    return last;
}

/* Return whether a restore of the moment can begin with this file. */
static bool begins(const struct place_file *f, const struct archive_moment *at)
{
    int64_t second = f->f.is_base ? f->f.until : f->f.since;

    if (!f->f.is_base && !point_equal(f->f.from, POINT_OF_NOTHING)) {
        return false;
    }
    return at->second != 0
               ? second != 0 && second < at->second
               : at->revision == 0 || f->f.from.revision <= at->revision;
}

const struct place_file *place_reach(const struct place *p,
                                     const struct selection *s,
                                     const struct archive_moment *at)
{
    const struct place_file *best = NULL;

    for (size_t i = 0; i < p->v.n; i++) {
        const struct place_file *f = &p->v.files[i];

        if (begins(f, at) && selection_has(s, f)) {
            const struct place_file *last = follow(&p->v, s, &f->from);

            best = last != NULL && goes_further(last, best) ? last : best;
        }
    }
    return best;
}

const struct place_file *place_follow(const struct place *p,
                                      const struct selection *s,
                                      const struct place_file *f)
{
    const struct place_file *last = follow(&p->v, s, &f->to);

    return last != NULL ? last : f;
}

bool place_has(const struct place *p, const struct selection *s,
               const struct archive_moment *at)
{
    const struct place_file *last = place_reach(p, s, at);

    return last != NULL && last->f.until >= at->second &&
           last->f.to.revision >= at->revision;
}
