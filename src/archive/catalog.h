/* A catalog lists the folders and files of an archive (docs/dev/formats.md,
 * "Archives"). Every reader of an archive starts by opening one, and then sorts
 * its files into runs (timelines.h).
 *
 * The catalog also remembers which files turned out to be damaged or
 * unreadable, so that we can tell later whether an answer is complete. */

#ifndef SRC_ARCHIVE_CATALOG_H
#define SRC_ARCHIVE_CATALOG_H

#include "src/archive/encryption.h"
#include "src/archive/file_lines.h"
#include "src/base/progress_meter.h"

struct catalog_folder {
    char *name; /* path relative to the objstore; owned */
    /* Describes the member that wrote this folder. We take it from the newest
     * file that we can read. */
    struct file_head head;
    bool has_head;
    /* The folder has the format of releases 0.4 and 0.5 (legacy_format.h). */
    bool is_old;
    /* The path that the user gave includes at least one file in this folder. */
    bool is_named;
    /* We have no `head`, because the files that we tried are locked (see
     * catalog_note_error). */
    bool is_locked;
    /* Two files have the same number. This happens if a running machine is
     * cloned, and both copies go on writing to this folder. */
    bool has_two_writers;
    bool is_plain; /* not encrypted, although we were given a key */
    /* Identifies the cluster. It is the index of the cluster's first folder in
     * catalog.folders. */
    size_t cluster_index;
    struct catalog_file *files; /* points into catalog.files */
    size_t n_files;
};

struct catalog_file {
    struct archive_file f;
    const struct catalog_folder *folder;
    struct old_ends ends;
    bool is_named; /* the path that the user gave includes this file */

    /* The remaining fields record what we have learned by reading files. */
    bool is_locked; /* see catalog_note_error */
    /* We had to guess which run this file belongs to, because the proof would
     * be inside a locked file. */
    bool is_unproven;
    bool is_bad;     /* this base must not be loaded */
    bool is_damaged; /* we can only read it up to the point `good` */
    struct point good;
    int64_t good_until; /* time of the last readable change, or 0 */
    char *problem;      /* message for the user, or NULL; owned */
};

struct catalog {
    struct objstore *objstore; /* the top of the archive, above all clusters */
    bool owns_objstore;
    struct objstore_listing listing;
    struct catalog_folder *folders;
    size_t n_folders;
    size_t folders_cap;
    struct catalog_file *files; /* grouped by folder */
    size_t n_files;
    struct archive_files unpacked; /* files that someone has run gunzip on */
    /* Files that we cannot use, because we lack their key or may not list their
     * folder (unreadable_files.c). */
    struct archive_files hidden;
    bool is_whole; /* the user gave the path of a whole archive */
    /* The user gave the path of a single folder or file, rather than a cluster
     * or a whole archive. */
    bool is_path_specific;
    /* Path of the first cluster that we could not list, or NULL; owned. */
    char *unread;
    struct buf notes; /* warnings for the user, one per line */
    /* Shows the progress of long reads. It is NULL unless the caller sets it
     * after opening the catalog. */
    const struct meter *meter;

    size_t n_damaged; /* number of files that have is_damaged set */
    size_t n_skipped; /* number of reads that failed with an I/O error */
    bool has_missed;  /* a file was deleted after we had listed it */
    bool is_unsure;   /* see catalog_note_doubt */
    /* Set if the whole objstore seems to be down. We then stop reading files.
     */
    int rc;
    int read_rc; /* the last I/O error, or 0; equals `rc` if that is set */
    struct errmsg why; /* message for `read_rc` */
};

/* Open the catalog for `dir`, which is the path or URL of a whole archive, a
 * cluster, a folder or a file. Even if `dir` is only part of a cluster, we list
 * the whole cluster, and any clusters that it was restored from. `fs`, `s3` and
 * `keys` are passed to archive_objstore_open.
 *
 * An empty archive is not an error, but a missing directory or bucket gives
 * -ENOENT. The caller must release *out even after an error. */
MUST_CHECK int catalog_open(struct vfs *fs, const struct s3_system *s3,
                            const struct age_keys *keys, const char *dir,
                            struct catalog *out, struct errmsg *em);

/* Like catalog_open, but always list all clusters. Only that shows the clusters
 * that were restored from the one in `dir`. */
MUST_CHECK int catalog_open_all(struct vfs *fs, const struct s3_system *s3,
                                const struct age_keys *keys, const char *dir,
                                struct catalog *out, struct errmsg *em);

enum catalog_scope {
    CATALOG_LINEAGE, /* one cluster, and the clusters it was restored from */
    CATALOG_ALL,     /* all clusters in the archive */
};

/* Like catalog_open, but use an objstore that the caller has opened and keeps
 * open. `named` is the path inside the objstore: "", CLUSTER or CLUSTER/FOLDER.
 */
MUST_CHECK int catalog_open_in(struct objstore *d, const char *named,
                               enum catalog_scope scope, struct catalog *out,
                               struct errmsg *em);
void catalog_release(struct catalog *c);

/* Return the full path or URL of the file or folder `name`, as the user would
 * see it. The caller frees the result. */
char *catalog_path(const struct catalog *c, const char *name);

/* Call this after reading the file `name`, to record any I/O error in `rc`.
 *
 * Returns true if the file is *locked*. That means that other files can be
 * read, but this one will keep failing: for example, it is in cold storage, we
 * lack permission, or it lies on a bad sector. A query fails because of a
 * locked file only if it needs that file. */
bool catalog_note_error(struct catalog *c, const char *name, int rc,
                        const struct errmsg *why);

/* Call this after reading a file to find out how runs are related. If the read
 * failed but the file is not locked, a second attempt might find different
 * runs. We then set c->is_unsure, because we cannot trust the runs that we
 * found. */
void catalog_note_doubt(struct catalog *c, int rc, bool is_locked);

/* Return c->read_rc, and copy its message to `em`. */
int catalog_error(const struct catalog *c, struct errmsg *em);

/* Attach a message for the user to `file`. Only the first message is kept. */
void catalog_note_problem(struct catalog_file *file, const char *text);

/* Close the reader `l`. If it stopped at damage in `file` or at an I/O error,
 * record that in the catalog. */
void catalog_close_file(struct catalog *c, struct catalog_file *file,
                        struct file_lines *l);

/* Load a base (a full backup) into `store`, which must be empty. */
MUST_CHECK int catalog_read_base(struct catalog *c,
                                 const struct catalog_file *base,
                                 struct kvstore *store, struct errmsg *em);

/* --- misplaced_files.c --- */

/* Look for files that someone has unpacked or moved into a subfolder, and warn
 * about them in c->notes. The unpacked files are also listed in c->unpacked. */
void catalog_find_strays(struct catalog *c, const char *named);

/* Return whether a file in c->unpacked may hold changes after `end`. */
bool catalog_unpacked_after(const struct catalog *c, struct point end);

/* --- unreadable_files.c --- */

/* Collect the files that we cannot use in c->hidden. If the reason is a missing
 * key, also warn about it in c->notes. */
void catalog_find_hidden(struct catalog *c);

/* Return whether any entry in c->hidden belongs to the cluster `id`. */
bool catalog_hides_part_of(const struct catalog *c, const char *id);

/* `f` is an entry in c->hidden. Describe in `em` why we cannot read it, and
 * return the error code. */
int catalog_refuse_hidden(const struct catalog *c, const struct archive_file *f,
                          struct errmsg *em);

/* Return ERR_ARCHIVE_KEY if a folder is encrypted with a key that we do not
 * have. */
MUST_CHECK int catalog_check_keys(const struct catalog *c, struct errmsg *em);

#endif /* SRC_ARCHIVE_CATALOG_H */
