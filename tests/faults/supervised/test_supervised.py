"""Give each unit, cron line and container line of the manual to the program that reads it.

The cluster is that of docs/run.md, with a secret. Three more machines boot systemd, and run Debian's
cron. We play only `docker run`, whose command becomes process 1 of a PID namespace.

All lines start while the cluster is down. Those of two machines then begin to work, before the
cluster goes away for two minutes. The third machine and cron start at the beginning of that outage.
OUTAGE=SECONDS changes its length.
"""

import collections
import glob
import os
import pathlib
import re
import shlex
import signal
import subprocess
import time
import unittest

import pytest

from tests.lib.python import booted
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.process import job_lines
from tests.process.job_lines import (
    CRON_LINE,
    DNS_UNIT,
    LEADER_UNIT,
    NGINX_UNIT,
    REGISTER_CONTAINER,
    REGISTER_UNIT,
    WATCH_CONTAINER,
    WATCH_UNIT,
)
from tests.process.jobs import AppHost, Jobs

OUTAGE_S = int(os.environ.get("OUTAGE", "120"))
UNITS = {
    "mailer": LEADER_UNIT,
    "shop-config": WATCH_UNIT,
    "web-register": REGISTER_UNIT,
    "web-dns": DNS_UNIT,
    "update-web": NGINX_UNIT,
}
CONTAINERS = {"watch": WATCH_CONTAINER, "register": REGISTER_CONTAINER}

# This stands for the script that feeds nginx.
UPDATE_WEB = "#!/bin/sh\nraftexample ls /services/web/ >/run/instances\n"

# Make the image busybox in the current directory. Our program is not static, so it also gets the
# machine's libraries.
IMAGE = """set -e
cd "$(mktemp -d)"
mkdir -p bin dev proc tmp usr
for libraries in /lib* /usr/lib*; do mkdir ".$libraries" && mount --bind "$libraries" ".$libraries"; done
mount --rbind /dev dev
mount -t proc none proc
cp /usr/bin/busybox bin
chroot . /bin/busybox --install -s /bin
volume()
{
    if [ -f "$1" ]; then touch ".$2"; else mkdir -p "$1" ".$2"; fi
    mount --bind -o "${3-rw}" "$1" ".$2"
}
"""


def login_of(text):
    return re.search(r"RAFTEXAMPLE_LOGIN=(\S+)", text)[1]


def children(pid):
    return [
        int(child)
        for path in glob.glob("/proc/%d/task/*/children" % pid)
        for child in pathlib.Path(path).read_text().split()
    ]


def name_of(pid):
    try:
        return pathlib.Path("/proc/%d/comm" % pid).read_text().strip()
    except OSError:
        return None


class Container(Process):
    """Runs a shell script that ends by executing raftexample, as process 1."""

    def __init__(self, host, name, script):
        super().__init__("%s-%s.log" % (host.root, name))
        self.spawn(host.container.command("unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", script))
        host.test.addCleanup(self.kill)
        self.pid = self.wait(self.find_process_1, "raftexample as process 1")

    def find_process_1(self):
        """Our own child is nsenter, whose child is unshare."""
        return next(
            (
                pid
                for unshare in children(self.proc.pid)
                for pid in children(unshare)
                if name_of(pid) == "raftexample" and booted.is_process_1(str(pid))
            ),
            None,
        )

    def check_reaping(self):
        """Leave an orphan, as `docker exec` can. Its output ends when it does."""
        subprocess.run(
            ["nsenter", "--pid", "--target", str(self.pid), "sh", "-c", "sleep 0.2 &"],
            stdout=subprocess.PIPE,
            check=True,
        )
        self.wait(lambda: "sleep" not in map(name_of, children(self.pid)), "%s to reap an orphan" % self, 10)

    def stop(self):
        """Docker kills a container that has not ended 10 s after SIGTERM."""
        os.kill(self.pid, signal.SIGTERM)
        return self.wait_exit(10)


class Host(AppHost):
    """A machine with the units and the logins that the lines need."""

    JOURNAL = ("-u", "cron", *(word for name in UNITS for word in ("-u", name)))

    def __init__(self, test, n):
        super().__init__(test, n)
        self.key_of_container = "/services/web/%d" % n
        self.containers = {}
        self.install_program(BINARY, "/usr/local/bin/raftexample")
        for place in job_lines.RUN:
            login = login_of(job_lines.text(place))
            self.type("install -D -m 600 %s/%s %s" % (test.you.root, os.path.basename(login), login))
        self.install_script("/usr/local/bin/update-web", UPDATE_WEB)
        for name, place in UNITS.items():
            self.save_unit(name, self.line(place))

    def line(self, place):
        return self.test.filled_in(
            job_lines.text(place), {"10.0.0.11": self.address, "/services/web/1": self.key_of_container}
        )

    def start_lines(self):
        self.type("systemctl enable web-register web-dns\nsystemctl start web mailer shop-config update-web")
        self.start_containers()

    def start_containers(self):
        for name, place in CONTAINERS.items():
            self.docker_run(name, self.line(place))

    def docker_run(self, name, line):
        """We never restart a container, because these commands must not end."""
        words = iter(shlex.split(line.replace("\\\n", "")))
        self.test.assertEqual([next(words), next(words)], ["docker", "run"])
        script, variables = IMAGE, ["PATH=/bin"]
        while (word := next(words)) != "busybox":
            if word == "-v":
                script += shlex.join(["volume", *next(words).split(":")]) + "\n"
            elif word == "-e":
                variables.append(next(words))
            elif word == "--restart":
                next(words)
            else:
                self.test.assertEqual(word, "-d", "the test cannot play this word of docker run")
        script += shlex.join(["exec", "chroot", ".", "/bin/env", "-i", *variables, *words])
        self.containers[name] = Container(self, name, script)

    def start_leader_as_process_1(self):
        unit = self.line(LEADER_UNIT)
        command = re.search(r"^ExecStart=(.*)", unit, re.M)[1]
        self.containers["lock"] = Container(self, "lock", "RAFTEXAMPLE_LOGIN=%s exec %s" % (login_of(unit), command))

    def show(self, unit, name):
        return self.type("systemctl show --value -p %s %s" % (name, unit)).strip()

    def exported_sizes(self):
        """Return the files that the unit and the container of `watch` have made of /config/shop/size."""
        return [self.type("cat %s/size 2>/dev/null || true" % folder) for folder in ("/etc/shop/config", "/srv/config")]

    def service_keys(self):
        return {"/services/web/" + self.name, self.key_of_container}


@unittest.skipIf(booted.MISSING, booted.MISSING)
@pytest.mark.needs("cron", "busybox", "pgrep", "flock")
class Supervised(Jobs):
    def add_users(self):
        """Each login gets only the rights that its lines need."""
        rights = collections.defaultdict(set)
        for line in map(job_lines.text, job_lines.RUN):
            command, key = re.search(r"raftexample (lock|watch|register) (/\S+)", line).groups()
            rights[pathlib.Path(login_of(line)).stem].add(
                {"lock": "--write " + key, "watch": "--read " + key, "register": "--write %s/" % os.path.dirname(key)}[
                    command
                ]
            )
        for name, flags in rights.items():
            self.you.type("raftexample user add %s %s" % (name, " ".join(flags)))

    def stop_nodes(self):
        self.type_on_all("systemctl stop raftexample")

    def start_cluster(self):
        self.start_nodes()
        self.you.type("raftexample status --wait")

    def wait_listed(self, computer, command, keys):
        wait_for(lambda: set(computer.type(command).split()) == keys, "the keys %s" % keys)

    def wait_mailers(self, n):
        wait_for(lambda: sum(host.n_mailers() for host in self.hosts) == n, "%d mailers" % n)

    def check_work(self, hosts, size):
        self.you.type("raftexample put /config/shop/size " + size)
        for host in hosts:
            host.containers["watch"].wait(
                lambda host=host: host.exported_sizes() == [size, size], "the exports on " + host.address
            )
            self.wait_listed(
                host, "cat /run/instances || true", {key for other in hosts for key in other.service_keys()}
            )
        self.wait_listed(self.you, "raftexample ls /dns/", {"/dns/internal/web/" + host.name for host in hosts})
        self.wait_mailers(1)

    def check_alive(self, has_led):
        """Only a `lock` that has lost its lock may have ended, and then systemd has started it again."""
        for host in self.hosts:
            for unit in UNITS:
                restarts = "1" if unit == "mailer" and host is has_led else "0"
                self.assertEqual(
                    (host.show(unit, "SubState"), host.show(unit, "NRestarts")),
                    ("running", restarts),
                    "%s on %s" % (unit, host.address),
                )
            for container in host.containers.values():
                container.check()
                container.check_reaping()

    def stop_containers(self, host):
        while host.containers:
            _, container = host.containers.popitem()
            self.assertIn(container.stop(), (0, 128 + signal.SIGTERM), container.log())

    def wait_cron_is_idle(self):
        """Return how many jobs have run on each machine."""

        def counts():
            jobs = [host.cron_jobs() for host in self.hosts]
            return all(started == ended for started, ended in jobs) and [ended for _, ended in jobs]

        return wait_for(counts, "the end of cron's jobs")

    def test_lines_live_through_an_outage(self):
        self.set_up_three()
        self.add_users()
        self.stop_nodes()
        self.hosts = first, second, late = [Host(self, n) for n in (11, 12, 13)]

        for host in (first, second):
            host.start_lines()
        self.start_cluster()
        self.check_work([first, second], "small")
        (leader,) = (host for host in self.hosts if host.n_mailers())

        self.stop_nodes()
        late.start_lines()
        late.start_leader_as_process_1()
        for host in self.hosts:
            host.start_cron(host.line(CRON_LINE))
        time.sleep(OUTAGE_S)
        self.wait_mailers(0)
        self.check_alive(has_led=leader)
        self.assertEqual(self.traces("cron-runs"), [])
        self.assertTrue(self.traces("mail") or OUTAGE_S < 120, "cron must report the jobs that could not run")
        self.stop_containers(second)  # SIGTERM also works without a cluster
        second.start_containers()

        self.start_cluster()
        cron_jobs = self.wait_cron_is_idle()
        mail = self.traces("mail")
        self.check_work(self.hosts, "large")
        self.check_alive(has_led=leader)
        self.stop_everything(heir=late)
        self.assertEqual(self.traces("overlaps"), [])
        self.check_next_round_of_cron(cron_jobs, mail)

    def stop_everything(self, heir):
        """`heir` has a container that takes over when the units have stopped."""
        for host in self.hosts:
            host.type("systemctl stop web mailer shop-config update-web")
            self.assertEqual({unit: host.show(unit, "ActiveState") for unit in UNITS}, dict.fromkeys(UNITS, "inactive"))
        wait_for(heir.n_mailers, "the mailer in the container")
        heir.containers["lock"].check_reaping()
        for host in self.hosts:
            self.stop_containers(host)
        self.assertEqual([host.n_mailers() for host in self.hosts], [0, 0, 0])
        self.assertEqual(self.you.type("raftexample ls /services/web/"), "")

    def check_next_round_of_cron(self, jobs_before, mail_before):
        """All three machines start the job in the same minute. One runs it, and the others are silent."""
        for host, n in zip(self.hosts, jobs_before, strict=True):
            wait_for(lambda host=host, n=n: host.cron_jobs()[1] > n, "the next job of cron", 90)
        self.wait_cron_is_idle()
        minutes = self.traces("cron-runs")
        self.assertTrue(minutes)
        self.assertEqual(minutes, sorted(set(minutes), key=minutes.index))
        self.assertEqual(self.traces("mail"), mail_before)
