/* Compares --members lists (see member_lists.h). Like the nodes themselves, we
 * treat two lists as equal if they have the same URLs. */

#include "src/diagnosis/member_lists.h"

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"

struct seat_list member_lists_read(const struct node_status *st)
{
    struct seat_list list = {};
    AUTO_BUF text = {};
    AUTO_BUF shown = {};

    if (st != nullptr &&
        json_value_string(node_status_field(st, "list"), &text)) {
        text_put_shown(&shown, buf_bytes(&text));
        if (seat_list_parse(buf_cstr(&shown), &list, nullptr) < 0) {
            ASSERT(list.n == 0);
        }
    }
    return list;
}

const struct survey_member *member_lists_holder(const struct survey *s,
                                                const char *url)
{
    for (size_t i = 0; i < s->n_members; i++) {
        if (strcmp(s->members[i].listed.url, url) == 0) {
            return &s->members[i];
        }
    }
    return nullptr;
}

/* Return whether `list` names a node that is not a full member. Such a node is
 * either not in the cluster, or is a guest that is still waiting for its
 * vote. */
static bool has_outsider(const struct survey *s, const struct seat_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct survey_member *m =
            member_lists_holder(s, list->items[i].url);

        if (m == nullptr || m->listed.is_guest) {
            return true;
        }
    }
    return false;
}

/* Return whether `m` has replaced one of the nodes in `list`. We assume so if
 * `list` is out of date: it lacks `m`, and names a node that is not a full
 * member. In addition, m's own list must be up to date in both respects. */
static bool is_successor(const struct survey *s, const struct survey_member *m,
                         const struct seat_list *list)
{
    if (seat_list_find(list, m->listed.url) != nullptr ||
        !has_outsider(s, list)) {
        return false;
    }
    AUTO(seat_list_release) struct seat_list own = member_lists_read(m->status);

    return seat_list_find(&own, m->listed.url) != nullptr &&
           !has_outsider(s, &own);
}

/* Return the index of a member that has replaced one of the nodes in `list`, or
 * s->n_members if there is none. */
static size_t find_successor(const struct survey *s,
                             const struct seat_list *list)
{
    size_t i = 0;

    while (i < s->n_members && !is_successor(s, &s->members[i], list)) {
        i++;
    }
    return i;
}

uint64_t member_lists_count_vacant(const struct survey *s)
{
    AUTO(seat_list_release)
    struct seat_list list = member_lists_read(s->leader);
    uint64_t n = s->leader == nullptr ? 0 : s->leader->vacant;

    if (find_successor(s, &list) < s->n_members) {
        for (size_t i = 0; i < s->n_members && n > 0; i++) {
            const struct listed_member *m = &s->members[i].listed;

            n -= !m->is_guest && seat_list_find(&list, m->url) == nullptr;
        }
    }
    return n;
}

/* --- warnings --- */

static bool are_equal(const struct seat_list *a, const struct seat_list *b)
{
    return seat_list_hash(a) == seat_list_hash(b);
}

/* Return whether lists[i] is non-empty and differs from all earlier lists. */
static bool is_first_of_its_kind(const struct seat_list *lists, size_t i)
{
    for (size_t j = 0; j < i; j++) {
        if (are_equal(&lists[i], &lists[j])) {
            return false;
        }
    }
    return lists[i].n > 0;
}

/* Append one line naming all members whose --members equals `list`. lists[i] is
 * the list that member i uses. */
static void put_group(struct buf *b, const struct survey *s,
                      const struct seat_list *lists,
                      const struct seat_list *list)
{
    size_t successor = find_successor(s, list);
    const char *before = "--members on ";

    for (size_t i = 0; i < s->n_members; i++) {
        if (are_equal(&lists[i], list)) {
            buf_printf(b, "%s%s", before, s->members[i].listed.label);
            before = ", ";
        }
    }
    if (successor < s->n_members) {
        buf_printf(b,
                   " lacks member %s. To keep that member, change the list to ",
                   s->members[successor].listed.label);
        seat_list_print(&lists[successor], b);
    } else {
        buf_append_str(b, " is ");
        seat_list_print(list, b);
    }
    buf_append_byte(b, '\n');
}

void member_lists_put_warnings(struct buf *b, const struct survey *s)
{
    AUTO_FREE struct seat_list *lists = xcalloc(s->n_members, sizeof(*lists));
    size_t n_kinds = 0;

    for (size_t i = 0; i < s->n_members; i++) {
        lists[i] = member_lists_read(s->members[i].status);
        n_kinds += is_first_of_its_kind(lists, i);
    }
    if (n_kinds > 1) {
        buf_append_str(b, "the lists differ: give all machines the same "
                          "--members, and restart them one at a time\n");
        for (size_t i = 0; i < s->n_members; i++) {
            if (is_first_of_its_kind(lists, i)) {
                put_group(b, s, lists, &lists[i]);
            }
        }
    }
    for (size_t i = 0; i < s->n_members; i++) {
        seat_list_release(&lists[i]);
    }
}
