/* These commands list and change the members of a running cluster.
 * member_replace.c combines such changes into `member replace`. */

#include "src/cli/commands.h"

#include <inttypes.h>

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/common/key_text.h"
#include "src/client/await.h"
#include "src/client/cluster_calls.h"
#include "src/client/status_calls.h"

/* `member promote` waits this long before it explains why it is waiting, or
 * gives up. Behind a load balancer, the first answers may come from a member
 * that has not seen our change yet. */
#define PATIENCE_MS 3000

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
    static const size_t widths[] = {21, 11, 33, 33, 13, 16};
    static const size_t with_seats[] = {5, 1, 4, 2, 3, 0};
    size_t n = has_seats ? N_CELLS : N_CELLS - 1;

    for (size_t at = 0; at < n; at++) {
        size_t i = has_seats ? with_seats[at] : at;
        size_t end = b->len + widths[i];

        if (is_json) {
            buf_printf(b, "%c\"%s\":", at == 0 ? '{' : ',', names[i]);
            (void)(cells[i] == nullptr ? buf_append_str(b, "null")
                                       : json_put_text(b, cells[i]));
        } else {
            text_put_shown(b, text_bytes(cells[i] == nullptr ? "?" : cells[i]));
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
    AUTO(survey_release) struct survey s = {};
    AUTO_BUF b = {};
    int rc = survey_take(&c->to, SURVEY_MS, &s, nullptr);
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
            rc == 0 ? survey_find(&s, m->id) : nullptr;
        const char *role = seen != nullptr   ? seen->role
                           : m->id == leader ? "leader"
                           : m->islearner    ? "learner"
                                             : "voter";
        char id[24];

        (void)snprintf(id, sizeof(id), "%" PRI_MEMBER, m->id);
        put_member(
            &b, c->json, has_seats,
            (const char *[]){
                id,
                c->json ? role : survey_role_word(role),
                m->n_peerurls > 0 ? m->peerurls[0] : nullptr,
                m->n_clienturls > 0 ? m->clienturls[0] : nullptr,
                seen != nullptr ? survey_state_name(seen->state) : nullptr,
                m->name[0] != '\0' ? m->name : nullptr,
            });
    }
    return key_text_print(&b, em);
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

/* Print the flags with which a new member at `peer_url` is protected like the
 * member `to`. */
static void print_protection(const struct endpoint *to, const char *peer_url)
{
    struct addr peer;

    if (to->tls.secret != nullptr) {
        (void)printf(" --secret FILE");
        return;
    }
    if (strncmp(peer_url, "https:", 6) == 0) {
        (void)printf(" --peer-cert FILE --peer-key FILE --peer-ca FILE");
    } else if (addr_parse_typed_url(text_bytes(peer_url), &peer, nullptr) ==
                   0 &&
               !addr_is_loopback(&peer)) {
        (void)printf(" --insecure");
    }
    if (strncmp(to->url, "https:", 6) == 0) {
        (void)printf(" --cert FILE --key FILE%s",
                     to->tls.cert != nullptr ? " --client-ca FILE" : "");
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
    for (size_t i = 0; i < list->n_members; i++) {
        const Etcd__Member *m = list->members[i];

        if (m->id != id && m->n_peerurls > 0) {
            (void)printf(",%" PRIu64 "=%s", m->id, m->peerurls[0]);
        }
    }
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
    if (n == 1 && !c->copy && c->words[3] == nullptr) {
        (void)fprintf(
            stderr,
            "warning: with two voters, all writes stop if one of them fails: "
            "add a third member. If there are only two machines, make this "
            "member a non-voter: raftexample member add --copy %s %" PRIu64
            " PEER-URL\n",
            c->to.url, id);
    }
}

int member_add_and_print(const struct command_line *c, uint64_t id,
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
    if (rc == 0 && known != nullptr && known->n_clienturls > 0) {
        (void)printf("member %" PRIu64
                     " has already run%s, and must keep its directory. If that "
                     "is lost, run raftexample member replace\n",
                     id,
                     is_copy || known->islearner ? ", is a non-voter now" : "");
    } else if (rc == 0) {
        warn_of_two(c, list, id);
        (void)printf("member %" PRIu64 " is added%s; %s", id,
                     is_copy ? " as a non-voter" : "", next);
        print_start(c, list, id, peer_url);
    }
    cluster_free(list);
    return rc;
}

int member_add(const struct command_line *c, struct errmsg *em)
{
    return member_add_and_print(c, c->ids[1], c->words[2], c->copy, "", em);
}

int member_remove(const struct command_line *c, struct errmsg *em)
{
    int rc = cluster_remove(&c->to, c->ids[1], em);

    if (rc == 0) {
        (void)printf("member %s is removed. " MEMBER_REMOVED_ADVICE "\n",
                     c->words[1]);
    }
    return rc;
}

/* Return 0 if the member that we have promoted votes, and ERR_PENDING while it
 * catches up. We use survey_take, because etcd's API lists a new member as a
 * voter before it can really vote. */
static int check_vote(const struct command_line *c, struct errmsg *em)
{
    const char *name = c->words[1];
    AUTO(survey_release) struct survey s = {};
    int rc = survey_take(&c->to, 0, &s, em);
    const struct survey_member *m = survey_find(&s, c->ids[1]);

    if (rc < 0) {
        rc = errmsg_prefix(em, rc, "cannot tell whether member %s votes", name);
    } else if (m != nullptr && strcmp(m->role, "learner") == 0) {
        rc = errmsg_text(em, ERR_PENDING,
                         "member %s has to catch up, and then gets its vote, "
                         "even if you end this command: start it if it is not "
                         "running, or take this back with member demote",
                         name);
    } else if (m == nullptr || !m->is_voter || m->listed.is_copy) {
        rc = errmsg_text(
            em, ERR_CHANGED, "member %s was %s in the meantime", name,
            m != nullptr && m->listed.is_copy ? "demoted" : "removed");
    }
    return rc;
}

int member_promote(const struct command_line *c, struct errmsg *em)
{
    struct await w = {.title = "waiting",
                      .long_text = c->to.long_text,
                      .quiet_ms = PATIENCE_MS,
                      .patience_ms = PATIENCE_MS};
    int rc = cluster_set_vote(&c->to, c->ids[1], true, em);

    if (rc < 0) {
        return rc;
    }
    do {
        rc = check_vote(c, em);
    } while (await_again(&w, rc, em));
    if (rc == 0) {
        (void)printf("member %s votes\n", c->words[1]);
    }
    return rc;
}

int member_demote(const struct command_line *c, struct errmsg *em)
{
    int rc = cluster_set_vote(&c->to, c->ids[1], false, em);

    if (rc == 0) {
        (void)printf("member %s is a non-voter now\n", c->words[1]);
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
