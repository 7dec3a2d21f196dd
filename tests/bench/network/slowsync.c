/* slowsync FILE COMMAND...: run COMMAND, and delay each of its calls of fsync
 * and fdatasync. COMMAND keeps the process id.
 *
 * FILE has the delay in microseconds, and is read for each call. Syncs wait
 * side by side, as on a cloud disk. Keep the data on a tmpfs, so that the delay
 * is the whole cost. A seccomp filter catches the calls, so this works for
 * programs in C and in Go alike. It needs Linux 5.19. */

#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND      INT64_C(1000000000)
#define WAITING_MAX 256

/* Calls that wait. */
static struct {
    uint64_t id;
    int64_t due;
} waiting[WAITING_MAX];
static int n_waiting;

static int64_t now(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * SECOND + t.tv_nsec;
}

/* Let the calls run that are due. Returns the time until the next one. */
static int64_t release(int calls)
{
    int64_t t = now();
    int64_t wait = SECOND - 1;

    for (int i = n_waiting - 1; i >= 0; i--) {
        struct seccomp_notif_resp go_on = {
            .id = waiting[i].id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};

        if (waiting[i].due <= t) {
            (void)ioctl(calls, SECCOMP_IOCTL_NOTIF_SEND, &go_on);
            waiting[i] = waiting[--n_waiting];
        } else if (waiting[i].due - t < wait) {
            wait = waiting[i].due - t;
        }
    }
    return wait;
}

static void hold(int calls, int file)
{
    struct seccomp_notif call = {0};
    char us[32] = "";

    if (n_waiting < WAITING_MAX &&
        ioctl(calls, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
        (void)!pread(file, us, sizeof(us) - 1, 0);
        waiting[n_waiting].id = call.id;
        waiting[n_waiting++].due = now() + 1000 * strtoll(us, NULL, 10);
    }
}

/* Return the descriptor on which the syncs of this process arrive, or -1. */
static int catch_syncs(void)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog program = {sizeof(filter) / sizeof(*filter), filter};

    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                        SECCOMP_FILTER_FLAG_NEW_LISTENER |
                            SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
                        &program);
}

int main(int argc, char **argv)
{
    int file = argc > 2 ? open(argv[1], O_RDONLY | O_CLOEXEC) : -1;
    struct pollfd calls = {.fd = catch_syncs(), .events = POLLIN};

    if (file < 0 || calls.fd < 0) {
        perror("slowsync");
        return 2;
    }
    if (fork() != 0) {
        (void)close(calls.fd);
        (void)execvp(argv[2], argv + 2);
        perror(argv[2]);
        return 2;
    }
    /* The child ends with the process namespace of lab.py. */
    (void)prctl(PR_SET_TIMERSLACK, 1);
    while ((calls.revents & POLLHUP) == 0) {
        struct timespec limit = {.tv_nsec = (long)release(calls.fd)};

        (void)ppoll(&calls, 1, &limit, NULL);
        if ((calls.revents & POLLIN) != 0) {
            hold(calls.fd, file);
        }
    }
    return 0;
}
