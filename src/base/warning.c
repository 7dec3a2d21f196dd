/* Holds the table of all kinds of warnings, and collects the current warnings
 * in lists (see warning.h). */

#include "src/base/warning.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/flag_names.h"
#include "src/base/log.h"

/* The text of a cause can be this long. It may quote a whole error message, or
 * a list of members. */
#define CAUSE_SIZE 2048

/* clang-format off */
static const struct warning_kind kinds[N_WARNING_CODES] = {
    [WARNING_ACCESS_FILE_INVALID] = {
        .code = "access_file_invalid",
        .remedy = "mend the file that the log of this member names",
    },
    [WARNING_ACCESS_RULES_DIFFER] = {
        .code = "access_rules_differ",
        .remedy = "install the same file on all members",
    },
    [WARNING_ACCESS_RULES_MISSING] = {
        .code = "access_rules_missing",
    },
    [WARNING_ALARM_CORRUPT] = {
        .code = "alarm_corrupt",
        .remedy = "give this member a fresh copy of the data",
    },
    [WARNING_ALARM_NOSPACE] = {
        .code = "alarm_nospace",
        .remedy = "run etcdctl alarm disarm",
    },
    [WARNING_ARCHIVE_INCOMPLETE] = {
        .code = "archive_incomplete",
        .remedy = "if this names no other step, check the disk or the bucket "
                  "of --archive",
    },
    [WARNING_ARCHIVE_NOT_ENCRYPTED] = {
        .code = "archive_not_encrypted",
        .remedy = "restart this member with --archive-key",
    },
    [WARNING_BACKUP_OLD] = {
        .code = "backup_old",
        .remedy = "run raftexample backup, and check the job that should do "
                  "so, for example with systemctl status "
                  "raftexample-backup.timer raftexample-backup",
    },
    [WARNING_CERTIFICATE_EXPIRES] = {
        .code = "certificate_expires",
    },
    [WARNING_CLIENTS_REFUSED] = {
        .code = "clients_refused",
        .remedy = "look for a client that leaks watches or streams",
    },
    [WARNING_CLOCK_DIFFERS] = {
        .code = "clock_differs",
        .remedy = "check the time on both machines with timedatectl",
        .harmless = 1,
    },
    [WARNING_CONNECTIONS_NEAR_LIMIT] = {
        .code = "connections_near_limit",
        .remedy = "look for a client that leaks them, or raise ulimit -n",
        .harmless = 0.9,
    },
    [WARNING_COPY_NOT_LISTED] = {
        .code = "copy_not_listed",
        .remedy = "add it to --members on all machines, or switch it off if it "
                  "was replaced",
        .weight = WARNING_ALSO_PLANNED,
    },
    [WARNING_COPY_TOO_SMALL] = {
        .code = "copy_too_small",
        .remedy = "give it more memory, or remove it",
    },
    [WARNING_DATA_NEAR_LIMIT] = {
        .code = "data_near_limit",
        .harmless = 0.8,
    },
    [WARNING_DISK_FULL] = {
        .code = "disk_full",
        .remedy = "free space on it, enlarge it, or delete keys",
        .weight = WARNING_GRAVE,
    },
    [WARNING_ERRORS_LOGGED] = {
        .code = "errors_logged",
        .remedy = "follow the advice in the log",
    },
    [WARNING_INSECURE] = {
        .code = "insecure",
        .remedy = "when all clients have their credentials, restart each node without --insecure",
    },
    [WARNING_LARGE_WRITE_REFUSED] = {
        .code = "large_write_refused",
    },
    [WARNING_LEADER_CHANGES] = {
        .code = "leader_changes",
        .remedy = "unless you have restarted members, check the disks and the "
                  "network",
        .harmless = 3,
        .weight = WARNING_ALSO_PLANNED,
    },
    [WARNING_LOGIN_EXPIRES] = {
        .code = "login_expires",
        .remedy = "run raftexample status as an administrator, to see whose it "
                  "is and the commands that replace it",
    },
    [WARNING_MEMBER_DISCONNECTED] = {
        .code = "member_disconnected",
        .remedy = "check the network between the peer ports, start it if it is "
                  "down, or replace it if its machine is lost",
    },
    [WARNING_MEMORY_FULL] = {
        .code = "memory_full",
        .remedy = "try again, or give it more memory",
    },
    [WARNING_MEMORY_SHORT] = {
        .code = "memory_short",
        .remedy = "give the member more, move other processes out of its "
                  "container, or delete some keys",
    },
    [WARNING_OTHER_CLUSTER] = {
        .code = "other_cluster",
        .remedy = "correct its settings, or replace this member",
    },
    [WARNING_REPLACEMENT_WAITS] = {
        .code = "replacement_waits",
        .weight = WARNING_ALSO_PLANNED, /* a restart while the cluster grows */
    },
    [WARNING_SECRET_CHANGING] = {
        .code = "secret_changing",
        .remedy = "finish replacing the secret, so that all members have the "
                  "same single line in --secret",
    },
    [WARNING_SNAPSHOTS_FAIL] = {
        .code = "snapshots_fail",
        .remedy = "check the free space on the disk",
    },
    [WARNING_STORE_FULL] = {
        .code = "store_full",
    },
    [WARNING_SYNCS_SLOW] = {
        .code = "syncs_slow",
        .remedy = "move the data directory to a faster disk",
        .harmless = 2,
    },
    [WARNING_WRITES_FAIL] = {
        .code = "writes_fail",
        .remedy = "check the disks and the network",
        .harmless = 5,
    },
    [WARNING_WRITES_PENDING] = {
        .code = "writes_pending",
        .remedy = "let the clients write more slowly",
        .harmless = 1000,
    },
};
/* clang-format on */

const struct warning_kind *warning_kind_of(enum warning_code code)
{
    ASSERT(code < N_WARNING_CODES);
    return &kinds[code];
}

PRINTF_LIKE(4, 0)
static void add_warning_once(struct warning_list *list, enum warning_code code,
                             const char *remedy, const char *fmt, va_list ap)
{
    char cause[CAUSE_SIZE];

    (void)flag_names_format(cause, sizeof(cause), fmt, ap);
    for (size_t i = 0; i < list->n; i++) {
        const struct warning *w = &list->items[i];

        if (strcmp(w->cause, cause) == 0 && strcmp(w->remedy, remedy) == 0) {
            return;
        }
    }
    list->items =
        xgrow(list->items, &list->cap, list->n + 1, sizeof(*list->items));
    list->items[list->n++] =
        (struct warning){code, xstrdup(cause), xstrdup(remedy)};
}

void warning_add(struct warning_list *list, enum warning_code code,
                 const char *fmt, ...)
{
    const char *remedy = warning_kind_of(code)->remedy;
    va_list ap;

    ASSERT(remedy != nullptr);
    va_start(ap, fmt);
    add_warning_once(list, code, flag_names_in(remedy).text, fmt, ap);
    va_end(ap);
}

void warning_add_with_remedy(struct warning_list *list, enum warning_code code,
                             const char *remedy, const char *fmt, ...)
{
    va_list ap;

    ASSERT(warning_kind_of(code)->remedy == nullptr);
    va_start(ap, fmt);
    add_warning_once(list, code, remedy, fmt, ap);
    va_end(ap);
}

const struct warning *warning_find(const struct warning_list *list,
                                   enum warning_code code)
{
    for (size_t i = 0; i < list->n; i++) {
        if (list->items[i].code == code) {
            return &list->items[i];
        }
    }
    return nullptr;
}

const char *warning_put(const struct warning *w, struct buf *line)
{
    buf_printf(line, "%s: %s", w->cause, w->remedy);
    return buf_cstr(line);
}

void warning_log(const struct warning *w, const struct logger *lg)
{
    static const enum log_level levels[] = {
        [WARNING_ORDINARY] = LOG_WARN,
        [WARNING_ALSO_PLANNED] = LOG_INFO,
        [WARNING_GRAVE] = LOG_ERROR,
    };
    AUTO_BUF line = {};

    log_at(lg, levels[warning_kind_of(w->code)->weight], "%s",
           warning_put(w, &line));
}

void warning_keep_first(struct warning_list *list, enum warning_code code,
                        size_t n)
{
    size_t n_seen = 0;
    size_t n_kept = 0;

    for (size_t i = 0; i < list->n; i++) {
        struct warning w = list->items[i];

        if (w.code == code && ++n_seen > n) {
            xfree(w.cause);
            xfree(w.remedy);
        } else {
            list->items[n_kept++] = w;
        }
    }
    list->n = n_kept;
}

void warning_list_release(struct warning_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        xfree(list->items[i].cause);
        xfree(list->items[i].remedy);
    }
    xfree(list->items);
    *list = (struct warning_list){};
}
