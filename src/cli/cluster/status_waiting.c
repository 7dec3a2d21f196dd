/* We may ask several nodes, and hear about the same waiting node from each. We
 * identify it by its peer URL, and keep only the first report. See
 * status_waiting.h. */

#include "src/cli/cluster/status_waiting.h"

#include "src/base/alloc.h"
#include "src/cli/cluster/member_lists.h"

static bool has_url(const struct waiting_nodes *all, const char *url)
{
    for (size_t i = 0; i < all->n; i++) {
        if (strcmp(all->items[i].url, url) == 0) {
            return true;
        }
    }
    return false;
}

void waiting_nodes_add(struct waiting_nodes *all, const struct survey *s)
{
    for (size_t i = 0; i < s->n_listed; i++) {
        const struct survey_node *node = &s->listed[i];

        if (has_url(all, node->url)) {
            continue;
        }
        all->items = xrealloc_array(all->items, all->n + 1, sizeof(*node));
        all->items[all->n++] = (struct survey_node){
            xstrdup(node->name), xstrdup(node->url), xstrdup(node->waits_for)};
    }
}

void waiting_nodes_summarize(const struct waiting_nodes *all,
                             struct errmsg *out)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->items[i].waits_for[0] == '\0') {
            (void)errmsg_text(out, 0,
                              "The node that was asked is waiting. To see the "
                              "members, ask %s.",
                              all->items[i].name);
            return;
        }
    }
    if (all->n == 1) {
        (void)errmsg_text(out, 0, "The only node that answers is waiting.");
    } else {
        (void)errmsg_text(out, 0, "All %zu nodes that answer are waiting.",
                          all->n);
    }
}

void waiting_nodes_put_warnings(const struct waiting_nodes *all,
                                const struct survey *s, struct buf *lines)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct survey_node *node = &all->items[i];
        const struct survey_member *m = member_lists_holder(s, node->url);
        bool has_spoken = m != NULL && m->waits_for[0] != '\0';

        if (node->waits_for[0] != '\0' && !has_spoken) {
            buf_printf(lines, "node %s says: %s\n", node->name,
                       node->waits_for);
        }
    }
}

void waiting_nodes_release(struct waiting_nodes *all)
{
    for (size_t i = 0; i < all->n; i++) {
        xfree(all->items[i].name);
        xfree(all->items[i].url);
        xfree(all->items[i].waits_for);
    }
    xfree(all->items);
    *all = (struct waiting_nodes){0};
}
