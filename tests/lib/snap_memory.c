/* Reads the data of a snapshot into memory (see snap_memory.h). */

#include "tests/lib/snap_memory.h"

#include "src/base/alloc.h"
#include "tests/lib/memory_file.h"

int snap_memory_take(struct raft_snapshot *s, struct errmsg *em)
{
    struct raft_snapshot_reader reader = {.snap = s};

    if (s->file == NULL) {
        return 0;
    }
    size_t len = (size_t)s->file_len;
    uint8_t *data = xmalloc(len);
    int64_t n = raft_snapshot_read(&reader, data, len, em);

    if (n < 0) {
        xfree(data);
        return (int)n;
    }
    ASSERT((size_t)n == len);
    s->file->ops->close(s->file);
    s->file = NULL;
    s->preface_len = 0;
    s->data = data;
    s->len = len;
    return 0;
}

static int take(struct raft_snapshot **s, struct errmsg *em)
{
    int rc = snap_memory_take(*s, em);

    if (rc < 0) {
        raft_snapshot_unref(*s);
        *s = NULL;
    }
    return rc;
}

int snap_memory_copy(const struct raft_snapshot *s, struct raft_snapshot **out,
                     struct errmsg *em)
{
    ASSERT(raft_snapshot_is_whole(s));
    size_t size = raft_snapshot_size(s);
    uint8_t *p = xmalloc(size);
    int rc = s->file->ops->read(s->file, p, size, 0, em);

    if (rc == 0) {
        rc = raft_snapshot_decode((struct bytes){p, size}, out);
    }
    xfree(p);
    return rc;
}

int snap_memory_load(struct snapshotter *s, uint64_t term, uint64_t index,
                     struct raft_snapshot **out, struct errmsg *em)
{
    int rc = snapshotter_load(
        s, (struct entry_id){.term = term, .index = index}, out, em);

    return rc < 0 ? rc : take(out, em);
}

int snap_memory_check(struct bytes bytes, uint64_t term, uint64_t index,
                      struct raft_snapshot **out, const char **why)
{
    struct memory_file *f = memory_file_new();
    struct raft_file *file = memory_file_raft(f);

    memory_file_set(f, bytes);
    int rc = snapshot_file_check(
        &file, bytes.len, (struct entry_id){.term = term, .index = index}, out,
        why, NULL);

    if (file != NULL) {
        file->ops->close(file);
    }
    return rc < 0 ? rc : take(out, NULL);
}
