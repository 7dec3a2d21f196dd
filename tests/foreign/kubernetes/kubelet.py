"""A stand-in for all that a StatefulSet needs besides its controller: the scheduler, the
volumes, the name server and the kubelet. It needs root on Linux.

Each pod gets a new address, and namespaces of its own. Its process starts as the pod's spec
and the Dockerfile prescribe, with their user, variables, volumes and root file system.
Every image is the program under test. Limits for memory and processors are not enforced.
"""

import base64
import http.client
import itertools
import json
import os
import pathlib
import re
import shlex
import signal
import socket
import struct
import subprocess
import threading
import time
import traceback

from tests.foreign.kubernetes.api_server import TOKEN
from tests.lib.python.machines import Namespace
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.tls import strict_context

NAMESPACE = "shop"
GATEWAY = "10.77.0.254"  # the bridge of machines.py

DOCKERFILE = pathlib.Path(ROOT, "Dockerfile").read_text()
IMAGE_ENV = dict(v.split("=") for v in re.search(r"^ENV (.*)", DOCKERFILE, re.M)[1].split())
ENTRYPOINT = json.loads(re.search(r"^ENTRYPOINT (.*)", DOCKERFILE, re.M)[1])


def matches(selector, pod):
    return selector.items() <= pod["metadata"]["labels"].items()


class Pod(Process):
    """The container of a pod. `object` is the pod as the API server has last listed it."""

    def __init__(self, kubelet, pod):
        self.kubelet, self.object = kubelet, pod
        self.name, self.uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        self.spec = pod["spec"]
        (self.container,) = self.spec["containers"]
        self.number = next(kubelet.numbers)
        self.address = "10.77.0.%d" % self.number
        self.root = kubelet.dir / ("root-%d" % self.number)
        self.is_ready = False
        self.restarts = 0
        super().__init__(str(kubelet.dir / (self.name + ".log")))

    @property
    def is_deleted(self):
        return "deletionTimestamp" in self.object["metadata"]

    # --- the container ---

    def variables(self):
        assert not self.spec["enableServiceLinks"], "variables of services are not imitated"
        env = {}
        for v in self.container["env"]:
            if "valueFrom" in v:
                part, field = v["valueFrom"]["fieldRef"]["fieldPath"].split(".")
                env[v["name"]] = self.object[part][field]
            else:
                env[v["name"]] = re.sub(r"\$\((\w+)\)", lambda m: env.get(m[1], m[0]), v["value"])
        return {**IMAGE_ENV, **env}

    def directory(self, name):
        """Return the directory of a volume. It belongs to root and to the group fsGroup."""
        volume = next(v for v in self.spec["volumes"] if v["name"] == name)
        if "secret" in volume:
            path = self.kubelet.dir / ("secret-" + self.uid)
        else:
            claim = volume["persistentVolumeClaim"]["claimName"]
            path = self.kubelet.dir / self.kubelet.claims[claim]["metadata"]["uid"]
        if path.exists():
            return path
        path.mkdir()
        os.chown(path, 0, self.spec["securityContext"]["fsGroup"])
        path.chmod(0o2775)
        if "secret" in volume:
            secret = self.kubelet.call("GET", "secrets/" + volume["secret"]["secretName"])
            for file, data in secret["data"].items():
                (path / file).write_bytes(base64.b64decode(data))
                (path / file).chmod(volume["secret"]["defaultMode"])
        else:
            (path / "lost+found").mkdir(0o700)
        return path

    def make_root(self):
        """Create the root file system. Returns the commands that mount its parts."""
        (self.root / "etc").mkdir(parents=True)
        (self.root / "etc/hosts").write_text(
            "127.0.0.1 localhost\n%s %s.%s.%s.svc.cluster.local %s\n"
            % (self.address, self.name, self.spec["subdomain"], NAMESPACE, self.name)
        )
        (self.root / "etc/resolv.conf").write_text(
            "nameserver %s\nsearch %s.svc.cluster.local svc.cluster.local cluster.local\n"
            "options ndots:5\n" % (GATEWAY, NAMESPACE)
        )
        (self.root / "raftexample").touch()
        (self.root / "proc").mkdir()
        mounts = [
            ["--bind", self.root, self.root],
            ["-t", "proc", "proc", self.root / "proc"],
            ["--bind", "-r", BINARY, self.root / "raftexample"],
        ]
        # Unlike the program in the image, this one needs shared libraries.
        parts = [(p, p, True) for p in ("/usr", "/lib", "/lib64", "/dev") if os.path.exists(p)]
        parts += [
            (self.directory(m["name"]), m["mountPath"], m.get("readOnly")) for m in self.container["volumeMounts"]
        ]
        for source, target, is_read_only in parts:
            (self.root / target[1:]).mkdir()
            mounts.append(["--bind", "-r" if is_read_only else "-w", source, self.root / target[1:]])
        if self.container["securityContext"].get("readOnlyRootFilesystem"):
            mounts.append(["-o", "remount,bind,ro", self.root])
        return [["mount", *m] for m in mounts]

    def command(self, *words):
        """Return the command that runs `words` with the root, user and variables of the pod."""
        user = self.spec["securityContext"]
        return [
            "chroot",
            str(self.root),
            "setpriv",
            "--reuid=%d" % user["runAsUser"],
            "--regid=%d" % user["runAsGroup"],
            "--groups=%d" % user["fsGroup"],
            "--no-new-privs",
            "--bounding-set=-all",
            "--pdeathsig=keep",
            "env",
            "-i",
            *("%s=%s" % v for v in self.variables().items()),
            *words,
        ]

    def start(self):
        words = self.container.get("command", ENTRYPOINT) + self.container.get("args", [])
        steps = [*self.mounts, ["hostname", self.spec["hostname"]], ["exec", *self.command(*words)]]
        self.spawn(
            self.network.command(
                "unshare",
                "--mount",
                "--uts",
                "--pid",
                "--kill-child",
                "sh",
                "-ec",
                "\n".join(shlex.join(map(str, step)) for step in steps),
            )
        )
        self.failures = {"startupProbe": 0, "livenessProbe": 0, "readinessProbe": 0}
        self.due = dict.fromkeys(self.failures, time.monotonic() + 0.5)
        self.is_started = "startupProbe" not in self.container

    def pid(self):
        """Return the id of the container's first process, or None."""
        try:
            with open("/proc/%d/task/%d/children" % (self.proc.pid, self.proc.pid)) as f:
                return int(f.read())
        except OSError, ValueError:
            return None

    def exec_command(self, *words):
        """Return a command that has the effect of kubectl exec."""
        return ["nsenter", "--target=%s" % self.pid(), "--mount", "--uts", "--net", "--pid", *self.command(*words)]

    def end(self, grace_s):
        """Send SIGTERM, and SIGKILL after `grace_s` seconds."""
        until = time.monotonic() + grace_s
        for number in (signal.SIGTERM, signal.SIGKILL)[grace_s == 0 :]:
            try:
                os.kill(self.pid() or self.proc.pid, number) if self.is_running() else None
            except ProcessLookupError:
                pass
            while self.is_running() and time.monotonic() < until:
                time.sleep(0.02)
        self.proc.wait()

    # --- probes ---

    def passes(self, probe):
        if "exec" in probe:
            try:
                return (
                    self.pid() is not None
                    and subprocess.run(
                        self.exec_command(*probe["exec"]["command"]),
                        timeout=probe["timeoutSeconds"],
                        stdout=subprocess.DEVNULL,
                        stderr=subprocess.DEVNULL,
                        check=False,
                    ).returncode
                    == 0
                )
            except subprocess.TimeoutExpired:
                return False
        ports = {p["name"]: p["containerPort"] for p in self.container["ports"]}
        get = probe["httpGet"]
        c = http.client.HTTPConnection(
            self.address, ports.get(get["port"], get["port"]), timeout=probe["timeoutSeconds"]
        )
        try:
            c.request("GET", get["path"], headers={"User-Agent": "kube-probe/1", "Accept": "*/*"})
            return 200 <= c.getresponse().status < 400
        except OSError, http.client.HTTPException:
            return False
        finally:
            c.close()

    def verdict(self, kind):
        """Run a probe if it is due. Returns True if it passes, False if it has failed too
        often in a row, and otherwise None."""
        probe = self.container[kind]
        if time.monotonic() < self.due[kind]:
            return None
        self.due[kind] = time.monotonic() + probe["periodSeconds"]
        if self.passes(probe):
            self.failures[kind] = 0
            return True
        self.failures[kind] += 1
        return False if self.failures[kind] >= probe["failureThreshold"] else None

    def report(self, is_ready, phase="Running"):
        self.is_ready = is_ready
        self.kubelet.call(
            "PATCH",
            "pods/%s/status" % self.name,
            {
                "metadata": {"uid": self.uid},
                "status": {
                    "phase": phase,
                    "podIP": self.address,
                    "podIPs": [{"ip": self.address}],
                    "conditions": [{"type": "Ready", "status": str(is_ready)}],
                },
            },
        )

    # --- the life of a pod ---

    def supervise(self):
        is_alive = self.verdict("livenessProbe" if self.is_started else "startupProbe")
        self.is_started |= is_alive is True
        if is_alive is False:
            self.end(self.spec["terminationGracePeriodSeconds"])
        if not self.is_running():
            self.kubelet.restarts.append(self.name)
            self.report(False)
            self.kubelet.is_over.wait(10 if self.restarts > 0 else 0)
            self.restarts += 1
            self.start()
        if self.is_started and self.verdict("readinessProbe") is (not self.is_ready):
            self.report(not self.is_ready)

    def live(self):
        self.mounts = self.make_root()
        self.network = Namespace()
        bridge, link = self.kubelet.network, "v%d" % self.number
        try:
            bridge.run(
                "ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", str(self.network.holder.pid)
            )
            bridge.run("ip", "link", "set", link, "master", "br0", "up")
            self.network.run("ip", "addr", "add", self.address + "/24", "dev", "eth0")
            self.network.run("ip", "link", "set", "eth0", "up")
            self.start()
            self.report(False)
            while not self.is_deleted and not self.kubelet.is_over.wait(0.05):
                self.supervise()
            self.end(self.object["metadata"].get("deletionGracePeriodSeconds", 0))
        finally:
            if self.proc is not None:
                self.end(0)
            self.network.close()
        self.report(False, "Succeeded")
        self.kubelet.call("DELETE", "pods/" + self.name, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})


class Kubelet:
    """Runs the pods of NAMESPACE, for a with statement. The calling thread must have entered
    `network`, the namespace of the bridge."""

    def __init__(self, server, network, directory):
        self.server, self.network, self.dir = server, network, pathlib.Path(directory)
        self.tls = strict_context(server.ca)
        self.numbers = itertools.count(1)
        self.pods = {}  # the latest pod of each name that the API server still lists
        self.claims, self.services = {}, {}
        self.records = [(0, {})]  # the times at which the names changed, with their addresses
        self.names_lag_s = 1  # a name leads to the previous pod for so long, as with a cache
        self.restarts = []  # names of the pods whose process has ended by itself or by a probe
        self.errors = []
        self.threads = []
        self.is_over = threading.Event()

    def __enter__(self):
        # Otherwise a bridge takes the lowest address of its links. When that changes with a
        # new pod, the others do not reach the name server until their ARP entries expire.
        self.network.run("ip", "link", "set", "br0", "address", "02:00:00:00:00:01")
        self.names = socket.socket(type=socket.SOCK_DGRAM)
        self.names.bind((GATEWAY, 53))
        self.names.settimeout(0.2)
        self.in_thread(self.serve_names)
        self.in_thread(self.follow)
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        self.names.close()

    def in_thread(self, work):
        def run():
            try:
                work()
            except Exception:
                self.errors.append(traceback.format_exc())

        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def call(self, method, path, body=None, statuses=(200, 201, 404, 409)):
        """Send a request about NAMESPACE. By default, the object may have been deleted."""
        c = http.client.HTTPSConnection("127.0.0.1", self.server.port, timeout=60, context=self.tls)
        try:
            c.request(
                method,
                "/api/v1/namespaces/%s/%s" % (NAMESPACE, path),
                body and json.dumps(body),
                {
                    "Authorization": "Bearer " + TOKEN,
                    "Content-Type": "application/" + ("merge-patch+json" if method == "PATCH" else "json"),
                },
            )
            answer = c.getresponse()
            text = answer.read()
        finally:
            c.close()
        assert answer.status in statuses, (method, path, text)
        return json.loads(text)

    def list(self, kind):
        return {o["metadata"]["name"]: o for o in self.call("GET", kind)["items"]}

    def schedule(self, pod):
        """Bind a pod to this node if its volumes exist. Otherwise change its status, which
        makes the controller create them."""
        name = pod["metadata"]["name"]
        self.claims = self.list("persistentvolumeclaims")
        claims = [
            self.claims.get(v["persistentVolumeClaim"]["claimName"])
            for v in pod["spec"]["volumes"]
            if "persistentVolumeClaim" in v
        ]
        if all(c and "deletionTimestamp" not in c["metadata"] for c in claims):
            self.call(
                "POST",
                "pods/%s/binding" % name,
                {"metadata": {"name": name, "uid": pod["metadata"]["uid"]}, "target": {"name": "node"}},
            )
        else:
            self.call(
                "PATCH",
                "pods/%s/status" % name,
                {
                    "status": {
                        "conditions": [
                            {
                                "type": "PodScheduled",
                                "status": "False",
                                "reason": "Unschedulable",
                                "message": "a claim is being deleted" if all(claims) else "a claim is missing",
                            }
                        ]
                    }
                },
            )

    def follow(self):
        while not self.is_over.wait(0.25):
            pods = {}
            for name, pod in self.list("pods").items():
                known = self.pods.get(name)
                if known and known.uid == pod["metadata"]["uid"]:
                    known.object = pod
                    pods[name] = known
                elif "nodeName" in pod["spec"]:
                    self.services = self.list("services")
                    pods[name] = Pod(self, pod)
                    self.in_thread(pods[name].live)
                else:
                    self.schedule(pod)
            self.pods = pods
            self.publish_names()

    # --- services ---

    def endpoints(self, service):
        """Return the pods to which a service leads."""
        spec = self.services.get(service, {}).get("spec")
        return [
            p
            for p in self.pods.values()
            if spec
            and matches(spec["selector"], p.object)
            and (spec.get("publishNotReadyAddresses") or p.is_ready and not p.is_deleted)
        ]

    def publish_names(self):
        names = {
            "%s.%s.%s.svc.cluster.local" % (p.spec["hostname"], name, NAMESPACE): p.address
            for name, service in self.services.items()
            if service["spec"]["clusterIP"] == "None"
            for p in self.endpoints(name)
            if p.spec["subdomain"] == name
        }
        if names != self.records[-1][1]:
            self.records.append((time.monotonic() + self.names_lag_s, names))

    def serve_names(self):
        """Answer queries of DNS [RFC 1035 4.1]."""
        while not self.is_over.is_set():
            try:
                query, sender = self.names.recvfrom(512)
            except TimeoutError:
                continue
            labels, at = [], 12
            while query[at] > 0:
                labels.append(query[at + 1 : at + 1 + query[at]].decode().lower())
                at += 1 + query[at]
            names = next(n for since, n in reversed(self.records) if since <= time.monotonic())
            address = names.get(".".join(labels))
            record = b""
            if address and query[at + 1 : at + 3] == b"\0\1":
                record = struct.pack(">HHHIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(address)
            head = struct.pack(">HHHHH", 0x8580 if address else 0x8583, 1, bool(record), 0, 0)
            self.names.sendto(query[:2] + head + query[12 : at + 5] + record, sender)
