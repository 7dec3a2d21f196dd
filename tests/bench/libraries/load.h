/* The load of the programs in C, which run has described:
 *
 *   PROGRAM ID DIRECTORY IN-FLIGHT SECONDS ADDRESS ADDRESS ADDRESS */

#ifndef TESTS_BENCH_LIBRARIES_LOAD_H
#define TESTS_BENCH_LIBRARIES_LOAD_H

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#define N_MEMBERS    3
#define COMMAND_SIZE 64
#define SAVE_EVERY   10000
#define WARM_UP_S    0.5

static struct {
    uint64_t id;
    const char *dir;
    int in_flight;
    double seconds;
    char **addresses;
    double began; /* time of the first result */
    long n_results;
} load;

static inline void load_read(int argc, char **argv)
{
    if (argc != 5 + N_MEMBERS) {
        (void)fprintf(stderr, "use tests/bench/libraries/run\n");
        exit(2);
    }
    load.id = strtoull(argv[1], NULL, 10);
    load.dir = argv[2];
    load.in_flight = (int)strtol(argv[3], NULL, 10);
    load.seconds = strtod(argv[4], NULL);
    load.addresses = argv + 5;
}

/* Count a result. Prints the rate and exits when the time is over. */
static inline void load_count(const char *error)
{
    double now = (double)uv_hrtime() / 1e9;

    if (error != NULL) {
        (void)printf("%s\n", error);
        exit(1);
    }
    load.began = load.began > 0 ? load.began : now;
    load.n_results += now > load.began + WARM_UP_S;
    if (now > load.began + WARM_UP_S + load.seconds) {
        (void)printf("%.0f\n",
                     (double)load.n_results / (now - load.began - WARM_UP_S));
        (void)fflush(stdout);
        _Exit(0);
    }
}

#endif /* TESTS_BENCH_LIBRARIES_LOAD_H */
