/* Builds the warnings about lack of space (see quota_warnings.h). We use the
 * same texts for the log, for /status and for the response to a refused
 * write. */

#include "src/machine/quota_warnings.h"

#include "src/base/flag_names.h"
#include "src/base/size_text.h"
#include "src/kv/alarms.h"
#include "src/machine/state.h"

static double share_of_limit(const struct machine_data *d)
{
    return d->limit == 0 ? 0 : (double)d->bytes / (double)d->limit;
}

static bool is_near_limit(const struct machine_data *d)
{
    return share_of_limit(d) >
           warning_kind_of(WARNING_DATA_NEAR_LIMIT)->harmless;
}

/* Return whether leases take up enough space to be worth mentioning in our
 * messages to the operator. */
static bool has_many_leases(const struct machine_data *d)
{
    return d->lease_bytes > d->bytes / 8;
}

struct errmsg quota_way_to_room(const struct raftnode *rn)
{
    return flag_names_in(machine_of(rn)->space.is_by_disk ? "enlarge the disk"
                                                          : "raise --max-data");
}

/* Describe where the data limit comes from, for example "the disk of member
 * db2". */
static struct errmsg source_of_limit(const struct raftnode *rn)
{
    const struct quota_watch *space = &machine_of(rn)->space;
    struct errmsg source;

    if (space->is_common && !space->is_by_disk) {
        return flag_names_in("--max-data of all voters");
    }
    (void)errmsg_text(&source, 0,
                      space->is_by_disk ? "the disk of member %s"
                                        : "--max-data of member %s",
                      raftnode_name(rn, space->member).text);
    return source;
}

static struct errmsg remedy_for_limit(const struct raftnode *rn,
                                      const struct machine_data *d)
{
    struct errmsg remedy;

    (void)errmsg_text(&remedy, 0, "%s, or %s", quota_way_to_room(rn).text,
                      has_many_leases(d) ? "revoke leases" : "delete keys");
    return remedy;
}

static void add_near_limit(const struct raftnode *rn,
                           const struct machine_data *d,
                           struct warning_list *list)
{
    warning_add_with_remedy(
        list, WARNING_DATA_NEAR_LIMIT, remedy_for_limit(rn, d).text,
        "the keys%s take %.0f %% of the %s that %s allows",
        has_many_leases(d) ? " and leases" : "", 100 * share_of_limit(d),
        size_text_of(d->limit).text, source_of_limit(rn).text);
}

static void add_large_write_refused(const struct raftnode *rn,
                                    const struct machine_data *d,
                                    struct warning_list *list)
{
    ASSERT(d->bytes < d->limit);
    warning_add_with_remedy(
        list, WARNING_LARGE_WRITE_REFUSED, remedy_for_limit(rn, d).text,
        "no room for a large write, but small writes still work: %s of %s are "
        "free, by %s",
        size_text_of(d->limit - d->bytes).text, size_text_of(d->limit).text,
        source_of_limit(rn).text);
}

static void add_store_full(const struct raftnode *rn,
                           const struct machine_data *d,
                           struct warning_list *list)
{
    struct errmsg remedy = remedy_for_limit(rn, d);

    if (has_many_leases(d)) {
        warning_add_with_remedy(list, WARNING_STORE_FULL, remedy.text,
                                "no room: %zu leases take %s of %s, by %s",
                                kvstore_n_leases(machine_of(rn)->store),
                                size_text_of(d->lease_bytes).text,
                                size_text_of(d->limit).text,
                                source_of_limit(rn).text);
    } else {
        warning_add_with_remedy(list, WARNING_STORE_FULL, remedy.text,
                                "no room: the keys take %s of %s, by %s",
                                size_text_of(d->bytes).text,
                                size_text_of(d->limit).text,
                                source_of_limit(rn).text);
    }
}

static void add_memory_full(const struct raftnode *rn,
                            struct warning_list *list)
{
    warning_add(list, WARNING_MEMORY_FULL,
                "no room now: the memory of member %s is full",
                raftnode_name(rn, raftnode_id(rn)).text);
}

/* Add a warning if the NOSPACE alarm is on or our disk is full. Either one
 * blocks writes, however little data there is. Returns whether we added a
 * warning. */
static bool add_alarm_and_disk(const struct raftnode *rn,
                               struct warning_list *list)
{
    size_t n_before = list->n;

    if (alarms_have(kvstore_alarms(machine_of(rn)->store), ALARM_NOSPACE)) {
        warning_add(list, WARNING_ALARM_NOSPACE,
                    "an operator has activated the alarm NOSPACE, so writes "
                    "that add data are refused");
    }
    raftnode_warn_of_full_disk(rn, list);
    return list->n > n_before;
}

void quota_add_warnings(const struct raftnode *rn, struct warning_list *list)
{
    bool is_explained = add_alarm_and_disk(rn, list);
    struct machine_data d;

    machine_get_data(rn, &d);
    if (d.is_full && !is_explained) {
        add_store_full(rn, &d, list);
    } else if (is_near_limit(&d)) {
        add_near_limit(rn, &d, list);
    }
    if (d.is_short) {
        add_memory_full(rn, list);
    } else if (d.has_refused && !d.is_full) {
        add_large_write_refused(rn, &d, list);
    }
}

void machine_explain_space(const struct raftnode *rn, char out[SPACE_TEXT_MAX])
{
    AUTO(warning_list_release) struct warning_list list = {};
    struct machine_data d;

    /* The client needs a reason, even if no warning applies at this moment. */
    machine_get_data(rn, &d);
    if (!add_alarm_and_disk(rn, &list)) {
        if (!d.is_full && quota_is_short(machine_of(rn))) {
            add_memory_full(rn, &list);
        } else if (d.has_refused && !d.is_full) {
            add_large_write_refused(rn, &d, &list);
        } else {
            add_store_full(rn, &d, &list);
        }
    }
    ASSERT(list.n > 0);
    (void)snprintf(out, SPACE_TEXT_MAX, "%s; %s", list.items[0].cause,
                   list.items[0].remedy);
}
