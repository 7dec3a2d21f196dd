/* Tells systemd when the process is starting, ready and stopping, for services
 * with Type=notify. Without systemd, these functions do nothing. */

#ifndef SRC_SERVER_SYSTEMD_NOTIFY_H
#define SRC_SERVER_SYSTEMD_NOTIFY_H

/* Keep asking systemd for more startup time, until notify_ready is called.
 * Returns false if we are not running under systemd. */
bool notify_starting(void);

/* Set the status line that `systemctl status` shows. We only send it if it has
 * changed. */
void notify_status(const char *text);

void notify_ready(void);    /* the ports are open */
void notify_stopping(void); /* the process ends soon */

#endif /* SRC_SERVER_SYSTEMD_NOTIFY_H */
