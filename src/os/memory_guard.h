/* Keeps a command from using up the memory of its container.
 *
 * Operators run commands in the container of a node, and some commands load a
 * whole store. If the two exceed the container's limit, the kernel kills the
 * node, which is the larger one, or both. So we watch what the command
 * allocates (src/base/alloc.h), and measure the container before it can fill.
 * If too little is left, we say how much the command needs, and exit with
 * status 1. Commands already cope with being killed at any point, so there is
 * nothing to undo.
 *
 * Without a limit of a control group, the guard does nothing. */

#ifndef SRC_OS_MEMORY_GUARD_H
#define SRC_OS_MEMORY_GUARD_H

#include "src/base/common.h"

/* Guard the calling thread until the process ends. Call this before other
 * threads start. The message begins with `title`, which is copied. */
void memory_guard_start(const char *title);

/* Return how many more bytes the command may take, or UINT64_MAX if there is no
 * guard. Any thread may call this. */
uint64_t memory_guard_left(void);

#endif /* SRC_OS_MEMORY_GUARD_H */
