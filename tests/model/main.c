/* model: an exhaustive search for a run in which commits at a follower lose an
 * entry, make a read miss one, or make the leader answer about a lease that
 * has been replaced [raft-rules FC-1 to FC-4, FC-6].
 *
 *   model            check the rules, and that each mistake in them is found
 *   model MISTAKE    print a run in which this mistake does harm
 *
 * The model has no queues of messages. A leader only adds to what it has sent,
 * so `struct term` describes all messages of a term, and a node may receive any
 * of them at any time, or never. This includes all losses, delays, duplicates
 * and orders. Nodes may crash at any time, and lose what they have not stored.
 *
 * These simplifications keep the search small:
 *
 * - An election is one step, and each term has one leader.
 * - Terms, and the removal of conflicting entries, are durable at once.
 * - A follower has no commit index. It may learn of any commit at any time.
 * - A run has one change of the members, and one read at a time.
 * - All leases have the same id, so each grant replaces the previous lease. A
 *   lease is identified by the index of its grant, and has no time. */

#include <stdio.h>
#include <string.h>

#include "src/base/alloc.h"

#define NODES   4
#define TERMS   3
#define ENTRIES 3

/* An entry is its term, with a bit if it changes the members or grants a lease.
 */
#define CHANGE 0x80
#define GRANT  0x40

#define MISTAKE_MAP(X)                                                         \
    X(NONE, "none")                                                            \
    X(LEADER_UNSTORED, "leader-announces-before-its-sync")                     \
    X(NO_QUORUM, "leader-announces-to-any-member")                             \
    X(FOLLOWER_UNSTORED, "follower-commits-before-its-sync")                   \
    X(ANY_TERM, "follower-ignores-the-term-of-its-entry")                      \
    X(OLD_ANNOUNCEMENT, "follower-keeps-an-announcement-in-a-later-term")      \
    X(OWN_READ, "read-at-the-leader-ignores-announcements")                    \
    X(FORWARDED_READ, "read-at-a-follower-ignores-announcements")              \
    X(EARLY_READ, "read-before-the-first-commit-of-a-term")                    \
    X(LEASE_UNAPPLIED, "lease-answer-waits-only-for-the-commit")               \
    X(LEASE_ANNOUNCED, "lease-answer-ignores-announcements")

enum mistake {
#define X(id, name) MISTAKE_##id,
    MISTAKE_MAP(X)
#undef X
    MISTAKES
};

static const char *const mistake_names[] = {
#define X(id, name) name,
    MISTAKE_MAP(X)
#undef X
};

/* A cluster, with one bit for each voter. Other nodes are learners. Node 0
 * leads term 1, and has committed an entry of that term before index 1. */
struct cluster {
    const char *name;
    int n_nodes;
    int n_terms;
    int n_entries;
    unsigned voters[2]; /* before and after the change */
    bool has_leases;    /* writes are grants, and reads are about the lease */
};

static const struct cluster clusters[] = {
    {"a third voter is added", 3, 2, 3, {0x3, 0x7}, false},
    {"three voters with leases", 3, 2, 3, {0x7, 0x7}, true},
    {"a follower is removed from three", 3, 2, 3, {0x7, 0x3}, false},
    {"the leader is removed from three", 3, 2, 3, {0x7, 0x6}, false},
    {"three voters", 3, 3, 3, {0x7, 0x7}, false},
    {"a fourth voter is added", 4, 2, 2, {0x7, 0xf}, false},
    {"a follower is removed from four", 4, 2, 2, {0xf, 0x7}, false},
    {"the leader is removed from four", 4, 2, 2, {0xf, 0xe}, false},
};

/* All fields of a state are bytes, and unused ones are 0, so that equal states
 * have equal bytes. */
struct log {
    uint8_t len;
    uint8_t at[ENTRIES + 1]; /* indexed from 1 */
};

struct node {
    uint8_t term;
    uint8_t stored;      /* last index on its disk */
    uint8_t has_changed; /* has applied the change of the members */
    struct log log;
};

/* What was sent in a term. */
struct term {
    uint8_t leader;
    uint8_t is_led;  /* the leader still acts as such */
    uint8_t commit;  /* commit index of the leader, once it is of this term */
    uint8_t applied; /* applied index of the leader; only with leases */
    uint8_t acked[NODES];
    uint8_t announced[NODES];
    struct log log; /* log of the leader */
};

enum read_stage {
    READ_NONE,
    READ_SENT,
    READ_STALE, /* the leader has noted an index that is too low */
    READ_HELD, /* the leader has noted an index, and must answer about the lease
                */
};

struct read {
    uint8_t stage;
    uint8_t node;
    uint8_t term;      /* term of the leader that gets the request */
    uint8_t needs;     /* entries that were committed when the read began */
    uint8_t confirmed; /* nodes that have confirmed the leader since */
    uint8_t index;     /* in READ_HELD, the index for which the answer waits */
};

struct state {
    struct node nodes[NODES];
    struct term terms[TERMS + 1]; /* indexed from 1 */
    uint8_t last_term;
    struct log committed; /* entries that any node has committed */
    struct read read;
};

/* A step of a run, and the steps before it. */
struct step {
    const struct step *before;
    const char *what;
    int node;
    int number;
};

static struct {
    const struct cluster *cluster;
    enum mistake mistake;
    bool prints_run;
    const char *violation; /* NULL until one is found */
    uint64_t *seen;        /* hash table of fingerprints of states */
    size_t cap;
    size_t n_states;
} search;

static void explore(const struct state *s, const struct step *run);

/* Continue a run with a step that leads to the state `s`. */
#define GO(s, ...)     explore((s), &(struct step){run, __VA_ARGS__})
#define FAIL(why, ...) fail((why), &(struct step){run, __VA_ARGS__})

static void print_run(const struct step *run)
{
    if (run != NULL) {
        print_run(run->before);
        printf("  node %d %s %d\n", run->node, run->what, run->number);
    }
}

static void fail(const char *why, const struct step *run)
{
    if (search.violation == NULL && search.prints_run) {
        print_run(run);
    }
    search.violation = search.violation == NULL ? why : search.violation;
}

/* --- logs and quorums --- */

static int term_at(const struct log *l, int index)
{
    return index == 0 ? 1 : l->at[index] & ~(CHANGE | GRANT);
}

/* Return the index of the change of the members, or 0. */
static int change_in(const struct log *l)
{
    int index = l->len;

    while (index > 0 && (l->at[index] & CHANGE) == 0) {
        index--;
    }
    return index;
}

/* Return the lease that exists after the entries up to `index`, or 0. */
static int lease_at(const struct log *l, int index)
{
    while (index > 0 && (l->at[index] & GRANT) == 0) {
        index--;
    }
    return index;
}

/* Return up to which index two logs are equal. */
static int common(const struct log *a, const struct log *b)
{
    int n = 0;

    while (n < a->len && n < b->len && a->at[n + 1] == b->at[n + 1]) {
        n++;
    }
    return n;
}

static void cut(struct log *l, int len)
{
    while (l->len > len) {
        l->at[l->len--] = 0;
    }
}

static bool is_up_to_date(const struct log *candidate, const struct log *voter)
{
    int ahead = term_at(candidate, candidate->len) - term_at(voter, voter->len);

    return ahead > 0 || (ahead == 0 && candidate->len >= voter->len);
}

static unsigned voters_of(const struct node *n)
{
    return search.cluster->voters[n->has_changed];
}

static int count(unsigned nodes)
{
    return nodes == 0 ? 0 : (int)(nodes & 1) + count(nodes >> 1);
}

/* Return whether `nodes` are a quorum of the voters that `n` knows. */
static bool is_quorum(const struct node *n, unsigned nodes)
{
    return 2 * count(nodes & voters_of(n)) > count(voters_of(n));
}

static bool is_pair(const struct state *s, int leader, int other)
{
    return other != leader &&
           is_quorum(&s->nodes[leader], 1U << leader | 1U << other);
}

static bool leads(const struct state *s, int id)
{
    const struct term *t = &s->terms[s->nodes[id].term];

    return t->is_led && t->leader == id;
}

static void step_down(struct state *s, int id)
{
    struct term *t = &s->terms[s->nodes[id].term];

    if (leads(s, id)) {
        t->is_led = t->commit = t->applied = 0;
        memset(t->acked, 0, sizeof(t->acked));
    }
}

static void enter_term(struct state *s, int id, int term)
{
    if (s->nodes[id].term < term) {
        step_down(s, id);
        s->nodes[id].term = (uint8_t)term;
    }
}

/* Commit the log of node `id` up to `index`, and check that no other entry is
 * committed there, and that the leaders of later terms have these entries. */
static void commit(struct state *s, int id, int index, const struct step *run)
{
    struct log l = s->nodes[id].log;

    cut(&l, index);
    if (common(&l, &s->committed) < l.len &&
        common(&l, &s->committed) < s->committed.len) {
        FAIL("two entries are committed at one index", "commits", id, index);
    }
    for (int t = s->nodes[id].term + 1; t <= s->last_term; t++) {
        if (common(&l, &s->terms[t].log) < l.len) {
            FAIL("a later leader lacks a committed entry", "commits", id,
                 index);
        }
    }
    if (l.len > s->committed.len) {
        s->committed = l;
    }
    GO(s, "commits", id, index);
}

/* --- steps of raft --- */

static void append(struct state *s, int id, int flags)
{
    struct node *n = &s->nodes[id];

    n->log.at[++n->log.len] = (uint8_t)(n->term | flags);
    s->terms[n->term].log = n->log;
}

/* Votes wait until the log of the voter is stored [raft-rules SND-3]. At the
 * limits of the cluster, only check who could win. */
static void elect(const struct state *s, int id, const struct step *run)
{
    const struct node *n = &s->nodes[id];
    unsigned willing = 0;

    for (int v = 0; v < search.cluster->n_nodes; v++) {
        if (s->nodes[v].stored == s->nodes[v].log.len &&
            is_up_to_date(&n->log, &s->nodes[v].log)) {
            willing |= 1U << v & voters_of(n);
        }
    }
    for (unsigned votes = willing; votes != 0; votes = (votes - 1) & willing) {
        struct state next = *s;
        int term = ++next.last_term;

        if ((votes >> id & 1) == 0 || !is_quorum(n, votes)) {
            continue;
        }
        if (common(&n->log, &s->committed) < s->committed.len) {
            FAIL("a new leader lacks a committed entry", "wins term", id, term);
        }
        if (term > search.cluster->n_terms ||
            n->log.len == search.cluster->n_entries) {
            return;
        }
        for (int v = 0; v < NODES; v++) {
            enter_term(&next, v, (votes >> v & 1) != 0 ? term : 0);
        }
        next.terms[term] = (struct term){.leader = (uint8_t)id, .is_led = 1};
        append(&next, id, 0);
        GO(&next, "wins term", id, term);
    }
}

static void propose(const struct state *s, int id, const struct step *run)
{
    const struct log *l = &s->nodes[id].log;
    struct state next = *s;

    if (l->len == search.cluster->n_entries) {
        return;
    }
    append(&next, id, search.cluster->has_leases ? GRANT : 0);
    GO(&next, "appends a write at", id, l->len + 1);
    if (search.cluster->voters[0] != search.cluster->voters[1] &&
        change_in(l) == 0) {
        next = *s;
        append(&next, id, CHANGE);
        GO(&next, "appends the change of the members at", id, l->len + 1);
    }
}

/* Receive a heartbeat or the next entry from the leader of `term`. */
static void receive(const struct state *s, int id, int term,
                    const struct step *run)
{
    const struct log *sent = &s->terms[term].log;
    struct state next = *s;
    struct node *n = &next.nodes[id];
    int match = common(&n->log, sent);

    if (n->term < term) {
        enter_term(&next, id, term);
        GO(&next, "enters term", id, term);
    } else if (match < sent->len && s->terms[term].leader != id) {
        cut(&n->log, match);
        n->stored = n->stored < match ? n->stored : (uint8_t)match;
        n->log.at[++n->log.len] = sent->at[match + 1];
        GO(&next, "receives entry", id, match + 1);
    }
}

/* Store the next entry, and acknowledge it. */
static void store(const struct state *s, int id, const struct step *run)
{
    struct state next = *s;
    struct node *n = &next.nodes[id];

    if (n->stored < n->log.len) {
        struct term *t = &next.terms[term_at(&n->log, ++n->stored)];

        if (t == &next.terms[n->term] && t->is_led) {
            t->acked[id] = n->stored;
        }
        GO(&next, "stores entry", id, n->stored);
    }
}

static void count_acks(const struct state *s, int id, const struct step *run)
{
    const struct node *n = &s->nodes[id];
    const struct term *t = &s->terms[n->term];

    for (int index = t->commit + 1; index <= n->log.len; index++) {
        unsigned acks = 0;

        for (int v = 0; v < NODES; v++) {
            acks |= (unsigned)(t->acked[v] >= index) << v;
        }
        if (term_at(&n->log, index) == n->term && is_quorum(n, acks)) {
            struct state next = *s;

            next.terms[n->term].commit = (uint8_t)index;
            commit(&next, id, index, run);
        }
    }
}

/* Apply the next entry at the leader, if it is committed and stored. */
static void apply_entry(const struct state *s, int id, const struct step *run)
{
    struct state next = *s;
    struct term *t = &next.terms[s->nodes[id].term];

    if (search.cluster->has_leases && t->applied < t->commit &&
        t->applied < s->nodes[id].stored) {
        t->applied++;
        GO(&next, "applies entry", id, t->applied);
    }
}

static void apply_change(const struct state *s, int id, const struct step *run)
{
    const struct node *n = &s->nodes[id];
    int index = change_in(&n->log);

    /* A leader learns only from acknowledgements that its entry is committed.
     */
    if (leads(s, id) && term_at(&n->log, index) == n->term &&
        s->terms[n->term].commit < index) {
        return;
    }
    if (index > 0 && index <= n->stored &&
        index <= common(&n->log, &s->committed)) {
        struct state next = *s;

        next.nodes[id].has_changed = 1;
        GO(&next, "applies the change of the members at", id, index);
    }
}

static void crash(const struct state *s, int id, const struct step *run)
{
    struct state next = *s;

    step_down(&next, id);
    cut(&next.nodes[id].log, s->nodes[id].stored);
    GO(&next, "restarts with the entries up to", id, s->nodes[id].stored);
}

/* --- commits at a follower --- */

/* Announce to all followers that may get an announcement [raft-rules FC-1].
 * This includes the responses to their reads [raft-rules FC-4]. */
static void announce(const struct state *s, int id, const struct step *run)
{
    const struct node *n = &s->nodes[id];
    uint8_t last =
        search.mistake == MISTAKE_LEADER_UNSTORED ? n->log.len : n->stored;
    struct state next = *s;

    if ((change_in(&n->log) > 0 && !n->has_changed) ||
        last <= s->terms[n->term].commit) {
        return;
    }
    for (int to = 0; to < search.cluster->n_nodes; to++) {
        if (is_pair(s, id, to) ||
            (to != id && search.mistake == MISTAKE_NO_QUORUM)) {
            next.terms[n->term].announced[to] = last;
        }
    }
    GO(&next, "announces entry", id, last);
}

/* Commit by any announcement of the term [raft-rules FC-2]. */
static void follow(const struct state *s, int id, const struct step *run)
{
    const struct node *n = &s->nodes[id];
    int term = n->term - (search.mistake == MISTAKE_OLD_ANNOUNCEMENT);
    int last =
        search.mistake == MISTAKE_FOLLOWER_UNSTORED ? n->log.len : n->stored;

    for (int i = 1; i <= last && i <= s->terms[term].announced[id]; i++) {
        if (term_at(&n->log, i) == n->term ||
            search.mistake == MISTAKE_ANY_TERM) {
            struct state next = *s;

            commit(&next, id, i, run);
        }
    }
}

/* --- reads --- */

/* Return the index for a read of node `from` [raft-rules FC-3]. */
static int read_index(const struct term *t, int from)
{
    enum mistake forgets =
        from == t->leader ? MISTAKE_OWN_READ : MISTAKE_FORWARDED_READ;
    int index = t->commit;

    for (int v = 0; v < NODES && search.mistake != forgets; v++) {
        index = t->announced[v] > index ? t->announced[v] : index;
    }
    return index;
}

/* Return whether the read `r` could still get an outdated result. Neither the
 * index for reads nor the applied index falls in a term. */
static bool is_at_risk(const struct state *s, const struct read *r)
{
    const struct term *t = &s->terms[r->term];

    if (!t->is_led) {
        return false;
    }
    if (search.cluster->has_leases) {
        return lease_at(&t->log, t->applied) <
               lease_at(&s->committed, r->needs);
    }
    return r->stage == READ_STALE || read_index(t, r->node) < r->needs;
}

/* Begin a read. Its request reaches the leader of the node's term, or is
 * forwarded to a later one. */
static void begin_read(const struct state *s, int id, const struct step *run)
{
    for (int term = s->nodes[id].term; term <= s->last_term; term++) {
        struct state next = *s;

        next.read = (struct read){.stage = READ_SENT,
                                  .node = (uint8_t)id,
                                  .term = (uint8_t)term,
                                  .needs = s->committed.len};
        if (is_at_risk(s, &next.read)) {
            GO(&next, "begins a read, for the leader of term", id, term);
        }
    }
}

/* Note the index of the read. If it is too low, the read must never be
 * confirmed. The request itself confirms the leader if the two nodes are a
 * quorum [raft-rules RI-16]. */
static void note_index(const struct state *s, int id, const struct step *run)
{
    const struct read *r = &s->read;
    const struct term *t = &s->terms[r->term];
    unsigned confirmed = 1U << id | (unsigned)is_pair(s, id, r->node)
                                        << r->node;
    struct state next = *s;

    if (r->term > 1 && t->commit == 0 && search.mistake != MISTAKE_EARLY_READ) {
        return;
    }
    if (search.cluster->has_leases) {
        next.read.stage = READ_HELD;
        next.read.confirmed = (uint8_t)confirmed;
        next.read.index = search.mistake == MISTAKE_LEASE_ANNOUNCED
                              ? t->commit
                              : (uint8_t)read_index(t, r->node);
        GO(&next, "holds the answer until entry", id, next.read.index);
    } else if (read_index(t, r->node) < r->needs) {
        next.read = (struct read){.stage = READ_STALE,
                                  .term = r->term,
                                  .confirmed = (uint8_t)confirmed};
        GO(&next, "notes for the read the index", id, read_index(t, r->node));
    }
}

/* Answer a read after a quorum has confirmed the leader. The answer about a
 * lease comes from the leader's applied state [raft-rules FC-6]. */
static void answer(const struct state *s, int id, const struct step *run)
{
    const struct read *r = &s->read;
    const struct term *t = &s->terms[r->term];
    int reached =
        search.mistake == MISTAKE_LEASE_UNAPPLIED ? t->commit : t->applied;
    int lease = lease_at(&t->log, t->applied);

    if (r->stage == READ_STALE) {
        FAIL("a read misses a committed entry", "answers the read in term", id,
             r->term);
    } else if (reached >= r->index &&
               lease < lease_at(&s->committed, r->needs)) {
        FAIL("an answer is about a replaced lease",
             "answers about the lease of entry", id, lease);
    }
}

static void go_on_reading(const struct state *s, int id, const struct step *run)
{
    const struct read *r = &s->read;
    struct state next = *s;

    if (r->stage == READ_NONE) {
        begin_read(s, id, run);
    } else if (s->nodes[id].term != r->term) {
        return;
    } else if (r->stage == READ_SENT) {
        if (leads(s, id)) {
            note_index(s, id, run);
        }
    } else if (leads(s, id) && is_quorum(&s->nodes[id], r->confirmed)) {
        answer(s, id, run);
    } else {
        next.read.confirmed |= (uint8_t)(1U << id);
        GO(&next, "confirms the leader of term", id, r->term);
    }
}

/* --- the search --- */

static uint64_t *slot_of(uint64_t *table, size_t cap, uint64_t print)
{
    size_t i = (size_t)(print & (cap - 1));

    while (table[i] != 0 && table[i] != print) {
        i = (i + 1) & (cap - 1);
    }
    return &table[i];
}

static void grow_table(void)
{
    size_t cap = search.cap == 0 ? 1024 : 2 * search.cap;
    uint64_t *table = xcalloc(cap, sizeof(*table));

    for (size_t i = 0; i < search.cap; i++) {
        *slot_of(table, cap, search.seen[i]) = search.seen[i];
    }
    xfree(search.seen);
    search.seen = table;
    search.cap = cap;
}

/* Record the state, and return whether it is new. Like TLC, the search keeps
 * only a fingerprint of 64 bits. */
static bool is_new(const struct state *s)
{
    uint64_t words[(sizeof(*s) + 7) / 8] = {0};
    uint64_t print = 0;
    uint64_t *slot;

    memcpy(words, s, sizeof(*s));
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        print = (print ^ words[i]) * UINT64_C(0x9e3779b97f4a7c15);
        print = (print ^ print >> 32) * UINT64_C(0xbf58476d1ce4e5b9);
        print ^= print >> 29;
    }
    if (4 * search.n_states >= 3 * search.cap) {
        grow_table();
    }
    slot = slot_of(search.seen, search.cap, print);
    if (*slot == print) {
        return false;
    }
    *slot = print;
    search.n_states++;
    return true;
}

/* Clear what can have no effect any more, so that fewer states differ. Returns
 * false if the read has no chance to go wrong: other runs have the same steps
 * without it. */
static bool simplify(struct state *s)
{
    for (int term = 1; term <= s->last_term; term++) {
        struct term *t = &s->terms[term];
        bool is_over = true;

        for (int id = 0; id < search.cluster->n_nodes; id++) {
            bool has_left = s->nodes[id].term > term;

            is_over = is_over && has_left;
            t->acked[id] = t->acked[id] > t->commit ? t->acked[id] : 0;
            if (has_left && !t->is_led &&
                search.mistake != MISTAKE_OLD_ANNOUNCEMENT) {
                t->announced[id] = 0;
            }
        }
        if (is_over) {
            t->leader = 0;
            cut(&t->log, 0);
        }
    }
    return s->read.stage == READ_NONE || is_at_risk(s, &s->read);
}

static void explore(const struct state *reached, const struct step *run)
{
    struct state copy = *reached;
    const struct state *s = &copy;

    if (search.violation != NULL || !simplify(&copy) || !is_new(s)) {
        return;
    }
    for (int id = 0; id < search.cluster->n_nodes; id++) {
        if (leads(s, id)) {
            count_acks(s, id, run);
            apply_entry(s, id, run);
            announce(s, id, run);
            propose(s, id, run);
        } else {
            follow(s, id, run);
            elect(s, id, run);
        }
        for (int term = s->nodes[id].term; term <= s->last_term; term++) {
            receive(s, id, term, run);
        }
        store(s, id, run);
        apply_change(s, id, run);
        go_on_reading(s, id, run);
        crash(s, id, run);
    }
}

/* Search all runs of a cluster. Returns the first violation, or NULL. */
static const char *check(const struct cluster *c, enum mistake mistake)
{
    struct state first = {.last_term = 1, .terms[1].is_led = 1};

    for (int id = 0; id < c->n_nodes; id++) {
        first.nodes[id].term = 1;
    }
    search.cluster = c;
    search.mistake = mistake;
    search.violation = NULL;
    explore(&first, NULL);
    if (search.violation != NULL || mistake == MISTAKE_NONE) {
        printf("mistake %s; %s; %zu states: %s\n", mistake_names[mistake],
               c->name, search.n_states,
               search.violation == NULL ? "safe" : search.violation);
        (void)fflush(stdout);
    }
    xfree(search.seen);
    search.seen = NULL;
    search.cap = search.n_states = 0;
    return search.violation;
}

static bool is_found(enum mistake mistake)
{
    for (size_t i = 0; i < ARRAY_LEN(clusters); i++) {
        if (check(&clusters[i], mistake) != NULL) {
            return true;
        }
    }
    return false;
}

int main(int argc, char **argv)
{
    int passed = 0;
    int failed = 0;

    for (int m = 0; m < MISTAKES; m++) {
        if (argc > 1 && strcmp(argv[1], mistake_names[m]) != 0) {
            continue;
        }
        search.prints_run = argc > 1 || m == MISTAKE_NONE;
        if (is_found((enum mistake)m) == (m != MISTAKE_NONE)) {
            passed++;
        } else {
            printf("FAILED: mistake %s\n", mistake_names[m]);
            failed++;
        }
    }
    printf("%d passed, %d failed\n", passed, failed);
    return failed > 0 || passed == 0;
}
