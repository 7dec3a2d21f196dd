/* The help about the flags of a member. The short text of --help is
 * options_print_usage. */

#ifndef SRC_SERVER_USAGE_H
#define SRC_SERVER_USAGE_H

#include "src/base/buf.h"

/* Append the text of `raftexample help flags`. */
void usage_put_flags(struct buf *out);

#endif /* SRC_SERVER_USAGE_H */
