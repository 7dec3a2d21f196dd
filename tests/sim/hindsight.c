/* Reads an archive as `undo --from` and `view` do (see hindsight.h).
 *
 * The checksum of the keys is a sum over all pairs. So we need no store to
 * simulate an undo, and just subtract what the changes have added. */

#include "tests/sim/hindsight.h"

#include "src/base/alloc.h"
#include "tests/sim/record.h"
#include "tests/sim/state.h"

static uint64_t number_of(const struct kv_pair *pair)
{
    struct state_pair p = state_pair_of(pair);

    return state_number(&p);
}

/* --- undo --- */

struct undoing {
    uint64_t added;   /* what the changes have added to the checksum */
    bool lacks_value; /* a previous value is unknown, so the command refuses */
};

static void take_change(void *arg, const struct kv_change *c, int64_t second,
                        struct bytes by)
{
    struct undoing *u = arg;

    (void)second;
    (void)by;
    u->added += c->is_deletion ? 0 : number_of(&c->pair);
    u->added -= c->has_before ? number_of(&c->before) : 0;
    u->lacks_value |=
        !c->has_before && (c->is_deletion || c->pair.numbers.version > 1);
}

bool hindsight_undo(struct place *p, struct archive_own own,
                    struct archive_moment to, uint64_t *keys)
{
    struct undoing u = {0};
    const struct archive_query q = {.since = to,
                                    .cb = take_change,
                                    .arg = &u,
                                    .refuses_lost = true,
                                    .needs_times = true,
                                    .allows_gaps = true,
                                    .own = own};
    struct archive_state got;
    bool is_done = place_read(p, &q, &got, NULL) == 0 && !got.is_behind &&
                   got.revision >= own.point.revision && !got.is_partial &&
                   got.missing == 0 && !u.lacks_value;

    *keys -= u.added;
    archive_state_release(&got);
    return is_done;
}

/* --- view --- */

/* Like machine_revision_at, but returns 0 for any error. */
static uint64_t revision_at(const struct timeline *t, int64_t second)
{
    const struct revision_times *o = &t->origins;
    struct revision_times_moment at = revision_times_at(o, (uint64_t)second);

    if (second > t->second || at.first != at.last || o->first == o->end ||
        at.first == &o->rows[o->first]) {
        return 0;
    }
    return at.first == NULL ? kvstore_revision(t->store)
                            : at.first->revision - 1;
}

static bool has_revision(const struct timeline *t, uint64_t revision)
{
    return t->store != NULL && revision != 0 &&
           revision >= kvstore_compacted(t->store) &&
           revision <= kvstore_revision(t->store);
}

void hindsight_open(struct place *p, const char *folder,
                    const struct archive_state *got, struct timeline *out)
{
    char *dir = place_path(p, folder);
    struct access a;

    access_init(&a, p);
    timeline_read(&(struct timeline_query){.fs = &a.fs,
                                           .s3 = &a.s3,
                                           .keys = p->keys[0],
                                           .dir = dir,
                                           .history = got->dir,
                                           .revision = got->revision,
                                           .sum = got->sum,
                                           .bytes_max = UINT64_MAX},
                  out);
    if (!has_revision(out, got->revision) ||
        record_keys_at(out->store, got->revision) !=
            record_sum_of(got->store).keys) {
        kvstore_free(out->store); /* the command then shows no history */
        out->store = NULL;
    }
    xfree(dir);
}

void hindsight_close(struct timeline *t)
{
    kvstore_free(t->store);
    revision_times_release(&t->origins);
    buf_release(&t->notes);
}

uint64_t hindsight_show(const struct timeline *t, struct archive_moment at,
                        uint64_t *keys)
{
    uint64_t revision = at.second == 0 || t->store == NULL
                            ? at.revision
                            : revision_at(t, at.second);

    if (!has_revision(t, revision)) {
        return 0;
    }
    *keys = record_keys_at(t->store, revision);
    return revision;
}
