/* `raftexample archive ARCHIVE`: list what an archive has, and what can be
 * restored from it. Changes nothing. */

#include <inttypes.h>

#include "src/archive/query.h"
#include "src/archive/spans.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/os/vfs.h"

#define LOCAL ((struct time_zone){.is_local = true})

/* What `raftexample archive` prints about one history of changes. */
struct entry {
    const struct histories *all;
    const struct archive_history *h;
    const struct age_keys *keys;
    size_t index;
    struct archive_spans spans;
    struct archive_state last; /* last state of the history */
    bool has_last;
    bool is_sound;       /* all files were read without a problem */
    struct buf problems; /* texts with newlines */
};

/* --- description of an archive as text --- */

static const char *print_time(int64_t second, char out[TIME_TEXT_ZONE_SIZE])
{
    return second == 0 ? "an unknown time"
                       : time_text_print_in(second, LOCAL, out);
}

static void put_text(struct buf *b, const struct entry *e)
{
    const struct archive_history *h = e->h;
    char time[TIME_TEXT_ZONE_SIZE];
    struct buf times = {0};

    (void)buf_printf(b, "%s%s%s", h->name == NULL ? "cluster" : h->name,
                     h->cluster[0] == '\0' ? "" : " ", h->cluster);
    histories_print_members(e->all, e->index, b);
    (void)buf_append_byte(b, '\n');
    if (h->origin != NO_HISTORY) {
        (void)buf_printf(b, "  made from %s, began at %s%s\n",
                         e->all->items[h->origin].dir,
                         print_time(h->left_second, time),
                         h->is_trial ? ", without writes since then" : "");
    }
    spans_print(&e->spans, LOCAL, &times);
    if (times.len > 0) {
        (void)buf_printf(b, "  any second from %s\n", buf_cstr(&times));
    }
    buf_release(&times);
    if (e->has_last) {
        (void)buf_printf(
            b, "  last state: revision %" PRIu64 ", written at %s, %zu keys\n",
            e->last.revision, print_time(e->last.second, time),
            kvstore_len(e->last.store));
    }
    (void)buf_printf(b, "  %.1f MB%s\n", (double)h->bytes / 1e6,
                     e->is_sound ? ", and no file is damaged" : "");
    for (struct bytes rest = buf_bytes(&e->problems); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        (void)buf_printf(b, "  problem: %.*s\n", (int)line.len,
                         (const char *)line.data);
    }
    if (e->has_last) {
        (void)buf_append_str(b, "  raftexample restore");
        text_put_shell_word(b, h->dir);
        age_keys_put_flag(b, e->keys);
        (void)buf_append_str(b, " --id N --cluster ID=URL,...\n");
    }
}

/* --- description of an archive as JSON --- */

static void put_member(struct buf *b, const char *name, const char *v)
{
    if (v != NULL && v[0] != '\0') {
        (void)buf_printf(b, ",\"%s\":", name);
        (void)json_put_text(b, v);
    }
}

static void put_time(struct buf *b, const char *name, int64_t second)
{
    char time[TIME_TEXT_SIZE];

    if (second != 0) {
        time_text_print(second, time);
        put_member(b, name, time);
    }
}

static void put_spans(struct buf *b, const struct archive_spans *spans)
{
    (void)buf_append_str(b, ",\"spans\":[");
    for (size_t i = 0; i < spans->n; i++) {
        const struct archive_span *s = &spans->items[i];

        (void)buf_printf(
            b, "%s{\"first_revision\":%" PRIu64 ",\"last_revision\":%" PRIu64,
            i == 0 ? "" : ",", s->first, s->last);
        if (s->from != 0) {
            put_time(b, "from", s->from);
            put_time(b, "to", s->to);
        }
        (void)buf_append_byte(b, '}');
    }
    (void)buf_append_byte(b, ']');
}

static void put_problems(struct buf *b, const struct buf *problems)
{
    struct bytes rest = buf_bytes(problems);

    (void)buf_append_str(b, ",\"problems\":[");
    for (const char *comma = ""; rest.len > 0; comma = ",") {
        (void)buf_append_str(b, comma);
        (void)json_put_bytes(b, text_cut(&rest, '\n'));
    }
    (void)buf_append_byte(b, ']');
}

static void put_json(struct buf *b, const struct entry *e)
{
    const struct archive_history *h = e->h;
    const struct file_head *f = histories_next_member(e->all, e->index, 0);

    (void)buf_append_str(b, "{\"dir\":");
    (void)json_put_text(b, h->dir);
    put_member(b, "cluster", h->cluster);
    put_member(b, "name", h->name);
    (void)buf_append_str(b, ",\"urls\":[");
    for (const char *comma = ""; f != NULL; comma = ",") {
        (void)buf_append_str(b, comma);
        (void)json_put_text(b, f->urls);
        f = histories_next_member(e->all, e->index, f->member);
    }
    (void)buf_append_byte(b, ']');
    if (h->origin != NO_HISTORY) {
        put_member(b, "parent", e->all->items[h->origin].dir);
    }
    put_time(b, "began", h->left_second);
    put_spans(b, &e->spans);
    if (e->has_last) {
        (void)buf_printf(b, ",\"revision\":%" PRIu64 ",\"keys\":%zu",
                         e->last.revision, kvstore_len(e->last.store));
        put_time(b, "time", e->last.second);
    }
    (void)buf_printf(b, ",\"bytes\":%" PRIu64, h->bytes);
    put_problems(b, &e->problems);
    (void)buf_append_str(b, "}\n");
}

/* --- the command that lists an archive --- */

/* Return the index of the n-th history in the order of start times. */
static size_t nth_begun(const struct histories *all, size_t n)
{
    for (size_t i = 0; i < all->n; i++) {
        size_t before = 0;

        for (size_t j = 0; j < all->n; j++) {
            before +=
                all->items[j].left_second < all->items[i].left_second + (j < i);
        }
        if (before == n) {
            return i;
        }
    }
    return 0;
}

/* Print a history, and return whether it has problems. */
static bool print_history(const struct command_line *c, struct histories *all,
                          size_t index)
{
    struct entry e = {
        .all = all, .h = &all->items[index], .keys = c->keys, .index = index};
    const struct archive_query q = {
        .fs = vfs_posix(), .keys = c->keys, .dir = e.h->dir, .zone = LOCAL};
    struct errmsg em;
    struct buf b = {0};

    if (c->verify) { /* before e.last takes memory, too */
        histories_verify(all, index, &e.problems);
    }
    e.has_last = archive_read(&q, &e.last, &em) == 0;
    spans_find(all, index, e.last.stuck, &e.spans);
    if (!e.has_last) {
        (void)buf_printf(&e.problems, "%s\n", em.text);
    }
    /* The last state may also need a file that is not there to be verified. */
    if (!c->verify || (e.problems.len == 0 && e.last.is_damaged)) {
        (void)buf_append(&e.problems, e.last.notes.data, e.last.notes.len);
    }
    bool has_problems = e.problems.len > 0;

    e.is_sound = c->verify && !has_problems;
    (c->json ? put_json : put_text)(&b, &e);
    (void)fwrite(b.data, 1, b.len, stdout);
    spans_release(&e.spans);
    archive_state_release(&e.last);
    buf_release(&e.problems);
    buf_release(&b);
    return has_problems;
}

int archive_run(const struct command_line *c, struct errmsg *em)
{
    struct histories all;
    int rc = histories_open(vfs_posix(), NULL, c->keys, c->words[0], &all, em);

    if (rc == 0 && all.n == 0) {
        rc = errmsg_text(em, ERR_NOT_FOUND, "%s has no archive", c->words[0]);
    }
    for (size_t i = 0; rc >= 0 && i < all.n; i++) {
        rc |= print_history(c, &all, nth_begun(&all, i)) && c->verify;
    }
    (void)fprintf(stderr, "%s", buf_cstr(&all.notes));
    histories_release(&all);
    return rc;
}
