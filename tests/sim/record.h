/* A record lists the states that a cluster has gone through: its keys, leases,
 * users and roles after each revision. judge.h checks what it reads from an
 * archive against these records.
 *
 * If a cluster is copied or set back, we start a new record with a copy of the
 * states that both histories share. If a cluster is restored, its record points
 * to the restored state in the parent's record, where the earlier states can be
 * found. */

#ifndef TESTS_SIM_RECORD_H
#define TESTS_SIM_RECORD_H

#include "proto/peer_hello.h"
#include "src/kv/hash_point.h"

struct raftnode;

/* Checksums of the keys, with the numbers of each key and its lease. */
struct record_sum {
    uint64_t keys;
    uint64_t with_ttls;   /* likewise, with the TTL of each lease */
    bool has_unknown_ttl; /* the archive had to invent the TTL of a lease */
    uint32_t users;       /* checksum of all users and roles */
};

/* The state after a revision, or after a change of users and roles. */
struct record_state {
    /* The sum is the node's, or 0. It only shows where a file ends. */
    struct point point;
    int64_t second; /* time at which the state was made */
    struct record_sum sum;
    bool is_written; /* a client has made it */
};

struct record_lease {
    int64_t id;
    uint64_t ttl;
};

struct record {
    char cluster[CLUSTER_ID_TEXT_SIZE];
    const struct record *parent; /* borrowed; NULL unless it was restored */
    size_t restored;             /* index of the state in `parent` */
    int64_t founded;             /* time of the founding or the restore */
    bool is_running;
    struct record_state *states;
    size_t n_states;
    size_t states_cap;
    struct record_lease *leases;
    size_t n_leases;
    size_t leases_cap;
};

/* Fill the empty record `r` with the first `n` states of `from`. */
void record_fork(struct record *r, const struct record *from, size_t n);
void record_release(struct record *r);

/* Add what has changed in the store of the node since the last call. Must be
 * called after each command. `is_written` is true if a client has sent it. */
void record_look(struct record *r, const struct raftnode *rn, int64_t second,
                 bool is_written);

/* Return whether a client has written a key up to the state `i`. */
bool record_has_key_write(const struct record *r, size_t i);

/* Return the index of the state with this point. */
size_t record_find(const struct record *r, struct point p);

bool record_has_point(const struct record *r, struct point p);

/* Return whether the state `i` of `other` is also one of `r`. */
bool record_has(const struct record *r, const struct record *other, size_t i);

/* Return whether the cluster of `r` is that of `other`, or descends from it. */
bool record_descends(const struct record *r, const struct record *other);

/* Return the id of the first cluster from which that of `r` descends. */
const char *record_original(const struct record *r);

/* Return the checksums of a store that was read from an archive. */
struct record_sum record_sum_of(const struct kvstore *store);

/* Return record_sum.keys for an earlier revision of a store. */
uint64_t record_keys_at(const struct kvstore *store, uint64_t revision);

/* Return whether `got`, from an archive, is right for the state `want`. */
bool record_is_same(const struct record_sum *got,
                    const struct record_sum *want);

#endif /* TESTS_SIM_RECORD_H */
