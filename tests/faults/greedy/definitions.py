"""What clients can send, read from the sources of the server.

The generated clients (generated.py) take their list of requests from here, so that nobody has to
remember to tell them of a new field or header."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.lib.python.settings import ROOT


def sources(*patterns: str) -> str:
    return "\n".join(path.read_text() for pattern in patterns for path in sorted(Path(ROOT).glob(pattern)))


# --- etcd's API ------------------------------------------------------------------


@dataclass(frozen=True)
class Field:
    message: str
    type: str
    name: str
    number: int
    is_repeated: bool
    is_in_oneof: bool

    def __str__(self) -> str:
        return f"{self.message}.{self.name}"


@dataclass(frozen=True)
class Method:
    name: str  # such as KV/Range
    package: str
    request: str
    path: str  # in the JSON gateway, after /v3/; empty if the gateway lacks the method
    takes_many: bool  # the client can send further requests on the stream
    is_for_commands: bool  # only the gateway has the method


def read_fields(message: str, body: str) -> Iterator[Field]:
    """Raises an error for a declaration that we do not understand, such as a map."""
    is_in_oneof = False
    for line in filter(None, map(str.strip, body.splitlines())):
        if line.startswith("oneof ") or line == "}":
            is_in_oneof = line != "}"
        elif found := re.fullmatch(r"(repeated )?(\w+) (\w+) = (\d+);", line):
            yield Field(message, found[2], found[3], int(found[4]), bool(found[1]), is_in_oneof)
        elif not line.startswith("enum "):
            raise ValueError(f"etcd.proto: cannot read this line of {message}: {line}")


def read_methods() -> Iterator[Method]:
    """Read the tables of methods. They name a message as protobuf-c does, in lower case."""
    text = sources("src/modules/etcdapi/*.c")
    messages = {name.lower(): name for name in MESSAGES}
    for package, service, table in re.findall(r'\{"([\w.]+)\.(\w+)", (\w+_methods)\}', text):
        rows = text.split(f"struct rpc_method {table}[] = {{")[1].split("{.name = nullptr}")[0]
        for row in re.split(r"\n    (?=\w)", rows)[1:]:
            found = re.match(r'\w+\("(\w+)",\s+(?:"([\w/]+)",\s+)?(\w+),', row)
            if not found:
                raise ValueError(f"{table}: cannot read this row: {row}")
            paths = [f"auth/{found[2]}"] if found[2] else re.findall(r'\.path = "(.*?)"', row)
            yield Method(
                f"{service}/{found[1]}",
                package,
                messages[found[3].replace("_", "")],
                "".join(paths),
                ".takes_many" in row,
                ".is_for_commands" in row,
            )


PROTO = re.sub(r"//.*", "", sources("proto/etcd.proto"))
ENUMS = {
    name: {label: int(n) for label, n in re.findall(r"(\w+) = (\d+);", body)}
    for name, body in re.findall(r"enum (\w+) \{(.*?)\}", PROTO, re.S)
}
MESSAGES = {
    name: list(read_fields(name, body)) for name, body in re.findall(r"^message (\w+) \{(.*?)^\}", PROTO, re.S | re.M)
}
METHODS = {method.name: method for method in read_methods()}


def paths_in(message: str, outer: tuple[Field, ...] = ()) -> Iterator[tuple[Field, ...]]:
    """Return each way from a message to one of its fields, or to a field of a message in it. We
    follow a transaction into the transactions that it contains, but no deeper."""
    if [field.message for field in outer].count(message) < 2:
        for field in MESSAGES.get(message, []):
            yield *outer, field
            yield from paths_in(field.type, (*outer, field))


# --- the HTTP API ----------------------------------------------------------------

SERVER = sources("httpapi/*.c", "src/modules/*/*.c", "src/net/*.c", "src/rpc/*.c")

# The headers of the table of the API, and all others that the server looks up by their names.
HEADERS = sorted(
    {
        name.lower()
        for name in re.findall(r'^    \{"([\w-]+)",', sources("httpapi/headers.c"), re.M)
        + re.findall(r'\b(?:http_head_\w+|http2_field)\([^,()]+,\s*"([\w-]+)"', SERVER)
    }
)

PARAMETERS = sorted(
    {*re.findall(r'\bhealth_has\([^,()]+,\s*"(\w+)"', SERVER), *re.findall(r'\btext_is\([^,()]+,\s*"/?\?(\w+)', SERVER)}
)

PAGES = sorted({*re.findall(r'\b(?:page_is_at|text_is)\(path,\s*"(/[\w/]*)"', SERVER)})
