/* Implements key_versions.h. Each item points to the version that it replaced
 * (item_before), so we just follow these pointers. */

#include "src/kv/key_versions.h"

#include "src/base/alloc.h"
#include "src/kv/state.h"

struct key_versions {
    struct kv_moment *moment; /* keeps the items in memory */
    const struct item *next;  /* NULL at the end */
    uint64_t revision;
    uint64_t before; /* skip versions at this revision or later */
};

static int check_revision(const struct kv_state *st, uint64_t revision)
{
    return revision > st->revision                    ? ERR_REVISION_FUTURE
           : revision > 0 && revision < st->compacted ? ERR_REVISION_COMPACTED
                                                      : 0;
}

int key_versions_open(const struct kvstore *s, struct bytes key,
                      uint64_t revision, struct key_versions **out)
{
    struct kv_state *st = s->state;
    int rc = check_revision(st, revision);
    const struct item *newest;
    struct kv_moment *moment;
    struct key_versions *c;

    if (rc < 0) {
        return rc;
    }
    moment = kv_moment_of(st);
    newest = tree_find(moment->view.keys, key);
    if (newest == nullptr) {
        kv_moment_unref(moment);
        return ERR_NOT_FOUND;
    }
    c = xcalloc(1, sizeof(*c));
    c->moment = moment;
    c->next = newest;
    c->revision = revision == 0 ? st->revision : revision;
    c->before = st->revision == 0 ? UINT64_MAX : c->revision + 1;
    *out = c;
    return 0;
}

void key_versions_close(struct key_versions *c)
{
    if (c != nullptr) {
        kv_moment_unref(c->moment);
        xfree(c);
    }
}

uint64_t key_versions_revision(const struct key_versions *c)
{
    return c->revision;
}

/* Return the version before c->next. We stop at the last compaction and return
 * NULL, because anything older may have been freed. */
static const struct item *older(const struct key_versions *c)
{
    return item_mod(c->next) > c->moment->view.compacted ? item_before(c->next)
                                                         : nullptr;
}

int key_versions_next(struct key_versions *c, size_t *n, struct kv_change *out)
{
    const struct item *item;

    if (kv_view_was_ended(&c->moment->view)) {
        return ERR_LIST_ENDED;
    }
    /* A transaction can put and delete the same key in one revision. We only
     * return the last change in each revision. */
    while (c->next != nullptr && item_mod(c->next) >= c->before) {
        if (*n == 0) {
            return ERR_PENDING;
        }
        --*n;
        c->next = older(c);
    }
    if (c->next == nullptr) {
        return 0;
    }
    item = c->next;
    c->before = item_mod(item);
    *out = (struct kv_change){
        .revision = item_mod(item),
        .is_deletion = !item_exists(item),
        .pair = item_pair(item),
    };
    return 1;
}
