"""Three members and a client on four hosts, with delay, loss and slow disks.

Each host is a network namespace with a TUN device, and wire.c passes the packets between
them. slowsync.c delays the syncs. The client is etcd's Go client (tests/foreign/etcd/probe).
Everything lives in new network, mount and process namespaces without a link to the
machine's network, and ends with the script. The data is on a tmpfs at /mnt, so the programs
must be elsewhere. On a busy machine, each hop adds up to 1 ms.

This needs root, Linux 5.19, iproute2 and Go. `make bench-tools` builds the programs in C.
"""

import ctypes
import fcntl
import json
import os
import pathlib
import signal
import struct
import subprocess
import sys
import tempfile

from tests.bench.etcd_cluster import EtcdCluster, EtcdNode
from tests.lib.python import golang
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

TOOLS = os.path.join(os.path.dirname(BINARY), "bench")
NET = "10.77.0."
MEMBERS, CLIENT, HOSTS = range(3), 3, range(4)
CLIENT_PORT, PEER_PORT = 2379, 2380

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


def sh(command):
    subprocess.run(command, shell=True, check=True)


def built(name, package):
    """Return the path of a Go program of tests/foreign/etcd. It is built before the script
    enters its namespaces, which have no network."""
    path = os.path.join(TOOLS, name)
    why = None if "LAB_INSIDE" in os.environ else golang.build(path, package)
    if why:
        sys.exit(why)
    return path


def program(word):
    """Return the path of a server. The word "etcd" stands for the release in go.mod."""
    return built("etcd", golang.ETCD) if word == "etcd" else os.path.abspath(word)


def shorten_time_slices():
    """Ask for the same share of the CPU in slices of 0.3 ms, so that packets are not late
    on a busy machine. Linux before 6.12 ignores this."""
    sched_setattr = {"x86_64": 314, "aarch64": 274}.get(os.uname().machine)
    attr = struct.pack("IIQiIQQQ", 48, 0, 0, os.nice(0), 0, 300000, 0, 0)
    if sched_setattr:
        ctypes.CDLL(None).syscall(sched_setattr, 0, attr, 0)


def enter():
    """Run this script again, in namespaces of its own."""
    if "LAB_INSIDE" not in os.environ:
        if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
            print("%s: skipped, because it needs root and /dev/net/tun" % sys.argv[0])
            sys.exit(0)
        built("probe", "./probe")
        shorten_time_slices()
        env = {k: v for k, v in os.environ.items() if not k.lower().endswith("_proxy")}
        unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        os.execvpe("unshare", [*unshare, sys.executable, "-u", *sys.orig_argv[1:]], dict(env, LAB_INSIDE="1"))
    # Process 1 gets only signals that it handles. Its exit ends all others in the namespace.
    signal.signal(signal.SIGTERM, lambda number, _: os._exit(128 + number))
    sh("""set -e
          mkdir -p /run/netns
          mount -t tmpfs lab /run/netns
          mount -t tmpfs lab /mnt
          touch /mnt/hosts
          echo nameserver 127.0.0.1 >/mnt/resolv
          mount --bind /mnt/hosts /etc/hosts
          mount --bind /mnt/resolv /etc/resolv.conf""")
    tempfile.tempdir = "/mnt"


class Member(EtcdNode):
    """A member on a host of its own, with a slow disk."""

    @property
    def sync_file(self):
        return os.path.join(self.cluster.dir, "sync%d" % self.id)

    def server_command(self):
        if self.is_etcd:
            # etcd listens only at addresses, and our hosts may have names. The last flag counts.
            return [
                *super().command(),
                f"--listen-client-urls=http://0.0.0.0:{CLIENT_PORT}",
                f"--listen-peer-urls=http://0.0.0.0:{PEER_PORT}",
            ]
        peer_urls = ",".join(node.url for node in self.cluster.nodes)
        flags = [f"--id={self.id}", f"--port={CLIENT_PORT}", f"--cluster={peer_urls}", f"--data-dir={self.data_dir}"]
        return [self.binary, *flags, "--if-empty=found", "--insecure", *self.cluster.words]

    def command(self):
        host = ["setsid", "nsenter", f"--net=/run/netns/h{self.id - 1}"]
        return [*host, TOOLS + "/slowsync", self.sync_file, *self.server_command()]


class Members(EtcdCluster):
    node_class = Member


class Cluster:
    """Hosts 0 to 2 are the members. The script runs on the client's host, which has no
    delay to any member."""

    def __init__(self, binary, rtt=1, sync=1, flags=(), names=False):
        self.links = {}
        self.addrs = [NET + str(i + 1) for i in HOSTS]
        self.cluster = Members(binary, flags)
        self.members = self.cluster.nodes
        for i, member in enumerate(self.members):
            member.peer_host = "member%d" % member.id if names else self.addrs[i]
            member.port, member.peer_port = CLIENT_PORT, PEER_PORT
        tuns = [self.add_host(i) for i in HOSTS]
        self.wire = subprocess.Popen(
            [TOOLS + "/wire", *map(str, tuns)],
            pass_fds=tuns,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
            start_new_session=True,
        )
        for tun in tuns:
            os.close(tun)
        self.write_hosts()
        self.all_links(rtt=rtt)
        for i in MEMBERS:
            self.disk(i, sync)
        self.cluster.start()

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.cluster.__exit__(*error)
        self.wire.stdin.close()
        self.wire.wait()
        for i in MEMBERS:
            sh(f"ip netns del h{i}")

    # --- hosts, links and disks

    def add_host(self, i):
        """Return the descriptor of the host's TUN device."""
        tun = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH", b"eth%d" % i, IFF_TUN | IFF_NO_PI))
        ip = "ip" if i == CLIENT else f"ip -n h{i}"
        if i != CLIENT:
            sh(f"ip netns add h{i} && ip link set eth{i} netns h{i}")
        # cubic is the default of Linux, but perhaps not of this machine.
        sh(f"""set -e
               {ip} link set lo up
               {ip} addr add {self.addrs[i]}/24 dev eth{i}
               {ip} link set eth{i} txqueuelen 10000 up
               {ip} route replace {NET}0/24 dev eth{i} congctl cubic""")
        return tun

    def write_hosts(self):
        with open("/mnt/hosts", "w") as f:
            f.write("127.0.0.1 localhost\n")
            f.writelines("%s member%d\n" % (a, i + 1) for i, a in enumerate(self.addrs))

    def tell(self, *words):
        """Send a command to wire.c, and return its answer."""
        self.wire.stdin.write((" ".join(map(str, words)) + "\n").encode())
        return int(self.wire.stdout.readline())

    def link(self, a, b, both=True, **change):
        """Change rtt (ms), loss (0 to 1), mbit, mtu or idle (s) from host a to b, and back."""
        for x, y in [(a, b), (b, a)] if both else [(a, b)]:
            k = self.links.setdefault((x, y), dict(rtt=0, loss=0, mbit=0, mtu=0, idle=0))
            k.update(change)
            self.tell(
                "link", x, y, int(k["rtt"] * 500), int(k["loss"] * 1e6), int(k["mbit"] * 1e6), k["mtu"], k["idle"]
            )

    def links_of(self, a, others, **change):
        for b in others:
            self.link(a, b, **change)

    def all_links(self, **change):
        for i in MEMBERS:
            self.link(i, (i + 1) % 3, **change)

    def disk(self, i, ms):
        # The file is overwritten in place, so that slowsync never finds it empty.
        fd = os.open(self.members[i].sync_file, os.O_WRONLY | os.O_CREAT)
        os.write(fd, b"%-12d" % (ms * 1000))
        os.close(fd)

    # --- members

    def start(self, i):
        self.members[i].start(wait=False)

    def stop(self, i):
        self.members[i].kill()

    def log(self, i):
        """Return the log of all the member's lives."""
        return pathlib.Path(self.members[i].log_path).read_text()

    def get(self, i, path, timeout):
        return self.members[i].ask(path, timeout=timeout)

    def status(self, i):
        return self.members[i].status()

    def leader(self):
        return self.members.index(wait_for(self.cluster.leader, "a leader", 15))

    def roles(self):
        """Return the leader and its two followers."""
        leader = self.leader()
        return leader, (leader + 1) % 3, (leader + 2) % 3

    # --- clients

    def spawn(self, op, at, **options):
        """Start the client. `result` waits for it."""
        return subprocess.Popen(
            [
                TOOLS + "/probe",
                "-op",
                op,
                "-at",
                ",".join(self.members[i].client_url for i in at),
                *("-%s=%s" % pair for pair in options.items()),
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )

    def load(self, op, at, **options):
        return result(self.spawn(op, at, **options))


def result(client):
    return json.loads(client.communicate()[0])
