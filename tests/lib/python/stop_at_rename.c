/* A library for LD_PRELOAD that stops the process after it has written a
 * snapshot, just before it renames the file to its final name. The test can
 * resume the process with SIGCONT. */

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

int rename(const char *from, const char *to)
{
    if (strstr(to, ".snap2") != NULL) {
        (void)raise(SIGSTOP);
    }
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
