/* Reading and writing streams. */

#include "src/lib/member/stream.h"

static bool can_go_on(struct etcdraft_member_stream *s)
{
    if (s->rc == 0 && s->is_stopped != NULL && atomic_load(s->is_stopped)) {
        s->rc = errmsg_set(&s->em, ERR_STOPPED, "the member is being closed");
    }
    return s->rc == 0;
}

int etcdraft_member_put(struct etcdraft_member_stream *to, const void *data,
                        size_t len)
{
    if (!can_go_on(to) || len == 0) {
        return to->rc;
    }
    if (to->from != NULL) {
        to->rc = errmsg_text(&to->em, ERR_INVALID,
                             "etcdraft_member_put needs a stream to write to");
    } else if (to->memory != NULL) {
        to->rc = buf_append(to->memory, data, len);
    } else if (to->sink != NULL) {
        to->rc = to->sink(to->sink_arg, (struct bytes){data, len});
    }
    return to->rc;
}

uint64_t etcdraft_member_left(const struct etcdraft_member_stream *from)
{
    return from->from == NULL
               ? 0
               : raft_snapshot_data_len(from->from->snap) - from->from->pos;
}

int etcdraft_member_get(struct etcdraft_member_stream *from, void *data,
                        size_t len)
{
    uint8_t *p = data;

    if (can_go_on(from) && len > etcdraft_member_left(from)) {
        from->rc = errmsg_text(&from->em, ERR_MALFORMED,
                               "the saved state ends too early");
    }
    while (len > 0 && can_go_on(from)) {
        int64_t n = raft_snapshot_read(from->from, p, len, &from->em);

        if (n <= 0) {
            from->rc = n < 0 ? (int)n : ERR_EOF;
            break;
        }
        p += n;
        len -= (size_t)n;
    }
    return from->rc;
}
