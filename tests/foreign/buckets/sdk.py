"""Print the request that botocore, the core of Amazon's SDK for Python, makes for each call.

Calls and requests are lines of JSON, on stdin and stdout. This is a program of its own, so that
botocore sees only the variables that a test gives it. Nothing is sent.
"""

import json
import sys

import botocore.auth
import botocore.config
import botocore.session


class Captured(Exception):
    pass


def capture(request, **_):
    raise Captured(request)


def set_time(timestamp):
    """Make botocore sign as if its clock showed `timestamp`."""

    def modify(signer, request):
        request.context["timestamp"] = timestamp
        MODIFY(signer, request)

    botocore.auth.SigV4Auth._modify_request_before_signing = modify


def make_request(call):
    client = SESSION.create_client(
        call["service"],
        "us-east-1",
        endpoint_url=call["endpoint"],
        aws_access_key_id=call["key"],
        aws_secret_access_key=call["secret"],
        aws_session_token=call["token"],
        config=botocore.config.Config(
            signature_version="s3v4" if call["service"] == "s3" else None,
            s3={"addressing_style": call["style"]},
            retries={"max_attempts": 0},
        ),
    )
    parameters = call["parameters"]
    if "Body" in parameters:
        parameters["Body"] = bytes.fromhex(parameters["Body"])
    client.meta.events.register("before-send", capture)
    set_time(call["time"])
    try:
        getattr(client, botocore.xform_name(call["operation"]))(**parameters)
    except Captured as captured:
        return captured.args[0]
    raise AssertionError("botocore has made no request")


def as_bytes(value):
    if hasattr(value, "read"):
        return value.read()
    return value.encode() if isinstance(value, str) else value or b""


MODIFY = botocore.auth.SigV4Auth._modify_request_before_signing
SESSION = botocore.session.get_session()

for line in sys.stdin:
    r = make_request(json.loads(line))
    print(
        json.dumps(
            {
                "method": r.method,
                "url": r.url,
                "body": as_bytes(r.body).hex(),
                "fields": {name.lower(): as_bytes(value).decode() for name, value in r.headers.items()},
            }
        )
    )
