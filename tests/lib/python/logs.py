"""Keep the logs of the processes of a test that has failed."""

import os
import shutil
import sys
import threading

from tests.lib.python import settings

# Under pytest, this is test_FILE.test_NAME.
current_test = "%s-%d" % (os.path.basename(os.path.dirname(os.path.abspath(sys.argv[0]))), os.getpid())

# The log of each process by its path, with the last test in which it existed. The files
# stay open, so that they can be read after the test has deleted its directories.
_logs = {}
_logs_lock = threading.Lock()  # some tests start processes in several threads
_kept = set()  # folders and copies that keep_logs has written


def remember_log(path=None):
    """Add a log, and forget those that were deleted before the current test."""
    with _logs_lock:
        for known, (test, file) in list(_logs.items()):
            if os.fstat(file.fileno()).st_nlink > 0:
                _logs[known] = (current_test, file)
            elif test != current_test or known == path:
                _logs.pop(known)[1].close()
        if path is not None and path not in _logs:
            _logs[path] = (current_test, open(path, "rb"))


def keep_logs():
    """Copy the logs of the current test and of its fixtures to a folder of their own, and
    print the end of each. Print more in CI, where the files may be lost."""
    folder = os.path.join(os.environ.get("TEST_LOGS") or os.path.join(settings.ROOT, "build", "failed"), current_test)
    n_lines = 40 if os.environ.get("CI") else 6
    remember_log()
    if folder not in _kept:
        _kept.add(folder)
        shutil.rmtree(folder, ignore_errors=True)  # logs of an earlier run
        print("--- SEED=%d%s" % (settings.SEED, ", the logs are in " + folder if _logs else ""))
    for path, (_, file) in _logs.items():
        file.seek(0)
        text = file.read()
        copy = os.path.join(folder, *path.split(os.sep)[-2:])
        os.makedirs(os.path.dirname(copy), exist_ok=True)
        with open(copy, "wb") as f:
            f.write(text)
        if copy not in _kept:
            _kept.add(copy)
            print("--- the end of " + copy, *text.decode(errors="replace").splitlines()[-n_lines:], sep="\n")
    sys.stdout.flush()
