/* Goal: any text is refused as the name or the head of a file in an archive, or
 * means the same after it was printed again. */

#include "src/archive/file_head.h"
#include "src/archive/file_names.h"
#include "src/base/alloc.h"
#include "tests/fuzz/lib/fuzz.h"

static void try_name(struct bytes text)
{
    char *name = xasprintf("%.*s", (int)text.len, (const char *)text.data);
    struct archive_file f;
    struct archive_file again;

    if (archive_file_parse(name, &f) && !f.is_old) {
        char *printed = archive_file_name("a", &f);

        ASSERT(archive_file_parse(printed, &again));
        ASSERT(point_equal(f.from, again.from) && point_equal(f.to, again.to));
        ASSERT(f.since == again.since && f.until == again.until);
        xfree(printed);
    }
    xfree(name);
}

static void try_head(struct bytes text)
{
    struct file_head h;
    struct file_head again;
    struct buf printed;

    if (file_head_parse(text, &h)) {
        buf_init(&printed, BUF_UNLIMITED);
        file_head_print(&printed, &h);
        ASSERT(file_head_is(buf_bytes(&printed)));
        ASSERT(file_head_parse(buf_bytes(&printed), &again));
        ASSERT(h.keep_s == again.keep_s && h.member == again.member);
        ASSERT(corrections_equal(&h.corrections, &again.corrections));
        file_head_release(&again);
        file_head_release(&h);
        buf_release(&printed);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (len > 0) {
        try_name((struct bytes){data, len});
        try_head((struct bytes){data, len});
    }
    return 0;
}
