/* The parts of verdict_judge, and what they share. Only this folder uses
 * them. */

#ifndef SRC_VERDICT_PARTS_H
#define SRC_VERDICT_PARTS_H

#include "src/verdict/verdict.h"

/* Append an empty item, and return it. It is valid until the next call. */
struct verdict_advice *verdict_add_advice(struct verdict *v);
struct verdict_warning *verdict_add_warning(struct verdict *v);

/* Set the severity, the fault and the headline. */
void verdict_announce(struct verdict *v, enum verdict_severity severity,
                      const char *fault, const char *fmt, ...)
    PRINTF_LIKE(4, 5);

/* Append a sentence to v->detail. */
void verdict_explain(struct verdict *v, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Return whether the cluster has a leader, and a majority of its voters is up.
 * Otherwise we must not suggest anything that writes or changes the members. */
static inline bool verdict_can_write(const struct survey *s)
{
    return s->leader != nullptr && s->spare >= 0;
}

/* Return whether the member is receiving data, or is about to. */
static inline bool verdict_is_fetching(const struct survey_member *m)
{
    return m->state == SURVEY_CATCHING_UP && !m->listed.is_too_small;
}

/* Write the headline and its detail (headline.c). v->members must be filled
 * in. */
void verdict_judge_members(const struct survey *s, struct verdict *v);

/* Like verdict_judge_members, for a survey whose node waits. */
void verdict_judge_waiting(const struct survey *s, struct verdict *v);

/* Fill in v->store (store.c). If writes lack room, we also put that into the
 * headline, or into its detail if the headline is about something else. */
void verdict_judge_store(const struct survey *s, struct verdict *v);

/* See protection.c. */
void verdict_judge_protection(const struct survey *s,
                              struct verdict_protection *p);

/* Add the warnings (warnings.c). */
void verdict_warn(const struct survey *s, struct verdict *v);

/* Add what to do now (advice.c). `url` is as for verdict_judge. */
void verdict_advise(const struct survey *s, const char *url, struct verdict *v);

#endif /* SRC_VERDICT_PARTS_H */
