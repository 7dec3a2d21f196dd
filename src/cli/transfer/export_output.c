/* Writes the lines of an export to stdout (see export_output.h).
 *
 * A process that is killed cannot print anything. So we also make sure that
 * each write before the last one ends in the middle of a line. These writes
 * have at most PIPE_BUF bytes, because a pipe takes that much as a whole or not
 * at all. */

#include "src/cli/transfer/export_output.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "src/base/buf.h"
#include "src/cli/common/signals.h"

/* The handlers for signals and for the exit need these, so they are global. */
static struct buf pending; /* lines that we have not written yet */
static volatile sig_atomic_t has_written;
static volatile sig_atomic_t is_complete;
static bool is_closed;

static int write_all(const void *data, size_t len)
{
    for (size_t at = 0; at < len;) {
        ssize_t n = write(STDOUT_FILENO, (const char *)data + at, len - at);

        if (n < 0 && errno != EINTR) {
            return -errno;
        }
        if (n > 0) {
            at += (size_t)n;
            has_written = true;
        }
    }
    return 0;
}

/* --- the broken line --- */

static void print_broken_line(void)
{
    static const char text[] = "\n" EXPORT_BROKEN_LINE "\n";
    const size_t len = sizeof(text) - 1;
    size_t skipped = has_written ? 0 : 1;

    /* On a terminal, the error message says it better. */
    if (is_complete || isatty(STDOUT_FILENO) ||
        write_all(text + skipped, len - skipped) == 0 || !has_written) {
        return;
    }
    /* A full disk can cut a file anywhere. We make room at its end. */
    off_t end = lseek(STDOUT_FILENO, -(off_t)len, SEEK_CUR);

    if (end >= 0 && ftruncate(STDOUT_FILENO, end) == 0) {
        (void)write_all(text, len);
    }
}

/* We do not wait for a reader that has fallen behind. What it has got ends in
 * the middle of a line anyway. */
static void on_signal(int number)
{
    struct pollfd out = {.fd = STDOUT_FILENO, .events = POLLOUT};

    if (poll(&out, 1, 0) > 0) {
        print_broken_line();
    }
    interruption_end_by(number);
}

void export_output_begin(void)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGTERM};
    struct sigaction next = {.sa_handler = on_signal,
                             .sa_flags = (int)SA_RESETHAND};
    struct sigaction now;

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        if (sigaction(numbers[i], nullptr, &now) == 0 &&
            now.sa_handler != SIG_IGN) {
            (void)sigaction(numbers[i], &next, nullptr);
        }
    }
    (void)signal(SIGXFSZ, SIG_IGN); /* write() fails with EFBIG instead */
    (void)atexit(print_broken_line);
}

/* --- the lines of keys --- */

/* Write the pending lines, except for a rest of up to `kept` bytes. */
static int write_pending(size_t kept, struct errmsg *em)
{
    size_t at = 0;
    int rc = 0;

    while (rc == 0 && pending.len - at > kept) {
        const uint8_t *p = pending.data + at;
        size_t n = min_size(pending.len - at, PIPE_BUF);

        /* A line is also complete if it lacks only its line feed. */
        while (at + n < pending.len && n > 1 &&
               (p[n - 1] == '\n' || p[n] == '\n')) {
            n--;
        }
        rc = write_all(p, n);
        at += n;
    }
    buf_consume(&pending, at);
    is_closed = rc == -EPIPE;
    return rc < 0 ? errmsg_set(em, rc, "stdout") : 0;
}

int export_output_line(struct bytes line, struct errmsg *em)
{
    buf_append(&pending, line.data, line.len);
    buf_append_byte(&pending, '\n');
    return write_pending(PIPE_BUF, em);
}

bool export_output_is_closed(void)
{
    return is_closed;
}

int export_output_finish(struct errmsg *em)
{
    int rc = write_pending(0, em);

    is_complete = rc == 0;
    buf_release(&pending);
    return rc;
}
