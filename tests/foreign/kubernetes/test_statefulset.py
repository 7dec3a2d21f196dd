"""Install deploy/ with the real API server, StatefulSet controller, kubectl and Helm, and
cause accidents while clients write. kubelet.py runs the pods. After each accident, all pods
must be ready and vote, and must have every confirmed write."""

import contextlib
import http.client
import json
import os
import random
import shlex
import signal
import socket
import subprocess
import threading
import time
import unittest

from tests.foreign.kubernetes.api_server import TOKEN, ApiServer
from tests.foreign.kubernetes.kubelet import NAMESPACE, Kubelet
from tests.lib.python import machines
from tests.lib.python.processes import Process
from tests.lib.python.secret import Secret, SecretCluster
from tests.lib.python.settings import PATIENCE, ROOT
from tests.lib.python.tls import tls_context
from tests.lib.python.waiting import wait_for

NAME = "raftexample"
DOMAIN = "%s-members.%s.svc" % (NAME, NAMESPACE)
CHART, MANIFEST = (os.path.join(ROOT, "deploy", name) for name in ("chart", "raftexample.yaml"))
ELECTION_S = 2  # the longest election timeout with the default flags


def run(*words, status=0):
    done = subprocess.run(
        words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120 * PATIENCE, check=False
    )
    assert done.returncode == status, (words, done.stdout, done.stderr)
    return done.stdout if status == 0 else done.stderr


def kubectl(*words):
    return run("kubectl", *words)


def upgrade(values, status=0):
    return run("helm", "upgrade", NAME, CHART, "--reuse-values", "--set", values, status=status)


class Clients:
    """Three writers that use the service, with their own record, for a with statement."""

    def __init__(self, kubelet, tls):
        self.kubelet, self.tls = kubelet, tls
        self.confirmed = {}
        self.times = []  # of the confirmations
        self.is_over = threading.Event()
        self.locks = [threading.Lock() for _ in range(3)]  # held during each write
        self.threads = [threading.Thread(target=self.write, args=(i,)) for i in range(3)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def call(self, pod, method, path, body=None, port=12380):
        """Return the status and the body. The status is 0 without a response."""
        c = http.client.HTTPConnection(pod.name + "." + DOMAIN, port)
        try:
            c.sock = socket.create_connection((pod.address, port), 10)
            if self.tls and port == 12380:
                c.sock = self.tls.wrap_socket(c.sock, server_hostname=c.host)
            c.request(method, path, body, {"Accept": "application/x-ndjson"})
            answer = c.getresponse()
            return answer.status, answer.read()
        except OSError, http.client.HTTPException:
            return 0, b""
        finally:
            c.close()

    def write(self, writer):
        while not self.is_over.wait(0.05):
            pods = self.kubelet.endpoints(NAME)
            key, value = "/w/%d-%d" % (writer, time.monotonic_ns()), os.urandom(24).hex()
            with self.locks[writer]:
                if pods and self.call(random.choice(pods), "PUT", key, value)[0] == 204:
                    self.confirmed[key] = value
                    self.times.append(time.monotonic())

    @contextlib.contextmanager
    def paused(self):
        with self.locks[0], self.locks[1], self.locks[2]:
            yield

    def longest_pause(self, since):
        times = sorted([since, *(t for t in self.times if t > since), time.monotonic()])
        return max(b - a for a, b in zip(times, times[1:]))

    def status(self, pod):
        code, body = self.call(pod, "GET", "/status", port=12381)
        return json.loads(body) if code == 200 else {}

    def lost_writes(self, pod):
        expected = self.confirmed.copy()
        code, body = self.call(pod, "GET", "/w/")
        assert code == 200, (pod.name, code, body)
        found = {o.get("key"): o.get("value") for o in map(json.loads, body.splitlines())}
        return [key for key in expected if found.get(key) != expected[key]]


class StatefulSet(unittest.TestCase):
    def run(self, result=None):
        """Stop all processes even after Ctrl-C, when unittest calls no cleanup."""
        with contextlib.ExitStack() as self.stack:
            return super().run(result)

    def setUp(self):
        if why := machines.missing(("unshare", "nsenter", "ip", "setpriv", "chroot")):
            self.skipTest(why)
        network = self.stack.enter_context(machines.Machines(0, None)).network
        network.enter()
        self.server = server = self.start_api_server()
        os.environ.update(
            {
                name: os.path.join(self.dir, name)
                for name in ("KUBECONFIG", "KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME")
            }
        )
        kubectl(
            "config",
            "set-cluster",
            "test",
            "--server=https://127.0.0.1:%d" % server.port,
            "--certificate-authority=" + server.ca,
        )
        kubectl("config", "set-credentials", "test", "--token=" + TOKEN)
        kubectl("config", "set-context", "test", "--cluster=test", "--user=test", "--namespace=" + NAMESPACE)
        kubectl("config", "use-context", "test")
        kubectl("create", "namespace", NAMESPACE)
        kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")
        controllers = Process(os.path.join(self.dir, "controllers.log")).spawn(
            [
                "kube-controller-manager",
                "--kubeconfig=" + os.environ["KUBECONFIG"],
                "--secure-port=0",
                "--leader-elect=false",
                "--controllers=statefulset,disruption,pvc-protection",
            ]
        )
        self.stack.callback(controllers.kill)
        self.kubelet = self.stack.enter_context(Kubelet(server, network, self.dir))
        self.size, self.cluster, self.pauses = 3, None, {}

    def start_api_server(self):
        """It keeps its own objects in raftexample too, with the login of docs/kubernetes-store.md."""
        store = self.stack.enter_context(SecretCluster(1))
        self.dir = store.dir
        self.assertEqual(store[1].run("user", "add", "kube-apiserver", "--admin", "--for", "365d").returncode, 0)
        login = self.dir + "/kube-apiserver.pem"
        return self.stack.enter_context(
            ApiServer(
                store, "--etcd-cafile=%s/ca.pem" % self.dir, "--etcd-certfile=" + login, "--etcd-keyfile=" + login
            )
        )

    # --- verdicts ---

    def pod(self, i):
        return self.kubelet.pods["%s-%d" % (NAME, i)]

    def leader(self):
        return next(p for p in self.kubelet.pods.values() if self.clients.status(p)["role"] == "leader")

    def wait(self, condition, what):
        def check():
            self.assertEqual(self.kubelet.errors, [])
            return condition()

        wait_for(check, what, 120)

    def has_members(self, n):
        """Return whether the first n pods are ready, and are all the members."""
        names = ["%s-%d" % (NAME, i) for i in range(n)]
        pods = [p for p in self.kubelet.endpoints(NAME) if p.name in names]
        return len(pods) == n and all(
            sorted(
                (m["url"].split("//")[1].split(".")[0], m["role"]) for m in self.clients.status(p).get("members", [])
            )
            == [(name, "voter") for name in names]
            for p in pods
        )

    def settle(self):
        self.wait(
            lambda: self.has_members(self.size) and len(self.kubelet.pods) == self.size,
            "%d pods that are ready and vote" % self.size,
        )
        kubectl("rollout", "status", "statefulset/" + NAME)
        n_writes = len(self.clients.confirmed)
        self.wait(lambda: len(self.clients.confirmed) > n_writes + 20, "more writes")
        for pod in self.kubelet.pods.values():
            self.assertEqual(self.clients.lost_writes(pod), [], pod.name)
            self.cluster = self.cluster or self.clients.status(pod)["cluster"]
            self.assertEqual(self.clients.status(pod)["cluster"], self.cluster)
        self.assertEqual(self.kubelet.restarts, [])
        self.assertEqual(self.server.failed_requests(), [])

    @contextlib.contextmanager
    def accident(self, what, stops_writes=False):
        begin = time.monotonic()
        yield
        self.settle()
        pause = self.clients.longest_pause(begin)
        print(
            "    %-40s healed in %4.1f s, longest pause of writes %5.2f s" % (what, time.monotonic() - begin, pause),
            flush=True,
        )
        if not stops_writes:
            self.pauses[what] = pause

    def wait_replaced(self, pods):
        self.wait(lambda: all(self.kubelet.pods.get(p.name, p) is not p for p in pods), "new pods")

    @contextlib.contextmanager
    def rolling(self):
        pods = list(self.kubelet.pods.values())
        yield
        self.wait_replaced(pods)

    def init(self):
        def succeeds():
            return (
                subprocess.run(
                    self.pod(0).exec_command("/raftexample", "init"), capture_output=True, check=False
                ).returncode
                == 0
            )

        self.wait(
            lambda: (
                len(self.kubelet.pods) == self.size
                and all(
                    self.clients.call(pod, "GET", "/livez", port=12381)[0] == 200
                    for pod in list(self.kubelet.pods.values())
                )
            ),
            "the pods to run",
        )
        self.wait(succeeds, "raftexample init")

    def create_secret(self):
        """Return a TLS context that logs in with the new secret."""
        secret = Secret(os.path.join(self.dir, "cluster.secret"))
        kubectl("create", "secret", "generic", NAME, "--from-file=" + secret.path)
        return secret.context(secret.issue("root"))

    # --- accidents ---

    def delete_with_volume(self, pod):
        old = self.clients.status(pod)["id"]
        with self.accident("delete the leader with its volume"):
            kubectl("delete", "pvc", "data-" + pod.name, "--wait=false")
            kubectl("delete", "pod", pod.name, "--wait=false")
            self.wait_replaced([pod])
        self.assertNotEqual(self.clients.status(self.kubelet.pods[pod.name])["id"], old)

    def damage(self, pod):
        """Damage a write in the middle of the log. A node reads its log when it starts."""
        with self.accident("damage the leader's log, and kill it"):
            (path,) = pod.directory("data").glob("raftexample-*/*.wal")
            with open(path, "r+b") as f:
                data = f.read()
                found = [at for v in list(self.clients.confirmed.values()) if (at := data.find(v.encode())) > 0]
                f.seek(found[len(found) // 2])
                f.write(b"!")
            pod.end(0)
            self.wait(lambda: pod.restarts == 1, "the restart")
            self.kubelet.restarts.remove(pod.name)
        self.assertTrue((pod.directory("data") / "aside").exists())

    def evict(self):
        """Evict pods as kubectl drain does. The budget must allow only one at a time."""

        def evict(pod, status):
            self.kubelet.call(
                "POST",
                "pods/%s/eviction" % pod.name,
                {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}},
                [status],
            )

        kubectl("wait", "pdb/" + NAME, "--for=jsonpath={.status.disruptionsAllowed}=1")
        with self.accident("evict two pods"):
            first, second = self.pod(0), self.pod(1)
            evict(first, 201)
            evict(second, 429)
            self.wait_replaced([first])

    def lose_majority(self):
        """This is the only accident that needs a command. The survivor's log prints it."""
        survivor, *lost = (self.pod(i) for i in range(3))
        with self.accident("delete two volumes, and recover", stops_writes=True):
            with self.clients.paused():
                self.assertEqual(self.clients.lost_writes(survivor), [])
                kubectl("delete", "pvc", *("data-" + p.name for p in lost), "--wait=false")
                kubectl("delete", "pod", *(p.name for p in lost), "--wait=false")
                self.wait_replaced(lost)
            advice = "run on %s: raftexample " % survivor.name
            words = survivor.wait_said(advice)[0].partition(advice)[2].split()
            run(*survivor.exec_command("/raftexample", *words))
            self.cluster = None

    def run_accidents(self, install, set_image, grow, list_fewer, scale_down, tls=None):
        self.clients = self.stack.enter_context(Clients(self.kubelet, tls))
        with self.accident("install", stops_writes=True):
            install()
            self.init()
        self.delete_with_volume(self.leader())
        self.damage(self.leader())
        self.evict()
        self.kubelet.names_lag_s = 15  # longer than the update of two pods
        with self.accident("roll an update, with slow names"), self.rolling():
            set_image("raftexample:next")
        self.kubelet.names_lag_s = 1
        with self.accident("scale from 3 to 5"), self.rolling():
            self.size = 5
            grow(5)
        with self.accident("scale from 5 to 3"):
            self.size = 3
            with self.rolling():
                list_fewer(3)
            self.wait(lambda: self.has_members(3), "two members to leave")
            scale_down(3)
        with self.accident("restart all pods at once", stops_writes=True), self.rolling():
            kubectl("delete", "pods", "--all", "--wait=false")
        self.lose_majority()
        listed = run(*self.pod(0).exec_command("/raftexample", "member", "list"))
        self.assertEqual(sorted(line.split()[0] for line in listed.splitlines()[1:]), sorted(self.kubelet.pods))
        print("    %d confirmed writes, none lost" % len(self.clients.confirmed))
        self.assertEqual({what: s for what, s in self.pauses.items() if s > ELECTION_S * PATIENCE}, {})

    def test_manifest(self):
        def set_list(n):
            kubectl(
                "set",
                "env",
                "statefulset/" + NAME,
                "RAFTEXAMPLE_MEMBERS="
                + ",".join(
                    "raftexample-%d=http://raftexample-%d.raftexample-members.$(NAMESPACE).svc:12379" % (i, i)
                    for i in range(n)
                ),
            )

        def scale(n):
            kubectl("scale", "statefulset/" + NAME, "--replicas=%d" % n)

        self.run_accidents(
            install=lambda: kubectl("apply", "-f", MANIFEST),
            set_image=lambda image: kubectl("set", "image", "statefulset/" + NAME, "raftexample=" + image),
            grow=lambda n: (set_list(n), scale(n)),
            list_fewer=set_list,
            scale_down=scale,
            tls=self.create_secret(),
        )

    def test_open_cluster_is_closed(self):
        self.clients = self.stack.enter_context(Clients(self.kubelet, None))
        with self.accident("install", stops_writes=True):
            run("helm", "install", NAME, CHART, "--set", "insecure=true")
            self.init()
        self.assertIn("grow in two steps", upgrade("replicas=5", status=1))
        tls = self.create_secret()
        with self.accident("add the secret"), self.rolling():
            upgrade("secret=" + NAME)
        self.clients.tls = tls
        with self.accident("drop insecure"), self.rolling():
            upgrade("insecure=false")
        self.assertNotEqual(Clients(self.kubelet, None).call(self.pod(0), "GET", "/w/")[0], 200)

    def test_upgrade_while_a_pod_is_down(self):
        """The node of pod 0 hangs. We follow the steps in the refusal, which replace that pod first."""

        def is_down():
            conditions = self.kubelet.call("GET", "pods/%s-0" % NAME)["status"]["conditions"]
            return {"type": "Ready", "status": "False"}.items() <= conditions[0].items()

        self.clients = self.stack.enter_context(Clients(self.kubelet, self.create_secret()))
        with self.accident("install", stops_writes=True):
            run("helm", "install", NAME, CHART, "--set", "secret=" + NAME)
            self.init()
        first, *others = (self.pod(i) for i in range(3))
        first.container["livenessProbe"]["failureThreshold"] = 1000
        os.kill(first.pid(), signal.SIGSTOP)
        self.wait(is_down, "pod 0 to be down")

        upgrade("service.labels.team=shop")  # restarts no pod
        said = upgrade("image=raftexample:next", status=1)
        self.assertIn("would restart raftexample-2 while raftexample-0 is not ready", said)
        hold, delete, resume = (shlex.split(line) for line in said.splitlines() if line.startswith("  kubectl"))
        run(*hold)
        upgrade("image=raftexample:next")
        run(*delete, "--grace-period=1")
        self.wait_replaced([first])
        self.wait(lambda: self.has_members(3), "pod 0 to be ready")
        self.assertEqual([self.pod(1), self.pod(2)], others)
        with self.accident("update the other pods"):
            run(*resume)
            self.wait_replaced(others)
        self.assertEqual({p.container["image"] for p in self.kubelet.pods.values()}, {"raftexample:next"})

    def test_chart_with_tls(self):
        def list_fewer(n):
            self.assertIn("shrink in two steps", upgrade("replicas=%d" % n, status=1))
            upgrade("members=%d" % n)

        certs = os.path.join(self.dir, "certs")
        run(os.path.join(ROOT, "scripts", "certificates"), certs, "%s.%s.svc" % (NAME, NAMESPACE), "*." + DOMAIN)
        kubectl(
            "create",
            "secret",
            "generic",
            "tls",
            *(
                "--from-file=%s=%s/%s" % (name, certs, file)
                for name, file in (("tls.crt", "node.pem"), ("tls.key", "node.key"), ("ca.crt", "ca.pem"))
            ),
        )
        self.run_accidents(
            install=lambda: run("helm", "install", NAME, CHART, "--set", "tls.secret=tls,tls.clientCertificates=true"),
            set_image=lambda image: upgrade("image=" + image),
            grow=lambda n: upgrade("replicas=%d" % n),
            list_fewer=list_fewer,
            scale_down=lambda n: upgrade("replicas=%d,members=0" % n),
            tls=tls_context(certs),
        )
