/* Reading an archive at a time or revision. See archive_moment.h. */

#include "src/cli/archive_moment.h"

#include <inttypes.h>
#include <time.h>

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

struct archive_moment archive_moment_of(const char *text)
{
    struct archive_moment m = {0};

    if (text != NULL &&
        !text_get_u64(text_bytes(text), INT64_MAX, &m.revision)) {
        (void)time_text_parse(text_bytes(text), (int64_t)time(NULL), &m.second);
    }
    return m;
}

static void ignore_change(void *arg, const struct kv_change *c, int64_t second,
                          struct bytes by)
{
    (void)arg;
    (void)c;
    (void)second;
    (void)by;
}

int archive_moment_check(const char *dir, struct archive_moment at,
                         struct errmsg *em)
{
    /* Unlike archive_query.at, `since` may be after the end of the archive. */
    const struct archive_query q = {
        .fs = vfs_posix(), .dir = dir, .since = at, .cb = ignore_change};
    struct archive_state state = {0};
    int rc = at.second == 0 ? 0 : archive_read(&q, &state, em);

    rc = state.is_uncertain ? rc : 0;
    archive_state_release(&state);
    return rc;
}

/* --- reading a state, and suggesting others --- */

static void put_moment(const char *flag, const struct archive_moment *at,
                       struct buf *b)
{
    char time[TIME_TEXT_SIZE];

    if (at->second != 0) {
        time_text_print(at->second, time);
        (void)buf_printf(b, " --%s %s", flag, time);
    } else if (at->revision != 0) {
        (void)buf_printf(b, " --%s %" PRIu64, flag, at->revision);
    }
}

void archive_moment_suggest(const struct command_line *c, const char *flag,
                            const char *dir, const struct archive_moment *at,
                            uint64_t id, struct buf *b)
{
    struct buf line;

    buf_init(&line, BUF_UNLIMITED);
    text_put_shell_word(&line, c->argv[0]);
    for (int i = 1; i < c->argc; i++) {
        struct bytes name;
        const char *value;
        bool is_flag = options_split(c->argv[i], &name, &value);

        if (is_flag && text_is(name, flag)) {
            i += value == NULL;
        } else if (is_flag && text_is(name, "id") && id != 0) {
            i += value == NULL;
            (void)buf_printf(&line, " --id %" PRIu64, id);
        } else if (c->argv[i] == c->words[0]) {
            text_put_shell_word(&line, dir);
            put_moment(flag, at, &line);
        } else {
            text_put_shell_word(&line, c->argv[i]);
        }
    }
    (void)buf_append(b, line.data, line.len);
    buf_release(&line);
}

int archive_moment_read(const struct command_line *c, const char *flag,
                        struct archive_query *q, struct archive_state *out,
                        struct errmsg *em)
{
    const char *command = c->command->name;
    int rc;

    q->fs = vfs_posix();
    q->now = (int64_t)time(NULL);
    rc = archive_read(q, out, em);
    archive_moment_print_notes(command, &out->notes);
    if (rc == 0 || out->n_choices == 0) {
        return rc;
    }
    (void)fprintf(stderr, "raftexample %s: %s\n", command, em->text);
    em->text[0] = '\0';
    for (size_t i = 0; i < out->n_choices; i++) {
        const struct archive_choice *choice = &out->choices[i];
        struct buf line;

        buf_init(&line, BUF_UNLIMITED);
        archive_moment_suggest(c, flag, choice->dir, &choice->at, 0, &line);
        (void)fprintf(stderr, "%s:\n  %s\n", choice->text, buf_cstr(&line));
        buf_release(&line);
    }
    return rc;
}

void archive_moment_print_notes(const char *command, const struct buf *notes)
{
    for (struct bytes rest = buf_bytes(notes); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        (void)fprintf(stderr, "raftexample %s: note: %.*s\n", command,
                      (int)line.len, (const char *)line.data);
    }
}
