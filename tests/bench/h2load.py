"""Send puts and reads of etcd's API with h2load. It needs far less CPU time than etcd's Go client, and
so leaves the cores to the servers. h2load_shim.c adds the login and spreads the keys.

h2load counts a call as successful even if its gRPC status is an error. So we check afterwards that the
puts have reached the store, and that the responses to the reads were long enough for their values.
"""

import base64
import collections
import json
import os
import re

from tests.lib.python.raw_http import http

# So many clients share a connection.
STREAMS = 10

# The keys of a row, where each # stands for a digit. Those that are read must exist.
KEYS = {"put": "h#####", "range": "1##"}


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def body(*fields):
    """Return a gRPC message that has these byte strings as its fields 1, 2 and so on."""
    message = b"".join(varint(i << 3 | 2) + varint(len(field)) + field for i, field in enumerate(fields, 1))
    return b"\0" + len(message).to_bytes(4, "big") + message


def count_keys(contender, prefix):
    """Return the revision of the store, and how many keys begin with `prefix`."""
    bounds = {"key": prefix, "range_end": prefix + "~"}
    fields = {name: base64.b64encode(key.encode()).decode() for name, key in bounds.items()}
    tls = contender.client_context(contender.client_files)
    r = http(contender.gateway_ports()[0], "POST", "/v3/kv/range", json.dumps({**fields, "count_only": True}), tls=tls)
    answer = json.loads(r.body)
    return int(answer["header"]["revision"]), int(answer.get("count", 0))


class Run:
    """One measurement of a row. The caller runs `args`, and passes the output to result()."""

    def __init__(self, contender, row, value, secs, directory, shim):
        self.contender, self.row, self.secs = contender, row, secs
        self.kind = row.op.partition("-")[2]
        key = contender.etcd_key(f"k{row.size}-{KEYS[self.kind]}")
        self.prefix = key.rstrip("#")
        self.log, body_file = (os.path.join(directory, name) for name in ("h2load.log", "h2load.body"))
        with open(body_file, "wb") as f:
            f.write(body(key.encode(), value) if self.kind == "put" else body(key.encode()))
        self.revision, _ = count_keys(contender, self.prefix)
        streams = min(row.conns, STREAMS)
        files = contender.client_files
        self.args = [
            *("env", f"LD_PRELOAD={shim}", f"CLIENT_CERT={files['cert']}", f"CLIENT_KEY={files['key']}"),
            *("h2load", f"--clients={row.conns // streams}", f"--max-concurrent-streams={streams}"),
            *(f"--duration={secs}", f"--data={body_file}", f"--log-file={self.log}"),
            *("--header=content-type: application/grpc", "--header=te: trailers"),
            f"{contender.url(contender.port(row.op))}/etcdserverpb.KV/{self.kind.title()}",
        ]

    def result(self, output):
        """Return the number of requests, the number of errors, and a histogram of the times in microseconds."""
        with open(self.log) as f:
            times = collections.Counter(int(line.split("\t")[2]) for line in f)
        os.remove(self.log)
        count, failed = map(int, re.search(r"(\d+) succeeded, (\d+) failed", output).groups())
        revision, n_keys = count_keys(self.contender, self.prefix)
        if self.kind == "put":
            is_real = revision - self.revision >= count and n_keys > min(count, 1000) / 2
        else:
            is_real = int(re.search(r"\((\d+)\) data", output)[1]) > count * self.row.size
        return count, failed if is_real else count, times
