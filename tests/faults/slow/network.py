"""A network that is slow, but not broken: a long link, and name servers of which the first may be down.

For as long as it exists, the test is in namespaces of its own, which have no link to any other
machine. This needs root on Linux.
"""

import contextlib
import fcntl
import os
import select
import socket
import struct
import subprocess
import tempfile
import threading
import time
import unittest
from collections import deque

from tests.lib.python import machines, namespaces

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
TYPE_A, TYPE_AAAA = 1, 28

HERE = "198.51.100.1"
FAR = ["198.51.100.2", "198.51.100.3"]  # these lead back to HERE, over the long link
DEAD = "198.51.100.4"  # drops all packets
NO_ROUTE = "2001:db8::1"
FIRST_SERVER, SECOND_SERVER = "127.0.53.1", "127.0.53.2"


def run(*words):
    subprocess.run(words, check=True)


class Network(contextlib.ExitStack):
    """For a with statement. `names` maps each name to its addresses, and may be changed later.
    `asked` lists the names that the answering server was asked for."""

    def __init__(self, names, round_trip_s=0, is_first_server_down=False, search=()):
        super().__init__()
        if reason := machines.missing(("ip", "mount")):
            raise unittest.SkipTest(reason)
        self.enter_context(namespaces.own_network())
        self.enter_context(namespaces.own_mounts())
        self.names = names
        self.asked = []
        self.is_over = False

        first, second = self.bind_server(FIRST_SERVER), self.bind_server(SECOND_SERVER)
        self.replace_etc(search)
        self.run_thread(self.answer_questions, second if is_first_server_down else first)
        self.run_thread(self.carry_packets, self.open_link(), round_trip_s / 2)

    def run_thread(self, function, *args):
        thread = threading.Thread(target=function, args=args, daemon=True)
        thread.start()
        self.callback(thread.join)
        self.callback(setattr, self, "is_over", True)

    # --- names ---

    def replace_etc(self, search):
        """Lay our files over /etc. We cannot mount them one by one, because a minimal system lacks some."""
        layer = self.enter_context(tempfile.TemporaryDirectory())
        resolv = ["nameserver " + FIRST_SERVER, "nameserver " + SECOND_SERVER, "search " + (" ".join(search) or ".")]
        for name, lines in (
            ("resolv.conf", resolv),
            ("nsswitch.conf", ["hosts: files dns"]),
            ("hosts", ["127.0.0.1 localhost", HERE + " here"]),
        ):
            with open(os.path.join(layer, name), "w") as f:
                print(*lines, sep="\n", file=f)
        run("mount", "-t", "overlay", "overlay", "-o", "lowerdir=%s:/etc" % layer, "/etc")

    def bind_server(self, address):
        """A server that is down needs a socket too, or else the kernel would refuse at once."""
        server = self.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        server.bind((address, 53))
        return server

    def answer_questions(self, server):
        while not self.is_over:
            if select.select([server], [], [], 0.1)[0]:
                query, client = server.recvfrom(512)
                server.sendto(self.answer(query), client)

    def answer(self, query):
        """Return the response to a query with one question [RFC 1035 4.1]."""
        labels, rest = [], query[12:]
        while rest[0] > 0:
            labels.append(rest[1 : 1 + rest[0]].decode())
            rest = rest[1 + rest[0] :]
        name, kind = ".".join(labels), int.from_bytes(rest[1:3], "big")
        self.asked.append(name)

        records = []
        for address in self.names.get(name, []):
            family, its_kind = (socket.AF_INET6, TYPE_AAAA) if ":" in address else (socket.AF_INET, TYPE_A)
            if its_kind == kind:
                data = socket.inet_pton(family, address)
                records.append(struct.pack("!HHHIH", 0xC000 + 12, kind, 1, 0, len(data)) + data)
        flags = 0x8180 if name in self.names else 0x8183  # the second one says "no such name"
        question = query[12 : len(query) - len(rest) + 5]
        return query[:2] + struct.pack("!5H", flags, 1, len(records), 0, 0) + question + b"".join(records)

    # --- the long link ---

    def open_link(self):
        link = os.open("/dev/net/tun", os.O_RDWR)
        self.callback(os.close, link)
        fcntl.ioctl(link, TUNSETIFF, struct.pack("16sH22x", b"long", IFF_TUN | IFF_NO_PI))
        run("ip", "address", "add", HERE + "/24", "dev", "long")
        run("ip", "link", "set", "long", "up")
        return link

    def carry_packets(self, link, delay_s):
        """Return each packet for FAR after a delay, as if it came from there. Swapping its two
        addresses does not change its checksums."""
        far = [socket.inet_aton(address) for address in FAR]
        in_flight = deque()
        while not self.is_over:
            wait_s = max(in_flight[0][0] - time.monotonic(), 0) if in_flight else 0.1
            if select.select([link], [], [], wait_s)[0]:
                packet = bytearray(os.read(link, 2000))
                source, destination = packet[12:16], packet[16:20]
                if packet[0] >> 4 == 4 and destination in far:
                    packet[12:20] = destination + source
                    in_flight.append((time.monotonic() + delay_s, packet))
            while in_flight and in_flight[0][0] <= time.monotonic():
                os.write(link, in_flight.popleft()[1])
