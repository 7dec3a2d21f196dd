/* A library for LD_PRELOAD that makes a process hold memory which it has not
 * counted. Each SIGRTMIN leaks 4 MiB, and SIGRTMAX frees all of it. */

#include <signal.h>
#include <string.h>
#include <sys/mman.h>

#define STEP_BYTES ((size_t)4 << 20)
#define STEPS_MAX  64

static void *blocks[STEPS_MAX];
static size_t n_blocks;

/* POSIX does not promise that a handler may call mmap and munmap, but on Linux
 * they are plain system calls.
 * NOLINTBEGIN(bugprone-signal-handler,cert-msc54-cpp,cert-sig30-c) */
static void leak(int number)
{
    void *block = mmap(NULL, STEP_BYTES, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    (void)number;
    if (block != MAP_FAILED && n_blocks < STEPS_MAX) {
        blocks[n_blocks++] = block;
        memset(block, 1, STEP_BYTES);
    }
}

static void free_all(int number)
{
    (void)number;
    while (n_blocks > 0) {
        (void)munmap(blocks[--n_blocks], STEP_BYTES);
    }
}
/* NOLINTEND(bugprone-signal-handler,cert-msc54-cpp,cert-sig30-c) */

__attribute__((constructor)) static void install(void)
{
    (void)signal(SIGRTMIN, leak);
    (void)signal(SIGRTMAX, free_all);
}
