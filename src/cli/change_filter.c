/* Selecting changes by author and period. See change_filter.h. */

#include "src/cli/change_filter.h"

#include "src/base/text.h"

bool change_filter_is_in_period(const struct change_filter *f,
                                uint64_t revision, int64_t second)
{
    return (f->until.revision == 0 || revision <= f->until.revision) &&
           (f->until.second == 0 || second < f->until.second);
}

static void note_author(struct change_filter *f, struct bytes by)
{
    size_t len = strlen(f->authors);
    struct buf b;

    buf_init(&b, BUF_UNLIMITED);
    (void)buf_append_str(&b, ", \"");
    text_put_shown(&b, by.len == 0 ? text_bytes("-") : by);
    (void)buf_append_byte(&b, '"');
    if (len + b.len < sizeof(f->authors) &&
        strstr(f->authors, buf_cstr(&b)) == NULL) {
        memcpy(f->authors + len, b.data, b.len);
    }
    buf_release(&b);
}

bool change_filter_take(struct change_filter *f, uint64_t revision,
                        int64_t second, struct bytes by)
{
    if (!change_filter_is_in_period(f, revision, second)) {
        return false;
    }
    f->n_seen++;
    if (f->by != NULL && !text_is(by, strcmp(f->by, "-") == 0 ? "" : f->by)) {
        note_author(f, by);
        return false;
    }
    f->n_selected++;
    return true;
}

int change_filter_check(const struct change_filter *f, const char *prefix,
                        bool has_keys, struct errmsg *em)
{
    bool has_slash = prefix[0] == '/';

    if (f->n_seen == 0 && !has_keys && prefix[0] != '\0') {
        /* Users of curl may expect config/ to mean /config/. */
        return errmsg_text(
            em, ERR_NOT_FOUND, "no key begins with %s%s%s", prefix,
            has_slash ? "" : ": if the keys begin with a slash, use /",
            has_slash ? "" : prefix);
    }
    if (f->by == NULL || f->n_selected > 0) {
        return 0;
    }
    return errmsg_text(
        em, ERR_NOT_FOUND,
        "\"%s\" has not changed these keys in this period%s%s", f->by,
        f->n_seen == 0 ? ", nor has anybody else" : "; their authors are",
        f->authors + (f->authors[0] != '\0'));
}
