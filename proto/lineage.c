/* Updates, encodes and decodes a lineage (see lineage.h). The encoding is
 * described in docs/dev/formats.md. */

#include "proto/lineage.h"

#include "src/base/alloc.h"

const struct pb_member lineage_epoch_fields[] = {
    PB_MEMBER(1, PB_NUMBER, struct epoch, id),
    PB_MEMBER(2, PB_NUMBER, struct epoch, kind),
    PB_MEMBER(3, PB_NUMBER, struct epoch, term),
    PB_MEMBER(4, PB_NUMBER, struct epoch, first_index),
    PB_MEMBER(5, PB_NUMBER, struct epoch, n_writes),
    PB_END,
};

const struct pb_member lineage_mark_fields[] = {
    PB_MEMBER(1, PB_NUMBER, struct mark, recovery),
    PB_MEMBER(2, PB_NUMBER, struct mark, epoch),
    PB_MEMBER(3, PB_NUMBER, struct mark, n_writes),
    PB_MEMBER(4, PB_NUMBER, struct mark, cluster),
    PB_MEMBER(5, PB_NUMBER, struct mark, revision),
    PB_MEMBER(6, PB_NUMBER, struct mark, last_index),
    PB_END,
};

/* The reports in a file `histories` of release 0.7 have only fields 1 and 2. */
const struct pb_member lineage_parent_fields[] = {
    PB_MEMBER(1, PB_NUMBER, struct lineage_parent, cluster),
    PB_MEMBER(2, PB_NUMBER, struct lineage_parent, revision),
    PB_MEMBER(3, PB_NUMBER, struct lineage_parent, sum),
    PB_MEMBER(4, PB_FLAG, struct lineage_parent, is_recovered),
    PB_END,
};

static const struct pb_member lineage_fields[] = {
    PB_MEMBER(1, PB_MESSAGES, struct lineage, epochs,
              .members = lineage_epoch_fields, .size = sizeof(struct epoch),
              .max = LINEAGE_EPOCHS_MAX),
    PB_MEMBER(2, PB_MESSAGES, struct lineage, marks,
              .members = lineage_mark_fields, .size = sizeof(struct mark),
              .max = LINEAGE_MARKS_MAX),
    PB_MEMBER(3, PB_MESSAGES, struct lineage, parents,
              .members = lineage_parent_fields,
              .size = sizeof(struct lineage_parent),
              .max = LINEAGE_PARENTS_MAX),
    PB_MEMBER(4, PB_FLAG, struct lineage, has_earlier_writes),
    PB_END,
};

void lineage_release(struct lineage *l)
{
    xfree(l->epochs);
    xfree(l->marks);
    xfree(l->parents);
    *l = (struct lineage){};
}

void lineage_copy(struct lineage *to, const struct lineage *from)
{
    ASSERT(to != from);
    lineage_release(to);
    *to = *from;
    to->epochs = xmemdup(from->epochs, from->n_epochs * sizeof(*from->epochs));
    to->marks = xmemdup(from->marks, from->n_marks * sizeof(*from->marks));
    to->parents =
        xmemdup(from->parents, from->n_parents * sizeof(*from->parents));
}

struct epoch *lineage_last(const struct lineage *l)
{
    return l->n_epochs == 0 ? nullptr : &l->epochs[l->n_epochs - 1];
}

/* --- changing a lineage --- */

/* Make room for one more item at the end of a list, and update *n. If the list
 * already has `most` items, we drop the oldest. Returns the list, which may
 * have moved. */
static void *add_slot(void *items, size_t *n, size_t size, size_t most)
{
    ASSERT(*n <= most);
    if (*n < most) {
        return xrealloc_array(items, ++*n, size);
    }
    return memmove(items, (char *)items + size, (most - 1) * size);
}

void lineage_begin(struct lineage *l, struct epoch e, bool has_data)
{
    ASSERT(e.id != 0);
    if (l->n_epochs == 0) {
        l->has_earlier_writes = has_data;
    } else if (l->n_epochs == LINEAGE_EPOCHS_MAX) {
        l->has_earlier_writes |= l->epochs[0].n_writes > 0;
    }
    l->epochs =
        add_slot(l->epochs, &l->n_epochs, sizeof(e), LINEAGE_EPOCHS_MAX);
    l->epochs[l->n_epochs - 1] = e;
}

void lineage_forget_epochs(struct lineage *l)
{
    l->n_epochs = 0;
    l->n_marks = 0; /* marks refer to epochs, so they go too */
    l->has_earlier_writes = false;
}

void lineage_add_mark(struct lineage *l, struct mark m)
{
    l->marks = add_slot(l->marks, &l->n_marks, sizeof(m), LINEAGE_MARKS_MAX);
    l->marks[l->n_marks - 1] = m;
}

void lineage_add_parent(struct lineage *l, struct lineage_parent p)
{
    for (size_t i = 0; i < l->n_parents; i++) {
        if (l->parents[i].cluster == p.cluster) {
            return;
        }
    }
    l->parents =
        add_slot(l->parents, &l->n_parents, sizeof(p), LINEAGE_PARENTS_MAX);
    l->parents[l->n_parents - 1] = p;
}

/* --- encoding --- */

void lineage_encode(const struct lineage *l, struct buf *out)
{
    int rc = pb_table_append(lineage_fields, l, out);

    ASSERT(rc == 0);
}

void lineage_decode(struct bytes in, struct lineage *out)
{
    lineage_release(out);
    if (pb_table_decode(lineage_fields, in, out) < 0) {
        lineage_release(out);
    }
}
