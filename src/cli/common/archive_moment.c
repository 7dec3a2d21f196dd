/* Builds an archive_query from the command line (see archive_moment.h). To
 * suggest another command, we repeat what the user typed and replace some of
 * the arguments. */

#include "src/cli/common/archive_moment.h"

#include <inttypes.h>
#include <time.h>

#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/progress_line.h"
#include "src/os/vfs.h"

/* A running member archives a change within this time. */
#define FILL_MS 4000

struct archive_moment archive_moment_of(const char *text)
{
    struct archive_moment m = {};

    if (text != nullptr &&
        !text_get_u64(text_bytes(text), INT64_MAX, &m.revision) &&
        time_text_parse(text_bytes(text), (int64_t)time(nullptr), &m.second)) {
        m.second += m.second == 0; /* 0 would mean the last state */
    }
    return m;
}

struct time_zone archive_moment_zone(const struct command_line *c)
{
    const char *typed = c->at != nullptr       ? c->at
                        : c->target != nullptr ? c->target
                        : c->since != nullptr  ? c->since
                                               : c->until;

    return time_text_zone(text_bytes(typed == nullptr ? "" : typed));
}

struct archive_query archive_moment_query(const struct command_line *c)
{
    return (struct archive_query){
        .fs = vfs_posix(),
        .keys = c->keys,
        .dir = c->from != nullptr ? c->from : c->words[0],
        .at = archive_moment_of(c->at),
        .now = (int64_t)time(nullptr),
        .zone = archive_moment_zone(c),
        .meter = &progress_line,
    };
}

static void ignore_change(void *, const struct kv_change *, int64_t second,
                          struct bytes by)
{
    (void)second;
    (void)by;
}

int archive_moment_check(struct archive_query q, struct archive_moment at,
                         struct errmsg *em)
{
    AUTO(archive_state_release) struct archive_state state = {};
    int rc;

    /* We keep q.since, because the whole period decides which timeline is
     * read. */
    q.until = at;
    q.cb = ignore_change;
    q.only_checks_until = true;
    rc = at.second == 0 ? 0 : archive_read(&q, &state, em);
    progress_line_clear();
    return state.is_uncertain ? rc : 0;
}

/* --- reading a state, and suggesting others --- */

/* If RAFTEXAMPLE_URL is set, the name of a folder alone could be a prefix of
 * keys. A path that the user began with a dot is not ambiguous, so we keep the
 * dot. */
static void put_dir(const struct command_line *c, const char *dir,
                    struct buf *b)
{
    bool lacks_dot = c->from == nullptr && c->words[0][0] == '.' &&
                     dir[0] != '.' && dir[0] != '/';
    AUTO_FREE char *path = xasprintf("%s%s", lacks_dot ? "./" : "", dir);

    text_put_shell_word(b, path);
}

void archive_moment_suggest(const struct command_line *c, const char *dir,
                            struct archive_moment at, uint64_t id,
                            struct buf *b)
{
    const char *flag = c->target != nullptr                       ? "to"
                       : strcmp(c->command->name, "changes") == 0 ? "since"
                                                                  : "at";
    char time[TIME_TEXT_ZONE_SIZE];

    buf_append_byte(b, ' ');
    for (int i = 0; i < c->argc; i++) {
        struct bytes name;
        const char *value;
        bool is_flag = options_split(c->argv[i], &name, &value);

        if (is_flag && text_is(name, flag)) {
            i += value == nullptr;
        } else if (is_flag && text_is(name, "archive-key")) {
            i += value == nullptr;
            age_keys_put_flag(b, c->keys);
        } else if (is_flag && text_is(name, "id") && id != 0) {
            i += value == nullptr;
            buf_printf(b, " --id %" PRIu64, id);
        } else if (c->from != nullptr ? is_flag && text_is(name, "from")
                                      : c->argv[i] == c->words[0]) {
            i += is_flag && value == nullptr;
            buf_append_str(b, is_flag ? " --from" : "");
            put_dir(c, dir, b);
            if (at.second != 0) {
                time_text_print_in(at.second, archive_moment_zone(c), time);
                buf_printf(b, " --%s %s", flag, time);
            } else if (at.revision != 0) {
                buf_printf(b, " --%s %" PRIu64, flag, at.revision);
            }
        } else {
            text_put_shell_word(b, c->argv[i]);
        }
    }
    buf_append_byte(b, '\n');
}

int archive_moment_report(const struct command_line *c,
                          const struct archive_state *s, int rc,
                          struct errmsg *em)
{
    struct buf b = {};

    progress_line_clear();
    archive_moment_print_notes(c->command->name, &s->notes);
    if (rc == 0 || s->n_choices == 0) {
        return rc;
    }
    for (size_t i = 0; i < s->n_choices; i++) {
        const struct archive_choice *choice = &s->choices[i];

        buf_printf(&b, "%s:\n", choice->text);
        archive_moment_suggest(c, choice->dir, choice->at, 0, &b);
    }
    (void)fprintf(stderr, "raftexample %s: %s\n%s", c->command->name, em->text,
                  buf_cstr(&b));
    buf_release(&b);
    em->text[0] = '\0';
    return rc;
}

int archive_moment_read(const struct command_line *c,
                        const struct archive_query *q,
                        struct archive_state *out, struct errmsg *em)
{
    int rc = archive_read(q, out, em);

    if (out->may_be_filled && q->cb == nullptr) {
        archive_state_release(out);
        uv_sleep(FILL_MS);
        rc = archive_read(q, out, em);
    }
    return archive_moment_report(c, out, rc, em);
}

void archive_moment_describe(const struct command_line *c,
                             const struct archive_state *s, struct buf *b)
{
    char time[TIME_TEXT_ZONE_SIZE];

    buf_printf(b, "revision %" PRIu64, s->revision);
    if (s->second != 0) {
        buf_printf(b, ", written at %s",
                   time_text_print_in(s->second, archive_moment_zone(c), time));
    }
    if (s->folder != nullptr) {
        buf_printf(b, ", from %s", s->folder);
    }
    if (s->original.name != nullptr && s->original.name[0] != '\0') {
        buf_printf(b, " of the cluster %s", s->original.name);
    }
}

void archive_moment_print_notes(const char *command, const struct buf *notes)
{
    for (struct bytes rest = buf_bytes(notes); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        (void)fprintf(stderr, "raftexample %s: note: %.*s\n", command,
                      (int)line.len, (const char *)line.data);
    }
}
