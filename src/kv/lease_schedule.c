/* Implements lease_schedule.h, using intrusive linked lists only. */

#include "src/kv/lease_schedule.h"

#include "src/base/alloc.h"

/* Each slot of the wheel covers about one tick. The leader examines every lease
 * at least once in five minutes, so the wheel only has to cover more than
 * that. */
#define SLOT_MS 128
#define SLOTS   4096

/* Each queue is split into lists by TTL, with one list per power of two
 * seconds. All TTLs over about half an hour share the last list. */
#define RANKS 12

struct lease_lists {
    struct list wheel[SLOTS];
    struct list queues[LEASE_TASK_NONE][RANKS];
};

void lease_schedule_init(struct lease_schedule *s)
{
    *s = (struct lease_schedule){.lists = nullptr};
    list_init(&s->added);
    list_init(&s->inherited);
    list_init(&s->due);
    list_init(&s->ending);
}

void lease_schedule_release(struct lease_schedule *s)
{
    xfree(s->lists);
    s->lists = nullptr;
}

static struct lease_lists *lists_of(struct lease_schedule *s)
{
    if (s->lists != nullptr) {
        return s->lists;
    }
    s->lists = xmalloc(sizeof(*s->lists));
    for (size_t i = 0; i < SLOTS; i++) {
        list_init(&s->lists->wheel[i]);
    }
    for (size_t task = 0; task < LEASE_TASK_NONE; task++) {
        for (size_t rank = 0; rank < RANKS; rank++) {
            list_init(&s->lists->queues[task][rank]);
        }
    }
    return s->lists;
}

void lease_schedule_add(struct lease_schedule *s, struct lease_timer *t)
{
    *t = (struct lease_timer){.epoch = s->epoch};
    list_push_back(&s->added, &t->link);
}

void lease_schedule_restart(struct lease_schedule *s)
{
    s->epoch++;
    list_splice(&s->inherited, &s->added);
    list_splice(&s->inherited, &s->due);
    list_splice(&s->inherited, &s->ending);
    if (s->lists == nullptr) {
        return;
    }
    for (size_t i = 0; i < SLOTS; i++) {
        list_splice(&s->inherited, &s->lists->wheel[i]);
    }
    for (size_t task = 0; task < LEASE_TASK_NONE; task++) {
        for (size_t rank = 0; rank < RANKS; rank++) {
            list_splice(&s->inherited, &s->lists->queues[task][rank]);
        }
    }
}

void lease_schedule_refresh(const struct lease_schedule *s,
                            struct lease_timer *t)
{
    if (t->epoch != s->epoch) {
        t->epoch = s->epoch;
        t->end = 0;
        t->proposal = LEASE_PROPOSED_NOTHING;
        t->is_inherited = true;
    }
}

static struct lease_timer *pop_timer(struct list *timers)
{
    struct list *first = list_pop_front(timers);

    return first == nullptr ? nullptr
                            : container_of(first, struct lease_timer, link);
}

/* --- leases to examine --- */

void lease_schedule_at(struct lease_schedule *s, struct lease_timer *t,
                       uint64_t at)
{
    uint64_t slot = max_u64(at, s->now) / SLOT_MS;

    list_move_back(&lists_of(s)->wheel[slot % SLOTS], &t->link);
}

/* We also empty the current slot, although some of its timers may not be due
 * yet. The leader puts those back, so the next call has to start at the same
 * slot again. */
void lease_schedule_advance(struct lease_schedule *s, uint64_t now)
{
    uint64_t first = s->now / SLOT_MS;
    uint64_t end = min_u64(now / SLOT_MS + 1, first + SLOTS);

    for (uint64_t slot = first; s->lists != nullptr && slot < end; slot++) {
        list_splice(&s->due, &s->lists->wheel[slot % SLOTS]);
    }
    s->now = now;
}

struct lease_timer *lease_schedule_next(struct lease_schedule *s)
{
    struct lease_timer *t = pop_timer(&s->added);

    t = t != nullptr ? t : pop_timer(&s->due);
    t = t != nullptr ? t : pop_timer(&s->inherited);
    if (t != nullptr) {
        lease_schedule_refresh(s, t);
    }
    return t;
}

bool lease_schedule_is_behind(const struct lease_schedule *s)
{
    return !list_is_empty(&s->due) || !list_is_empty(&s->inherited);
}

/* --- leases that wait for the log --- */

void lease_schedule_queue(struct lease_schedule *s, struct lease_timer *t,
                          enum lease_task task, uint64_t ttl)
{
    size_t rank = 0;

    ASSERT(task < LEASE_TASK_NONE);
    while (rank + 1 < RANKS && ttl >> (rank + 1) != 0) {
        rank++;
    }
    list_move_back(&lists_of(s)->queues[task][rank], &t->link);
    s->may_have_tasks = true;
}

struct lease_timer *lease_schedule_take(struct lease_schedule *s,
                                        enum lease_task task)
{
    struct lease_timer *t = nullptr;

    ASSERT(task < LEASE_TASK_NONE);
    for (size_t rank = 0; s->lists != nullptr && t == nullptr && rank < RANKS;
         rank++) {
        t = pop_timer(&s->lists->queues[task][rank]);
    }
    return t;
}

void lease_schedule_retire(struct lease_schedule *s, struct lease_timer *t)
{
    list_move_back(&s->ending, &t->link);
}

bool lease_schedule_has_tasks(struct lease_schedule *s)
{
    if (!s->may_have_tasks) {
        return false;
    }
    for (size_t task = 0; s->lists != nullptr && task < LEASE_TASK_NONE;
         task++) {
        for (size_t rank = 0; rank < RANKS; rank++) {
            if (!list_is_empty(&s->lists->queues[task][rank])) {
                return true;
            }
        }
    }
    s->may_have_tasks = false;
    return false;
}
