/* Declarations of libetcdraft in release 0.8. */

#ifndef ETCDRAFT_ETCDRAFT_H
#define ETCDRAFT_ETCDRAFT_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#ifdef __cplusplus
extern "C" {
#endif
#define ETCDRAFT_MUST_CHECK __attribute__((warn_unused_result))
struct etcdraft_bytes {
    const uint8_t *data;
    size_t len;
};
enum etcdraft_error {
    ETCDRAFT_ERR_COMPACTED = -10001,
    ETCDRAFT_ERR_SNAP_OUT_OF_DATE = -10002,
    ETCDRAFT_ERR_UNAVAILABLE = -10003,
    ETCDRAFT_ERR_SNAPSHOT_TEMPORARILY_UNAVAILABLE = -10004,
    ETCDRAFT_ERR_PROPOSAL_DROPPED = -10005,
    ETCDRAFT_ERR_STEP_LOCAL_MSG = -10006,
    ETCDRAFT_ERR_STEP_PEER_NOT_FOUND = -10007,
    ETCDRAFT_ERR_BOOTSTRAP_NO_PEERS = -10008,
    ETCDRAFT_ERR_BOOTSTRAP_NONEMPTY = -10009,
    ETCDRAFT_ERR_CONF_CHANGE = -10010,
    ETCDRAFT_ERR_MALFORMED = -10011,
    ETCDRAFT_ERR_TOO_LARGE = -10012,
    ETCDRAFT_ERR_EOF = -10013,
    ETCDRAFT_ERR_TORN = -10014,
    ETCDRAFT_ERR_DAMAGED = -10015,
    ETCDRAFT_ERR_CRC_MISMATCH = -10016,
    ETCDRAFT_ERR_WAL_NOT_FOUND = -10017,
    ETCDRAFT_ERR_SNAPSHOT_MISMATCH = -10018,
    ETCDRAFT_ERR_NO_SNAPSHOT = -10019,
    ETCDRAFT_ERR_LOCKED = -10020,
    ETCDRAFT_ERR_QUEUE_FULL = -10021,
    ETCDRAFT_ERR_NOT_FOUND = -10022,
    ETCDRAFT_ERR_INVALID = -10023,
    ETCDRAFT_ERR_OUTCOME_UNKNOWN = -10029,
    ETCDRAFT_ERR_CHANGE_PENDING = -10078,
    ETCDRAFT_ERR_PROPOSAL_LOST = -10079,
    ETCDRAFT_ERR_LOG_MISMATCH = -10080,
};
const char *etcdraft_err_str(int rc);
struct etcdraft_errmsg {
    char text[512];
};
void etcdraft_memory_free(void *p);
enum etcdraft_entry_type {
    ETCDRAFT_ENTRY_NORMAL = 0,
    ETCDRAFT_ENTRY_CONF_CHANGE = 1,
    ETCDRAFT_ENTRY_CONF_CHANGE_V2 = 2,
};
__extension__ struct etcdraft_entry {
    uint32_t refs;
    bool has_data;
    uint64_t type;
    uint64_t term;
    uint64_t index;
    size_t len;
    uint8_t data[];
};
struct etcdraft_entry *etcdraft_entry_new(uint64_t type,
                                          struct etcdraft_bytes data);
struct etcdraft_entry *etcdraft_entry_alloc(uint64_t type, size_t len);
struct etcdraft_bytes etcdraft_entry_data(const struct etcdraft_entry *e);
struct etcdraft_entry *etcdraft_entry_ref(struct etcdraft_entry *e);
void etcdraft_entry_unref(struct etcdraft_entry *e);
size_t etcdraft_entry_size(const struct etcdraft_entry *e);
uint8_t *etcdraft_entry_encode(const struct etcdraft_entry *e, uint8_t *p);
uint8_t *etcdraft_entry_marshal(const struct etcdraft_entry *e, size_t *len);
ETCDRAFT_MUST_CHECK int etcdraft_entry_decode(struct etcdraft_bytes in,
                                              struct etcdraft_entry **out);
struct etcdraft_entries {
    struct etcdraft_entry **items;
    size_t len;
    size_t cap;
};
void etcdraft_entries_push(struct etcdraft_entries *v,
                           struct etcdraft_entry *e);
void etcdraft_entries_take(struct etcdraft_entries *v,
                           struct etcdraft_entry *e);
void etcdraft_entries_release(struct etcdraft_entries *v);
struct etcdraft_hard_state {
    uint64_t term;
    uint64_t vote;
    uint64_t commit;
};
#define ETCDRAFT_HARD_STATE_SIZE_MAX 33
uint8_t *etcdraft_hard_state_encode(const struct etcdraft_hard_state *hs,
                                    uint8_t *p);
ETCDRAFT_MUST_CHECK int
etcdraft_hard_state_decode(struct etcdraft_bytes in,
                           struct etcdraft_hard_state *out);
struct etcdraft_id_list {
    uint64_t *ids;
    size_t n;
};
struct etcdraft_conf_state {
    struct etcdraft_id_list voters;
    struct etcdraft_id_list learners;
    struct etcdraft_id_list voters_outgoing;
    struct etcdraft_id_list learners_next;
    bool auto_leave;
};
void etcdraft_conf_state_release(struct etcdraft_conf_state *cs);
void etcdraft_conf_state_copy(struct etcdraft_conf_state *to,
                              const struct etcdraft_conf_state *from);
uint8_t *etcdraft_conf_state_marshal(const struct etcdraft_conf_state *cs,
                                     size_t *len);
ETCDRAFT_MUST_CHECK int
etcdraft_conf_state_decode(struct etcdraft_bytes in,
                           struct etcdraft_conf_state *out);
enum etcdraft_conf_change_type {
    ETCDRAFT_CONF_CHANGE_ADD_NODE = 0,
    ETCDRAFT_CONF_CHANGE_REMOVE_NODE = 1,
    ETCDRAFT_CONF_CHANGE_UPDATE_NODE = 2,
    ETCDRAFT_CONF_CHANGE_ADD_LEARNER_NODE = 3,
};
struct etcdraft_conf_change {
    uint64_t id;
    uint64_t type;
    uint64_t node_id;
    struct etcdraft_bytes context;
};
struct etcdraft_conf_change_single {
    uint64_t type;
    uint64_t node_id;
};
enum etcdraft_conf_change_transition {
    ETCDRAFT_CONF_CHANGE_TRANSITION_AUTO = 0,
    ETCDRAFT_CONF_CHANGE_TRANSITION_JOINT_IMPLICIT = 1,
    ETCDRAFT_CONF_CHANGE_TRANSITION_JOINT_EXPLICIT = 2,
};
struct etcdraft_conf_change_v2 {
    uint64_t transition;
    struct etcdraft_conf_change_single *changes;
    size_t n_changes;
    struct etcdraft_bytes context;
};
uint8_t *etcdraft_conf_change_marshal(const struct etcdraft_conf_change *cc,
                                      size_t *len);
uint8_t *
etcdraft_conf_change_v2_marshal(const struct etcdraft_conf_change_v2 *cc,
                                size_t *len);
ETCDRAFT_MUST_CHECK int
etcdraft_conf_change_decode(struct etcdraft_bytes in,
                            struct etcdraft_conf_change *out);
ETCDRAFT_MUST_CHECK int
etcdraft_conf_change_v2_decode(struct etcdraft_bytes in,
                               struct etcdraft_conf_change_v2 *out);
void etcdraft_conf_change_v2_release(struct etcdraft_conf_change_v2 *cc);
struct etcdraft_snapshot {
    uint32_t refs;
    uint32_t n_members;
    uint64_t index;
    uint64_t term;
    struct etcdraft_conf_state conf_state;
    uint8_t *data;
    size_t len;
};
struct etcdraft_snapshot *
etcdraft_snapshot_make(uint64_t index, uint64_t term,
                       const struct etcdraft_conf_state *cs,
                       struct etcdraft_bytes data);
struct etcdraft_snapshot *etcdraft_snapshot_ref(struct etcdraft_snapshot *s);
void etcdraft_snapshot_unref(struct etcdraft_snapshot *s);
uint8_t *etcdraft_snapshot_marshal(const struct etcdraft_snapshot *s,
                                   size_t *len);
ETCDRAFT_MUST_CHECK int
etcdraft_snapshot_decode(struct etcdraft_bytes in,
                         struct etcdraft_snapshot **out);
enum etcdraft_message_type {
    ETCDRAFT_MSG_HUP = 0,
    ETCDRAFT_MSG_BEAT = 1,
    ETCDRAFT_MSG_PROP = 2,
    ETCDRAFT_MSG_APP = 3,
    ETCDRAFT_MSG_APP_RESP = 4,
    ETCDRAFT_MSG_VOTE = 5,
    ETCDRAFT_MSG_VOTE_RESP = 6,
    ETCDRAFT_MSG_SNAP = 7,
    ETCDRAFT_MSG_HEARTBEAT = 8,
    ETCDRAFT_MSG_HEARTBEAT_RESP = 9,
    ETCDRAFT_MSG_UNREACHABLE = 10,
    ETCDRAFT_MSG_SNAP_STATUS = 11,
    ETCDRAFT_MSG_CHECK_QUORUM = 12,
    ETCDRAFT_MSG_TRANSFER_LEADER = 13,
    ETCDRAFT_MSG_TIMEOUT_NOW = 14,
    ETCDRAFT_MSG_READ_INDEX = 15,
    ETCDRAFT_MSG_READ_INDEX_RESP = 16,
    ETCDRAFT_MSG_PRE_VOTE = 17,
    ETCDRAFT_MSG_PRE_VOTE_RESP = 18,
    ETCDRAFT_MSG_STORAGE_APPEND = 19,
    ETCDRAFT_MSG_STORAGE_APPEND_RESP = 20,
    ETCDRAFT_MSG_STORAGE_APPLY = 21,
    ETCDRAFT_MSG_STORAGE_APPLY_RESP = 22,
    ETCDRAFT_MSG_FORGET_LEADER = 23,
    ETCDRAFT_MSG_TYPES,
};
#define ETCDRAFT_NONE                0
#define ETCDRAFT_LOCAL_APPEND_THREAD UINT64_MAX
#define ETCDRAFT_LOCAL_APPLY_THREAD  (UINT64_MAX - 1)
#define ETCDRAFT_CONTEXT_MAX         64
struct etcdraft_message {
    uint64_t type;
    uint64_t to;
    uint64_t from;
    uint64_t term;
    uint64_t log_term;
    uint64_t index;
    uint64_t commit;
    uint64_t reject_hint;
    uint64_t vote;
    bool reject;
    uint8_t context_len;
    bool has_context;
    uint8_t context[ETCDRAFT_CONTEXT_MAX];
    struct etcdraft_entries entries;
    struct etcdraft_snapshot *snapshot;
    struct etcdraft_message *responses;
    size_t n_responses;
};
size_t etcdraft_message_size(const struct etcdraft_message *m);
uint8_t *etcdraft_message_encode(const struct etcdraft_message *m, uint8_t *p);
uint8_t *etcdraft_message_marshal(const struct etcdraft_message *m,
                                  size_t *len);
ETCDRAFT_MUST_CHECK int etcdraft_message_decode(struct etcdraft_bytes in,
                                                struct etcdraft_message *out);
void etcdraft_message_release(struct etcdraft_message *m);
void etcdraft_message_copy(struct etcdraft_message *to,
                           const struct etcdraft_message *m);
const char *etcdraft_message_type_name(uint64_t type);
enum etcdraft_log_level {
    ETCDRAFT_LOG_DEBUG,
    ETCDRAFT_LOG_INFO,
    ETCDRAFT_LOG_WARN,
    ETCDRAFT_LOG_ERROR,
    ETCDRAFT_LOG_FATAL,
    ETCDRAFT_LOG_NONE,
};
typedef void etcdraft_log_sink_fn(void *ctx, enum etcdraft_log_level level,
                                  const char *line);
struct etcdraft_logger {
    enum etcdraft_log_level level;
    etcdraft_log_sink_fn *sink;
    void *ctx;
};
struct etcdraft_storage {
    const struct etcdraft_storage_ops *ops;
};
struct etcdraft_storage_ops {
    int (*initial_state)(struct etcdraft_storage *s,
                         struct etcdraft_hard_state *hs,
                         struct etcdraft_conf_state *cs);
    int (*entries)(struct etcdraft_storage *s, uint64_t lo, uint64_t hi,
                   uint64_t max_size, struct etcdraft_entries *out);
    int (*term)(struct etcdraft_storage *s, uint64_t i, uint64_t *term);
    int (*last_index)(struct etcdraft_storage *s, uint64_t *index);
    int (*first_index)(struct etcdraft_storage *s, uint64_t *index);
    int (*snapshot)(struct etcdraft_storage *s, struct etcdraft_snapshot **out);
};
#define ETCDRAFT_NO_LIMIT UINT64_MAX
enum etcdraft_read_only_option {
    ETCDRAFT_READ_ONLY_SAFE = 0,
    ETCDRAFT_READ_ONLY_LEASE_BASED = 1,
};
struct etcdraft_config {
    uint64_t id;
    int election_ticks;
    int heartbeat_ticks;
    struct etcdraft_storage *storage;
    uint64_t applied;
    bool async_storage_writes;
    uint64_t max_size_per_msg;
    uint64_t max_committed_size_per_ready;
    uint64_t max_uncommitted_entries_size;
    size_t max_inflight_msgs;
    uint64_t max_inflight_bytes;
    bool check_quorum;
    bool pre_vote;
    enum etcdraft_read_only_option read_only_option;
    const struct etcdraft_logger *lg;
    bool disable_proposal_forwarding;
    bool disable_conf_change_validation;
    bool step_down_on_removal;
    bool commit_by_vote;
    uint64_t seed;
};
enum etcdraft_role {
    ETCDRAFT_FOLLOWER = 0,
    ETCDRAFT_CANDIDATE = 1,
    ETCDRAFT_LEADER = 2,
    ETCDRAFT_PRE_CANDIDATE = 3,
};
struct etcdraft_soft_state {
    uint64_t lead;
    enum etcdraft_role role;
};
struct etcdraft_read_state {
    uint64_t index;
    uint8_t ctx[ETCDRAFT_CONTEXT_MAX];
    uint8_t ctx_len;
};
struct etcdraft_ready {
    const struct etcdraft_soft_state *soft_state;
    const struct etcdraft_hard_state *hard_state;
    const struct etcdraft_read_state *read_states;
    size_t n_read_states;
    struct etcdraft_entry *const *entries;
    size_t n_entries;
    struct etcdraft_snapshot *snapshot;
    struct etcdraft_entry *const *committed_entries;
    size_t n_committed_entries;
    struct etcdraft_message *messages;
    size_t n_messages;
    bool must_sync;
};
const char *etcdraft_role_name(enum etcdraft_role role);
struct etcdraft_progress_status {
    uint64_t id;
    bool is_learner;
    bool recent_active;
    bool paused;
    const char *state;
    uint64_t match;
    uint64_t next;
    uint64_t pending_snapshot;
    size_t inflight;
};
struct etcdraft_status {
    uint64_t id;
    struct etcdraft_hard_state hard_state;
    struct etcdraft_soft_state soft_state;
    uint64_t applied;
    uint64_t lead_transferee;
    uint64_t first_index;
    uint64_t last_index;
    struct etcdraft_progress_status *progress;
    size_t n_progress;
};
void etcdraft_status_release(struct etcdraft_status *st);
struct etcdraft;
struct etcdraft *etcdraft_new(const struct etcdraft_config *cfg);
void etcdraft_free(struct etcdraft *raw);
struct etcdraft_peer {
    uint64_t id;
    struct etcdraft_bytes context;
};
ETCDRAFT_MUST_CHECK int etcdraft_found(struct etcdraft *raw,
                                       const struct etcdraft_peer *peers,
                                       size_t n);
ETCDRAFT_MUST_CHECK int etcdraft_bootstrap(struct etcdraft *raw,
                                           const struct etcdraft_peer *peers,
                                           size_t n);
void etcdraft_tick(struct etcdraft *raw);
ETCDRAFT_MUST_CHECK int etcdraft_propose(struct etcdraft *raw,
                                         struct etcdraft_entry *entry);
ETCDRAFT_MUST_CHECK int
etcdraft_propose_batch(struct etcdraft *raw,
                       struct etcdraft_entry *const *entries, size_t n);
struct etcdraft_proposal {
    uint64_t term;
    uint64_t index;
};
void etcdraft_last_proposal(const struct etcdraft *raw,
                            struct etcdraft_proposal *p);
ETCDRAFT_MUST_CHECK int etcdraft_outcome(const struct etcdraft *raw,
                                         const struct etcdraft_proposal *p);
ETCDRAFT_MUST_CHECK int etcdraft_step(struct etcdraft *raw,
                                      const struct etcdraft_message *m);
int etcdraft_campaign(struct etcdraft *raw);
void etcdraft_transfer_leader(struct etcdraft *raw, uint64_t transferee);
void etcdraft_report_unreachable(struct etcdraft *raw, uint64_t id);
enum etcdraft_snapshot_status {
    ETCDRAFT_SNAPSHOT_FINISH = 1,
    ETCDRAFT_SNAPSHOT_FAILURE = 2,
};
void etcdraft_report_snapshot(struct etcdraft *raw, uint64_t id,
                              enum etcdraft_snapshot_status status);
void etcdraft_read_index(struct etcdraft *raw, struct etcdraft_bytes ctx);
bool etcdraft_has_ready(const struct etcdraft *raw);
void etcdraft_ready(struct etcdraft *raw, struct etcdraft_ready *rd);
void etcdraft_advance(struct etcdraft *raw);
bool etcdraft_is_applying(const struct etcdraft *raw);
ETCDRAFT_MUST_CHECK int
etcdraft_propose_conf_change(struct etcdraft *raw,
                             const struct etcdraft_conf_change *cc);
ETCDRAFT_MUST_CHECK int
etcdraft_propose_conf_change_v2(struct etcdraft *raw,
                                const struct etcdraft_conf_change_v2 *cc);
bool etcdraft_conf_change_pending(const struct etcdraft *raw);
void etcdraft_conf_state(const struct etcdraft *raw,
                         struct etcdraft_conf_state *cs);
void etcdraft_commit_with_leader(struct etcdraft *raw);
void etcdraft_announce_stored(struct etcdraft *raw, uint64_t id);
void etcdraft_basic_status(const struct etcdraft *raw,
                           struct etcdraft_soft_state *soft,
                           struct etcdraft_hard_state *hard, uint64_t *applied);
void etcdraft_status(const struct etcdraft *raw, struct etcdraft_status *st);
struct etcdraft_entry_queue;
struct etcdraft_memory_storage {
    struct etcdraft_storage base;
    const struct etcdraft_logger *lg;
    struct etcdraft_hard_state hard_state;
    struct etcdraft_snapshot *snapshot;
    struct etcdraft_entry_queue *ents;
    uint64_t bytes;
};
void etcdraft_memory_storage_init(struct etcdraft_memory_storage *ms,
                                  const struct etcdraft_logger *lg);
void etcdraft_memory_storage_release(struct etcdraft_memory_storage *ms);
void etcdraft_memory_storage_set_hard_state(
    struct etcdraft_memory_storage *ms, const struct etcdraft_hard_state *hs);
ETCDRAFT_MUST_CHECK int
etcdraft_memory_storage_apply_snapshot(struct etcdraft_memory_storage *ms,
                                       struct etcdraft_snapshot *snap);
void etcdraft_memory_storage_append(struct etcdraft_memory_storage *ms,
                                    struct etcdraft_entry *const *entries,
                                    size_t n);
ETCDRAFT_MUST_CHECK int
etcdraft_memory_storage_create_snapshot(struct etcdraft_memory_storage *ms,
                                        struct etcdraft_snapshot *snap);
ETCDRAFT_MUST_CHECK int
etcdraft_memory_storage_compact(struct etcdraft_memory_storage *ms,
                                uint64_t index);
uint64_t
etcdraft_memory_storage_first_index(const struct etcdraft_memory_storage *ms);
uint64_t
etcdraft_memory_storage_last_index(const struct etcdraft_memory_storage *ms);
void etcdraft_memory_storage_save(struct etcdraft_memory_storage *ms,
                                  const struct etcdraft_ready *rd);
ETCDRAFT_MUST_CHECK int etcdraft_memory_storage_recover(
    struct etcdraft_memory_storage *ms, struct etcdraft_hard_state *hs,
    struct etcdraft_snapshot *snap, struct etcdraft_entries *log,
    struct etcdraft_errmsg *em);
ETCDRAFT_MUST_CHECK int etcdraft_reconcile(struct etcdraft_hard_state *hs,
                                           const struct etcdraft_snapshot *snap,
                                           struct etcdraft_entries *log,
                                           struct etcdraft_errmsg *em);
ETCDRAFT_MUST_CHECK int
etcdraft_apply_conf_entry(struct etcdraft *raw, const struct etcdraft_entry *e,
                          struct etcdraft_conf_state *cs);
struct etcdraft_snapshot *
etcdraft_take_snapshot(const struct etcdraft *raw,
                       struct etcdraft_storage *storage,
                       struct etcdraft_bytes state);
void etcdraft_renew_snapshot(struct etcdraft_message *m,
                             const struct etcdraft *raw,
                             struct etcdraft_storage *storage,
                             struct etcdraft_bytes state);
struct etcdraft_storage_trial {
    void *ctx;
    struct etcdraft_storage *(*open)(void *ctx, bool is_new,
                                     struct etcdraft_errmsg *em);
    int (*save)(void *ctx, const struct etcdraft_ready *rd, size_t writes);
    int (*compact)(void *ctx, struct etcdraft_snapshot *snap, size_t writes);
    void (*crash)(void *ctx);
};
ETCDRAFT_MUST_CHECK int
etcdraft_check_storage(const struct etcdraft_storage_trial *t,
                       struct etcdraft_errmsg *em);
#define ETCDRAFT_VERSION_MAJOR 0
#define ETCDRAFT_VERSION_MINOR 8
#define ETCDRAFT_VERSION_PATCH 0
#define ETCDRAFT_VERSION       "0.8.0"
const char *etcdraft_version(void);
#define ETCDRAFT_ENTRY_SIZE_MAX      67117376
#define ETCDRAFT_MEMBERS_MAX         1024
#define ETCDRAFT_MESSAGE_ENTRIES_MAX 1000000
#ifdef __cplusplus
}
#endif
#endif
