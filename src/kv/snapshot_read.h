/* Options for reading a snapshot. kvstore.h declares the functions that read
 * it. */

#ifndef SRC_KV_SNAPSHOT_READ_H
#define SRC_KV_SNAPSHOT_READ_H

struct kv_content;

/* Load only the newest state into `c`, as if the store had been compacted at
 * its last revision. We still decode and count the older changes, but do not
 * keep them. Call this before you read anything into `c`. */
void kv_content_skip_history(struct kv_content *c);

#endif /* SRC_KV_SNAPSHOT_READ_H */
