/* Keeps a command from using up the memory of its container.
 *
 * Operators run commands in a node's container, and some commands load a whole
 * store. If the two together exceed the container's limit, the kernel kills the
 * node, because it is larger, or it kills both. So we watch what the command
 * allocates (src/base/alloc.h), and measure the container before it can fill
 * up. If too little is left, we say how much the command needs, and exit with
 * status 1. Commands already cope with being killed at any point, so there is
 * nothing to undo.
 *
 * We cannot tell who has filled a tmpfs or shared memory, and blame the command
 * for all that appears there while it runs. So the guard does not suit commands
 * that run for long, or that run other programs.
 *
 * If no control group limits our memory, the guard does nothing. */

#ifndef SRC_OS_MEMORY_GUARD_H
#define SRC_OS_MEMORY_GUARD_H

#include "src/base/common.h"

/* Watch the calling thread's allocations until the process ends. Call this
 * before starting other threads. We copy `title`, and print it at the start of
 * the error message. */
void memory_guard_start(const char *title);

/* Return how many more bytes the command may take, or UINT64_MAX if there is no
 * guard. Any thread may call this. */
uint64_t memory_guard_left(void);

#endif /* SRC_OS_MEMORY_GUARD_H */
