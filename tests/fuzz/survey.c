/* Goal: whatever a server responds, a survey has no text that a terminal would
 * execute, and no safe restart without a leader. Method: the input is the
 * response. */

#include "src/client/survey.h"

#include "src/base/text.h"
#include "tests/fuzz/lib/fuzz.h"

static void check_text(const char *text)
{
    for (; *text != '\0'; text++) {
        ASSERT((uint8_t)*text >= ' ' && *text != 0x7f);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct survey s;

    (void)survey_read(text_bytes(""), (struct bytes){data, len}, &s);
    for (size_t i = 0; i < s.n_members; i++) {
        const struct survey_member *m = &s.members[i];

        ASSERT(!m->may_restart || (s.leader != NULL && s.spare >= 0));
        check_text(m->role);
        check_text(m->listed.label);
        check_text(m->listed.url);
        check_text(m->waits_for);
        if (m->status != NULL) {
            check_text(m->status->version);
            check_text(m->status->reason);
        }
    }
    for (size_t i = 0; i < s.n_listed; i++) {
        check_text(s.listed[i].name);
        check_text(s.listed[i].url);
        check_text(s.listed[i].waits_for);
    }
    survey_release(&s);
    return 0;
}
