/* The head of a file of changes: its first line, which says who wrote the file
 * (docs/formats.md, "Archives"). Folders of the old form have the same facts in
 * about.json and times.json. */

#ifndef SRC_ARCHIVE_FILE_HEAD_H
#define SRC_ARCHIVE_FILE_HEAD_H

#include "proto/hello.h"
#include "src/base/buf.h"
#include "src/kv/corrections.h"
#include "src/kv/point.h"

/* The state from which a cluster was restored or recovered. */
struct head_parent {
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* empty: there is no parent */
    struct point point;                 /* each field is 0 if unknown */
    char *folder;                       /* only in the old form, or NULL */
};

/* The line omits fields that are 0, NULL or empty. After file_head_parse, the
 * strings are owned. */
struct file_head {
    char cluster[CLUSTER_ID_TEXT_SIZE];
    char *name;      /* --cluster-name */
    uint64_t member; /* id */
    char *urls;      /* peer URLs, separated by commas */
    uint64_t keep_s; /* --archive-for; 0: for ever */
    struct head_parent parent;
    struct corrections corrections; /* all that the member knows */
    int64_t began; /* only in the old form: when the history began */
};

/* Append the head as JSON, with a newline. */
void file_head_print(struct buf *b, const struct file_head *h);

/* Return whether a line of a file is a head. */
bool file_head_is(struct bytes line);

/* Parse a head, or an about.json. Returns false if it is invalid, or has a
 * later format. *out is then empty. */
bool file_head_parse(struct bytes text, struct file_head *out);
void file_head_release(struct file_head *h);

/* Add the correction in a line of times.json. Returns false if it is
 * invalid. */
bool file_head_add_correction(struct bytes text, struct corrections *out);

#endif /* SRC_ARCHIVE_FILE_HEAD_H */
