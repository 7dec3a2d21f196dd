/* Generates the list of flags for `raftexample help flags`. The shorter text
 * for --help comes from options_print_usage (options.h). */

#ifndef SRC_SERVER_USAGE_H
#define SRC_SERVER_USAGE_H

#include "src/base/buf.h"

/* Append the text of `raftexample help flags`. */
void usage_put_flags(struct buf *out);

#endif /* SRC_SERVER_USAGE_H */
