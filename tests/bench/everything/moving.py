"""What it costs just to move the bytes of a row, which no implementation could avoid.

We measure the processor time for sending bytes through TLS, at both ends, and for writing them to a
file. A row says how many bytes of keys and values it moves, and on which way."""

import os
import socket
import ssl
import threading
import time
from typing import NamedTuple

from tests.lib.python.tls import make_certificates, tls_context

PIECE = 1 << 18
N_PIECES = 256


class Way(NamedTuple):
    connections: float
    files: float


NOWHERE = Way(0, 0)
READ = Way(1, 0)  # from a node to a client
SAVE = Way(1, 1)  # from a node to a file
WRITE = Way(3, 3)  # to the leader and its two followers, and into their logs
COPY = Way(0, 1)  # from a file to a file

# READ and WRITE without the client's end of the connection, for rows whose client is Python.
ANSWERED = Way(0.5, 0)
STORED = Way(2.5, 3)


def price_of(move):
    """Return the processor time for each byte. Other programs can only add to it."""

    def once():
        before = time.process_time()
        move(os.urandom(PIECE))
        return (time.process_time() - before) / (PIECE * N_PIECES)

    return min(once() for _ in range(3))


def through_tls(certs, piece):
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(os.path.join(certs, "node.pem"), os.path.join(certs, "node.key"))

    def receive(listener):
        with server.wrap_socket(listener.accept()[0], server_side=True) as s:
            space, left = bytearray(PIECE), PIECE * N_PIECES
            while left > 0 and (n := s.recv_into(space)):
                left -= n

    with socket.create_server(("127.0.0.1", 0)) as listener:
        receiver = threading.Thread(target=receive, args=(listener,), daemon=True)
        receiver.start()
        with tls_context(certs).wrap_socket(
            socket.create_connection(listener.getsockname()), server_hostname="127.0.0.1"
        ) as s:
            for _ in range(N_PIECES):
                s.sendall(piece)
            receiver.join()


def into_file(path, piece):
    with open(path, "wb", buffering=0) as f:
        for _ in range(N_PIECES):
            f.write(piece)
        os.fdatasync(f.fileno())
        os.unlink(path)


def measure(directory):
    """Return the seconds for one byte through a connection, and for one into a file."""
    certs = os.path.join(directory, "certs")
    make_certificates(certs)
    return Way(
        price_of(lambda piece: through_tls(certs, piece)),
        price_of(lambda piece: into_file(os.path.join(directory, "bytes"), piece)),
    )
