/* Finds the id of this member (see etcd_member_id.h). Start reading at
 * etcd_member_find. It looks into the data directory, and then calls take_over,
 * find_restarted_member or find_new_member. */

#include "src/modules/etcdflags/etcd_member_id.h"

#include <errno.h>
#include <inttypes.h>

#include "src/backup/data_dir.h"
#include "src/backup/new_cluster.h"
#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/log.h"
#include "src/client/await.h"
#include "src/client/cluster_calls.h"
#include "src/client/status_calls.h"
#include "src/modules/etcdflags/etcd_initial_cluster.h"
#include "src/modules/etcdflags/member_dir.h"
#include "src/os/vfs.h"

/* If another member does not respond within this time, we assume that it is
 * stopped. */
#define SILENCE_MS 2000

static struct endpoint peer_endpoint(const char *url,
                                     const struct tls_files *tls)
{
    return (struct endpoint){
        .url = url, .tls = *tls, .ca_flag = "--peer-trusted-ca-file"};
}

/* --- members that still run etcd --- */

/* Refuse the first start while another member still runs etcd. The two programs
 * cannot replicate to each other. If the operator replaced the members one by
 * one while clients write, no majority would have all the data. */
static int check_no_etcd(const struct named_list *l,
                         const struct tls_files *tls, struct errmsg *em)
{
    const struct http_call c = {
        .method = "GET", .target = "/version", .silence_ms = SILENCE_MS};
    char url[ADDR_URL_MAX] = "";
    struct endpoint to = peer_endpoint(url, tls);
    bool is_etcd = false;

    to.tls.allows_plain = to.tls.covers_http; /* etcd has no secret */
    for (size_t i = 0; i < l->n && !is_etcd; i++) {
        AUTO(http_answer_release) struct http_answer a = {};

        addr_print_url(&l->items[i].addr, url);
        is_etcd = i != l->own && http_call(&to, &c, &a, nullptr) == 0 &&
                  json_field(buf_bytes(&a.body), "etcdserver").len > 0 &&
                  json_field(buf_bytes(&a.body), "raftexample").len == 0;
    }
    return !is_etcd ? 0
                    : errmsg_text(em, ERR_INVALID,
                                  "the member at %s still runs etcd, which "
                                  "cannot be replaced one member at a time. "
                                  "Nothing was changed, so you can start etcd "
                                  "here again. To replace etcd, stop the "
                                  "clients that write, then stop all members, "
                                  "and then start this program on each",
                                  url);
}

/* --- members that were taken over earlier --- */

static bool has_origin(const struct node_status *st, const char *origin)
{
    struct cluster_identity made = new_cluster_identity(origin);
    char id[CLUSTER_ID_TEXT_SIZE];

    cluster_id_print(&made, id);
    return strcmp(st->cluster, id) == 0;
}

/* Return whether another node, whose status is `st`, gives the members the same
 * ids as our list `l`. If its cluster has a leader, members may have come and
 * gone since the takeover, so we only compare our own id. */
static bool agrees_on_ids(const struct node_status *st,
                          const struct named_list *l)
{
    for (size_t i = 0; i < l->n; i++) {
        const struct listed_member *m = node_status_find(st, i + 1);
        char url[ADDR_URL_MAX];

        addr_print_url(&l->items[i].addr, url);
        if ((i == l->own || st->leader == 0) &&
            (m == nullptr || strcmp(m->url, url) != 0)) {
            return false;
        }
    }
    return true;
}

/* Return whether we can become part of the cluster that `st` describes. If we
 * are behind, we take the cluster's id from the others, so it is enough that we
 * agree on the ids of the members. */
static bool fits_into(const struct node_status *st, const struct named_list *l,
                      const struct etcd_directory *from)
{
    return has_origin(st, from->origin) ||
           (from->is_behind && agrees_on_ids(st, l));
}

/* Refuse the takeover if the other members already work in a cluster that does
 * not match our data. We ignore nodes that have no leader, because their data
 * may be older than ours. */
static int check_others(const struct named_list *l, const struct tls_files *tls,
                        const char *dir, const struct etcd_directory *from,
                        struct errmsg *em)
{
    char url[ADDR_URL_MAX] = "";
    const struct endpoint to = peer_endpoint(url, tls);
    bool is_outdated = false;

    for (size_t i = 0; i < l->n && !is_outdated; i++) {
        AUTO(node_status_release) struct node_status st = {};

        addr_print_url(&l->items[i].addr, url);
        is_outdated = i != l->own && client_get_status(&to, SILENCE_MS, &st) &&
                      st.cluster[0] != '\0' && !fits_into(&st, l, from) &&
                      st.leader != 0;
    }
    return !is_outdated
               ? 0
               : errmsg_text(
                     em, ERR_INVALID,
                     "the cluster at %s does not match the data of "
                     "etcd here, which may have missed a change of "
                     "members. Nothing was changed. If that cluster "
                     "has your keys, move %s/" ETCD_MEMBER_DIR
                     " away, and run etcdctl member remove and member add",
                     url, dir);
}

/* --- member ids from a running cluster --- */

/* Ask the member `m` for its list of members, and take our id and the value for
 * --cluster from it. Returns ERR_NOT_FOUND if our URL is not in the list. */
static int get_id_from_member(const struct named *m,
                              const struct tls_files *tls, const char *own_url,
                              struct etcd_member *out, struct errmsg *em)
{
    char url[ADDR_URL_MAX] = "";
    const struct endpoint to = peer_endpoint(url, tls);
    struct http_call c = {.method = "GET", .target = "/members"};
    AUTO(http_answer_release) struct http_answer answer = {};
    AUTO_BUF cluster = {};
    int rc;

    addr_print_url(&m->addr, url);
    rc = cluster_call(&to, &c, &answer, em);
    if (rc == 0) {
        out->id = etcd_names_find(buf_cstr(&answer.body), own_url, &cluster);
    }
    if (rc == 0 && out->id != 0) {
        out->cluster = xstrdup(buf_cstr(&cluster));
    } else if (rc == 0) {
        rc = errmsg_text(em, ERR_NOT_FOUND,
                         "%s has no member with the URL %s in its list: add it "
                         "first: etcdctl member add NAME --peer-urls=%s",
                         url, own_url, own_url);
    }
    return rc;
}

/* Ask the other members in turn, until one of them knows our id. Returns
 * ERR_NOT_FOUND if some members respond, but none of them lists us. */
static int get_id_from_any(const struct named_list *l,
                           const struct tls_files *tls, struct etcd_member *out,
                           struct errmsg *em)
{
    char own_url[ADDR_URL_MAX];
    int rc = errmsg_text(em, ERR_INVALID,
                         "--initial-cluster-state: with \"existing\", "
                         "--initial-cluster has to list a running member");

    addr_print_url(&l->items[l->own].addr, own_url);
    for (size_t i = 0; i < l->n; i++) {
        struct errmsg why = {{0}};
        int asked;

        if (i == l->own) {
            continue;
        }
        asked = get_id_from_member(&l->items[i], tls, own_url, out, &why);
        if (asked == 0) {
            return 0;
        }
        if (rc != ERR_NOT_FOUND) {
            rc = asked;
            *em = why;
        }
    }
    return rc;
}

/* --- finding the data of a member --- */

/* Look for existing data in `dir`. We set out->id if we find our own data, and
 * out->takes_over if we find etcd's. */
static int find_data(const char *dir, struct etcd_member *out,
                     struct errmsg *em)
{
    AUTO_FREE char *of_etcd = vfs_join(dir, ETCD_MEMBER_DIR);
    int rc = data_dir_find(vfs_posix(), dir, &out->id, em);

    out->takes_over = rc == 0 && vfs_exists(vfs_posix(), of_etcd);
    return rc < 0 ? errmsg_prefix(em, rc, "--data-dir") : 0;
}

/* --- finding the id of this member --- */

static void note_snapshot(void *arg, const char *name)
{
    size_t len = strlen(name);

    *(bool *)arg |= len > 5 && strcmp(name + len - 5, ".snap") == 0;
}

/* Return whether the member has saved a snapshot. Every member does so within
 * seconds of being created. */
static bool has_snapshot(const char *data_dir, uint64_t id)
{
    AUTO_FREE char *dir =
        xasprintf("%s/raftexample-%" PRIu64 "-snap", data_dir, id);
    bool found = false;
    int rc = vfs_list(vfs_posix(), dir, note_snapshot, &found);

    return rc == 0 && found;
}

/* Prepare a start from etcd's data. We read our id and the list of members from
 * the data, because the URLs in the flags may be outdated. As an exception, a
 * cluster with a single member takes its URL from
 * --initial-advertise-peer-urls. */
static int take_over(const struct etcd_flags *f, const struct tls_files *tls,
                     const struct logger *lg, const char *dir,
                     struct etcd_member *out, struct errmsg *em)
{
    const char *url = etcd_flag(f, "initial-advertise-peer-urls");
    struct etcd_directory *from = &out->from;
    AUTO(etcd_names_release) struct named_list l = {};
    int rc = etcd_directory_read(dir, etcd_flag(f, "wal-dir"), from, em);

    if (rc == 0) {
        rc = etcd_names_read_data(f, from, &l, em);
        rc = rc < 0 ? errmsg_prefix(em, rc, "%s/" ETCD_MEMBER_DIR, dir) : 0;
    }
    if (rc == 0 && l.n == 1 && url != nullptr) {
        etcd_names_release(&l);
        rc = etcd_names_read(f, nullptr, &l, em);
    }
    if (rc == 0) {
        out->id = l.own + 1;
        out->cluster = etcd_names_found(&l);
        rc = lg == nullptr ? 0 : check_no_etcd(&l, tls, em);
    }
    if (rc == 0 && lg != nullptr && from->origin != nullptr) {
        rc = check_others(&l, tls, dir, from, em);
    }
    return rc;
}

/* While no other member responds, we log a warning after FEW_CALLS attempts,
 * and again every MANY_CALLS attempts. That is after about five seconds, and
 * then every five minutes. */
#define FEW_CALLS  22
#define MANY_CALLS 1000

/* Ask the other members for our id, and keep trying until one of them responds.
 * If `lg` is NULL, we only try once. */
static int await_members(const struct named_list *l,
                         const struct tls_files *tls, const struct logger *lg,
                         struct etcd_member *out, struct errmsg *em)
{
    struct await w = {};
    int rc = get_id_from_any(l, tls, out, em);

    while (lg != nullptr && cluster_may_answer_later(rc) &&
           await_again(&w, rc, em)) {
        if (w.n_pauses == 1) {
            log_info(lg, "waiting for the cluster: %s", em->text);
        } else if (w.n_pauses == FEW_CALLS || w.n_pauses % MANY_CALLS == 0) {
            log_warn(
                lg,
                "no other member in --initial-cluster responds, and this node "
                "waits, because --initial-cluster-state is \"existing\": if "
                "all members are new, start them with \"new\" (%s)",
                em->text);
        }
        rc = get_id_from_any(l, tls, out, em);
    }
    return rc;
}

static bool is_auto(const struct etcd_flags *f)
{
    return strcmp(etcd_flag_or(f, "initial-cluster-state", ""), "auto") == 0;
}

/* Find out from the flags which member this node is. If `lg` is NULL, do not
 * wait for other members. */
static int find_new_member(const struct etcd_flags *f,
                           const struct tls_files *tls, const struct logger *lg,
                           struct etcd_member *out, struct errmsg *em)
{
    const char *state = etcd_flag_or(f, "initial-cluster-state", "new");
    AUTO(etcd_names_release) struct named_list l = {};
    int rc = etcd_names_read(f, etcd_flag(f, "initial-cluster"), &l, em);

    if (rc == 0 && lg != nullptr) {
        rc = check_no_etcd(&l, tls, em);
    }
    if (rc == 0 && strcmp(state, "existing") == 0) {
        out->joins = true;
        rc = await_members(&l, tls, lg, out, em);
    } else if (rc == 0 && strcmp(state, "new") == 0) {
        out->id = l.own + 1;
        out->cluster = etcd_names_found(&l);
    } else if (rc == 0 && !is_auto(f)) {
        rc = errmsg_text(em, ERR_INVALID,
                         "--initial-cluster-state: \"%s\" is not new, existing "
                         "or auto",
                         state);
    }
    return rc;
}

/* Work out the value of --cluster for a member that already has data. If it has
 * a snapshot, we only need our own URL, because the snapshot lists the other
 * members. Otherwise we evaluate the flags as we did at the first start.
 *
 * We must not wait for other members here, because they may be waiting for
 * us. */
static void find_restarted_member(const struct etcd_flags *f,
                                  const struct tls_files *tls,
                                  const char *data_dir, struct etcd_member *out)
{
    const char *url =
        etcd_flag_or(f, "initial-advertise-peer-urls",
                     etcd_flag_or(f, "listen-peer-urls", ETCD_PEER_URL));
    struct etcd_member first = {};
    struct errmsg why = {{0}};

    if (!has_snapshot(data_dir, out->id)) {
        if (find_new_member(f, tls, nullptr, &first, &why) == 0 &&
            first.id == out->id) {
            *out = first;
            return;
        }
        etcd_member_release(&first);
        out->joins = true;
    }
    out->cluster =
        xasprintf("%" PRIu64 "=%.*s", out->id, (int)strcspn(url, ","), url);
}

int etcd_member_find(const struct etcd_flags *f, const struct tls_files *tls,
                     const struct logger *lg, struct etcd_member *out,
                     struct errmsg *em)
{
    AUTO_FREE char *dir = etcd_flags_data_dir(f);
    int rc;

    *out = (struct etcd_member){};
    rc = put_aside_rest(vfs_posix(), dir, em);
    rc = rc < 0 ? rc : own_log_repair(vfs_posix(), dir, em);
    rc = rc < 0 ? rc : find_data(dir, out, em);
    if (rc == 0 && out->takes_over) {
        rc = take_over(f, tls, lg, dir, out, em);
    } else if (is_auto(f) && out->id != 0) {
        /* With "auto", src/autopilot checks the directories and picks the id.
         */
        rc = 0;
    } else if (rc == 0 && out->id != 0) {
        find_restarted_member(f, tls, dir, out);
    } else if (rc == 0) {
        rc = find_new_member(f, tls, lg, out, em);
    }
    return rc;
}
