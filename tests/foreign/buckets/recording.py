"""Install the current release of botocore, and record its requests and ours in a mock bucket."""

from tests.lib.python import cached
from tests.lib.python.bucket import Bucket


def prepare():
    """Return the directory of botocore."""
    return cached.python_packages("botocore", "botocore==1.45.15")


class Recording(Bucket):
    def __init__(self):
        super().__init__()
        self.recorded = []
        self.loses_response = self.recorded.append  # which returns None, so nothing is lost
