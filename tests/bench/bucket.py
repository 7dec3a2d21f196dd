"""Restore the last state of a day from a bucket that forbids deletion, and takes 30 ms for each request.

    python3 -m tests.bench.bucket BUILD-DIRECTORY

The day has 10 changes a second in 28,800 files. Fails if the restore takes more than two minutes.
"""

import os
import pathlib
import subprocess
import sys
import tempfile
import time

from tests.lib.python.bucket import Bucket

KEYS, PER_SECOND, DAY_S = 1000, 10, 86400
REQUEST_S, LIMIT_S = 0.03, 120
IN_MEMORY = "/dev/shm" if os.path.isdir("/dev/shm") else None  # a disk needs minutes to sync the files


def main(build):
    with tempfile.TemporaryDirectory(dir=IN_MEMORY) as work, Bucket() as bucket:
        archive = pathlib.Path(work, "archive")
        subprocess.run(
            [build + "/bench/archive", archive, *map(str, (KEYS, PER_SECOND * DAY_S, PER_SECOND))], check=True
        )
        bucket.objects = {"day/" + file.name: file.read_bytes() for file in archive.iterdir()}
        bucket.before = lambda request: time.sleep(REQUEST_S)
        began = time.monotonic()
        subprocess.run(
            [
                build + "/raftexample",
                "restore",
                "s3://b/day",
                "--id",
                "1",
                "--cluster",
                "http://127.0.0.1:12379",
                "--data-dir",
                work + "/member",
            ],
            env={**os.environ, **bucket.env},
            timeout=LIMIT_S,
            check=True,
        )
        print("%d files, %d requests: %.0f s" % (len(bucket.objects), len(bucket.requests), time.monotonic() - began))


if __name__ == "__main__":
    main(sys.argv[1])
