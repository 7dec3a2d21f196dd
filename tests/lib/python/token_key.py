"""Looks for the key that signs the tokens of users in files."""

import gzip
import hmac
import pathlib

from tests.lib.python import users

PASSWORD = "word"  # of root, also in the stored data of earlier releases


def enable_users(node):
    users.enable_users(node, PASSWORD)


def log_in(node):
    return node.call("auth/authenticate", name="root", password=PASSWORD)["token"]


def has_key_of(token, data):
    """Return whether any 32 bytes in a row of `data` are the key that has signed the token."""
    text, _, signature = token.rpartition(".")
    return any(
        hmac.digest(data[i : i + 32], (text + ".").encode(), "sha256").hex() == signature for i in range(len(data) - 31)
    )


def content_of(path):
    data = pathlib.Path(path).read_bytes()
    return gzip.decompress(data) if data.startswith(b"\x1f\x8b") else data
