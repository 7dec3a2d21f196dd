/* The files and folders of an archive (docs/formats.md, "Archives"), and the
 * errors that have occurred while they were read. */

#ifndef SRC_ARCHIVE_CATALOG_H
#define SRC_ARCHIVE_CATALOG_H

#include "src/archive/encryption.h"
#include "src/archive/file_lines.h"

struct catalog_folder {
    char *name;            /* in the depot; owned */
    struct file_head head; /* the newest one that can be read */
    bool has_head;
    bool is_old;
    bool is_named;  /* the opened path has a file of this folder */
    bool is_locked; /* has no head, because its files are locked */
    bool has_twins; /* two copies of one process have written it */
    bool is_plain;  /* it is not encrypted, although we have a key */
    size_t home;    /* index of the first folder of the same cluster */
    struct catalog_file *files; /* a part of catalog.files */
    size_t n_files;
};

struct catalog_file {
    struct archive_file f;
    const struct catalog_folder *folder;
    struct old_ends ends;
    bool is_named; /* the opened path has this file */

    /* What reading has shown so far. */
    bool is_locked; /* see catalog_note_error */
    bool
        is_unproven; /* only a locked file could show to which run it belongs */
    bool is_bad;     /* a base that must not be used */
    bool is_damaged; /* its lines end too early, at `good` */
    struct point good;
    int64_t good_until; /* time of its last readable change, or 0 */
    char *problem;      /* message for the user, or NULL; owned */
};

struct catalog {
    struct depot *depot; /* the folder of all clusters */
    bool owns_depot;
    struct depot_listing listing;
    struct catalog_folder *folders;
    size_t n_folders;
    size_t folders_cap;
    struct catalog_file *files; /* in the order of their folders */
    size_t n_files;
    struct archive_files unpacked; /* named files that have lost their ".gz" */
    struct archive_files hidden;   /* see hidden.c */
    bool is_whole; /* the opened path is that of a whole archive */
    /* The opened path is that of a single folder or file, and not that of a
     * cluster or of a whole archive. */
    bool is_path_specific;
    char *unread;     /* first cluster that cannot be listed, or NULL; owned */
    struct buf notes; /* texts about problems, each with a newline */

    size_t n_damaged; /* files with is_damaged */
    size_t n_skipped; /* reads that have failed for another reason */
    bool has_missed;  /* a listed file was deleted before it was read */
    bool is_unsure;   /* see catalog_note_doubt */
    int rc;           /* first failure of the whole depot */
    int read_rc;      /* `rc`, or the error of the last file that was skipped */
    struct errmsg why; /* message for `read_rc` */
};

/* List `dir`, which is the path or URL of a whole archive, a cluster, a folder
 * or a file. The result has whole clusters, and those from which they were
 * restored. `fs`, `s3` and `keys` are as for archive_depot_open. Returns 0 even
 * if nothing was found, but -ENOENT for a missing directory or bucket. *out
 * must be released in all cases. */
MUST_CHECK int catalog_open(struct vfs *fs, const struct s3_system *s3,
                            const struct age_keys *keys, const char *dir,
                            struct catalog *out, struct errmsg *em);

enum catalog_scope {
    CATALOG_LINEAGE, /* the named cluster, and those from which it descends */
    CATALOG_ALL,     /* all clusters in the archive */
};

/* Like catalog_open, for `named`, which is "", CLUSTER or CLUSTER/FOLDER in a
 * depot that the caller keeps open. */
MUST_CHECK int catalog_open_in(struct depot *d, const char *named,
                               enum catalog_scope scope, struct catalog *out,
                               struct errmsg *em);
void catalog_release(struct catalog *c);

/* Return the path or URL of a name in the depot, owned by the caller. */
char *catalog_path(const struct catalog *c, const char *name);

/* Record the result of reading the file `name`. Returns whether the file is
 * *locked*, which means that it cannot be read for good, although other files
 * can. For example, it is in cold storage, forbidden to this process, or on a
 * bad sector. A locked file only stops a query that needs it. */
bool catalog_note_error(struct catalog *c, const char *name, int rc,
                        const struct errmsg *why);

/* Record the result of a read that should have shown how runs are related. If
 * it has failed and the file is not locked, the next attempt may find other
 * runs, so this sets c->is_unsure. */
void catalog_note_doubt(struct catalog *c, int rc, bool is_locked);

/* Return c->read_rc, and copy its message to `em`. */
int catalog_error(const struct catalog *c, struct errmsg *em);

/* Set file->problem, unless the file has one. */
void catalog_note_problem(struct catalog_file *file, const char *text);

/* Close the lines of `file`, and record their error or damage. */
void catalog_close_file(struct catalog *c, struct catalog_file *file,
                        struct file_lines *l);

/* Read a base into an empty store. */
MUST_CHECK int catalog_read_base(struct catalog *c,
                                 const struct catalog_file *base,
                                 struct kvstore *store, struct errmsg *em);

/* --- strays.c --- */

/* Fill c->unpacked, and add notes about files that are not read. */
void catalog_find_strays(struct catalog *c, const char *named);

/* Return whether an unpacked file may have changes after the point `end`. */
bool catalog_unpacked_after(const struct catalog *c, struct point end);

/* --- hidden.c --- */

/* Fill c->hidden, and add a note if a key is missing. */
void catalog_find_hidden(struct catalog *c);

/* Return whether the cluster `id` has hidden files. */
bool catalog_hides_part_of(const struct catalog *c, const char *id);

/* Explain why `f`, one of c->hidden, cannot be read. Returns that error. */
int catalog_refuse_hidden(const struct catalog *c, const struct archive_file *f,
                          struct errmsg *em);

/* Return ERR_ARCHIVE_KEY if we lack the key of any folder. */
MUST_CHECK int catalog_check_keys(const struct catalog *c, struct errmsg *em);

#endif /* SRC_ARCHIVE_CATALOG_H */
