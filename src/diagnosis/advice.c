/* Says what to do now (see parts.h). We only suggest what can succeed in the
 * present state. In particular, a member can only be replaced while a majority
 * is up. A member that fetches its data needs no help, and one that waits gives
 * its own advice. */

#include "src/diagnosis/parts.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/diagnosis/member_lists.h"

/* The names of the nodes that one piece of advice is about. */
struct names {
    struct buf text; /* such as "a, b" */
    size_t n;
};

static void add_name(struct names *names, const char *name)
{
    buf_printf(&names->text, "%s%s", names->n++ > 0 ? ", " : "", name);
}

static bool is_stopped(const struct survey_member *m)
{
    return m->state == SURVEY_DOWN || m->state == SURVEY_NOT_STARTED;
}

/* --- nodes that do not answer --- */

/* Add the nodes in the leader's --members that are no members, and do not
 * answer either. */
static void add_absent_nodes(const struct survey *s, struct names *names)
{
    if (member_lists_count_vacant(s) == 0) {
        return;
    }
    AUTO(seat_list_release)
    struct seat_list list = member_lists_read(s->leader);

    for (size_t i = 0; i < list.n; i++) {
        if (member_lists_holder(s, list.items[i].url) == nullptr &&
            survey_find_listed(s, list.items[i].url) == nullptr) {
            add_name(names, list.items[i].name);
        }
    }
}

static void advise_start(const struct survey *s, struct diagnosis *v)
{
    struct names stopped = {};

    for (size_t i = 0; i < s->n_members; i++) {
        if (is_stopped(&s->members[i])) {
            add_name(&stopped, s->members[i].listed.label);
        }
    }
    add_absent_nodes(s, &stopped);
    if (stopped.n > 0) {
        struct diagnosis_advice *a = diagnosis_add_advice(v);

        buf_printf(&a->text,
                   stopped.n == 1
                       ? "Start node %s on its machine. If it is running, "
                         "check the network between the peer ports."
                       : "Start the nodes %s on their machines. If they are "
                         "running, check the network between the peer ports.",
                   buf_cstr(&stopped.text));
        buf_append_str(&a->command, "systemctl start raftexample");
    }
    buf_release(&stopped.text);
}

static void advise_network(const struct survey *s, struct diagnosis *v)
{
    struct names apart = {};

    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].state == SURVEY_UNREACHABLE) {
            add_name(&apart, s->members[i].listed.label);
        }
    }
    if (apart.n > 0) {
        buf_printf(&diagnosis_add_advice(v)->text,
                   "If this lasts, check the network between the peer ports of "
                   "member%s %s and of the others.",
                   apart.n > 1 ? "s" : "", buf_cstr(&apart.text));
    }
    buf_release(&apart.text);
}

static void advise_recovery(struct diagnosis *v)
{
    struct diagnosis_advice *a = diagnosis_add_advice(v);

    buf_append_str(&a->text, "Only if most voters have lost their data for "
                             "good, recover the cluster from a survivor.");
    buf_append_str(&a->command, "raftexample recover --help");
}

/* With fixed ids, the operator has to start a member after adding it. */
static void advise_first_start(const struct survey *s,
                               const struct survey_member *m,
                               struct diagnosis *v)
{
    struct diagnosis_advice *a = diagnosis_add_advice(v);
    AUTO_BUF cluster = {};

    buf_printf(&cluster, "%" PRI_MEMBER "=%s", m->listed.id, m->listed.url);
    for (size_t i = 0; i < s->n_members; i++) {
        const struct listed_member *other = &s->members[i].listed;

        if (other != &m->listed && other->url[0] != '\0') {
            buf_printf(&cluster, ",%" PRI_MEMBER "=%s", other->id, other->url);
        }
    }
    buf_printf(
        &a->text, "If member %s has never run, let it join%s.", m->listed.label,
        s->port_flags == nullptr
            ? ", with the same flags for TLS and authentication as the others"
            : "");
    buf_printf(&a->command, "raftexample --id %" PRI_MEMBER " --cluster",
               m->listed.id);
    text_put_shell_word(&a->command, buf_cstr(&cluster));
    buf_printf(&a->command, " --join --port PORT --data-dir DIR%s",
               s->port_flags != nullptr ? s->port_flags : "");
}

/* --- changes of the members --- */

/* Append "raftexample member VERB URL NAME" for the member `m`. */
static void put_member_command(struct buf *b, const char *verb, const char *url,
                               const struct survey_member *m)
{
    buf_printf(b, "raftexample member %s", verb);
    text_put_shell_word(b, url[0] != '\0' ? url : "URL");
    text_put_shell_word(b, m->listed.label);
}

static void put_replacement(struct buf *b, const struct survey *s,
                            const char *url, const struct survey_member *m)
{
    put_member_command(b, "replace", url, m);
    buf_append_str(b,
                   s->own->has_seat ? " NEW-PEER-URL" : " NEW-ID NEW-PEER-URL");
}

/* With --members, a node that has only lost its disk rejoins by itself. So we
 * do not mention a new machine until the member has been down for long. */
static void advise_replacement(const struct survey *s, const char *url,
                               const struct survey_member *m,
                               struct diagnosis *v)
{
    if (m->listed.is_guest || (s->own->has_seat && !m->listed.is_long_silent) ||
        node_status_warns(s->leader, WARNING_REPLACEMENT_WAITS)) {
        return;
    }
    struct diagnosis_advice *a = diagnosis_add_advice(v);

    buf_printf(&a->text, "If the %s of member %s is lost, replace that member.",
               s->own->has_seat ? "machine" : "disk", m->listed.label);
    put_replacement(&a->command, s, url, m);
}

static void advise_refill(const struct survey *s, const char *url,
                          const struct survey_member *m, struct diagnosis *v)
{
    struct diagnosis_advice *a = diagnosis_add_advice(v);

    buf_printf(&a->text, "Give member %s a fresh copy of the data.",
               m->listed.label);
    if (s->own->has_seat) {
        buf_append_str(&a->text, " If you remove it, it rejoins by itself.");
        put_member_command(&a->command, "remove", url, m);
        buf_append_str(&a->command, " --force");
    } else {
        put_replacement(&a->command, s, url, m);
    }
}

/* Return the URL for the commands that we suggest, or "". We prefer the asked
 * member, unless it is corrupt and so refuses changes. The caller frees the
 * result. */
static char *choose_url(const struct survey *s, const char *url)
{
    const struct node_status *st = s->own;

    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].state == SURVEY_UP &&
            node_status_warns(st, WARNING_ALARM_CORRUPT)) {
            st = s->members[i].status;
        }
    }
    return st == s->own && url != nullptr
               ? xstrdup(url)
               : json_value_text(node_status_field(st, "client_url"));
}

static void advise_changes(const struct survey *s, const char *asked,
                           struct diagnosis *v)
{
    AUTO_FREE char *url = choose_url(s, asked);

    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];

        if (m->is_corrupt) {
            advise_refill(s, url, m, v);
        } else if (m->state != SURVEY_DOWN) {
            continue;
        } else if (!s->own->has_seat && !m->is_voter && m->listed.match == 0) {
            advise_first_start(s, m, v);
        } else {
            advise_replacement(s, url, m, v);
        }
    }
}

/* --- all advice --- */

static int count_voters(const struct survey *s, enum survey_state state)
{
    int n = 0;

    for (size_t i = 0; i < s->n_members; i++) {
        n += s->members[i].is_voter && s->members[i].state == state;
    }
    return n;
}

static int count_corrupt_voters(const struct survey *s)
{
    int n = 0;

    for (size_t i = 0; i < s->n_members; i++) {
        n += s->members[i].is_voter && s->members[i].is_corrupt;
    }
    return n;
}

void diagnosis_advise(const struct survey *s, const char *url,
                      struct diagnosis *v)
{
    int n_down = count_voters(s, SURVEY_DOWN);
    int n_corrupt = count_corrupt_voters(s);

    advise_start(s, v);
    advise_network(s, v);
    if (n_corrupt > 0 && n_corrupt == s->n_voters) {
        buf_append_str(&diagnosis_add_advice(v)->text,
                       "No voter has data that can be trusted. Restore a "
                       "backup, or disarm the alarm if you have raised it.");
    } else if (s->leader != nullptr && s->spare + n_corrupt >= 0) {
        /* A corrupt voter serves no clients, but it still confirms changes of
         * the members. */
        advise_changes(s, url, v);
    } else if (n_down > 0 && s->n_voters - n_down <= s->n_voters / 2) {
        advise_recovery(v);
    }
}
