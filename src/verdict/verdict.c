/* Puts a verdict together from its parts (see verdict.h and parts.h), and
 * describes each member. */

#include "src/verdict/verdict.h"

#include "src/base/alloc.h"
#include "src/base/size_text.h"
#include "src/verdict/parts.h"

const char *verdict_severity_name(enum verdict_severity severity)
{
    static const char *const names[] = {
        [VERDICT_GOOD] = "good",
        [VERDICT_WARN] = "warn",
        [VERDICT_BAD] = "bad",
        [VERDICT_UNKNOWN] = "unknown",
    };

    return names[severity];
}

/* --- what the parts write with --- */

struct verdict_advice *verdict_add_advice(struct verdict *v)
{
    v->advice = xrealloc_array(v->advice, v->n_advice + 1, sizeof(*v->advice));
    v->advice[v->n_advice] = (struct verdict_advice){};
    return &v->advice[v->n_advice++];
}

struct verdict_warning *verdict_add_warning(struct verdict *v)
{
    v->warnings =
        xrealloc_array(v->warnings, v->n_warnings + 1, sizeof(*v->warnings));
    v->warnings[v->n_warnings] = (struct verdict_warning){.code = ""};
    return &v->warnings[v->n_warnings++];
}

void verdict_announce(struct verdict *v, enum verdict_severity severity,
                      const char *fault, const char *fmt, ...)
{
    va_list ap;

    ASSERT((severity == VERDICT_GOOD) == (fault == nullptr));
    v->severity = severity;
    v->fault = fault;
    buf_reset(&v->headline);
    buf_reset(&v->detail);
    va_start(ap, fmt);
    buf_vprintf(&v->headline, fmt, ap);
    va_end(ap);
}

void verdict_explain(struct verdict *v, const char *fmt, ...)
{
    va_list ap;

    buf_append_str(&v->detail, v->detail.len > 0 ? " " : "");
    va_start(ap, fmt);
    buf_vprintf(&v->detail, fmt, ap);
    va_end(ap);
}

/* --- each member --- */

static void describe_member(const struct survey *s,
                            const struct survey_member *m,
                            struct verdict_member *out)
{
    static const struct {
        enum verdict_severity severity;
        const char *text;
    } states[] = {
        [SURVEY_UP] = {VERDICT_GOOD, "up"},
        [SURVEY_CATCHING_UP] = {VERDICT_WARN, "fetching its data"},
        [SURVEY_UNHEALTHY] = {VERDICT_WARN, "unhealthy"},
        [SURVEY_UNREACHABLE] = {VERDICT_WARN, "not reached by all members"},
        [SURVEY_WAITING] = {VERDICT_WARN, "waiting"},
        [SURVEY_NOT_STARTED] = {VERDICT_WARN, "not started"},
        [SURVEY_DOWN] = {VERDICT_BAD, "down"},
        [SURVEY_UNKNOWN] = {VERDICT_UNKNOWN, "unknown"},
    };

    out->severity = m->is_corrupt ? VERDICT_BAD : states[m->state].severity;
    buf_append_str(&out->text,
                   m->is_corrupt ? "has corrupt data"
                   : m->listed.is_too_small && m->state != SURVEY_DOWN
                       ? "has too little memory"
                       : states[m->state].text);
    if (verdict_is_fetching(m) && m->wait.progress.total > 0) {
        out->progress = m->wait.progress;
        buf_printf(&out->text, ", %s of %s",
                   size_text_of(out->progress.done).text,
                   size_text_of(out->progress.total).text);
    }
    if (m->state == SURVEY_UP && m->restart != SURVEY_RESTART_UNKNOWN) {
        buf_append_str(&out->text, m->restart == SURVEY_RESTART_SAFE
                                       ? ", safe to restart"
                                       : ", do not restart");
    }
    out->has_lag = s->leader != nullptr && m->status != nullptr;
    if (out->has_lag) {
        out->lag =
            s->leader->commit - min_u64(s->leader->commit, m->listed.match);
    }
}

/* --- the whole verdict --- */

void verdict_judge(const struct survey *s, const char *url, struct verdict *v)
{
    *v = (struct verdict){
        .members = xcalloc(s->n_members, sizeof(*v->members)),
        .n_members = s->n_members,
    };
    for (size_t i = 0; i < s->n_members; i++) {
        describe_member(s, &s->members[i], &v->members[i]);
    }
    if (s->own == nullptr) {
        verdict_judge_waiting(s, v);
    } else {
        verdict_judge_members(s, v);
        verdict_judge_store(s, v);
        verdict_judge_protection(s, &v->protection);
        verdict_advise(s, url, v);
    }
    verdict_warn(s, v);
}

void verdict_release(struct verdict *v)
{
    for (size_t i = 0; i < v->n_members; i++) {
        buf_release(&v->members[i].text);
    }
    for (size_t i = 0; i < v->n_advice; i++) {
        buf_release(&v->advice[i].text);
        buf_release(&v->advice[i].command);
    }
    for (size_t i = 0; i < v->n_warnings; i++) {
        buf_release(&v->warnings[i].text);
        buf_release(&v->warnings[i].remedy);
    }
    xfree(v->members);
    xfree(v->advice);
    xfree(v->warnings);
    buf_release(&v->headline);
    buf_release(&v->detail);
    buf_release(&v->store.text);
    buf_release(&v->protection.archive);
    buf_release(&v->protection.backup);
    buf_release(&v->protection.text);
    *v = (struct verdict){};
}
