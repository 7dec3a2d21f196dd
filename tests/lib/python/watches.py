"""Open a watch over HTTP/1.1, and read its lines."""

import http.client
import json

from tests.lib.python.keys import encoded
from tests.lib.python.settings import PATIENCE


class Stream:
    """An open watch: the connection and its response."""

    def __init__(self, node, method, target, body=None, headers=None):
        self.conn = http.client.HTTPConnection("127.0.0.1", node.port, timeout=60 * PATIENCE)
        self.conn.request(method, target, body, headers or {})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.conn.close()

    def begin(self):
        self.answer = self.conn.getresponse()
        return self.answer.status

    def until(self, wanted):
        """Return the lines up to the first one that contains `wanted`."""
        lines = []
        while not lines or wanted not in lines[-1]:
            lines.append(self.answer.readline())
            if not lines[-1]:
                raise OSError("the watch has ended after %r" % lines[-5:])
        return lines


def of_etcd(node, **headers):
    return Stream(
        node,
        "POST",
        "/v3/watch",
        json.dumps({"create_request": {"key": encoded("/w/"), "range_end": encoded("/w0"), "prev_kv": True}}),
        headers,
    )
