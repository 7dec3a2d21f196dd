/* `raftexample archive ARCHIVE` lists what an archive contains and what can be
 * restored from it. It never changes the archive.
 *
 * We print one entry for each history. A history is a series of runs
 * (src/archive/timelines.h) that one cluster has written, with gaps between
 * them. */

#include <inttypes.h>
#include <time.h>

#include "src/archive/timeline_choice.h"
#include "src/archive/restorable_ranges.h"
#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/progress_line.h"
#include "src/os/vfs.h"

#define LOCAL ((struct time_zone){.is_local = true})

/* Everything that we print about one history. */
struct entry {
    const struct runs *all;
    struct run_set runs;   /* oldest first; there are gaps between them */
    const struct run *end; /* the last of `runs` */
    char *dir;             /* path that names this history; owned */
    /* If the cluster was created by a restore, this is the path of the history
     * that it was restored from. Otherwise it is NULL. Owned. */
    char *parent;
    const struct age_keys *keys;
    uint64_t bytes;
    struct archive_state last;
    bool has_last;
    bool is_plain;       /* it ends unencrypted, although we have a key */
    bool is_broken;      /* a restore of the last state would fail */
    bool is_sound;       /* all files were read without a problem */
    struct buf problems; /* one message per line */
};

/* --- description of an archive as text --- */

static const char *print_time(int64_t second, char out[TIME_TEXT_ZONE_SIZE])
{
    return second == 0 ? "an unknown time"
                       : time_text_print_in(second, LOCAL, out);
}

static void put_text(struct buf *b, const struct entry *e)
{
    const struct run *run = e->end;
    char time[TIME_TEXT_ZONE_SIZE];
    struct buf times = {};

    buf_printf(b, "%s%s%s", run->name == nullptr ? "cluster" : run->name,
               run->cluster[0] == '\0' ? "" : " ", run->cluster);
    run_print_members(run, b);
    buf_append_byte(b, '\n');
    if (e->parent != nullptr) {
        buf_printf(b, "  made from %s, began at %s%s\n", e->parent,
                   print_time(e->runs.items[0]->began, time),
                   run->may_be_trial ? ", without writes since then" : "");
    }
    runs_print_spans(e->all, &e->runs, LOCAL, &times);
    if (times.len > 0) {
        buf_printf(b, "  any second from %s\n", buf_cstr(&times));
    }
    buf_release(&times);
    if (e->has_last) {
        buf_printf(
            b,
            "  last state%s: revision %" PRIu64 ", written at %s, %zu keys\n",
            e->last.is_damaged ? " that can be read" : "", e->last.revision,
            print_time(e->last.second, time), kvstore_len(e->last.store));
    }
    buf_printf(b, "  %s%s%s\n", size_text_of(e->bytes).text,
               e->is_plain ? ", not encrypted" : "",
               e->is_sound ? ", and no file is damaged" : "");
    for (struct bytes rest = buf_bytes(&e->problems); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        buf_printf(b, "  problem: %.*s\n", (int)line.len,
                   (const char *)line.data);
    }
    if (e->has_last) {
        buf_append_str(b, "  raftexample restore");
        text_put_shell_word(b, e->dir);
        if (e->last.is_damaged) {
            buf_printf(b, " --at %" PRIu64, e->last.revision);
        }
        age_keys_put_flag(b, e->keys);
        buf_append_str(b, " --members URL,...\n");
    }
}

/* --- description of an archive as JSON --- */

static void put_member(struct buf *b, const char *name, const char *v)
{
    if (v != nullptr && v[0] != '\0') {
        buf_printf(b, ",\"%s\":", name);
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

static void put_spans(struct buf *b, const struct entry *e)
{
    size_t n = 0;

    buf_append_str(b, ",\"spans\":[");
    for (size_t i = 0; i < e->runs.n; i++) {
        struct archive_span s;

        if (!run_span(e->all, e->runs.items[i], &s)) {
            continue;
        }
        buf_printf(
            b, "%s{\"first_revision\":%" PRIu64 ",\"last_revision\":%" PRIu64,
            n++ == 0 ? "" : ",", s.first, s.last);
        if (s.from != 0) {
            put_time(b, "from", s.from);
            put_time(b, "to", s.to);
        }
        buf_append_byte(b, '}');
    }
    buf_append_byte(b, ']');
}

static void put_problems(struct buf *b, const struct buf *problems)
{
    struct bytes rest = buf_bytes(problems);

    buf_append_str(b, ",\"problems\":[");
    for (const char *comma = ""; rest.len > 0; comma = ",") {
        buf_append_str(b, comma);
        (void)json_put_bytes(b, text_cut(&rest, '\n'));
    }
    buf_append_byte(b, ']');
}

static void put_json(struct buf *b, const struct entry *e)
{
    const struct run *run = e->end;
    const struct file_head *f = run_next_member(run, 0);

    buf_append_str(b, "{\"dir\":");
    (void)json_put_text(b, e->dir);
    put_member(b, "cluster", run->cluster);
    put_member(b, "name", run->name);
    buf_append_str(b, ",\"urls\":[");
    for (const char *comma = ""; f != nullptr; comma = ",") {
        buf_append_str(b, comma);
        (void)json_put_text(b, f->urls);
        f = run_next_member(run, f->member);
    }
    buf_append_byte(b, ']');
    if (e->parent != nullptr) {
        put_member(b, "parent", e->parent);
    }
    put_time(b, "began", e->runs.items[0]->began);
    put_spans(b, e);
    if (e->has_last) {
        buf_printf(b, ",\"revision\":%" PRIu64 ",\"keys\":%zu",
                   e->last.revision, kvstore_len(e->last.store));
        put_time(b, "time", e->last.second);
    }
    buf_printf(b, ",\"bytes\":%" PRIu64, e->bytes);
    put_problems(b, &e->problems);
    buf_append_str(b, "}\n");
}

/* --- the command that lists an archive --- */

/* Add `run` and the runs before it to the entry. */
static void add_runs(struct entry *e, const struct run *run)
{
    if (run->previous != nullptr) {
        add_runs(e, run->previous);
    }
    run_set_add(&e->runs, run);
    e->bytes += run_bytes(run);
}

static bool has_bad_file(const struct run_set *runs)
{
    AUTO_BUF problems = {};

    for (size_t i = 0; i < runs->n; i++) {
        run_print_problems(runs->items[i], &problems);
    }
    return problems.len > 0;
}

/* Reading the last state has returned `rc`. Return whether that shows a fault,
 * rather than an archive that is being written. */
static bool is_broken(const struct entry *e, int rc, int64_t now)
{
    if (rc == 0) {
        return e->last.is_damaged && !e->last.may_be_filled;
    }
    if (rc == ERR_NOT_FOUND) {
        /* A new archive has no state until its first base is there. */
        return has_bad_file(&e->runs) || now - e->end->seen > RUN_SILENCE_S;
    }
    return rc != ERR_CHANGED;
}

/* Read the last state of the history, and collect its problems. */
static void examine(struct entry *e, bool is_verified)
{
    const struct archive_query q = {
        .dir = e->dir, .now = (int64_t)time(nullptr), .zone = LOCAL};
    struct errmsg em;
    int rc = archive_read_history(&q, e->all, &e->runs, &e->last, &em);

    e->has_last = rc == 0;
    if (!e->has_last) {
        buf_printf(&e->problems, "%s\n", em.text);
    }
    /* With --verify, we normally leave out these notes, because the
     * verification reports damaged files itself. But it cannot report a missing
     * file, so we still add them if we could not read the newest changes. */
    if (!is_verified || e->last.is_damaged) {
        buf_append(&e->problems, e->last.notes.data, e->last.notes.len);
    }
    e->is_plain = run_plain_end(e->all, e->end) != nullptr;
    if (e->is_plain && !run_has_encrypted_successor(e->all, e->end)) {
        buf_append_str(&e->problems, "the last file is not encrypted, so "
                                     "this timeline may be forged\n");
    }
    for (size_t i = 0; i < e->runs.n; i++) {
        run_print_problems(e->runs.items[i], &e->problems);
    }
    e->is_broken = is_broken(e, rc, q.now);
    e->is_sound = is_verified && e->problems.len == 0;
}

/* Append a description of the history whose last run is `end`. Returns false if
 * its last state cannot be read, or if --verify has found any problem. */
static bool put_history(struct buf *b, const struct command_line *c,
                        const struct runs *all, const struct run *end)
{
    struct entry e = {.all = all,
                      .end = end,
                      .keys = c->keys,
                      .dir = run_history_path(all, end)};
    const struct run *parent = run_parent(all, end);

    e.parent = parent == nullptr ? nullptr : run_history_path(all, parent);
    add_runs(&e, end);
    examine(&e, c->verify);
    (c->json ? put_json : put_text)(b, &e);
    run_set_release(&e.runs);
    archive_state_release(&e.last);
    buf_release(&e.problems);
    xfree(e.parent);
    xfree(e.dir);
    return c->verify ? e.is_sound : !e.is_broken;
}

/* Print all histories. Returns false if put_history does for any of them.
 *
 * We may discover a damaged file while we read. That changes where its run
 * ends, so we then build the list again from the start. */
static bool print_histories(const struct command_line *c,
                            struct catalog *catalog)
{
    AUTO_BUF b = {};
    bool must_verify = c->verify;
    size_t n_damaged;
    bool is_sound;

    do {
        AUTO(runs_release) struct runs all = {};

        runs_find(catalog, &all);
        n_damaged = catalog->n_damaged;
        for (size_t i = 0; must_verify && i < all.n; i++) {
            run_verify(&all, &all.items[i]);
        }
        must_verify = false;
        is_sound = true;
        buf_reset(&b);
        for (size_t i = 0; i < all.n; i++) {
            if (all.items[i].next == nullptr) {
                is_sound &= put_history(&b, c, &all, &all.items[i]);
            }
        }
    } while (catalog->n_damaged > n_damaged);
    progress_line_clear();
    (void)fputs(buf_cstr(&b), stdout);
    return is_sound;
}

/* List what we can read. We still return an error if a folder needs a key that
 * we don't have, because operators use this to check whether they can discard
 * an old key. */
static int list_catalog(const struct command_line *c, struct catalog *catalog,
                        struct errmsg *em)
{
    bool is_sound = print_histories(c, catalog);

    if (catalog->rc < 0) {
        return catalog_error(catalog, em);
    }
    int rc = catalog_check_keys(catalog, em);

    if (rc == 0 && catalog->n_files == 0) {
        return errmsg_text(em, ERR_NOT_FOUND, "%s has no archive", c->words[0]);
    }
    return rc < 0 ? rc : !is_sound;
}

int archive_run(const struct command_line *c, struct errmsg *em)
{
    AUTO(catalog_release) struct catalog catalog = {};
    int rc =
        catalog_open(vfs_posix(), nullptr, c->keys, c->words[0], &catalog, em);

    catalog.meter = &progress_line;
    rc = rc < 0 ? rc : list_catalog(c, &catalog, em);
    (void)fprintf(stderr, "%s", buf_cstr(&catalog.notes));
    return rc;
}
