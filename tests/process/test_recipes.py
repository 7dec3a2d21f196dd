"""Run the functions of docs/recipes.sh in several processes at once, while nodes are
killed and responses are lost. The examples are those of docs/locks.md, as printed,
with other ports."""

import base64
import json
import os
import pty
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

import printed
from cluster import PATIENCE, ROOT, Cluster, Conn, wait_for

def read_docs(name):
    with open(os.path.join(ROOT, "docs", name), encoding="utf-8") as f:
        return f.read()


def examples():
    """Return the shell blocks of docs/locks.md by heading."""
    return {heading: printed.blocks(text, ("shell",))
            for heading, text in printed.parts("docs/locks.md").items()}


FUNCTIONS, EXAMPLES = read_docs("recipes.sh"), examples()
WITH_LOCK, WHILE_LEADER = EXAMPLES["Locks and leaders with curl"]

# The recipes pause for 1 to 5 s between their attempts. Here they pause for a tenth of that.
QUICK_SLEEP = 'sleep() { command sleep "0.$1"; }'

# Older releases of dash have no pipefail.
STRICT = "set -eu; if (set -o pipefail) 2>/dev/null; then set -o pipefail; fi"


class Forgetful(threading.Thread):
    """Forwards connections to a node. Every fifth one with a write is closed when the
    response has arrived, so the write has happened, but the client does not know it."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node = node
        self.n_writes = 0
        self.n_lost = 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.start()

    def run(self):
        while True:
            try:
                sock, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(sock,), daemon=True).start()

    def serve(self, client):
        with client:
            try:
                with Conn(self.node.port) as node:
                    self.forward(client, node.sock)
            except OSError:
                pass

    def forward(self, client, node):
        request = b""
        while b"\r\n\r\n" not in request:
            got = client.recv(65536)
            if not got:
                return
            request += got
        head, _, body = request.partition(b"\r\n\r\n")
        length = re.search(rb"(?i)\r\ncontent-length: *(\d+)", head)
        while length and len(body) < int(length[1]):
            got = client.recv(65536)
            request += got
            body += got
        node.sendall(request)
        answer = node.recv(65536)
        if head.startswith(b"PUT"):
            self.n_writes += 1
            if self.n_writes % 5 == 0:
                self.n_lost += 1
                return
        while answer:
            client.sendall(answer)
            answer = node.recv(65536)

    def close(self):
        self.listener.close()


class Scripts(unittest.TestCase):
    """Runs strict scripts that use the recipes, beside a cluster of three nodes."""

    shell = ["sh"]

    def setUp(self):
        self.dir = tempfile.mkdtemp(prefix="raftexample-recipes-")
        self.addCleanup(shutil.rmtree, self.dir, ignore_errors=True)
        self.env = dict(os.environ)
        self.cluster = Cluster(3)
        self.cluster.__enter__()
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.ports = [n.port for n in self.cluster.nodes]

    def use_applets(self):
        """Let the commands of BusyBox replace those of the system."""
        applets = os.path.join(self.dir, "applets")
        os.mkdir(applets)
        subprocess.run(["busybox", "--install", "-s", applets], check=True)
        self.env["PATH"] = applets + ":" + self.env["PATH"]

    def forget_answers(self):
        """Put relays that lose responses between the clients and the nodes."""
        relays = [Forgetful(n) for n in self.cluster.nodes]
        for r in relays:
            self.addCleanup(r.close)
        self.ports = [r.port for r in relays]
        return relays

    def script(self, text):
        text = "%s\n%s\n%s\n%s\n" % (STRICT, QUICK_SLEEP, FUNCTIONS, text)
        for i, port in enumerate(self.ports):
            text = text.replace("127.0.0.1:%d2380" % (i + 1), "127.0.0.1:%d" % port)
        return text

    def start(self, text):
        p = subprocess.Popen([*self.shell, "-c", self.script(text)], cwd=self.dir, env=self.env,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             text=True, start_new_session=True)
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

    def run_script(self, text):
        p = self.start(text)
        out, _ = p.communicate(timeout=120 * PATIENCE)
        self.assertEqual(p.returncode, 0, out[-2000:])
        return out

    def value(self, key):
        for node in self.cluster.running():
            r = node.get(key)
            if r.status < 500:
                return r.body.decode() if r.status == 200 else ""
        return ""

    def read(self, name):
        try:
            with open(os.path.join(self.dir, name), encoding="utf-8") as f:
                return f.read()
        except FileNotFoundError:
            return ""

    def put_bytes(self, key, value):
        """Write any key, as etcd's clients do."""
        body = {"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()}
        self.assertEqual(self.cluster[1].http("POST", "/v3/kv/put", json.dumps(body)).status, 200)


class Recipes(Scripts):
    # --- ask ---

    def test_keys_that_mean_something_to_curl(self):
        keys = ["/a[1-3]", "/a{b,c}", "/a#b", "/a/../b", "/a/./", "/a?b=%41&c", "/a%20b", "/a\\b",
                "/a\"b", "/*", "/$HOME", "/\u00fc"]
        for key in keys:
            self.run_script("ask '%s' -X PUT -d x && [ $status = 204 ]" % key)
        got = self.cluster[1].get("/", headers={"Accept": "application/x-ndjson"}).body
        self.assertEqual(sorted(json.loads(line)["key"] for line in got.splitlines()),
                         sorted(key.replace("%20", " ") for key in keys))
        # Keys that cannot be part of a request line are not sent, and above all not as
        # two requests.
        for key in ("/a b", "/a HTTP/1.1\r\nHost: a\r\n\r\nDELETE /*"):
            self.run_script("ask '%s' -X PUT -d x || :; [ \"$status\" != 204 ]" % key)
        self.assertEqual(self.value("/*"), "x")
        self.assertEqual(self.value("/a"), "")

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
            wait_for(lambda: int(self.value("/visits").split("\n")[0] or 0) > 10 * i,
                     "the counter")
            node = self.cluster.wait_leader()
            node.kill()
            node.start()
        self.finish(processes)
        self.assertEqual(self.value("/visits").split("\n")[0], "61")

    def test_configuration_with_several_writers(self):
        edit = "update /config sed 's/^workers=.*/workers=8/'"
        self.run_script("ask /config -X PUT -d workers=4")
        self.forget_answers()
        self.finish([self.start("\n".join(
            "update /config sed '$ a %s=%d'" % (name, i) for i in range(4)))
            for name in "abc"] + [self.start(edit)])
        lines = self.value("/config").splitlines()
        self.assertEqual(lines[0], "workers=8")
        self.assertEqual(sorted(lines[1:-1]),
                         sorted("%s=%d" % (n, i) for n in "abc" for i in range(4)))

    def test_json_stays_json(self):
        self.cluster[1].put("/list", '{"items": [0]}')
        relays = self.forget_answers()
        self.finish([self.start("\n".join(
            "update /list sed 's/]/, %d]/'" % (first + i) for i in range(4)))
            for first in (1, 5, 9)])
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

    # --- lock ---

    def test_lock(self):
        self.run_script(WITH_LOCK)
        self.assertRegex(self.read("report.txt"), r"^report by \d+, number \d+\n$")
        relays = self.forget_answers()
        work = "with_lock /l 600 sh -c 'echo $fence >> work; sleep 0.01; echo $fence >> work'"
        self.finish([self.start("\n".join([work] * 4)) for _ in range(3)])
        fences = [int(line) for line in self.read("work").split()]
        self.assertEqual(len(fences), 24)
        self.assertEqual(fences[::2], fences[1::2])  # no overlap
        self.assertEqual(fences, sorted(fences))
        self.assertEqual(len(set(fences)), 12)
        self.assertGreater(sum(r.n_lost for r in relays), 2)

    # --- leader election ---

    def test_leader_election(self):
        def lines():
            return [line.split() for line in self.read("mailer.txt").splitlines()]
        self.forget_answers()
        first = self.start(WHILE_LEADER)
        wait_for(lines, "the first leader")
        leader = lines()[0]
        self.start(WHILE_LEADER)
        before = len(lines())
        wait_for(lambda: len(lines()) > before + 3, "further work")
        self.assertEqual({line[1] for line in lines()}, {leader[1]})
        self.end(first)
        # Delete the key instead of waiting until it expires.
        self.cluster[1].http("DELETE", "/leaders/mailer")
        wait_for(lambda: lines()[-1][1] != leader[1], "the next leader")
        self.assertGreater(int(lines()[-1][0]), int(leader[0]))

    def test_a_leader_without_its_seat_stops(self):
        self.start(WHILE_LEADER)
        wait_for(lambda: self.read("mailer.txt"), "the leader")
        self.cluster[1].put("/leaders/mailer", "another")

        def is_quiet():
            size = len(self.read("mailer.txt"))
            try:
                wait_for(lambda: len(self.read("mailer.txt")) > size, "", 3)
                return False
            except AssertionError:
                return True
        wait_for(is_quiet, "the end of its work")

    def test_the_child_of_a_start_script_ends_too(self):
        p = self.start("""while_leader /l sh -c '
            (trap "" TERM; echo > started; sleep 600); echo ended'""")
        wait_for(lambda: self.read("started"), "the job")
        p.terminate()
        self.assertEqual(p.wait(60 * PATIENCE), 1)
        wait_for(lambda: not self.has_processes(p), "the end of its processes")

    def test_kill_ends_all_of_it(self):
        """If a recipe runs in the background and is killed, no process is left."""
        run = WHILE_LEADER.rstrip() + " &"
        watch = EXAMPLES["Watch with curl"][0].rstrip() + " &"
        self.cluster[1].put("/config", "a=1")
        for background, sign in ((run, "mailer.txt"), (watch, "app.conf")):
            with self.subTest(sign):
                p = self.start("\n".join([
                    background, "pid=$!", "until [ -s %s ]; do sleep 1; done" % sign, "kill $pid"]))
                self.assertEqual(p.wait(120 * PATIENCE), 0)
                wait_for(lambda: not self.has_processes(p), "the end of its processes")
                os.unlink(os.path.join(self.dir, sign))
                self.cluster[1].http("DELETE", "/leaders/mailer")

    def test_ctrl_c_in_a_terminal(self):
        """Ctrl-C ends the recipe with all processes that it has started, but not the
        shell."""
        self.cluster[1].put("/config", "a=1")
        for run, sign in ((WHILE_LEADER, "mailer.txt"),
                          (EXAMPLES["Watch with curl"][0], "app.conf"),
                          ("register /services/web/1 x", None)):
            with self.subTest(run):
                with open(os.path.join(self.dir, "recipe"), "w", encoding="utf-8") as f:
                    f.write(self.script("set +eu\n" + run))
                pid, terminal = pty.fork()
                if pid == 0:
                    os.chdir(self.dir)
                    os.execvp("bash", ["bash", "--norc", "-i"])
                os.write(terminal, b". ./recipe\n")
                wait_for(lambda: self.read(sign) if sign else self.value("/services/web/1"),
                         "the recipe")
                os.write(terminal, b"\x03")
                wait_for(lambda: self.is_alone(pid), "the end of its processes")
                os.write(terminal, b"echo stays > shell\n")
                wait_for(lambda: self.read("shell") == "stays\n", "the shell")
                os.unlink(os.path.join(self.dir, "shell"))
                os.write(terminal, b"exit\n")
                os.waitpid(pid, 0)
                os.close(terminal)

    def is_alone(self, pid):
        """Return whether no other process belongs to the session."""
        n = 0
        for name in os.listdir("/proc"):
            try:
                with open("/proc/%s/stat" % name) as f:
                    n += f.read().rsplit(")", 1)[1].split()[3] == str(pid)
            except (OSError, IndexError):
                pass
        return n == 1

    def test_a_script_ends_too(self):
        """Signals also end a script, so that the commands after the recipe are not
        executed."""
        for number in (signal.SIGTERM, signal.SIGINT):
            p = self.start(WHILE_LEADER + "echo next > next\n")
            wait_for(lambda: self.read("mailer.txt"), "the leader")
            p.send_signal(number)
            self.assertEqual(p.wait(60 * PATIENCE), 1)
            wait_for(lambda: not self.has_processes(p), "the end of its processes")
            self.assertEqual(self.read("next"), "")
            os.unlink(os.path.join(self.dir, "mailer.txt"))
            self.cluster[1].http("DELETE", "/leaders/mailer")

    def test_no_signal_is_lost(self):
        """`kill` ends while_leader at any moment. Its sleep and its curl return at once
        here, so that most signals arrive between them."""
        script = "\n".join([
            "sleep() { command sleep 0; }", "date() { echo 0; }", "curl_key() { echo > asked; }",
            "while_leader /leaders/mailer true"])
        for _ in range(100):
            p = self.start(script)
            wait_for(lambda: self.read("asked"), "a request")
            p.terminate()
            self.assertEqual(p.wait(30 * PATIENCE), 1)
            os.unlink(os.path.join(self.dir, "asked"))

    @staticmethod
    def has_processes(p):
        try:
            os.killpg(p.pid, 0)
            return True
        except ProcessLookupError:
            return False

    # --- other recipes ---

    def test_a_strict_script_goes_on_without_a_node(self):
        if self.shell == ["sh"]:
            self.shell = ["bash"]  # the gate runs only this class, and dash may lack pipefail
        self.cluster.nodes[0].kill()
        self.assertEqual(self.run_script("""
            ask /s/a -X PUT -d 1
            update /s/a sed s/1/2/
            with_lock /l 600 echo locked
            list_pages /s/ 1 | wc -l
            delete_below /s
            register /s/b address &
            until [ -n "$(services /s/)" ]; do sleep 1; done
            kill $!
            services /s/""").split(), ["locked", "1", "address"])

    def test_configuration_watcher(self):
        self.cluster[1].put("/config", "a=1")
        self.start(EXAMPLES["Watch with curl"][0])
        wait_for(lambda: self.read("app.conf") == "a=1\n", "the first state")
        for i, node in enumerate(self.cluster.nodes):
            node.kill()
            self.run_script("ask /config -X PUT -d a=%d" % (i + 2))
            wait_for(lambda: self.read("app.conf") == "a=%d\n" % (i + 2), "the change")
            node.start()

    def test_services(self):
        register, find = EXAMPLES["Service registration"][0].splitlines()
        self.start(register + " wait")
        wait_for(lambda: self.value("/services/web/1"), "the registration")
        self.cluster[1].put("/services/web/2", "10.0.0.2:80")
        self.assertEqual(self.run_script(find), "10.0.0.1:8080\n10.0.0.2:80\n")
        odd = 'http://a/?q="1",\\"value":"\\'
        self.cluster[1].put("/services/odd/1", odd)
        self.assertEqual(self.run_script("services /services/odd/"), odd + "\n")

    def test_deletion_in_parts(self):
        for i in range(1100):
            self.put_bytes(b"/services/\xc3\xbc\"\\\n%d" % i, b"x")
        for key in (b"/services", b"/services-old/a", b"/services0", b"/servicesa", b"/services/"):
            self.put_bytes(key, b"x")
        self.forget_answers()
        self.assertEqual(self.run_script(EXAMPLES["Deletion in parts"][0]), "")
        self.assertEqual(self.run_script('delete_below "" 2>&1 || :'), "delete_below: no directory\n")
        left = self.cluster[1].get("/services", headers={"Accept": "application/x-ndjson"}).body
        self.assertEqual([json.loads(line)["key"] for line in left.splitlines()],
                         ["/services", "/services-old/a", "/services0", "/servicesa"])

    def test_pages(self):
        keys = ["/services/%s" % k for k in
                ["a", "b\"", "b\\", "b\\\"", "b\",\"value", "c%20d", "e", "\\"]]
        for key in keys:
            self.assertEqual(self.cluster[1].put(key, '"},{"key":"/x","value":').status, 204)
        want = self.run_script(EXAMPLES["Paged list"][0])
        self.assertEqual(want.count("\n"), len(keys))
        for n in (1, 2, 3, 8):
            self.assertEqual(self.run_script("list_pages /services/ %d" % n), want)

    def test_pages_with_keys_of_any_bytes(self):
        keys = [b"/p/" + k for k in (b"a\0b", b"a\tb", b"a\n", b"a\n\n", b"a\r\nX-Limit: 9", b"a b ",
                                    b"a0", b"\x7f", b"\xc3\xbc", b"\xff", b"\xff\n", b"\xff\xff")]
        for key in keys:
            self.put_bytes(key, b"x")
        for n in (1, 5):
            pairs = [json.loads(line)
                     for line in self.run_script("list_pages /p/ %d" % n).splitlines()]
            self.assertEqual([p["key"].encode() if "key" in p else base64.b64decode(p["key_base64"])
                              for p in pairs], keys)
