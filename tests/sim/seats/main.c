/* The program `seats` simulates clusters that run with --members, in virtual
 * time. A seed determines everything that happens. See world.h for an overview.
 *
 *   seats [--seed N] [--seeds N] [--secs N] [--jobs N] [--scene NAME]
 *         [--fail-fast] [--trace [--trace]]
 *
 * Each seed plays one scene (scenes.h). The seed selects the scene, unless
 * --scene is given. If a seed fails, we print the end of its trace and a
 * command that repeats it. We then go on with the other seeds, unless
 * --fail-fast is given. With --secs, further seeds follow until that time is
 * over.
 *
 * --trace prints the whole trace, and giving it twice adds the raft messages.
 * At the end, we print how often each accident and each outcome has
 * happened. */

#include <getopt.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "tests/lib/search.h"
#include "tests/sim/blocks.h"
#include "tests/sim/seats/scenes.h"

struct args {
    const char *program;
    struct search seeds;
    uint64_t jobs;
    const struct scene *scene; /* NULL: the seed chooses it */
    uint64_t failures_max;     /* failed seeds after which a job gives up */
    int verbosity;
};

/* Progress and results of a job, in memory that it shares with its parent. */
struct job {
    pid_t pid;
    uint64_t next; /* index of the seed that is running, or is next */
    uint64_t n_passed;
    uint64_t n_failed;
    uint64_t seconds; /* virtual time */
    struct counts counts;
};

static const struct scene *scene_of(const struct args *a, uint64_t seed)
{
    const struct scene *tangle = &scenes[n_scenes - 1];

    ASSERT(tangle->play == scene_tangle);
    if (a->scene != NULL) {
        return a->scene;
    }
    /* This scene has by far the most courses, so it gets every fourth seed. */
    if (seed % 4 == 0) {
        return tangle;
    }
    return &scenes[(seed - seed / 4) % (n_scenes - 1)];
}

static void run_seed(const struct args *a, struct job *j, uint64_t seed)
{
    uint64_t blocks = blocks_in_use();
    struct world *w = xcalloc(1, sizeof(*w));

    w->seed = seed;
    w->verbosity = a->verbosity;
    w->counts = &j->counts;
    world_init(w);
    scene_of(a, seed)->play(w);
    j->seconds += (w->now - w->skipped) / SECOND;
    world_release(w);
    xfree(w);
    if (blocks_in_use() != blocks) {
        printf("VIOLATION of memory at step 0, seed %" PRIu64 ": %" PRIu64
               " blocks were not freed\n",
               seed, blocks_in_use() - blocks);
        exit(1);
    }
}

static void start_job(const struct args *a, struct job *j)
{
    pid_t pid;

    (void)fflush(stdout);
    pid = fork();
    if (pid != 0) {
        j->pid = pid;
        return;
    }
    for (; search_wants(&a->seeds, j->next); j->next += a->jobs) {
        run_seed(a, j, a->seeds.seed + j->next);
        j->n_passed++;
    }
    exit(0);
}

/* Report the seed with which a job has failed, and continue after it. Returns
 * whether the job runs again. */
static bool restart_job(const struct args *a, struct job *j, int status)
{
    uint64_t seed = a->seeds.seed + j->next;

    if (WIFSIGNALED(status)) {
        printf("seed %" PRIu64 ": ended by signal %d\n", seed,
               WTERMSIG(status));
    }
    printf("repeat:  %s --seed %" PRIu64 " --scene %s --trace\n", a->program,
           seed, scene_of(a, seed)->name);
    j->next += a->jobs;
    if (++j->n_failed == a->failures_max || !search_wants(&a->seeds, j->next)) {
        return false;
    }
    start_job(a, j);
    return true;
}

static void wait_for_jobs(const struct args *a, struct job *jobs)
{
    for (uint64_t n_running = a->jobs; n_running > 0;) {
        struct job *j = jobs;
        int status;
        pid_t pid = wait(&status);

        ASSERT(pid > 0);
        while (j->pid != pid) {
            j++;
        }
        n_running -= status == 0 || !restart_job(a, j, status);
    }
}

static void print_count(uint64_t n, const char *text)
{
    if (n == 0) {
        printf("   never  %s\n", text);
    } else {
        printf("%8" PRIu64 "  %s\n", n, text);
    }
}

/* Print the results of all jobs. Returns the exit status. */
static int sum_up(const struct args *a, const struct job *jobs)
{
    struct job sum = {0};

    for (const struct job *j = jobs; j < jobs + a->jobs; j++) {
        sum.n_passed += j->n_passed;
        sum.n_failed += j->n_failed;
        sum.seconds += j->seconds;
        for (size_t f = 0; f < N_FACTS; f++) {
            sum.counts.facts[f] += j->counts.facts[f];
        }
    }
    for (size_t f = 0; f < N_FACTS && sum.n_passed + sum.n_failed > 1; f++) {
        print_count(sum.counts.facts[f], fact_text((enum fact)f));
    }
    printf("%" PRIu64 " s simulated\n%" PRIu64 " passed, %" PRIu64 " failed\n",
           sum.seconds, sum.n_passed, sum.n_failed);
    return sum.n_failed == 0 ? 0 : 1;
}

static bool read_number(uint64_t *out)
{
    char *end;

    *out = strtoull(optarg, &end, 10);
    return *end == '\0' && end != optarg;
}

static bool read_scene(const struct scene **out)
{
    for (*out = scenes; *out < scenes + n_scenes; ++*out) {
        if (strcmp((*out)->name, optarg) == 0) {
            return true;
        }
    }
    return false;
}

static bool parse(struct args *a, int argc, char **argv)
{
    static const struct option options[] = {
        {"seed", required_argument, NULL, 's'},
        {"seeds", required_argument, NULL, 'n'},
        {"secs", required_argument, NULL, 'e'},
        {"jobs", required_argument, NULL, 'j'},
        {"scene", required_argument, NULL, 'c'},
        {"fail-fast", no_argument, NULL, 'f'},
        {"trace", no_argument, NULL, 't'},
        {0},
    };

    for (int c; (c = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        a->verbosity += c == 't';
        a->failures_max = c == 'f' ? 1 : a->failures_max;
        if (!(c == 's'   ? read_number(&a->seeds.seed)
              : c == 'n' ? read_number(&a->seeds.count)
              : c == 'e' ? read_number(&a->seeds.secs)
              : c == 'j' ? read_number(&a->jobs)
              : c == 'c' ? read_scene(&a->scene)
                         : c == 't' || c == 'f')) {
            return false;
        }
    }
    return optind == argc && a->jobs > 0 && a->seeds.count > 0;
}

static int usage(void)
{
    (void)fputs("usage: seats [--seed N] [--seeds N] [--secs N] [--jobs N] "
                "[--scene NAME] [--fail-fast] [--trace]\nscenes:",
                stderr);
    for (size_t i = 0; i < n_scenes; i++) {
        (void)fprintf(stderr, " %s", scenes[i].name);
    }
    (void)fputs("\n", stderr);
    return 2;
}

int main(int argc, char **argv)
{
    struct args a = {.program = argv[0],
                     .seeds = {.seed = 1, .count = 1},
                     .jobs = 1,
                     .failures_max = 20};
    struct job *jobs;

    if (!parse(&a, argc, argv)) {
        return usage();
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0); /* assertions abort the job */
    jobs = mmap(NULL, a.jobs * sizeof(*jobs), PROT_READ | PROT_WRITE,
                MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (jobs == MAP_FAILED) {
        return 2;
    }
    search_begin(&a.seeds);
    for (uint64_t i = 0; i < a.jobs; i++) {
        jobs[i].next = i;
        start_job(&a, &jobs[i]);
    }
    wait_for_jobs(&a, jobs);
    return sum_up(&a, jobs);
}
