/* The `protection` module shows how old the last backup is, and warns if there
 * has been no backup or archiving for two days.
 *
 * The etcdapi and archive modules record these times in server.protection. We
 * share them with the other members (backup_age.h). */

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/warning.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/machine/revision_times.h"
#include "src/modules/protection/backup_age.h"
#include "src/os/vfs.h"
#include "src/server/metric_text.h"
#include "src/server/module.h"
#include "src/server/server.h"

struct own {
    struct server *s;
    struct protection protection;
    /* Only this machine can reach us. Such a node is usually an experiment, so
     * it expects no backups until it has had one. */
    bool is_on_loopback;
};

static bool are_on_loopback(const struct addr *first,
                            const struct more_addrs *more)
{
    bool are_all = first->must_be_loopback || addr_is_loopback(first);

    for (size_t i = 0; i < more->n; i++) {
        are_all &= more->items[i].must_be_loopback ||
                   addr_is_loopback(&more->items[i]);
    }
    return are_all;
}

static int open_protection(struct server *s, void **out, struct errmsg *)
{
    if (s->o->fixed == nullptr) { /* `raftexample view` needs no backups */
        struct own *own = xcalloc(1, sizeof(*own));

        own->s = s;
        own->is_on_loopback =
            are_on_loopback(&s->o->listen_addr, &s->o->more_listen_addrs) &&
            are_on_loopback(&s->o->client_addr, &s->o->more_client_addrs);
        *out = own;
    }
    return 0;
}

static void start(void *arg)
{
    struct own *own = arg;
    struct server *s = own->s;

    protection_init(&own->protection,
                    &(struct protection_options){
                        .node = s->host.node,
                        .fs = vfs_posix(),
                        .dir = s->o->snap_dir,
                        .worker = host_new_worker(&s->host, false),
                    });
}

/* Return the time of the first write, or 0 if there has been none. The store
 * may have forgotten it, for example before an upgrade from release 0.9. We
 * then take the oldest time that it has, or else the present. */
static uint64_t find_first_write(const struct raftnode *rn)
{
    const struct kvstore *store = machine_store(rn);
    struct revision_origin oldest;

    if (kvstore_revision(store) <= 1 && kvstore_len(store) == 0) {
        return 0;
    }
    return machine_next_origin(rn, 0, &oldest) && oldest.second > 0
               ? (uint64_t)oldest.second
               : server_wall_s();
}

/* Return our state, updated with any backups or archives that this process has
 * just made. We cannot wait for the next tick, because a script may ask for the
 * status right after its backup. */
static struct protection *current(struct own *own)
{
    struct hello_protection seen = own->s->protection;

    if (!own->is_on_loopback && own->protection.known.first_write == 0) {
        seen.first_write = find_first_write(own->s->host.node);
    }
    protection_adopt(&own->protection, seen, server_wall_s());
    return &own->protection;
}

static void tick(void *own)
{
    protection_tick(current(own), server_wall_s());
}

static void put_metrics(void *arg, struct buf *body)
{
    const struct protection *p = current(arg);

    metric_put(body, "raftexample_last_backup_timestamp_seconds", "gauge",
               "When the last backup of the cluster was made, or 0.",
               p->known.backup);
    metric_put(body, "raftexample_newest_copy_age_seconds", "gauge",
               "Age of the last backup or of the end of the archive, whichever "
               "is newer. Without either, the age of the first write, or 0 on "
               "loopback.",
               protection_age_s(p, server_wall_s()));
}

static void put_status(void *arg, struct buf *body)
{
    const struct protection *p = current(arg);

    buf_printf(body,
               ",\"protection\":{\"now\":%" PRIu64 ",\"last_backup\":%" PRIu64
               ",\"archived_until\":%" PRIu64 "}",
               server_wall_s(), p->known.backup, p->known.archive);
}

static void add_warnings(void *arg, struct warning_list *list)
{
    const struct protection *p = current(arg);
    uint64_t age_s = protection_age_s(p, server_wall_s());

    if (age_s <= PROTECTION_AGE_MAX_S) {
        return;
    }
    if (p->known.backup == 0 && p->known.archive == 0) {
        warning_add(list, WARNING_BACKUP_OLD,
                    "the cluster has had keys for %" PRIu64
                    " days, but has never had a backup",
                    age_s / 86400);
    } else {
        warning_add(list, WARNING_BACKUP_OLD,
                    "the newest backup or archived state is %" PRIu64
                    " days old",
                    age_s / 86400);
    }
}

const struct module protection_module = {
    .open = open_protection,
    .start = start,
    .metrics = put_metrics,
    .status = put_status,
    .warnings = add_warnings,
    .tick = tick,
    .stop = tick, /* also save a backup time that is brand new */
    .free = xfree,
};
