/* `raftexample archive BACKUP`: check a backup, and say what it holds.
 *
 * We load all that a restore would load, and the history too. So a backup that
 * passes here can be restored. That makes --verify unnecessary, but we accept
 * it. */

#include <inttypes.h>

#include "src/base/json.h"
#include "src/cli/commands.h"
#include "src/cli/common/data_source.h"
#include "src/kv/kvstore.h"

static void put_text(struct buf *b, const struct source *s)
{
    const struct backup_state *backup = &s->backup;
    size_t n_keys = kvstore_len(s->state.store);

    buf_printf(b, "%s%s", backup->is_encrypted ? "encrypted " : "",
               backup->file.is_database ? "snapshot in etcd's format"
                                        : "backup");
    if (s->state.cluster[0] != '\0') {
        buf_printf(b, " of the cluster %s", s->state.cluster);
    }
    buf_printf(b, "\n  revision %" PRIu64 ", %zu key%s\n  ", s->state.revision,
               n_keys, n_keys == 1 ? "" : "s");
    source_put_age(s, b);
    buf_printf(b, "\n  %s\n",
               backup->file.is_unhashed
                   ? "the file can be read, but has no checksum"
                   : "checksum verified, and the file can be restored");
}

static void put_json(struct buf *b, const struct source *s)
{
    char time[TIME_TEXT_SIZE];

    buf_append_str(b, "{\"path\":");
    (void)json_put_text(b, s->query.dir);
    if (s->state.cluster[0] != '\0') {
        buf_printf(b, ",\"cluster\":\"%s\"", s->state.cluster);
    }
    if (source_time(s) != 0) {
        time_text_print(source_time(s), time);
        buf_printf(b, ",\"time\":\"%s\"", time);
    }
    buf_printf(b,
               ",\"revision\":%" PRIu64 ",\"keys\":%zu,\"format\":\"%s\","
               "\"encrypted\":%s}\n",
               s->state.revision, kvstore_len(s->state.store),
               s->backup.file.is_database ? "etcd" : "raftexample",
               s->backup.is_encrypted ? "true" : "false");
}

static int check_backup(struct source *s, struct errmsg *em)
{
    AUTO_BUF b = {};

    s->needs_history = true;
    int rc = source_read(s, em);

    if (rc < 0) {
        return rc;
    }
    (s->c->json ? put_json : put_text)(&b, s);
    (void)fputs(buf_cstr(&b), stdout);
    return 0;
}

int archive_or_backup_run(const struct command_line *c, struct errmsg *em)
{
    struct source s;

    source_open(&s, c);
    int rc = s.is_backup ? check_backup(&s, em)
                         : source_explain(&s, archive_run(c, em), em);

    source_close(&s);
    return rc;
}
