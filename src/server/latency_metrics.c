/* Times the node's work (see latency_metrics.h). Most operations run one at a
 * time, so a start time is enough. Commits overlap, so we keep their start
 * times in a ring buffer. */

#include "src/server/latency_metrics.h"

/* For each histogram, we give the upper bound of its first bucket and the
 * number of buckets. The disk histograms cover 1 ms to 8.2 s, as in etcd. */
#define COMMIT_FIRST_NS 100000
#define APPLY_FIRST_NS  10000
#define N_BUCKETS       16
#define DISK_FIRST_NS   1000000
#define DISK_N_BUCKETS  14

void latency_metrics_init(struct latency_metrics *t)
{
    *t = (struct latency_metrics){};
    histogram_init(&t->commit, COMMIT_FIRST_NS, N_BUCKETS);
    histogram_init(&t->apply, APPLY_FIRST_NS, N_BUCKETS);
    histogram_init(&t->sync, DISK_FIRST_NS, DISK_N_BUCKETS);
    histogram_init(&t->snapshot, DISK_FIRST_NS, DISK_N_BUCKETS);
}

/* A new leader has replaced our entries from `index` on. Stop timing the
 * appends that included any of them. */
static void remove_marks_from(struct latency_metrics *t, uint64_t index)
{
    while (t->n_marks > 0 &&
           t->marks[(t->first_mark + t->n_marks - 1) % LATENCY_METRICS_MARKS]
                   .index >= index) {
        t->n_marks--;
    }
}

/* Record the time of an append. If the ring buffer is full, ignore this append,
 * because the older ones are enough to show that commits are slow. */
static void add_mark(struct latency_metrics *t, uint64_t index)
{
    size_t at = (t->first_mark + t->n_marks) % LATENCY_METRICS_MARKS;

    if (t->n_marks < LATENCY_METRICS_MARKS) {
        t->marks[at].index = index;
        t->marks[at].at_ns = t->now_ns();
        t->n_marks++;
    }
}

static void measure_commits(struct latency_metrics *t, uint64_t index)
{
    uint64_t now = t->now_ns();

    while (t->n_marks > 0 && t->marks[t->first_mark].index <= index) {
        histogram_add(&t->commit, now - t->marks[t->first_mark].at_ns);
        t->first_mark = (t->first_mark + 1) % LATENCY_METRICS_MARKS;
        t->n_marks--;
    }
}

static void on_event(void *ctx, enum node_event e, uint64_t value)
{
    struct latency_metrics *t = ctx;

    switch (e) {
    case NODE_LOG_CUT:
        remove_marks_from(t, value);
        break;
    case NODE_APPENDED:
        add_mark(t, value);
        break;
    case NODE_COMMITTED:
        measure_commits(t, value);
        break;
    case NODE_APPLY_BEGINS:
        t->apply_began_ns = t->now_ns();
        break;
    case NODE_APPLY_ENDS:
        histogram_add(&t->apply, t->now_ns() - t->apply_began_ns);
        break;
    case NODE_WRITE_BEGINS:
        t->write_began_ns = t->now_ns();
        break;
    case NODE_WRITE_ENDS:
        t->write_began_ns = 0;
        break;
    case NODE_SYNCED:
        histogram_add(&t->sync, value);
        break;
    case NODE_SNAPSHOT_WRITTEN:
        histogram_add(&t->snapshot, value);
        break;
    }
}

struct node_observer latency_metrics_observer(struct latency_metrics *t,
                                              uint64_t (*now_ns)(void))
{
    t->now_ns = now_ns;
    return (struct node_observer){t, on_event};
}
