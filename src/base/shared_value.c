/* Reference counting for shared values (see shared_value.h). If the store drops
 * a value that we are still sending to clients, we count it in account.orphaned
 * until they are done. */

#include "src/base/shared_value.h"

#include "src/base/alloc.h"

struct shared_value *shared_value_new(struct bytes bytes, void *owner,
                                      void (*drop)(void *owner))
{
    struct shared_value *v = xmalloc(sizeof(*v));

    *v = (struct shared_value){
        .bytes = bytes, .n_keepers = 1, .owner = owner, .drop = drop};
    return v;
}

static void free_value(struct shared_value *v)
{
    v->drop(v->owner);
    xfree(v);
}

void shared_value_drop(void *value)
{
    struct shared_value *v = value;

    if (--v->n_keepers > 0) {
        return;
    }
    if (v->n_loans == 0) {
        free_value(v);
    } else if (v->account != nullptr) {
        v->account->orphaned += v->bytes.len;
        v->account->used += v->bytes.len;
    }
}

void shared_value_lend(struct shared_value *v, struct payer *to)
{
    ASSERT(v->n_keepers > 0);
    v->n_loans++;
    if (to != nullptr) {
        v->account = to->account;
        v->account->lent += v->bytes.len;
        to->lent += v->bytes.len;
    }
}

void shared_value_give_back(struct shared_value *v, struct payer *from)
{
    if (from != nullptr) {
        v->account->lent -= v->bytes.len;
        from->lent -= v->bytes.len;
    }
    if (--v->n_loans > 0 || v->n_keepers > 0) {
        return;
    }
    if (v->account != nullptr) {
        v->account->orphaned -= v->bytes.len;
        v->account->used -= v->bytes.len;
    }
    free_value(v);
}
