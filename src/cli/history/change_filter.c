/* Filters changes (see change_filter.h). We remember the authors that we filter
 * out, so that we can list them if nothing matches. */

#include "src/cli/history/change_filter.h"

#include "src/base/text.h"
#include "src/cli/common/change_text.h"

static bool is_in_period(const struct change_filter *f, uint64_t revision,
                         int64_t second)
{
    return (f->until.revision == 0 || revision <= f->until.revision) &&
           (f->until.second == 0 || second < f->until.second);
}

bool change_filter_take(struct change_filter *f, uint64_t revision,
                        int64_t second, struct bytes by)
{
    if (!is_in_period(f, revision, second)) {
        return false;
    }
    f->n_seen++;
    if (f->by != nullptr &&
        !text_is(by, strcmp(f->by, "-") == 0 ? "" : f->by)) {
        change_text_add_name(f->authors, sizeof(f->authors),
                             by.len == 0 ? text_bytes("-") : by);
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
    if (f->by == nullptr || f->n_selected > 0) {
        return 0;
    }
    return errmsg_text(
        em, ERR_NOT_FOUND,
        "\"%s\" has not changed these keys in this period%s%s", f->by,
        f->n_seen == 0 ? ", nor has anybody else" : "; their authors are ",
        f->authors);
}
