/* Lists etcd's flags, and says what each of them means in this program.
 *
 * If we have no equivalent for a flag, we usually ignore it. But we refuse to
 * start if ignoring it would change who has access, or which data is kept. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_FLAG_TABLE_H
#define SRC_MODULES_ETCDFLAGS_ETCD_FLAG_TABLE_H

#include "src/base/common.h"

/* Defaults of etcd. */
#define ETCD_NAME       "default"
#define ETCD_PEER_URL   "http://localhost:2380"
#define ETCD_CLIENT_URL "http://localhost:2379"

/* What we do with one of etcd's flags. */
enum etcd_fate {
    SAME,             /* we pass its value on to our own flag */
    SAME_FOR_CLIENTS, /* like SAME, but ignored if no client URL has https */
    SAME_FOR_PEERS,   /* like SAME, but ignored if no peer URL has https */
    TRANSLATED,       /* handled in etcd_options.c or etcd_member_id.c */
    FIXED,            /* we warn, because our value cannot be changed */
    IDLE,             /* we accept it, but it has no effect */
    MISSING,          /* we refuse it, unless it is empty or false */
};

struct etcd_flag {
    const char *name;
    enum etcd_fate fate;
    bool is_bool; /* may be given without a value */
    /* --help shows this text. It usually names our equivalent flag. For a
     * MISSING flag it says what to do instead, and for a FIXED flag it gives
     * the value that we use. */
    const char *text;
};

/* Maximum number of flags in the table. */
#define ETCD_FLAGS_MAX 192

extern const struct etcd_flag etcd_table[]; /* ends with a NULL name */

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_FLAG_TABLE_H */
