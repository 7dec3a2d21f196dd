"""The bytes of protobuf, JSON, HTTP/2 and WebSockets, as far as the clients need them.

They are made by hand, because client libraries need much processor time, and always read
their answers."""

import base64
import functools
import struct
from collections.abc import Sequence

# --- messages of etcd's API ------------------------------------------------------

# A field is named by its number and its name, such as "2 range_end". A list is a repeated field.
type Message = "dict[str, Value]"
type Value = "int | bytes | str | Message | Sequence[Value]"


def varint(n: int) -> bytes:
    out = bytearray()
    while n > 127:
        out.append(n & 127 | 128)
        n >>= 7
    out.append(n)
    return bytes(out)


def to_protobuf(message: Message) -> bytes:
    out = []
    for name, value in message.items():
        tag = int(name.split()[0]) << 3
        for item in value if isinstance(value, list) else [value]:
            if isinstance(item, str):
                item = item.encode()
            if isinstance(item, int):
                out += [varint(tag), varint(item)]
            else:
                data = item if isinstance(item, bytes) else to_protobuf(item)
                out += [varint(tag | 2), varint(len(data)), data]
    return b"".join(out)


base64_of = functools.lru_cache(maxsize=32)(base64.b64encode)


def to_json(value: Value) -> bytes:
    if isinstance(value, bool):
        return b"true" if value else b"false"
    if isinstance(value, int):
        return b"%d" % value
    if isinstance(value, bytes):
        return b'"%s"' % base64_of(value)
    if isinstance(value, str):
        return b'"%s"' % value.encode()  # none of ours needs escapes
    if isinstance(value, list):
        return b"[%s]" % b",".join(map(to_json, value))
    return b"{%s}" % b",".join(b'"%s":%s' % (name.split()[1].encode(), to_json(item)) for name, item in value.items())


def take_varint(data: bytes, at: int) -> tuple[int, int]:
    """Return the number at an offset, and the offset after it."""
    n = shift = 0
    while True:
        n |= (data[at] & 127) << shift
        at, shift = at + 1, shift + 7
        if data[at - 1] < 128:
            return n, at


class Decoded:
    """The fields of a protobuf message, by their numbers."""

    def __init__(self, data: bytes) -> None:
        self.numbers: dict[int, int] = {}
        self.strings: dict[int, list[bytes]] = {}
        at = 0
        while at < len(data):
            tag, at = take_varint(data, at)
            n, at = take_varint(data, at)
            if tag & 7 == 0:
                self.numbers[tag >> 3] = n
            else:
                self.strings.setdefault(tag >> 3, []).append(data[at : at + n])
                at += n

    def messages(self, number: int) -> list[Decoded]:
        return [Decoded(data) for data in self.strings.get(number, [])]


def to_grpc(message: Message) -> bytes:
    data = to_protobuf(message)
    return struct.pack(">BI", 0, len(data)) + data


# --- HTTP/2 ----------------------------------------------------------------------

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
HEADER_TABLE_SIZE, INITIAL_WINDOW_SIZE = 1, 4
FIRST_WINDOW = 65535
WINDOW_MAX = 2**31 - 1
FRAME_MAX = 16384

FRAME_HEAD = struct.Struct(">IBI")  # length and type, flags, stream

type Frame = tuple[int, int, int, memoryview]  # type, flags, stream, payload


def frame(kind: int, flags: int, stream: int, payload: bytes | memoryview = b"") -> bytes:
    return FRAME_HEAD.pack(len(payload) << 8 | kind, flags, stream) + payload


def split_frames(data: bytes) -> tuple[list[Frame], bytes]:
    """Return the complete frames in `data`, and the bytes after them."""
    frames, view, at = [], memoryview(data), 0
    while at + FRAME_HEAD.size <= len(data):
        first, flags, stream = FRAME_HEAD.unpack_from(data, at)
        end = at + FRAME_HEAD.size + (first >> 8)
        if end > len(data):
            break
        frames.append((first & 255, flags, stream, view[at + FRAME_HEAD.size : end]))
        at = end
    return frames, data[at:]


def preface(window: int) -> bytes:
    """Return the first bytes of a client whose streams accept `window` bytes each. The server
    gets no table for header fields, so that each block of fields can be decoded alone."""
    return (
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        + frame(SETTINGS, 0, 0, struct.pack(">HIHI", HEADER_TABLE_SIZE, 0, INITIAL_WINDOW_SIZE, window))
        + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_MAX - FIRST_WINDOW))
    )


def header_string(text: str) -> bytes:
    length = bytes([len(text)]) if len(text) < 127 else b"\x7f" + varint(len(text) - 127)
    return length + text.encode()


def header_block(method: str, path: str, fields: dict[str, str]) -> bytes:
    """Encode the head of a request, without indexing or compression (RFC 7541, 6.2.2)."""
    head = {":method": method, ":scheme": "http", ":authority": "127.0.0.1", ":path": path}
    return b"".join(
        b"\0" + header_string(name.lower()) + header_string(value) for name, value in (head | fields).items()
    )


# The code of RFC 7541, appendix B, is canonical, so the lengths of the codes determine it.
HUFFMAN_LENGTHS = {
    5: "012aceiost",
    6: " %-./3456789=A_bdfghlmnpru",
    7: ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
    8: "&*,;XZ",
    10: '!"()?',
    11: "'+|",
    12: "#>",
    13: "\0$@[]~",
    14: "^}",
    15: "<`{",
}
STATIC_STATUS = dict(enumerate(["200", "204", "206", "304", "400", "404", "500"], 8))


def from_huffman(data: bytes) -> str:
    text, code, first, length = "", 0, 0, 0
    for bit in "".join(f"{byte:08b}" for byte in data):
        code, length = code << 1 | int(bit), length + 1
        symbols = HUFFMAN_LENGTHS.get(length, "")
        if code - first < len(symbols):
            text += symbols[code - first]
            code = first = length = 0
        else:
            first = first + len(symbols) << 1
    return text


def take_integer(block: bytes, at: int, mask: int) -> tuple[int, int]:
    if block[at] & mask < mask:
        return block[at] & mask, at + 1
    n, at = take_varint(block, at + 1)
    return mask + n, at


def take_string(block: bytes, at: int) -> tuple[str, int]:
    length, start = take_integer(block, at, 127)
    data = block[start : start + length]
    return from_huffman(data) if block[at] & 128 else data.decode(), start + length


@functools.lru_cache(maxsize=1024)
def header_fields(block: bytes) -> dict[str, str]:
    """Decode the fields of a response. Of the names in the static table, only :status is known."""
    fields, at = {}, 0
    while at < len(block):
        first = block[at]
        mask = 127 if first & 128 else 63 if first & 64 else 31 if first & 32 else 15
        index, at = take_integer(block, at, mask)
        name = ":status" if index in STATIC_STATUS else str(index)
        if mask == 127:
            fields[name] = STATIC_STATUS.get(index, "")
        elif mask != 31:  # 31 is a new size of the table
            if index == 0:
                name, at = take_string(block, at)
            fields[name], at = take_string(block, at)
    return fields


# --- WebSockets ------------------------------------------------------------------

UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": base64.b64encode(bytes(16)).decode(),
}


def websocket_text(text: bytes) -> bytes:
    """Return a frame. Its mask is 0, which leaves the text unchanged."""
    head = (
        struct.pack(">BB", 0x81, 128 | len(text))
        if len(text) < 126
        else struct.pack(">BBH", 0x81, 128 | 126, len(text))
        if len(text) < 1 << 16
        else struct.pack(">BBQ", 0x81, 128 | 127, len(text))
    )
    return head + bytes(4) + text
