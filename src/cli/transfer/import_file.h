/* Parses the input of `raftexample import`.
 *
 * The input is a sequence of JSON objects, or of arrays of objects. We can tell
 * from an object's fields which program wrote it:
 *
 *   raftexample export   {"key":"/a","value":"text"}
 *   consul kv export     {"key":"a","flags":0,"value":BASE64}
 *   etcdctl get -w json  {"header":{...},"kvs":[PAIR,...]}, where PAIR is
 *                        {"key":BASE64,"mod_revision":2,"value":BASE64}
 *
 * All keys of one input must have the same format. */

#ifndef SRC_CLI_TRANSFER_IMPORT_FILE_H
#define SRC_CLI_TRANSFER_IMPORT_FILE_H

#include "src/cli/common/change_line.h"

/* Called for each key in the input, with the key and value already decoded. The
 * callback may modify the line. To reject it, set l->problem. */
typedef int import_key_cb(void *ctx, struct change_line *l, struct errmsg *em);

/* Things in the input that we cannot import, and should warn about. */
struct import_notes {
    bool is_consul;
    uint64_t n_flags;  /* Consul keys with nonzero flags */
    uint64_t n_leases; /* etcd keys that had a lease */
    bool is_partial;   /* etcdctl has left out keys because of --limit */
    /* None of the etcd keys has a value. Either the export used --keys-only or
     * all values are empty; we cannot tell which. */
    bool lacks_values;
};

/* Call `cb` for each key in `text`. Returns 0, an error from `cb`, or
 * ERR_MALFORMED. For ERR_MALFORMED, `em` has the line number and the reason.
 * Some mistakes show only at the end, so write no key before we have returned.
 */
MUST_CHECK int import_file_read(struct bytes text, import_key_cb *cb, void *ctx,
                                struct import_notes *notes, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_IMPORT_FILE_H */
