/* A reference-counted, immutable value. It may only be used from one thread.
 *
 * There are two kinds of references. A keeper stores the value, as the versions
 * of a key do. A loan keeps the value alive while we send it to a client. We
 * free the value when both are gone. While only loans are left, we charge its
 * memory to the clients' account (memory_account.h). */

#ifndef SRC_BASE_SHARED_VALUE_H
#define SRC_BASE_SHARED_VALUE_H

#include "src/base/memory_account.h"

struct shared_value {
    struct bytes bytes;
    size_t n_keepers;
    size_t n_loans;
    struct account *account; /* where we charge the loans, or NULL */
    void *owner;
    void (*drop)(void *owner);
};

/* Create a value with one keeper. When the last reference is gone, we call
 * drop(owner) to free `bytes`. */
struct shared_value *shared_value_new(struct bytes bytes, void *owner,
                                      void (*drop)(void *owner));

/* Drop one keeper's reference to `value`, which is a struct shared_value. */
void shared_value_drop(void *value);

/* Take or drop a reference on behalf of a client. When it is lent, the value
 * must still have a keeper. */
void shared_value_lend(struct shared_value *v, struct payer *to);
void shared_value_give_back(struct shared_value *v, struct payer *from);

#endif /* SRC_BASE_SHARED_VALUE_H */
