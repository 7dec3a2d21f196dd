/* Reads the keys in the input of `raftexample import`.
 *
 * The input is a sequence of JSON objects, or of arrays of them. The fields of
 * an object show which program has written it:
 *
 *   raftexample export   {"key":"/a","value":"text"}
 *   consul kv export     {"key":"a","flags":0,"value":BASE64}
 *   etcdctl get -w json  {"header":{...},"kvs":[PAIR,...]}, where PAIR is
 *                        {"key":BASE64,"mod_revision":2,"value":BASE64} */

#ifndef SRC_CLI_IMPORT_FILE_H
#define SRC_CLI_IMPORT_FILE_H

#include "src/cli/change_line.h"

/* Receives a line that has a key and a value, both decoded. The callback may
 * change the line, and refuses it by setting l->problem. */
typedef int import_key_cb(void *ctx, struct change_line *l, struct errmsg *em);

/* Parts of the input that an import cannot store. */
struct import_notes {
    uint64_t n_flags;  /* keys of Consul with flags other than 0 */
    uint64_t n_leases; /* keys of etcd with a lease */
    bool is_partial;   /* etcdctl has left out keys because of --limit */
    /* No pair of etcd has a value. Empty values look like --keys-only. */
    bool lacks_values;
    char unknown[200]; /* the first unknown fields, see change_text_add_name */
};

/* Pass each key in `text` to `cb`. Returns 0, an error of `cb`, or
 * ERR_MALFORMED with the number of the line and the reason. */
MUST_CHECK int import_file_read(struct bytes text, import_key_cb *cb, void *ctx,
                                struct import_notes *notes, struct errmsg *em);

#endif /* SRC_CLI_IMPORT_FILE_H */
