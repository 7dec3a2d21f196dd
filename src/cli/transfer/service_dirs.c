/* When root creates a member, new_cluster_write gives the files the same owner
 * as their directory. So we only have to set the owner of that directory. See
 * service_dirs.h. */

#include "src/cli/transfer/service_dirs.h"

#include <errno.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/cli/terminal.h"
#include "src/os/vfs.h"
#include "src/server/empty_dir_check.h"

/* The Debian package's systemd unit runs as this user. */
#define SERVICE_USER "raftexample"

/* --- setting the owner --- */

static bool is_empty(const char *dir)
{
    AUTO(vfs_names_release) struct vfs_names names = {};
    bool has_files = vfs_list_sorted(vfs_posix(), dir, &names) < 0;

    for (size_t i = 0; i < names.n; i++) {
        has_files |= strcmp(names.names[i], "lost+found") != 0;
    }
    return !has_files;
}

/* A directory that root has just created or mounted belongs to root, so the
 * service could not write to it. We hand it over only while it is empty,
 * because a directory with other files may have other uses. */
static int give_to_service(const char *dir, struct errmsg *em)
{
    const struct passwd *user = getpwnam(SERVICE_USER);
    struct stat st;

    if (geteuid() != 0 || user == nullptr || stat(dir, &st) < 0 ||
        st.st_uid != 0) {
        return 0;
    }
    if (!is_empty(dir)) {
        log_warn(&command_logger,
                 "%s belongs to root, but the service runs as " SERVICE_USER
                 ": before you start it, run chown -R " SERVICE_USER ": %s",
                 dir, dir);
        return 0;
    }
    if (chown(dir, user->pw_uid, user->pw_gid) < 0) {
        return errmsg_set(em, -errno, "give %s to the user " SERVICE_USER, dir);
    }
    return 0;
}

/* Create `dir` and any missing parents. Each new directory gets the same owner
 * as its parent. If that is root, it goes to the service's user instead. */
static int make_dir(const char *dir, struct errmsg *em)
{
    char *parent = vfs_parent(dir);
    int rc = vfs_exists(vfs_posix(), parent) ? 0 : make_dir(parent, em);

    xfree(parent);
    rc = rc < 0 ? rc : vfs_make_dirs(vfs_posix(), dir, em);
    if (rc < 0) {
        return rc;
    }
    rc = vfs_posix_give_to_owner(dir);
    if (rc < 0) {
        return errmsg_set(em, rc, "change the owner of %s", dir);
    }
    return give_to_service(dir, em);
}

static int provide_dir(const char *dir, struct errmsg *em)
{
    return vfs_exists(vfs_posix(), dir) ? give_to_service(dir, em)
                                        : make_dir(dir, em);
}

int service_dirs_make(const struct command_line *c, const struct options *o,
                      struct errmsg *em)
{
    if (!c->credentials.env_file.is_of_node) {
        return 0;
    }
    int rc = provide_dir(o->data_dir, em);

    if (rc < 0 || o->given.wal_dir == nullptr) {
        return rc;
    }
    return provide_dir(o->given.wal_dir, em);
}

/* --- checking the location --- */

/* A flag or an environment variable can override the directory in the settings
 * file. That is fine for a trial run, but the service won't find the data
 * there, so we warn. */
static void compare(const char *used, const char *of_service,
                    const char *variable, const char *path)
{
    if (strcmp(used, of_service) != 0) {
        log_warn(&command_logger,
                 "a service with the settings in %s uses %s, not %s: to start "
                 "it from the new member, set %s there",
                 path, of_service, used, variable);
    }
}

int service_dirs_check(const struct command_line *c, const struct options *o,
                       struct errmsg *em)
{
    const struct env_file *f = &c->credentials.env_file;
    const char *path = c->credentials.env_path;
    const char *data = env_file_get(f, ENV_FILE_DATA_DIR);
    const char *wal = env_file_get(f, ENV_FILE_WAL_DIR);

    if (!f->is_of_node) {
        return 0;
    }
    if (data == nullptr && strcmp(o->data_dir, ENV_FILE_SERVICE_DIR) == 0) {
        (void)printf("%s does not set " ENV_FILE_DATA_DIR ", so the directory "
                     "is that of the package's service, %s\n",
                     path, o->data_dir);
    }
    data = data != nullptr ? data : ENV_FILE_SERVICE_DIR;
    compare(o->data_dir, data, ENV_FILE_DATA_DIR, path);
    int rc = empty_start_check_volume(o->data_dir, "/etc/fstab", em);

    if (rc < 0 || o->given.wal_dir == nullptr) {
        return rc;
    }
    compare(o->given.wal_dir, wal != nullptr ? wal : data, ENV_FILE_WAL_DIR,
            path);
    return empty_start_check_volume(o->given.wal_dir, "/etc/fstab", em);
}
