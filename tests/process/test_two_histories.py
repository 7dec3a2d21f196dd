"""A machine is restored from an image while the only other holder of some writes is down.
Emptying the directories of one history keeps the other one."""

import glob
import os
import shutil
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import outcome
from tests.lib.python.lost_disks import check, data_of, put, recover, start, wait_ready


def write_history(nodes, key, n_writes=1):
    """Run `nodes` for a few writes, and return their term."""
    start(nodes)
    wait_ready(nodes)
    for _ in range(n_writes):
        put(nodes[0], key)
    check(nodes, key)
    term = max(node.status()["term"] for node in nodes)
    for node in nodes:
        node.stop()
    return term


def swap_with_image(node):
    data = data_of(node)
    for old, new in ((data, data + ".swap"), (data + ".image", data), (data + ".swap", data + ".image")):
        shutil.move(old, new)


def fork(c):
    """Leave /early on n1 and in the image of n2, and /late, with a higher term, on n2 and n3."""
    start(c.nodes)
    wait_ready(c.nodes)
    put(c[1], "/common")
    check(c.nodes, "/common")
    for node in c.nodes:
        node.kill()
    shutil.copytree(data_of(c[2]), data_of(c[2]) + ".image")
    early_term = write_history([c[1], c[2]], "/early", n_writes=20)
    swap_with_image(c[2])
    while write_history([c[2], c[3]], "/late") <= early_term:
        pass


class TwoHistories(unittest.TestCase):
    def stop_minority(self, c):
        fork(c)
        start([c[2], c[3]])
        wait_ready([c[2], c[3]])
        check([c[2], c[3]], "/late")
        self.start_and_dispute(c[1])

    def stop_both(self, c):
        """Each history has writes, and only one machine that runs."""
        fork(c)
        swap_with_image(c[2])
        start([c[3]])
        self.start_and_dispute(c[2])
        c[3].wait_said("the files stay in place")

    def start_and_dispute(self, node):
        start([node])
        node.wait_said("the files stay in place")

    def keep(self, ids, split, key, lost_key):
        c = self.enterContext(Cluster(3, start=False))
        kept = [c[i] for i in ids]
        split(c)
        for node in c.nodes:
            node.stop()
        for node in c.nodes:
            if node not in kept:
                shutil.rmtree(data_of(node))
        start(c.nodes)
        if len(kept) == 1:
            kept[0].wait_said("2 of 3 voters have no data")
            status, said = recover(kept[0])
            self.assertEqual(status, 0, said)
        wait_ready(c.nodes)
        check(c.nodes, "/common")
        check(c.nodes, key)
        self.assertEqual([node.get(lost_key).status for node in c.nodes], [404] * 3)

    def test_recover_does_not_choose_a_history(self):
        with Cluster(3, start=False) as c:
            self.stop_both(c)
            status, said = recover(c[3], "--force")
            self.assertEqual(status, 1, said)
            self.assertIn("has diverged from this node (split brain)", said)
            c[3].wait_said("has diverged from this node (split brain)")
            self.assertEqual(c[3].said("have no data"), [])

    def test_status_has_the_reason(self):
        with Cluster(3, start=False) as c:
            self.stop_minority(c)
            c[2].wait(
                lambda: "the files stay in place" in outcome("status", "127.0.0.1:%d" % c[2].port)[1],
                "the reason of n1",
            )

    def test_damaged_file_of_histories(self):
        """The node does not forget that it waits, and its data can still be chosen."""
        with Cluster(3, start=False) as c:
            self.stop_minority(c)
            histories = c[1].wait(
                lambda: [
                    path for path in glob.glob(data_of(c[1]) + "/*-snap/histories") if os.path.getsize(path) > 100
                ],
                "the saved reports",
            )[0]
            for node in c.nodes:
                node.stop()
            os.truncate(histories, 100)
            start([c[1]])
            c[1].wait_said("histories is damaged")
            status, said = recover(c[1], "--choose", "--force")
            self.assertEqual(status, 0, said)
            c[1].stop()
            start([c[1]])
            wait_ready([c[1]])
            check([c[1]], "/early")

    def test_third_machine_makes_a_majority(self):
        with Cluster(3, start=False) as c:
            self.stop_both(c)
            start([c[1]])
            wait_ready([c[1], c[2]])
            check([c[1], c[2]], "/early")
            c[3].wait_said("restart n3 with an empty directory")

    def test_keep_the_running_majority(self):
        self.keep([2, 3], self.stop_minority, "/late", lost_key="/early")

    def test_keep_the_stopped_minority(self):
        self.keep([1], self.stop_minority, "/early", lost_key="/late")

    def test_keep_the_stopped_majority(self):
        self.keep([1, 2], self.stop_both, "/early", lost_key="/late")

    def test_keep_the_other_minority(self):
        self.keep([3], self.stop_both, "/late", lost_key="/early")
