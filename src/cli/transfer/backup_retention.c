/* We delete a file only if both its name and its content show that it is a
 * backup of this cluster. We also sort the backups by the revision in their
 * content.
 *
 * With a public key, we cannot read the older encrypted backups. For those, we
 * rely on the cluster and the revision in the name, which we chose
 * ourselves. */

#include "src/cli/transfer/backup_retention.h"

#include <inttypes.h>
#include <time.h>

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/objstore/objstore.h"

/* A backup is named like raftexample-3f09c1d2-20261221T170500Z-1734.backup. The
 * three parts are the start of the cluster id, the time and the revision.
 * Backups made by release 0.3 or earlier have only the time in their name. */
#define NAME_BEGIN "raftexample-"
#define NAME_END   ".backup"
#define DIGITS     "0123456789"
#define ID_LEN     8

char *backup_keep_name(const char *dir, const struct backup_origin *o)
{
    struct timespec now = {};
    char id[CLUSTER_ID_TEXT_SIZE];
    char stamp[32];
    struct tm tm;

    cluster_id_print(&o->cluster, id);
    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)gmtime_r(&now.tv_sec, &tm);
    (void)strftime(stamp, sizeof(stamp), "%Y%m%dT%H%M%SZ", &tm);
    return xasprintf("%s/" NAME_BEGIN "%.*s-%s-%" PRIu64 NAME_END, dir, ID_LEN,
                     id, stamp, o->revision);
}

/* Skip `n` characters that all occur in `chars`, and then the character `next`.
 * Returns false if the text is different. */
static bool skip(const char **p, const char *chars, size_t n, char next)
{
    if (strspn(*p, chars) != n || (*p)[n] != next) {
        return false;
    }
    *p += n + 1;
    return true;
}

static bool has_name(const char *name)
{
    bool has_id;

    if (strncmp(name, NAME_BEGIN, strlen(NAME_BEGIN)) != 0) {
        return false;
    }
    name += strlen(NAME_BEGIN);
    has_id = skip(&name, DIGITS "abcdef", ID_LEN, '-');
    if (!skip(&name, DIGITS, 8, 'T') || !skip(&name, DIGITS, 6, 'Z')) {
        return false;
    }
    if (has_id) {
        name += *name == '-';
        name += strspn(name, DIGITS);
    }
    return strcmp(name, NAME_END) == 0;
}

struct kept {
    const char *name;
    struct backup_origin o;
};

/* Compare two backups by revision, and then by log index. The newer backup
 * sorts first. */
static int compare_origins(const void *a, const void *b)
{
    const struct backup_origin *x = &((const struct kept *)a)->o;
    const struct backup_origin *y = &((const struct kept *)b)->o;

    if (x->revision != y->revision) {
        return x->revision < y->revision ? 1 : -1;
    }
    if (x->index != y->index) {
        return x->index < y->index ? 1 : -1;
    }
    return 0;
}

/* Like compare_origins, but break ties by the time in the file name. */
static int compare_backups(const void *a, const void *b)
{
    int order = compare_origins(a, b);

    return order != 0 ? order
                      : strcmp(((const struct kept *)b)->name,
                               ((const struct kept *)a)->name);
}

/* Return whether the file name contains the id of `cluster`, and fill in *o
 * from the name. The name must have passed has_name. */
static bool is_named_after(const char *name,
                           const struct cluster_identity *cluster,
                           struct backup_origin *o)
{
    const char *id_in_name = name + strlen(NAME_BEGIN);
    struct bytes last_part = text_bytes(strrchr(name, '-') + 1);
    char id[CLUSTER_ID_TEXT_SIZE];

    cluster_id_print(cluster, id);
    *o = (struct backup_origin){.cluster = *cluster};
    return strncmp(id_in_name, id, ID_LEN) == 0 &&
           text_get_u64(text_cut(&last_part, '.'), UINT64_MAX, &o->revision);
}

/* Read which cluster and revision a backup is from, decrypting it if
 * necessary. */
static int read_origin(struct vfs_file *file, const char *name,
                       const struct age_keys *keys, struct backup_origin *out,
                       struct errmsg *em)
{
    struct vfs_file *content = nullptr;

    if (age_probe(file) != 1) {
        return backup_file_origin(file, name, out, em);
    }
    int rc = age_open(file, name, keys, &content, em);

    rc = rc < 0 ? rc : backup_file_origin(content, name, out, em);
    (void)vfs_close(content);
    return rc;
}

static bool is_backup_of(struct objstore *d, const char *name,
                         const struct age_keys *keys,
                         const struct cluster_identity *cluster,
                         struct backup_origin *o)
{
    struct vfs_file *file;
    struct errmsg em;

    if (objstore_read(d, name, &file, nullptr) < 0) {
        return false;
    }
    int rc = read_origin(file, name, keys, o, &em);

    (void)vfs_close(file);
    if (rc == ERR_ARCHIVE_KEY && keys != nullptr && keys->n_public > 0) {
        return is_named_after(name, cluster, o);
    }
    if (rc == ERR_ARCHIVE_KEY) {
        (void)fprintf(stderr, "raftexample backup: --keep skips a file: %s\n",
                      em.text);
    }
    return rc == 0 && cluster_identity_same_id(&o->cluster, cluster);
}

/* List the files in the objstore. A local directory may be large and contain
 * unrelated data, so we don't descend into its subdirectories. */
static int list_names(struct objstore *d, struct vfs_names *out,
                      struct errmsg *em)
{
    struct objstore_listing l;
    int rc;

    if (!objstore_is_url(d->location)) {
        rc = vfs_list_sorted(vfs_posix(), d->location, out);
        return rc < 0 ? errmsg_set(em, rc, "read %s", d->location) : 0;
    }
    rc = objstore_list(d, "", &l, em);
    *out = (struct vfs_names){xcalloc(l.n + 1, sizeof(*out->names)), l.n};
    for (size_t i = 0; i < l.n; i++) {
        out->names[i] = xstrdup(l.items[i].name);
    }
    objstore_listing_release(&l);
    return rc;
}

int backup_keep_last(const char *dir, const char *path,
                     const struct backup_origin *o, uint64_t n,
                     const struct age_keys *keys, struct errmsg *em)
{
    if (!cluster_identity_has_id(&o->cluster)) {
        (void)fputs("raftexample backup: --keep has deleted no backup, because "
                    "the new one does not name its cluster\n",
                    stderr);
        return 0;
    }
    struct vfs_names names = {};
    struct objstore *d = nullptr;
    AUTO_FREE struct kept *others = nullptr;
    size_t n_others = 0;
    int result = objstore_open(dir, vfs_posix(), nullptr, &d, em);

    result = result < 0 ? result : list_names(d, &names, em);
    others = xcalloc(names.n + 1, sizeof(*others));
    for (size_t i = 0; i < names.n; i++) {
        struct kept *k = &others[n_others];

        k->name = names.names[i];
        if (has_name(k->name) && !text_ends_in(path, k->name) &&
            is_backup_of(d, k->name, keys, &o->cluster, &k->o)) {
            n_others++;
        }
    }
    qsort(others, n_others, sizeof(*others), compare_backups);
    for (size_t i = 0; i < n_others; i++) {
        /* Delete this backup if at least `n` backups are newer. The one that we
         * just wrote is not in the array, so we count it separately. */
        bool is_later =
            compare_origins(&others[i], &(struct kept){.o = *o}) < 0;

        if (i + !is_later >= n) {
            int rc = objstore_delete(d, others[i].name, em);

            result = rc < 0 ? rc : result;
        }
    }
    vfs_names_release(&names);
    objstore_close(d);
    return result;
}
