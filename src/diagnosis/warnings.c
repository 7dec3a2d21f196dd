/* Collects the warnings (see parts.h). The members produce their own
 * (src/base/warning.h), and we pass them on. We add warnings for problems that
 * only show when comparing members. */

#include "src/diagnosis/parts.h"

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/diagnosis/member_lists.h"

/* --- the warnings that the members report --- */

/* Return the array of a member's warnings, which is empty without a status. */
static struct bytes warnings_of(const struct survey_member *m)
{
    return m->status == nullptr
               ? text_bytes("")
               : node_status_field(m->status, "warning_details");
}

static bool has_item(struct bytes array, struct bytes wanted)
{
    struct bytes item;

    while (json_field_take_item(&array, &item)) {
        if (bytes_equal(item, wanted)) {
            return true;
        }
    }
    return false;
}

/* Return the kind of a member's warning, or N_WARNING_CODES if it comes from a
 * later release. */
static enum warning_code code_of(struct bytes warning)
{
    enum warning_code code = 0;
    char text[64];

    json_field_shown(warning, "code", text, sizeof(text));
    while (code < N_WARNING_CODES &&
           strcmp(text, warning_kind_of(code)->code) != 0) {
        code++;
    }
    return code;
}

/* Return whether the remedy for this kind writes, or changes the members. */
static bool needs_majority(enum warning_code code)
{
    static const bool needs[N_WARNING_CODES + 1] = {
        [WARNING_ALARM_CORRUPT] = true,  [WARNING_ALARM_NOSPACE] = true,
        [WARNING_COPY_TOO_SMALL] = true, [WARNING_DATA_NEAR_LIMIT] = true,
        [WARNING_LOGIN_EXPIRES] = true,  [WARNING_MEMBER_DISCONNECTED] = true,
        [WARNING_OTHER_CLUSTER] = true,  [WARNING_REPLACEMENT_WAITS] = true,
        [WARNING_STORE_FULL] = true,     [WARNING_LARGE_WRITE_REFUSED] = true,
    };

    return needs[code];
}

static void put_field(struct buf *b, struct bytes object, const char *name)
{
    AUTO_FREE char *text = json_field_text(object, name);

    buf_append_str(b, text);
}

/* Pass on a warning of the member at `index`. If several members report the
 * same warning, we add it only once, with all their names. reported[i] has the
 * warnings of member i. */
static void relay(const struct survey *s, const struct bytes *reported,
                  size_t index, struct bytes warning, struct diagnosis *v)
{
    enum warning_code code = code_of(warning);
    struct buf names = {};
    size_t n_names = 0;

    for (size_t i = 0; i < index; i++) {
        if (has_item(reported[i], warning)) {
            return;
        }
    }
    struct diagnosis_warning *w = diagnosis_add_warning(v);

    for (size_t i = index; i < s->n_members; i++) {
        if (has_item(reported[i], warning)) {
            buf_printf(&names, "%s%s", n_names++ > 0 ? ", " : "",
                       s->members[i].listed.label);
            w->is_own |= s->members[i].status == s->own;
        }
    }
    w->code = code < N_WARNING_CODES ? warning_kind_of(code)->code : "";
    buf_printf(&w->text, "member%s %s: ", n_names > 1 ? "s" : "",
               buf_cstr(&names));
    put_field(&w->text, warning, "cause");
    if (diagnosis_can_write(s) || !needs_majority(code)) {
        put_field(&w->remedy, warning, "remedy");
    }
    buf_release(&names);
}

/* --- what the survey shows --- */

static void warn_of(const struct survey *s, const struct survey_member *m,
                    const char *what, const char *why, struct diagnosis *v)
{
    struct diagnosis_warning *w = diagnosis_add_warning(v);

    buf_printf(&w->text, "member %s %s%s", m->listed.label, what, why);
    w->is_own = m->status == s->own;
}

/* Return whether a node's reason for waiting tells more than that it fetches
 * its data. One that asks for a member id may add why the leader refuses. */
static bool has_news(const struct survey_wait *wait, bool is_fetching)
{
    return wait->reason[0] != '\0' &&
           !(is_fetching && (wait->cause == SURVEY_FOR_DATA ||
                             wait->cause == SURVEY_FOR_VOTE));
}

/* All nodes that ask for a recovery usually do so in the same words. Return
 * whether we have passed those on already, because a command that appears three
 * times looks as if it had to be run three times. */
static bool is_repeated(const struct survey_wait *wait, struct diagnosis *v)
{
    for (size_t i = 0; i < v->n_warnings; i++) {
        if (wait->cause == SURVEY_FOR_RECOVERY &&
            strstr(buf_cstr(&v->warnings[i].text), wait->reason) != nullptr) {
            return true;
        }
    }
    return false;
}

static void warn_of_members(const struct survey *s, struct diagnosis *v)
{
    AUTO_FREE struct bytes *reported = xcalloc(s->n_members, sizeof(*reported));

    for (size_t i = 0; i < s->n_members; i++) {
        reported[i] = warnings_of(&s->members[i]);
    }
    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];
        const struct node_status *st = m->status;
        struct bytes rest = reported[i];
        struct bytes item;

        if (st != nullptr && !st->is_healthy) {
            warn_of(s, m, "is not healthy: ", st->reason, v);
        }
        if (st != nullptr && s->leader != nullptr &&
            strcmp(st->version, s->leader->version) != 0) {
            warn_of(s, m, "runs another version than the leader", "", v);
        }
        while (json_field_take_item(&rest, &item)) {
            relay(s, reported, i, item, v);
        }
        if (has_news(&m->wait, diagnosis_is_fetching(m)) &&
            !is_repeated(&m->wait, v)) {
            warn_of(s, m, "says: ", m->wait.reason, v);
        }
    }
}

/* A cluster also has two voters while the third is being replaced. The leader
 * must warn too, because it may have added the third before the asked member
 * knows. And the advice to add one can only be followed while both are up. */
static void warn_of_two_voters(const struct survey *s, struct diagnosis *v)
{
    if (s->own->is_full || s->own->warning[0] == '\0' ||
        !diagnosis_can_write(s) || s->leader->warning[0] == '\0' ||
        s->is_changing || member_lists_count_vacant(s) > 0) {
        return;
    }
    struct diagnosis_warning *w = diagnosis_add_warning(v);

    buf_append_str(&w->text, s->own->warning);
    w->is_own = true;
}

static void warn_of_lists(const struct survey *s, struct diagnosis *v)
{
    AUTO_BUF lines = {};

    /* If a new machine is waiting to replace a voter, the --members lists are
     * expected to differ. Restarting a voter would then stop all writes, and
     * the leader's warning has the right command. */
    if (node_status_warns(s->leader, WARNING_REPLACEMENT_WAITS)) {
        return;
    }
    member_lists_put_warnings(&lines, s);
    for (struct bytes rest = buf_bytes(&lines); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        buf_append(&diagnosis_add_warning(v)->text, line.data, line.len);
    }
}

/* Pass on why the nodes of --members wait, unless we have done so for them as
 * members. */
static void warn_of_listed(const struct survey *s, struct diagnosis *v)
{
    for (size_t i = 0; i < s->n_listed; i++) {
        const struct survey_node *node = &s->listed[i];
        const struct survey_member *m = member_lists_holder(s, node->url);
        bool has_spoken = m != nullptr && (m->wait.reason[0] != '\0' ||
                                           diagnosis_is_fetching(m));

        if (node->wait.reason[0] != '\0' && !has_spoken &&
            !is_repeated(&node->wait, v)) {
            buf_printf(&diagnosis_add_warning(v)->text, "node %s says: %s",
                       node->name, node->wait.reason);
        }
    }
}

void diagnosis_warn(const struct survey *s, struct diagnosis *v)
{
    if (s->own != nullptr) {
        warn_of_two_voters(s, v);
        warn_of_members(s, v);
        warn_of_lists(s, v);
    } else if (s->n_listed == 0 &&
               has_news(&s->wait, s->wait.cause == SURVEY_FOR_VOTE)) {
        buf_printf(&diagnosis_add_warning(v)->text, "this node says: %s",
                   s->wait.reason);
    }
    warn_of_listed(s, v);
}
