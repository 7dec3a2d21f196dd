/* Checks how an encrypted archive copes with two accidents (I46).
 *
 * In the first, a key is lost. Members encrypt with either of two keys, so a
 * reader who has only one key cannot open some files. It must still get the
 * right state, or a refusal.
 *
 * In the second, a forger who has no key adds unencrypted files. A reader must
 * not trust them. */

#include "tests/sim/places.h"

#include <inttypes.h>

#include "src/archive/encrypted_names.h"
#include "src/base/alloc.h"
#include "tests/lib/test_keys.h"

static int read_last(struct place *p, const struct age_keys *keys,
                     struct archive_state *out, struct errmsg *em)
{
    struct access a;

    access_init(&a, p);
    struct archive_query q = {
        .fs = &a.fs, .s3 = &a.s3, .keys = keys, .dir = place_location(p)};

    return archive_read(&q, out, em);
}

/* --- a lost key --- */

/* Return whether all files that need another key are older than `base`. */
static bool follows_lost_files(const struct place *p,
                               const struct age_keys *keys,
                               const struct place_file *base)
{
    for (const struct place_file *f = p->v.files; f < p->v.files + p->v.n;
         f++) {
        bool is_older = f->f.to.revision < base->f.to.revision &&
                        f->f.until < base->f.until - RUN_SILENCE_S;

        if (f->fate == FATE_PRESENT && !is_older &&
            keyed_find_key(keys, f->name) == NULL) {
            return false;
        }
    }
    return true;
}

/* Return whether the last state can do without the lost key. We only know that
 * of a place with a single history. */
static bool is_key_enough(const struct place *p, const struct age_keys *keys)
{
    bool is_enough = false;

    for (const struct place_file *f = p->v.files; f < p->v.files + p->v.n;
         f++) {
        if (f->record != p->v.files[0].record) {
            return false;
        }
        is_enough |= f->f.is_base && f->fate == FATE_PRESENT &&
                     follows_lost_files(p, keys, f);
    }
    return is_enough && !p->has_failed;
}

/* With only `key`, a reader must get the state `whole`, or a refusal. */
static void lose_key(struct place *p, const char *key,
                     const struct archive_state *whole)
{
    struct age_keys *keys = test_keys_new(key, &p->key_rng);
    struct archive_state got;
    struct errmsg em;
    int rc = read_last(p, keys, &got, &em);

    if (rc == 0 && (got.revision != whole->revision || got.sum != whole->sum)) {
        checker_fail(p->checker, "I46",
                     "one key gives revision %" PRIu64
                     ", but both give revision %" PRIu64,
                     got.revision, whole->revision);
    }
    if (rc < 0 && is_key_enough(p, keys)) {
        checker_fail(p->checker, "I46", "a lost old key stops a restore: %s",
                     em.text);
    }
    archive_state_release(&got);
    age_keys_free(keys);
}

/* --- plain files --- */

/* Replace `f` by a plain file with the same content, in another folder. Its
 * checksums fit, so no forger could do better. */
static void make_plain(struct place *p, const struct place_file *f)
{
    char *folder =
        xasprintf("%.*s", (int)(strstr(f->name, "-age-") - f->name), f->name);
    char *name = archive_file_name(folder, &f->f);
    struct buf content = {0};
    int rc = test_keys_decrypt(p->keys[0], buf_bytes(&f->content), &content);

    ASSERT(rc == 0);
    place_remove(p, f->name);
    place_set(p, name, buf_bytes(&content));
    buf_release(&content);
    xfree(name);
    xfree(folder);
}

/* Add a file to the encrypted folder of `f` that claims to end at its point.
 * The number has too few digits, so the checksums are not masked. */
static void add_junk(struct place *p, const struct place_file *f)
{
    struct point at = f->f.to;
    char *name =
        xasprintf("%.*s/changes-1-%" PRIu64 "-%016" PRIx64 "-%" PRIu64
                  "-%016" PRIx64 "-20400101T000000Z-20400101T000000Z.gz",
                  (int)archive_folder_len(f->name), f->name, at.revision,
                  at.sum, at.revision, at.sum);

    place_set(p, name, (struct bytes){(const uint8_t *)"junk", 4});
    xfree(name);
}

/* In a copy of the archive, let all files from a random one on be plain. A
 * reader must then not go beyond the encrypted ones. */
static void forge(struct place *p)
{
    struct archive_state got = {0};
    struct place copy;
    bool is_vouched = false;

    place_begin_copy(p, &copy);
    place_end_copy(p, &copy);
    size_t first = choose(p->choices, SITE_FAULT, (uint32_t)copy.v.n);

    for (size_t i = first; i < copy.v.n; i++) {
        make_plain(&copy, &copy.v.files[i]);
    }
    if (choose(p->choices, SITE_FAULT, 2) == 1) {
        add_junk(&copy, &copy.v.files[copy.v.n - 1]);
    }
    int rc = read_last(&copy, copy.keys[0], &got, &(struct errmsg){{0}});

    for (size_t i = 0; i < first; i++) {
        const struct place_file *f = &copy.v.files[i];

        is_vouched |=
            archive_is_below(f->name, got.cluster) &&
            (f->f.to.revision > got.revision ||
             point_equal(f->f.to, (struct point){got.revision, got.sum}));
    }
    if (rc == 0 && !is_vouched) {
        checker_fail(p->checker, "I46",
                     "revision %" PRIu64
                     " is restored from the plain files in %s",
                     got.revision, got.folder);
    }
    archive_state_release(&got);
    place_release(&copy);
}

void place_check_keys(struct place *p)
{
    struct archive_state whole = {0};
    struct errmsg em;

    if (p->keys[0] == NULL || p->is_failing || p->has_lost_files) {
        return;
    }
    if (read_last(p, p->keys[0], &whole, &em) == 0) {
        lose_key(p, KEY_A, &whole);
        lose_key(p, KEY_B, &whole);
        forge(p);
    }
    archive_state_release(&whole);
}
