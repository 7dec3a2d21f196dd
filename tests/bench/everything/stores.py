"""The keys and values that the cluster holds while a row runs."""

import base64
import functools
import json
import random

from tests.bench.calls import batches, encode

# The number of keys at a scale of 1, the bytes of each value, and whether the values are text.
STORES = {
    "small": (100, 100, True),
    "large": (200000, 100, True),
    "random": (10000, 4096, False),
}

KEYS = b"/app/keys/"  # the store's own keys
WORK = b"/app/work/"  # keys of a single row, which are deleted after it

FOLDER_KEYS = 1000


class Store:
    def __init__(self, name, scale):
        n, size, self.is_text = STORES[name]
        self.name, self.scale = name, scale
        self.n = n if name == "small" else self.scaled(n)
        # All values differ, so that no cache or branch predictor learns them.
        rng = random.Random(1)
        self.values = [
            rng.randbytes(size // 2).hex().encode() if self.is_text else rng.randbytes(size) for _ in range(self.n)
        ]
        self.item_bytes = len(self.key(0)) + size
        self.bytes = self.n * self.item_bytes
        # Many rows need the same bytes, which Python takes long to encode.
        self.transactions, self.export = functools.cache(self.make_transactions), functools.cache(self.make_export)

    def scaled(self, n):
        return max(1, round(n * self.scale))

    def key(self, i, prefix=KEYS):
        return b"%s%04d/%07d" % (prefix, i // FOLDER_KEYS, i)

    def value(self, i):
        return self.values[i % self.n]

    @property
    def last_key(self):
        return self.key(self.n - 1)

    def make_transactions(self, prefix, n):
        """Return encoded transactions that write n keys."""
        puts = ({2: {1: self.key(i, prefix), 2: self.value(i)}} for i in range(n))
        return [encode({2: batch}) for batch in batches(puts)]

    def make_export(self, prefix, n):
        """Return the first n keys in the format of an export."""

        def line(i):
            value = (
                {"value": self.values[i].decode()}
                if self.is_text
                else {"value_base64": base64.b64encode(self.values[i]).decode()}
            )
            return json.dumps({"key": self.key(i, prefix).decode(), **value}, separators=(",", ":")) + "\n"

        return "".join(map(line, range(n))).encode()


make_store = functools.cache(Store)
