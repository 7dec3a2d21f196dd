"""Call a gRPC method with curl, which lets a test choose each header field and each byte."""

import os
import subprocess


def grpc(port, method, message, *headers, size=None):
    """Call a method, and return the headers and trailers of the response. With `size`, announce
    a message of that many bytes, of which `message` is only the beginning."""
    with subprocess.Popen(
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
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as curl:
        curl.stdin.write(b"\0" + (size or len(message)).to_bytes(4, "big") + message)
        curl.stdin.close()
        fields = b""
        for line in curl.stdout:
            fields += line
            # A head with a status is the whole response. If it comes while curl 7.88 is still
            # sending, curl only ends at the node's next frame, which is a PING after 45 s.
            if line == b"\r\n" and b"grpc-status:" in fields:
                curl.kill()
        return fields.decode()
