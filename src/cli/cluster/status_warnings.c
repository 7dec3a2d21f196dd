/* The members produce their own warnings (src/base/warning.h), and we print
 * them unchanged. We add warnings of our own for problems that only show when
 * comparing members. */

#include "src/cli/cluster/status_warnings.h"

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/base/warning.h"
#include "src/cli/cluster/member_lists.h"
#include "src/client/json_field.h"

static void warn_of(struct buf *lines, const struct survey_member *m,
                    const char *what, const char *why)
{
    buf_printf(lines, "member %s %s%s\n", m->listed.label, what, why);
}

/* --- the warnings that the members report --- */

/* Return a field from a member's status. The result is empty if `st` is
 * NULL. */
static struct bytes status_field(const struct node_status *st, const char *name)
{
    return json_field(st != NULL ? buf_bytes(&st->json) : text_bytes(""), name);
}

/* Return whether the member has this JSON string among its warnings. */
static bool reports_warning(const struct survey_member *m, struct bytes warning)
{
    struct bytes all = status_field(m->status, "warnings");
    struct bytes item;

    while (json_field_take_item(&all, &item)) {
        if (bytes_equal(item, warning)) {
            return true;
        }
    }
    return false;
}

static bool reports_code(const struct node_status *st, enum warning_code code)
{
    struct bytes all = status_field(st, "warning_details");
    struct bytes item;
    char text[64];

    while (json_field_take_item(&all, &item)) {
        json_field_shown(item, "code", text, sizeof(text));
        if (strcmp(text, warning_kind_of(code)->code) == 0) {
            return true;
        }
    }
    return false;
}

/* Append a warning from the member `m`. If several members report the same
 * warning, we print it only once, with all their names. */
static void relay_warning(struct buf *lines, const struct survey *s,
                          const struct survey_member *m, struct bytes warning)
{
    struct buf others = {0};
    struct json_reader reader;
    struct errmsg ignored;

    for (const struct survey_member *o = s->members; o < m; o++) {
        if (reports_warning(o, warning)) {
            return;
        }
    }
    for (const struct survey_member *o = m + 1; o < s->members + s->n_members;
         o++) {
        if (reports_warning(o, warning)) {
            buf_printf(&others, ", %s", o->listed.label);
        }
    }
    json_init(&reader, warning, &ignored);
    if (json_take_string(&reader) == 0) {
        buf_printf(lines, "member%s %s%s: ", others.len > 0 ? "s" : "",
                   m->listed.label, buf_cstr(&others));
        text_put_shown(lines, buf_bytes(&reader.text));
        buf_append_byte(lines, '\n');
    }
    json_release(&reader);
    buf_release(&others);
}

static void relay_warnings(struct buf *lines, const struct survey *s,
                           const struct survey_member *m)
{
    struct bytes all = status_field(m->status, "warnings");
    struct bytes item;

    while (json_field_take_item(&all, &item)) {
        relay_warning(lines, s, m, item);
    }
}

/* --- what the survey shows --- */

static void suggest_replacement(struct buf *lines, const struct survey *s,
                                const struct survey_member *m, const char *url)
{
    struct buf words = {0};

    buf_append_str(&words, "raftexample member replace");
    text_put_shell_word(&words, url);
    text_put_shell_word(&words, m->listed.label);
    buf_append_str(&words,
                   s->own->has_seat ? " NEW-PEER-URL" : " NEW-ID NEW-PEER-URL");
    warn_of(lines, m,
            "has been down for a long time. If its machine is lost, run: ",
            buf_cstr(&words));
    buf_release(&words);
}

static void warn_of_answer(struct buf *lines, const struct survey *s,
                           const struct survey_member *m)
{
    const struct node_status *st = m->status;

    if (!st->is_healthy) {
        warn_of(lines, m, "is not healthy: ", st->reason);
    }
    if (s->leader != NULL && strcmp(st->version, s->leader->version) != 0) {
        warn_of(lines, m, "runs another version than the leader", "");
    }
    relay_warnings(lines, s, m);
}

void status_put_warnings(struct buf *lines, const struct survey *s,
                         const char *url)
{
    /* If a new machine is waiting to replace a voter, the leader's warning
     * already gives the command to run. The --members lists are expected to
     * differ until then, so we don't warn about them. */
    bool has_successor = reports_code(s->leader, WARNING_REPLACEMENT_WAITS);

    if (!s->own->is_full && s->own->warning[0] != '\0') {
        buf_printf(lines, "%s\n", s->own->warning);
    }
    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];

        if (m->status != NULL) {
            warn_of_answer(lines, s, m);
        }
        if (m->waits_for[0] != '\0') {
            warn_of(lines, m, "says: ", m->waits_for);
        }
        if (m->state == SURVEY_DOWN && m->listed.is_long_silent &&
            !m->listed.is_guest && !has_successor) {
            suggest_replacement(lines, s, m, url);
        }
    }
    if (!has_successor) {
        member_lists_put_warnings(lines, s);
    }
}
