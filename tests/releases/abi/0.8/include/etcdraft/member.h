/* Declarations of libetcdraft-member in release 0.8. */

#ifndef ETCDRAFT_MEMBER_H
#define ETCDRAFT_MEMBER_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#ifdef __cplusplus
extern "C" {
#endif
struct etcdraft_member;
struct etcdraft_member_future;
struct etcdraft_member_stream;
struct etcdraft_member_tls_ops;
struct uv_loop_s;
enum etcdraft_member_error {
    ETCDRAFT_MEMBER_NOT_DONE = -20001,
    ETCDRAFT_MEMBER_UNKNOWN = -20002,
    ETCDRAFT_MEMBER_REFUSED = -20003,
    ETCDRAFT_MEMBER_ENDED = -20004,
    ETCDRAFT_MEMBER_REMOVED = -20005,
    ETCDRAFT_MEMBER_FAILED = -20006,
    ETCDRAFT_MEMBER_NO_ANSWER = -20007,
};
struct etcdraft_member_command {
    const void *data;
    size_t len;
    uint64_t index;
    struct etcdraft_member_stream *answer;
};
int etcdraft_member_put(struct etcdraft_member_stream *to, const void *data,
                        size_t len);
int etcdraft_member_get(struct etcdraft_member_stream *from, void *data,
                        size_t len);
uint64_t etcdraft_member_left(const struct etcdraft_member_stream *from);
struct etcdraft_member_options {
    uint64_t id;
    const char *dir;
    const char *members;
    const char *address;
    void *ctx;
    void (*apply)(void *ctx, const struct etcdraft_member_command *c);
    int (*save)(void *ctx, struct etcdraft_member_stream *to);
    int (*load)(void *ctx, struct etcdraft_member_stream *from);
    void *(*freeze)(void *ctx);
    void (*thaw)(void *ctx, void *frozen);
    void *(*prepare)(void *ctx, struct etcdraft_member_stream *from);
    void (*adopt)(void *ctx, void *prepared);
    void (*discard)(void *ctx, void *prepared);
    uint64_t applied;
    void (*log)(void *ctx, int level, const char *line);
    int log_level;
    struct uv_loop_s *loop;
    void (*ended)(void *ctx, int error);
    void (*closed)(void *ctx);
    const char *listen;
    uint64_t group;
    uint32_t election_ms;
    uint32_t request_ms;
    uint64_t save_every;
    const struct etcdraft_member_tls_ops *(*tls)(void);
    const char *tls_cert;
    const char *tls_key;
    const char *tls_ca;
    uint32_t version;
    uint32_t once;
    uint64_t (*checksum)(void *ctx);
    void (*batch)(void *ctx);
    void (*leader)(void *ctx, uint64_t id);
    void *reserved_pointer;
    uint64_t force;
    uint64_t reserved[22 - sizeof(void *) / 2];
};
size_t etcdraft_member_options_size(void);
enum etcdraft_member_log_level {
    ETCDRAFT_MEMBER_LOG_DEBUG = -1,
    ETCDRAFT_MEMBER_LOG_INFO = 0,
    ETCDRAFT_MEMBER_LOG_WARNING = 1,
    ETCDRAFT_MEMBER_LOG_ERROR = 2,
};
struct etcdraft_member *
etcdraft_member_open(const struct etcdraft_member_options *o);
struct etcdraft_member *
etcdraft_member_restore(const struct etcdraft_member_options *o,
                        const char *path);
struct etcdraft_member *
etcdraft_member_recover(const struct etcdraft_member_options *o);
int etcdraft_member_run(struct etcdraft_member *m, int ms);
void etcdraft_member_wake(struct etcdraft_member *m);
const char *etcdraft_member_why(struct etcdraft_member *m);
void etcdraft_member_fail(struct etcdraft_member *m, const char *why);
void etcdraft_member_close(struct etcdraft_member *m);
struct etcdraft_member_result {
    int error;
    const char *why;
    const void *data;
    size_t len;
};
typedef void etcdraft_member_done(void *ctx,
                                  const struct etcdraft_member_result *r);
bool etcdraft_member_repeat(const struct etcdraft_member_result *r);
void etcdraft_member_write(struct etcdraft_member *m, const void *data,
                           size_t len, etcdraft_member_done *done, void *ctx);
void etcdraft_member_read(struct etcdraft_member *m, etcdraft_member_done *done,
                          void *ctx);
void etcdraft_member_backup(struct etcdraft_member *m, const char *path,
                            etcdraft_member_done *done, void *ctx);
void etcdraft_member_backup_local(struct etcdraft_member *m, const char *path,
                                  etcdraft_member_done *done, void *ctx);
void etcdraft_member_add(struct etcdraft_member *m, uint64_t id,
                         const char *address, etcdraft_member_done *done,
                         void *ctx);
void etcdraft_member_add_copy(struct etcdraft_member *m, uint64_t id,
                              const char *address, etcdraft_member_done *done,
                              void *ctx);
void etcdraft_member_promote(struct etcdraft_member *m, uint64_t id,
                             etcdraft_member_done *done, void *ctx);
void etcdraft_member_remove(struct etcdraft_member *m, uint64_t id,
                            etcdraft_member_done *done, void *ctx);
#define ETCDRAFT_MEMBER_FUTURE ((etcdraft_member_done *)1)
struct etcdraft_member_result *
etcdraft_member_await(struct etcdraft_member_future *f, int ms);
struct etcdraft_member_info {
    uint64_t id;
    const char *address;
    bool leads;
    bool votes;
    bool is_ready;
    bool may_stop;
    uint32_t version;
};
const struct etcdraft_member_info *
etcdraft_member_list(struct etcdraft_member *m, size_t position);
bool etcdraft_member_hand_over(struct etcdraft_member *m, uint64_t id);
enum etcdraft_member_number {
    ETCDRAFT_MEMBER_LEADER = 1,
    ETCDRAFT_MEMBER_TERM = 2,
    ETCDRAFT_MEMBER_FINAL = 3,
    ETCDRAFT_MEMBER_APPLIED = 4,
    ETCDRAFT_MEMBER_SAVED = 5,
    ETCDRAFT_MEMBER_PENDING = 6,
    ETCDRAFT_MEMBER_FAILED_WRITES = 7,
    ETCDRAFT_MEMBER_FAILED_SAVES = 8,
    ETCDRAFT_MEMBER_LOWEST_VERSION = 9,
    ETCDRAFT_MEMBER_LAST_TERM = 10,
    ETCDRAFT_MEMBER_LAST_INDEX = 11,
};
uint64_t etcdraft_member_get_number(struct etcdraft_member *m, int which);
int etcdraft_member_fd(const struct etcdraft_member *m);
int etcdraft_member_wait_ms(struct etcdraft_member *m);
const struct etcdraft_member_tls_ops *etcdraft_member_tls(void);
#ifdef __cplusplus
}
#endif
#endif
