/* Prints and parses the header of a file of changes, which the code calls its
 * *head*. It is the file's first line, and describes the cluster and the member
 * that wrote it (docs/dev/formats.md, "Archives"). In the old format
 * (legacy_format.h), each folder has the same information in about.json and
 * times.json. */

#ifndef SRC_ARCHIVE_FILE_HEAD_H
#define SRC_ARCHIVE_FILE_HEAD_H

#include "proto/peer_hello.h"
#include "src/base/buf.h"
#include "src/kv/time_corrections.h"
#include "src/kv/hash_point.h"

/* The state from which a cluster was restored or recovered. */
struct head_parent {
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* empty if there is no parent */
    struct point point;                 /* each field is 0 if unknown */
    char *folder; /* only set in the old format; else NULL */
};

/* When we print a head, we leave out the fields that are 0, NULL or empty.
 * file_head_parse allocates the strings, and file_head_release frees them. */
struct file_head {
    char cluster[CLUSTER_ID_TEXT_SIZE];
    char *name;      /* --cluster-name */
    uint64_t member; /* id of the member that wrote the file */
    char *urls;      /* peer URLs, separated by commas */
    char *clients; /* client URLs of all members (src/backup/trial_restore.h) */
    uint64_t keep_s; /* --archive-for, or 0 to keep files for ever */
    struct head_parent parent;
    struct corrections corrections; /* clock errors known to the member */
    int64_t began; /* when archiving began; only in the old format */
};

/* Append the head as JSON, with a newline. */
void file_head_print(struct buf *b, const struct file_head *h);

/* Return whether `line` starts like a head, rather than like a change. */
bool file_head_is(struct bytes line);

/* Parse a head, or the content of an about.json. Returns false and leaves *out
 * empty if the text is invalid, or if its format is newer than ours. */
bool file_head_parse(struct bytes text, struct file_head *out);
void file_head_release(struct file_head *h);

/* Parse one line of a times.json, and add the clock correction in it to `out`.
 * Returns false if the line is invalid. */
bool file_head_add_correction(struct bytes text, struct corrections *out);

#endif /* SRC_ARCHIVE_FILE_HEAD_H */
