"""Requests that a browser sends for pages of other sites, or under a host name that is
not one of the node's own. They are sent to every port as plain requests, and by pages
in Chromium."""

import json
import os
import subprocess
import unittest

import pytest

from tests.lib.python import browser
from tests.lib.python.cluster import Cluster
from tests.lib.python.keys import encoded
from tests.lib.python.ports import free_port, is_free
from tests.lib.python.proxy import FakeServer
from tests.lib.python.raw_http import http
from tests.lib.python.users import enable_users, token_of
from tests.lib.python.waiting import wait_for

EVIL = "http://evil.example"
# Headers that browsers send for a page of EVIL: to this machine, over https, and to
# other machines over plain HTTP.
FOREIGN = (
    {"Origin": EVIL, "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "no-cors"},
    {"Origin": EVIL, "Sec-Fetch-Site": "same-site", "Sec-Fetch-Mode": "cors"},
    {"Origin": "null", "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate", "Sec-Fetch-Dest": "document"},
    {"Origin": EVIL},
    {"Origin": "null"},
)
MOZILLA = {"User-Agent": "Mozilla/5.0 (X11; Linux x86_64)"}


def members(node):
    return [m["id"] for m in node.status()["members"]]


class Requests(unittest.TestCase):
    def setUp(self):
        self.metrics = free_port()
        self.cluster = self.enterContext(Cluster(1, {"listen_metrics": "127.0.0.1:%d" % self.metrics}))
        self.node = self.cluster.nodes[0]
        self.assertEqual(self.node.put("/a", "mine").status, 204)

    def restart(self, **flags):
        self.node.stop()
        self.node.start(**flags)

    def test_nothing_is_changed(self):
        key = json.dumps({"key": encoded("/a"), "value": encoded("theirs")})
        for page in FOREIGN:
            for method, path, body in (
                ("PUT", "/a", "theirs"),
                ("DELETE", "/a", None),
                ("POST", "/7", "http://127.0.0.1:1"),
                ("DELETE", "/1", None),
                ("POST", "/v3/kv/put", key),
                ("POST", "/v3/kv/deleterange", key),
                ("POST", "/v3/kv/range", key),
                ("POST", "/v3/lease/grant", '{"TTL":9}'),
                ("POST", "/v3/maintenance/snapshot", "{}"),
                ("POST", "/v3/watch", '{"create_request":{"key":"AA=="}}'),
                ("POST", "/v3/cluster/member/add", '{"peerURLs":["http://127.0.0.1:1"]}'),
            ):
                with self.subTest(page=page, method=method, path=path):
                    r = self.node.http(method, path, body, page)
                    self.assertEqual(r.status, 403)
                    self.assertIn(b"--origins", r.body)
                    self.assertNotIn("access-control-allow-origin", r.headers)
        self.assertEqual(self.node.get("/a").body, b"mine")
        self.assertEqual(members(self.node), [1])

    def test_nothing_is_read(self):
        page = FOREIGN[0]
        for port, path in (
            (self.node.port, "/a"),
            (self.node.port, "/metrics"),
            (self.node.peer_port, "/status"),
            (self.node.peer_port, "/"),
            (self.metrics, "/status"),
            (self.metrics, "/metrics"),
        ):
            for accept in ("*/*", "text/event-stream", "application/x-ndjson"):
                with self.subTest(port=port, path=path, accept=accept):
                    r = http(port, "GET", path, headers=dict(page, Accept=accept))
                    self.assertEqual(r.status, 403)
            # Without Sec-Fetch-Site the request succeeds, but the browser does not pass
            # the response to the page.
            r = http(port, "GET", path, headers={"Origin": EVIL})
            self.assertEqual(r.status, 200)
            self.assertNotIn("access-control-allow-origin", r.headers)
            self.assertEqual(r.headers["x-content-type-options"], "nosniff")
            # A user follows a link.
            r = http(
                port,
                "GET",
                path,
                headers={"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate", "Sec-Fetch-Dest": "document"},
            )
            self.assertEqual(r.status, 200)

    def test_http2(self):
        def curl(*options):
            return subprocess.run(
                [
                    "curl",
                    "-s",
                    "-m",
                    "30",
                    "--http2-prior-knowledge",
                    "-w",
                    " %{http_code}",
                    *options,
                    "http://127.0.0.1:%d/a" % self.node.port,
                ],
                stdout=subprocess.PIPE,
                check=True,
            ).stdout.decode()

        self.assertIn("--origins", curl("-X", "PUT", "-d", "x", "-H", "Origin: " + EVIL))
        self.assertTrue(curl("-H", "Sec-Fetch-Site: cross-site").endswith(" 403"))
        self.assertTrue(curl("-H", "Host: rebind.example", "-A", "Mozilla/5.0").endswith(" 421"))
        self.assertEqual(curl(), "mine 200")
        self.restart(origins=EVIL)
        answer = curl("-i", "-H", "Origin: " + EVIL, "-H", "Sec-Fetch-Site: cross-site")
        self.assertIn("access-control-allow-origin: %s\r\n" % EVIL, answer)
        self.assertIn("x-content-type-options: nosniff\r\n", answer)

    def test_unknown_names(self):
        ports = (self.node.port, self.node.peer_port, self.metrics)
        for port in ports:
            for sign in (MOZILLA, {"Origin": "http://rebind.example:%d" % port}, {"Sec-Fetch-Site": "same-origin"}):
                with self.subTest(port=port, sign=sign):
                    r = http(port, "GET", "/health", headers=dict(sign, Host="rebind.example:%d" % port))
                    self.assertEqual(r.status, 421)
                    self.assertIn(b"--hosts", r.body)
            for name in ("127.0.0.1", "[::1]", "localhost", "a.localhost", os.uname().nodename):
                with self.subTest(port=port, name=name):
                    r = http(port, "GET", "/health", headers=dict(MOZILLA, Host="%s:%d" % (name, port)))
                    self.assertEqual(r.status, 200)

    def test_unknown_names_of_programs(self):
        """Containers use names that the node cannot know. Requests with such names
        succeed without a warning."""
        for _ in range(3):
            for name in ("store.default.svc", "node1"):
                r = self.node.get("/a", headers={"Host": name + ":80"})
                self.assertEqual((r.status, r.body), (200, b"mine"))
        self.node.stop()  # after this, the log is complete
        self.assertEqual(self.node.said("--hosts"), [])
        self.restart(hosts="node1, store.default.svc")
        for name in ("store.default.svc", "node1"):
            r = self.node.get("/a", headers=dict(MOZILLA, Host=name))
            self.assertEqual(r.status, 200)
        self.assertEqual(self.node.said("--hosts"), [])

    def test_texts_of_clients(self):
        """Header values are escaped and shortened before they are used in responses and
        log lines."""
        text = 'http://a\t"<b>\xff' + 3000 * "c"
        r = self.node.put("/a", "x", headers={"Origin": text})
        self.assertEqual(r.status, 403)
        self.assertIn(b"http://a???b??ccc", r.body)
        self.assertLess(len(r.body), 200)
        (line,) = self.node.wait_said("refused with 403")
        self.assertIn("http://a???b??ccc", line)
        self.assertLess(len(line), 300)

    def test_listed_origins(self):
        app = "https://app.example"
        for flag in ("origins", "cors"):
            self.restart(**{flag: app + ",http://10.0.0.7:3000"})
            page = {"Origin": app, "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "cors"}
            r = self.node.put("/a", "theirs", headers=page)
            self.assertEqual(r.status, 204)
            self.assertEqual(r.headers["access-control-allow-origin"], app)
            self.assertIn("ETag", r.headers["access-control-expose-headers"])
            r = self.node.http("OPTIONS", "/a", headers=dict(page, **{"Access-Control-Request-Method": "PUT"}))
            self.assertEqual(r.status, 204)
            self.assertEqual(r.headers["access-control-allow-origin"], app)
            self.assertIn("PUT", r.headers["access-control-allow-methods"])
            for field in ("If-Match", "X-TTL", "Authorization"):
                self.assertIn(field, r.headers["access-control-allow-headers"])
            self.assertEqual(self.node.get("/a").headers["vary"], "Accept, X-Consistency, X-Revision")
            self.assertEqual(self.node.put("/a", "x", headers=FOREIGN[0]).status, 403)
            # Pages may not use the protocol between members.
            r = http(
                self.node.peer_port,
                "POST",
                "/raft",
                "x",
                dict(page, **{"X-Etcd-Cluster-ID": "1000", "X-Server-From": "1"}),
            )
            self.assertEqual((r.status, r.body), (412, b"sent by a browser\n"))

    def test_origins_and_cors(self):
        """Neither flag replaces the other, in whichever order they are given."""
        for flags in (
            {"origins": "https://a.example", "cors": "https://b.example"},
            {"cors": "https://a.example", "origins": "https://b.example"},
        ):
            self.restart(**flags)
            for name, status in (("a", 204), ("b", 204), ("c", 403)):
                page = {"Origin": "https://%s.example" % name, "Sec-Fetch-Site": "cross-site"}
                self.assertEqual(self.node.put("/a", "x", headers=page).status, status, (flags, name))

    def test_behind_a_proxy(self):
        """By default, nginx sends its own address as Host. The browser uses plain HTTP,
        or is too old for Sec-Fetch-Site."""
        page = {"Origin": "http://db.example"}
        self.assertEqual(self.node.put("/a", "x", headers=page).status, 403)
        self.restart(origins="http://db.example")
        self.assertEqual(self.node.put("/a", "x", headers=page).status, 204)
        r = self.node.get("/a", headers=dict(MOZILLA, Host="db.example"))
        self.assertEqual(r.status, 200)


def empty_page(request):
    request.reply(200, "<title>a page</title><body>", [("Content-Type", "text/html")])


# Each script returns what the page received from the node at NODE, or null after an
# error.
ATTEMPTS = {
    "a simple request": """fetch(NODE + '/v3/kv/put', {method: 'POST', mode: 'no-cors',
        body: '{"key":"L2E=","value":"eA=="}'}).then(() => null, () => null)""",
    "a member": """fetch(NODE + '/7', {method: 'POST', mode: 'no-cors',
        body: 'http://127.0.0.1:1'}).then(() => null, () => null)""",
    "a request that needs permission": """fetch(NODE + '/a', {method: 'PUT', body: 'x'})
        .then((r) => r.status, () => null)""",
    "a read": "fetch(NODE + '/a').then((r) => r.text(), () => null)",
    "a form": """new Promise((done) => {
        const frame = document.createElement('iframe');
        frame.name = 'target';
        document.body.append(frame);
        const form = document.createElement('form');
        Object.assign(form, {action: NODE + '/v3/kv/put', method: 'post',
                             enctype: 'text/plain', target: 'target'});
        const input = document.createElement('input');
        input.name = '{"key":"L2E=","value":"eA==","lease":"0';
        input.value = '"}';
        form.append(input);
        document.body.append(form);
        frame.onload = () => done(null);
        form.submit();
    })""",
    "events": """new Promise((done) => {
        const source = new EventSource(NODE + '/');
        source.addEventListener('put', (event) => { source.close(); done(event.data); });
        source.onerror = () => { source.close(); done(null); };
    })""",
    "a script": """new Promise((done) => {
        const script = document.createElement('script');
        script.src = NODE + '/script';
        script.onload = script.onerror = () => done(window.stolen ?? null);
        document.body.append(script);
    })""",
    "an image": """new Promise((done) => {
        const image = new Image();
        image.onload = () => done(image.width);
        image.onerror = () => done(null);
        image.src = NODE + '/image';
    })""",
}

# Requests that a page of a listed origin may send.
WORK = """(async () => {
    const headers = {Authorization: 'Bearer TOKEN'};
    const put = await fetch(NODE + '/b', {method: 'PUT', body: 'b',
        headers: {...headers, 'If-None-Match': '*', 'X-TTL': '1h'}});
    const get = await fetch(NODE + '/b', {headers});
    const call = await fetch(NODE + '/v3/kv/range', {method: 'POST', body: '{"key":"L2I="}',
        headers: {...headers, 'Content-Type': 'application/json'}});
    const events = await fetch(NODE + '/b', {headers: {...headers, Accept: 'text/event-stream'}});
    const event = new TextDecoder().decode((await events.body.getReader().read()).value);
    const removed = await fetch(NODE + '/b', {method: 'DELETE',
        headers: {...headers, 'If-Match': get.headers.get('ETag')}});
    return [put.status, await get.text(), (await call.json()).kvs[0].value,
            event.split('\\n')[0], removed.status];
})()"""


@pytest.mark.needs(browser.PROGRAM)
class InABrowser(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(
            browser.Browser(flags=["--host-resolver-rules=MAP rebind.example 127.0.0.1, MAP evil.example 127.0.0.1"])
        )

    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.node = self.cluster.nodes[0]
        self.site = self.enterContext(FakeServer(empty_page))
        self.browser.new_tab()
        self.addCleanup(self.browser.call, "Page.close")

    def open(self, url):
        self.browser.open(url)
        wait_for(lambda: self.browser.run("location.href === '%s' && document.readyState === 'complete'" % url), url)

    def run_for(self, script, host="127.0.0.1"):
        return self.browser.run(script.replace("NODE", "'http://%s:%d'" % (host, self.node.port)))

    def test_other_sites(self):
        self.node.put("/a", "mine")
        self.node.put("/script", "window.stolen = 'a value'")
        self.node.put("/image", '<svg xmlns="http://www.w3.org/2000/svg" width="7"/>')
        for host in ("evil.example", "localhost", "127.0.0.1"):
            self.open("http://%s:%d/" % (host, self.site.port))
            for name, script in ATTEMPTS.items():
                with self.subTest(name, host=host):
                    self.assertIsNone(self.run_for(script))
        self.assertEqual(self.node.get("/a").body, b"mine")
        self.assertEqual(members(self.node), [1])
        # The live page can be opened by a link, but not in a frame.
        self.browser.leave("location.href = '%s/'" % self.node.url)
        wait_for(
            lambda: self.browser.run("document.querySelector('#verdict')?.textContent") == "The only member is up",
            "the live page",
        )

    def test_listed_site(self):
        root = enable_users(self.node)
        work = WORK.replace("TOKEN", token_of(self.node, "root"))
        origin = "http://evil.example:%d" % self.site.port
        for listed in (origin, "*"):
            self.node.stop()
            self.node.start(origins=listed)
            self.open(origin + "/")
            self.assertEqual(self.run_for(work), [204, "b", encoded("b"), "event: put", 204])
        self.node.call("auth/disable", root)
        self.node.stop()
        self.node.start(origins=origin)
        wait_for(lambda: self.node.put("/a", "mine").status == 204, "a write")
        self.assertIn('"value":"mine"', self.run_for(ATTEMPTS["events"]))

    @pytest.mark.needs("nginx")
    def test_nginx(self):
        """Run nginx with an upstream and a name of its own, as docs/access.md
        describes."""
        port = free_port()
        config = os.path.join(self.cluster.dir, "nginx.conf")
        with open(config, "w") as f:
            f.write(
                """daemon off; master_process off; pid nginx.pid; error_log stderr;
                events {}
                http {
                    access_log off;
                    upstream nodes { server 127.0.0.1:%d; }
                    server { listen 127.0.0.1:%d; location / { proxy_pass http://nodes; } }
                }"""
                % (self.node.port, port)
            )
        proxy = subprocess.Popen(["nginx", "-p", self.cluster.dir, "-c", config], stderr=subprocess.DEVNULL)
        self.addCleanup(proxy.wait)
        self.addCleanup(proxy.kill)  # without its master process, nginx can miss a SIGTERM
        wait_for(lambda: not is_free(port), "nginx")
        put = "fetch('/a', {method: 'PUT', body: 'x'}).then((r) => r.status)"
        url = "http://evil.example:%d" % port
        for flags, status in (({}, 421), ({"hosts": "nodes"}, 403), ({"hosts": "nodes", "origins": url}, 204)):
            self.node.stop()
            self.node.start(**flags)
            self.open(url + "/health")
            self.assertEqual(self.browser.run(put), status)

    def test_name_that_leads_elsewhere(self):
        self.node.put("/a", "mine")
        for port in (self.node.port, self.node.peer_port):
            self.open("http://rebind.example:%d/a" % port)
            self.assertIn("--hosts", self.browser.run("document.body.innerText"))
            self.assertEqual(self.browser.run("fetch('/a').then((r) => r.status)"), 421)
            self.assertEqual(self.browser.run("fetch('/a', {method: 'PUT', body: 'x'}).then((r) => r.status)"), 421)
        self.assertEqual(self.node.get("/a").body, b"mine")
