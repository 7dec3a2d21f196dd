/* Tries the requests that a refusal suggests (query.h). They are made from the
 * names of files, so only reading shows whether they work. */

#include "src/archive/query.h"

#include "src/base/alloc.h"

#define TRIES_MAX 16 /* each takes as long as a restore */

static bool has_choice(const struct archive_state *s,
                       const struct archive_choice *c)
{
    bool has = false;

    for (size_t i = 0; i < s->n_choices; i++) {
        const struct archive_choice *own = &s->choices[i];

        has |= strcmp(own->dir, c->dir) == 0 &&
               own->at.second == c->at.second &&
               own->at.revision == c->at.revision;
    }
    return has;
}

/* Move the new choices of `from` to `s`, before its i-th one. */
static void take_choices(struct archive_state *s, size_t i,
                         struct archive_state *from)
{
    const size_t size = sizeof(*s->choices);

    for (size_t k = 0; k < from->n_choices; k++) {
        if (!has_choice(s, &from->choices[k])) {
            s->choices = xrealloc_array(s->choices, s->n_choices + 1, size);
            memmove(s->choices + i + 1, s->choices + i,
                    (s->n_choices - i) * size);
            s->n_choices++;
            s->choices[i++] = from->choices[k];
            from->choices[k] = (struct archive_choice){0};
        }
    }
}

void archive_try_choices(const struct archive_query *refused,
                         struct archive_state *s)
{
    struct archive_query q = *refused;

    kvstore_free(s->store); /* there may be no memory for two */
    s->store = NULL;
    for (size_t i = 0; i < s->n_choices && i < TRIES_MAX; i++) {
        struct archive_state other;
        struct errmsg em;

        q.dir = s->choices[i].dir;
        q.at = s->choices[i].at;
        if (archive_read(&q, &other, &em) == ERR_NOT_FOUND) {
            s->choices[i].refusal = xstrdup(em.text);
            take_choices(s, i + 1, &other);
        }
        archive_state_release(&other);
    }
}
