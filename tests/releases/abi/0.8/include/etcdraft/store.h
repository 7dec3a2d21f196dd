/* Declarations of libetcdraft-store in release 0.8. */

#ifndef ETCDRAFT_STORE_H
#define ETCDRAFT_STORE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <etcdraft/etcdraft.h>
#ifdef __cplusplus
extern "C" {
#endif
struct etcdraft_store;
struct etcdraft_store_options {
    const char *dir;
    const struct etcdraft_logger *lg;
    uint64_t segment_bytes;
    uint64_t snapshot_entries;
};
ETCDRAFT_MUST_CHECK int
etcdraft_store_open(const struct etcdraft_store_options *o,
                    struct etcdraft_store **out, struct etcdraft_errmsg *em);
int etcdraft_store_close(struct etcdraft_store *st, struct etcdraft_errmsg *em);
struct etcdraft_storage *etcdraft_store_storage(struct etcdraft_store *st);
bool etcdraft_store_is_new(const struct etcdraft_store *st);
const struct etcdraft_snapshot *
etcdraft_store_snapshot(const struct etcdraft_store *st);
ETCDRAFT_MUST_CHECK int etcdraft_store_save(struct etcdraft_store *st,
                                            const struct etcdraft_ready *rd,
                                            struct etcdraft_errmsg *em);
ETCDRAFT_MUST_CHECK int etcdraft_store_write(struct etcdraft_store *st,
                                             const struct etcdraft_message *m,
                                             struct etcdraft_errmsg *em);
void etcdraft_store_written(struct etcdraft_store *st,
                            const struct etcdraft_message *m);
bool etcdraft_store_wants_snapshot(const struct etcdraft_store *st,
                                   const struct etcdraft *raw);
ETCDRAFT_MUST_CHECK int etcdraft_store_take_snapshot(
    struct etcdraft_store *st, const struct etcdraft *raw,
    struct etcdraft_bytes state, struct etcdraft_errmsg *em);
#ifdef __cplusplus
}
#endif
#endif
