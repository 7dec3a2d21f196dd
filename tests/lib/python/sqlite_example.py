"""A client for testing the example server in examples/replicated_sqlite.c."""

import os
import socket


class Client:
    """A connection to the member that has this directory. It is opened when needed."""

    def __init__(self, directory):
        self.path = os.path.join(directory, "socket")
        self.stream = None

    def ask(self, line):
        """Return the last line of the answer, and the rows before it. The line is
        "not done" without a connection, and "unknown" if the connection breaks."""
        rows = []
        try:
            if self.stream is None:
                with socket.socket(socket.AF_UNIX) as s:
                    s.settimeout(120)
                    s.connect(self.path)
                    self.stream = s.makefile("rwb", buffering=4096)
        except FileNotFoundError, ConnectionError:
            return "not done", []
        try:
            self.stream.write(line.encode() + b"\n")
            self.stream.flush()
            while (text := self.stream.readline().decode()).endswith("\n"):
                if not text.startswith("|"):
                    return text[:-1], rows
                rows.append(text[1:-1])
        except ConnectionError:
            pass
        self.close()
        return "unknown", []

    def close(self):
        stream, self.stream = self.stream, None
        try:
            if stream is not None:
                stream.close()
        except ConnectionError:
            pass


def ask(directory, line):
    """Like Client.ask, with a connection of its own."""
    client = Client(directory)
    try:
        return client.ask(line)
    finally:
        client.close()
