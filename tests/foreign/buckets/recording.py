"""Install the current release of botocore, and record its requests and ours in a mock bucket."""

import os
import subprocess
import sys

from tests.foreign.buckets.judges import INSTALLED
from tests.lib.python.bucket import Bucket

CURRENT = INSTALLED + "-botocore"


def prepare():
    if not os.path.isdir(CURRENT):
        subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--target", CURRENT, "botocore"], check=True)


class Recording(Bucket):
    def __init__(self):
        super().__init__()
        self.recorded = []
        self.loses_response = self.recorded.append  # which returns None, so nothing is lost
