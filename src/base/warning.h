/* Warnings tell the operator what to fix, either to prevent a failure or to get
 * the cluster working again.
 *
 * A warning has a code, a cause and a remedy. It is created by the part of the
 * node that knows the cause. The log, /status, `raftexample status` and the web
 * pages only display it, so they always give the same advice. warning.c has a
 * table of all kinds, and docs/monitoring.md lists them. */

#ifndef SRC_BASE_WARNING_H
#define SRC_BASE_WARNING_H

#include "src/base/common.h"

struct buf;
struct logger;

enum warning_code {
    WARNING_ACCESS_FILE_INVALID,
    WARNING_ACCESS_RULES_DIFFER,
    WARNING_ACCESS_RULES_MISSING,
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
    WARNING_INSECURE,
    WARNING_LARGE_WRITE_REFUSED,
    WARNING_LEADER_CHANGES,
    WARNING_LOGIN_EXPIRES,
    WARNING_MEMBER_DISCONNECTED,
    WARNING_MEMORY_FULL,
    WARNING_MEMORY_SHORT,
    WARNING_OTHER_CLUSTER,
    WARNING_REPLACEMENT_WAITS,
    WARNING_SECRET_CHANGING,
    WARNING_SNAPSHOTS_FAIL,
    WARNING_STORE_FULL,
    WARNING_SYNCS_SLOW,
    WARNING_WRITES_FAIL,
    WARNING_WRITES_PENDING,
    N_WARNING_CODES,
};

/* Decides at which level we log a warning. */
enum warning_weight {
    WARNING_ORDINARY,
    WARNING_ALSO_PLANNED, /* info, because planned work causes it too */
    WARNING_GRAVE,        /* error */
};

/* Describes one kind of warning. The table of all kinds is in warning.c. */
struct warning_kind {
    const char *code; /* programs rely on it, so it never changes */
    /* What the operator can do. It is NULL if that depends on the cause. */
    const char *remedy;
    /* Some kinds watch a measurement, such as a count, a ratio or a time in
     * seconds. This is the highest value that needs no warning. The alert rules
     * use the same threshold. */
    double harmless;
    enum warning_weight weight;
};

const struct warning_kind *warning_kind_of(enum warning_code code);

/* Both texts are owned, and are single lines without a full stop. */
struct warning {
    enum warning_code code;
    char *cause;
    char *remedy;
};

/* Initialize this with {}. */
struct warning_list {
    struct warning *items;
    size_t n;
    size_t cap;
};

/* Add a warning with the standard remedy for its kind, unless the list already
 * has it. `fmt` describes the cause. Our web pages show it without a login, so
 * it must not name keys, users or clients. */
void warning_add(struct warning_list *list, enum warning_code code,
                 const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Like warning_add, for a kind whose remedy depends on the cause. */
void warning_add_with_remedy(struct warning_list *list, enum warning_code code,
                             const char *remedy, const char *fmt, ...)
    PRINTF_LIKE(4, 5);

/* Return the first warning with this code, or NULL. */
const struct warning *warning_find(const struct warning_list *list,
                                   enum warning_code code);

/* Append the warning to `line` as "CAUSE: REMEDY", and return `line` as a C
 * string. */
const char *warning_put(const struct warning *w, struct buf *line);

/* Log the warning in the form of warning_put. */
void warning_log(const struct warning *w, const struct logger *lg);

/* Remove the warnings with this code from the list, except the first `n`. */
void warning_keep_first(struct warning_list *list, enum warning_code code,
                        size_t n);

void warning_list_release(struct warning_list *list);

#endif /* SRC_BASE_WARNING_H */
