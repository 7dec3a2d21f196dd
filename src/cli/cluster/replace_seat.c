/* `raftexample member replace NAME PEER-URL` replaces a dead machine in a
 * cluster that uses --members. No running node has to restart, so writes
 * continue.
 *
 *   1. The operator starts the new machine, and we announce it. It joins as a
 *      guest, which is a member without a vote, and catches up.
 *   2. We remove the old member.
 *   3. We give the guest its vote.
 *
 * If we swapped steps 2 and 3, a cluster of three would have four voters, and
 * would need all three live ones for a majority. Before each step we query all
 * members again (a survey). So the leader may change in between, and the
 * command can be repeated.
 *
 * The other nodes still have the old machine in their --members.
 * src/seats/leader.h explains why that does not undo the replacement. */

#include <uv.h>

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/client/cluster_calls.h"
#include "src/client/status_calls.h"
#include "src/verdict/member_lists.h"

#define POLL_MS  300
#define RETRY_MS 60000 /* time limit while no leader responds */

struct replacement {
    const struct command_line *c;
    struct endpoint to;
    const char *name;       /* name or id of the old member */
    char url[ADDR_URL_MAX]; /* peer URL of the new member */
    bool has_begun;         /* we have checked the arguments */

    /* The latest survey of the cluster. `old` and `successor` point into it,
     * and are NULL if that member is not in the cluster. */
    struct survey s;
    const struct survey_member *old;
    const struct survey_member *successor;
};

static bool is_plain_copy(const struct survey_member *m)
{
    return m->listed.is_copy && !m->listed.is_guest;
}

/* --- finding the two members --- */

static bool is_called(const struct survey_member *m, const char *word)
{
    uint64_t id;

    return text_get_u64(text_bytes(word), UINT64_MAX, &id)
               ? m->listed.id == id
               : strcmp(m->listed.label, word) == 0;
}

/* Survey the cluster, and find the old and the new member, which may have the
 * same name. We skip guests when we look for the old member. A guest with that
 * name is the old machine, which has come back after we removed it. */
static int find_members(struct replacement *r, struct errmsg *em)
{
    survey_release(&r->s);
    int rc = survey_take(&r->to, SURVEY_MS, &r->s, em);

    if (rc < 0) {
        return rc;
    }
    if (r->s.leader == NULL) {
        return errmsg_text(
            em, ERR_NO_LEADER,
            "no leader answers: a replacement needs a majority of the voters");
    }
    r->successor = member_lists_holder(&r->s, r->url);
    r->old = NULL;
    for (size_t i = 0; i < r->s.n_members; i++) {
        const struct survey_member *m = &r->s.members[i];

        if (m == r->successor || m->listed.is_guest || !is_called(m, r->name)) {
            continue;
        }
        if (r->old != NULL) {
            return errmsg_text(em, ERR_USAGE,
                               "several members have the name \"%s\": give the "
                               "id from raftexample member list %s",
                               r->name, r->to.url);
        }
        r->old = m;
    }
    return 0;
}

/* Return whether the --members list on `m` includes a node with this name. */
static bool lists_name(const struct survey_member *m, const char *name)
{
    struct seat_list list = member_lists_read(m->status);
    bool found = false;

    for (size_t i = 0; i < list.n; i++) {
        found |= strcmp(list.items[i].name, name) == 0;
    }
    seat_list_release(&list);
    return found;
}

/* Return whether the new member was started with a --members list that leaves
 * out the old member. */
static bool was_started_as_successor(const struct replacement *r)
{
    struct seat_list list = member_lists_read(r->successor->status);
    bool lacks_old =
        list.n > 0 && seat_list_find(&list, r->old->listed.url) == NULL;

    seat_list_release(&list);
    return lacks_old;
}

/* --- checks before the first change --- */

/* Check the peer URL, and store its canonical form. */
static int take_url(struct replacement *r, struct errmsg *em)
{
    Etcd__MemberListResponse *members;
    struct seat_list list;
    int rc;

    if (seat_list_parse(r->c->words[2], &list, NULL) < 0) {
        return errmsg_text(em, ERR_USAGE,
                           "PEER-URL is missing: \"%s\" is not a URL that "
                           "other members can dial, such as http://db4:12379",
                           r->c->words[2]);
    }
    seat_list_release(&list);
    rc = cluster_members(&r->to, &members, em);
    if (rc == 0) {
        rc = cluster_check_new(members, 0, r->c->words[2], r->url, em);
        cluster_free(members);
    }
    return rc;
}

/* Refuse a mistyped name or URL. An earlier, interrupted run may already have
 * removed the old member. So we also accept a name that is still in some
 * voter's --members. */
static int check_arguments(const struct replacement *r, struct errmsg *em)
{
    bool is_member = r->successor != NULL && !r->successor->listed.is_guest;
    bool is_listed = false;

    if (!r->s.leader->has_seat) {
        return errmsg_text(
            em, ERR_USAGE,
            "the leader runs without --members, so the new member needs an id: "
            "run raftexample member replace %s %s NEW-ID %s",
            r->to.url, r->name, r->url);
    }
    for (size_t i = 0; i < r->s.n_members; i++) {
        is_listed |=
            r->s.members[i].is_voter && lists_name(&r->s.members[i], r->name);
    }
    if (r->old == NULL && !is_listed && !is_member) {
        return errmsg_text(
            em, ERR_USAGE,
            "no voter or copy has the name \"%s\": see raftexample member list "
            "%s. If it is removed already, give the new member its vote with "
            "raftexample member promote",
            r->name, r->to.url);
    }
    if (r->old != NULL && is_member && !was_started_as_successor(r)) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s is the URL of member %s: give the URL of a new machine. To do "
            "without one, run raftexample member remove %s %s",
            r->url, r->successor->listed.label, r->to.url, r->name);
    }
    return 0;
}

/* --- instructions for the operator --- */

/* Return whether the member is named after its host, as it is by default. */
static bool has_default_name(const struct listed_member *m)
{
    struct addr a;

    if (!m->is_named || addr_parse_url(text_bytes(m->url), &a, NULL) < 0) {
        return true;
    }
    const char *host_and_port = strrchr(m->url, '/');

    return strcmp(m->label, a.host) == 0 ||
           (host_and_port != NULL && strcmp(m->label, host_and_port + 1) == 0);
}

/* Print the --members list for the new machine. If the old member had a custom
 * name, the new one inherits it. */
static void print_start(const struct replacement *r)
{
    (void)printf("start the new machine with an empty directory and this "
                 "list:\n  --members ");
    for (size_t i = 0; i < r->s.n_members; i++) {
        const struct survey_member *m = &r->s.members[i];

        if (m == r->old || m->listed.is_guest) {
            continue;
        }
        if (!has_default_name(&m->listed)) {
            (void)printf("%s=", m->listed.label);
        }
        (void)printf("%s,", m->listed.url);
    }
    if (r->old != NULL && !has_default_name(&r->old->listed)) {
        (void)printf("%s=", r->old->listed.label);
    }
    (void)puts(r->url);
}

static void print_result(const struct replacement *r)
{
    struct buf lists = {0};

    member_lists_put_warnings(&lists, &r->s);
    (void)printf("member %s at %s %s\n%s", r->successor->listed.label, r->url,
                 r->successor->is_voter ? "votes"
                                        : "is a copy, and has all data",
                 buf_cstr(&lists));
    buf_release(&lists);
}

/* --- the steps --- */

/* The functions below return ERR_PENDING if there is more to do. `em` then
 * holds a progress message. */

static int set_vote(const struct replacement *r, bool votes, struct errmsg *em)
{
    int rc = cluster_set_vote(&r->to, r->successor->listed.id, votes, em);

    if (rc < 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    return errmsg_text(em, ERR_PENDING, "the new member becomes a %s",
                       votes ? "voter" : "copy");
}

static int remove_old(const struct replacement *r, struct errmsg *em)
{
    if (r->old->listed.is_connected) {
        return errmsg_text(
            em, ERR_PENDING,
            "waiting: the leader still has contact with member %s", r->name);
    }
    int rc = cluster_remove(&r->to, r->old->listed.id, em);

    if (rc < 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    return errmsg_text(em, ERR_PENDING, "member %s at %s is removed", r->name,
                       r->old->listed.url);
}

/* Tell the cluster to accept the new machine's certificate, which it otherwise
 * refuses if that comes from an operator's CA. We ignore errors, because we
 * repeat this, and because release 0.8 neither knows nor needs the call. */
static void announce(const struct replacement *r)
{
    Etcd__AuthResponse *answer;
    struct buf body = {0};
    struct errmsg ignored;

    buf_append_str(&body, "{\"peerURLs\":[");
    (void)json_put_text(&body, r->url);
    buf_append_str(&body, "]}");
    if (cluster_post(&r->to, "/v3/cluster/member/expect", buf_cstr(&body),
                     &etcd__auth_response__descriptor, &answer,
                     &ignored) == 0) {
        cluster_free(answer);
    }
    buf_release(&body);
}

static int change_members(const struct replacement *r, struct errmsg *em)
{
    if (r->successor == NULL) {
        announce(r);
        return errmsg_text(em, ERR_PENDING,
                           "waiting for a node at %s. If it runs, its log says "
                           "why it has not joined",
                           r->url);
    }
    if (r->successor->state != SURVEY_UP) {
        return errmsg_text(em, ERR_PENDING,
                           "waiting: the new member is in the state %s",
                           survey_state_name(r->successor->state));
    }
    if (r->old == NULL) {
        return r->successor->listed.is_guest ? set_vote(r, true, em) : 0;
    }
    /* The new member should be a permanent non-voter exactly if the old one
     * was. We settle that first, because we cannot see the old member's role
     * once it is removed. */
    if (is_plain_copy(r->old) != is_plain_copy(r->successor)) {
        return set_vote(r, !is_plain_copy(r->old), em);
    }
    return remove_old(r, em);
}

static int take_step(struct replacement *r, struct errmsg *em)
{
    int rc = r->has_begun ? 0 : take_url(r, em);

    rc = rc < 0 ? rc : find_members(r, em);
    if (rc == 0 && !r->has_begun) {
        rc = check_arguments(r, em);
    }
    if (rc < 0) {
        return rc;
    }
    if (r->old != NULL && r->old->status != NULL) {
        return errmsg_text(
            em, ERR_INVALID,
            "member %s is running: stop it if raftexample status shows that "
            "this is safe, and repeat this command. Or put the new machine in "
            "its place in --members on all machines",
            r->name);
    }
    if (!r->has_begun && r->successor == NULL) {
        print_start(r);
    } else if (!r->has_begun && r->old == NULL) {
        (void)printf("there is no old member %s to remove\n", r->name);
    }
    r->has_begun = true;
    return change_members(r, em);
}

/* Return whether the error may be due to an election or a restart, so that we
 * should retry. If we have never had a response, a wrong URL is the more likely
 * cause. */
static bool may_pass(const struct replacement *r, int rc)
{
    bool has_responded = r->url[0] != '\0';

    return rc == ERR_NO_LEADER ||
           (has_responded &&
            (cluster_may_answer_later(rc) || cluster_was_interrupted(rc)));
}

int replace_seat(const struct command_line *c, struct errmsg *em)
{
    struct replacement r = {.c = c, .to = c->to, .name = c->words[1]};
    uint64_t answered_ms = uv_hrtime() / 1000000;
    struct errmsg printed = {{0}};
    int rc;

    while ((rc = take_step(&r, em)) < 0) {
        uint64_t now_ms = uv_hrtime() / 1000000;

        if (rc == ERR_PENDING) {
            answered_ms = now_ms;
        } else if (may_pass(&r, rc) && now_ms - answered_ms < RETRY_MS) {
            (void)member_choice_move_on(&r.to, &(unsigned){0});
        } else {
            break;
        }
        if (strcmp(em->text, printed.text) != 0) {
            printed = *em;
            (void)puts(printed.text);
            (void)fflush(stdout);
        }
        uv_sleep(POLL_MS);
    }
    if (rc == 0) {
        print_result(&r);
    }
    survey_release(&r.s);
    return rc;
}
