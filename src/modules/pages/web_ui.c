/* Embeds the browser pages in the binary (see web_ui.h). Each page is its HTML,
 * followed by its scripts.
 *
 * ccache before 4.10 misses changes of embedded files, hence ccache:disable. */

#include "src/modules/pages/web_ui.h"

static const uint8_t live_page_bytes[] = {
#embed "live_page.html" suffix(, )
#embed "both_pages.js" suffix(, )
#embed "login.js" suffix(, )
#embed "diagnosis_view.js" suffix(, )
#embed "live_overview.js" suffix(, )
#embed "live_plots.js" suffix(, )
#embed "live_raft.js" suffix(, )
#embed "live_page.js" suffix(, )
#embed "page_end.html"
};

static const uint8_t keys_page_bytes[] = {
#embed "keys_page.html" suffix(, )
#embed "both_pages.js" suffix(, )
#embed "login.js" suffix(, )
#embed "diagnosis_view.js" suffix(, )
#embed "node_access.js" suffix(, )
#embed "writes.js" suffix(, )
#embed "focus.js" suffix(, )
#embed "messages.js" suffix(, )
#embed "actions.js" suffix(, )
#embed "members_view.js" suffix(, )
#embed "time_text.js" suffix(, )
#embed "time_view.js" suffix(, )
#embed "tree_view.js" suffix(, )
#embed "text_diff.js" suffix(, )
#embed "readable.js" suffix(, )
#embed "changes_view.js" suffix(, )
#embed "latest_view.js" suffix(, )
#embed "undo_plans.js" suffix(, )
#embed "blame_view.js" suffix(, )
#embed "value_view.js" suffix(, )
#embed "folder_view.js" suffix(, )
#embed "page_url.js" suffix(, )
#embed "copy_buttons.js" suffix(, )
#embed "keys_page.js" suffix(, )
#embed "page_end.html"
};

struct bytes live_page(void)
{
    return (struct bytes){live_page_bytes, sizeof(live_page_bytes)};
}

struct bytes keys_page(void)
{
    return (struct bytes){keys_page_bytes, sizeof(keys_page_bytes)};
}
