/* The parts of diagnosis_judge, and what they share. Only this folder uses
 * them. */

#ifndef SRC_DIAGNOSIS_PARTS_H
#define SRC_DIAGNOSIS_PARTS_H

#include "src/diagnosis/diagnosis.h"

/* Append an empty item, and return it. It is valid until the next call. */
struct diagnosis_advice *diagnosis_add_advice(struct diagnosis *v);
struct diagnosis_warning *diagnosis_add_warning(struct diagnosis *v);

/* Set the severity, the fault and the headline. */
void diagnosis_announce(struct diagnosis *v, enum diagnosis_severity severity,
                        const char *fault, const char *fmt, ...)
    PRINTF_LIKE(4, 5);

/* Append a sentence to v->detail. */
void diagnosis_explain(struct diagnosis *v, const char *fmt, ...)
    PRINTF_LIKE(2, 3);

/* Return whether the cluster has a leader, and a majority of its voters is up.
 * Otherwise we must not suggest anything that writes or changes the members. */
static inline bool diagnosis_can_write(const struct survey *s)
{
    return s->leader != nullptr && s->spare >= 0;
}

/* Return whether the member is receiving data, or is about to. */
static inline bool diagnosis_is_fetching(const struct survey_member *m)
{
    return m->state == SURVEY_CATCHING_UP && !m->listed.is_too_small;
}

/* Return whether the member has restarted, and is reading its own files. */
static inline bool diagnosis_is_loading(const struct survey_member *m)
{
    return m->state == SURVEY_WAITING && m->wait.cause == SURVEY_FOR_DATA;
}

/* Write the headline and its detail (headline.c). v->members must be filled
 * in. */
void diagnosis_judge_members(const struct survey *s, struct diagnosis *v);

/* Like diagnosis_judge_members, for a survey whose node waits. */
void diagnosis_judge_waiting(const struct survey *s, struct diagnosis *v);

/* Fill in v->store (store_usage.c). If writes lack room, we also put that into
 * the headline, or into its detail if the headline is about something else. */
void diagnosis_judge_store(const struct survey *s, struct diagnosis *v);

/* Fill in v->protection (backup_age.c). If the archive has a problem, we add
 * that to the headline or its detail, so these must be complete. */
void diagnosis_judge_protection(const struct survey *s, struct diagnosis *v);

/* Add the warnings (warnings.c). */
void diagnosis_warn(const struct survey *s, struct diagnosis *v);

/* Add what to do now (advice.c). `url` is as for diagnosis_judge. */
void diagnosis_advise(const struct survey *s, const char *url,
                      struct diagnosis *v);

#endif /* SRC_DIAGNOSIS_PARTS_H */
