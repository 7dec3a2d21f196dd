"""Run the tests of tooz, which coordinates the services of OpenStack with groups, locks
and leader elections, on a node. It uses the JSON gateway through the client
etcd3gw, whose watch we also try with large events."""

import os
import re
import sys
import tempfile
import unittest

from tests.lib.python import cached, etcd
from tests.lib.python.commands import run
from tests.lib.python.settings import BINARY

# The tests also import the drivers for other servers.
PACKAGES = ("tooz==9.2.0", "etcd3gw==2.8.0", "testtools", "fixtures", "sysv_ipc", "pymemcache", "redis")


def prepare():
    return cached.python_packages("tooz", *PACKAGES)


def run_python(*words, env=None, **options):
    return run(
        *words, program=sys.executable, env={"PYTHONPATH": prepare(), **(env or {})}, status=0, end=400, **options
    )


class Tooz(unittest.TestCase):
    def test_watch_of_etcd3gw(self):
        program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "etcd3gw_watch.py")
        with tempfile.TemporaryDirectory() as d, etcd.Member([BINARY, "etcd"], d) as member:
            run_python(program, member.port)

    def test_coordinator(self):
        with tempfile.TemporaryDirectory() as d, etcd.Member([BINARY, "etcd"], d) as member:
            env = {"TOOZ_TEST_URL": f"etcd3+http://127.0.0.1:{member.port}"}
            r = run_python("-m", "unittest", "tooz.tests.test_coordination.TestAPI", env=env, cwd=d)
        # Some tests are for functions that this driver does not have.
        n, skipped = re.search(r"Ran (\d+) tests.*skipped=(\d+)", r.stderr, re.S).groups()
        self.assertGreaterEqual(int(n) - int(skipped), 60)
