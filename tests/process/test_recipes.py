"""Run the functions of docs/recipes.sh in several processes at once, while nodes are
killed and responses are lost. The examples are those of docs/keys.md, as printed,
with other ports."""

import base64
import itertools
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.relay import Relay
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import PATIENCE, ROOT
from tests.lib.python.users import add_user, enable_users, token_of
from tests.lib.python.waiting import wait_for
from tests.process import printed

pytestmark = pytest.mark.slow


def read_docs(name):
    with open(os.path.join(ROOT, "docs", name), encoding="utf-8") as f:
        return f.read()


def examples():
    """Return the shell blocks of docs/keys.md by heading."""
    return {heading: printed.blocks(text, ("shell",)) for heading, text in printed.parts("docs/keys.md").items()}


FUNCTIONS, EXAMPLES = read_docs("recipes.sh"), examples()

# The recipes pause for 1 to 5 s between their attempts. Here they pause for a tenth of that.
QUICK_SLEEP = 'sleep() { command sleep "0.$1"; }'

# Older releases of dash have no pipefail.
STRICT = "set -eu; if (set -o pipefail) 2>/dev/null; then set -o pipefail; fi"


class Forgetful(Relay):
    """Every fifth connection with a write is closed when the response arrives. So the write has
    happened, but the client does not know it."""

    def __init__(self, node):
        super().__init__(node.port)
        self.write_numbers = itertools.count(1)
        self.doomed = set()
        self.n_lost = 0

    def to_server(self, link, data):
        if data.startswith(b"PUT ") and next(self.write_numbers) % 5 == 0:
            self.doomed.add(link)
        super().to_server(link, data)

    def to_client(self, link, data):
        if link in self.doomed:
            self.n_lost += 1
            link.hang_up()
        else:
            super().to_client(link, data)


class Scripts(unittest.TestCase):
    """Runs strict scripts that use the recipes. `preamble` says where the nodes are."""

    shell = ["sh"]
    has_applets = False

    def setUp(self):
        self.dir = tempfile.mkdtemp(prefix="raftexample-recipes-")
        self.addCleanup(shutil.rmtree, self.dir, ignore_errors=True)
        self.env = {"PATH": os.environ["PATH"], "HOME": self.dir}
        if self.has_applets:
            self.use_applets()

    def preamble(self):
        return ""

    def use_applets(self):
        """Let the commands of BusyBox replace those of the system."""
        applets = os.path.join(self.dir, "applets")
        os.mkdir(applets)
        subprocess.run(["busybox", "--install", "-s", applets], check=True)
        self.env["PATH"] = applets + ":" + self.env["PATH"]

    def script(self, text):
        return "\n".join([STRICT, QUICK_SLEEP, FUNCTIONS, self.preamble(), text, ""])

    def start(self, text):
        p = subprocess.Popen(
            [*self.shell, "-c", self.script(text)],
            cwd=self.dir,
            env=self.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        self.addCleanup(self.end, p)
        return p

    @staticmethod
    def end(p):
        """Kill a shell and the processes that it has started."""
        try:
            os.killpg(p.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        p.wait()
        p.stdout.close()

    def finish(self, processes):
        for p in processes:
            out, _ = p.communicate(timeout=300 * PATIENCE)
            self.assertEqual((p.returncode, out), (0, out), out[-2000:])

    def run_script(self, text, status=0):
        p = self.start(text)
        out, _ = p.communicate(timeout=120 * PATIENCE)
        self.assertEqual(p.returncode, status, out[-2000:])
        return out


class Recipes(Scripts):
    """The scripts set `nodes`, as those for release 0.8 do."""

    def setUp(self):
        super().setUp()
        self.cluster = self.enterContext(Cluster(3))
        self.ports = [n.port for n in self.cluster.nodes]

    def preamble(self):
        return "nodes='%s'" % " ".join("http://127.0.0.1:%d" % port for port in self.ports)

    def forget_answers(self):
        """Put relays that lose responses between the clients and the nodes."""
        relays = [self.enterContext(Forgetful(n)) for n in self.cluster.nodes]
        self.ports = [r.port for r in relays]
        return relays

    def value(self, key):
        for node in self.cluster.running():
            r = node.get(key)
            if r.status < 500:
                return r.body.decode() if r.status == 200 else ""
        return ""

    def put_bytes(self, key, value):
        """Write any key, as etcd's clients do."""
        body = {"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()}
        self.assertEqual(self.cluster[1].http("POST", "/v3/kv/put", json.dumps(body)).status, 200)

    # --- ask ---

    def test_keys_that_mean_something_to_curl(self):
        keys = [
            "/a[1-3]",
            "/a{b,c}",
            "/a#b",
            "/a/../b",
            "/a/./",
            "/a?b=%41&c",
            "/a%20b",
            "/a\\b",
            '/a"b',
            "/*",
            "/$HOME",
            "/\u00fc",
        ]
        for key in keys:
            self.run_script("ask '%s' -X PUT -d x && [ $status = 204 ]" % key)
        got = self.cluster[1].get("/", headers={"Accept": "application/x-ndjson"}).body
        self.assertEqual(
            sorted(json.loads(line)["key"] for line in got.splitlines()),
            sorted(key.replace("%20", " ") for key in keys),
        )
        # Keys that cannot be part of a request line are not sent, and above all not as
        # two requests.
        for key in ("/a b", "/a HTTP/1.1\r\nHost: a\r\n\r\nDELETE /*"):
            self.run_script("ask '%s' -X PUT -d x || :; [ \"$status\" != 204 ]" % key)
        self.assertEqual(self.value("/*"), "x")
        self.assertEqual(self.value("/a"), "")

    def test_half_an_answer_is_no_answer(self):
        self.cluster[1].put("/key", "whole")
        with socket.create_server(("127.0.0.1", 0)) as dying:
            dying.settimeout(60 * PATIENCE)
            self.ports[0] = dying.getsockname()[1]
            p = self.start('ask /key; echo "$body"')
            with dying.accept()[0] as client:
                client.recv(65536)
                client.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nwh")
        self.assertEqual(p.communicate(timeout=60 * PATIENCE)[0], "whole\n")

    # --- update ---

    def test_counter(self):
        create_and_add = EXAMPLES["Update a value"][0]
        self.run_script(create_and_add)
        self.assertEqual(json.loads(self.value("/visits")), 1)
        relays = self.forget_answers()
        again = "\n".join([create_and_add] * 10)
        self.finish([self.start(again) for _ in range(3)])
        self.assertEqual(self.value("/visits").split("\n")[0], "31")
        self.assertGreater(sum(r.n_lost for r in relays), 5)

    def test_counter_while_nodes_die(self):
        create_and_add = EXAMPLES["Update a value"][0]
        self.run_script(create_and_add)
        processes = [self.start("\n".join([create_and_add] * 20)) for _ in range(3)]
        for i in range(3):
            wait_for(lambda i=i: int(self.value("/visits").split("\n")[0] or 0) > 10 * i, "the counter")
            node = self.cluster.wait_leader()
            node.kill()
            node.start()
        self.finish(processes)
        self.assertEqual(self.value("/visits").split("\n")[0], "61")

    def test_configuration_with_several_writers(self):
        edit = "update /config sed 's/^workers=.*/workers=8/'"
        self.run_script("ask /config -X PUT -d workers=4")
        self.forget_answers()
        self.finish(
            [self.start("\n".join("update /config sed '$ a %s=%d'" % (name, i) for i in range(4))) for name in "abc"]
            + [self.start(edit)]
        )
        lines = self.value("/config").splitlines()
        self.assertEqual(lines[0], "workers=8")
        self.assertEqual(sorted(lines[1:-1]), sorted("%s=%d" % (n, i) for n in "abc" for i in range(4)))

    def test_json_stays_json(self):
        self.cluster[1].put("/list", '{"items": [0]}')
        relays = self.forget_answers()
        self.finish(
            [
                self.start("\n".join("update /list sed 's/]/, %d]/'" % (first + i) for i in range(4)))
                for first in (1, 5, 9)
            ]
        )
        self.assertEqual(sorted(json.loads(self.value("/list"))["items"]), list(range(13)))
        self.assertEqual(len(self.value("/list").splitlines()), 2)
        self.assertGreater(sum(r.n_lost for r in relays), 0)

    def test_every_kind_of_json(self):
        self.cluster[1].put("/any", "x")
        for value in ("[1, 2]", ' {\n  "a": 1\n}', '"text"', "-1.5e3", "true", "false", "null"):
            self.run_script("new_value() { echo '%s'; }\nupdate /any new_value\nupdate /any cat" % value)
            self.assertEqual(json.loads(self.value("/any")), json.loads(value))

    def test_yaml_gets_a_comment(self):
        """Parsers of YAML refuse a line of tabs."""
        self.cluster[1].put("/yaml", "x")
        for value in ("a: 1", "- a", "8080: web", '"a": 1'):
            self.run_script("new_value() { echo '%s'; }\nupdate /yaml new_value" % value)
            self.assertRegex(self.value("/yaml"), r"\A%s\n# [0-9a-f]{16}\Z" % value)

    def test_values_that_mean_something_to_curl(self):
        self.cluster[1].put("/odd", "x")
        for value in ("@report.txt", "a&b=%41+c", "-d", "<x", "* *", "$HOME `id`"):
            self.run_script("new_value() { echo '%s'; }\nupdate /odd new_value" % value)
            self.assertEqual(self.value("/odd").splitlines()[0], value)

    def test_update_says_why_it_fails(self):
        p = self.start("update /absent cat")
        out, _ = p.communicate(timeout=60 * PATIENCE)
        self.assertEqual(p.returncode, 1)
        self.assertIn("update /absent: 404 the key does not exist", out)

    def test_update_with_a_command_that_does_not_read(self):
        self.cluster[1].put("/large", "line\n" * 40000)
        self.run_script("update /large echo small")
        self.assertEqual(self.value("/large").splitlines()[0], "small")

    def test_update_of_a_value_that_is_too_long_for_an_argument(self):
        self.cluster[1].put("/large", "line\n" * 40000)
        self.run_script("update /large sed s/line/row/")
        self.assertEqual(self.value("/large").count("row\n"), 40000)

    def test_update_says_that_it_may_have_written(self):
        self.cluster[1].put("/a", "1")
        out = self.run_script(
            """
            curl_key() { case $* in *PUT*) return 28 ;; *) curl -si "$1$2" ;; esac; }
            update /a cat""",
            status=1,
        )
        self.assertRegex(out, "/a: no answer \nupdate /a: the change may have happened")

    # --- other recipes ---

    def test_a_strict_script_goes_on_without_a_node(self):
        if self.shell == ["sh"]:
            self.shell = ["bash"]  # dash may lack pipefail
        self.cluster.nodes[0].kill()
        self.assertEqual(
            self.run_script("""
            ask /s/a -X PUT -d 1
            update /s/a sed s/1/2/
            list_pages /s/ 1 | wc -l
            delete_below /s
            list_pages /s/ 1 | wc -l""").split(),
            ["1", "0"],
        )

    def test_deletion_in_parts(self):
        for i in range(1100):
            self.put_bytes(b'/services/\xc3\xbc"\\\n%d' % i, b"x")
        for key in (b"/services", b"/services-old/a", b"/services0", b"/servicesa", b"/services/"):
            self.put_bytes(key, b"x")
        self.forget_answers()
        self.assertEqual(self.run_script(EXAMPLES["Deletion in parts"][0]), "")
        self.assertEqual(self.run_script('delete_below "" 2>&1 || :'), "delete_below: no directory\n")
        left = self.cluster[1].get("/services", headers={"Accept": "application/x-ndjson"}).body
        self.assertEqual(
            [json.loads(line)["key"] for line in left.splitlines()],
            ["/services", "/services-old/a", "/services0", "/servicesa"],
        )

    def test_web_ui(self):
        keys = ["/services/%s" % k for k in ["a", 'b"', "b\\", 'b\\"', 'b","value', "c%20d", "e", "\\"]]
        for key in keys:
            self.assertEqual(self.cluster[1].put(key, '"},{"key":"/x","value":').status, 204)
        want = self.run_script(EXAMPLES["Paged list"][0])
        self.assertEqual(want.count("\n"), len(keys))
        for n in (1, 2, 3, 8):
            self.assertEqual(self.run_script("list_pages /services/ %d" % n), want)

    def test_pages_with_keys_of_any_bytes(self):
        keys = [
            b"/p/" + k
            for k in (
                b"a\0b",
                b"a\tb",
                b"a\n",
                b"a\n\n",
                b"a\r\nX-Limit: 9",
                b"a b ",
                b"a0",
                b"\x7f",
                b"\xc3\xbc",
                b"\xff",
                b"\xff\n",
                b"\xff\xff",
            )
        ]
        for key in keys:
            self.put_bytes(key, b"x")
        for n in (1, 5):
            pairs = [json.loads(line) for line in self.run_script("list_pages /p/ %d" % n).splitlines()]
            self.assertEqual(
                [p["key"].encode() if "key" in p else base64.b64decode(p["key_base64"]) for p in pairs], keys
            )


class Logins(Scripts):
    EVERY_FUNCTION = (
        "ask /shop/a -X PUT -d 1",
        "update /shop/a sed s/1/2/",
        "list_pages /shop/ 1",
        "delete_below /shop",
    )

    def use_every_function(self, preamble=""):
        out = self.run_script("\n".join([preamble, *self.EVERY_FUNCTION, "ask /shop/a; echo $status"]))
        self.assertRegex(out, r'\A\{"key":"/shop/a","value":"2\\n.*\n404\n\Z')

    def record_curl(self):
        """Let curl append its arguments to the file `arguments`, and its configuration to `settings`."""
        path = os.path.join(self.dir, "recorder", "curl")
        os.mkdir(os.path.dirname(path))
        with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o755), "w", encoding="utf-8") as f:
            f.write(
                '#!/bin/sh\necho "$*" >>arguments\nexec 4<&0\n'
                'tee -a settings <&3 | %s "$@" 3<&0 <&4\n' % shutil.which("curl")
            )
        self.env["PATH"] = os.path.dirname(path) + ":" + self.env["PATH"]

    def read(self, name):
        with open(os.path.join(self.dir, name), encoding="utf-8") as f:
            return f.read()

    def secret_cluster(self, n):
        """Return a cluster with the user shop, whose login file is in our directory."""
        c = self.enterContext(SecretCluster(n))
        self.assertEqual(c[1].run("user", "add", "shop", "--write", "/shop/", "--read", "/config/").returncode, 0)
        shutil.copy(os.path.join(c.dir, "shop.pem"), self.dir)
        return c

    def test_login_file_is_all_that_a_script_needs(self):
        c = self.secret_cluster(3)
        c.followers()[0].kill()
        (beginning,) = EXAMPLES["Recipes for curl"]
        shutil.copy(os.path.join(ROOT, "docs/recipes.sh"), self.dir)
        self.use_every_function(beginning)

        # The file counts instead of other logins, and its path may mean something to curl.
        self.env.update(RAFTEXAMPLE_LOGIN='a:b "c\\.pem', RAFTEXAMPLE_TOKEN="wrong", RAFTEXAMPLE_CACERT="/absent")
        os.rename(os.path.join(self.dir, "shop.pem"), os.path.join(self.dir, self.env["RAFTEXAMPLE_LOGIN"]))
        self.use_every_function()

        self.env["RAFTEXAMPLE_URL"] = "127.0.0.1:%d" % c.wait_leader().port
        self.assertEqual(self.run_script("ask /shop/a; echo $node"), "https://%s\n" % self.env["RAFTEXAMPLE_URL"])

    def test_refusal_stops_each_function(self):
        c = self.secret_cluster(1)
        c[1].put("/config/a", "1")
        self.env["RAFTEXAMPLE_LOGIN"] = "shop.pem"
        for line in (
            "ask /config/a -X PUT -d 2",
            "update /config/a cat",
            "update /other cat",
            "list_pages / 1",
            "delete_below /config",
            "delete_below /other",
        ):
            with self.subTest(line):
                self.assertRegex(self.run_script(line, status=1), r"\Ahttps://\S+: 403 .*shop may not .*\n\Z")
        self.assertRegex(self.run_script("ask /shop/a -X PUT -H 'X-TTL: soon'", status=1), ": 400 .*X-TTL")

        self.assertEqual(c[1].run("user", "remove", "shop").returncode, 0)
        self.record_curl()
        for line in self.EVERY_FUNCTION:
            with self.subTest(line):
                self.assertRegex(self.run_script(line, status=1), ": 401 .*has been removed")
        self.assertEqual(self.read("arguments").count("\n"), len(self.EVERY_FUNCTION))

    def test_password_and_certificate(self):
        c = self.secret_cluster(1)
        c[1].call("auth/user/add", name="ann", password='hush "a:b"\\$x')
        c[1].call("auth/user/grant", user="ann", role="user:shop")
        self.env["RAFTEXAMPLE_URL"] = c[1].client_url + "/"
        self.assertIn("SSL certificate problem", self.run_script("ask /shop/a", status=1))
        self.env["RAFTEXAMPLE_CACERT"] = c.secret.ca
        self.assertRegex(self.run_script("ask /shop/a", status=1), ": 401 .*login")
        self.record_curl()
        self.use_every_function("RAFTEXAMPLE_CLIENT_CERT=shop.pem RAFTEXAMPLE_CLIENT_KEY=shop.pem")
        self.use_every_function("""RAFTEXAMPLE_USER='ann:hush "a:b"\\$x' """)
        self.use_every_function("""RAFTEXAMPLE_USER=ann RAFTEXAMPLE_PASSWORD='hush "a:b"\\$x' """)
        self.assertNotIn("hush", self.read("arguments"))

    def token_cluster(self):
        c = self.enterContext(Cluster(1, {"bcrypt_cost": 4}))
        add_user(c[1], "shop", write=["/shop/"])
        enable_users(c[1])
        self.token = self.env["RAFTEXAMPLE_TOKEN"] = token_of(c[1], "shop")
        self.env["RAFTEXAMPLE_URL"] = "127.0.0.1:%d" % c[1].port
        return c

    def test_token_is_shown_to_nobody(self):
        self.token_cluster()
        self.record_curl()
        with socket.socket() as no_proxy:
            no_proxy.bind(("127.0.0.1", 0))
            self.env["http_proxy"] = "http://127.0.0.1:%d" % no_proxy.getsockname()[1]
            self.use_every_function()
        del self.env["http_proxy"]
        self.run_script("echo 1 | ask /shop/a -X PUT --data-binary @-; update /shop/a echo hush")
        self.assertNotRegex(self.read("arguments"), "hush|" + self.token)
        self.assertNotIn(self.token, self.run_script("set -x; ask /shop/b"))

    def test_own_header_replaces_the_token(self):
        self.token_cluster()
        self.run_script(
            'own=$RAFTEXAMPLE_TOKEN RAFTEXAMPLE_TOKEN=wrong\nask /shop/a -X PUT -H "Authorization: Bearer $own"'
        )

    def test_token_does_not_leave_the_machine_in_the_clear(self):
        """The other machines are only names, because curl connects to our node in their place."""
        c = self.token_cluster()
        self.record_curl()
        to_our_node = " --connect-to ::127.0.0.1:%d" % c[1].port
        for url in ("http://db1:1", "db1:1", "http://127.0.0.1.example:1", "http://localhost:1@db1:1"):
            with self.subTest(url):
                out = self.run_script("nodes=%s; ask /shop/a%s" % (url, to_our_node), status=1)
                self.assertIn("was not sent, because %s has no TLS" % url, out)
        self.run_script("nodes=http://db1:1; ask /version" + to_our_node)  # needs no login
        self.assertIn("must begin with a slash", self.run_script("ask @db1/a" + to_our_node, status=1))
        self.assertNotIn(self.token, self.read("settings"))
        self.assertEqual(
            self.run_script("RAFTEXAMPLE_URL=db1:1,localhost:2; find_nodes").split(),
            ["https://db1:1", "http://localhost:2"],
        )

    def test_mistakes_in_the_variables(self):
        for variables, text in (
            ("", "no node is known"),
            ("RAFTEXAMPLE_LOGIN=/dev/null", "no node is known"),
            ("RAFTEXAMPLE_LOGIN=absent.pem", "not the path of a file"),
            ("RAFTEXAMPLE_USER=a", "NAME:PASSWORD"),
            ("RAFTEXAMPLE_TOKEN=a RAFTEXAMPLE_USER=b:c", "both set"),
        ):
            with self.subTest(variables):
                self.assertRegex(self.run_script(variables + "\nupdate /a cat", status=1), r"\A.*%s.*\n\Z" % text)
