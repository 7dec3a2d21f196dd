/* `raftexample archive ARCHIVE`: list what an archive has, and what can be
 * restored from it. Changes nothing. */

#include <inttypes.h>
#include <stdio.h>

#include "src/archive/query.h"
#include "src/archive/spans.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"

#define LOCAL ((struct time_zone){.is_local = true})

struct listing {
    bool verifies;
    bool is_damaged;
    struct histories all;
};

/* What `raftexample archive` prints about one history of changes. */
struct entry {
    const struct archive_history *h;
    size_t index;
    struct archive_spans spans;
    struct archive_state last; /* last state of the history */
    bool has_last;
    struct buf problems; /* texts with newlines */
};

static void look(struct listing *l, size_t index, struct entry *e)
{
    struct archive_query q = {
        .fs = vfs_posix(), .dir = l->all.items[index].dir, .zone = LOCAL};
    struct errmsg em;

    *e = (struct entry){.h = &l->all.items[index], .index = index};
    buf_init(&e->problems, BUF_UNLIMITED);
    spans_find(&l->all, index, &e->spans);
    e->has_last = archive_read(&q, &e->last, &em) == 0;
    if (!e->has_last) {
        (void)buf_printf(&e->problems, "%s\n", em.text);
    }
    if (l->verifies) {
        histories_verify(&l->all, index, &e->problems);
    } else {
        (void)buf_append(&e->problems, e->last.notes.data, e->last.notes.len);
    }
    l->is_damaged |= e->problems.len > 0;
}

static void release(struct entry *e)
{
    spans_release(&e->spans);
    archive_state_release(&e->last);
    buf_release(&e->problems);
}

/* --- description of an archive as text --- */

static const char *print_time(int64_t second, char out[TIME_TEXT_ZONE_SIZE])
{
    return second == 0 ? "an unknown time"
                       : time_text_print_in(second, LOCAL, out);
}

static void put_moments(struct buf *b, const struct entry *e)
{
    struct buf ranges;

    buf_init(&ranges, BUF_UNLIMITED);
    spans_print(&e->spans, LOCAL, &ranges);
    if (ranges.len > 0) {
        (void)buf_printf(b, "  any second from %s\n", buf_cstr(&ranges));
    }
    buf_release(&ranges);
}

static void put_text(struct buf *b, const struct listing *l,
                     const struct entry *e)
{
    const struct archive_history *h = e->h;
    char time[TIME_TEXT_ZONE_SIZE];

    (void)buf_printf(b, "%s%s%s", h->name == NULL ? "cluster" : h->name,
                     h->cluster[0] == '\0' ? "" : " ", h->cluster);
    histories_print_members(&l->all, e->index, b);
    (void)buf_append_byte(b, '\n');
    if (h->parent != NO_HISTORY) {
        (void)buf_printf(b, "  made from %s, began at %s%s\n",
                         l->all.items[h->parent].dir,
                         print_time(h->began, time),
                         h->is_trial ? ", without writes since then" : "");
    }
    put_moments(b, e);
    if (e->has_last) {
        (void)buf_printf(
            b, "  last state: revision %" PRIu64 ", written at %s, %zu keys\n",
            e->last.revision, print_time(e->last.second, time),
            kvstore_len(e->last.store));
    }
    (void)buf_printf(b, "  %.1f MB\n", (double)h->bytes / 1e6);
    for (struct bytes rest = buf_bytes(&e->problems); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        (void)buf_printf(b, "  problem: %.*s\n", (int)line.len,
                         (const char *)line.data);
    }
    if (e->has_last) {
        (void)buf_append_str(b, "  raftexample restore");
        text_put_shell_word(b, h->dir);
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

static void put_urls(struct buf *b, const struct listing *l, size_t index)
{
    const struct file_head *f = histories_next_member(&l->all, index, 0);

    (void)buf_append_str(b, ",\"urls\":[");
    for (const char *comma = ""; f != NULL; comma = ",") {
        (void)buf_append_str(b, comma);
        (void)json_put_text(b, f->urls);
        f = histories_next_member(&l->all, index, f->member);
    }
    (void)buf_append_byte(b, ']');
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

static void put_json(struct buf *b, const struct listing *l,
                     const struct entry *e)
{
    const struct archive_history *h = e->h;

    (void)buf_append_str(b, "{\"dir\":");
    (void)json_put_text(b, h->dir);
    put_member(b, "cluster", h->cluster);
    put_member(b, "name", h->name);
    put_urls(b, l, e->index);
    if (h->parent != NO_HISTORY) {
        put_member(b, "parent", l->all.items[h->parent].dir);
    }
    put_time(b, "began", h->began);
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
            before += all->items[j].began < all->items[i].began ||
                      (j < i && all->items[j].began == all->items[i].began);
        }
        if (before == n) {
            return i;
        }
    }
    return 0;
}

int archive_run(const struct command_line *c, struct errmsg *em)
{
    const char *dir = c->words[0];
    struct listing l = {.verifies = c->verify};
    int rc = histories_open(vfs_posix(), NULL, dir, &l.all, em);

    for (size_t i = 0; rc == 0 && i < l.all.n; i++) {
        struct entry e;
        struct buf b;

        buf_init(&b, BUF_UNLIMITED);
        look(&l, nth_begun(&l.all, i), &e);
        (c->json ? put_json : put_text)(&b, &l, &e);
        (void)fwrite(b.data, 1, b.len, stdout);
        release(&e);
        buf_release(&b);
    }
    if (rc == 0) {
        rc = l.all.n > 0
                 ? l.verifies && l.is_damaged
                 : errmsg_text(em, ERR_NOT_FOUND, "%s has no archive", dir);
    }
    (void)fprintf(stderr, "%s", buf_cstr(&l.all.notes));
    histories_release(&l.all);
    return rc;
}
