"""For each pair of the files ~/.aws/config and ~/.aws/credentials, we use the endpoint and the keys
that botocore uses, or we refuse and name the line.

ONE and TWO stand for two buckets on loopback ports. We list an archive, and see where the request
arrives. The buckets accept only KEY with SECRET, so a successful listing shows that we had both."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

from tests.foreign.buckets.recording import Recording, prepare
from tests.lib.python.bucket import KEY, SECRET
from tests.lib.python.ports import free_port
from tests.lib.python.settings import BINARY

SDK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sdk_profile.py")
KEYS = "aws_access_key_id = %s\naws_secret_access_key = %s\n" % (KEY, SECRET)
OLD_KEYS = "aws_access_key_id = OLD\naws_secret_access_key = OLD\n"
PLAIN = "[profile x]\nendpoint_url = ONE\n"


def case(config, credentials="[x]\n" + KEYS, profile="x", **variables):
    return config, credentials, {"AWS_PROFILE": profile, **variables}


SAME = [
    case(PLAIN),
    case("[profile x]\nservices = s\nendpoint_url = TWO\n[services s]\ns3 =\n  endpoint_url = ONE\n"),
    case("[services 's']\nsts =\n endpoint_url = TWO\ns3 =\n\n # a\n endpoint_url = ONE\n[profile x]\nservices = s\n"),
    case(PLAIN + "services = s\n[services s]\ndynamodb =\n  endpoint_url = TWO\n"),
    case("[profile x]\nservices = s\n[services s]\ns3 =\n endpoint_url = TWO\n endpoint_url = ONE\n"),
    case("[profile x]\nservices = s\n[services s]\ns3 =\n endpoint_url = TWO\n", AWS_ENDPOINT_URL="ONE"),
    case("[profile x]\ndynamodb =\n  endpoint_url = TWO\nendpoint_url = ONE\n"),
    case("[profile x]\n  s3 =\n    addressing_style = path\n  endpoint_url = ONE\n"),
    case("[profile x]\nEndpoint_URL: ONE\n"),
    case("[profile x] ; a\r\n; endpoint_url = TWO\r\n\tendpoint_url=ONE \r\n"),
    case("[profile x]\rendpoint_url = ONE"),
    case("[x]\nendpoint_url = TWO\n" + PLAIN),
    case("[profile 'my x']\nendpoint_url = ONE\n", "[my x]\n" + KEYS, "my x"),
    case("[profile my x]\nendpoint_url = TWO\n[profile  my\\ x ]\nendpoint_url = ONE\n", "[my x]\n" + KEYS, "my x"),
    case("[profile default]\nendpoint_url = ONE\n", "[default]\n" + KEYS, "default"),
    case("[default]\nendpoint_url = TWO\n" + PLAIN),
    case("[profile x]\n[DEFAULT]\nendpoint_url = ONE\n"),
    case("[DEFAULT]\nendpoint_url = TWO\n" + PLAIN),
    case("[profile x]\nendpoint_url = TWO\n", "[x]\nendpoint_url = ONE\n" + KEYS),
    case(PLAIN + "use_fips_endpoint = true\nignore_configured_endpoint_urls = false\n"),
    case(PLAIN, "[DEFAULT]\n" + KEYS + "[x]\n"),
    case(PLAIN + KEYS, "[profile x]\n" + OLD_KEYS),
    case(PLAIN + KEYS, "[x]\naws_session_token = OLD\n"),
    case(PLAIN + OLD_KEYS + "aws_session_token = OLD\n"),
    case(PLAIN, "[x]\n" + KEYS + "aws_session_token = a\naws_security_token = " + "b=" * 500),
    case(PLAIN + "credential_process = false\n"),
]

# botocore refuses these too.
BROKEN = [
    case(PLAIN + "endpoint_url = TWO\n"),
    case(PLAIN + PLAIN),
    case(PLAIN + "[profile y]\nregion\n"),
    case("region = a\n" + PLAIN),
    case(PLAIN + "s3 =\n  addressing_style: path\n"),
    case(PLAIN + "services = typo\n"),
    case(PLAIN + "services = s\n[services s]\n"),
    case(PLAIN + "services = s\n[services s]\ns3 = endpoint_url = TWO\n"),
    case(PLAIN + "  region = a\n"),
    case(PLAIN, "[x]\n" + OLD_KEYS + KEYS),
    case(PLAIN, "[x]\n" + OLD_KEYS + "[x]\n" + KEYS),
    case(PLAIN + KEYS, "[x]\naws_access_key_id = %s\n" % KEY),
]

# botocore takes these, but we cannot follow it, or doubt that the author meant the result.
REFUSED = [
    case(PLAIN + "ignore_configured_endpoint_urls = true\n"),
    case("[profile x]\nuse_fips_endpoint = true\n"),
    case("[profile x]\ns3 =\n  use_dualstack_endpoint = true\n"),
    case(PLAIN + "s3 =\n  endpoint_url = TWO\n"),
    case("[profile x]\noutput = json\n  endpoint_url = ONE\n"),
    case("[x]\nendpoint_url = ONE\n[profile x]\n"),
    case("[default]\nendpoint_url = TWO\n[profile default]\nendpoint_url = ONE\n", "[default]\n" + KEYS, "default"),
]

# botocore overlooks the endpoint in these, and would send the data to Amazon.
OVERLOOKED = [case("[x]\nendpoint_url = ONE\n"), case("[profile x]\ns3 =\n  endpoint_url = ONE\n")]


class Profiles(unittest.TestCase):
    def setUp(self):
        self.buckets = {name: self.enterContext(Recording()) for name in ("ONE", "TWO")}
        self.dir = self.enterContext(tempfile.TemporaryDirectory())

    def fill(self, text):
        for name, bucket in self.buckets.items():
            text = text.replace(name, bucket.url)
        return text

    def environment(self, config, credentials, variables):
        home = tempfile.mkdtemp(dir=self.dir)
        os.mkdir(home + "/.aws")
        for name, text in ("config", config), ("credentials", credentials):
            with open(os.path.join(home, ".aws", name), "wb") as f:
                f.write(self.fill(text).encode())
        # If we chose Amazon by mistake, the request would end at a closed port on loopback.
        return {
            "HOME": home,
            "AWS_EC2_METADATA_DISABLED": "true",
            "https_proxy": "http://127.0.0.1:%d" % free_port(),
            **{name: self.fill(value) for name, value in variables.items()},
        }

    def ours(self, env):
        """Return what sdk_profile.py would print."""
        for bucket in self.buckets.values():
            bucket.recorded.clear()
        r = subprocess.run([BINARY, "archive", "s3://bucket/"], env=env, capture_output=True, text=True, timeout=120)
        for bucket in self.buckets.values():
            if bucket.recorded:
                token = bucket.recorded[0].headers["x-amz-security-token"]
                self.assertIn("has no archive", r.stderr)
                return [bucket.url, KEY, SECRET, token]
        self.assertRegex(r.stderr, r"\.aws/(config|credentials), line \d+: ")
        return None

    def results(self, cases):
        """Yield each case with our result and that of botocore."""
        environments = [self.environment(*c) for c in cases]
        r = subprocess.run(
            [sys.executable, SDK],
            input="\n".join(map(json.dumps, environments)),
            text=True,
            capture_output=True,
            env={"PYTHONPATH": prepare()},
        )
        self.assertEqual(r.returncode, 0, r.stderr)
        for c, env, theirs in zip(cases, environments, r.stdout.splitlines(), strict=True):
            yield c, self.ours(env), json.loads(theirs)

    def test_same_endpoint_and_keys(self):
        for c, ours, theirs in self.results(SAME):
            self.assertIsNotNone(ours, c)
            self.assertEqual(ours, theirs, c)

    def test_both_refuse(self):
        for c, ours, theirs in self.results(BROKEN):
            self.assertEqual((ours, theirs), (None, None), c)

    def test_only_we_refuse(self):
        for c, ours, theirs in self.results(REFUSED):
            self.assertIsNone(ours, c)
            self.assertIsNotNone(theirs, c)

    def test_only_we_find_the_endpoint(self):
        for c, ours, theirs in self.results(OVERLOOKED):
            self.assertEqual(ours[0], self.buckets["ONE"].url, c)
            self.assertTrue(theirs[0].endswith(".amazonaws.com"), c)
