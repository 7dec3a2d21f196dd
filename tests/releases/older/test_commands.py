"""Commands of this release report what members of an older release cannot do."""

import subprocess
import unittest

import clock
from cluster import BINARY, PATIENCE
from released import RELEASED, Releases, cluster_of, since

prepare = clock.prepare


class Commands(Releases):
    def test_first_release(self):
        """Members of the first release support no commands."""
        with cluster_of(RELEASED["0.1"]) as c:
            c.start()
            url = "http://127.0.0.1:%d" % c[1].port
            for args, says in ((("member", "list", url), "upgrade it"),
                               (("health", url), "its release has no health checks")):
                r = subprocess.run([BINARY, *args], capture_output=True, text=True,
                                   timeout=60 * PATIENCE, check=False)
                self.assertEqual(r.returncode, 1)
                self.assertIn(says, r.stderr)

    def test_undo_of_one_author(self):
        """Release 0.4 ignores header fields that it does not know. It must refuse the
        undo of one author, and not undo the changes of all."""
        with cluster_of(RELEASED["0.4"]) as c:
            c.start()
            c.wait_level(3)
            url = "http://127.0.0.1:%d" % c[1].port
            for key in ("/a", "/3"):
                for value in ("1", "2"):
                    self.assertEqual(c[1].put(key, value).status, 204)
            for prefix in ("/", "/a", "/3", "a"):
                for flag in ("--yes", "--dry-run"):
                    r = subprocess.run([BINARY, "undo", url, prefix, "--to", "2", "--by", "-",
                                        flag], capture_output=True, text=True,
                                       timeout=60 * PATIENCE, check=False)
                    self.assertEqual(r.returncode, 1)
                    self.assertIn("has no undo of one author", r.stderr)
            for key in ("/a", "/3"):
                self.assertEqual(c[1].get(key).body, b"2")

    def test_undo_of_one_key(self):
        """Releases that know only prefixes must refuse --exact, and not undo longer keys."""
        for release, program in since("0.4").items():
            with self.subTest(release), cluster_of(program) as c:
                c.start()
                c.wait_level(3)
                url = "http://127.0.0.1:%d" % c[1].port
                for key, value in (("/3", "1"), ("/3", "2"), ("/30", "2")):
                    self.assertEqual(c[1].put(key, value).status, 204)
                for flags in (["--yes"], ["--dry-run"], ["--yes", "--until", "4"], ["--yes", "--by", "-"]):
                    r = subprocess.run([BINARY, "undo", url, "/3", "--exact", "--to", "2", *flags],
                                       capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
                    self.assertEqual(r.returncode, 1)
                    self.assertIn("has no undo with --exact", r.stderr)
                for key in ("/3", "/30"):
                    self.assertEqual(c[1].get(key).body, b"2")


if __name__ == "__main__":
    unittest.main()
