/* Tells the user how much a recovery from one member may lose (see
 * survivor_lag.h). */

#include "src/archive/survivor_lag.h"

#include <inttypes.h>

#include "src/archive/legacy_format.h"
#include "src/base/text.h"
#include "src/os/time_text.h"

void last_write_print(struct last_write last, struct buf *out)
{
    char time[TIME_TEXT_SIZE];

    if (last.revision <= 1) {
        buf_append_str(out, last.revision == 0 ? "unknown" : "none");
        return;
    }
    buf_printf(out, "revision %" PRIu64, last.revision);
    if (last.second != 0) {
        time_text_print(last.second, time);
        buf_printf(out, " at %s", time);
    }
}

void survivor_put_age(struct buf *b, int64_t s)
{
    if (s < 120) {
        buf_printf(b, "%d second%s", s < 0 ? 0 : (int)s, s == 1 ? "" : "s");
    } else if (s / 60 < 120) {
        buf_printf(b, "%d minutes", (int)(s / 60));
    } else if (s / 3600 < 48) {
        buf_printf(b, "%.1f hours", (double)s / 3600);
    } else {
        buf_printf(b, "%.1f days", (double)s / 86400);
    }
}

/* Look for a file that we cannot decrypt, and that takes the cluster `id`
 * beyond `revision`. Returns NULL if there is none. */
static const struct archive_file *
find_hidden_after(const struct catalog *c, const char *id, uint64_t revision)
{
    for (size_t i = 0; i < c->hidden.n; i++) {
        const struct archive_file *f = &c->hidden.items[i];

        if (archive_is_below(f->name, id) && f->to.revision > revision) {
            return f;
        }
    }
    return nullptr;
}

void survivor_find_archived(struct vfs *fs, const char *archive,
                            const struct age_keys *keys,
                            const struct cluster_identity *cluster,
                            struct archived_end *out)
{
    char id[CLUSTER_ID_TEXT_SIZE];
    AUTO(catalog_release) struct catalog all = {};
    struct errmsg em;
    uint64_t revision = 0;
    int rc = catalog_open(fs, nullptr, keys, archive, &all, &em);

    cluster_id_print(cluster, id);
    legacy_measure_files(&all);
    for (size_t i = 0; rc == 0 && all.rc == 0 && i < all.n_files; i++) {
        if (strcmp(all.files[i].folder->head.cluster, id) == 0) {
            revision = max_u64(revision, all.files[i].f.to.revision);
        }
    }
    const struct archive_file *hidden = find_hidden_after(&all, id, revision);

    *out = (struct archived_end){.revision = revision};
    if (rc < 0) {
        out->why = em;
    } else if (all.read_rc < 0) {
        out->why = all.why;
    } else if (hidden != nullptr) {
        (void)catalog_refuse_hidden(&all, hidden, &out->why);
    } else if (revision == 0) {
        (void)errmsg_text(&out->why, 0,
                          "it has no readable files of this cluster");
    }
}

void survivor_describe(struct last_write last, int64_t now, const char *archive,
                       const struct age_keys *keys,
                       const struct archived_end *archived, struct buf *out)
{
    buf_append_str(out, "last write of this survivor: ");
    last_write_print(last, out);
    if (last.second != 0) {
        buf_append_str(out, ", ");
        survivor_put_age(out, now - last.second);
        buf_append_str(out, " ago");
    }
    if (archive == nullptr) {
        return;
    }
    if (archived->revision > last.revision) {
        buf_printf(out, "\nthe archive has more, up to revision %" PRIu64,
                   archived->revision);
    } else if (archived->why.text[0] != '\0') {
        buf_printf(out,
                   "\nthe archive could not be compared, and may have more: %s",
                   archived->why.text);
    } else {
        buf_append_str(out, "\nthe archive has no newer changes");
        return;
    }
    buf_append_str(out, ". To see how to restore it: raftexample archive");
    text_put_shell_word(out, archive);
    age_keys_put_flag(out, keys);
}
