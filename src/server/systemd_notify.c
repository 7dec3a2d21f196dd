/* Sends notifications to systemd (see systemd_notify.h). Each is a datagram to
 * the socket named in NOTIFY_SOCKET. */

#include "src/server/systemd_notify.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

/* During startup, we ask systemd for more time at this interval. Most starts
 * finish before the first request. */
#define EXTEND_S 5

#define MESSAGE_MAX  4096 /* systemd ignores longer messages */
#define STATUS_FIELD "STATUS="

static const char *path; /* systemd's socket, or NULL if there is none */
static atomic_bool is_ready;

/* Send one datagram to the socket of systemd [sd_notify(3)]. */
static void notify(const char *state)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t len = path == nullptr ? 0 : strlen(path);
    int fd;

    if (len == 0 || len >= sizeof(to.sun_path)) {
        return;
    }
    memcpy(to.sun_path, path, len);
    if (path[0] == '@') {
        to.sun_path[0] = '\0'; /* an abstract socket */
    }
    fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    if (fd >= 0) {
        (void)sendto(fd, state, strlen(state), 0, (struct sockaddr *)&to,
                     (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len));
        (void)close(fd);
    }
}

/* Keep extending systemd's startup timeout until we are ready. This needs its
 * own thread, because there is no event loop yet. */
static void *extend(void *arg)
{
    const struct timespec pause = {.tv_sec = EXTEND_S};

    (void)nanosleep(&pause, nullptr);
    while (!atomic_load(&is_ready)) {
        notify("EXTEND_TIMEOUT_USEC=60000000");
        (void)nanosleep(&pause, nullptr);
    }
    return arg;
}

bool notify_starting(void)
{
    pthread_t thread;

    if (path == nullptr) {
        path = getenv("NOTIFY_SOCKET");
        if (path != nullptr &&
            pthread_create(&thread, nullptr, extend, nullptr) == 0) {
            (void)pthread_detach(thread);
        }
    }
    return path != nullptr;
}

void notify_status(const char *text)
{
    static char line[MESSAGE_MAX] = STATUS_FIELD;
    char *shown = line + strlen(STATUS_FIELD);
    size_t room = sizeof(line) - strlen(STATUS_FIELD);

    /* Never truncate the text. It may suggest a command, and running half a
     * command can do harm. */
    if (strlen(text) >= room) {
        text = "waiting: the log and raftexample status have the reason";
    }
    if (strcmp(shown, text) != 0) {
        memcpy(shown, text, strlen(text) + 1);
        notify(line);
    }
}

void notify_ready(void)
{
    if (!atomic_exchange(&is_ready, true)) {
        notify("READY=1");
    }
}

void notify_stopping(void)
{
    notify("STOPPING=1");
}
