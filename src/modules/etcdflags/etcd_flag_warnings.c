/* Warns about values that are not in force (see etcd_flag_warnings.h). We
 * convert our options back to the units of etcd's flags, and compare them with
 * what the operator gave. */

#include "src/modules/etcdflags/etcd_flag_warnings.h"

#include <inttypes.h>

#include "src/base/log.h"
#include "src/modules/etcdflags/etcd_flag_values.h"
#include "src/server/memory_budget.h"

enum amount_kind {
    AMOUNT_NUMBER,
    AMOUNT_NUMBER_OR_DEFAULT, /* 0 asks for the default */
    AMOUNT_DURATION,          /* in ms; 0 asks for the default */
};

struct amount {
    const char *name; /* etcd's name for the flag */
    enum amount_kind kind;
    uint64_t in_force;
};

/* Return whether the operator asked for a value that we do not use. */
static bool amount_differs(const struct etcd_flags *f, const struct amount *a)
{
    uint64_t given = 0;
    int rc = a->kind == AMOUNT_DURATION
                 ? etcd_flag_duration(f, a->name, "", &given, nullptr)
                 : etcd_flag_number(f, a->name, "", &given, nullptr);

    /* The node has started with this text, but it is not a plain amount, so we
     * cannot be honouring it. An example is a negative quota, which turns off
     * the limit in etcd. */
    if (rc < 0) {
        return true;
    }
    return given != a->in_force && (given != 0 || a->kind == AMOUNT_NUMBER);
}

/* Return the value in force for --auto-compaction-retention. The operator may
 * have given revisions, hours or a duration, so we answer in the same unit. */
static struct amount retention_amount(const struct etcd_flags *f,
                                      const struct options *o)
{
    const char *name = "auto-compaction-retention";
    uint64_t number;

    if (!etcd_value_number(etcd_flag_or(f, name, ""), &number)) {
        return (struct amount){name, AMOUNT_DURATION, o->history_ms};
    }
    return (struct amount){name, AMOUNT_NUMBER_OR_DEFAULT,
                           o->history_revisions > 0 ? o->history_revisions
                                                    : o->history_ms / HOUR_MS};
}

static void warn_of_fixed(const struct etcd_flags *f, const struct logger *lg)
{
    for (const struct etcd_flag *s = etcd_table; s->name != nullptr; s++) {
        if (s->fate == FIXED && etcd_flag(f, s->name) != nullptr) {
            log_warn(lg, "--%s=%s is not in force: this node uses %s", s->name,
                     etcd_flag(f, s->name), s->text);
        }
    }
}

void etcd_amounts_warn(const struct etcd_flags *f, const struct options *o,
                       uint64_t memory, const struct logger *lg)
{
    const struct amount amounts[] = {
        {"snapshot-count", AMOUNT_NUMBER_OR_DEFAULT, o->snapshot_count},
        {"snapshot-catchup-entries", AMOUNT_NUMBER_OR_DEFAULT,
         o->snapshot_catchup_entries},
        {"heartbeat-interval", AMOUNT_NUMBER, o->tick_ms * o->heartbeat_ticks},
        {"election-timeout", AMOUNT_NUMBER, o->tick_ms * o->election_ticks},
        {"quota-backend-bytes", AMOUNT_NUMBER_OR_DEFAULT,
         budget_make(o, memory).max_data},
        {"max-txn-ops", AMOUNT_NUMBER, o->max_txn_ops},
        {"max-request-bytes", AMOUNT_NUMBER, o->max_value_size},
        {"watch-progress-notify-interval", AMOUNT_DURATION, o->progress_ms},
        {"warning-unary-request-duration", AMOUNT_DURATION, o->slow_ms},
        {"corrupt-check-time", AMOUNT_DURATION, o->check_ms},
        {"auth-token-ttl", AMOUNT_NUMBER_OR_DEFAULT,
         o->auth_token_ttl_ms / 1000},
        {"bcrypt-cost", AMOUNT_NUMBER, o->bcrypt_cost},
        retention_amount(f, o),
    };

    for (size_t i = 0; i < ARRAY_LEN(amounts); i++) {
        const struct amount *a = &amounts[i];
        const char *given = etcd_flag(f, a->name);

        if (given != nullptr && amount_differs(f, a)) {
            log_warn(lg,
                     "--%s=%s is not in force: this node uses %" PRIu64 "%s",
                     a->name, given, a->in_force,
                     a->kind == AMOUNT_DURATION ? "ms" : "");
        }
    }
    warn_of_fixed(f, lg);
}
