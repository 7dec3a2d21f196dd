"""Print the endpoint and the keys that botocore finds for S3 with the variables in each line of
stdin, or null if it refuses them. All lines are JSON. Nothing is sent."""

import json
import os
import sys

import botocore.session


def find(variables):
    os.environ.update(variables)
    try:
        session = botocore.session.get_session()
        keys = session.get_credentials()
        return [
            session.create_client("s3", "us-east-1").meta.endpoint_url,
            keys.access_key,
            keys.secret_key,
            keys.token,
        ]
    except Exception:  # botocore has no common class for its complaints about a file
        return None
    finally:
        for name in variables:
            del os.environ[name]


for line in sys.stdin:
    print(json.dumps(find(json.loads(line))))
