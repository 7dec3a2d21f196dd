/* Finds out whether a host is this machine. A node needs that to find itself in
 * --members, and a trial to stay off the addresses of its original. */

#ifndef SRC_BACKUP_LOCAL_HOST_H
#define SRC_BACKUP_LOCAL_HOST_H

#include "src/net/addr.h"

/* Look up the host of `a`, which may block. Returns 1 if it has an address of
 * this machine, 0 if not, and UV_EAI_NONAME if it does not resolve. */
int local_host_check(const struct addr *a);

#endif /* SRC_BACKUP_LOCAL_HOST_H */
