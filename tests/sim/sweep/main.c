/* sweep files|calls|memory [--jobs N] [--samples DIR]
 *                          [--parts N] [--seed N] [--secs N]
 *
 * Runs one of the sweeps in sweep.h, and prints how often each result occurred.
 * The exit status is 1 if data was lost or a process died.
 *
 * The faults are divided into --parts, by default one for each of the --jobs
 * that run at the same time. We begin with the part that --seed selects. With
 * --secs, no further part begins after that time, so --secs 0 runs just one.
 * For a part that fails, we print the command that repeats it. */

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/search.h"
#include "tests/sim/sweep/sweep.h"

#define CORPORA_MAX 128

struct args {
    const char *program;
    const char *what;
    const char *samples;
    uint64_t jobs;
    uint64_t n_parts;
    struct search parts;
};

/* The results for each corpus, in the order of the sweep. */
struct table {
    struct {
        char name[80];
        struct sweep_counts counts;
    } lines[CORPORA_MAX];
    size_t n;
};

/* A process that runs one part, in memory that it shares with its parent. */
struct job {
    pid_t pid; /* 0: this place is free */
    uint64_t part;
    struct table table;
};

/* --- one part --- */

static void report(void *ctx, const char *name,
                   const struct sweep_counts *counts)
{
    struct table *t = ctx;

    ASSERT(t->n < CORPORA_MAX);
    (void)snprintf(t->lines[t->n].name, sizeof(t->lines[0].name), "%s", name);
    t->lines[t->n++].counts = *counts;
}

static void run_part(const struct args *a, uint64_t part, struct table *t)
{
    const struct sweep_job j = {
        .job = part, .n_jobs = a->n_parts, .samples = a->samples};

    if (strcmp(a->what, "files") == 0) {
        sweep_logs(&j, report, t);
        sweep_snapshots(&j, report, t);
    } else if (strcmp(a->what, "calls") == 0) {
        sweep_calls(&j, report, t);
    } else {
        sweep_memory(&j, report, t);
    }
}

static void start_job(const struct args *a, struct job *j, uint64_t part)
{
    *j = (struct job){.part = part};
    (void)fflush(stdout);
    pid_t pid = fork();

    ASSERT(pid >= 0);
    if (pid == 0) {
        run_part(a, part, &j->table);
        exit(0); /* not _exit, so that the leak checker runs */
    }
    j->pid = pid;
}

/* --- results --- */

static void add_counts(struct sweep_counts *sum, const struct sweep_counts *c)
{
    for (int v = 0; v < SWEEP_VERDICTS; v++) {
        sum->n[v] += c->n[v];
    }
}

static void add_table(struct table *sum, const struct table *t)
{
    for (size_t i = 0; i < t->n; i++) {
        memcpy(sum->lines[i].name, t->lines[i].name, sizeof(t->lines[i].name));
        add_counts(&sum->lines[i].counts, &t->lines[i].counts);
    }
    sum->n = max_size(sum->n, t->n);
}

static struct sweep_counts total_of(const struct table *t)
{
    struct sweep_counts total = {};

    for (size_t i = 0; i < t->n; i++) {
        add_counts(&total, &t->lines[i].counts);
    }
    return total;
}

static uint64_t count_faults(const struct table *t)
{
    struct sweep_counts total = total_of(t);
    uint64_t n = 0;

    for (int v = 0; v < SWEEP_VERDICTS; v++) {
        n += total.n[v];
    }
    return n;
}

static void print_line(const char *name, struct sweep_counts c)
{
    printf("%-56s %8" PRIu64 " same, %7" PRIu64 " repaired, %8" PRIu64
           " refused, %" PRIu64 " lost\n",
           name, c.n[SWEEP_SAME], c.n[SWEEP_REPAIRED], c.n[SWEEP_REFUSED],
           c.n[SWEEP_LOST]);
}

/* --- all parts --- */

/* Wait until a job ends, and add its results to `sum`. Returns whether its part
 * has passed. */
static bool finish_job(const struct args *a, struct job *jobs,
                       struct table *sum)
{
    struct job *j = jobs;
    int status;
    pid_t pid = wait(&status);

    ASSERT(pid > 0);
    while (j->pid != pid) {
        j++;
    }
    j->pid = 0;
    add_table(sum, &j->table);
    if (status == 0 && total_of(&j->table).n[SWEEP_LOST] == 0) {
        return true;
    }
    printf("repeat:  %s %s --parts %" PRIu64 " --seed %" PRIu64
           " --secs 0%s%s\n",
           a->program, a->what, a->n_parts, j->part,
           a->samples != nullptr ? " --samples " : "",
           a->samples != nullptr ? a->samples : "");
    return false;
}

static int run(const struct args *a, struct job *jobs)
{
    static struct table sum;
    uint64_t n_begun = 0;
    uint64_t n_ended = 0;
    uint64_t n_failed = 0;

    for (;; n_ended++) {
        for (struct job *j = jobs; j < jobs + a->jobs; j++) {
            if (j->pid == 0 && n_begun < a->n_parts &&
                search_wants(&a->parts, n_begun)) {
                start_job(a, j, (a->parts.seed + n_begun++) % a->n_parts);
            }
        }
        if (n_ended == n_begun) {
            break;
        }
        n_failed += !finish_job(a, jobs, &sum);
    }

    for (size_t i = 0; i < sum.n; i++) {
        print_line(sum.lines[i].name, sum.lines[i].counts);
    }
    print_line("together", total_of(&sum));
    printf("%" PRIu64 " faults in %" PRIu64 " of %" PRIu64
           " parts, from part %" PRIu64 " on\n",
           count_faults(&sum), n_ended, a->n_parts, a->parts.seed % a->n_parts);
    if (count_faults(&sum) == 0) {
        n_failed = n_ended;
    }
    printf("%" PRIu64 " passed, %" PRIu64 " failed\n", n_ended - n_failed,
           n_failed);
    return n_failed == 0 ? 0 : 1;
}

/* --- the command line --- */

static bool read_number(uint64_t *out)
{
    char *end;

    *out = strtoull(optarg, &end, 10);
    return *end == '\0' && end != optarg;
}

static bool read_option(struct args *a, int letter)
{
    switch (letter) {
    case 'j':
        return read_number(&a->jobs) && a->jobs > 0;
    case 'p':
        return read_number(&a->n_parts) && a->n_parts > 0;
    case 's':
        return read_number(&a->parts.seed);
    case 'e':
        a->parts.count = 1;
        return read_number(&a->parts.secs);
    case 'd':
        a->samples = optarg;
        return true;
    }
    return false;
}

static bool parse(struct args *a, int argc, char **argv)
{
    static const struct option options[] = {
        {"jobs", required_argument, nullptr, 'j'},
        {"parts", required_argument, nullptr, 'p'},
        {"seed", required_argument, nullptr, 's'},
        {"secs", required_argument, nullptr, 'e'},
        {"samples", required_argument, nullptr, 'd'},
        {},
    };

    for (int c; (c = getopt_long(argc, argv, "", options, nullptr)) != -1;) {
        if (!read_option(a, c)) {
            return false;
        }
    }
    a->n_parts = a->n_parts > 0 ? a->n_parts : a->jobs;
    a->what = argv[optind];
    return optind == argc - 1 &&
           (strcmp(a->what, "files") == 0 || strcmp(a->what, "calls") == 0 ||
            strcmp(a->what, "memory") == 0);
}

int main(int argc, char **argv)
{
    struct args a = {.program = argv[0], .jobs = 1, .parts.count = UINT64_MAX};

    if (!parse(&a, argc, argv)) {
        (void)fputs("usage: sweep files|calls|memory [--jobs N] "
                    "[--samples DIR] [--parts N] [--seed N] [--secs N]\n",
                    stderr);
        return 2;
    }
    struct job *jobs =
        mmap(nullptr, a.jobs * sizeof(*jobs), PROT_READ | PROT_WRITE,
             MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (jobs == MAP_FAILED) {
        return 2;
    }
    search_begin(&a.parts);
    return run(&a, jobs);
}
