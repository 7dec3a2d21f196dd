/* The guard must never be held up. So it makes no requests, prints nothing,
 * leaves the process group that Ctrl-Z and `kill -9 -GROUP` would hit, and
 * keeps its signals blocked.
 *
 *   RUNNING --SIGTERM to all--> ENDING --SIGKILL to all, repeated--> gone
 *
 * A job begins to end for one of these reasons:
 *
 *   its deadline is near                       check_times
 *   the command has left processes behind      check_times
 *   the main process has got SIGTERM           pass_signal
 *   the main process aborts it, or is dead     take_orders
 *   the main process wants it killed at once   take_orders
 *
 * A process can leave its group, and timeout(1) and setsid(1) do. On Linux we
 * still find it, because all orphans of the job become our children. */

#include "src/cli/jobs/job_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "src/cli/jobs/job_sweeper.h"
#include "src/os/inherited.h"
#include "src/os/platform.h"

/* What a command leaves behind is often about to end anyway, like the `tee` of
 * its output. We give it this long before we send a signal. */
#define LINGER_MS 1000

/* The longest that we sleep while the job runs, and while it ends. A timeout of
 * poll stands still while the machine is suspended, but our deadline does not.
 */
#define RUNNING_SLEEP_MS 250
#define ENDING_SLEEP_MS  20

/* The main process opens few files, and each gets the lowest free number. */
#define OWN_FD_END 1024

#define NEVER UINT64_MAX

struct guard {
    const struct guard_plan *plan;
    int orders;          /* -1 once the main process is gone */
    bool adopts_orphans; /* our descendants are the whole job */
    pid_t command;       /* 0 once it has ended */
    pid_t group;         /* the job's own process group, or 0 */
    bool has_children;
    uint64_t deadline_ms;
    uint64_t command_ended_ms;
    uint64_t kill_ms; /* when the grace ends; NEVER while the job is RUNNING */
    struct job_outcome outcome;
};

/* --- starting the command --- */

static void enter_place(const struct guard_plan *plan)
{
    switch (plan->place) {
    case PLACE_OWN_GROUP:
        (void)setpgid(0, 0);
        return;
    case PLACE_OUR_GROUP:
        (void)setpgid(0, plan->our_group);
        return;
    case PLACE_OWN_SESSION:
        (void)setsid();
        return;
    }
}

/* The guard may be killed while nobody else is left to end the job, for example
 * on a system without a shell for the sweeper. The kernel can then still kill
 * the job's group, or at least the command. It does so when the guard's pipe
 * `lifeline` is closed. */
static void tie_lifeline(const struct guard_plan *plan, const int lifeline[2])
{
    platform_kill_on_close(
        lifeline, plan->place == PLACE_OUR_GROUP ? getpid() : -getpid());
}

static void redirect(int output)
{
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

    (void)dup2(output, STDOUT_FILENO);
    (void)dup2(output, STDERR_FILENO);
    if (nothing >= 0) {
        (void)dup2(nothing, STDIN_FILENO);
    }
}

/* Become the command, with the settings that the main process has inherited. */
[[noreturn]] static void execute(const struct guard_plan *plan,
                                 const int lifeline[2])
{
    char *const *argv = plan->o.argv;

    enter_place(plan);
    if (plan->o.ends_leftovers) {
        tie_lifeline(plan, lifeline);
    }
    if (plan->o.output != 0) {
        redirect(plan->o.output);
    }
    inherited_restore();
    if (plan->o.variable == nullptr || putenv(plan->o.variable) == 0) {
        (void)execvp(argv[0], argv);
    }

    int error = errno;

    (void)fprintf(stderr, "raftexample: cannot run %s: %s\n", argv[0],
                  strerror(error));
    _exit(error == ENOENT ? 127 : 126);
}

/* --- signals for the job --- */

static void signal_job(const struct guard *g, int number)
{
    bool has_reached_group = g->group != 0 && kill(-g->group, number) == 0;

    if (g->adopts_orphans) {
        (void)platform_signal_descendants(number,
                                          has_reached_group ? g->group : 0);
    } else if (!has_reached_group && g->command != 0) {
        (void)kill(g->command, number); /* it has not created its group yet */
    }
}

static bool is_ending(const struct guard *g)
{
    return g->kill_ms != NEVER;
}

/* Ask the job to end, unless we have done so, and give it at most `grace_ms`.
 */
static void begin_ending(struct guard *g, uint64_t grace_ms)
{
    uint64_t kill_ms = platform_uptime_ms() + grace_ms;

    if (!is_ending(g)) {
        signal_job(g, SIGTERM);
        signal_job(g, SIGCONT); /* a stopped process cannot clean up */
    }
    g->kill_ms = min_u64(g->kill_ms, kill_ms);
}

static void cut_short(struct guard *g)
{
    g->outcome.was_cut_short |= g->command != 0;
    begin_ending(g, g->plan->o.grace_ms);
}

/* Signals that end programs go to the whole job, as those of a terminal do. The
 * others often mean "reload", and would kill the command's helpers. */
static void pass_signal(struct guard *g, int number)
{
    if (number == SIGTERM) {
        begin_ending(g, g->plan->o.shutdown_ms);
    } else if (number == SIGINT || number == SIGQUIT) {
        signal_job(g, number);
    } else if (g->command != 0) {
        (void)kill(g->command, number);
    }
}

/* The terminal has sent a signal to the group of the main process. We pass it
 * on only to processes that have left that group, as timeout(1) does, because
 * many programs take a second Ctrl-C as a demand to skip their cleanup. */
static void pass_typed_signal(const struct guard *g, int number)
{
    if (g->adopts_orphans) {
        (void)platform_signal_descendants(number, g->plan->our_group);
        /* They are stopped if they have tried to read the terminal. */
        (void)platform_signal_descendants(SIGCONT, g->plan->our_group);
    }
}

/* --- the loop --- */

static void take_orders(struct guard *g)
{
    struct order order;
    ssize_t n = -1;

    while (g->orders >= 0 && (n = read(g->orders, &order, sizeof(order))) > 0) {
        switch ((enum order_kind)order.kind) {
        case ORDER_DEADLINE:
            g->deadline_ms = order.value;
            break;
        case ORDER_SIGNAL:
            pass_signal(g, (int)order.value);
            break;
        case ORDER_TYPED_SIGNAL:
            pass_typed_signal(g, (int)order.value);
            break;
        case ORDER_ABORT:
            cut_short(g);
            break;
        case ORDER_KILL:
            g->kill_ms = 0; /* check_times sends the signal */
            cut_short(g);
            break;
        }
    }
    if (n == 0) { /* the main process is dead */
        g->orders = -1;
        cut_short(g);
    }
}

static uint64_t gentle_end_ms(const struct guard *g)
{
    return g->deadline_ms - g->plan->o.grace_ms;
}

static void check_times(struct guard *g)
{
    uint64_t now_ms = platform_uptime_ms();

    /* After a pause of the machine the deadline may be long past, and somebody
     * else may have the lock. The job must not get to run its cleanup then. */
    if (now_ms >= min_u64(g->kill_ms, g->deadline_ms)) {
        signal_job(g, SIGKILL);
    }
    if (now_ms >= gentle_end_ms(g)) {
        cut_short(g);
    }
    if (g->command == 0 && !is_ending(g) &&
        now_ms >= g->command_ended_ms + LINGER_MS) {
        g->outcome.had_leftovers = true;
        begin_ending(g, g->plan->o.grace_ms);
    }
}

static void reap(struct guard *g)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid == g->command) {
            g->command = 0;
            g->command_ended_ms = platform_uptime_ms();
            g->outcome.wait_status = status;
        }
    }
    g->has_children = pid == 0;
    /* The number of an empty group may be given to a stranger. */
    if (g->command == 0 && g->group != 0 && kill(-g->group, 0) < 0 &&
        errno == ESRCH) {
        g->group = 0;
    }
}

static bool is_over(const struct guard *g)
{
    if (g->command != 0) {
        return false;
    }
    if (!g->plan->o.ends_leftovers && !is_ending(g)) {
        return true;
    }
    return g->adopts_orphans ? !g->has_children : g->group == 0;
}

static int sleep_ms(const struct guard *g)
{
    bool is_deadline_near =
        platform_uptime_ms() + RUNNING_SLEEP_MS >= gentle_end_ms(g);

    return is_ending(g) || g->command == 0 || is_deadline_near
               ? ENDING_SLEEP_MS
               : RUNNING_SLEEP_MS;
}

/* SIGCHLD must end our sleep even if it comes just before poll. So its handler
 * writes a byte into a pipe that we poll too. */
static volatile sig_atomic_t child_bell;

static void on_child_ended(int number)
{
    int saved = errno;
    ssize_t n = write((int)child_bell, "", 1);

    (void)n;
    (void)number;
    errno = saved;
}

static void listen_to_children(const int bell[2])
{
    const struct sigaction action = {.sa_handler = on_child_ended};
    sigset_t child;

    (void)fcntl(bell[0], F_SETFL, O_NONBLOCK);
    (void)fcntl(bell[1], F_SETFL, O_NONBLOCK);
    child_bell = bell[1];
    (void)sigaction(SIGCHLD, &action, nullptr);
    (void)sigemptyset(&child);
    (void)sigaddset(&child, SIGCHLD);
    (void)sigprocmask(SIG_UNBLOCK, &child, nullptr);
}

static void watch_over(struct guard *g, int bell)
{
    while (!is_over(g)) {
        struct pollfd files[] = {{.fd = g->orders, .events = POLLIN},
                                 {.fd = bell, .events = POLLIN}};
        char rings[64];

        (void)poll(files, ARRAY_LEN(files), sleep_ms(g));
        while (read(bell, rings, sizeof(rings)) > 0) {
        }
        take_orders(g);
        check_times(g);
        reap(g);
    }
}

/* Fork the command. Returns false, with errno, if we lack the resources. */
static bool start_command(struct guard *g, int bell[2])
{
    int lifeline[2];

    if (platform_pipe(bell) < 0 || platform_pipe(lifeline) < 0) {
        return false;
    }
    listen_to_children(bell);
    g->command = fork();
    if (g->command == 0) {
        execute(g->plan, lifeline);
    }
    g->group = g->plan->place == PLACE_OUR_GROUP ? 0 : g->command;
    return g->command > 0;
}

/* We have copies of all files of the main process, so a connection that it
 * closes would stay open for as long as the job runs. Sockets that survive exec
 * were given to it, and belong to the job too. We must leave its pipes alone,
 * because libuv closes one of them again after each fork. */
static void close_connections(void)
{
    for (int fd = STDERR_FILENO + 1; fd < OWN_FD_END; fd++) {
        struct stat file;

        if (fstat(fd, &file) == 0 && S_ISSOCK(file.st_mode) &&
            (fcntl(fd, F_GETFD) & FD_CLOEXEC) != 0) {
            (void)close(fd);
        }
    }
}

static struct job_outcome run_job(const struct guard_plan *plan)
{
    struct guard g = {.plan = plan,
                      .orders = plan->orders,
                      .adopts_orphans = platform_adopt_orphans(),
                      .deadline_ms = plan->o.deadline_ms,
                      .kill_ms = NEVER};
    int bell[2];

    if (platform_uptime_ms() >= gentle_end_ms(&g)) {
        g.outcome.was_cut_short = true; /* we were paused before the start */
    } else if (start_command(&g, bell)) {
        watch_over(&g, bell[0]);
    } else {
        g.outcome.start_error = -errno;
    }
    return g.outcome;
}

static struct job_outcome run_job_below_sweeper(const struct guard_plan *plan)
{
    int sweeper = job_sweeper_start();

    if (sweeper < 0) {
        return (struct job_outcome){.start_error = sweeper};
    }
    struct job_outcome outcome = run_job(plan);

    job_sweeper_dismiss(sweeper);
    return outcome;
}

void job_guard_run(const struct guard_plan *plan)
{
    (void)setpgid(0, 0);
    close_connections();
    bool has_sweeper = plan->o.is_exclusive && platform_adopt_orphans();
    struct job_outcome outcome =
        has_sweeper ? run_job_below_sweeper(plan) : run_job(plan);
    ssize_t n = write(plan->outcome, &outcome, sizeof(outcome));

    _exit(n < 0 ? 1 : 0);
}
