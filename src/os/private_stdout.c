/* Hides a redirected stdout from other users. See private_stdout.h. */

#include "src/os/private_stdout.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

int private_stdout_ensure(struct errmsg *em)
{
    struct stat st;

    if (fstat(STDOUT_FILENO, &st) < 0 || !S_ISREG(st.st_mode) ||
        (st.st_mode & S_IROTH) == 0 ||
        fchmod(STDOUT_FILENO, st.st_mode & S_IRWXU) == 0) {
        return 0;
    }
    int rc = -errno;

    return errmsg_text(
        em, rc,
        "stdout is a file that everybody can read, and its mode cannot be "
        "changed (%s): remove the file and run \"umask 077\" first, or write "
        "\"| cat >FILE\" if everybody may read it",
        err_str(rc));
}
