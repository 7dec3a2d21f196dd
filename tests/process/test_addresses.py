"""Change addresses: members that move, alone or together, URLs that are in use or
wrong, and names that resolve to several addresses or to none."""

import os
import signal
import socket
import subprocess
import unittest

from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.data_files import member_changes
from tests.lib.python.namespaces import can_have_hosts, with_hosts
from tests.lib.python.ports import free_port
from tests.lib.python.waiting import wait_for


def move(c, nodes=None):
    """Give new peer ports to stopped nodes, and update the URLs of all nodes."""
    for node in c.nodes if nodes is None else nodes:
        node.peer_port = free_port()
    for node in c.nodes:
        node.urls = [n.url for n in c.nodes]


def stop_all(c):
    for node in c.nodes:
        node.signal(signal.SIGTERM)
    for node in c.nodes:
        node.wait_exit()


def start_all(c, **flags):
    for node in c.nodes:
        node.start(wait=False, **flags)
    for node in c.nodes:
        node.wait_listening()


def urls(node):
    st = node.status()
    return {m["id"]: m["url"] for m in st["members"]} if st else {}


def wait_urls(c, at=None):
    """Wait until the given nodes have recorded the URLs of all members."""
    want = [n.url for n in c.nodes]
    for node in at or c.nodes:
        wait_for(lambda node=node: list(urls(node).values()) == want, "the URLs at node %d" % node.id)


def fill(c, n=120):
    for i in range(n):
        r = c.nodes[i % len(c.nodes)].put("/k%d" % i, "v%d" % i)
        assert r.status == 204, r


SNAPSHOTS = {"snapshot_count": 50}


class AllMove(unittest.TestCase):
    def check_move(self, c, **flags):
        """Start all nodes with --moved, and then without it."""
        start_all(c, moved=True, **flags)
        c.wait_leader()
        wait_urls(c)
        self.assertEqual(c[1].get("/k119").body, b"v119")
        stop_all(c)
        start_all(c, **flags)
        c.wait_leader()
        for node in c.nodes:
            self.assertEqual(node.put("/after", "%d" % node.id).status, 204)
            self.assertEqual(node.said("--moved"), [])

    def test_all_members_move_after_snapshots(self):
        with Cluster(3, SNAPSHOTS) as c:
            fill(c)
            old = c[1].url
            stop_all(c)
            move(c)
            for node in c.nodes:
                node.start(wait=False)
            for node in c.nodes:
                self.assertEqual(node.wait_exit(), 1)
                line = " ".join(node.said(" error "))
                for word in ("--moved", old, c[1].url):
                    self.assertIn(word, line)
            self.check_move(c)

    def test_all_members_move_before_the_first_snapshot(self):
        with Cluster(3) as c:
            fill(c)
            stop_all(c)
            move(c)
            self.check_move(c)

    def test_members_change_places(self):
        """The new URL of each member is still recorded for another member."""
        with Cluster(3, SNAPSHOTS) as c:
            fill(c)
            stop_all(c)
            first, second, _ = [n.peer_port for n in c.nodes]
            move(c)
            c[1].peer_port, c[2].peer_port = second, first
            move(c, [])
            self.check_move(c)

    def test_one_of_three_moves(self):
        with Cluster(3, SNAPSHOTS) as c:
            fill(c)
            c[3].stop()
            move(c, [c[3]])
            c[3].start(moved=True)
            wait_urls(c)
            # The others must have the new URL, because they need this member for a
            # majority.
            c[1].kill()
            wait_for(lambda: c[2].put("/two", "2").status == 204, "a write")

    def test_one_is_gone_while_the_others_move(self):
        with Cluster(3, SNAPSHOTS) as c:
            fill(c)
            stop_all(c)
            move(c)
            for node in c.nodes[:2]:
                node.start(moved=True)
            wait_for(lambda: c[1].put("/two", "2").status == 204, "a write")
            # The third member starts when the others have already used the new URLs.
            c[3].start(moved=True)
            wait_urls(c)
            self.assertEqual(c[3].get("/two").body, b"2")


class OtherNames(unittest.TestCase):
    def test_other_names_of_the_same_place_are_no_move(self):
        with Cluster(3, {**SNAPSHOTS, "insecure": True}) as c:
            fill(c)
            stop_all(c)
            for node in c.nodes:
                node.urls = [
                    "http://%s:%d" % ("localhost" if n is not node else "0.0.0.0", n.peer_port) for n in c.nodes
                ]
            start_all(c)
            c.wait_leader()
            self.assertEqual(c[2].put("/k", "v").status, 204)
            stop_all(c)
            # The URL that a node recorded for itself may not work for the others.
            start_all(c)
            c.wait_leader()
            self.assertEqual(c[3].put("/k", "v").status, 204)

    def test_one_url_differs_without_the_flag(self):
        with Cluster(3, SNAPSHOTS) as c:
            fill(c)
            c[3].stop()
            old = c[3].url
            move(c, [c[3]])
            c[3].start()
            line = c[3].wait_said("--moved")[0]
            self.assertIn(old, line)
            self.assertIn(c[3].url, line)
            wait_for(lambda: c[3].put("/k", "v").status == 204, "a write")


class Post(unittest.TestCase):
    def test_url_of_another_member_is_refused(self):
        with Cluster(1) as c:
            port = c[1].peer_port
            for url in (
                c[1].url,
                c[1].url + "/",
                "http://localhost:%d" % port,
                "http://[::1]:%d" % port,
                "HTTP://LocalHost:%d/" % port,
            ):
                r = c[1].http("POST", "/2", url)
                self.assertEqual(r.status, 409, url)
                self.assertEqual(c[1].put("/k", "v").status, 204)

    def test_running_cluster_takes_a_new_url(self):
        with Cluster(3, SNAPSHOTS) as c:
            fill(c)
            c[2].stop()
            move(c, [c[2]])
            before = member_changes(c[1])
            self.assertEqual(c[1].http("POST", "/2", c[2].url + "/").status, 204)
            self.assertEqual(c[3].http("POST", "/2", c[2].url).status, 204)
            self.assertEqual(len(member_changes(c[1])), len(before) + 1)
            c[2].start()
            self.assertEqual(c[2].get("/k119").body, b"v119")
            wait_urls(c)
            self.assertEqual(c[1].http("POST", "/2", c[3].url).status, 409)


class ClusterList(unittest.TestCase):
    def test_replacement_with_ids_in_the_list(self):
        with Cluster(3, SNAPSHOTS) as c:
            fill(c)
            c[2].kill()
            self.assertEqual(c[1].http("DELETE", "/2").status, 204)
            new = Node(c, 7, free_port(), free_port())
            new.join = True
            new.urls = ["7=" + new.url, "3=%s/" % c[3].url, "1=" + c[1].url]
            self.assertEqual(c[1].http("POST", "/7", new.url).status, 204)
            c.nodes.append(new)
            new.start()
            self.assertEqual(new.get("/k119").body, b"v119")

    def test_founders_with_lists_in_any_order(self):
        with Cluster(3, start=False) as c:
            for i, node in enumerate(c.nodes):
                listed = ["%d=%s" % (n.id, n.url) for n in c.nodes]
                node.urls = listed[i:] + listed[:i]
            c.start()
            for node in c.nodes:
                self.assertEqual(node.put("/k", "v").status, 204)


class Listening(unittest.TestCase):
    def test_mapped_port(self):
        """Members connect to one port, while the node listens on another, as in a
        container. A small relay forwards the connections."""
        with Cluster(2, start=False) as c:
            inner = free_port()
            relay = subprocess.Popen(["python3", "-c", RELAY, str(c[1].peer_port), str(inner)])
            try:
                c[1].start(listen_peers="127.0.0.1:%d" % inner, wait=False)
                c[2].start()
                wait_for(lambda: c[2].put("/k", "v").status == 204, "a write")
                c[1].wait_said("peers at 127.0.0.1:%d" % inner)
            finally:
                relay.kill()
                relay.wait()

    def test_address_of_another_machine(self):
        """The node's URL has an address of another machine, for example a floating
        address. Addresses of TEST-NET-1 are never assigned."""
        with Cluster(1, start=False) as c:
            c[1].urls = ["http://192.0.2.1:%d" % c[1].peer_port]
            c[1].start(insecure=True, wait=False)
            self.assertEqual(c[1].wait_exit(), 1)
            c[1].wait_said("--listen-peers")
            c[1].start(listen_peers="127.0.0.1")
            c[1].wait_said("members on other machines cannot reach 127.0.0.1:%d" % c[1].peer_port)
            wait_for(lambda: c[1].put("/k", "v").status == 204, "a write")


RELAY = """
import socket, sys, threading
def pump(a, b):
    try:
        while True:
            d = a.recv(65536)
            if not d:
                break
            b.sendall(d)
    except OSError:
        pass
    for s in (a, b):
        try:
            s.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
l = socket.socket()
l.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
l.bind(("127.0.0.1", int(sys.argv[1])))
l.listen()
while True:
    a, _ = l.accept()
    try:
        b = socket.create_connection(("127.0.0.1", int(sys.argv[2])))
    except OSError:
        a.close()
        continue
    for pair in ((a, b), (b, a)):
        threading.Thread(target=pump, args=pair, daemon=True).start()
"""


class HostsNode(Node):
    """A node with its own /etc/hosts."""

    def command(self, **flags):
        return [*with_hosts(self.hosts), *super().command(**flags)]


class Names(unittest.TestCase):
    def setUp(self):
        if os.geteuid() != 0 or not can_have_hosts():
            self.skipTest("needs root, for an /etc/hosts of each node's own")

    def cluster(self, lines):
        """Create a cluster. Node i has the name n<i>, and lines[i - 1] in its
        /etc/hosts."""
        c = Cluster(0, start=False)
        for i, text in enumerate(lines, 1):
            node = HostsNode(c, i, free_port(), free_port())
            node.hosts = os.path.join(c.dir, "hosts%d" % i)
            with open(node.hosts, "w", encoding="ascii") as f:
                f.write("127.0.0.1 localhost\n" + text)
            c.nodes.append(node)
        for node in c.nodes:
            node.urls = ["http://n%d:%d" % (n.id, n.peer_port) for n in c.nodes]
        return c

    def test_own_name_is_127_0_1_1(self):
        with self.cluster(["127.0.1.1 n1\n127.0.0.12 n2\n", "127.0.0.12 n2\n127.0.0.11 n1\n"]) as c:
            c.flags["if_empty"] = "found"
            c[1].start(wait=False)
            c[1].wait_said(
                "cannot reach 127.0.1.1:%d: set the address to listen on with --listen-peers" % c[1].peer_port
            )
            c[1].stop()
            c[1].start(listen_peers="0.0.0.0", insecure=True, wait=False)
            c[2].start(host="127.0.0.1")
            wait_for(lambda: c[2].put("/k", "v").status == 204, "a write")

    def test_silent_address_of_a_name(self):
        """Each name has two addresses. The first neither accepts nor refuses
        connections, because the queue of its listener is full. The resolver prefers it,
        because it has more leading bits in common with 127.0.0.1 [RFC 6724 6]."""
        lines = "127.0.0.11 n1\n127.0.0.21 n1\n127.0.0.12 n2\n127.0.0.22 n2\n"
        with self.cluster([lines, lines]) as c:
            silent = [deaf("127.0.0.11", c[1].peer_port), deaf("127.0.0.12", c[2].peer_port)]
            for node in c.nodes:
                node.start(host="127.0.0.1", listen_peers="127.0.0.2%d" % node.id)
            wait_for(lambda: c[1].put("/k", "v").status == 204, "a write")
            for sockets in silent:
                for s in sockets:
                    s.close()


def deaf(host, port):
    """Open a listener whose queue is full. Returns all sockets."""
    listener = socket.socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listener.bind((host, port))
    listener.listen(0)
    sockets = [listener]
    while True:
        s = socket.socket()
        sockets.append(s)
        s.settimeout(0.3)
        try:
            s.connect((host, port))
        except TimeoutError:
            return sockets
