/* Finds the keys that --prune covers (see import_prune.h). */

#include "src/cli/transfer/import_prune.h"

#include "src/cli/common/key_text.h"
#include "src/client/etcd_detection.h"
#include "src/kv/kvstore.h"

void import_prune_init(struct import_prune *p, const char *typed,
                       const struct endpoint *to)
{
    *p = (struct import_prune){.typed = typed};
    if (typed == nullptr) {
        return;
    }
    if (strcmp(typed, "/*") == 0) {
        p->typed = "/";
    }
    key_prefix_init(&p->prefix, p->typed);
    p->spellings[p->n_spellings++] = p->prefix.text;
    const struct aliases *aliases = p->prefix.aliases;

    /* A real etcd treats a differently encoded prefix as a separate folder, so
     * we must not touch it. */
    if (aliases == nullptr || real_etcd_is_at(to)) {
        return;
    }
    for (size_t i = 0; i < aliases->all.n; i++) {
        if (!bytes_equal(aliases->all.items[i], p->prefix.text)) {
            p->spellings[p->n_spellings++] = aliases->all.items[i];
        }
    }
}

void import_prune_release(struct import_prune *p)
{
    key_prefix_release(&p->prefix);
}

/* Return the length of the spelling that `key` starts with, or 0. If several
 * match, such as /50% and /50%25, we choose the longest. */
static size_t matched_len(const struct import_prune *p, struct bytes key)
{
    size_t len = 0;

    for (size_t i = 0; i < p->n_spellings; i++) {
        if (key_begins_with(key, p->spellings[i])) {
            len = max_size(len, p->spellings[i].len);
        }
    }
    return len;
}

bool import_prune_covers(const struct import_prune *p, struct bytes key)
{
    return matched_len(p, key) > 0;
}

int import_prune_list(struct import_prune *p, struct bulk_lookup *l,
                      bulk_name_cb *cb, struct errmsg *em)
{
    size_t n_readable = 0;

    for (size_t i = 0; i < p->n_spellings; i++) {
        int rc = bulk_lookup_names(l, p->spellings[i], cb, em);

        if (rc == 0) {
            p->spellings[n_readable++] = p->spellings[i];
        } else if (rc != ERR_PERMISSION_DENIED || i == 0) {
            return errmsg_prefix(
                em, rc, "the keys below %s could not be listed", p->typed);
        }
    }
    p->n_spellings = n_readable;
    return 0;
}

bool import_prune_is_whole_name(const struct import_prune *p, struct bytes key)
{
    size_t len = matched_len(p, key);

    return len > 0 &&
           (key.data[len - 1] == '/' || key.len == len || key.data[len] == '/');
}

int import_prune_check_neighbour(const struct import_prune *p, struct bytes key,
                                 struct errmsg *em)
{
    AUTO_BUF shown = {};

    if (import_prune_is_whole_name(p, key)) {
        return 0;
    }
    key_text_put(&shown, key);
    (void)errmsg_text(em, ERR_REFUSED,
                      "--prune %s would also delete %.200s, so nothing was "
                      "changed: to prune only the folder, use --prune %s/",
                      p->typed, buf_cstr(&shown), p->typed);
    return ERR_REFUSED;
}
