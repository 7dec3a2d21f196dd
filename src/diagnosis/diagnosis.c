/* Puts a verdict together from its parts (see diagnosis.h and parts.h), and
 * describes each member. */

#include "src/diagnosis/diagnosis.h"

#include "src/base/alloc.h"
#include "src/base/size_text.h"
#include "src/diagnosis/parts.h"

const char *diagnosis_severity_name(enum diagnosis_severity severity)
{
    static const char *const names[] = {
        [DIAGNOSIS_GOOD] = "good",
        [DIAGNOSIS_WARN] = "warn",
        [DIAGNOSIS_BAD] = "bad",
        [DIAGNOSIS_UNKNOWN] = "unknown",
    };

    return names[severity];
}

/* --- what the parts write with --- */

struct diagnosis_advice *diagnosis_add_advice(struct diagnosis *v)
{
    v->advice = xrealloc_array(v->advice, v->n_advice + 1, sizeof(*v->advice));
    v->advice[v->n_advice] = (struct diagnosis_advice){};
    return &v->advice[v->n_advice++];
}

struct diagnosis_warning *diagnosis_add_warning(struct diagnosis *v)
{
    v->warnings =
        xrealloc_array(v->warnings, v->n_warnings + 1, sizeof(*v->warnings));
    v->warnings[v->n_warnings] = (struct diagnosis_warning){.code = ""};
    return &v->warnings[v->n_warnings++];
}

void diagnosis_announce(struct diagnosis *v, enum diagnosis_severity severity,
                        const char *fault, const char *fmt, ...)
{
    va_list ap;

    ASSERT((severity == DIAGNOSIS_GOOD) == (fault == nullptr));
    v->severity = severity;
    v->fault = fault;
    buf_reset(&v->headline);
    buf_reset(&v->detail);
    va_start(ap, fmt);
    buf_vprintf(&v->headline, fmt, ap);
    va_end(ap);
}

void diagnosis_explain(struct diagnosis *v, const char *fmt, ...)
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
                            struct diagnosis_member *out)
{
    static const struct {
        enum diagnosis_severity severity;
        const char *text;
    } states[] = {
        [SURVEY_UP] = {DIAGNOSIS_GOOD, "up"},
        [SURVEY_CATCHING_UP] = {DIAGNOSIS_WARN, "fetching its data"},
        [SURVEY_UNHEALTHY] = {DIAGNOSIS_WARN, "unhealthy"},
        [SURVEY_UNREACHABLE] = {DIAGNOSIS_WARN, "not reached by all members"},
        [SURVEY_WAITING] = {DIAGNOSIS_WARN, "waiting"},
        [SURVEY_NOT_STARTED] = {DIAGNOSIS_WARN, "not started"},
        [SURVEY_DOWN] = {DIAGNOSIS_BAD, "down"},
        [SURVEY_UNKNOWN] = {DIAGNOSIS_UNKNOWN, "unknown"},
    };

    out->severity = m->is_corrupt ? DIAGNOSIS_BAD : states[m->state].severity;
    buf_append_str(&out->text,
                   m->is_corrupt ? "has corrupt data"
                   : m->listed.is_too_small && m->state != SURVEY_DOWN
                       ? "has too little memory"
                   : diagnosis_is_loading(m) ? "loading its data"
                                             : states[m->state].text);
    if (diagnosis_is_fetching(m) && m->wait.progress.total > 0) {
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

void diagnosis_judge(const struct survey *s, const char *url,
                     struct diagnosis *v)
{
    *v = (struct diagnosis){
        .members = xcalloc(s->n_members, sizeof(*v->members)),
        .n_members = s->n_members,
    };
    for (size_t i = 0; i < s->n_members; i++) {
        describe_member(s, &s->members[i], &v->members[i]);
    }
    if (s->own == nullptr) {
        diagnosis_judge_waiting(s, v);
    } else {
        diagnosis_judge_members(s, v);
        diagnosis_judge_store(s, v);
        diagnosis_judge_protection(s, v);
        diagnosis_advise(s, url, v);
    }
    diagnosis_warn(s, v);
}

void diagnosis_release(struct diagnosis *v)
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
    *v = (struct diagnosis){};
}
