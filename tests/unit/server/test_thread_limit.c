/* Goal: a start is refused if there is no room for its threads, and succeeds if
 * there is just enough. Method: child processes of another user, who runs
 * nothing else. root has no such limit. */

#include "src/server/thread_limit.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/test.h"

#define USER 61377 /* an unused user id */

/* Return 0 if threads_check(4) succeeds with a limit of `limit` tasks, or 1 if
 * it refuses the start. */
static int check_with(rlim_t limit)
{
    pid_t child = fork();
    int status;

    assert_true(child >= 0);
    if (child == 0) {
        struct errmsg em = {{0}};
        struct rlimit rl = {limit, limit};

        if (setrlimit(RLIMIT_NPROC, &rl) < 0 ||
            (geteuid() == 0 && setuid(USER) < 0)) {
            _exit(9);
        }
        for (int i = 0; i < 3; i++) { /* earlier checks leave no threads */
            int rc = threads_check(4, &em);

            if (rc < 0) {
                _exit(strstr(em.text, "TasksMax") != NULL ? 1 : 8);
            }
        }
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

TEST(test_limit_of_tasks)
{
    static const struct {
        rlim_t limit;
        int status;
    } cases[] = {{1, 1}, {2, 1}, {4, 1}, {5, 0}, {8, 0}, {100, 0}};

    for_each_row (i, cases) {
        if (cases[i].status == 1 || geteuid() == 0) {
            assert_int_equal(check_with(cases[i].limit), cases[i].status);
        }
    }
}
