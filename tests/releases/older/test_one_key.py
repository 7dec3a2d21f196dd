"""All programs find a key that was written under an earlier release in any spelling,
and members of that release apply their writes."""

import json
import subprocess
import threading
import unittest

import clock
from cluster import BINARY
from released import RELEASED, Releases, cluster_of

prepare = clock.prepare

KEYS = {"Accept": "application/x-ndjson"}


class OneKey(Releases):
    def test_beside_a_member_of_an_earlier_release(self):
        with cluster_of(RELEASED["0.2"], {"level": 3}) as c:
            c.start()
            c.wait_level(3)
            self.assertEqual(c[1].put("/stra%c3%9fe/a", "1").status, 204)
            for node in c.nodes[:2]:
                self.go_on_as(c, node, BINARY)
            self.assertEqual(c[2].get("/stra%C3%9Fe/a").body, b"1")
            for target in ("/stra%C3%9Fe/a", "/stra%C3%9Fe/b", "/%C3%BC", "/%c3%bc"):
                self.assertEqual(c[2].put(target, "2").status, 204)
            c.wait_caught_up()
            self.assertEqual(c[3].get("/%C3%BC").body, b"2")
            for node in c.nodes:
                lines = node.http("GET", "/", headers=KEYS).body.splitlines()
                self.assertEqual([json.loads(line)["key"] for line in lines],
                                 ["/%C3%BC", "/stra%C3%9Fe/b", "/stra%c3%9fe/a"])

    def test_lock_beside_release_04(self):
        """Two clients take the same lock at the same moment, at members of different
        releases. One of them gets it."""
        names = ("a%%20b/%d", "50%%25%%20c/%d", "d%%20%%23/%d", "e%%20%%0a/%d", "%%c3%%a4%%20f%%2F%d")
        with cluster_of(RELEASED["0.4"]) as c:
            c.start()
            c.wait_level(3)
            for node in c.nodes[:2]:
                self.go_on_as(c, node, BINARY)
            for i in range(50):
                target = "/locks/" + names[i % len(names)] % i
                answers = []
                threads = [threading.Thread(target=lambda node=node: answers.append(node.http(
                    "PUT", target, "me", {"If-None-Match": "*"}).status)) for node in c.nodes]
                for t in threads:
                    t.start()
                for t in threads:
                    t.join()
                self.assertEqual(sorted(answers), [204, 412, 412], target)
                for node in c.nodes:
                    self.assertEqual(node.get(target).status, 200, target)

    def test_lock_after_a_downgrade(self):
        """The steps of docs/upgrade.md keep a lock from being given twice."""
        target, free = "/lock/stra%c3%9fe", {"If-None-Match": "*"}
        with cluster_of(BINARY) as c:
            c.start()
            check = [BINARY, "check-downgrade", "http://127.0.0.1:%d" % c[1].port, "0.3"]
            self.assertEqual(c[1].http("PUT", target, "a", free).status, 204)
            p = subprocess.run(check, capture_output=True, text=True, check=False)
            self.assertEqual((p.returncode, p.stdout), (1, "/lock/stra\u00dfe\n"), p)
            self.assertIn("delete these keys, and repeat this command", p.stderr)
            self.assertEqual(c[1].http("DELETE", target).status, 204)
            subprocess.run(check, check=True, stdout=subprocess.DEVNULL)
            for node in c.nodes:
                self.go_on_as(c, node, RELEASED["0.3"])
            answers = [node.http("PUT", target, "b", free).status for node in c.nodes]
            self.assertEqual(answers, [204, 412, 412])


if __name__ == "__main__":
    unittest.main()
