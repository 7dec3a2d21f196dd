"""This program writes a key, increments a counter by compare-and-swap, works under a lock,
and then watches the key until you press Ctrl-C. It carries on if a node or the whole cluster
fails at any point, and needs rights only for the prefix /app/. docs/etcd-api.md lists the
environment variables that it reads.

    raftexample user add app --write /app/
    pip install etcd3gw && RAFTEXAMPLE_LOGIN=app.pem python3 client.py
"""
# mypy: disable-error-code=import

import base64
import contextlib
import json
import os
import pathlib
import re
import sys
import threading
import time
import urllib.parse
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import requests
from etcd3gw.client import Etcd3Client
from etcd3gw.exceptions import ConnectionFailedError, ConnectionTimeoutError, Etcd3Exception
from etcd3gw.lease import Lease

# If we die, our lock is released after this many seconds.
LOCK_TTL = 20

# The file of `raftexample user add`. It has the URLs, our certificate and key, and the CA.
LOGIN = os.getenv("RAFTEXAMPLE_LOGIN")

# After these errors, a request may succeed if we send it again. The last two mean that a response
# was cut off.
TEMPORARY = (
    ConnectionFailedError,
    ConnectionTimeoutError,
    requests.ConnectionError,
    requests.Timeout,
    requests.exceptions.ChunkedEncodingError,
    json.JSONDecodeError,
)


def encode(text: str) -> str:
    """Encode a key or a value for a request that we write out as JSON."""
    return base64.b64encode(text.encode()).decode()


def find_urls() -> list[str]:
    if urls := os.getenv("RAFTEXAMPLE_URL"):
        return urls.split(",")
    if not LOGIN:
        sys.exit("set RAFTEXAMPLE_LOGIN or RAFTEXAMPLE_URL")
    return re.findall(r"^url: (\S+)", pathlib.Path(LOGIN).read_text(), re.M)


def check_status(response: requests.Response, **_: Any) -> None:
    """Raise an error for a failed request or stream. We go by the status, because the form of the
    body differs between streams and other calls, between releases, and behind a proxy. A busy
    node sends 429, but so does a full store, where waiting does not help."""
    status = response.status_code
    if status in (408, 499) or status >= 500 or status == 429 and "too many" in response.text:
        raise ConnectionFailedError(response.text.strip())
    if status != 200:
        raise Etcd3Exception(response.text.strip())


def connect(url: str) -> Etcd3Client:
    address = urllib.parse.urlsplit(url if "://" in url else "https://" + url)
    client = Etcd3Client(
        address.hostname or "",
        address.port or 443,
        address.scheme,
        ca_cert=LOGIN or os.getenv("RAFTEXAMPLE_CACERT"),
        cert_cert=LOGIN or os.getenv("RAFTEXAMPLE_CLIENT_CERT"),
        cert_key=LOGIN or os.getenv("RAFTEXAMPLE_CLIENT_KEY"),
        timeout=5,
        api_path="/v3/",
    )
    # Otherwise a variable such as REQUESTS_CA_BUNDLE would replace our CA.
    client.session.trust_env = False
    client.session.hooks["response"].append(check_status)
    if login := os.getenv("RAFTEXAMPLE_USER"):
        client.session.headers["Authorization"] = "Basic " + encode(login)
    # A node that is cut off from the others would just stay silent, so we ask it to end our
    # watch when it has no leader.
    client.session.headers["Grpc-Metadata-hasleader"] = "true"
    return client


class Cluster:
    """A client of etcd3gw talks to one node, so we keep a client for each, and change to the
    next one after a failure. Each thread needs its own Cluster."""

    def __init__(self) -> None:
        self.clients = [connect(url) for url in find_urls()]

    def change_node(self, reason: object) -> None:
        print("trying the next node:", getattr(reason, "detail_text", reason), file=sys.stderr)
        self.clients.append(self.clients.pop(0))
        time.sleep(0.5)

    def retry(self, request: Callable[[Etcd3Client], Any]) -> Any:
        """Repeat a request until the cluster answers or refuses it. A write that has failed
        may still take effect, even after a later attempt, so the request must be safe to
        apply twice."""
        while True:
            try:
                return request(self.clients[0])
            except TEMPORARY as error:
                self.change_node(error)

    def post(self, path: str, request: dict[str, Any]) -> Any:
        """Like retry, for requests whose whole response etcd3gw's methods do not return."""
        return self.retry(lambda client: client.post(client.get_url(path), json=request))


def increment(cluster: Cluster, key: str) -> int:
    """Add one to a counter, exactly once, and return the new value.

    If the response to a swap is lost, we send the same swap again. Its comparison then fails
    if anybody has written the counter, and that may have been our own first attempt. To find
    out, we write a receipt in the same transaction."""
    receipt = f"{key}-receipts/{uuid.uuid4()}"
    while True:
        value, revision = 0, 0  # A missing key has the revision 0.
        if found := cluster.retry(lambda client: client.get(key.encode(), metadata=True)):
            text, metadata = found[0]
            value, revision = int(text), int(metadata["mod_revision"])
        swap = cluster.retry(
            lambda client: client.transaction(
                {
                    "compare": [{"key": encode(key), "target": "MOD", "mod_revision": revision}],
                    "success": [
                        {"request_put": {"key": encode(key), "value": encode(str(value + 1))}},
                        {"request_put": {"key": encode(receipt)}},
                    ],
                    "failure": [{"request_range": {"key": encode(receipt)}}],
                }
            )
        )
        if swap.get("succeeded") or swap["responses"][0]["response_range"].get("kvs"):
            cluster.retry(lambda client: client.delete(receipt.encode()))
            return value + 1


def changes(cluster: Cluster, key: str, revision: int) -> Iterator[dict[str, Any]]:
    """Yield each change of a key after a revision. This ends only if the cluster has dropped
    changes that we have not seen yet.

    We read the stream ourselves, because etcd3gw's watch() does not tell its caller when the
    connection breaks. A node reports to an idle watch every 15 seconds, so a longer silence
    means that it hangs."""
    while True:
        request: dict[str, Any] = {"key": encode(key), "start_revision": revision + 1, "progress_notify": True}
        client = cluster.clients[0]
        try:
            with client.session.post(
                client.get_url("/watch"), json={"create_request": request}, stream=True, timeout=(5, 20)
            ) as stream:
                for line in stream.iter_lines(chunk_size=1 << 20):
                    message = json.loads(line)
                    if "error" in message:
                        # If the error is permanent, our next attempt will be refused.
                        raise ConnectionFailedError(str(message["error"]))
                    result = message.get("result", {})
                    if "compact_revision" in result:
                        return
                    if result.get("canceled"):
                        raise Etcd3Exception(result.get("cancel_reason"))
                    for event in result.get("events", []):
                        yield event
                        revision = int(event["kv"]["mod_revision"])
            cluster.change_node("the node has ended the watch")
        except TEMPORARY as error:
            cluster.change_node(error)


def watch(cluster: Cluster, key: str) -> Iterator[bytes | None]:
    """Yield the value of a key, and again after each change. A missing key has the value
    None. If we were away for so long that the cluster has dropped the changes that we missed,
    we continue with the current value."""
    while True:
        read = cluster.post("/kv/range", {"key": encode(key)})
        yield base64.b64decode(read["kvs"][0].get("value", "")) if "kvs" in read else None
        for event in changes(cluster, key, int(read["header"]["revision"])):
            is_deleted = event.get("type") == "DELETE"
            yield None if is_deleted else base64.b64decode(event["kv"].get("value", ""))


def keep_alive(lease_id: int, is_released: threading.Event) -> None:
    """Renew a lease until the lock is released. A node reports a failed renewal in the body of
    its response, where etcd3gw's Lease.refresh() does not expect it."""
    cluster = Cluster()
    while not is_released.wait(LOCK_TTL / 4):
        while "result" not in (response := cluster.post("/lease/keepalive", {"ID": lease_id})):
            cluster.change_node(response)


@contextlib.contextmanager
def renewed_lease(cluster: Cluster) -> Iterator[Lease]:
    """Keep a new lease alive during a with statement, and then delete it with its keys."""
    lease = cluster.retry(lambda client: client.lease(LOCK_TTL))
    is_released = threading.Event()
    threading.Thread(target=keep_alive, args=(lease.id, is_released), daemon=True).start()
    try:
        yield lease
    finally:
        is_released.set()
        # If this is refused, the lease has already ended, or will expire.
        with contextlib.suppress(Etcd3Exception):
            cluster.post("/lease/revoke", {"ID": lease.id})


def wait_for_turn(cluster: Cluster, name: str, key: str, lease: Lease) -> int | None:
    """Add our key to the queue of a lock, and wait until it is the oldest there. Returns the
    revision at which the key was created, or None if the lease has ended."""
    try:
        cluster.retry(lambda client: client.create(key.encode(), "", lease))
    except Etcd3Exception as refusal:
        if "lease not found" in str(refusal.detail_text):
            return None
        raise
    while True:
        # The range ends at "0", because that is the character after "/".
        queue = cluster.post(
            "/kv/range",
            {
                "key": encode(name + "/"),
                "range_end": encode(name + "0"),
                "sort_target": "CREATE",
                "sort_order": "ASCEND",
            },
        )
        keys = [base64.b64decode(kv["key"]).decode() for kv in queue.get("kvs", [])]
        if key not in keys:
            return None
        if keys[0] == key:
            return int(queue["kvs"][0]["create_revision"])
        # We look again when the key before ours changes.
        next(changes(cluster, keys[keys.index(key) - 1], int(queue["header"]["revision"])), None)


@contextlib.contextmanager
def lock(cluster: Cluster, name: str) -> Iterator[dict[str, Any]]:
    """Hold a lock during a with statement. We join the same queue as Go's client and etcdctl
    do. etcd3gw's own Lock would not exclude them, and neither waits nor renews its lease. If a
    long outage costs us our place in the queue, we join it again.

    A process can lose its lock without noticing, for example while it is paused. So we yield
    a comparison that is true only while we hold the lock. Make it the condition of each
    write."""
    while True:
        with renewed_lease(cluster) as lease:
            key = f"{name}/{lease.id:x}"
            if created := wait_for_turn(cluster, name, key, lease):
                yield {"key": encode(key), "target": "CREATE", "create_revision": created}
                return
        print("lost our place in the queue for the lock, and joining it again", file=sys.stderr)


def run_job(cluster: Cluster, is_held: dict[str, Any]) -> None:
    """This stands for your own work under the lock."""
    for step in (1, 2, 3):
        time.sleep(1)
        put = {"request_put": {"key": encode(f"/app/job/{step}"), "value": encode("done")}}
        write = cluster.retry(lambda client: client.transaction({"compare": [is_held], "success": [put]}))
        if not write.get("succeeded"):
            raise RuntimeError("lost the lock")
        print("finished step", step)


def main() -> None:
    cluster = Cluster()

    # A repeated put can overwrite what somebody else has written in between. If that matters,
    # compare and swap, as increment does.
    cluster.retry(lambda client: client.put(b"/app/greeting", b"hello"))
    print("wrote the greeting")

    print("this is run", increment(cluster, "/app/counter"))

    with lock(cluster, "/app/lock") as is_held:
        print("took the lock")
        run_job(cluster, is_held)
    print("released the lock")

    for value in watch(cluster, "/app/greeting"):
        print(f"the greeting is '{(value or b'').decode(errors='replace')}'")


if __name__ == "__main__":
    try:
        main()
    except Etcd3Exception as refusal:
        sys.exit(refusal.detail_text)
