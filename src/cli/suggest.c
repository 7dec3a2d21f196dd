/* Prints commands that the user can run next. See suggest.h. */

#include "src/cli/suggest.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/os/time_text.h"
#include "src/server/options.h"

void suggest_word(struct buf *b, const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
        "_@%+=:,./-";

    if (b->len > 0) {
        (void)buf_append_byte(b, ' ');
    }
    if (word[0] != '\0' && word[strspn(word, plain)] == '\0') {
        (void)buf_append_str(b, word);
        return;
    }
    (void)buf_append_byte(b, '\'');
    for (; *word != '\0'; word++) {
        if (*word == '\'') {
            (void)buf_append_str(b, "'\\''");
        } else {
            (void)buf_append_byte(b, (uint8_t)*word);
        }
    }
    (void)buf_append_byte(b, '\'');
}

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
    suggest_word(&line, t->argv[0]);
    for (int i = 1; i < t->argc; i++) {
        struct bytes name;
        const char *value;
        bool is_flag = options_split(t->argv[i], &name, &value);

        if (is_flag && text_is(name, t->flag)) {
            i += value == NULL;
        } else if (is_flag && text_is(name, "id") && id != 0) {
            i += value == NULL;
            (void)buf_printf(&line, " --id %" PRIu64, id);
        } else if (t->argv[i] == t->from) {
            suggest_word(&line, dir);
            put_moment(t, at, &line);
        } else {
            suggest_word(&line, t->argv[i]);
        }
    }
    (void)buf_append(b, line.data, line.len);
    buf_release(&line);
}

void suggest_choices(const struct suggest *t, const struct archive_state *s)
{
    for (size_t i = 0; i < s->n_choices; i++) {
        const struct archive_choice *c = &s->choices[i];
        struct buf line;

        buf_init(&line, BUF_UNLIMITED);
        suggest_print(t, c->dir, &c->at, 0, &line);
        (void)fprintf(stderr, "%s:\n  %s\n", c->text, buf_cstr(&line));
        buf_release(&line);
    }
}

void suggest_notes(const char *command, const struct buf *notes)
{
    struct bytes rest = buf_bytes(notes);
    const uint8_t *end;

    while ((end = text_find(rest, '\n')) != NULL) {
        size_t len = (size_t)(end - rest.data);

        (void)fprintf(stderr, "raftexample %s: note: %.*s\n", command, (int)len,
                      (const char *)rest.data);
        rest = (struct bytes){end + 1, rest.len - len - 1};
    }
}
