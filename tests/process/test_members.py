"""The list of members, from which etcd's clients take their endpoints: it is complete
on every member, includes stopped members, and survives restarts. The last test changes
the memory of a member, which the others must detect."""

import re
import unittest

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, etcdctl
from tests.lib.python.waiting import wait_for


def listed(node):
    """Return name, state and client URLs of each member by id."""
    out = etcdctl(client_url(node), "member", "list").stdout
    members = {}
    for line in out.splitlines():
        member_id, state, name, _, urls = line.split(", ")[:5]
        members[int(member_id, 16)] = (name, state, urls)
    return members


class Members(unittest.TestCase):
    def restart(self, c, node, **flags):
        self.assertEqual(node.stop(), 0)
        node.start(**flags)
        c.wait_leader()

    def test_list_over_restarts(self):
        def url(node):
            return "http://127.0.0.1:%d" % node.port

        with Cluster(3, {"name": "db"}) as c:
            want = {n.id: ("db", "started", url(n)) for n in c.nodes}
            wait_for(lambda: all(listed(n) == want for n in c.nodes), "the names")
            c[3].kill()
            self.restart(c, c[1])
            self.assertEqual(listed(c[1]), want)

            # A member restarts with another name and two URLs.
            more = url(c[2]) + ",http://db2.example:2379"
            self.restart(c, c[2], name="db2", client_url=more)
            want[2] = ("db2", "started", more)
            wait_for(lambda: all(listed(n) == want for n in c.running()), "the new name")
            self.restart(c, c[1])
            self.assertEqual(listed(c[1]), want)

    def test_new_member(self):
        """A new member has no name before its first start, even if it was added with
        one."""
        with Cluster(1) as c:
            self.assertEqual(c[1].put("/a", "1").status, 204)
            new = c.add_node(2)
            etcdctl(client_url(c[1]), "member", "add", "db2", "--peer-urls=" + new.url)
            self.assertEqual(listed(c[1])[2], ("", "unstarted", ""))
            new.start(join=True, name="db2")
            wait_for(lambda: listed(c[1])[2][:2] == ("db2", "started"), "the new member's name")


def flip_in_memory(pid, text):
    """Change each copy of `text` in the memory of a process. Returns False if this is
    not permitted."""
    n = 0
    try:
        with (
            open("/proc/%d/maps" % pid, encoding="utf-8") as maps,
            open("/proc/%d/mem" % pid, "r+b", buffering=0) as mem,
        ):
            for line in maps:
                begin, end, mode = re.match("([0-9a-f]+)-([0-9a-f]+) (....)", line).groups()
                if mode != "rw-p" or "[stack]" in line:
                    continue
                begin = int(begin, 16)
                mem.seek(begin)
                data = mem.read(int(end, 16) - begin)
                for found in re.finditer(re.escape(text), data):
                    mem.seek(begin + found.start())
                    mem.write(text.swapcase())
                    n += 1
    except OSError:
        return False
    return n > 0


@pytest.mark.unsanitized
class Memory(unittest.TestCase):
    def test_changed_memory(self):
        value = "a value that stands for itself"
        with Cluster(3, {"check_data": "1s"}) as c:
            self.assertEqual(c[1].put("/a", value).status, 204)
            c.wait_caught_up()
            bad = c.followers()[0]
            bad.wait_snapshots()
            if not flip_in_memory(bad.proc.pid, value.encode()):
                self.skipTest("the memory of a child cannot be written")
            self.assertNotEqual(bad.get_local("/a").body, value.encode())
            wait_for(lambda: b"CORRUPT" in bad.page("/health").body, "the alarm")
            self.assertEqual(bad.get("/a").status, 503)
            good = [n for n in c.nodes if n is not bad]
            for node in good:
                self.assertEqual(node.page("/health").status, 200)
                self.assertEqual(node.get("/a").body, value.encode())
                self.assertEqual(
                    node.call("maintenance/alarm")["alarms"], [{"memberID": str(bad.id), "alarm": "CORRUPT"}]
                )
            self.assertIn("CORRUPT", command("move-leader", client_url(good[0]), bad.id, status=1))
            # The data on the disk of the member is still right.
            self.assertEqual(bad.stop(), 0)
            bad.start()
            c.wait_leader()
            good[0].call("maintenance/alarm", action="DEACTIVATE", memberID=bad.id, alarm="CORRUPT")
            wait_for(lambda: bad.get("/a").body == value.encode(), "the member")
