/* The member in this container. See member_process.h. */

#include "src/cli/member_process.h"

#include <stdio.h>

#include "src/base/alloc.h"
#include "src/base/text.h"

/* Maximum number of processes between process 1 and the member. */
#define DEPTH_MAX 4

/* Read the file /proc/PID/NAME, and append a 0 byte. Returns its length, or 0
 * after an error. */
static size_t read_proc(unsigned long pid, const char *name, char *text)
{
    char path[64];
    FILE *f;
    size_t len = 0;

    (void)snprintf(path, sizeof(path), "/proc/%lu/%s", pid, name);
    f = fopen(path, "rb");
    if (f != NULL) {
        len = fread(text, 1, MEMBER_PROCESS_TEXT, f);
        (void)fclose(f);
    }
    text[len] = '\0';
    return len;
}

/* Return whether an argument is a path that ends with one of these names. */
static bool has_name(const char *text, size_t len, const char *a, const char *b)
{
    for (const char *at = text; at < text + len; at += strlen(at) + 1) {
        if (text_ends_in(at, a) || text_ends_in(at, b)) {
            return true;
        }
    }
    return false;
}

/* Return the id of the member among process `pid` and its descendants, or 0.
 * `text` is overwritten. */
static unsigned long find_member(unsigned long pid, int depth, char *text)
{
    size_t len = read_proc(pid, "cmdline", text);
    bool is_member = has_name(text, len, "raftexample", "etcd");
    char name[64];
    char *children;
    char *at;
    unsigned long found = 0;

    /* The children of other programs, such as systemd, are not a container. */
    if (depth == DEPTH_MAX ||
        (!is_member && !has_name(text, len, "sh", "sh"))) {
        return 0;
    }
    children = xcalloc(1, MEMBER_PROCESS_TEXT + 1);
    (void)snprintf(name, sizeof(name), "task/%lu/children", pid);
    (void)read_proc(pid, name, children);
    at = children;
    for (unsigned long child = strtoul(at, &at, 10); child != 0 && found == 0;
         child = strtoul(at, &at, 10)) {
        found = find_member(child, depth + 1, text);
    }
    xfree(children);
    return found == 0 && is_member ? pid : found;
}

/* Set the variables for members that are in the environment of process
 * `pid`. */
static void take_environment(unsigned long pid, char *text)
{
    size_t len = read_proc(pid, "environ", text);

    for (char *at = text; at < text + len;) {
        char *next = at + strlen(at) + 1;
        char *value = strchr(at, '=');

        if (value != NULL && (strncmp(at, "RAFTEXAMPLE_", 12) == 0 ||
                              strncmp(at, "ETCD_", 5) == 0)) {
            *value = '\0';
            (void)setenv(at, value + 1, 1);
        }
        at = next;
    }
}

size_t member_process_read(char *text)
{
    unsigned long pid = find_member(1, 0, text);

    if (pid != 0) {
        take_environment(pid, text);
    }
    return read_proc(pid == 0 ? 1 : pid, "cmdline", text);
}
