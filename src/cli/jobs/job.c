/* Our side of a job: we start the guard, send it orders, and collect the
 * outcome. The guard's side is in job_guard.c. */

#include "src/cli/jobs/job.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "src/cli/common/signals.h"
#include "src/cli/jobs/job_guard.h"
#include "src/os/platform.h"

static const int passed_signals[JOB_N_SIGNALS] = {SIGHUP,  SIGINT,  SIGQUIT,
                                                  SIGTERM, SIGUSR1, SIGUSR2};

/* A signal handler has no argument of ours, so its state must be global. */
static volatile sig_atomic_t orders_fd = -1;
static volatile sig_atomic_t caught_signal;
static volatile sig_atomic_t job_hears_terminal;

/* The pipe does not block, and an order is written whole or not at all. If the
 * guard is dead or stopped, the order is lost, which at worst ends the job. */
static void send_order(enum order_kind kind, uint64_t value)
{
    const struct order order = {.kind = kind, .value = value};
    ssize_t n = write((int)orders_fd, &order, sizeof(order));

    (void)n;
}

static void on_signal(int number, siginfo_t *info, void *)
{
    bool is_from_keyboard =
        (number == SIGINT || number == SIGQUIT) && info->si_code != SI_USER;
    int saved = errno;

    caught_signal = number;
    send_order(is_from_keyboard && job_hears_terminal ? ORDER_TYPED_SIGNAL
                                                      : ORDER_SIGNAL,
               (uint64_t)number);
    errno = saved;
}

/* A signal that was ignored at our start, as under nohup, stays ignored. The
 * job then inherits that. */
static void catch_signals(struct job *j)
{
    struct sigaction action = {.sa_sigaction = on_signal,
                               .sa_flags = SA_SIGINFO | SA_RESTART};

    for (size_t i = 0; i < JOB_N_SIGNALS; i++) {
        (void)sigaction(passed_signals[i], nullptr, &j->earlier[i]);
        if (j->earlier[i].sa_handler != SIG_IGN) {
            (void)sigaction(passed_signals[i], &action, nullptr);
        }
    }
}

static void restore_signals(const struct job *j)
{
    for (size_t i = 0; i < JOB_N_SIGNALS; i++) {
        (void)sigaction(passed_signals[i], &j->earlier[i], nullptr);
    }
}

static void close_end(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
        *fd = -1;
    }
}

void job_reap_all_children(void)
{
    /* The kernel then reaps them for us, whatever we are busy with. We need no
     * exit status, because the guard sends its outcome through a pipe. */
    (void)signal(SIGCHLD, SIG_IGN);
    /* A script that has executed us may have left us some zombies already. */
    while (waitpid(-1, nullptr, WNOHANG) > 0) {
    }
}

int job_init(struct job *j, struct errmsg *em)
{
    ASSERT(orders_fd < 0);
    *j = (struct job){.outcome = {-1, -1}};
    if (platform_pipe(j->orders) < 0) {
        return errmsg_set(em, -errno, "create a pipe");
    }
    (void)fcntl(j->orders[0], F_SETFL, O_NONBLOCK);
    (void)fcntl(j->orders[1], F_SETFL, O_NONBLOCK);
    orders_fd = j->orders[1];
    catch_signals(j);
    return 0;
}

void job_release(struct job *j)
{
    restore_signals(j);
    orders_fd = -1;
    job_hears_terminal = false;
    for (size_t i = 0; i < 2; i++) {
        close_end(&j->orders[i]);
        close_end(&j->outcome[i]);
    }
}

int job_wake_fd(const struct job *j)
{
    return j->guard == 0 ? j->orders[0] : j->outcome[0];
}

static bool has_terminal(void)
{
    int fd = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    (void)close(fd);
    return true;
}

static enum job_place choose_place(const struct job *j)
{
    if (!has_terminal()) {
        return PLACE_OWN_GROUP;
    }
    return j->adopts_orphans ? PLACE_OUR_GROUP : PLACE_OWN_SESSION;
}

int job_start(struct job *j, const struct job_options *o, struct errmsg *em)
{
    sigset_t all;
    sigset_t earlier;

    ASSERT(j->guard == 0);
    if (platform_pipe(j->outcome) < 0) {
        return errmsg_set(em, -errno, "create a pipe");
    }
    /* If the guard is killed, the job's processes should become ours. */
    j->adopts_orphans = platform_adopt_orphans();
    struct guard_plan plan = {.o = *o,
                              .place = choose_place(j),
                              .our_group = getpgrp(),
                              .orders = j->orders[0],
                              .outcome = j->outcome[1]};

    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &earlier);
    pid_t pid = fork();
    int rc = pid < 0 ? errmsg_set(em, -errno, "start a process") : 0;

    if (pid == 0) {
        close_end(&j->orders[1]);
        close_end(&j->outcome[0]);
        job_guard_run(&plan);
    }
    if (pid > 0) {
        j->guard = pid;
        job_hears_terminal = plan.place == PLACE_OUR_GROUP;
    } else {
        close_end(&j->outcome[0]);
    }
    close_end(&j->outcome[1]);
    (void)sigprocmask(SIG_SETMASK, &earlier, nullptr);
    return rc;
}

void job_move_deadline(struct job *j, uint64_t deadline_ms)
{
    ASSERT(j->guard != 0);
    send_order(ORDER_DEADLINE, deadline_ms);
}

static void order_end(const struct job *j, enum order_kind kind)
{
    ASSERT(j->guard != 0);
    send_order(kind, 0);
    (void)kill(-j->guard, SIGCONT); /* in case somebody has stopped it */
}

void job_abort(struct job *j)
{
    order_end(j, ORDER_ABORT);
}

void job_kill(struct job *j)
{
    order_end(j, ORDER_KILL);
}

bool job_has_ended(const struct job *j)
{
    struct pollfd outcome = {.fd = j->outcome[0], .events = POLLIN};

    ASSERT(j->guard != 0);
    return poll(&outcome, 1, 0) > 0;
}

/* Return to the state before job_start. Orders that the guard has not read must
 * not reach the next one, but a signal must still wake our caller. */
static void forget_guard(struct job *j)
{
    struct order unread;

    j->guard = 0;
    job_hears_terminal = false;
    close_end(&j->outcome[0]);
    while (read(j->orders[0], &unread, sizeof(unread)) > 0) {
    }
    if (caught_signal != 0) {
        send_order(ORDER_SIGNAL, (uint64_t)caught_signal);
    }
}

int job_wait(struct job *j, struct job_outcome *out, struct errmsg *em)
{
    struct pollfd outcome = {.fd = j->outcome[0], .events = POLLIN};
    pid_t guard = j->guard;

    ASSERT(guard != 0);
    /* We spend the long wait in poll, because ThreadSanitizer would hold back
     * our signal handler for as long as waitpid blocks. */
    while (poll(&outcome, 1, -1) < 0 && errno == EINTR) {
    }
    bool has_outcome = read(j->outcome[0], out, sizeof(*out)) == sizeof(*out);

    /* Our child is about to exit. Do not leave it to a process 1 that might
     * never reap it. */
    while (has_outcome && waitpid(guard, nullptr, 0) < 0 && errno == EINTR) {
    }
    forget_guard(j);
    if (has_outcome) {
        return out->start_error < 0
                   ? errmsg_set(em, out->start_error, "start a process")
                   : 0;
    }
    /* Spare the sweeper, because whoever has killed the guard may kill us next.
     */
    while (j->adopts_orphans &&
           platform_signal_descendants(SIGKILL, guard) > 0) {
        uv_sleep(10);
    }
    return errmsg_text(em, ERR_STOPPED,
                       "the process that guards the command was killed");
}

int job_exit_status(const struct job_outcome *outcome)
{
    int status = outcome->wait_status;

    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

int job_caught_signal(void)
{
    return (int)caught_signal;
}

void job_die_by_signal(void)
{
    ASSERT(caught_signal != 0);
    interruption_end_by((int)caught_signal);
}
