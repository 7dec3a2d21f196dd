/* timed FILE PROGRAM [ARGUMENT...] runs a program, and writes its processor
 * time in microseconds and its peak memory in kilobytes to FILE. We pass
 * SIGTERM on to the program, and exit with its status.
 *
 * The benchmark cannot get the peak by itself. Linux includes the memory that
 * a child had before its exec, which would be all of Python's. */

#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define FAILURE 125

static volatile sig_atomic_t child;

static void pass_on(int number)
{
    if (child > 0) {
        (void)kill(child, number);
    }
}

static long long microseconds(struct timeval t)
{
    return (long long)t.tv_sec * 1000000 + t.tv_usec;
}

static int write_usage(const char *path)
{
    struct rusage use;
    FILE *f;

    if (getrusage(RUSAGE_CHILDREN, &use) < 0 ||
        (f = fopen(path, "w")) == NULL) {
        return -1;
    }
    (void)fprintf(f, "%lld %ld\n",
                  microseconds(use.ru_utime) + microseconds(use.ru_stime),
                  use.ru_maxrss);
    return fclose(f);
}

int main(int argc, char **argv)
{
    struct sigaction action = {.sa_handler = pass_on, .sa_flags = SA_RESTART};
    int status;

    if (argc < 3) {
        (void)fputs("usage: timed FILE PROGRAM [ARGUMENT...]\n", stderr);
        return FAILURE;
    }
    (void)sigaction(SIGTERM, &action, NULL);
    child = fork();
    if (child == 0) {
        (void)execvp(argv[2], argv + 2);
        perror(argv[2]);
        _exit(FAILURE);
    }
    if (child < 0 || waitpid(child, &status, 0) < 0 ||
        write_usage(argv[1]) < 0) {
        perror("timed");
        return FAILURE;
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
