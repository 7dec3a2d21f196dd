"""An import that is too large for one request is still one revision, or else it is refused.

The nodes accept only small requests, so a few keys make many pieces. A relay lets a test act between them."""

import json
import signal
from pathlib import Path

from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url, run
from tests.lib.python.importing import PIECE, TTL, WithFolder, WithRelay, lines_of, undo, undo_commands
from tests.lib.python.keys import b64
from tests.lib.python.users import add_user, enable_users
from tests.lib.python.waiting import wait_for

OLD = {f"/app/{i:02}": "o" * 500 for i in range(30)}
NEW = {f"/app/{i:02}": ("o" if i == 15 else "n") * 500 for i in range(5, 35)}


def data_bytes(node):
    return json.loads(node.http("POST", "/v3/maintenance/status", b"{}").body)["dbSizeInUse"]


def stage(node, number, key, headers=None, **flags):
    txn = {"success": [{"requestPut": {"key": b64(key), "value": b64(b"v")}}]}
    return node.http("POST", PIECE, json.dumps({"id": 7, "number": number, "txn": txn, **flags}), headers)


class Pieces(WithRelay):
    def setUp(self):
        self.start(max_value_size="1KiB")
        self.fill(OLD)

    def test_one_revision(self):
        seen, before = [], self.revision()
        said = self.deploy(NEW, after=lambda n: seen.append(self.pairs()))
        self.assertGreater(len(seen), 4)
        self.assertTrue(seen == [OLD] * (len(seen) - 1) + [NEW])
        self.assertEqual(self.revision(), before + 1)
        self.assertNotIn("parts", said)

    def test_lost_responses(self):
        for what, is_lost in (("a piece", lambda n: n == 2), ("the write", lambda n: self.pairs() == NEW)):
            with self.subTest(what):
                before = self.revision()
                said = self.deploy(NEW, after=lambda n, is_lost=is_lost: "lose" if is_lost(n) else None)
                self.assertTrue((self.pairs(), self.revision()) == (NEW, before + 1))
                undo(said)
                self.assertTrue(self.pairs() == OLD)

    def test_any_change_since_the_plan_stops_it(self):
        """Another client touches a key that we change, keep, delete or lack."""
        for method, key in (("PUT", "/app/29"), ("DELETE", "/app/15"), ("PUT", "/app/00"), ("PUT", "/app/stranger")):
            with self.subTest(key):
                self.prune(OLD, "/app/", "--yes")
                said = self.deploy(NEW, status=1, before=lambda n, r=(method, key): n == 3 and self.node.http(*r))
                self.assertIn("nothing was changed: another client has changed the keys", said)
                self.assertNotIn("n" * 500, self.pairs().values())

    def test_locks_and_other_folders_do_not_stop_it(self):
        self.node.put("/app/lock", b"1", headers=TTL)
        self.deploy(NEW, before=lambda n: [self.node.put(key, b"1", headers=TTL) for key in ("/app/lock", "/other")])
        self.assertEqual(self.pairs(), NEW | {"/app/lock": "1", "/other": "1"})

    def test_signal_leaves_nothing_behind(self):
        before = data_bytes(self.node)
        said = self.deploy(NEW, status=-signal.SIGTERM, after=lambda n: n == 2 and self.process.terminate())
        self.assertIn("nothing was changed: interrupted", said)
        self.assertEqual((self.pairs(), data_bytes(self.node)), (OLD, before))

    def test_node_restarts_between_pieces(self):
        def restart(n):
            if n == 3:
                self.node.kill()
                self.node.start()
                wait_for(self.node.is_ready, "the node")

        self.deploy(NEW, before=restart)
        self.assertEqual(self.pairs(), NEW)


class Limit(WithFolder):
    def test_folder_beyond_the_limit_is_refused_and_lines_have_parts(self):
        self.start(max_data="32MiB")
        folder = Path(self.dir, "repo")
        folder.mkdir()
        for i in range(5):
            (folder / str(i)).write_text("x" * 1000000)
        for flag in ("--dry-run", "--yes"):
            said = run("import", self.url, folder, "--to", "/app/", flag, status=1).stderr
            self.assertRegex(said, "nothing was changed: .* need 4.8 MiB, but this cluster allows 4.0 MiB")
        self.assertEqual(self.pairs(), {})
        (folder / "4").unlink()
        run("import", self.url, folder, "--to", "/app/", status=0)
        self.assertEqual(
            {line["revision"] for line in map(json.loads, run("export", self.url).stdout.splitlines())}, {2}
        )
        lines = "".join(json.dumps({"key": f"/app/{i}", "value": "y" * 1000000}) + "\n" for i in range(5))
        self.assertIn("this import has 5 parts", self.load(lines).stderr)

    def test_no_undo_is_promised_beyond_the_history(self):
        self.start(history_bytes="2MiB")
        self.assertIn(" undo ", self.load(lines_of({"/app/a": "x" * 1100000})).stderr)
        said = self.load(lines_of({"/app/a": "y"})).stderr
        self.assertIn("so it cannot be undone", said)
        self.assertEqual(undo_commands(said), [])

    def test_no_undo_is_promised_that_would_deploy_half_a_folder(self):
        self.start(max_data="64MiB")
        self.fill({f"/app/{i}": "x" * 900000 for i in range(5)})
        Path(self.dir, "repo").mkdir()
        Path(self.dir, "repo", "a").write_text("1")
        said = run("import", self.url, self.dir + "/repo", "--to", "/app/", "--prune", "/app/", "--yes").stderr
        self.assertIn("so it cannot be undone", said)
        self.assertEqual((undo_commands(said), self.pairs()), ([], {"/app/a": "1"}))

    def test_printed_undo_has_all_urls(self):
        self.save(lines_of({"/a": "1"}))
        self.assertIn(
            f" undo {self.url},http://127.0.0.1:1 ", run("import", self.url + ",127.0.0.1:1", self.path).stderr
        )

    def test_each_piece_needs_the_right_to_write_its_keys(self):
        writer, reader = add_user(self.node, "w", write=["/app/"]), add_user(self.node, "r", read=["/app/"])
        self.node.login = enable_users(self.node)
        self.assertEqual(stage(self.node, 0, b"/app/a", writer).status, 200)
        self.assertEqual(stage(self.node, 1, b"/z", writer, is_last=True).status, 403)
        self.assertEqual(self.node.http("POST", PIECE, b'{"id":8}', reader).status, 403)
        self.assertNotIn(b"succeeded", stage(self.node, 1, b"/app/b", is_last=True).body)
        self.assertEqual(self.pairs(), {})

    def test_pieces_of_a_dead_client_are_dropped(self):
        c = self.enterContext(TimedCluster(1))
        before = data_bytes(c[1])
        self.assertIn(b"succeeded", stage(c[1], 0, b"/a").body)
        self.assertNotEqual(data_bytes(c[1]), before)
        c.pass_time(70, step_ms=5000)
        wait_for(lambda: data_bytes(c[1]) == before, "the room")
        self.assertNotIn(b"succeeded", stage(c[1], 1, b"/b", is_last=True).body)
        self.assertEqual(run("export", client_url(c[1])).stdout, "")
