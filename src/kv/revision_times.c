/* Records when each revision was made, and by whom (see revision_times.h).
 *
 * The rows are kept in an array. It is sorted by both revision and time, so we
 * can search it by either. Most of the code deals with wrong clocks
 * (revision_times_set_time) and with snapshots. */

#include "src/kv/revision_times.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/snapshot_records.h"

/* We save at most this many rows in a snapshot. They take about 1 MB if the
 * author names are short. */
#define SAVED_ROWS 200000

struct origin_author {
    size_t n_rows;
    uint64_t number; /* identifies the author while we write a snapshot */
    size_t len;
    uint8_t name[];
};

/* --- names of authors --- */

static struct bytes name_of_author(const void *item)
{
    const struct origin_author *a = item;

    return (struct bytes){a->name, a->len};
}

static struct origin_author *ref_author(struct revision_times *o,
                                        struct bytes name)
{
    struct origin_author *a;

    if (name.len == 0) {
        return nullptr;
    }
    name.len = name.len < AUTHOR_MAX ? name.len : AUTHOR_MAX;
    a = map_find(&o->authors, name);
    if (a == nullptr) {
        a = xcalloc(1, sizeof(*a) + name.len);
        a->len = name.len;
        memcpy(a->name, name.data, name.len);
        (void)map_put(&o->authors, a);
    }
    a->n_rows++;
    return a;
}

static void unref_author(struct revision_times *o, struct origin_author *a)
{
    if (a != nullptr && --a->n_rows == 0) {
        xfree(map_take(&o->authors, name_of_author(a)));
    }
}

struct bytes origin_author_name(const struct origin_row *row)
{
    struct bytes none = {};

    return row->author == nullptr ? none : name_of_author(row->author);
}

/* --- creating and releasing the table --- */

void revision_times_init(struct revision_times *o)
{
    *o = (struct revision_times){};
    /* The hash needs no random seed. Clients do not choose the names, so they
     * cannot choose many names with the same hash. */
    map_init(&o->authors, name_of_author, 0);
}

void revision_times_release(struct revision_times *o)
{
    revision_times_forget(o, UINT64_MAX);
    if (o->first < o->end) {
        unref_author(o, o->rows[o->first].author);
    }
    map_release(&o->authors);
    xfree(o->rows);
    *o = (struct revision_times){};
}

/* --- times of revisions --- */

#define WIDTH_UNKNOWN UINT64_C(0x1fffffff)
#define STEP_MAX      (WIDTH_UNKNOWN - 1)
#define KIND_BITS     61

/* We assume that a wrong clock gets fixed within this many seconds. */
#define WRONG_MAX 86400

uint64_t clock_time_pack(const struct clock_time *t)
{
    uint64_t width = min_u64(t->latest - t->earliest, WIDTH_UNKNOWN);
    uint64_t earliest = t->earliest;

    if (t->latest == UINT32_MAX) {
        width = WIDTH_UNKNOWN;
    } else if (t->kind >= CLOCK_MOVED) {
        /* A very large step does not fit, so we have to shorten the range. We
         * keep the end that holds the time in use. */
        width = min_u64(width, STEP_MAX);
        if (t->kind == CLOCK_MOVED || t->kind == CLOCK_STEPPED_BACK) {
            earliest = t->latest - width;
        }
    }
    return earliest | width << 32 | (uint64_t)t->kind << KIND_BITS;
}

struct clock_time clock_time_unpack(uint64_t packed)
{
    uint64_t earliest = packed & UINT32_MAX;
    uint64_t width = packed >> 32 & WIDTH_UNKNOWN;

    return (struct clock_time){
        .earliest = earliest,
        .latest = width == WIDTH_UNKNOWN
                      ? UINT32_MAX
                      : min_u64(earliest + width, UINT32_MAX),
        .kind = (enum clock_kind)(packed >> KIND_BITS),
    };
}

int64_t clock_time_step(const struct clock_time *t)
{
    uint64_t width = t->latest - t->earliest;
    int64_t step = width >= STEP_MAX ? UINT32_MAX : (int64_t)width;

    if (t->kind < CLOCK_MOVED || t->latest == UINT32_MAX) {
        return 0;
    }
    return t->kind == CLOCK_MOVED || t->kind == CLOCK_STEPPED ? step : -step;
}

/* Lower row.latest to `latest` in all rows where it is higher. */
static void limit_rows(struct revision_times *o, uint32_t latest)
{
    for (size_t i = o->end; i > o->first && o->rows[i - 1].latest > latest;
         i--) {
        o->rows[i - 1].latest = latest;
    }
}

static void correct_time(const struct time_correction *c, uint32_t *second,
                         uint32_t *latest)
{
    int64_t times[] = {*second, *latest};

    correction_apply(c, &times[0], &times[1]);
    *second = (uint32_t)times[0];
    *latest = (uint32_t)times[1];
}

/* Apply a correction to the rows. We also remember it, so that archives can fix
 * the times that they have already written. */
static void correct_rows(struct revision_times *o,
                         const struct time_correction *c)
{
    corrections_add(&o->corrections, c);
    for (size_t i = o->end; i > o->first && o->rows[i - 1].second > c->after;
         i--) {
        correct_time(c, &o->rows[i - 1].second, &o->rows[i - 1].latest);
    }
}

/* The leader's clock shows `earliest`, and we suspect an error. Return the time
 * after which we no longer trust our records. We go back at most WRONG_MAX
 * seconds. */
static uint32_t begin_of_doubt(const struct revision_times *o,
                               uint64_t earliest)
{
    uint64_t oldest = earliest < WRONG_MAX ? 1 : earliest - WRONG_MAX;

    return (uint32_t)max_u64(1, min_u64(earliest, max_u64(o->since, oldest)));
}

/* Use `t` as the time for the revisions after `revision`, and end all doubts.
 * Call this only if we can trust `t`: either most clocks in the cluster agree
 * on it, or it is not behind the times that we have recorded. */
static void go_on(struct revision_times *o, const struct clock_time *t,
                  uint64_t revision)
{
    if (o->is_behind) {
        correct_rows(o,
                     &(struct time_correction){.revision = revision,
                                               .after = o->doubt,
                                               .until = (uint32_t)t->latest});
    }
    o->second = (uint32_t)max_u64(o->second, t->earliest);
    o->latest = (uint32_t)max_u64(o->second, t->latest);
    limit_rows(o, o->latest);
    o->doubt = 0;
    o->is_behind = false;
}

/* Mark the times of recent revisions as possibly wrong. We get here if the
 * leader's clock has jumped, or if its time `t` is behind one that we
 * recorded. */
static void doubt(struct revision_times *o, const struct clock_time *t)
{
    uint32_t from = begin_of_doubt(o, t->earliest);

    o->doubt = o->doubt == 0 || from < o->doubt ? from : o->doubt;
    o->is_behind |= t->earliest == t->latest;
    o->second = (uint32_t)max_u64(o->second, t->earliest);
    o->latest =
        o->is_behind ? UINT32_MAX : (uint32_t)max_u64(o->latest, t->latest);
}

/* Use `t` as the time for the revisions after `revision`. Clock steps must have
 * been handled by the caller. */
static void take_time(struct revision_times *o, struct clock_time t,
                      uint64_t term, uint64_t revision)
{
    bool is_unknown = t.latest == UINT32_MAX;

    t.earliest = is_unknown ? o->second : t.earliest;
    bool is_less = t.earliest + CLOCK_TOLERANCE < o->second;
    if (is_less && t.kind == CLOCK_AGREED) {
        o->doubt = begin_of_doubt(o, t.earliest);
        o->since = o->second = o->doubt;
        o->is_behind = true;
        go_on(o, &t, revision);
    } else if (is_less || t.kind == CLOCK_JUMPED) {
        doubt(o, &t);
    } else if (!is_unknown || !o->is_behind) {
        o->since = o->term == term ? o->since : o->second;
        go_on(o, &t, revision);
    }
    o->term = term;
}

/* Build the correction for the pending clock step, o->step. It covers all
 * future revisions too, unless the caller sets an end. */
static struct time_correction step_correction(const struct revision_times *o)
{
    return (struct time_correction){
        .revision = CORRECTION_OPEN,
        .after = o->since,
        .until = UINT32_MAX,
        .width = (uint32_t)(o->step > 0 ? o->step : 0),
        .back = (uint32_t)(o->step < 0 ? -o->step : 0),
    };
}

/* The clock was set by o->step and has not gone back, so make the step final.
 * We widen the time ranges of the revisions up to `revision` by that amount,
 * but only if they were made after o->since. `now` is the new time, or
 * UINT32_MAX if unknown. */
static void keep_step(struct revision_times *o, uint64_t revision, uint64_t now)
{
    struct time_correction c = step_correction(o);

    c.revision = revision;
    if (o->step > 0 && now != UINT32_MAX) {
        c.until = (uint32_t)now;
    } else {
        c.until = (uint32_t)min_u64((uint64_t)o->latest + c.width, UINT32_MAX);
    }
    correct_rows(o, &c);
    correct_time(&c, &o->second, &o->latest);
    o->step = 0;
}

void revision_times_set_time(struct revision_times *o, uint64_t packed,
                             uint64_t term, uint64_t revision)
{
    struct clock_time t = clock_time_unpack(packed);
    int64_t step = clock_time_step(&t);
    uint64_t old = step > 0 ? t.earliest : t.latest;
    uint64_t now = step > 0 ? t.latest : t.earliest;
    bool has_moved = t.kind == CLOCK_MOVED || t.kind == CLOCK_MOVED_BACK;

    if (o->step != 0 && o->term != term) {
        keep_step(o, revision, UINT32_MAX);
    }
    if (step == 0) {
        o->step = 0;
        take_time(o, t, term, revision);
        return;
    }
    if (!has_moved || o->step == 0) {
        take_time(o, (struct clock_time){old, old, CLOCK_USUAL}, term,
                  revision);
    }
    if (o->step == 0 && old > WRONG_MAX) {
        o->since = (uint32_t)max_u64(o->since, old - WRONG_MAX);
    }
    o->step = step;
    if (!has_moved) {
        return;
    }
    /* The clock was behind our recorded times, and now it has caught up. So
     * those times were right, and need no correction. The rows that we added
     * meanwhile still lack an upper bound, which take_time fills in below. */
    if (o->is_behind && now + CLOCK_TOLERANCE >= o->second) {
        o->is_behind = false;
        o->since = o->second;
        o->step = 0;
    } else {
        keep_step(o, revision, now);
    }
    take_time(o, (struct clock_time){now, now, CLOCK_USUAL}, term, revision);
}

void revision_times_corrections(const struct revision_times *o,
                                struct corrections *out)
{
    struct time_correction c = step_correction(o);

    *out = o->corrections;
    if (o->doubt != 0) {
        c.after = o->step != 0 && c.after < o->doubt ? c.after : o->doubt;
        c.width = c.back = 0;
    }
    if (o->doubt != 0 || o->step != 0) {
        corrections_add(out, &c);
    }
}

void revision_times_clear(struct revision_times *o, uint64_t revision)
{
    struct corrections corrections;

    revision_times_corrections(o, &corrections);
    if (o->doubt != 0 || o->step != 0) {
        corrections.items[corrections.n - 1].revision = revision;
    }
    revision_times_release(o);
    revision_times_init(o);
    o->corrections = corrections;
}

/* --- adding and finding rows --- */

static void add_row(struct revision_times *o, const struct origin_row *row)
{
    o->rows = xgrow(o->rows, &o->cap, o->end + 1, sizeof(*o->rows));
    o->rows[o->end++] = *row;
}

#define NAMELESS "-"

struct bytes author_to_stored(struct bytes author, bool is_revocation)
{
    return is_revocation && author.len == 0 ? text_bytes(NAMELESS) : author;
}

struct bytes author_from_stored(struct bytes stored, bool ends_lease)
{
    if (ends_lease && text_is(stored, NAMELESS)) {
        return (struct bytes){};
    }
    return stored;
}

void revision_times_add(struct revision_times *o, uint64_t revision,
                        struct bytes author, bool ends_lease)
{
    struct origin_row row = {revision, o->second, o->latest, ends_lease,
                             ref_author(o, author)};
    if (o->first < o->end) {
        const struct origin_row *last = &o->rows[o->end - 1];

        ASSERT(last->revision < revision);
        if (last->second == row.second && last->latest == row.latest &&
            last->author == row.author && last->ends_lease == ends_lease) {
            unref_author(o, row.author);
            return;
        }
    }
    add_row(o, &row);
}

/* Return the index of the first row that starts after `revision`. */
static size_t row_after(const struct revision_times *o, uint64_t revision)
{
    size_t lo = o->first;
    size_t hi = o->end;

    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;

        if (o->rows[mid].revision <= revision) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo;
}

void revision_times_forget(struct revision_times *o, uint64_t revision)
{
    size_t end = row_after(o, revision);

    while (o->first + 1 < end) {
        unref_author(o, o->rows[o->first++].author);
    }
    if (o->first > o->end / 2) {
        o->end -= o->first;
        memmove(o->rows, o->rows + o->first, o->end * sizeof(*o->rows));
        o->first = 0;
    }
}

const struct origin_row *revision_times_find(const struct revision_times *o,
                                             uint64_t revision)
{
    size_t after = row_after(o, revision);

    return after == o->first ? nullptr : &o->rows[after - 1];
}

const struct origin_row *revision_times_next(const struct revision_times *o,
                                             uint64_t revision)
{
    size_t after = row_after(o, revision);

    return after == o->end ? nullptr : &o->rows[after];
}

struct origin_row revision_times_widen(const struct revision_times *o,
                                       const struct origin_row *row)
{
    struct time_correction c = step_correction(o);
    struct origin_row wide = *row;

    if (o->step != 0) {
        correct_time(&c, &wide.second, &wide.latest);
    }
    return wide;
}

/* Find the first row that was certainly made at `second` or later. If `may_be`
 * is true, it is enough that the row may have been made that late. */
static const struct origin_row *row_since(const struct revision_times *o,
                                          uint64_t second, bool may_be)
{
    size_t lo = o->first;
    size_t hi = o->end;

    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        struct origin_row row = revision_times_widen(o, &o->rows[mid]);

        if ((may_be ? row.latest : row.second) < second) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo == o->end ? nullptr : &o->rows[lo];
}

struct revision_times_moment revision_times_at(const struct revision_times *o,
                                               uint64_t second)
{
    struct revision_times_moment m = {row_since(o, second, true),
                                      row_since(o, second, false)};

    if (o->doubt != 0 && second > o->doubt) {
        const struct origin_row *row = row_since(o, o->doubt + 1, false);

        m.first = m.first == nullptr || (row != nullptr && row < m.first)
                      ? row
                      : m.first;
        m.last = nullptr;
    }
    return m;
}

/* --- times and authors of revisions in snapshots ---
 *
 * revision_times_encode writes `second` and `term`, and then for each row:
 *
 *   revision - revision of the previous row
 *   second - second of the previous row
 *   2 * author + ends_lease   authors are numbered from 1; 0: unknown
 *   name of the author        only in the author's first row
 *
 * revision_times_encode_doubts writes `latest`, `doubt`, `since`, `is_behind`
 * and the corrections. It then run-length encodes how uncertain each row is,
 * starting with the newest row. Each group has two numbers:
 *
 *   number of rows
 *   latest - second
 *
 * Any rows after the last group have latest == second.
 *
 * If we need `step` or the `back` field of corrections, we store them in front
 * as groups of 0 rows. These groups hold the step forward, the step back, and
 * then `back` for each correction. */

static void encode_rows(const struct revision_times *o, size_t begin,
                        struct buf *b)
{
    struct origin_row before = {};
    uint64_t n_authors = 0;

    for (size_t i = begin; i < o->end; i++) {
        if (o->rows[i].author != nullptr) {
            o->rows[i].author->number = 0;
        }
    }
    record_put_varint(b, o->second);
    record_put_varint(b, o->term);
    for (size_t i = begin; i < o->end; i++) {
        const struct origin_row *row = &o->rows[i];
        struct origin_author *a = row->author;
        bool is_new = a != nullptr && a->number == 0;

        if (is_new) {
            a->number = ++n_authors;
        }
        record_put_varint(b, row->revision - before.revision);
        record_put_varint(b, row->second - before.second);
        record_put_varint(b,
                          2 * (a == nullptr ? 0 : a->number) + row->ends_lease);
        if (is_new) {
            record_put_bytes(b, name_of_author(a));
        }
        before = *row;
    }
}

void revision_times_encode(const struct revision_times *o, struct buf *b)
{
    size_t n = min_size(o->end - o->first, SAVED_ROWS);

    encode_rows(o, o->end - n, b);
    /* Long author names can make the table too large. In that case we try again
     * with half as many rows. */
    while (b->len > ORIGINS_SAVED_MAX) {
        buf_reset(b);
        n /= 2;
        encode_rows(o, o->end - n, b);
    }
}

/* A snapshot uses at most about this many bytes to list the revisions whose
 * time is uncertain. */
#define DOUBTS_SAVED_MAX (256 * KiB)

static void encode_steps(const struct revision_times *o, struct buf *b)
{
    struct time_correction open = step_correction(o);
    uint32_t numbers[2 + CORRECTIONS_MAX] = {open.width, open.back};
    size_t n = o->step != 0 ? 2 : 0;

    for (size_t i = 0; i < o->corrections.n; i++) {
        numbers[2 + i] = o->corrections.items[i].back;
        n = numbers[2 + i] != 0 ? 3 + i : n;
    }
    for (size_t i = 0; i < n; i++) {
        record_put_varint(b, 0);
        record_put_varint(b, numbers[i]);
    }
}

void revision_times_encode_doubts(const struct revision_times *o, struct buf *b)
{
    size_t end = o->end;

    record_put_varint(b, o->latest);
    record_put_varint(b, o->doubt);
    record_put_varint(b, o->since);
    record_put_varint(b, o->is_behind);
    corrections_encode(&o->corrections, b);
    encode_steps(o, b);
    while (end > o->first && b->len < DOUBTS_SAVED_MAX) {
        uint32_t width = o->rows[end - 1].latest - o->rows[end - 1].second;
        size_t n = 1;

        while (end - n > o->first &&
               o->rows[end - n - 1].latest - o->rows[end - n - 1].second ==
                   width) {
            n++;
        }
        end -= n;
        if (width > 0 || end > o->first) {
            record_put_varint(b, n);
            record_put_varint(b, width);
        }
    }
}

/* The author names that were read from a snapshot so far. Revisions refer to
 * them by number: names[0] has the number 1. */
struct numbered {
    struct bytes *names;
    size_t n;
    size_t cap;
};

static bool take_author(struct numbered *authors, struct bytes *in,
                        struct bytes *out, bool *ends_lease)
{
    uint64_t number;

    *out = (struct bytes){};
    if (!record_take_varint(in, &number) || number / 2 > authors->n + 1) {
        return false;
    }
    *ends_lease = number % 2 != 0;
    number /= 2;
    if (number == 0) {
        return true;
    }
    if (number == authors->n + 1) {
        authors->names = xgrow(authors->names, &authors->cap, authors->n + 1,
                               sizeof(*authors->names));
        if (!record_take_bytes(in, &authors->names[authors->n]) ||
            authors->names[authors->n].len == 0) {
            return false;
        }
        authors->n++;
    }
    ASSERT(authors->names != nullptr);
    *out = authors->names[number - 1];
    return true;
}

static bool take_row(struct revision_times *o, struct numbered *authors,
                     struct bytes *in)
{
    struct origin_row row = {};
    struct bytes author;
    uint64_t more;
    uint64_t later;

    if (o->end > 0) {
        row = o->rows[o->end - 1];
    }
    if (!record_take_varint(in, &more) || more == 0 ||
        more > INT64_MAX - row.revision || !record_take_varint(in, &later) ||
        later > o->second - row.second ||
        !take_author(authors, in, &author, &row.ends_lease)) {
        return false;
    }
    row.revision += more;
    row.second += (uint32_t)later;
    row.latest = row.second;
    row.author = ref_author(o, author);
    add_row(o, &row);
    return true;
}

static bool take_second(struct bytes *in, uint32_t *out)
{
    uint64_t v;
    bool ok = record_take_varint(in, &v) && v <= UINT32_MAX;

    *out = ok ? (uint32_t)v : 0;
    return ok;
}

static bool take_doubts(struct revision_times *o, struct bytes in)
{
    size_t end = o->end;
    uint32_t latest = UINT32_MAX;
    uint32_t width;
    uint64_t v;

    if (!take_second(&in, &o->latest) || o->latest < o->second ||
        !take_second(&in, &o->doubt) || !take_second(&in, &o->since) ||
        !record_take_varint(&in, &v) ||
        !corrections_decode(&o->corrections, &in)) {
        return false;
    }
    o->is_behind = v != 0;
    for (size_t i = 0; in.len > 0; i++) {
        if (!record_take_varint(&in, &v) || !take_second(&in, &width)) {
            return false;
        }
        if (v == 0 && i < 2) {
            o->step += i == 0 ? (int64_t)width : -(int64_t)width;
        } else if (v == 0 && i - 2 < o->corrections.n) {
            o->corrections.items[i - 2].back = width;
        }
        /* `v` can exceed the number of rows that are left, because snapshots
         * omit the oldest rows if there are too many. */
        for (; v > 0 && end > 0; v--) {
            struct origin_row *row = &o->rows[--end];

            latest = (uint32_t)min_u64(latest, (uint64_t)row->second + width);
            row->latest = latest;
        }
    }
    return true;
}

bool revision_times_decode(struct revision_times *o, struct bytes in,
                           struct bytes doubts)
{
    struct numbered authors = {};
    uint64_t second;
    bool ok = true;

    revision_times_release(o);
    revision_times_init(o);
    if (in.len == 0 || !record_take_varint(&in, &second) ||
        second > UINT32_MAX || !record_take_varint(&in, &o->term)) {
        return false;
    }
    o->second = o->latest = (uint32_t)second;
    while (ok && in.len > 0) {
        ok = take_row(o, &authors, &in);
    }
    xfree(authors.names);
    ok = ok && (doubts.len == 0 || take_doubts(o, doubts));
    if (!ok) {
        revision_times_release(o);
        revision_times_init(o);
    }
    return ok;
}
