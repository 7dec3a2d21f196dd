"""Repeat tests/process/test_real_etcd.py with the newest release of etcd."""

from tests.lib.python import etcd
from tests.process import test_real_etcd

prepare = etcd.newest


class OnNewestEtcd(test_real_etcd.OnEtcd):
    def release(self):
        return etcd.newest()
