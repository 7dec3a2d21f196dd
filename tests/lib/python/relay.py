"""Pass TCP connections on to a port, so that a test can count, slow down or break them.

A relay knows nothing of the protocol, so it also works with TLS. To change whole HTTP requests and
responses, see proxy.py.
"""

import contextlib
import socket
import threading

from tests.lib.python.ports import free_port


class Link:
    """One connection through a relay."""

    def __init__(self, client):
        self.client = client
        self.server = socket.socket()
        self.is_open = True
        self.is_silent = False
        self.awaits_response = True  # the server has sent nothing since the client's last bytes

    def hang_up(self):
        self.is_silent = True  # some bytes may have arrived already
        for end in self.client, self.server:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Relay:
    """Listens at `host` and `port` during a with statement, and connects each client to the loopback
    port `to`. A subclass can replace to_server and to_client. Each direction of a link has a thread
    of its own, so these may wait."""

    PIECE_BYTES = 65536

    def __init__(self, to, host="127.0.0.1", port=None):
        self.to = to
        self.port = port or free_port()
        self.url = f"http://{host}:{self.port}"
        self.links = []  # also those that have ended
        self.n_requests = 0  # pieces that were passed on to the server
        self.listener = socket.create_server((host, self.port))

    def __enter__(self):
        self.acceptor = threading.Thread(target=self._accept, daemon=True)
        self.acceptor.start()
        return self

    def __exit__(self, *_):
        self.close()

    def to_server(self, link, data):
        link.server.sendall(data)

    def to_client(self, link, data):
        link.client.sendall(data)

    def is_quiet(self):
        """Return whether each open connection has got a response to its last request."""
        return not any(link.is_open and link.awaits_response for link in self.links)

    def hang_up(self):
        """Close all connections. New ones are still accepted."""
        for link in self.links:
            link.hang_up()

    def silence(self):
        """Let the open connections lose all bytes, as if a machine had lost its power."""
        for link in self.links:
            link.is_silent = True

    def close(self):
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.acceptor.join()
        self.listener.close()
        self.hang_up()

    def _accept(self):
        with contextlib.suppress(OSError):  # close() ends the loop
            while True:
                link = Link(self.listener.accept()[0])
                self.links.append(link)
                threading.Thread(target=self._serve, args=[link], daemon=True).start()

    def _serve(self, link):
        with link.client, link.server:
            if link.server.connect_ex(("127.0.0.1", self.to)) == 0:
                back = threading.Thread(target=self._copy, args=[link, link.server, link.client], daemon=True)
                back.start()
                self._copy(link, link.client, link.server)
                back.join()
        link.is_open = False

    def _copy(self, link, source, sink):
        try:
            while data := source.recv(self.PIECE_BYTES):
                if link.is_silent:
                    continue
                link.awaits_response = source is link.client
                if source is link.client:
                    self.n_requests += 1
                    self.to_server(link, data)
                else:
                    self.to_client(link, data)
            if not link.is_silent:
                sink.shutdown(socket.SHUT_WR)
        except OSError:
            if not link.is_silent:
                link.hang_up()


class Tampering(Relay):
    """Calls `edit` with a request and the response so far, whenever a piece of that arrives. If it returns
    bytes, they are the whole response, and the connection is closed."""

    def __init__(self, to, edit):
        super().__init__(to)
        self.edit = edit
        self.exchanges = {}  # the last request of each link, and its response so far

    def to_server(self, link, data):
        request, response = self.exchanges.get(link, (b"", b""))
        self.exchanges[link] = (data if response else request + data, b"")
        link.server.sendall(data)

    def to_client(self, link, data):
        request, response = self.exchanges[link]
        if (whole := self.edit(request, response + data)) is None:
            self.exchanges[link] = (request, response + data)
            link.client.sendall(data)
        else:
            link.client.sendall(whole[len(response) :])
            link.hang_up()


def tamper(test, node, edit):
    """Put a Tampering relay in front of a node until the end of the test, and return it."""
    return test.enterContext(Tampering(node.port, edit))
