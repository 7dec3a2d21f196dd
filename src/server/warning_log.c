/* Compares two lists of warnings kind by kind (see warning_log.h). */

#include "src/server/warning_log.h"

#include "src/node/events.h"
#include "src/node/machine_services.h"

static_assert(N_WARNING_CODES <= 64, "each kind has a bit");

static size_t count_kind(const struct warning_list *list,
                         enum warning_code code)
{
    size_t n = 0;

    for (size_t i = 0; i < list->n; i++) {
        n += list->items[i].code == code;
    }
    return n;
}

/* A kind can apply to several members. If there is one more, we cannot tell
 * which one is new, so we name all of them. */
static void tell_of_beginning(const struct raftnode *rn,
                              const struct warning_list *now,
                              enum warning_code code)
{
    for (size_t i = 0; i < now->n; i++) {
        const struct warning *w = &now->items[i];

        if (w->code == code) {
            warning_log(w, raftnode_logger(rn));
            events_record(rn, EVENT_WARNING, "%s", w->cause);
        }
    }
}

static void tell_of_end(const struct raftnode *rn, const struct warning *w)
{
    log_info(raftnode_logger(rn), "no longer reported: %s", w->cause);
    events_record(rn, EVENT_RESOLVED, "no longer reported: %s", w->cause);
}

uint64_t warning_log_tell(struct warning_log *news, const struct raftnode *rn,
                          struct warning_list now, uint64_t now_ms)
{
    uint64_t begun = 0;

    for (enum warning_code code = 0; code < N_WARNING_CODES; code++) {
        size_t n_told = count_kind(&news->told, code);
        size_t n_now = count_kind(&now, code);

        if (n_now == 0 && n_told > 0) {
            tell_of_end(rn, warning_find(&news->told, code));
        } else if (n_now > n_told && now_ms < news->quiet_until_ms[code]) {
            warning_keep_first(&now, code, n_told); /* the rest is news later */
        } else if (n_now > n_told) {
            tell_of_beginning(rn, &now, code);
            news->quiet_until_ms[code] = now_ms + WARNING_QUIET_MS;
            begun |= UINT64_C(1) << code;
        }
    }
    warning_list_release(&news->told);
    news->told = now;
    return begun;
}

void warning_log_release(struct warning_log *news)
{
    warning_list_release(&news->told);
}
