/* Goal: whatever a server responds, a survey and its verdict have no text that
 * a terminal would execute, no safe restart without a leader, and no good
 * headline unless all members are up. Method: the input is the response. */

#include "src/diagnosis/status_survey.h"

#include "src/base/text.h"
#include "src/diagnosis/diagnosis.h"
#include "tests/fuzz/lib/fuzz.h"

static void check_text(const char *text)
{
    for (; *text != '\0'; text++) {
        ASSERT((uint8_t)*text >= ' ' && *text != 0x7f);
    }
}

static void check_verdict(const struct survey *s)
{
    struct diagnosis v;

    diagnosis_judge(s, NULL, &v);
    ASSERT((v.severity == DIAGNOSIS_GOOD) == (v.fault == NULL));
    check_text(buf_cstr(&v.headline));
    check_text(buf_cstr(&v.detail));
    for (size_t i = 0; i < s->n_members; i++) {
        ASSERT(v.severity != DIAGNOSIS_GOOD ||
               s->members[i].state == SURVEY_UP);
    }
    for (size_t i = 0; i < v.n_advice; i++) {
        check_text(buf_cstr(&v.advice[i].text));
        check_text(buf_cstr(&v.advice[i].command));
    }
    for (size_t i = 0; i < v.n_warnings; i++) {
        check_text(buf_cstr(&v.warnings[i].text));
        check_text(buf_cstr(&v.warnings[i].remedy));
    }
    diagnosis_release(&v);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct survey s;

    (void)survey_read(text_bytes(""), (struct bytes){data, len}, &s);
    for (size_t i = 0; i < s.n_members; i++) {
        const struct survey_member *m = &s.members[i];

        ASSERT(m->restart != SURVEY_RESTART_SAFE ||
               (s.leader != NULL && s.spare >= 0));
        check_text(m->role);
        check_text(m->listed.label);
        check_text(m->listed.url);
        check_text(m->wait.reason);
        if (m->status != NULL) {
            check_text(m->status->version);
            check_text(m->status->reason);
        }
    }
    for (size_t i = 0; i < s.n_listed; i++) {
        check_text(s.listed[i].name);
        check_text(s.listed[i].url);
        check_text(s.listed[i].wait.reason);
    }
    check_verdict(&s);
    survey_release(&s);
    return 0;
}
