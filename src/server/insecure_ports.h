/* Keeps a node from opening an unprotected port to other machines.
 *
 * An address is "exposed" unless it is on loopback or a UNIX socket. Without
 * --insecure, these rules apply to each exposed address:
 *
 *   peer port     needs --secret or --peer-ca
 *   client port   needs TLS, and each request needs a login
 *   metrics port  shows nothing about values or clients
 *
 * We decide by the address on which we listen, and never by that of a client,
 * because all clients of a local proxy seem to be on this machine. */

#ifndef SRC_SERVER_INSECURE_PORTS_H
#define SRC_SERVER_INSECURE_PORTS_H

#include "src/server/options.h"

/* Apply the rules to the addresses in `o`, which must be final. This looks up
 * host names. Returns ERR_INVALID if the node must not start. Otherwise we
 * record in `o` what the server has to enforce while it runs. */
MUST_CHECK int exposure_check(struct options *o, struct errmsg *em);

#endif /* SRC_SERVER_INSECURE_PORTS_H */
