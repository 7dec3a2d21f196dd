/* These commands list and change the members of a running cluster.
 *
 * This file also has `member replace` for clusters with fixed ids. For clusters
 * with --members, see replace_seat.c. We first add the new member, which
 * catches up while the others serve clients. We wait until it has the old
 * member's role, and has applied everything that was committed when the command
 * began. Then we remove the old member. If that is the leader, the cluster
 * transfers leadership first.
 *
 * The new member may need the old member's URL, because it is the same machine
 * with a new disk. In that case we remove the old member first. Steps that are
 * already done have no effect, so the command can safely be repeated. */

#include "src/cli/commands.h"

#include <inttypes.h>

#include <uv.h>

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/common/key_text.h"
#include "src/client/cluster_calls.h"
#include "src/client/status_calls.h"

#define POLL_MS 300

/* We poll this many times before we explain why we are waiting, or give up.
 * Behind a load balancer, the first answers may come from a member that has not
 * seen our change yet. */
#define PATIENCE 10

/* How long we retry a membership change. The cluster may refuse it for a while,
 * until it has a leader and a majority without the old member. */
#define RETRY_MS 60000

/* Minimum length of a hexadecimal member id. etcd's ids are random and have
 * about 16 digits, so a short word such as "b" is more likely a mistyped
 * name. */
#define HEX_ID_MIN 8

/* etcdctl prints ids in hexadecimal. Return whether `word` is such an id of a
 * member, and set *id if so. */
static bool find_hex_id(const Etcd__MemberListResponse *list, const char *word,
                        uint64_t *id)
{
    for (size_t i = 0; i < list->n_members; i++) {
        char hex[24];

        (void)snprintf(hex, sizeof(hex), "%" PRIx64, list->members[i]->id);
        if (strlen(hex) >= HEX_ID_MIN && strcmp(hex, word) == 0) {
            *id = list->members[i]->id;
            return true;
        }
    }
    return false;
}

int member_find_id(const struct endpoint *to, const char *word, uint64_t *id,
                   struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    size_t n = 0;
    int rc;

    if (text_get_u64(text_bytes(word), UINT64_MAX, id) && *id != 0) {
        return 0;
    }
    rc = cluster_members(to, &list, em);
    for (size_t i = 0; rc == 0 && i < list->n_members; i++) {
        if (strcmp(list->members[i]->name, word) == 0) {
            *id = list->members[i]->id;
            n++;
        }
    }
    if (rc == 0 && n == 0) {
        n = find_hex_id(list, word, id);
    }
    cluster_free(list);
    return rc < 0 || n == 1
               ? rc
               : errmsg_text(
                     em, ERR_USAGE,
                     "%s the name \"%s\": see raftexample member list %s",
                     n == 0 ? "no member has" : "several members have", word,
                     to->url);
}

/* --- the command "member list" --- */

/* The columns are id, role, peer URL, client URL, state and name. */
#define N_CELLS 6

/* Append one row of the member list. In a cluster with --members (`has_seats`),
 * ids change over time, so we add a column with the name and put it first. */
static void put_member(struct buf *b, bool is_json, bool has_seats,
                       const char *const cells[N_CELLS])
{
    static const char *const names[] = {"id",         "role",  "peer_url",
                                        "client_url", "state", "name"};
    static const size_t widths[] = {21, 9, 33, 33, 13, 16};
    static const size_t with_seats[] = {5, 1, 4, 2, 3, 0};
    size_t n = has_seats ? N_CELLS : N_CELLS - 1;

    for (size_t at = 0; at < n; at++) {
        size_t i = has_seats ? with_seats[at] : at;
        size_t end = b->len + widths[i];

        if (is_json) {
            buf_printf(b, "%c\"%s\":", at == 0 ? '{' : ',', names[i]);
            (void)(cells[i] == NULL ? buf_append_str(b, "null")
                                    : json_put_text(b, cells[i]));
        } else {
            text_put_shown(b, text_bytes(cells[i] == NULL ? "?" : cells[i]));
            buf_printf(b, "%*s",
                       at == n - 1    ? 0
                       : b->len < end ? (int)(end - b->len)
                                      : 1,
                       "");
        }
    }
    buf_append_str(b, is_json ? "}\n" : "\n");
}

static int print_list(const struct command_line *c,
                      const Etcd__MemberListResponse *list, uint64_t leader,
                      struct errmsg *em)
{
    struct survey s;
    struct buf b = {0};
    int rc = survey_take(&c->to, SURVEY_MS, &s, NULL);
    bool has_seats = rc == 0 && s.own->has_seat;

    if (!c->json) {
        put_member(&b, false, has_seats,
                   (const char *[]){"ID", "ROLE",
                                    has_seats ? "PEER-URL" : "PEER URL",
                                    has_seats ? "CLIENT-URL" : "CLIENT URL",
                                    "STATE", "NAME"});
    }
    for (size_t i = 0; i < list->n_members; i++) {
        const Etcd__Member *m = list->members[i];
        const struct survey_member *seen =
            rc == 0 ? survey_find(&s, m->id) : NULL;
        const char *role = seen != NULL      ? seen->role
                           : m->id == leader ? "leader"
                           : m->islearner    ? "learner"
                                             : "voter";
        char id[24];

        (void)snprintf(id, sizeof(id), "%" PRI_MEMBER, m->id);
        put_member(&b, c->json, has_seats,
                   (const char *[]){
                       id,
                       c->json ? role : survey_role_word(role),
                       m->n_peerurls > 0 ? m->peerurls[0] : NULL,
                       m->n_clienturls > 0 ? m->clienturls[0] : NULL,
                       seen != NULL ? survey_state_name(seen->state) : NULL,
                       m->name[0] != '\0' ? m->name : NULL,
                   });
    }
    rc = key_text_print(&b, em);
    buf_release(&b);
    survey_release(&s);
    return rc;
}

int member_list(const struct command_line *c, struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    Etcd__StatusResponse *st;
    int rc = cluster_status(&c->to, &st, em);

    if (rc < 0) {
        return rc;
    }
    rc = cluster_members(&c->to, &list, em);
    rc = rc < 0 ? rc : print_list(c, list, st->leader, em);
    for (size_t i = 0; i < st->n_errors; i++) {
        (void)fprintf(stderr, "%s\n", st->errors[i]);
    }
    cluster_free(list);
    cluster_free(st);
    return rc;
}

/* --- commands that add, remove, promote or demote a member --- */

/* Print all members except `but` in the ID=URL,... syntax of --cluster. The
 * string `before` goes in front of the first one. */
static void print_members(const Etcd__MemberListResponse *list, uint64_t but,
                          const char *before)
{
    for (size_t i = 0; i < list->n_members; i++) {
        const Etcd__Member *m = list->members[i];

        if (m->id != but && m->n_peerurls > 0) {
            (void)printf("%s%" PRIu64 "=%s", before, m->id, m->peerurls[0]);
            before = ",";
        }
    }
}

/* Print the flags with which a new member at `peer_url` is protected like the
 * member `to`. */
static void print_protection(const struct endpoint *to, const char *peer_url)
{
    struct addr peer;

    if (to->tls.secret != NULL) {
        (void)printf(" --secret FILE");
        return;
    }
    if (strncmp(peer_url, "https:", 6) == 0) {
        (void)printf(" --peer-cert FILE --peer-key FILE --peer-ca FILE");
    } else if (addr_parse_typed_url(text_bytes(peer_url), &peer, NULL) == 0 &&
               !addr_is_loopback(&peer)) {
        (void)printf(" --insecure");
    }
    if (strncmp(to->url, "https:", 6) == 0) {
        (void)printf(" --cert FILE --key FILE%s",
                     to->tls.cert != NULL ? " --client-ca FILE" : "");
    }
}

/* Print the command that starts the new member. --join needs no URL here,
 * because we have already added the member to the cluster. */
static void print_start(const struct command_line *c,
                        const Etcd__MemberListResponse *list, uint64_t id,
                        const char *peer_url)
{
    (void)printf("start it with an empty directory:\n"
                 "  raftexample --id %" PRIu64 " --cluster %" PRIu64 "=%s",
                 id, id, peer_url);
    print_members(list, id, ",");
    (void)printf(" --join --port PORT --data-dir DIR");
    print_protection(&c->to, peer_url);
    (void)puts("");
    (void)fflush(stdout);
}

/* Warn if the cluster now has two voters, because writes then need both. Does
 * nothing for `member replace`, which later removes the old voter. */
static void warn_of_two(const struct command_line *c,
                        const Etcd__MemberListResponse *list, uint64_t id)
{
    size_t n = 0;

    for (size_t i = 0; i < list->n_members; i++) {
        n += !list->members[i]->islearner && list->members[i]->id != id;
    }
    if (n == 1 && !c->copy && c->words[3] == NULL) {
        (void)fprintf(stderr,
                      "warning: with two voters, all writes stop if one of "
                      "them fails: add a third member. If there are only two "
                      "machines, make this member a copy without a vote: "
                      "raftexample member add --copy %s %" PRIu64 " PEER-URL\n",
                      c->to.url, id);
    }
}

/* Add member `id`, and print the text `next` followed by the command that
 * starts it. If `is_copy` is set, the member gets no vote. */
static int add_and_print(const struct command_line *c, uint64_t id,
                         const char *peer_url, bool is_copy, const char *next,
                         struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    int rc = cluster_members(&c->to, &list, em);

    if (rc < 0) {
        return rc;
    }
    const Etcd__Member *known = cluster_find(list, id);

    rc = cluster_add(&c->to, list, id, peer_url, is_copy, em);
    if (rc == 0 && known != NULL && known->n_clienturls > 0) {
        (void)printf("member %" PRIu64
                     " has already run%s, and must keep its directory. If that "
                     "is lost, run raftexample member replace\n",
                     id,
                     is_copy || known->islearner ? ", has no vote now" : "");
    } else if (rc == 0) {
        warn_of_two(c, list, id);
        (void)printf("member %" PRIu64 " is added%s; %s", id,
                     is_copy ? " as a copy, without a vote" : "", next);
        print_start(c, list, id, peer_url);
    }
    cluster_free(list);
    return rc;
}

int member_add(const struct command_line *c, struct errmsg *em)
{
    return add_and_print(c, c->ids[1], c->words[2], c->copy, "", em);
}

static void print_removed(const char *name)
{
    (void)printf(
        "member %s is removed. Unless it has --members, its process exits, and "
        "then you can delete its directories\n",
        name);
}

int member_remove(const struct command_line *c, struct errmsg *em)
{
    int rc = cluster_remove(&c->to, c->ids[1], em);

    if (rc == 0) {
        print_removed(c->words[1]);
    }
    return rc;
}

enum role {
    ROLE_NONE, /* not a member, or about to leave */
    ROLE_COPY,
    ROLE_LEARNER,
    ROLE_VOTER,
};

/* Return the role of member `id` as an enum role, or a negative error.
 * ERR_MALFORMED means that the server does not report roles. We use
 * survey_take, because etcd's API lists a new member as a voter before it can
 * really vote. */
static int get_role(const struct endpoint *to, uint64_t id, struct errmsg *em)
{
    struct survey s;
    int rc = survey_take(to, 0, &s, em);
    const struct survey_member *m = rc == 0 ? survey_find(&s, id) : NULL;

    if (m != NULL) {
        rc = m->listed.is_copy                 ? ROLE_COPY
             : m->is_voter                     ? ROLE_VOTER
             : strcmp(m->role, "learner") == 0 ? ROLE_LEARNER
                                               : ROLE_NONE;
    }
    survey_release(&s);
    return rc;
}

/* Wait while member `id` catches up. Returns the last result of get_role. */
static int await_vote(const struct endpoint *to, uint64_t id, const char *name,
                      struct errmsg *em)
{
    for (int n_polls = 1;; n_polls++) {
        int role = get_role(to, id, em);

        if (role == ROLE_VOTER || role == ERR_MALFORMED ||
            (role != ROLE_LEARNER && n_polls >= PATIENCE)) {
            return role;
        }
        if (n_polls == PATIENCE) {
            (void)printf("waiting for member %s to catch up: start it if it is "
                         "not running\n",
                         name);
            (void)fflush(stdout);
        }
        uv_sleep(POLL_MS);
    }
}

int member_promote(const struct command_line *c, struct errmsg *em)
{
    const char *name = c->words[1];
    uint64_t id = c->ids[1];
    int rc = cluster_set_vote(&c->to, id, true, em);

    if (rc < 0) {
        return rc;
    }
    rc = await_vote(&c->to, id, name, em);
    if (rc == ROLE_VOTER || rc == ERR_MALFORMED) {
        (void)printf("member %s votes%s\n", name,
                     rc == ROLE_VOTER ? "" : " as soon as it has caught up");
        return 0;
    }
    if (rc < 0) {
        return errmsg_prefix(em, rc, "cannot tell whether member %s votes",
                             name);
    }
    return errmsg_text(em, ERR_CHANGED, "member %s was %s in the meantime",
                       name, rc == ROLE_COPY ? "demoted" : "removed");
}

int member_demote(const struct command_line *c, struct errmsg *em)
{
    int rc = cluster_set_vote(&c->to, c->ids[1], false, em);

    if (rc == 0) {
        (void)printf("member %s is a copy now, without a vote\n", c->words[1]);
    }
    return rc;
}

int move_leader(const struct command_line *c, struct errmsg *em)
{
    int rc = cluster_move_leader(&c->to, c->ids[1], c->words[1], em);

    if (rc == 0) {
        (void)printf("member %s leads\n", c->words[1]);
    }
    return rc;
}

/* --- the command "member replace" --- */

struct replacement {
    const struct command_line *c;
    uint64_t old_id;
    uint64_t new_id;
    uint64_t index; /* commit index when the command began */
    bool is_copy;   /* the old member has no vote, so the new one gets none */
    bool has_old;   /* the old member existed when the command began */
    bool promotes;  /* the new member has no vote yet, but needs one */
};

/* Return whether the new member has applied all entries up to r->index. If it
 * is replacing a voter, it must also have its vote. If not, `why` says what is
 * missing. */
static bool has_caught_up(const struct replacement *r, const char *url,
                          struct errmsg *why)
{
    struct endpoint to = r->c->to;
    Etcd__StatusResponse *st;
    struct errmsg em = {{0}};
    bool has;

    to.url = url;
    if (cluster_status(&to, &st, &em) < 0) {
        (void)errmsg_text(
            why, 0,
            "does not report whether it has caught up (%s): make its client "
            "URL reachable. Or check on the web page that it has caught up, "
            "and then remove member %s yourself",
            em.text, r->c->words[1]);
        return false;
    }
    /* The member list shows a new member as a voter too early, so we go by the
     * member's own status. */
    has = st->raftappliedindex >= r->index && (r->is_copy || !st->islearner);
    (void)errmsg_text(why, 0,
                      st->raftappliedindex >= r->index ? "does not vote yet"
                                                       : "is catching up");
    cluster_free(st);
    return has;
}

/* Return 1 if the new member is ready to take over. Otherwise put the reason in
 * `why`, and return 0, or ERR_NOT_FOUND if the member is not in the cluster. */
static int poll_new(const struct replacement *r, struct errmsg *why)
{
    Etcd__MemberListResponse *list;
    const Etcd__Member *m;
    int rc = 0;
    struct errmsg em = {{0}};

    if (cluster_members(&r->c->to, &list, &em) < 0) {
        (void)errmsg_text(why, 0, "cannot be looked up: %s", em.text);
        return 0;
    }
    m = cluster_find(list, r->new_id);
    if (m == NULL) {
        rc = errmsg_text(why, ERR_NOT_FOUND, "is not listed");
    } else if (m->n_clienturls == 0) {
        (void)errmsg_text(why, 0, "has not started yet");
    } else if (m->islearner && !r->is_copy) {
        (void)errmsg_text(why, 0, "does not vote yet");
    } else {
        rc = has_caught_up(r, m->clienturls[0], why);
    }
    cluster_free(list);
    return rc;
}

/* Wait until the new member is ready to take over. We print what we are waiting
 * for whenever that changes. */
static int await_new(const struct replacement *r, struct errmsg *em)
{
    struct errmsg last = {{0}};
    struct errmsg why = {{0}};
    int rc;

    for (int n_polls = 1; (rc = poll_new(r, &why)) <= 0; n_polls++) {
        if (rc < 0 && n_polls >= PATIENCE) {
            return errmsg_text(em, ERR_CHANGED,
                               "member %" PRIu64 " was removed in the meantime",
                               r->new_id);
        }
        if (strcmp(why.text, last.text) != 0) {
            last = why;
            (void)printf("waiting: member %" PRIu64 " %s\n", r->new_id,
                         why.text);
            (void)fflush(stdout);
        }
        uv_sleep(POLL_MS);
    }
    return 0;
}

/* Return whether to retry after the error `rc`. We retry after a short sleep if
 * the cluster may be electing a leader, but only until RETRY_MS after
 * `began_ns`. */
static bool await_leader(int rc, uint64_t began_ns)
{
    if (rc != ERR_NO_LEADER && rc != ERR_OUTCOME_UNKNOWN) {
        return false;
    }
    uv_sleep(POLL_MS);
    return (uv_hrtime() - began_ns) / 1000000 < RETRY_MS;
}

/* Remove the old member, if it still exists. */
static int remove_old(const struct replacement *r, struct errmsg *em)
{
    uint64_t began_ns = uv_hrtime();
    int rc;

    do {
        rc = cluster_remove(&r->c->to, r->old_id, em);
    } while (await_leader(rc, began_ns));
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Check that the new id has never been used. We cannot list the ids of removed
 * members, so we try to add the new member and look at the error. If the id was
 * used before, the cluster rejects the id. Otherwise it rejects the URL,
 * because the old member still has it. */
static int check_id_is_new(const struct replacement *r,
                           const Etcd__MemberListResponse *list,
                           struct errmsg *em)
{
    uint64_t began_ns = uv_hrtime();
    int rc;

    do {
        rc = cluster_add(&r->c->to, list, r->new_id, r->c->words[3], r->is_copy,
                         em);
    } while (await_leader(rc, began_ns));
    return rc == ERR_REFUSED ? 0 : rc;
}

/* Refuse mistyped ids before we change anything. Also record the current commit
 * index in r->index. */
static int check_ids(struct replacement *r,
                     const Etcd__MemberListResponse *list, struct errmsg *em)
{
    Etcd__StatusResponse *st;
    int rc;

    if (r->old_id == r->new_id) {
        return errmsg_text(em, ERR_USAGE,
                           "the new member has the id of the old one: choose "
                           "an id that was never used");
    }
    r->has_old = cluster_find(list, r->old_id) != NULL;
    if (!r->has_old && cluster_find(list, r->new_id) == NULL) {
        return errmsg_text(
            em, ERR_INVALID,
            "there is no member %" PRIu64
            ": to list the members, run raftexample member list %s. If an "
            "interrupted replacement has removed it, run raftexample member "
            "add %s %" PRIu64 " %s, with --copy if it had no vote",
            r->old_id, r->c->to.url, r->c->to.url, r->new_id, r->c->words[3]);
    }
    rc = cluster_status(&r->c->to, &st, em);
    if (rc == 0) {
        r->index = st->raftindex;
        cluster_free(st);
    }
    return rc;
}

/* Return whether the old member responds to clients. */
static bool is_old_running(const struct replacement *r, const Etcd__Member *old)
{
    struct endpoint to = r->c->to;
    Etcd__StatusResponse *st;

    if (old->n_clienturls == 0) {
        return false;
    }
    to.url = old->clienturls[0];
    if (cluster_status(&to, &st, NULL) < 0) {
        return false;
    }
    cluster_free(st);
    return true;
}

/* Remove the old member if the new member gets the same URL. */
static int free_url(const struct replacement *r,
                    const Etcd__MemberListResponse *list, struct errmsg *em)
{
    const Etcd__Member *old = cluster_find(list, r->old_id);
    char url[ADDR_URL_MAX];
    int rc = cluster_check_new(list, r->new_id, r->c->words[3], url, em);

    if (rc < 0 || old == NULL || old->n_peerurls == 0 ||
        strcmp(old->peerurls[0], url) != 0) {
        return rc;
    }
    if (is_old_running(r, old)) {
        return errmsg_text(em, ERR_INVALID,
                           "member %s runs at %s: stop it, and repeat "
                           "this command; or give the new member another URL",
                           r->c->words[1], url);
    }
    rc = check_id_is_new(r, list, em);
    rc = rc < 0 ? rc : remove_old(r, em);
    if (rc == 0) {
        (void)printf("member %s is removed, as the new one gets its URL\n",
                     r->c->words[1]);
    }
    return rc;
}

/* Set *is_copy to whether `m` is a permanent non-voter, as opposed to a learner
 * that is still catching up. `m` may be NULL. Returns false if the server does
 * not tell us. */
static bool get_copy(const struct replacement *r, const Etcd__Member *m,
                     bool *is_copy)
{
    int role = m != NULL && m->islearner ? get_role(&r->c->to, m->id, NULL)
                                         : ROLE_VOTER;

    *is_copy = role == ROLE_COPY;
    return role > ROLE_NONE;
}

/* Give the new member the same role as the old member. If an earlier,
 * interrupted run has already removed the old member, the new one keeps its
 * current role. */
static int choose_role(struct replacement *r,
                       const Etcd__MemberListResponse *list, struct errmsg *em)
{
    const Etcd__Member *old = cluster_find(list, r->old_id);
    const char *url = r->c->to.url;
    bool is_copy;

    /* If the server does not report the new member's role, we assume that it is
     * going to vote. */
    (void)get_copy(r, cluster_find(list, r->new_id), &is_copy);
    if (old == NULL) {
        r->is_copy = is_copy;
        return 0;
    }
    if (!get_copy(r, old, &r->is_copy)) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s does not report whether member %s will get a vote: run "
            "raftexample member add %s %" PRIu64
            " %s, with --copy for a member without a vote, and then "
            "raftexample member remove %s %" PRIu64,
            url, r->c->words[1], url, r->new_id, r->c->words[3], url, old->id);
    }
    r->promotes = is_copy && !r->is_copy;
    return 0;
}

/* Check the arguments. If the new member needs the old member's URL, also
 * remove the old member. */
static int prepare_replacement(struct replacement *r, struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    int rc = cluster_members(&r->c->to, &list, em);

    if (rc < 0) {
        return rc;
    }
    rc = check_ids(r, list, em);
    if (rc == 0) {
        rc = choose_role(r, list, em);
    }
    if (rc == 0) {
        rc = free_url(r, list, em);
    }
    cluster_free(list);
    return rc;
}

/* Print the new value for --cluster. We include the ids, because after a
 * replacement they no longer match the positions in the list. */
static void print_cluster(const struct command_line *c)
{
    Etcd__MemberListResponse *list;

    if (cluster_members(&c->to, &list, NULL) < 0) {
        return;
    }
    (void)printf("at later starts, set for all members: --cluster");
    print_members(list, 0, " ");
    (void)puts("");
    cluster_free(list);
}

static int replace_id(const struct command_line *c, struct errmsg *em)
{
    struct replacement r = {.c = c, .old_id = c->ids[1], .new_id = c->ids[2]};
    int rc = prepare_replacement(&r, em);

    if (rc == 0) {
        rc = add_and_print(c, r.new_id, c->words[3], r.is_copy,
                           "if it does not run yet, ", em);
    }
    if (rc == 0 && r.promotes) {
        rc = cluster_set_vote(&c->to, r.new_id, true, em);
    }
    if (rc == 0) {
        rc = await_new(&r, em);
    }
    if (rc < 0) {
        return rc;
    }
    (void)printf("member %" PRIu64 " %s\n", r.new_id,
                 r.is_copy ? "has all data" : "votes");
    if (r.has_old) {
        rc = remove_old(&r, em);
        if (rc < 0) {
            return rc;
        }
        print_removed(c->words[1]);
    } else {
        (void)printf("there is no member %" PRIu64 " to remove\n", r.old_id);
    }
    print_cluster(c);
    return 0;
}

int member_replace(const struct command_line *c, struct errmsg *em)
{
    bool has_new_id = c->words[3] != NULL;

    return has_new_id ? replace_id(c, em) : replace_seat(c, em);
}
