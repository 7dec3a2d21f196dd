/* `raftexample backup` downloads a backup from a member over HTTP.
 *
 * The response is a stream of messages, each with a piece of the backup, called
 * a blob. We ask for them in binary frames, but etcd and older releases send
 * lines {"result":{"blob":BASE64,...}}.
 *
 * We write the blobs to a temporary file. We give that file its final name only
 * after we have verified its checksum and read its whole content
 * (backup_target.h).
 * If we cannot have a temporary file, we stream the backup to its destination
 * and compute the checksum on the way. */

#include "src/base/size_text.h"
#include "src/cli/commands.h"

#include <inttypes.h>

#include "src/backup/backup_format.h"
#include "src/backup/backup_file.h"
#include "src/base/bounds.h"
#include "src/base/endian.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/transfer/backup_target.h"
#include "src/client/await.h"
#include "src/client/cluster_calls.h"
#include "src/client/error_text.h"
#include "src/client/frame_splitter.h"
#include "src/client/health.h"
#include "src/client/etcd_detection.h"
#include "src/rpc/frames.h"

/* How long we wait for data before we give up. The member has to take a
 * snapshot before it sends anything, and that can take a minute. */
#define SILENCE_MS 90000

/* A new cluster refuses backups until it has chosen its feature level. We wait
 * this long for that. */
#define LEVEL_WAIT_MS 3000

#define RESULT_MAX MiB /* maximum length of a frame or line */

struct backup {
    struct endpoint from; /* the member that sends the backup */
    struct backup_target to;
    /* We are the service that makes the daily backups. It is on by default, so
     * it must never be the reason why a node runs out of space. */
    bool spares_node;
    struct backup_hash *hash; /* checksum of the streamed data */
    bool is_verified;         /* the streamed data had the right checksum */
    enum refusal refusal;     /* why the last request was refused */
    struct frame_splitter response;
};

/* --- receiving the stream of a backup --- */

/* Feed one blob of a streamed backup into the checksum. The last blob holds the
 * expected checksum, so we compare against it instead. */
static void hash_blob(struct backup *b, const Etcd__SnapshotResponse *m)
{
    uint8_t hash[BACKUP_HASH];

    /* When we receive an etcd database, remaining_bytes is already 0 in the
     * blob before the checksum. So we check the length too. */
    if (m->remaining_bytes > 0 || m->blob.len != sizeof(hash)) {
        backup_hash_add(b->hash, m->blob.data, m->blob.len);
    } else {
        backup_hash_end(b->hash, hash);
        b->hash = backup_hash_begin();
        b->is_verified = memcmp(hash, m->blob.data, sizeof(hash)) == 0;
    }
}

/* Start streaming a backup. We need the cluster id and revision to name it, but
 * the backup only has them at its end. So we take them from the `header` of the
 * first response, which is NULL for an etcd database. Clients may have written
 * since the backup was taken, so the revision in the name can be too high. */
static void begin_streaming(struct backup *b,
                            const Etcd__ResponseHeader *header)
{
    struct backup_origin sender = {};

    if (header != nullptr) {
        put_be(sender.cluster.id, header->cluster_id, 8);
        sender.revision = (uint64_t)header->revision;
    }
    backup_target_begin_stream(&b->to, &sender);
    backup_hash_end(b->hash, nullptr);
    b->hash = backup_hash_begin();
    b->is_verified = false;
}

static int write_blob(struct backup *b, const Etcd__SnapshotResponse *m,
                      struct errmsg *em)
{
    struct bytes blob = {m->blob.data, m->blob.len};
    bool is_first = b->to.len == 0;
    int rc = 0;

    if (is_first && backup_target_is_streamed(&b->to)) {
        begin_streaming(b, m->header);
    } else if (is_first && b->spares_node) {
        rc =
            backup_target_check_room(&b->to, blob.len + m->remaining_bytes, em);
    }
    rc = rc < 0 ? rc : backup_target_write(&b->to, blob, em);
    if (rc < 0) {
        return rc;
    }
    if (backup_target_is_streamed(&b->to)) {
        hash_blob(b, m);
    }
    meter_bytes(&progress_line, "receiving the backup", b->to.len,
                b->to.len + m->remaining_bytes);
    return 0;
}

static int refuse_response(const struct backup *b, struct errmsg *em)
{
    return errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, b->from.url);
}

static int process_message(void *ctx, struct bytes message, struct errmsg *em)
{
    struct backup *b = ctx;
    Etcd__SnapshotResponse *m =
        (Etcd__SnapshotResponse *)protobuf_c_message_unpack(
            &etcd__snapshot_response__descriptor, nullptr, message.len,
            message.data);

    if (m == nullptr) {
        return refuse_response(b, em);
    }
    int rc = write_blob(b, m, em);

    cluster_free(m);
    return rc;
}

/* Handle one line of the response. It holds either a piece of the backup or an
 * error. */
static int process_result(void *ctx, struct bytes line, struct errmsg *em)
{
    static const char begin[] = "{\"result\":";
    const size_t n = sizeof(begin) - 1;
    struct backup *b = ctx;
    Etcd__SnapshotResponse *m;
    int rc;

    if (!text_starts_with(line, begin)) {
        b->refusal = refusal_of(line);
        return errmsg_text(em, ERR_REFUSED, "%s: %s", b->from.url,
                           error_text_quote(b->from.long_text, line).text);
    }
    line = (struct bytes){line.data + n, line.len - n};
    rc = cluster_read_answer(&b->from, line,
                             &etcd__snapshot_response__descriptor, &m, em);
    if (rc == 0) {
        rc = write_blob(b, m, em);
        cluster_free(m);
    }
    return rc;
}

static int process_piece(void *ctx, struct bytes piece, struct errmsg *em)
{
    struct backup *b = ctx;
    int rc = frame_splitter_add(&b->response, piece, em);

    return rc == ERR_MALFORMED ? refuse_response(b, em) : rc;
}

static int receive(struct backup *b, struct errmsg *em)
{
    struct http_call c = {
        .method = "POST",
        .target = "/v3/maintenance/snapshot",
        .body = "{}",
        .fields = "Accept: " RPC_FRAMES_TYPE "\r\n",
        .silence_ms = SILENCE_MS,
        .on_body = process_piece,
        .ctx = b,
    };
    AUTO(http_answer_release) struct http_answer answer = {};
    int rc;

    b->refusal = REFUSAL_OTHER;
    b->response = (struct frame_splitter){
        .take_message = process_message, .ctx = b, .len_max = RESULT_MAX};
    line_splitter_init(&b->response.lines, process_result, b);
    rc = cluster_call(&b->from, &c, &answer, em);
    rc = rc < 0 ? rc : frame_splitter_end(&b->response, em);
    frame_splitter_release(&b->response);
    if (answer.status != 200) {
        b->refusal = answer.refusal;
    }
    progress_line_clear();
    return rc;
}

/* --- printing the name of the cluster --- */

/* Print the member's --cluster-name, if it has one. We find the name in a label
 * in /metrics. */
static void print_cluster_name(const struct endpoint *from)
{
    static const char begin[] = "\nraftexample_cluster_info{name=";
    const struct http_call c = {.method = "GET", .target = "/metrics"};
    AUTO(http_answer_release) struct http_answer a = {};
    struct json_reader r;
    struct errmsg em;
    const char *label = nullptr;

    if (http_call(from, &c, &a, &em) == 0 && a.status == 200) {
        label = strstr(buf_cstr(&a.body), begin);
    }
    if (label != nullptr) {
        json_init(&r, text_bytes(label + strlen(begin)), &em);
        if (json_take_string(&r) == 0) {
            (void)printf(", cluster %s", buf_cstr(&r.text));
        }
        json_release(&r);
    }
}

/* --- the command "backup" --- */

static int verify_stream(const struct backup *b, struct errmsg *em)
{
    if (b->is_verified) {
        return 0;
    }
    if (b->to.bucket != nullptr) {
        return errmsg_text(em, ERR_DAMAGED,
                           "the backup from %s was not stored, because its "
                           "checksum is wrong: repeat this command",
                           b->from.url);
    }
    return errmsg_text(em, ERR_DAMAGED,
                       "the backup on stdout is damaged, because its checksum "
                       "is wrong: discard it, and repeat this command");
}

static int verify_file(const struct backup *b, struct errmsg *em)
{
    struct backup_file content;
    int rc = backup_file_open(b->to.content, b->to.part, &content, em);

    if (rc < 0) {
        return rc;
    }
    if (content.is_unhashed) { /* members always send a checksum */
        return errmsg_text(em, ERR_DAMAGED,
                           "%s has sent an incomplete backup: repeat this "
                           "command",
                           b->from.url);
    }
    content.meter = &progress_line;
    return backup_file_check(&content, em);
}

static int finish_backup(struct backup *b, struct errmsg *em)
{
    int rc = backup_target_end(&b->to, em);

    if (rc < 0) {
        return rc;
    }
    rc = backup_target_is_streamed(&b->to) ? verify_stream(b, em)
                                           : verify_file(b, em);
    progress_line_clear();
    return rc < 0 ? rc : backup_target_finish(&b->to, em);
}

/* Receive the backup, retrying if necessary. A new cluster refuses the request
 * for a short time, until it has chosen its feature level. */
static int receive_patiently(struct backup *b, struct errmsg *em)
{
    struct await w = {.patience_ms = LEVEL_WAIT_MS};
    int rc;

    do {
        rc = receive(b, em);
    } while (b->refusal == REFUSAL_LEVEL_PENDING && b->to.len == 0 &&
             await_again(&w, rc, em));
    return rc;
}

/* Receive the backup from the first healthy member. If that fails, try the
 * other members of its cluster in turn. */
static int receive_any(struct backup *b, const struct command_line *c,
                       struct errmsg *em)
{
    struct errmsg why = {{0}};
    size_t first = health_find(&c->to, c->urls, c->n_urls, false, &why);
    bool has_tried = false;
    int rc = -1;

    b->from = c->to;
    for (size_t i = 0;
         rc < 0 && i < c->n_urls && backup_target_can_reset(&b->to); i++) {
        const char *url = c->urls[(first + i) % c->n_urls];

        if (endpoint_choice_excludes(&c->to, url)) {
            continue;
        }
        if (has_tried) {
            (void)fprintf(stderr, "raftexample backup: %s\n", em->text);
        }
        rc = backup_target_reset(&b->to, em);
        if (rc < 0) {
            return rc;
        }
        b->from.url = url;
        has_tried = true;
        rc = receive_patiently(b, em);
    }
    if (rc == 0 && first == c->n_urls) {
        (void)fprintf(stderr,
                      "raftexample backup: the last writes may be missing, "
                      "because no member is healthy: %s\n",
                      why.text);
    } else if (rc == 0 && first > 0) {
        (void)fprintf(
            stderr,
            "raftexample backup: skipped a member that is not healthy: %s\n",
            why.text);
    }
    return rc;
}

/* Tell the cluster that we have stored a backup, so that it can warn if backups
 * stop. We ignore errors, because the backup is good anyway. The request always
 * fails with etcd. */
static void report_stored(const struct endpoint *from)
{
    const struct http_call c = {.method = "POST",
                                .target = "/v3/maintenance/backup-stored",
                                .body = "{}"};
    AUTO(http_answer_release) struct http_answer answer = {};
    struct errmsg ignored;
    int rc = cluster_call(from, &c, &answer, &ignored);

    (void)rc;
}

int backup_run(const struct command_line *c, struct errmsg *em)
{
    struct backup b = {.spares_node = c->node.path != nullptr,
                       .hash = backup_hash_begin()};
    int rc = backup_target_init(&b.to, c->words[1], c->keep, c->keys, em);

    if (rc == 0) {
        rc = receive_any(&b, c, em);
    }
    if (rc == 0) {
        rc = finish_backup(&b, em);
    }
    /* An etcd snapshot does not say which cluster it is from, so --keep can
     * never delete one and the directory would grow forever. We report that
     * only after storing the backup, because a backup is still better than
     * none. */
    if (rc == 0 && c->keep > 0 && real_etcd_is_at(&b.from)) {
        rc = errmsg_text(em, ERR_REFUSED,
                         "the backup is stored, but --keep does not work with "
                         "etcd: leave it out, and delete old files with find "
                         "-mtime or a rule of the bucket");
    }
    if (rc == 0 || b.to.is_named) {
        report_stored(&b.from);
    }
    if (b.to.is_named) { /* even if we failed to delete an old backup */
        (void)printf("%s: %s, %schecksum verified", b.to.path,
                     size_text_of((uint64_t)b.to.size).text,
                     c->keys == nullptr ? "" : "encrypted, ");
        print_cluster_name(&b.from);
        (void)printf("\n");
    }
    backup_hash_end(b.hash, nullptr);
    backup_target_release(&b.to);
    return rc;
}
