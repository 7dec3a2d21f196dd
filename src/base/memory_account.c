/* Creates and frees payers, and decides how much memory each may hold (see
 * memory_account.h). */

#include "src/base/memory_account.h"

#include "src/base/alloc.h"

/* However full the account is, a payer may hold this much for requests that end
 * by themselves. */
#define PASSING_MIN (8 * ACCOUNT_SMALL)

struct payer *payer_new(struct account *a)
{
    struct payer *p = xmalloc(sizeof(*p));

    *p = (struct payer){.account = a, .refs = 1};
    a->n_payers++;
    return p;
}

struct payer *payer_ref(struct payer *p)
{
    if (p != nullptr) {
        p->refs++;
    }
    return p;
}

void payer_unref(struct payer *p)
{
    if (p == nullptr || --p->refs > 0) {
        return;
    }
    ASSERT(p->bytes == 0 && p->lent == 0);
    payer_set_base(p, 0);
    p->account->n_payers--;
    xfree(p);
}

void payer_set_base(struct payer *p, size_t base)
{
    if (p != nullptr) {
        p->account->bases = p->account->bases - p->base + base;
        p->account->used = p->account->used - p->base + base;
        p->base = base;
    }
}

size_t payer_weight(const struct payer *p)
{
    const struct account *a = p->account;

    return p->lent == 0
               ? p->bytes
               : p->bytes + (size_t)((double)a->orphaned * (double)p->lent /
                                     (double)a->lent);
}

/* A payer may hold twice as much as is still free. For watches and streams,
 * this means that a payer on its own can take half of the account. With more
 * payers, each of them gets less. */
bool payer_can_afford(const struct payer *p, enum payer_use use, size_t bytes)
{
    if (p == nullptr) {
        return true;
    }
    const struct account *a = p->account;
    size_t left = a->limit - min_size(a->used, a->limit);

    return p->bytes + bytes <=
           (use == PAYER_LASTING ? max_size(2 * account_free(a), ACCOUNT_SMALL)
                                 : max_size(2 * left, PASSING_MIN));
}

bool payer_admits(const struct payer *p, enum payer_use use, size_t bytes)
{
    if (payer_can_afford(p, use, bytes)) {
        return true;
    }
    p->account->n_refused++;
    return false;
}
