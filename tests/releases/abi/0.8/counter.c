/* A replicated counter that keeps working if one of three machines fails. Each
 * process adds 1 to it every second. Start these commands in three terminals:
 *
 *   ./counter 1 data1 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *   ./counter 2 data2 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *   ./counter 3 data3 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003 */

#include <etcdraft/member.h>

#include <stdio.h>
#include <stdlib.h>

static void apply(void *count, const struct etcdraft_member_command *c)
{
    *(int64_t *)count += *(const char *)c->data;
    etcdraft_member_put(c->answer, count, sizeof(int64_t));
}

static int save(void *count, struct etcdraft_member_stream *to)
{
    return etcdraft_member_put(to, count, sizeof(int64_t));
}

static int load(void *count, struct etcdraft_member_stream *from)
{
    return etcdraft_member_get(from, count, sizeof(int64_t));
}

static void done(void *ctx, const struct etcdraft_member_result *r)
{
    (void)ctx;
    if (r->error == 0) {
        printf("%lld\n", (long long)*(const int64_t *)r->data);
    } else {
        printf("%s\n", r->why);
    }
    fflush(stdout);
}

int main(int argc, char **argv)
{
    int64_t count = 0;
    struct etcdraft_member_options o = {
        .id = argc == 4 ? strtoull(argv[1], NULL, 10) : 0,
        .dir = argc == 4 ? argv[2] : NULL,
        .members = argc == 4 ? argv[3] : NULL,
        .ctx = &count,
        .apply = apply,
        .save = save,
        .load = load,
    };
    struct etcdraft_member *m = etcdraft_member_open(&o);

    while (etcdraft_member_run(m, 1000) == 0) {
        etcdraft_member_write(m, "\1", 1, done, NULL);
    }
    fprintf(stderr, "%s\n", etcdraft_member_why(m));
    etcdraft_member_close(m);
    return 1;
}
