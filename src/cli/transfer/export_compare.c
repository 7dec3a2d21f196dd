/* See export_compare.h.
 *
 * Some volumes ignore the case of names, so that App.yaml also answers to
 * app.yaml. We would then take one file for two, and delete it as the old one.
 * So we read the names in each folder, and go by their exact spelling. */

#include "src/cli/transfer/export_compare.h"

#include <unistd.h>

#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/transfer/export_disk.h"
#include "src/os/platform.h"

constexpr char NOT_OURS[] =
    "a key needs this name, but no export has made what "
    "is there: move it away";

struct comparison {
    struct export_folder *f;
    struct folder_tree *tree;
    struct place place;
};

static struct bytes without_slash(const struct folder_entry *e)
{
    return (struct bytes){(const uint8_t *)e->name,
                          strlen(e->name) - e->is_folder};
}

static void add_problem(const struct comparison *c,
                        const struct folder_entry *e, const char *why)
{
    folder_tree_add_problem(c->tree, c->f->path, without_slash(e), why);
}

static bool has_kind(const struct folder_entry *e, const struct stat *st)
{
    return e->is_folder ? S_ISDIR(st->st_mode) : S_ISREG(st->st_mode);
}

/* --- what is left of earlier exports --- */

/* Note which entries of `folder` exist. */
static int find_names(struct comparison *c, const struct folder_entry *folder)
{
    int fd = disk_open_folder(c->f, text_bytes(folder->name));
    AUTO_BUF names = {};
    AUTO_BUF path = {};
    int rc = fd < 0 ? fd : disk_read_names(fd, ".", &names);

    for (struct bytes rest = buf_bytes(&names); rest.len > 0;) {
        buf_reset(&path);
        buf_printf(&path, "%s%s/", folder->name, text_cut(&rest, '\0').data);
        /* The name may be in the tree as a folder, and as a file. */
        for (int i = 0; i < 2; i++, path.len--) {
            struct folder_entry *e =
                folder_tree_find(c->tree, buf_bytes(&path));

            if (e != nullptr) {
                e->is_on_disk = true;
            }
        }
    }
    disk_close(fd);
    return rc == -ENOENT ? 0 : rc;
}

/* Return whether a file is the one that a crashed export meant to write. */
static bool is_as_planned(const struct folder_entry *e, const struct place *p,
                          const struct stat *st)
{
    AUTO_BUF content = {};

    return (uint64_t)st->st_size == e->planned_size &&
           disk_read_file(p->parent, p->name, &content) == 0 &&
           crc32c(0, content.data, content.len) == e->planned_crc;
}

/* Check that an entry of the list still exists. If somebody has replaced it,
 * for example by a link, it is no longer ours. */
static int check_ours(struct comparison *c, struct folder_entry *e)
{
    struct stat st = {};
    int rc = e->is_on_disk ? place_find(&c->place, c->f, e->name) : -ENOENT;

    rc = rc < 0 ? rc : place_stat(&c->place, &st);
    e->is_ours = rc == 0 && has_kind(e, &st) &&
                 (!e->is_in_doubt || is_as_planned(e, &c->place, &st));
    e->inode = st.st_ino;
    return rc == -ENOENT ? 0 : rc;
}

static int look_at(struct comparison *c, struct folder_entry *e)
{
    int rc = e->is_ours ? check_ours(c, e) : 0;

    return rc == 0 && e->is_folder && e->is_on_disk ? find_names(c, e) : rc;
}

/* --- names that are taken --- */

/* A key may turn from a file into a folder, or back. Return whether we may
 * delete the file or folder `name`, with all that it holds, and mark it as in
 * the way. `name` has no slash at its end. */
static bool can_clear(struct comparison *c, struct buf *name)
{
    struct folder_entry *e = folder_tree_find(c->tree, buf_bytes(name));
    AUTO_BUF names = {};
    bool ok;

    if (e == nullptr || !e->is_ours) {
        buf_append_byte(name, '/');
        e = folder_tree_find(c->tree, buf_bytes(name));
    }
    if (e == nullptr || !e->is_ours || e->is_wanted) {
        return false;
    }
    e->is_in_way = true;
    if (!e->is_folder) {
        return true;
    }
    ok = place_find(&c->place, c->f, e->name) == 0 &&
         disk_read_names(c->place.parent, c->place.name, &names) == 0;
    for (struct bytes rest = buf_bytes(&names); ok && rest.len > 0;) {
        struct bytes part = text_cut(&rest, '\0');

        name->len = strlen(e->name);
        buf_append(name, part.data, part.len);
        ok = can_clear(c, name);
    }
    return ok;
}

/* The name of `e` leads to `st`, although its folder does not list it. Return
 * the entry of ours that it stands for, or nullptr. The inode also finds other
 * forms of Unicode, but some volumes make up an inode for each spelling. */
static const struct folder_entry *find_twin(const struct comparison *c,
                                            const struct folder_entry *e,
                                            const struct stat *st)
{
    size_t len = without_slash(e).len;

    for (size_t i = 0; i < c->tree->n; i++) {
        const struct folder_entry *other = c->tree->entries[i];

        if (other->is_ours && other->parent == e->parent &&
            (other->inode == st->st_ino ||
             (without_slash(other).len == len &&
              strncasecmp(other->name, e->name, len) == 0))) {
            return other;
        }
    }
    return nullptr;
}

/* The name of `e` is taken by `st`, which cannot become `e`. */
static void clear_name(struct comparison *c, const struct folder_entry *e,
                       const struct stat *st)
{
    const struct folder_entry *taker = e->is_on_disk ? e : find_twin(c, e, st);
    AUTO_BUF name = {};

    if (taker != nullptr) {
        buf_append(&name, taker->name, without_slash(taker).len);
    }
    if (taker == nullptr || !can_clear(c, &name)) {
        add_problem(c, e,
                    !e->is_on_disk
                        ? "this volume cannot tell this name from another one "
                          "in its folder: rename one of them"
                    : S_ISDIR(st->st_mode)
                        ? "a key needs the name of this folder, but not all of "
                          "it is from an export: move it away"
                        : NOT_OURS);
    }
}

/* --- the entries that the keys need --- */

static bool has_value(const struct folder_entry *e, const struct place *p,
                      const struct stat *st)
{
    AUTO_BUF content = {};

    return (uint64_t)st->st_size == e->len &&
           disk_read_file(p->parent, p->name, &content) == 0 &&
           bytes_equal(buf_bytes(&content), (struct bytes){e->value, e->len});
}

/* Whoever may read an executable file may also run it. */
static void set_executable(struct folder_entry *e)
{
    if (e->is_executable && (e->access.mode & S_IXUSR) == 0) {
        e->access.mode |= S_IXUSR | (e->access.mode & 0044) >> 2;
    } else if (!e->is_executable && e->was_executable) {
        e->access.mode &= ~(mode_t)0111;
    }
}

/* A file that already has the right content may come from the tool that has
 * deployed it so far. We take it over with its folders, or else we would have
 * to refuse its first change. */
static void compare_file(struct comparison *c, struct folder_entry *e,
                         const struct stat *st)
{
    bool is_equal = has_value(e, &c->place, st);

    if (!e->is_ours && !is_equal) {
        add_problem(c, e, NOT_OURS);
        return;
    }
    if (!e->is_ours) {
        e->was_executable = true; /* so that its mode follows the keys */
        for (struct folder_entry *up = e; up != nullptr; up = up->parent) {
            up->is_ours = true;
        }
    }
    set_executable(e);
    e->is_missing = !is_equal || e->access.mode != disk_access_of(st).mode;
    if (!e->is_missing) {
        e->was_executable = e->is_executable;
        c->f->n_unchanged++;
    }
}

static int compare_wanted(struct comparison *c, struct folder_entry *e)
{
    struct stat st;
    int rc =
        e->parent->is_missing ? -ENOENT : place_find(&c->place, c->f, e->name);

    rc = rc < 0 ? rc : place_stat(&c->place, &st);
    if (rc == 0 && e->is_on_disk && has_kind(e, &st)) {
        e->access = disk_access_of(&st);
        if (!e->is_folder) {
            compare_file(c, e, &st);
        }
        return 0;
    }
    e->is_missing = true;
    e->access = disk_access_inside(e->parent->access, e->is_folder);
    set_executable(e);
    if (rc == 0) {
        e->is_cleared = true;
        clear_name(c, e, &st);
    }
    return rc == -ENOENT ? 0 : rc;
}

/* --- changes that would fail --- */

/* Check that we will be able to make, replace or delete `e`. An old subfolder
 * may simply stay, unless it is in the way. */
static int check_change(struct comparison *c, struct folder_entry *e)
{
    bool must_go =
        e->is_ours && !e->is_wanted && (!e->is_folder || e->is_in_way);

    if (!must_go && (!e->is_missing || e->parent->is_missing)) {
        return 0;
    }
    int rc = place_find(&c->place, c->f, e->name);

    if (rc == 0 && faccessat(c->place.parent, ".", W_OK, 0) < 0) {
        add_problem(c, e, err_str(-errno));
    } else if (rc == 0 && e->is_ours &&
               platform_is_mount_point(c->place.parent, c->place.name)) {
        add_problem(c, e,
                    "it is a mount point, which cannot be replaced or deleted: "
                    "mount the folder that holds it instead");
    }
    return rc;
}

static int compare_if_wanted(struct comparison *c, struct folder_entry *e)
{
    return e->is_wanted ? compare_wanted(c, e) : 0;
}

static int for_each(struct comparison *c, const char *step,
                    int (*visit)(struct comparison *, struct folder_entry *),
                    struct errmsg *em)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->tree->n; i++) {
        struct folder_entry *e = c->tree->entries[i];

        meter_count(&progress_line, step, i, c->tree->n, "files");
        rc = disk_report(c->f, visit(c, e), e->name, em);
    }
    return rc;
}

int export_compare(struct export_folder *f, struct errmsg *em)
{
    struct comparison c = {.f = f, .tree = &f->tree, .place.parent = -1};
    struct stat st = {};
    int rc = disk_result(fstat(f->fd, &st));

    f->tree.top.access = disk_access_of(&st);
    rc = disk_report(f, rc < 0 ? rc : find_names(&c, &f->tree.top), "", em);
    rc = rc < 0 ? rc : for_each(&c, "checking", look_at, em);
    rc = rc < 0 ? rc : for_each(&c, "comparing", compare_if_wanted, em);
    rc = rc < 0 ? rc : for_each(&c, "checking", check_change, em);
    place_release(&c.place);
    if (rc == 0 && f->tree.problems.len > 0) {
        return errmsg_text(em, ERR_REFUSED,
                           "the files above cannot be written, so nothing was "
                           "changed");
    }
    return rc;
}
