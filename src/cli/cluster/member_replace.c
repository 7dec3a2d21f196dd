/* `raftexample member replace` puts a new member in the place of an old one. No
 * running node has to restart, so writes continue.
 *
 * Before each step we query all members again (a survey), and do what is still
 * missing. So the leader may change in between, and the command can be
 * repeated. The order of the steps depends on the form of the command.
 *
 * With NAME PEER-URL, the cluster uses --members, and the old machine is dead:
 *
 *   1. The operator starts the new machine, and we announce it. It joins as a
 *      guest, which is a member without a vote, and catches up.
 *   2. We remove the old member.
 *   3. We give the guest its vote.
 *
 * If we swapped steps 2 and 3, a cluster of three would have four voters, and
 * would need all three live ones for a majority. The other nodes still have the
 * old machine in their --members. src/autopilot/replace_members.h explains why
 * that does not undo the replacement.
 *
 * With OLD-ID NEW-ID PEER-URL, the ids are fixed, and the old member may run:
 *
 *   1. We add the new member, and the operator starts it.
 *   2. We wait until it has caught up, and has the old member's role.
 *   3. We remove the old member. If that is the leader, the cluster transfers
 *      leadership first.
 *
 * The new member may need the old member's URL, because it is the same machine
 * with a new disk. In that case we remove the old member first. */

#include <inttypes.h>

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/diagnosis/member_lists.h"
#include "src/cli/commands.h"
#include "src/client/await.h"
#include "src/client/cluster_calls.h"
#include "src/client/status_calls.h"

#define RETRY_MS 60000 /* time limit while no leader responds */
#define QUIET_MS 1000  /* we say nothing of a wait that is shorter */

/* Behind a load balancer, a survey may come from a member that has not seen our
 * change yet. We believe that a member which we have added is gone again only
 * if this many surveys lack it. */
#define MISSES_MAX 15

struct replacement {
    const struct command_line *c;
    const char *name;                  /* name or id of the old member */
    char url[ADDR_URL_MAX];            /* peer URL of the new member */
    uint64_t new_id;                   /* 0 unless the ids are fixed */
    Etcd__MemberListResponse *members; /* when the command began; owned */
    bool has_begun;                    /* we have checked the arguments */
    uint64_t index;                    /* commit index when the command began */

    /* These are only for fixed ids. */
    bool is_copy;  /* the old member had no vote, so the new one gets none */
    bool is_added; /* we have added the new member */
    unsigned n_misses; /* how many surveys have lacked it since then */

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
    int rc = survey_take(&r->c->to, SURVEY_MS, &r->s, em);

    if (rc < 0) {
        return rc;
    }
    if (r->new_id != 0) {
        r->old = survey_find(&r->s, r->c->ids[1]);
        r->successor = survey_find(&r->s, r->new_id);
        return 0;
    }
    if (r->s.leader == nullptr) {
        return errmsg_text(
            em, ERR_NO_LEADER,
            "no leader answers: a replacement needs a majority of the voters");
    }
    r->successor = member_lists_holder(&r->s, r->url);
    r->old = nullptr;
    for (size_t i = 0; i < r->s.n_members; i++) {
        const struct survey_member *m = &r->s.members[i];

        if (m == r->successor || m->listed.is_guest || !is_called(m, r->name)) {
            continue;
        }
        if (r->old != nullptr) {
            return errmsg_text(em, ERR_USAGE,
                               "several members have the name \"%s\": give the "
                               "id from raftexample member list %s",
                               r->name, r->c->to.url);
        }
        r->old = m;
    }
    return 0;
}

/* Return whether the --members list on `m` includes a node with this name. */
static bool lists_name(const struct survey_member *m, const char *name)
{
    AUTO(seat_list_release)
    struct seat_list list = member_lists_read(m->status);
    bool found = false;

    for (size_t i = 0; i < list.n; i++) {
        found |= strcmp(list.items[i].name, name) == 0;
    }
    return found;
}

/* Return whether the new member was started with a --members list that leaves
 * out `old`. */
static bool was_started_to_replace(const struct replacement *r,
                                   const struct survey_member *old)
{
    AUTO(seat_list_release)
    struct seat_list list = member_lists_read(r->successor->status);

    return list.n > 0 && seat_list_find(&list, old->listed.url) == nullptr;
}

/* --- checks before the first change --- */

/* Fetch r->members, check the peer URL against them, and store its canonical
 * form. */
static int take_url(struct replacement *r, struct errmsg *em)
{
    const char *word = r->c->words[r->new_id != 0 ? 3 : 2];
    struct seat_list list = {};

    if (r->new_id == 0 && seat_list_parse(word, &list, nullptr) < 0) {
        return errmsg_text(em, ERR_USAGE,
                           "PEER-URL is missing: \"%s\" is not a URL that "
                           "other members can dial, such as %s://db4:12379",
                           word,
                           text_starts_with(text_bytes(r->c->to.url), "https:")
                               ? "https"
                               : "http");
    }
    seat_list_release(&list);
    int rc = cluster_members(&r->c->to, &r->members, em);

    return rc < 0 ? rc
                  : cluster_check_new(r->members, r->new_id, word, r->url, em);
}

/* Call this if the new member has joined, and we find no old one. Either the
 * replacement is finished, or the old member's name is mistyped. If another
 * member is down, the operator has probably meant that one, so we refuse. */
static int check_none_is_down(const struct replacement *r, struct errmsg *em)
{
    for (size_t i = 0; i < r->s.n_members; i++) {
        const struct survey_member *m = &r->s.members[i];
        AUTO_BUF ids = {};

        if (m == r->successor || m->listed.is_guest || m->status != nullptr) {
            continue;
        }
        if (r->new_id == 0 && !was_started_to_replace(r, m)) {
            return errmsg_text(
                em, ERR_INVALID,
                "there is no old member %s to remove, and %s has joined "
                "already, but member %s does not answer. To replace that one, "
                "give its name and the URL of a new machine",
                r->name, r->url, m->listed.label);
        }
        buf_printf(&ids, "%" PRIu64, m->listed.id);
        if (r->new_id != 0) {
            buf_printf(&ids, " %" PRIu64, r->new_id);
        }
        return errmsg_text(
            em, ERR_INVALID,
            "there is no old member %s to remove, but member %s does not "
            "answer. If you mean that one, run raftexample member replace %s "
            "%s %s",
            r->name, m->listed.label, r->c->to.url, buf_cstr(&ids), r->url);
    }
    return 0;
}

/* Refuse mistyped ids. */
static int check_ids(const struct replacement *r, struct errmsg *em)
{
    if (r->old != nullptr) {
        return 0;
    }
    if (r->successor != nullptr) {
        return check_none_is_down(r, em);
    }
    return errmsg_text(
        em, ERR_INVALID,
        "there is no member %s: to list the members, run raftexample member "
        "list %s. If an interrupted replacement has removed it, run "
        "raftexample member add %s %" PRIu64
        " %s, with --copy if it was a non-voter",
        r->name, r->c->to.url, r->c->to.url, r->new_id, r->url);
}

/* Refuse a mistyped name or URL. An earlier, interrupted run may already have
 * removed the old member. So we also accept a name that is still in some
 * voter's --members. */
static int check_name(const struct replacement *r, struct errmsg *em)
{
    bool is_member = r->successor != nullptr && !r->successor->listed.is_guest;
    bool is_listed = false;

    if (!r->s.leader->has_seat) {
        return errmsg_text(
            em, ERR_USAGE,
            "the leader runs without --members, so the new member needs an id: "
            "run raftexample member replace %s %s NEW-ID %s",
            r->c->to.url, r->name, r->url);
    }
    for (size_t i = 0; i < r->s.n_members; i++) {
        is_listed |=
            r->s.members[i].is_voter && lists_name(&r->s.members[i], r->name);
    }
    if (r->old == nullptr && !is_listed && !is_member) {
        return errmsg_text(
            em, ERR_USAGE,
            "no member that can be replaced has the name \"%s\": see "
            "raftexample member list %s. If it is removed already, give the "
            "new member its vote with raftexample member promote",
            r->name, r->c->to.url);
    }
    if (r->old != nullptr && is_member && !was_started_to_replace(r, r->old)) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s is the URL of member %s: give the URL of a new machine. To do "
            "without one, run raftexample member remove %s %s",
            r->url, r->successor->listed.label, r->c->to.url, r->name);
    }
    return r->old == nullptr && is_member ? check_none_is_down(r, em) : 0;
}

/* --- instructions for the operator --- */

/* Return whether the member is named after its host, as it is by default. */
static bool has_default_name(const struct listed_member *m)
{
    struct addr a;

    if (!m->is_named || addr_parse_url(text_bytes(m->url), &a, nullptr) < 0) {
        return true;
    }
    const char *host_and_port = strrchr(m->url, '/');

    return strcmp(m->label, a.host) == 0 ||
           (host_and_port != nullptr &&
            strcmp(m->label, host_and_port + 1) == 0);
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
    if (r->old != nullptr && !has_default_name(&r->old->listed)) {
        (void)printf("%s=", r->old->listed.label);
    }
    (void)puts(r->url);
}

/* Print the new value for --cluster. We include the ids, because after a
 * replacement they no longer match the positions in the list. */
static void print_cluster(const struct replacement *r)
{
    const char *before = "at later starts, set for all members: --cluster ";

    for (size_t i = 0; i < r->s.n_members; i++) {
        const struct survey_member *m = &r->s.members[i];

        if (m != r->old) {
            (void)printf("%s%" PRIu64 "=%s", before, m->listed.id,
                         m->listed.url);
            before = ",";
        }
    }
    (void)puts("");
}

static void print_result(const struct replacement *r)
{
    AUTO_BUF lists = {};

    (void)printf("member %s %s\n", r->successor->listed.label,
                 r->successor->is_voter ? "votes"
                                        : "has all data, and is a non-voter");
    if (r->new_id != 0) {
        print_cluster(r);
        return;
    }
    member_lists_put_warnings(&lists, &r->s);
    (void)fputs(buf_cstr(&lists), stdout);
}

/* --- steps of both forms --- */

/* Tell the loop to take another survey, unless our change has failed with `rc`.
 */
static int await_change(int rc, struct errmsg *em)
{
    return rc < 0 ? rc
                  : errmsg_text(em, ERR_PENDING, "the members are changing");
}

static int set_vote(const struct replacement *r, bool votes, struct errmsg *em)
{
    int rc = cluster_set_vote(&r->c->to, r->successor->listed.id, votes, em);

    return await_change(rc == ERR_NOT_FOUND ? 0 : rc, em);
}

/* Remove the old member, and say so, followed by `more`. It may be gone
 * already, if we have lost the response to an earlier attempt. */
static int remove_old(const struct replacement *r, const char *more,
                      struct errmsg *em)
{
    int rc = cluster_remove(&r->c->to, r->old->listed.id, em);

    if (rc == 0) {
        (void)printf("member %s is removed%s\n", r->name, more);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Return ERR_PENDING unless the new member is up, and has everything that was
 * committed when the command began. */
static int check_successor(const struct replacement *r, struct errmsg *em)
{
    if (r->successor->state != SURVEY_UP) {
        return errmsg_text(em, ERR_PENDING, "the new member is in the state %s",
                           survey_state_name(r->successor->state));
    }
    return r->successor->status->commit >= r->index
               ? 0
               : errmsg_text(em, ERR_PENDING, "the new member is catching up");
}

/* --- steps with --members --- */

/* Tell the cluster to accept the new machine's certificate, which it otherwise
 * refuses if that comes from an operator's CA. We ignore errors, because we
 * repeat this. */
static void announce(const struct replacement *r)
{
    Etcd__AuthResponse *answer;
    AUTO_BUF body = {};
    struct errmsg ignored;

    buf_append_str(&body, "{\"peerURLs\":[");
    (void)json_put_text(&body, r->url);
    buf_append_str(&body, "]}");
    if (cluster_post(&r->c->to, "/v3/cluster/member/expect", buf_cstr(&body),
                     &etcd__auth_response__descriptor, &answer,
                     &ignored) == 0) {
        cluster_free(answer);
    }
}

static int step_with_names(const struct replacement *r, struct errmsg *em)
{
    if (r->successor == nullptr) {
        announce(r);
        return errmsg_text(em, ERR_PENDING,
                           "there is no node at %s yet. If it runs, its log "
                           "says why it has not joined",
                           r->url);
    }
    int rc = check_successor(r, em);

    if (rc < 0) {
        return rc;
    }
    if (r->old == nullptr) {
        return r->successor->listed.is_guest ? set_vote(r, true, em) : 0;
    }
    /* The new member should be a permanent non-voter exactly if the old one
     * was. We settle that first, because we cannot see the old member's role
     * once it is removed. */
    if (is_plain_copy(r->old) != is_plain_copy(r->successor)) {
        return set_vote(r, !is_plain_copy(r->old), em);
    }
    if (r->old->listed.is_connected) {
        return errmsg_text(em, ERR_PENDING,
                           "the leader still has contact with member %s",
                           r->name);
    }
    return await_change(remove_old(r, "", em), em);
}

/* --- steps with fixed ids --- */

/* Remove the old member, whose URL the new one needs.
 *
 * We first make sure that the new id has never been used. We cannot list the
 * ids of removed members, so we try to add the new member and look at the
 * error. If the id was used before, the cluster rejects the id. Otherwise it
 * rejects the URL, because the old member still has it. */
static int free_url(const struct replacement *r, struct errmsg *em)
{
    if (r->old->status != nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "member %s runs at %s: stop it, and repeat "
                           "this command; or give the new member another URL",
                           r->name, r->url);
    }
    int rc =
        cluster_add(&r->c->to, r->members, r->new_id, r->url, r->is_copy, em);

    return rc < 0 && rc != ERR_REFUSED
               ? rc
               : remove_old(r, ", as the new one gets its URL", em);
}

/* Add the new member. That succeeds if it has been added before. */
static int add_successor(struct replacement *r, struct errmsg *em)
{
    bool needs_url =
        r->old != nullptr && strcmp(r->old->listed.url, r->url) == 0;
    int rc = needs_url ? free_url(r, em) : 0;

    if (rc == 0) {
        rc = member_add_and_print(r->c, r->new_id, r->url, r->is_copy,
                                  "if it does not run yet, ", em);
    }
    r->is_added = rc == 0;
    return await_change(rc, em);
}

/* Return whether the new member votes. The others may list it as a voter before
 * it knows that itself, so we also go by its own status. */
static bool has_vote(const struct survey_member *m)
{
    const struct listed_member *own = node_status_find(m->status, m->listed.id);

    return m->is_voter && own != nullptr && strcmp(own->role, "voter") == 0;
}

static int step_with_ids(struct replacement *r, struct errmsg *em)
{
    if (!r->is_added) {
        return add_successor(r, em);
    }
    if (r->successor == nullptr) {
        return ++r->n_misses < MISSES_MAX
                   ? await_change(0, em)
                   : errmsg_text(em, ERR_CHANGED,
                                 "member %" PRIu64
                                 " was removed in the meantime",
                                 r->new_id);
    }
    if (r->successor->listed.is_copy != r->is_copy) {
        return set_vote(r, !r->is_copy, em);
    }
    int rc = check_successor(r, em);

    if (rc == 0 && !r->is_copy && !has_vote(r->successor)) {
        rc = errmsg_text(em, ERR_PENDING, "the new member does not vote yet");
    }
    return rc < 0 || r->old == nullptr
               ? rc
               : remove_old(r, ". " MEMBER_REMOVED_ADVICE, em);
}

/* --- the command "member replace" --- */

/* With --members, we never remove a member that runs. */
static int check_old_is_down(const struct replacement *r, struct errmsg *em)
{
    if (r->new_id != 0 || r->old == nullptr || r->old->status == nullptr) {
        return 0;
    }
    return errmsg_text(
        em, ERR_INVALID,
        "member %s is running: stop it if raftexample status shows that "
        "this is safe, and repeat this command. Or put the new machine in "
        "its place in --members on all machines",
        r->name);
}

/* Take from the first survey what the later ones no longer show. */
static void begin(struct replacement *r)
{
    /* If an earlier, interrupted run has already removed the old member, the
     * new one keeps its current role. */
    const struct survey_member *model =
        r->old != nullptr ? r->old : r->successor;

    r->has_begun = true;
    r->is_copy = model != nullptr && model->listed.is_copy;
    r->index = (r->s.leader != nullptr ? r->s.leader : r->s.own)->commit;
    if (r->new_id == 0 && r->successor == nullptr) {
        print_start(r);
    } else if (r->old == nullptr) {
        (void)printf("there is no old member %s to remove\n", r->name);
    }
}

/* Returns ERR_PENDING if there is more to do. */
static int take_step(struct replacement *r, struct errmsg *em)
{
    int rc = r->members != nullptr ? 0 : take_url(r, em);

    rc = rc < 0 ? rc : find_members(r, em);
    if (rc == 0 && !r->has_begun) {
        rc = r->new_id != 0 ? check_ids(r, em) : check_name(r, em);
    }
    rc = rc < 0 ? rc : check_old_is_down(r, em);
    if (rc < 0) {
        return rc;
    }
    if (!r->has_begun) {
        begin(r);
    }
    return r->new_id != 0 ? step_with_ids(r, em) : step_with_names(r, em);
}

/* Return whether the error may be due to an election or a restart, so that we
 * should retry. If we have never had a response, a wrong URL is the more likely
 * cause. */
static bool may_pass(const struct replacement *r, int rc)
{
    bool has_responded = r->members != nullptr;

    return rc == ERR_NO_LEADER ||
           (has_responded &&
            (cluster_may_answer_later(rc) || cluster_was_interrupted(rc)));
}

int member_replace(const struct command_line *c, struct errmsg *em)
{
    struct replacement r = {.c = c, .name = c->words[1], .new_id = c->ids[2]};
    struct await w = {.title = "waiting",
                      .long_text = c->to.long_text,
                      .quiet_ms = QUIET_MS,
                      .patience_ms = RETRY_MS};
    int rc;

    if (r.new_id != 0 && r.new_id == c->ids[1]) {
        return errmsg_text(em, ERR_USAGE,
                           "the new member has the id of the old one: choose "
                           "an id that was never used");
    }
    do {
        rc = take_step(&r, em);
        (void)fflush(stdout);
        if (may_pass(&r, rc)) {
            (void)endpoint_choice_move_on(&c->to, &(unsigned){});
        }
    } while ((rc == ERR_PENDING || may_pass(&r, rc)) &&
             await_again(&w, rc, em));
    if (rc == 0) {
        print_result(&r);
    }
    survey_release(&r.s);
    cluster_free(r.members);
    return rc;
}
