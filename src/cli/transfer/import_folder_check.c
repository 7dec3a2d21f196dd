/* See import_folder_check.h. */

#include "src/cli/transfer/import_folder_check.h"

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/transfer/folder_names.h"
#include "src/kv/kvstore.h"

/* --- searching the keys of a plan --- */

/* Return the index of the first sorted key that is not before `name`. */
static size_t index_from(const struct import_plan *p, struct bytes name)
{
    size_t lo = 0;
    size_t hi = p->n_sorted;

    while (lo < hi) {
        size_t middle = lo + (hi - lo) / 2;

        if (key_compare(p->keys[middle]->name, name) < 0) {
            lo = middle + 1;
        } else {
            hi = middle;
        }
    }
    return lo;
}

static bool is_below(const struct import_plan *p, size_t i, struct bytes folder)
{
    return i < p->n_sorted && key_begins_with(p->keys[i]->name, folder);
}

static const struct bulk_key *find_file(const struct import_plan *p,
                                        struct bytes name)
{
    size_t i = index_from(p, name);

    return i < p->n_sorted && p->keys[i]->is_in_input &&
                   bytes_equal(p->keys[i]->name, name)
               ? p->keys[i]
               : nullptr;
}

const struct bulk_key *import_tree_file_of(const struct import_plan *p,
                                           const struct bulk_key *k)
{
    return import_key_is_mark(p, k) ? find_file(p, folder_name_marked(k->name))
                                    : nullptr;
}

/* Return a file of the input that cannot exist beside the key `name`, because
 * one of the two needs the other's name as a folder. */
static const struct bulk_key *find_rival(const struct import_plan *p,
                                         struct bytes name)
{
    const struct bulk_key *rival = nullptr;
    AUTO_BUF folder = {};

    for (size_t len = 1; len < name.len && rival == nullptr; len++) {
        if (name.data[len] == '/') {
            rival = find_file(p, (struct bytes){name.data, len});
        }
    }
    buf_append(&folder, name.data, name.len);
    buf_append_byte(&folder, '/');
    for (size_t i = index_from(p, buf_bytes(&folder));
         rival == nullptr && is_below(p, i, buf_bytes(&folder)); i++) {
        rival = p->keys[i]->is_in_input ? p->keys[i] : nullptr;
    }
    return rival;
}

/* --- the keys that are not in the input --- */

/* Implements bulk_name_cb. */
static void on_listed(void *plan, struct bytes name)
{
    if (find_file(plan, folder_name_marked(name)) != nullptr ||
        find_rival(plan, name) != nullptr) {
        import_plan_add_found(plan, name);
    }
}

/* If we may not list the keys, any file may have a mark. */
static void add_all_marks(struct import_plan *p)
{
    AUTO_BUF mark = {};

    for (size_t i = 0; i < p->n_sorted; i++) {
        const struct bulk_key *k = p->keys[i];

        if (k->is_in_input && !import_key_is_mark(p, k)) {
            buf_reset(&mark);
            buf_append(&mark, k->name.data, k->name.len);
            buf_append_str(&mark, FOLDER_MARK);
            import_plan_add_found(p, buf_bytes(&mark));
        }
    }
}

int import_tree_list(struct import_plan *p, struct bulk_lookup *l,
                     struct errmsg *em)
{
    struct bytes target = text_bytes(p->c->target);

    if (import_prune_covers(&p->prune, target)) {
        return 0; /* all keys are listed anyway */
    }
    int rc = bulk_lookup_names(l, target, on_listed, em);

    if (rc == ERR_PERMISSION_DENIED) {
        add_all_marks(p);
        return 0;
    }
    return rc;
}

/* --- mistakes --- */

static int check_rival(const struct import_plan *p, const struct bulk_key *k,
                       struct errmsg *em)
{
    bool stays = !k->is_in_input && k->action == BULK_SPARE && !k->has_lease &&
                 !import_key_is_mark(p, k);
    const struct bulk_key *rival = stays ? find_rival(p, k->name) : nullptr;
    AUTO_BUF both = {};
    AUTO_BUF prefix = {};

    if (rival == nullptr) {
        return 0;
    }
    key_text_put(&both, rival->name);
    buf_append_str(&both, " and the existing key ");
    key_text_put(&both, k->name);
    text_put_shell_word(&prefix,
                        strcmp(p->c->target, "/") == 0 ? "/*" : p->c->target);
    (void)errmsg_text(
        em, ERR_REFUSED,
        "%.300s cannot both be files, so nothing was changed: delete "
        "that key with raftexample del, or all keys that the "
        "folder lacks with --prune %s",
        buf_cstr(&both), buf_cstr(&prefix));
    return ERR_REFUSED;
}

/* git has no empty folders, except where a submodule is not checked out. A key
 * that ends in a slash is itself only a folder. */
static int check_empty_folder(const struct import_plan *p, struct bytes folder,
                              struct errmsg *em)
{
    for (size_t i = index_from(p, folder); is_below(p, i, folder); i++) {
        const struct bulk_key *k = p->keys[i];
        struct buf shown = {};

        if (k->action == BULK_DELETE && !import_key_is_mark(p, k) &&
            k->name.data[k->name.len - 1] != '/') {
            size_t skip = strlen(p->c->target);

            text_put_shown(
                &shown, (struct bytes){folder.data + skip, folder.len - skip});
            (void)errmsg_text(
                em, ERR_REFUSED,
                "the subfolder %.200s is empty, as a missing submodule "
                "is, so nothing was changed: run git submodule "
                "update --init --recursive, or remove the subfolder "
                "to delete its keys",
                buf_cstr(&shown));
            buf_release(&shown);
            return ERR_REFUSED;
        }
    }
    return 0;
}

int import_tree_check(const struct import_plan *p, struct errmsg *em)
{
    int rc = 0;

    for (size_t i = 0; i < p->n_keys && rc == 0; i++) {
        rc = check_rival(p, p->keys[i], em);
    }
    for (struct bytes rest = buf_bytes(&p->empty_folders);
         rest.len > 0 && rc == 0;) {
        rc = check_empty_folder(p, text_cut(&rest, '\0'), em);
    }
    return rc;
}
