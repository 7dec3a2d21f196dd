/* The names that `export --into DIR` has to deal with: the files and subfolders
 * that the keys need, and those that earlier exports have made. This file does
 * no I/O. export_folder.h compares the tree with the disk.
 *
 * An export remembers what it has made in the file FOLDER_LIST. That list has
 * the prefix in its first line, with the position of the cluster's log after a
 * tab. Then it has a line for each name, including marks (executable_mark.h):
 *
 *   {"key":"/config/"}	8410127-52
 *   {"key":"db/"}
 *   {"key":"db/port"}
 *
 * A new file enters the list before it appears in the folder. If we crash in
 * between, somebody else may create a file with that name. So until the export
 * ends, the line also has the size and the checksum of what we mean to write,
 * each after a tab. */

#ifndef SRC_CLI_TRANSFER_FOLDER_TREE_H
#define SRC_CLI_TRANSFER_FOLDER_TREE_H

#include <sys/types.h>

#include "httpapi/log_position.h"
#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/base/map.h"

struct file_access {
    uid_t owner;
    gid_t group;
    mode_t mode;
};

struct folder_entry {
    char *name;  /* a subfolder's name ends in a slash; owned */
    void *value; /* content of a wanted file; owned */
    size_t len;
    struct folder_entry *parent; /* nullptr only for folder_tree.top */
    bool is_folder;
    bool is_wanted;     /* the keys need it */
    bool is_ours;       /* an export has made it, or taken it over */
    bool is_executable; /* the keys have a mark for it */
    /* The file may be executable because of an earlier mark. If it is so for
     * another reason, that is the operator's choice, and we keep it. */
    bool was_executable;
    /* The list does not prove that an export has made this file, for example
     * because that export has crashed. The file is only ours if it has this
     * size and checksum. */
    bool is_in_doubt;
    uint64_t planned_size;
    uint64_t planned_crc;

    /* export_compare.c fills in these fields. */
    bool is_on_disk; /* its folder has this name, in exactly this spelling */
    ino_t inode;     /* if it is ours */
    bool is_missing; /* it is wanted, and we must write or create it */
    bool is_in_way;  /* it must go before a wanted entry can take its name */
    bool is_cleared; /* it takes the name of an entry that is in the way */
    struct file_access access; /* what a wanted entry has, or will get */

    /* export_folder.c keeps these for folders. */
    bool has_stage;
    bool needs_sync;
};

struct folder_tree {
    const char *prefix;      /* borrowed */
    struct folder_entry top; /* the folder itself; not among the entries */
    struct folder_entry **entries;
    size_t n;
    size_t cap;
    struct map by_name;
    uint64_t n_keys;
    struct log_position position; /* of the keys in the list, or zeros */
    struct buf problems; /* a line for each key that cannot be exported */
};

void folder_tree_init(struct folder_tree *t, const char *prefix);
void folder_tree_release(struct folder_tree *t);

/* Add the key with this `name` behind the prefix, and the subfolders that it
 * needs. If it cannot be a file, we add a line to t->problems instead. An empty
 * key whose name ends in a slash is a folder, as in Consul. */
void folder_tree_add_key(struct folder_tree *t, struct bytes name,
                         struct bytes value);

/* Call this after the last key. It adds a problem for each key whose name other
 * keys need as a subfolder. */
void folder_tree_check(struct folder_tree *t);

/* Add a line about the key or file `name` to t->problems. `before` is the
 * prefix or the folder, and ends in a slash. */
void folder_tree_add_problem(struct folder_tree *t, const char *before,
                             struct bytes name, const char *why);

/* Return the entry with this name, or NULL. */
struct folder_entry *folder_tree_find(const struct folder_tree *t,
                                      struct bytes name);

/* Sort t->entries by name, so that each subfolder precedes its content. */
void folder_tree_sort(struct folder_tree *t);

/* Return the position that `list` has saved, or zeros if it has none for our
 * prefix. */
struct log_position folder_tree_listed_position(const struct folder_tree *t,
                                                struct bytes list);

/* Mark the names in `list` as ours. Returns ERR_REFUSED if the list is that of
 * another prefix, and ERR_DAMAGED if no export can have written it. */
MUST_CHECK int folder_tree_read_list(struct folder_tree *t, struct bytes list,
                                     struct errmsg *em);

/* Append the list of the entries that are ours. If `has_missing` is set, it
 * also names those that we are about to make. */
void folder_tree_put_list(const struct folder_tree *t, bool has_missing,
                          struct buf *list);

#endif /* SRC_CLI_TRANSFER_FOLDER_TREE_H */
