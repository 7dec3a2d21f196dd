/* A program may use any name without our prefix, even one that the library has
 * inside, and may call functions that our own sources must not call. This one
 * does both, while it encodes a message and decodes it again. */

#include <etcdraft/etcdraft.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ASSERT(cond)      "mine"
#define ARRAY_LEN(a)      "mine"
#define container_of(...) "mine"

void *xmalloc(int how_often);
int raft_init(void);
int buf_init(void);

void *xmalloc(int how_often)
{
    return calloc((size_t)how_often, 1);
}

int raft_init(void)
{
    return 1;
}

int buf_init(void)
{
    return 2;
}

int main(void)
{
    struct etcdraft_message m = {.type = ETCDRAFT_MSG_APP, .to = 1, .from = 2};
    struct etcdraft_message back = {0};
    char text[32];

    etcdraft_entries_take(
        &m.entries,
        etcdraft_entry_new(ETCDRAFT_ENTRY_NORMAL,
                           (struct etcdraft_bytes){(const uint8_t *)"x", 1}));
    size_t len = etcdraft_message_size(&m);
    uint8_t *wire = xmalloc((int)len);
    if (etcdraft_message_encode(&m, wire) != wire + len) {
        return 1;
    }
    int rc = etcdraft_message_decode((struct etcdraft_bytes){wire, len}, &back);
    if (rc < 0) {
        (void)fprintf(stderr, "decode: %s\n", etcdraft_err_str(rc));
        return 1;
    }
    strcpy(text, etcdraft_message_type_name(back.type));
    printf("%s from %d with %d entries, %d %s\n", text, (int)back.from,
           (int)back.entries.len, atoi("7") + raft_init() + buf_init(),
           ASSERT(0));
    etcdraft_message_release(&m);
    etcdraft_message_release(&back);
    free(wire);
    return 0;
}
