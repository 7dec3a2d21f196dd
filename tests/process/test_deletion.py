"""A dry run never writes, and one request deletes a folder at all members."""

import base64
import json
import unittest

from tests.lib.python.cluster import Cluster

DRY_RUN = {"X-Dry-Run": "true"}
RECURSIVE = {"X-Recursive": "true"}


class Deletion(unittest.TestCase):
    def test_dry_runs_and_a_folder(self):
        folder = "/%s/" % ("long name " * 20).replace(" ", "%20")
        with Cluster(3) as c:
            c.wait_level(3)
            node = c.followers()[0]
            for key in (folder + "a", folder + "b/c", "/k"):
                etag = node.put(key, "v").headers["etag"]

            body = json.dumps({"key": base64.b64encode(b"/k").decode()})
            for method, path in (
                ("DELETE", "/k"),
                ("PUT", "/k"),
                ("DELETE", "/%d" % node.id),
                ("POST", "/v3/kv/put"),
                ("POST", "/v3/kv/deleterange"),
            ):
                r = node.http(method, path, body, DRY_RUN)
                self.assertEqual(r.status, 400, r)
                self.assertIn(b"nothing was changed", r.body)
            # The headers of an undo make an undo of any POST.
            r = node.http("POST", "/v3/kv/deleterange", body, {"X-Undo-To": "1", **DRY_RUN})
            self.assertEqual((r.status, r.body), (200, b""))
            r = node.http("DELETE", folder, None, {**RECURSIVE, **DRY_RUN})
            self.assertEqual(len(r.body.splitlines()), 2, r)
            self.assertEqual(r.headers["x-revision"], etag.strip('"'))

            r = node.http("DELETE", folder, None, RECURSIVE)
            self.assertEqual(json.loads(r.body), {"deleted": 2})
            for other in c.nodes:
                r = other.get("/", headers={"Accept": "application/x-ndjson"})
                self.assertEqual(json.loads(r.body)["key"], "/k")
