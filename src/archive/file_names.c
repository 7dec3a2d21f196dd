/* Prints and parses the names of archive files (see file_names.h). We can also
 * follow the names backwards, to check that a state can be restored from a
 * base. */

#include "src/archive/file_names.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/objstore/objstore.h"
#include "src/os/time_text.h"

/* Templates for timestamps, in which each 0 stands for a digit. File names use
 * no colons, because some file systems do not allow them. */
#define TIME_USUAL "0000-00-00T00:00:00Z"
#define TIME_NEW   "00000000T000000Z"
#define TIME_OLD   "0000-00-00T00-00-00Z"

#define PRI_POINT "%" PRIu64 "-%016" PRIx64

/* Fill in a timestamp. `out` holds one of the templates above, and we replace
 * each 0 in it with the next digit from `in`. */
static void copy_digits(const char *in, char *out)
{
    for (; *out != '\0'; out++) {
        if (*out == '0') {
            in += strcspn(in, "0123456789");
            *out = *in++;
        }
    }
}

/* --- printing names --- */

static const char *name_time(int64_t second, char out[sizeof(TIME_NEW)])
{
    char usual[TIME_TEXT_SIZE];

    time_text_print(second, usual);
    memcpy(out, TIME_NEW, sizeof(TIME_NEW));
    copy_digits(usual, out);
    return out;
}

char *archive_folder_name(const char *cluster, uint64_t member, int64_t second,
                          uint32_t chance)
{
    char time[sizeof(TIME_NEW)];

    return xasprintf("%s/%" PRIu64 "-%s-%08" PRIx32, cluster, member,
                     name_time(second, time), chance);
}

char *archive_file_name(const char *folder, const struct archive_file *f)
{
    char since[sizeof(TIME_NEW)];
    char until[sizeof(TIME_NEW)];

    if (f->is_base) {
        return xasprintf("%s/base-%08" PRIu64 "-" PRI_POINT "-%s.gz", folder,
                         f->number, f->to.revision, f->to.sum,
                         name_time(f->until, until));
    }
    return xasprintf(
        "%s/changes-%08" PRIu64 "-" PRI_POINT "-" PRI_POINT "-%s-%s.gz", folder,
        f->number, f->from.revision, f->from.sum, f->to.revision, f->to.sum,
        name_time(f->since, since), name_time(f->until, until));
}

/* --- parsing names --- */

static bool get_time(struct bytes text, const char *form, int64_t *out)
{
    char usual[] = TIME_USUAL;

    if (text.len != strlen(form)) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        bool is_digit = text.data[i] >= '0' && text.data[i] <= '9';

        if (form[i] == '0' ? !is_digit : text.data[i] != (uint8_t)form[i]) {
            return false;
        }
    }
    copy_digits((const char *)text.data, usual);
    return time_text_parse(text_bytes(usual), 0, out) && *out >= 0;
}

static bool cut_revision(struct bytes *in, uint64_t *out)
{
    return text_get_u64(text_cut(in, '-'), ARCHIVE_REVISION_MAX, out);
}

static bool cut_point(struct bytes *in, struct point *out)
{
    return cut_revision(in, &out->revision) &&
           text_get_hex(text_cut(in, '-'), &out->sum);
}

static bool parse_new_name(struct bytes in, struct archive_file *f)
{
    if (!cut_revision(&in, &f->number) || !cut_point(&in, &f->from)) {
        return false;
    }
    f->to = f->from;
    if (f->is_base) {
        return get_time(in, TIME_NEW, &f->until);
    }
    if (!cut_point(&in, &f->to) || f->to.revision < f->from.revision) {
        return false;
    }
    return get_time(text_cut(&in, '-'), TIME_NEW, &f->since) &&
           get_time(in, TIME_NEW, &f->until);
}

static bool parse_old_name(struct bytes in, struct archive_file *f)
{
    *f = (struct archive_file){
        .name = f->name, .is_base = f->is_base, .is_old = true};
    if (!cut_revision(&in, &f->from.revision)) {
        return false;
    }
    f->to = f->from;
    return f->is_base ? get_time(in, TIME_OLD, &f->until) : in.len == 0;
}

int64_t archive_folder_second(const char *folder)
{
    struct bytes in = text_bytes(folder + archive_folder_len(folder));
    int64_t second;

    (void)text_cut(&in, '-'); /* skip the member's id */
    return get_time(text_cut(&in, '-'), TIME_NEW, &second) ? second : 0;
}

size_t archive_folder_len(const char *name)
{
    const char *slash = strrchr(name, '/');

    return slash == nullptr ? 0 : (size_t)(slash - name);
}

size_t archive_count_folders(const char *name)
{
    size_t n = 0;

    for (; *name != '\0'; name++) {
        n += *name == '/';
    }
    return n;
}

bool archive_is_below(const char *name, const char *top)
{
    size_t len = strlen(top);

    return strncmp(name, top, len) == 0 &&
           (len == 0 || name[len] == '\0' || name[len] == '/');
}

bool archive_file_parse(const char *name, struct archive_file *out)
{
    const char *slash = strrchr(name, '/');
    struct bytes in = text_bytes(slash == nullptr ? name : slash + 1);
    struct bytes kind = text_cut(&in, '-');

    *out =
        (struct archive_file){.name = name, .is_base = text_is(kind, "base")};
    if ((!out->is_base && !text_is(kind, "changes")) ||
        in.len < strlen(".gz") || !text_ends_in(name, ".gz")) {
        return false;
    }
    in.len -= strlen(".gz");
    return parse_new_name(in, out) || parse_old_name(in, out);
}

bool archive_is_cluster(struct bytes name)
{
    size_t n = 0;

    while (n < name.len && name.data[n] != '\0' &&
           strchr("0123456789abcdef", name.data[n]) != nullptr) {
        n++;
    }
    return n == name.len && n == CLUSTER_ID_TEXT_SIZE - 1;
}

void archive_files_parse(const struct objstore_listing *l,
                         struct archive_files *out)
{
    *out = (struct archive_files){xcalloc(l->n + 1, sizeof(*out->items)), 0};
    for (size_t i = 0; i < l->n; i++) {
        if (archive_file_parse(l->items[i].name, &out->items[out->n])) {
            out->items[out->n++].size = l->items[i].size;
        }
    }
}

void archive_files_release(struct archive_files *files)
{
    xfree(files->items);
    *files = (struct archive_files){};
}

/* --- following names back to a base --- */

static int compare_ends(const void *a, const void *b)
{
    uint64_t x = ((const struct archive_file *)a)->to.revision;
    uint64_t y = ((const struct archive_file *)b)->to.revision;

    return (x > y) - (x < y);
}

/* Return the index of the first file that ends at `revision` or later. */
static size_t first_ending(const struct archive_files *sorted,
                           uint64_t revision)
{
    size_t low = 0;

    for (size_t high = sorted->n; low < high;) {
        size_t middle = low + (high - low) / 2;

        if (sorted->items[middle].to.revision < revision) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool are_of_one_process(const struct archive_file *a,
                               const struct archive_file *b)
{
    return strncmp(a->name, b->name, archive_folder_len(b->name) + 1) == 0;
}

/* Return whether the process that wrote `f` may have added more lines at the
 * same revision in a later file. We ignore files that the search has already
 * visited. */
static bool is_continued(const struct archive_files *sorted,
                         const struct archive_file *f)
{
    bool is = false;

    for (size_t i = first_ending(sorted, f->to.revision); !is && i < sorted->n;
         i++) {
        const struct archive_file *next = &sorted->items[i];

        is = next->size > 0 && next->from.revision <= f->to.revision &&
             !point_equal(next->from, next->to) && are_of_one_process(next, f);
    }
    return is;
}

/* Return whether the process that wrote `f` also wrote a base at a point inside
 * `f`.
 *
 * Changes to users create no revision, so we must be careful at both ends. A
 * base at the first revision of `f` may belong to the previous file, and a base
 * at the last revision may belong to the next file. Such a base only counts if
 * there is no such file. */
static bool has_base_within(const struct archive_files *sorted,
                            const struct archive_file *f)
{
    for (size_t i = first_ending(sorted, f->from.revision);
         i < sorted->n && sorted->items[i].to.revision <= f->to.revision; i++) {
        const struct archive_file *b = &sorted->items[i];

        if (b->is_base && are_of_one_process(b, f) &&
            (b->to.revision < f->to.revision || !is_continued(sorted, f)) &&
            (b->to.revision > f->from.revision || f->from.sum == 0 ||
             point_is_first(f->from))) {
            return true;
        }
    }
    return false;
}

bool archive_files_have_base(const struct archive_files *files, struct point p)
{
    AUTO(archive_files_release)
    struct archive_files sorted = {xcalloc(files->n + 1, sizeof(*files->items)),
                                   0};
    AUTO_FREE struct point *todo = xcalloc(files->n + 1, sizeof(*todo));
    size_t n_todo = 0;
    bool has = false;

    for (size_t i = 0; i < files->n; i++) {
        if (files->items[i].to.sum != 0 && files->items[i].size > 0) {
            sorted.items[sorted.n++] = files->items[i];
        }
    }
    qsort(sorted.items, sorted.n, sizeof(*sorted.items), compare_ends);
    for (todo[n_todo++] = p; !has && n_todo > 0;) {
        p = todo[--n_todo];
        has = point_equal(p, POINT_OF_NOTHING);
        for (size_t i = first_ending(&sorted, p.revision);
             !has && i < sorted.n && sorted.items[i].to.revision == p.revision;
             i++) {
            struct archive_file *f = &sorted.items[i];

            if (f->to.sum == p.sum && f->size > 0) {
                f->size = 0; /* mark the file as visited */
                has = f->is_base || has_base_within(&sorted, f);
                todo[n_todo] = f->from;
                n_todo += !point_equal(f->from, p);
            }
        }
    }
    return has;
}
