/* Records where restored data comes from, and recognizes a trial that would
 * serve the clients of the original cluster (see trial_restore.h). */

#include "src/backup/trial_restore.h"

#include <errno.h>

#include "src/backup/local_host.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/node/member_roster.h"
#include "src/node/storage/note_files.h"
#include "src/os/vfs.h"
#include "src/server/options.h"

#define NOTE_NAME    "cluster-name"
#define NOTE_CLIENTS "original-clients"

/* --- the list of client URLs --- */

void original_add_member(struct bytes client_urls, struct buf *out)
{
    if (client_urls.len > 0) {
        buf_append_str(out, out->len > 0 ? " " : "");
        buf_append(out, client_urls.data, client_urls.len);
    }
}

char *original_list_clients(const struct roster *r)
{
    AUTO_BUF list = {};

    for (size_t i = 0; i < roster_size(r); i++) {
        original_add_member(text_bytes(roster_at(r, i).client_urls), &list);
    }
    return list.len > 0 ? xstrdup(buf_cstr(&list)) : nullptr;
}

/* --- the files --- */

/* Each file ends with a newline. If that is missing, a crash has interrupted
 * write_line, and we treat the file like a missing one. */
static int read_line(struct vfs *fs, const char *dir, const char *name,
                     char **out, struct errmsg *em)
{
    char *path = vfs_join(dir, name);
    uint8_t *text;
    size_t len;
    int rc = vfs_read_file(fs, path, MiB, &text, &len, em);

    xfree(path);
    if (rc < 0) {
        return rc == -ENOENT ? 0 : rc;
    }
    if (len > 0 && text[len - 1] == '\n') {
        *out = xasprintf("%.*s", (int)len - 1, (const char *)text);
    }
    xfree(text);
    return 0;
}

static int write_line(struct vfs *fs, const char *dir, const char *name,
                      const char *line, struct errmsg *em)
{
    AUTO_FREE char *path = vfs_join(dir, name);
    int rc = vfs_unlink(fs, path);

    rc = rc == -ENOENT ? 0 : rc;
    if (rc == 0 && line != nullptr) {
        AUTO_FREE char *text = xasprintf("%s\n", line);

        rc = note_write_text(fs, path, text, true);
    }
    return rc < 0 ? errmsg_set(em, rc, "write %s", path) : 0;
}

int original_read(struct vfs *fs, const char *snap_dir,
                  const struct roster *members, struct original *out,
                  struct errmsg *em)
{
    *out = (struct original){};
    int rc = read_line(fs, snap_dir, NOTE_NAME, &out->name, em);

    if (rc == 0) {
        rc = read_line(fs, snap_dir, NOTE_CLIENTS, &out->client_urls, em);
    }
    if (out->client_urls == nullptr && members != nullptr) {
        out->client_urls = original_list_clients(members);
    }
    return rc;
}

int original_write(struct vfs *fs, const char *snap_dir,
                   const struct original *from, struct errmsg *em)
{
    int rc = write_line(fs, snap_dir, NOTE_CLIENTS, from->client_urls, em);

    return rc < 0 ? rc : write_line(fs, snap_dir, NOTE_NAME, from->name, em);
}

void original_release(struct original *from)
{
    xfree(from->name);
    xfree(from->client_urls);
    *from = (struct original){};
}

/* --- recognizing a trial --- */

bool trial_is(const struct original *from, const struct options *o)
{
    const char *name = o->cluster_name == nullptr ? "" : o->cluster_name;

    if (from->client_urls == nullptr) {
        return false;
    }
    if (from->name != nullptr) {
        return strcmp(from->name, name) != 0;
    }
    /* We do not know the original's name, so ours may be the same. We then go
     * by the usual settings of a trial: it has a name, and lists only itself,
     * although the original had several members. */
    return name[0] != '\0' && o->given.members != nullptr &&
           strchr(o->given.members, ',') == nullptr &&
           strchr(from->client_urls, ' ') != nullptr;
}

static bool has_client_port(const struct options *o, uint16_t port)
{
    bool has = o->client_addr.port == port;

    for (size_t i = 0; i < o->more_client_addrs.n; i++) {
        has |= o->more_client_addrs.items[i].port == port;
    }
    return has;
}

/* Return whether clients of `url` may reach us. If its host is this machine, we
 * only compare the ports, because local clients may use any of its addresses.
 * The URLs that we advertise tell us about mapped ports. */
static bool leads_here(const struct addr *url, const struct options *o)
{
    for (size_t i = 0; i < o->n_client_urls; i++) {
        if (addr_compare(url, &o->client_urls[i]) == ADDR_SAME) {
            return true;
        }
    }
    return !url->is_unix && has_client_port(o, url->port) &&
           local_host_check(url) > 0;
}

static int refuse(const struct original *from, const struct options *o,
                  struct bytes url, struct errmsg *em)
{
    AUTO_BUF way = {};

    if (from->name == nullptr || from->name[0] == '\0') {
        buf_append_str(&way, "without --cluster-name");
    } else {
        buf_append_str(&way, "with --cluster-name");
        text_put_shell_word(&way, from->name);
    }
    (void)errmsg_text(em, 0,
                      "this node looks like a trial because of its "
                      "--cluster-name, but clients of the original cluster "
                      "would reach it at %.*s",
                      (int)url.len, (const char *)url.data);
    (void)errmsg_add_advice(em, 0,
                            ": start a trial with another --port. To replace "
                            "that cluster, start it %.80s, or delete "
                            "%.160s/" NOTE_CLIENTS,
                            buf_cstr(&way), o->snap_dir);
    return ERR_INVALID;
}

int trial_check(const struct original *from, const struct options *o,
                struct errmsg *em)
{
    if (!trial_is(from, o)) {
        return 0;
    }
    struct bytes members = text_bytes(from->client_urls);

    while (members.len > 0) {
        struct bytes urls = text_cut(&members, ' ');
        struct bytes url;
        struct addr a;

        while (text_take_element(&urls, &url)) {
            if (addr_parse_url(url, &a, nullptr) == 0 && leads_here(&a, o)) {
                return refuse(from, o, url, em);
            }
        }
    }
    return 0;
}
