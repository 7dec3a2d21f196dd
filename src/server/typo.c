/* Finds similar names by edit distance (see typo.h). We allow one mistake, plus
 * one more for every 7 letters. */

#include "src/server/typo.h"

#include <ctype.h>

#define LEN_MAX 63 /* no name is longer */

static bool is_same(uint8_t a, char b)
{
    return tolower(a) == b || (a == '_' && b == '-');
}

/* Return how many letters must be added, removed, replaced or swapped with
 * their neighbour to turn `a` into `b` (optimal string alignment). */
static size_t count_mistakes(struct bytes a, const char *b, size_t len)
{
    /* We only keep the last three rows of the edit-distance matrix. */
    size_t rows[3][LEN_MAX + 1];

    for (size_t i = 0; i <= a.len; i++) {
        size_t *row = rows[i % 3];
        const size_t *last = rows[(i + 2) % 3];
        const size_t *before = rows[(i + 1) % 3];

        for (size_t j = 0; j <= len; j++) {
            if (i == 0 || j == 0) {
                row[j] = i + j;
                continue;
            }
            row[j] = min_size(last[j - 1] + !is_same(a.data[i - 1], b[j - 1]),
                              min_size(last[j], row[j - 1]) + 1);
            if (i > 1 && j > 1 && is_same(a.data[i - 1], b[j - 2]) &&
                is_same(a.data[i - 2], b[j - 1])) {
                row[j] = min_size(row[j], before[j - 2] + 1);
            }
        }
    }
    return rows[a.len % 3][len];
}

void typo_compare(struct typo *t, const char *name)
{
    size_t len = strlen(name);
    size_t distance;

    ASSERT(len <= LEN_MAX);
    if (t->typed.len > LEN_MAX) {
        return;
    }
    /* If there are too many mistakes, we take it for a different word. */
    distance = count_mistakes(t->typed, name, len);
    if (distance <= 1 + t->typed.len / 7 && distance < t->typed.len &&
        (t->meant == nullptr || distance < t->distance)) {
        t->meant = name;
        t->distance = distance;
    }
}
