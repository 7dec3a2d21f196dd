"""Run the tests of tooz, which coordinates the services of OpenStack with groups, locks
and leader elections, on a node. It uses the JSON gateway through the client
etcd3gw, whose watch we also try with large events."""

import functools
import os
import re
import subprocess
import sys
import tempfile
import unittest

from tests.lib.python import etcd
from tests.lib.python.settings import BINARY, PATIENCE

# The tests also import the drivers for other servers.
PACKAGES = ("tooz==9.2.0", "etcd3gw==2.8.0", "testtools", "fixtures", "sysv_ipc", "pymemcache", "redis")
PLACE = os.path.join(os.path.dirname(etcd.BUILT), "tooz")
PYTHON = os.path.join(PLACE, "bin", "python")


@functools.cache
def prepare():
    """Install the packages. Returns None, or the reason why this is not possible."""
    for command in ([sys.executable, "-m", "venv", PLACE], [PYTHON, "-m", "pip", "install", "-q", *PACKAGES]):
        r = subprocess.run(command, capture_output=True, text=True, check=False)
        if r.returncode != 0:
            return "no tooz: " + (r.stderr.strip().splitlines() or ["?"])[-1]
    return None


class Tooz(unittest.TestCase):
    def setUp(self):
        why = prepare()
        if why:
            self.skipTest(why)

    def test_watch_of_etcd3gw(self):
        program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "etcd3gw_watch.py")
        with tempfile.TemporaryDirectory() as d, etcd.Member([BINARY, "etcd"], d) as member:
            etcd.run(PYTHON, program, member.port)

    def test_coordinator(self):
        with tempfile.TemporaryDirectory() as d, etcd.Member([BINARY, "etcd"], d) as member:
            r = subprocess.run(
                [PYTHON, "-m", "unittest", "tooz.tests.test_coordination.TestAPI"],
                capture_output=True,
                text=True,
                cwd=d,
                timeout=400 * PATIENCE,
                env=dict(os.environ, TOOZ_TEST_URL="etcd3+http://127.0.0.1:%d" % member.port),
                check=False,
            )
        self.assertEqual(r.returncode, 0, r.stderr)
        # Some tests are for functions that this driver does not have.
        n, skipped = re.search(r"Ran (\d+) tests.*skipped=(\d+)", r.stderr, re.S).groups()
        self.assertGreaterEqual(int(n) - int(skipped), 60)
