/* An immutable value with several users: its keepers, such as the versions of a
 * key, and the clients to which it is lent while it is being sent. It is freed
 * after the last of them. While only clients use it, it is counted to their
 * account (account.h). For one thread only. */

#ifndef SRC_BASE_SHARED_VALUE_H
#define SRC_BASE_SHARED_VALUE_H

#include "src/base/account.h"

struct shared_value {
    struct bytes bytes;
    size_t n_keepers;
    size_t n_loans;
    struct account *account; /* account of the clients, or NULL */
    void *owner;
    void (*drop)(void *owner);
};

/* Create a value with one keeper. drop(owner) frees the memory of `bytes`. */
struct shared_value *shared_value_new(struct bytes bytes, void *owner,
                                      void (*drop)(void *owner));

/* Remove a keeper of `value`, a struct shared_value. */
void shared_value_drop(void *value);

/* Begin a loan of a value that has a keeper, or end one. */
void shared_value_lend(struct shared_value *v, struct payer *to);
void shared_value_give_back(struct shared_value *v, struct payer *from);

#endif /* SRC_BASE_SHARED_VALUE_H */
