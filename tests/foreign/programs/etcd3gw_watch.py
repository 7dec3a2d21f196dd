"""Watch a folder with etcd3gw, while large events happen in it. test_tooz.py runs this with
etcd3gw in its path.

    etcd3gw_watch.py PORT

etcd3gw parses each HTTP chunk as JSON. If that fails, its thread ends without a message, and no
further event arrives."""

import queue
import sys

import etcd3gw

KEYS = 2000

client = etcd3gw.client(host="127.0.0.1", port=int(sys.argv[1]), api_path="/v3/")
events = queue.Queue()
watcher = etcd3gw.watch.Watcher(client, "/jobs/", events.put, range_end="/jobs0", prev_kv=True)


def next_event():
    return events.get(timeout=60)


try:
    for size in (100000, 1500000, 1500001):
        client.put("/jobs/large", b"v" * size)
        assert next_event()["kv"]["value"] == b"v" * size
    keys = [b"/jobs/finished/%020d" % i for i in range(KEYS)]
    for key in keys:
        client.put(key, "done")
    assert [next_event()["kv"]["key"] for _ in keys] == keys
    client.delete_prefix("/jobs/")
    deleted = [next_event() for _ in range(KEYS + 1)]
    assert [(e["type"], e["kv"]["key"]) for e in deleted] == [("DELETE", key) for key in keys + [b"/jobs/large"]]
    client.put("/jobs/next", "new")
    assert next_event()["kv"]["key"] == b"/jobs/next"
finally:
    watcher.stop()
