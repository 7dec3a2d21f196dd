/* Prints commands that the user can run next. See suggest.h. */

#include "src/cli/suggest.h"

#include <inttypes.h>
#include <time.h>

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

static void put_moment(const struct suggest *t, const struct archive_moment *at,
                       struct buf *b)
{
    char time[TIME_TEXT_SIZE];

    if (at->second != 0) {
        time_text_print(at->second, time);
        (void)buf_printf(b, " --%s %s", t->flag, time);
    } else if (at->revision != 0) {
        (void)buf_printf(b, " --%s %" PRIu64, t->flag, at->revision);
    }
}

void suggest_print(const struct suggest *t, const char *dir,
                   const struct archive_moment *at, uint64_t id, struct buf *b)
{
    struct buf line;

    buf_init(&line, BUF_UNLIMITED);
    text_put_shell_word(&line, t->c->argv[0]);
    for (int i = 1; i < t->c->argc; i++) {
        struct bytes name;
        const char *value;
        bool is_flag = options_split(t->c->argv[i], &name, &value);

        if (is_flag && text_is(name, t->flag)) {
            i += value == NULL;
        } else if (is_flag && text_is(name, "id") && id != 0) {
            i += value == NULL;
            (void)buf_printf(&line, " --id %" PRIu64, id);
        } else if (t->c->argv[i] == t->c->words[0]) {
            text_put_shell_word(&line, dir);
            put_moment(t, at, &line);
        } else {
            text_put_shell_word(&line, t->c->argv[i]);
        }
    }
    (void)buf_append(b, line.data, line.len);
    buf_release(&line);
}

int suggest_read(const struct suggest *t, struct archive_query *q,
                 struct archive_state *out, struct errmsg *em)
{
    const char *command = t->c->command->name;
    int rc;

    q->fs = vfs_posix();
    q->now = (int64_t)time(NULL);
    rc = archive_read(q, out, em);
    suggest_notes(command, &out->notes);
    if (rc == 0 || out->n_choices == 0) {
        return rc;
    }
    (void)fprintf(stderr, "raftexample %s: %s\n", command, em->text);
    em->text[0] = '\0';
    for (size_t i = 0; i < out->n_choices; i++) {
        const struct archive_choice *c = &out->choices[i];
        struct buf line;

        buf_init(&line, BUF_UNLIMITED);
        suggest_print(t, c->dir, &c->at, 0, &line);
        (void)fprintf(stderr, "%s:\n  %s\n", c->text, buf_cstr(&line));
        buf_release(&line);
    }
    return rc;
}

void suggest_notes(const char *command, const struct buf *notes)
{
    for (struct bytes rest = buf_bytes(notes); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        (void)fprintf(stderr, "raftexample %s: note: %.*s\n", command,
                      (int)line.len, (const char *)line.data);
    }
}
