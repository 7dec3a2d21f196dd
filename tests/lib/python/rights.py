"""A model of what each client may do, according to docs/access.md, docs/http-api.md and
docs/etcd-api.md. It shares no code with the program. The class Random sends random requests,
and compares each response with the model.

Programs differ in which characters of a key they escape, so one key has several "spellings".
Over HTTP all spellings mean the same key, while etcd's API compares the bytes. The "name" of a
key is its text with the escapes decoded. Only %2F and %3F stay escaped in a name, because they
do not mean the same as / and ?.
"""

import base64
import itertools
import json
import random
import re
import string
import time
from urllib.parse import quote

from tests.lib.python.grpc_call import grpc
from tests.lib.python.raw_http import Conn, request_bytes
from tests.lib.python.settings import SEED

READ, WRITE = "read", "write"

END = b"\xff" * 9  # after all keys

REQUESTS_MIN = 2000


# --- names and spellings ---------------------------------------------------------


def name_of(key):
    """Return the name of a key that is stored, or sent as a URL, in any spelling."""

    def decode(match):
        byte = bytes([int(match[1], 16)])
        return match[0].upper() if byte in b"/?" else byte

    path, mark, query = key.partition(b"?")
    return re.sub(rb"%([0-9A-Fa-f]{2})", decode, path) + mark + re.sub(rb"%([89A-Fa-f][0-9A-Fa-f])", decode, query)


def escaped(name, safe, lower=False):
    """Escape all characters of a name except letters, digits and those in `safe`. With
    `lower`, escapes of letters such as \u00df have lower-case digits."""
    path, mark, query = name.partition(b"?")
    text = "".join(
        part if i % 2 else quote(part, safe="/" + safe) for i, part in enumerate(re.split("(%2F|%3F)", path.decode()))
    )
    text += mark.decode() + quote(query, safe=string.punctuation)
    if lower:
        text = re.sub("%[89A-F][0-9A-F]", lambda m: m[0].lower(), text)
    return text.encode()


LEGAL = string.punctuation.replace("%", "").replace("#", "")
URI = "!$&'()*+,:;=@"


def stored(name, safe=LEGAL + " "):
    """Return the spelling in which the program stores a new key: only characters with a
    meaning in a URL are escaped."""
    return re.sub(
        rb"(?:%[89A-F][0-9A-F])+", lambda m: bytes.fromhex(m[0].decode().replace("%", "")), escaped(name, safe)
    )


def spellings(name):
    """Return the spellings of common programs. The first one is that of etcdctl."""
    return [
        name,
        stored(name),
        stored(name, LEGAL),  # new keys of release 0.4
        escaped(name, LEGAL, lower=True),  # curl
        escaped(name, URI),  # encodeURI
        escaped(name, "$&+,:;=@"),  # Go
        escaped(name, "!'()*"),  # encodeURIComponent
        escaped(name, ""),
    ]  # Python


# --- rights ----------------------------------------------------------------------


def end_of(prefix):
    """Return the first key after all keys that begin with `prefix`."""
    return prefix[:-1] + bytes([prefix[-1] + 1]) if prefix else END


def covers(ranges, start, end):
    """Return whether the ranges together contain all keys from `start` to `end`."""
    for low, high in sorted(ranges):
        if low <= start < high:
            start = high
    return start >= end


class Client:
    """A client with ranges of keys that it may read and write."""

    def __init__(self, name, headers, is_known=True, is_admin=False):
        self.name = name
        self.headers = headers  # of HTTP requests
        self.token = headers.get("Authorization")  # for etcd's API
        self.is_known = is_known  # has a valid token or password
        self.is_admin = is_admin  # may do everything
        self.ranges = {READ: [], WRITE: []}

    def __str__(self):
        return "%s %r" % (self.name, "everything" if self.is_admin else self.ranges)

    def for_etcd(self):
        """Return the headers of requests to etcd's API."""
        return {"Authorization": self.token} if self.token else {}

    def may(self, right, start, end=None):
        """Return whether etcd's API permits the use of these keys."""
        return self.is_admin or covers(self.ranges[right], start, end or start + b"\0")

    def may_decoded(self, right, start, end):
        """Return whether the ranges, as they are or decoded, contain these names."""
        decoded = [(name_of(low), name_of(high)) for low, high in self.ranges[right]]
        return self.may(right, start, end) or covers(decoded, start, end)

    def may_use(self, right, name):
        """Return whether HTTP permits the use of the key."""
        return any(self.may(right, key) for key in spellings(name)) and self.may_decoded(right, name, name + b"\0")

    def may_use_all(self, right, path):
        """Return whether HTTP permits the use of all keys that begin with the path."""
        return any(self.may(right, key, end_of(key)) for key in spellings(path)) and self.may_decoded(
            right, path, end_of(path)
        )

    def may_find(self, path):
        """Return whether the client gets the names by which it finds some keys below the
        path. Only clients with a token or user do."""
        return self.is_known and any(
            low < end_of(key) and key < high for low, high in self.ranges[READ] for key in spellings(path)
        )


# --- random requests -------------------------------------------------------------

FOLDERS = [
    name.encode()
    for name in ("/app/", "/my keys/", "/stra\u00dfe/", "/my keys/\u00fc%2F/", "/app/sub/", "/x (1):y/", "/50%/")
]
NAMES = [
    folder + name.encode()
    for folder in FOLDERS
    for name in ("lock", "b", "\u00fc", "\u00fc%2F", "a b", "k:1", "(x)", "q?a=\u00e4&b=c")
]
PATHS = [b"/", b"/a", b"/my", b"/my k", "/stra\u00df".encode(), b"/none/", *FOLDERS, *FOLDERS]
PAGES = [b"/", b"/health", b"/livez", b"/readyz", b"/version", b"/metrics", b"/times"]


def b64(key):
    return base64.b64encode(key).decode()


def lines(response):
    return [json.loads(line) for line in response.body.splitlines()]


def member(line, name):
    """Return a member of a JSON object as bytes, or None."""
    if name + "_base64" in line:
        return base64.b64decode(line[name + "_base64"])
    return line[name].encode() if name in line else None


def random_rights(rng):
    return rng.choice([[READ], [WRITE], [READ, WRITE], [READ, WRITE]])


def random_range(rng, has_intervals):
    """Return the first key of a range for which a client gets a right, and the end of
    the range."""
    kind = rng.randrange(10 if has_intervals else 6)
    if kind < 5:
        start = rng.choice(spellings(rng.choice(FOLDERS)))
        return start, end_of(start)
    if kind == 5:
        start = rng.choice([b"/", b"/a", b"/app/l", b"/my", "/stra\u00df".encode()])
        return start, end_of(start)
    if kind < 8:
        start = rng.choice(spellings(rng.choice(NAMES)))
        return start, start + b"\0"
    if kind == 8:
        start, end = sorted(rng.sample([b"/!", b"/app/b", b"/app/l", b"/app/m", b"/app/z", b"/b", b"/s"], 2))
        return start, end
    return rng.choice([b"/app/m", b"/n"]), END


class Store:
    """The keys that the program must have."""

    def __init__(self):
        self.keys = {}  # key -> (value, revision of its last write)
        self.revision = 1
        self.log = []  # (revision, key, old value or None)

    def write(self, changes):
        """Write several keys in one transaction. The value None deletes a key."""
        changes = {k: v for k, v in changes.items() if v is not None or k in self.keys}
        self.revision += bool(changes)
        for key, value in changes.items():
            self.log.append((self.revision, key, self.keys.get(key, (None,))[0]))
            if value is None:
                del self.keys[key]
            else:
                self.keys[key] = (value, self.revision)

    def find(self, name):
        """Return the key with this name, or None. No name is stored in two spellings."""
        return next((key for key in self.keys if name_of(key) == name), None)

    def between(self, start, end):
        return {key for key in self.keys if start <= key < end}

    def below(self, path):
        return {key for key in self.keys if name_of(key).startswith(path)}

    def since(self, revision, path):
        """Return the values at this revision of all keys below `path` that have changed
        since."""
        old = {}
        for then, key, before in reversed(self.log):
            if then <= revision:
                break
            if name_of(key).startswith(path):
                old[key] = before
        return old


class Random:
    """Sends random requests of random clients to random members. The first client has all
    rights."""

    def __init__(self, test, ports, clients):
        self.test = test
        self.conns = {port: Conn(port) for port in ports}
        self.port = ports[0]  # of the member that gets the next request
        self.clients = clients
        self.rng = random.Random(SEED)
        self.store = Store()
        self.n_granted = 0
        self.by_http = (
            [self.get] * 9
            + [self.put] * 9
            + [self.delete] * 4
            + [self.list] * 6
            + [self.folders] * 4
            + [self.changes] * 2
            + [self.undo] * 2
            + [self.page, self.member]
        )
        self.by_etcd = (
            [self.range] * 5 + [self.write] * 3 + [self.transaction] * 3 + [self.lock, self.elect, self.back_up]
        )

    def change_rights(self):
        """Change the rights of a client, if they can change."""

    def run(self, seconds, doors=None):
        """Send requests by some of the methods below for so long, but at least REQUESTS_MIN."""
        end = time.monotonic() + seconds
        slow = [self.grpc, self.watch_by_etcd] + ([] if doors else [self.watch])
        doors = doors or self.by_http + self.by_etcd
        for i in itertools.count():
            if i >= REQUESTS_MIN and time.monotonic() >= end:
                break
            if i % 100 == 99:
                self.change_rights()
            self.client = self.rng.choice(self.clients)
            self.port = self.rng.choice(list(self.conns))
            door = self.rng.choice(doors if i % 50 else slow)
            self.asked = door.__name__
            try:
                door()
            except AssertionError as e:
                raise AssertionError(
                    "request %d (SEED=%d): %s\nby %s\n%s" % (i, SEED, self.asked, self.client, e)
                ) from None
        for conn in self.conns.values():
            conn.close()
        # The requests must not all be refused.
        self.test.assertGreater(self.n_granted, i // 10)

    def send(self, method, url, headers, body=None):
        conn = self.conns[self.port]
        conn.send(request_bytes(method, url, body, headers, close=False))
        r = conn.response(head=method == "HEAD")
        if r.headers.get("connection") == "close":
            conn.close()
            self.conns[self.port] = Conn(self.port)
        return r

    def check(self, response, is_granted, status=200):
        """Check the status of a response, and return `is_granted`, whether the client has
        the necessary rights."""
        want = status if is_granted else 403 if self.client.is_known else 401
        self.test.assertEqual(response.status, want, response.body[:200])
        self.n_granted += is_granted
        return is_granted

    # --- single keys over HTTP ---

    def ask(self, method, name, headers=None, body=None):
        """Send a request for a name, in the spelling of some program. A few requests also
        escape a letter for which no program does so, or use other hex digits."""
        path, mark, query = self.rng.choice(spellings(name)[2:]).partition(b"?")
        if self.rng.randrange(5) == 0:
            letter = self.rng.choice("mpsx")
            path = self.rng.choice(
                [path.replace(letter.encode(), b"%%%X" % ord(letter), 1), path.replace(b"%2F", b"%2f")]
            )
        url = path + mark + query
        self.asked = "%s %r %s %s" % (method, url, headers, body)
        return self.send(method, url, {**self.client.headers, **(headers or {})}, body)

    def condition(self, key):
        """Return the headers of a random condition, and whether it is true."""
        revision = self.store.keys[key][1] if key else 0
        other = self.rng.choice([revision, revision, 1]) or 1
        return self.rng.choice(
            [
                ({}, True),
                ({}, True),
                ({"If-None-Match": "*"}, key is None),
                ({"If-Match": "*"}, key is not None),
                ({"If-Match": '"%d"' % other}, revision == other),
            ]
        )

    def get(self):
        name = self.rng.choice(NAMES)
        key = self.store.find(name)
        headers = self.rng.choice([{}, {"X-Revision": str(self.store.revision)}])
        method = self.rng.choice(["GET", "GET", "GET", "HEAD"])
        r = self.ask(method, name, headers)
        if self.check(r, self.client.may_use(READ, name), 200 if key else 404) and key:
            self.test.assertEqual(r.body, self.store.keys[key][0] if method == "GET" else b"")

    def put(self):
        name = self.rng.choice(NAMES)
        key = self.store.find(name)
        headers, is_true = self.condition(key)
        value = b"%d" % self.rng.randrange(5)
        may = self.client.may_use(WRITE, name) and (not headers or self.client.may_use(READ, name))
        r = self.ask("PUT", name, headers, value)
        if self.check(r, may, 204 if is_true else 412) and is_true:
            self.store.write({key or self.new_key(name): value})
            self.test.assertEqual(r.headers["etag"], '"%d"' % self.store.revision)

    def new_key(self, name):
        """Return the spelling in which a new key was stored. It can be that of its first
        folder that has several spellings, if another program has written keys there."""
        folders = (name[: m.end()] for m in re.finditer(b"/", name))
        folder = next((f for f in folders if len(set(spellings(f))) > 1), None)
        if folder is None or not self.store.below(folder):
            return stored(name)
        found = self.root("kv/range", key=b64(b"/"), range_end=b64(b"0"), keys_only=True)
        keys = [base64.b64decode(pair["key"]) for pair in found["kvs"]]
        (key,) = (key for key in keys if name_of(key) == name)
        self.test.assertIn(key, spellings(name))
        return key

    def delete(self):
        name = self.rng.choice(NAMES)
        key = self.store.find(name)
        headers, is_true = self.condition(key)
        may_read = self.client.may_use(READ, name)
        may = self.client.may_use(WRITE, name) and (not headers or may_read)
        r = self.ask("DELETE", name, headers)
        status = 412 if not is_true else 204 if key or not may_read else 404
        if self.check(r, may, status) and is_true and key:
            self.store.write({key: None})

    # --- all keys that begin with a path ---

    def list(self):
        path = self.rng.choice(PATHS)
        headers = {"Accept": "application/x-ndjson"}
        below = self.store.below(path)
        if self.rng.randrange(4) == 0:  # X-Prefix contains the bytes of the keys
            prefix = self.rng.choice(spellings(path))
            headers["X-Prefix"] = json.dumps({"key_base64": b64(prefix)})
            below = {key for key in below if key.startswith(prefix)}
        r = self.ask("GET", path, headers)
        if self.check(r, self.client.may_use_all(READ, path)):
            self.test.assertEqual(
                {member(line, "key"): member(line, "value") for line in lines(r)},
                {key: self.store.keys[key][0] for key in below},
            )

    def folders(self):
        """List the names in a folder. A client that may read only some of its keys gets the
        names that lead to them."""
        path = self.rng.choice(PATHS)
        is_whole = self.client.may_use_all(READ, path)
        r = self.ask("GET", path, {"Accept": "application/x-ndjson", "X-Delimiter": "/"})
        if not self.check(r, is_whole or self.client.may_find(path)):
            return
        found = {name_of(member(line, "key") or member(line, "folder")) for line in lines(r)}
        names = {key: name_of(key) for key in self.store.below(path)}
        children = {key: name[: name.find(b"/", len(path)) + 1] or name for key, name in names.items()}
        if is_whole:
            self.test.assertEqual(found, set(children.values()))
            return
        for key, child in children.items():
            if self.client.may(READ, key):
                self.test.assertTrue(child.startswith(tuple(found)), (key, found))
        for name in found:
            self.test.assertTrue(self.client.may_find(name), name)

    def watch(self):
        path = self.rng.choice(PATHS)
        self.asked = "watch %r" % path
        with Conn(self.port) as conn:
            conn.send(
                request_bytes(
                    "GET",
                    self.rng.choice(spellings(path)[2:]),
                    None,
                    {"Accept": "text/event-stream", **self.client.headers},
                    close=False,
                )
            )
            if not self.client.may_use_all(READ, path):
                self.check(conn.response(), False)
                return
            while b"event: synced" not in conn.data:
                self.test.assertTrue(conn._more(), conn.data)
        keys = {
            member(json.loads(line[6:]), "key") for line in conn.data.splitlines() if line.startswith(b'data: {"key')
        }
        self.test.assertEqual(keys, self.store.below(path))

    def changes(self):
        path = self.rng.choice(PATHS)
        revision = max(1, self.store.revision - self.rng.randrange(20))
        r = self.ask("GET", path, {"X-Since": str(revision)})
        if self.check(r, self.client.may_use_all(READ, path)):
            self.test.assertEqual({member(line, "key") for line in lines(r)}, set(self.store.since(revision, path)))

    def undo(self):
        path = self.rng.choice([path for path in PATHS if path != b"/"])
        revision = max(1, self.store.revision - self.rng.randrange(20))
        headers = {"X-Undo-To": str(revision), "X-Longer-Names": "true", **self.rng.choice([{}, {"X-Dry-Run": "true"}])}
        r = self.ask("POST", path, headers)
        if self.check(r, self.client.may_use_all(READ, path) and self.client.may_use_all(WRITE, path)):
            # Locks are left to their clients.
            old = {
                key: value
                for key, value in self.store.since(revision, path).items()
                if value != self.store.keys.get(key, (None,))[0] and b"free/" not in key
            }
            self.test.assertEqual({member(line, "key"): member(line, "value") for line in lines(r)}, old)
            if "X-Dry-Run" not in headers:
                self.store.write(old)

    # --- the rest of HTTP ---

    def page(self):
        """Read a page, which needs no rights."""
        url = self.rng.choice(PAGES)
        self.asked = "page %r" % url
        r = self.send("GET", url, {"Accept": "text/html", **self.client.headers})
        self.test.assertEqual(r.status, 200)

    def member(self):
        """Remove a member that does not exist."""
        self.check(self.ask("DELETE", b"/77"), self.client.is_admin, 404)

    # --- etcd's API ---

    def root(self, path, **fields):
        """Call etcd's API with all rights. A call that is in progress at another member
        while rights change has to be repeated."""
        r = None
        while r is None or b"revision of auth store is old" in r.body:
            r = self.send("POST", "/v3/" + path, self.clients[0].for_etcd(), json.dumps(fields).encode())
        self.test.assertEqual(r.status, 200, (path, fields, r.body))
        return json.loads(r.body)

    def call(self, path, is_granted, **fields):
        """Call etcd's API as JSON. Returns the response, or None if it was refused."""
        self.asked = "%s %s" % (path, fields)
        r = self.send("POST", "/v3/" + path, self.client.for_etcd(), json.dumps(fields).encode())
        if is_granted:
            self.check(r, True)
            return json.loads(r.body.splitlines()[0])
        # etcd refuses locks with the status 500.
        self.test.assertIn(r.status, (403, 500) if self.client.is_known else (400, 401, 500), r.body)
        self.test.assertRegex(r.body, b"denied|user name is empty|invalid auth token")
        return None

    def some_keys(self):
        """Return the first key and the end of a range: a key, all keys with a prefix, or
        others. A key has the spelling in which it is stored, if it exists."""
        if self.rng.randrange(2):
            name = self.rng.choice(NAMES)
            key = self.store.find(name) or self.rng.choice(spellings(name))
            return key, key + b"\0"
        start = self.rng.choice(spellings(self.rng.choice(PATHS)) + [b"/app/b"])
        return start, self.rng.choice([end_of(start), end_of(start), start + b"m"])

    def range(self):
        start, end = self.some_keys()
        answer = self.call("kv/range", self.client.may(READ, start, end), key=b64(start), range_end=b64(end))
        if answer:
            self.test.assertEqual(
                {base64.b64decode(pair["key"]) for pair in answer.get("kvs", [])}, self.store.between(start, end)
            )

    def write(self):
        start, end = self.some_keys()
        may = self.client.may(WRITE, start, end)
        if end == start + b"\0" and self.rng.randrange(3):
            if self.call("kv/put", may, key=b64(start), value=b64(b"etcd")):
                self.store.write({start: b"etcd"})
            return
        returns_old = self.rng.randrange(2) == 0
        may = may and (not returns_old or self.client.may(READ, start, end))
        answer = self.call("kv/deleterange", may, key=b64(start), range_end=b64(end), prev_kv=returns_old)
        if answer:
            keys = self.store.between(start, end)
            self.test.assertEqual(int(answer.get("deleted", 0)), len(keys))
            self.store.write(dict.fromkeys(keys))

    def transaction(self):
        """Write a key if another one exists, or else read a range. The client needs the
        rights for all parts, also for those that are not executed."""
        compared, written = (self.store.find(name) or name for name in self.rng.choices(NAMES, k=2))
        start, end = self.some_keys()
        may = self.client.may(READ, compared) and self.client.may(WRITE, written) and self.client.may(READ, start, end)
        answer = self.call(
            "kv/txn",
            may,
            compare=[{"key": b64(compared), "target": "CREATE", "result": "GREATER", "create_revision": "0"}],
            success=[{"request_put": {"key": b64(written), "value": b64(b"txn")}}],
            failure=[{"request_range": {"key": b64(start), "range_end": b64(end)}}],
        )
        if answer:
            self.test.assertEqual(answer.get("succeeded", False), compared in self.store.keys)
            if compared in self.store.keys:
                self.store.write({written: b"txn"})

    def lock(self):
        """Take a lock that nobody has, and release it."""
        name = self.rng.choice(spellings(self.rng.choice(FOLDERS))) + b"free"
        may = all(self.client.may(right, name + b"/", name + b"0") for right in (READ, WRITE))
        answer = self.call("lock/lock", may, name=b64(name))
        if answer:
            key = base64.b64decode(answer["key"])
            self.store.write({key: b""})
            self.root("lock/unlock", key=b64(key))
            self.store.write({key: None})

    def elect(self):
        """Let root win an election. Another client tries to change the value."""
        name = self.rng.choice(spellings(self.rng.choice(FOLDERS))) + b"free"
        leader = self.root("election/campaign", name=b64(name), value=b64(b"root"))["leader"]
        key = base64.b64decode(leader["key"])
        self.store.write({key: b"root"})
        if self.call(
            "election/proclaim",
            self.client.may(READ, key) and self.client.may(WRITE, key),
            leader=leader,
            value=b64(b"other"),
        ):
            self.store.write({key: b"other"})
        answer = self.call("election/leader", self.client.may(READ, name + b"/", name + b"0"), name=b64(name))
        if answer:
            self.test.assertEqual(answer["kv"]["value"], b64(self.store.keys[key][0]))
        self.root("election/resign", leader=leader)
        self.store.write({key: None})

    def watch_by_etcd(self):
        start, end = self.some_keys()
        self.asked = "watch %r to %r" % (start, end)
        may = self.client.may(READ, start, end)
        with Conn(self.port) as conn:
            conn.send(
                request_bytes(
                    "POST",
                    "/v3/watch",
                    json.dumps({"create_request": {"key": b64(start), "range_end": b64(end)}}).encode(),
                    self.client.for_etcd(),
                    close=False,
                )
            )
            while b"}" not in conn.data.partition(b"\r\n\r\n")[2]:
                self.test.assertTrue(conn._more(), conn.data)
        self.test.assertEqual(b'"created":true' in conn.data and b'"canceled":true' not in conn.data, may, conn.data)

    def back_up(self):
        self.call("maintenance/snapshot", self.client.is_admin)

    def grpc(self):
        """Read or write a key by gRPC, with curl. The status is in the trailers."""
        key = self.store.find(self.rng.choice(NAMES)) or b"/none"
        right, method = self.rng.choice([(READ, "Range"), (WRITE, "Put")])
        message = b"\x0a%c%s" % (len(key), key) + (b"\x12\x04grpc" if right == WRITE else b"")
        self.asked = "gRPC %s %r" % (method, key)
        headers = {"TE": "trailers", **self.client.for_etcd()}
        out = grpc(self.port, "etcdserverpb.KV/" + method, message, *("%s: %s" % item for item in headers.items()))
        may = self.client.may(right, key)
        want = ["0"] if may else ["7"] if self.client.is_known else ["3", "16"]
        self.test.assertIn(re.search(r"(?i)grpc-status: (\d+)", out)[1], want)
        if may and right == WRITE:
            self.store.write({key: b"grpc"})


class RandomUsers(Random):
    """Users, each with a role whose permissions change all the time."""

    def __init__(self, test, ports):
        self.users = [Client("u%d" % i, {}) for i in range(20)]
        root = Client("root", {}, is_admin=True)
        super().__init__(
            test,
            ports,
            [
                root,
                Client("nobody", {}, is_known=False),
                *self.users,
                Client("unknown", {"Authorization": "Bearer x.1"}, is_known=False),
            ],
        )
        self.granted = {user: {} for user in self.users}  # (start, end) -> rights
        for user in [root, *self.users]:
            self.root("auth/user/add", name=user.name, password="word")
            self.root("auth/role/add", name=user.name)
            self.root("auth/user/grant", user=user.name, role=user.name)
        for _ in range(50):
            self.change_rights()
        self.root("auth/enable")
        for i, user in enumerate([root, *self.users]):
            user.token = self.root("auth/authenticate", name=user.name, password="word")["token"]
            user.headers["Authorization"] = (
                "Bearer " + user.token if i % 5 else "Basic " + b64(user.name.encode() + b":word")
            )

    def change_rights(self):
        user = self.rng.choice(self.users)
        granted = self.granted[user]

        def range_of(start, end):
            return {"key": b64(start), "range_end": b64(b"" if end == start + b"\0" else b"\0" if end == END else end)}

        if len(granted) > 3:
            old, _ = granted.popitem()
            self.root("auth/role/revoke", role=user.name, **range_of(*old))
        else:
            new = random_range(self.rng, has_intervals=True)
            granted[new] = random_rights(self.rng)
            self.root(
                "auth/role/grant", name=user.name, perm={"permType": "".join(granted[new]).upper(), **range_of(*new)}
            )
        for port in self.conns:  # wait until each member has the change
            self.port = port
            self.root("kv/range", key=b64(b"/none"))
        for right in (READ, WRITE):
            user.ranges[right] = [keys for keys, rights in granted.items() if right in rights]
