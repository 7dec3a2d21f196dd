"""Call a gRPC method with curl, which lets a test choose each header field and each byte."""

import os
import subprocess


def grpc(port, method, message, *headers, size=None):
    """Call a method, and return the headers and trailers of the response. With `size`, announce
    a message of that many bytes, of which `message` is only the beginning."""
    return subprocess.run(
        [
            "curl",
            "-s",
            "-m",
            "60",
            "--http2-prior-knowledge",
            "-D",
            "-",
            "-o",
            os.devnull,
            "-H",
            "Content-Type: application/grpc",
            *("-H" + h for h in headers),
            "--data-binary",
            "@-",
            "http://127.0.0.1:%d/%s" % (port, method),
        ],
        input=b"\0" + (size or len(message)).to_bytes(4, "big") + message,
        stdout=subprocess.PIPE,
        check=False,
    ).stdout.decode()
