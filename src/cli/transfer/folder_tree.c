/* The names of an exported folder (see folder_tree.h). */

#include "src/cli/transfer/folder_tree.h"

#include <inttypes.h>

#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/cli/transfer/folder_names.h"
#include "src/os/platform.h"

static struct bytes name_of(const void *entry)
{
    return text_bytes(((const struct folder_entry *)entry)->name);
}

void folder_tree_init(struct folder_tree *t, const char *prefix)
{
    static char no_name[] = "";

    *t = (struct folder_tree){
        .prefix = prefix,
        .top = {.name = no_name, .is_folder = true, .is_on_disk = true},
    };
    map_init(&t->by_name, name_of, platform_uptime_ms());
}

void folder_tree_release(struct folder_tree *t)
{
    for (size_t i = 0; i < t->n; i++) {
        xfree(t->entries[i]->name);
        xfree(t->entries[i]->value);
        xfree(t->entries[i]);
    }
    xfree(t->entries);
    map_release(&t->by_name);
    buf_release(&t->problems);
}

struct folder_entry *folder_tree_find(const struct folder_tree *t,
                                      struct bytes name)
{
    return map_find(&t->by_name, name);
}

/* Adding an entry also adds the subfolders above it. */
static struct folder_entry *find_or_add(struct folder_tree *t,
                                        struct bytes name)
{
    if (name.len == 0) {
        return &t->top;
    }
    struct folder_entry *e = folder_tree_find(t, name);

    if (e != nullptr) {
        return e;
    }
    const uint8_t *slash =
        text_find_last((struct bytes){name.data, name.len - 1}, '/');

    e = xcalloc(1, sizeof(*e));
    e->parent = find_or_add(
        t,
        (struct bytes){name.data,
                       slash == nullptr ? 0 : (size_t)(slash - name.data) + 1});
    e->name = xasprintf("%.*s", (int)name.len, (const char *)name.data);
    e->is_folder = text_ends_in(e->name, "/");
    t->entries =
        xgrow(t->entries, &t->cap, t->n + 1, sizeof(struct folder_entry *));
    t->entries[t->n++] = e;
    (void)map_put(&t->by_name, e);
    return e;
}

static int compare_entries(const void *a, const void *b)
{
    return strcmp((*(struct folder_entry *const *)a)->name,
                  (*(struct folder_entry *const *)b)->name);
}

void folder_tree_sort(struct folder_tree *t)
{
    if (t->n > 0) {
        qsort(t->entries, t->n, sizeof(struct folder_entry *), compare_entries);
    }
}

/* --- the names that the keys need --- */

void folder_tree_add_problem(struct folder_tree *t, const char *before,
                             struct bytes name, const char *why)
{
    text_put_shown(&t->problems, text_bytes(before));
    text_put_shown(&t->problems, name);
    buf_printf(&t->problems, ": %s\n", why);
}

/* Return why `name` can be neither a file nor, with its final slash, a folder.
 */
static const char *entry_problem(struct bytes name)
{
    if (name.len > 0 && name.data[name.len - 1] == '/') {
        name.len--;
    }
    return folder_name_problem(name);
}

void folder_tree_add_key(struct folder_tree *t, struct bytes name,
                         struct bytes value)
{
    struct bytes marked = folder_name_marked(name);

    if (name.len == 0 && value.len == 0) {
        return; /* Consul's key for the folder itself */
    }
    if (folder_name_problem(marked) == nullptr) {
        find_or_add(t, marked)->is_executable = true;
        return;
    }
    const char *why =
        value.len == 0 ? entry_problem(name) : folder_name_problem(name);
    struct folder_entry *e = why == nullptr ? find_or_add(t, name) : nullptr;

    t->n_keys++;
    if (e != nullptr && e->is_wanted && !e->is_folder) {
        why = "this key exists twice, with different escapes in its prefix";
    }
    if (why != nullptr) {
        folder_tree_add_problem(t, t->prefix, name, why);
        return;
    }
    if (!e->is_folder) {
        e->value = xmemdup(value.data, value.len);
        e->len = value.len;
    }
    for (; e != nullptr; e = e->parent) {
        e->is_wanted = true;
    }
}

/* Return the first key in the folder at index `i`, which may be the folder's
 * own. The entries must be sorted. */
static const struct folder_entry *example_in(const struct folder_tree *t,
                                             size_t i)
{
    const struct folder_entry *e = t->entries[i];

    while (e->is_folder && ++i < t->n &&
           text_starts_with(name_of(t->entries[i]), e->name)) {
        if (t->entries[i]->is_wanted) {
            e = t->entries[i];
        }
    }
    return e;
}

void folder_tree_check(struct folder_tree *t)
{
    folder_tree_sort(t);
    for (size_t i = 0; i < t->n; i++) {
        const struct folder_entry *e = t->entries[i];
        struct bytes name = name_of(e);

        name.len--;
        const struct folder_entry *file =
            e->is_folder && e->is_wanted ? folder_tree_find(t, name) : nullptr;

        if (file != nullptr && file->is_wanted) {
            AUTO_BUF why = {};

            buf_append_str(&why, "it is also a folder, with keys such as ");
            text_put_shown(&why, text_bytes(t->prefix));
            text_put_shown(&why, name_of(example_in(t, i)));
            folder_tree_add_problem(t, t->prefix, name, buf_cstr(&why));
        }
    }
}

/* --- the list of what exports have made --- */

static int refuse_prefix(const struct folder_tree *t, struct bytes listed,
                         struct errmsg *em)
{
    AUTO_BUF shown = {};

    text_put_shown(&shown, listed);
    (void)errmsg_text(em, ERR_REFUSED,
                      "it holds the files of %s, which an export of %s would "
                      "delete: correct the prefix, or give each prefix a "
                      "folder of its own",
                      buf_cstr(&shown), t->prefix);
    return ERR_REFUSED;
}

/* Mark `name` as ours. `rest` is what follows it in its line of the list.
 * Returns false if no export can have written that line. */
static bool take_listed(struct folder_tree *t, struct bytes name,
                        struct bytes rest)
{
    struct bytes marked = folder_name_marked(name);

    if (folder_name_problem(marked) == nullptr) {
        find_or_add(t, marked)->was_executable = true;
        /* Release 0.9 exports a mark as an empty file, and lists it with the
         * same line. If that file is there, it is ours to delete. */
        struct folder_entry *file = find_or_add(t, name);

        file->is_ours = file->is_in_doubt = true;
        file->planned_size = 0;
        file->planned_crc = crc32c(0, "", 0);
        return true;
    }
    /* We delete what the list names, so it gets the same checks as a key. */
    if (entry_problem(name) != nullptr) {
        return false;
    }
    struct folder_entry *e = find_or_add(t, name);

    e->is_ours = true;
    e->is_in_doubt = rest.len > 0;
    return !e->is_in_doubt ||
           (text_get_u64(text_cut(&rest, '\t'), UINT64_MAX, &e->planned_size) &&
            text_get_hex(rest, &e->planned_crc));
}

struct log_position folder_tree_listed_position(const struct folder_tree *t,
                                                struct bytes list)
{
    struct bytes line = text_cut(&list, '\n');
    struct log_position position = {};
    AUTO_BUF prefix = {};

    if (pair_json_get_key(&prefix, text_cut(&line, '\t')) &&
        text_is(buf_bytes(&prefix), t->prefix)) {
        (void)log_position_parse(line, &position);
    }
    return position;
}

int folder_tree_read_list(struct folder_tree *t, struct bytes list,
                          struct errmsg *em)
{
    AUTO_BUF name = {};
    int rc = 0;

    for (size_t line = 1; rc == 0 && list.len > 0; line++) {
        struct bytes rest = text_cut(&list, '\n');

        buf_reset(&name);
        if (!pair_json_get_key(&name, text_cut(&rest, '\t')) ||
            (line > 1 && !take_listed(t, buf_bytes(&name), rest))) {
            rc = errmsg_text(em, ERR_DAMAGED,
                             "line %zu of " FOLDER_LIST " is damaged: delete "
                             "that list and the exported files, and export "
                             "again",
                             line);
        } else if (line == 1 && !text_is(buf_bytes(&name), t->prefix)) {
            rc = refuse_prefix(t, buf_bytes(&name), em);
        }
    }
    return rc;
}

static void put_name(struct buf *list, const char *name)
{
    pair_json_put_member(list, '{', "key", text_bytes(name));
    buf_append_byte(list, '}');
}

void folder_tree_put_list(const struct folder_tree *t, bool has_missing,
                          struct buf *list)
{
    put_name(list, t->prefix);
    buf_printf(list, "\t%s\n", log_position_print(t->position).text);
    for (size_t i = 0; i < t->n; i++) {
        const struct folder_entry *e = t->entries[i];

        if (!e->is_ours && !(has_missing && e->is_missing)) {
            continue;
        }
        put_name(list, e->name);
        if (!e->is_ours && !e->is_folder) {
            buf_printf(list, "\t%zu\t%08" PRIx32, e->len,
                       crc32c(0, e->value, e->len));
        }
        buf_append_byte(list, '\n');
        if (e->was_executable || e->is_executable) {
            AUTO_FREE char *mark = xasprintf("%s" FOLDER_MARK, e->name);

            put_name(list, mark);
            buf_append_byte(list, '\n');
        }
    }
}
