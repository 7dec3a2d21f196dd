"""Repeat tests/process/test_real_etcd.py with the newest release of etcd."""

from tests.lib.python import etcd
from tests.process import test_real_etcd


class OnNewestEtcd(test_real_etcd.OnEtcd):
    def release(self):
        if not etcd.is_built():
            self.skipTest("etcd cannot be built")
        return etcd.newest()
