/* Warnings: what an operator should change, before the cluster fails or to
 * make it work again.
 *
 * A warning has a code, a cause and a remedy. The part of the node that knows
 * the cause produces the warning. The log, /status, `raftexample status` and
 * the web pages only show it, so they cannot give different advice. The table
 * in warning.c has a row for each kind, and docs/monitoring.md lists them. */

#ifndef SRC_BASE_WARNING_H
#define SRC_BASE_WARNING_H

#include "src/base/common.h"

struct buf;

enum warning_code {
    WARNING_ALARM_CORRUPT,
    WARNING_ALARM_NOSPACE,
    WARNING_ARCHIVE_INCOMPLETE,
    WARNING_ARCHIVE_NOT_ENCRYPTED,
    WARNING_BACKUP_OLD,
    WARNING_CERTIFICATE_EXPIRES,
    WARNING_CLIENTS_REFUSED,
    WARNING_CLOCK_DIFFERS,
    WARNING_CONNECTIONS_NEAR_LIMIT,
    WARNING_COPY_NOT_LISTED,
    WARNING_COPY_TOO_SMALL,
    WARNING_DATA_NEAR_LIMIT,
    WARNING_DISK_FULL,
    WARNING_ERRORS_LOGGED,
    WARNING_LEADER_CHANGES,
    WARNING_MEMBER_DISCONNECTED,
    WARNING_MEMORY_FULL,
    WARNING_MEMORY_SHORT,
    WARNING_OTHER_CLUSTER,
    WARNING_PEER_PORT_OPEN,
    WARNING_REPLACEMENT_WAITS,
    WARNING_SNAPSHOTS_FAIL,
    WARNING_STORE_FULL,
    WARNING_SYNCS_SLOW,
    WARNING_WRITES_FAIL,
    WARNING_WRITES_PENDING,
    N_WARNING_CODES,
};

/* A row of the table. */
struct warning_kind {
    const char *code; /* programs rely on it, so it never changes */
    /* What the operator can do. It is NULL if that depends on the cause. */
    const char *remedy;
    /* The highest count, share or number of seconds that is harmless, for the
     * kinds that measure one. The alert rules use the same number. */
    double harmless;
};

const struct warning_kind *warning_kind_of(enum warning_code code);

/* Both texts are owned, and are single lines without a full stop. */
struct warning {
    enum warning_code code;
    char *cause;
    char *remedy;
};

/* Initialize this with {0}. */
struct warning_list {
    struct warning *items;
    size_t n;
    size_t cap;
};

/* Add a warning with the remedy of the table, unless the list has it already.
 * `fmt` is the cause. Pages show it without a login, so it must not name keys,
 * users or clients. */
void warning_add(struct warning_list *list, enum warning_code code,
                 const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Like warning_add, for a kind whose remedy depends on the cause. */
void warning_add_with_remedy(struct warning_list *list, enum warning_code code,
                             const char *remedy, const char *fmt, ...)
    PRINTF_LIKE(4, 5);

/* Return the first warning with this code, or NULL. */
const struct warning *warning_find(const struct warning_list *list,
                                   enum warning_code code);

/* Append the warning as people read it, "CAUSE: REMEDY", and return the text of
 * `line`. */
const char *warning_put(const struct warning *w, struct buf *line);

void warning_list_release(struct warning_list *list);

#endif /* SRC_BASE_WARNING_H */
