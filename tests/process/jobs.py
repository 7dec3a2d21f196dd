"""Follow the guides under "Do a job" in the manual's index, on the cluster of docs/run.md.

The readers' programs run on two more machines, 10.0.0.11 and 10.0.0.12, which boot systemd. They have
the real cron, nginx and CoreDNS. Small scripts stand for the shop, the web service and the jobs.
"""

import pathlib
import re
import shutil

from tests.lib.python import machines
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.process import job_lines, printed
from tests.process.computers import BootedComputer
from tests.process.guides import Guide, blocks

# These scripts leave their traces in the directory that all machines share.
MAILER = """#!/bin/sh
exec 9>>{shared}/mailer.lock
flock -n 9 || hostname >>{shared}/overlaps
sleep infinity
"""
CRON_JOB = "#!/bin/sh\ndate +%R >>{shared}/cron-runs\n"
SENDMAIL = "#!/bin/sh\ncat >>{shared}/mail\n"

# The shop is not root. At each reload, it copies the settings that it can read.
SHOP = """[Service]
User=shop
RuntimeDirectory=shop
ExecStart=sleep infinity
ExecReload=cp /etc/shop/config/app.yaml /run/shop/loaded
"""
WEB = "[Service]\nExecStart=/usr/bin/busybox httpd -f -p 8080 -h /srv/web\n"
NAME_SERVER = """[Service]
User=coredns
AmbientCapabilities=CAP_NET_BIND_SERVICE
ExecStart=/usr/local/bin/coredns -conf /etc/coredns/Corefile
"""


class AppHost(BootedComputer):
    """A machine with our commands and the reader's own programs, on which no guide was followed yet."""

    def __init__(self, test, n):
        machine = machines.Machine(test.network.network, n, test.dir)
        test.network.all.append(machine)
        super().__init__(test, machine, machine.address)
        test.computers[self.address] = self
        self.name = "app%d" % n
        self.type("hostname " + self.name)
        self.install_program(BINARY, "/usr/bin/raftexample")
        self.install_script("/usr/local/bin/mailer", MAILER)
        self.install_script("/usr/local/bin/invoices", CRON_JOB)
        self.install_script("/usr/sbin/sendmail", SENDMAIL)
        self.type("useradd --system shop")
        self.save_unit("shop", SHOP)
        self.type("mkdir -p /srv/web && hostname >/srv/web/health")
        self.save_unit("web", WEB)
        self.type("rm -f /etc/crontab /etc/cron.d/* /var/spool/cron/crontabs/*")
        self.write("/etc/default/cron", "EXTRA_OPTS='-L 3'\n")  # log the start and the end of each job

    def install_program(self, source, path):
        shutil.copy(source, "/proc/%s/root%s" % (self.container.pid, path))

    def install_script(self, path, text):
        self.type("rm -f " + path)
        self.write(path, text.format(shared=self.test.dir))
        self.type("chmod +x " + path)

    def save_unit(self, name, text):
        self.write("/etc/systemd/system/%s.service" % name, self.test.filled_in(text, {"10.0.0.11": self.address}))

    def start_cron(self, lines):
        """The job is due each minute."""
        self.write(
            "/etc/cron.d/invoices", re.sub(job_lines.SCHEDULE, "* * * * *", self.test.filled_in(lines), flags=re.M)
        )
        self.type("systemctl start cron")

    def cron_jobs(self):
        """Return how many jobs cron has started, and how many have ended."""
        journal = self.type("journalctl -q -t CRON")
        return journal.count(") CMD ("), journal.count(") END (")

    def n_mailers(self):
        return int(self.type("pgrep -cx mailer || true"))


class Jobs(Guide):
    """Each method follows one guide from its login to its result, and needs none of the others."""

    def add_app_hosts(self):
        self.hosts = [AppHost(self, n) for n in (11, 12)]

    def traces(self, name):
        path = pathlib.Path(self.dir, name)
        return path.read_text().splitlines() if path.exists() else []

    def wait_for_output(self, computer, block):
        """Repeat the only command of a block until it succeeds, and prints what the block shows."""
        ((command, shown),) = printed.steps(self.filled_in(block))

        def fits():
            status, output = computer.terminal.run(command)
            return status == 0 and printed.fits(output, shown)

        wait_for(fits, command)

    # --- config.md ---

    def deploy_configuration(self):
        host = self.hosts[0]
        files, deploy = blocks("config.md", "Import the files")
        login, unit, start, read = blocks("config.md", "Keep the files on a machine up to date")
        self.you.type(files)
        self.you.type(deploy)
        host.type("systemctl start shop")
        self.you.type(login)
        host.save_unit("shop-config", unit)
        host.type(start)
        self.wait_for_output(host, read)
        self.wait_for_output(host, "$ cat /run/shop/loaded\nworkers: 8")

        self.you.type("echo 'workers: 0' >infra/config/shop/app.yaml")
        command, _ = printed.steps(deploy)[1]
        (undo,) = re.findall(r"raftexample undo .*", self.you.type(command + " 2>&1"))
        self.wait_for_output(host, "$ cat /run/shop/loaded\nworkers: 0")
        self.assertRegex(
            self.you.type(*blocks("config.md", "Take a deployment back")), r"pipeline +/config/shop/app.yaml"
        )
        self.you.type(undo)
        self.wait_for_output(host, "$ cat /run/shop/loaded\nworkers: 8")

    def report_commits(self):
        """Follow the section on the first machine, after deploy_configuration."""
        host = self.hosts[0]
        rights, line, script, questions = blocks("config.md", "Know which commit is where")
        unit = blocks("config.md", "Keep the files on a machine up to date")[1]
        self.you.type(rights)
        host.save_unit("shop-config", re.sub(r"ExecStart=.*\n.*\n", lambda _: self.filled_in(line), unit))
        host.type("systemctl daemon-reload && systemctl restart shop-config")
        self.you.write("deploy", self.filled_in(script, {" shop/app12": ""}))
        self.you.type("git init -q infra && git -C infra -c user.name=A -c user.email=a@b commit -qm a --allow-empty")
        self.you.type("echo 'workers: 8' >infra/config/shop/app.yaml && bash deploy")
        self.assertIn(self.you.type("git -C infra rev-parse HEAD").strip(), self.you.type(questions))

    # --- services.md ---

    def feed_nginx(self):
        instance, balancer = self.hosts
        login, unit, start, instances = blocks("services.md", "Register a service")
        instance.type("systemctl start web")
        self.you.type(login)
        instance.save_unit("web-register", unit)
        instance.type(start)
        wait_for(lambda: instance.address + ":8080" in self.you.type(instances), "the instance")

        login, conf, script, unit, start, request = blocks("services.md", "Feed nginx")
        balancer.type("systemctl start nginx")
        self.you.type(login)
        balancer.write("/etc/nginx/conf.d/web.conf", conf)
        balancer.type("systemctl restart nginx")  # there is no list yet
        balancer.write("/usr/local/bin/update-web", script)
        balancer.save_unit("update-web", unit)
        balancer.type(start)
        self.wait_for_output(self.you, request)

        instance.type("systemctl stop web")
        self.wait_for_output(balancer, "test ! -s /etc/nginx/web.servers")
        instance.type("systemctl start web")
        self.wait_for_output(self.you, request)

    def feed_coredns(self):
        instance, name_server = self.hosts
        logins, unit, start, corefile, question = blocks("services.md", "Find services through DNS")
        name_server.install_program(shutil.which("coredns"), "/usr/local/bin/coredns")
        name_server.type("useradd --system coredns")
        name_server.save_unit("coredns", NAME_SERVER)
        instance.type("systemctl start web")
        self.you.type(logins)
        instance.save_unit("web-dns", unit)
        instance.type(start)
        name_server.write("/etc/coredns/Corefile", corefile)
        name_server.type("systemctl restart coredns")
        self.wait_for_output(self.you, question)

    # --- locks.md ---

    def run_a_cron_job_once(self):
        self.you.type(*blocks("locks.md", "Run a job under a lock"))
        login, lines = blocks("locks.md", "Run a cron job once")
        self.type_for_each(login, self.hosts, "10.0.0.11")
        for host in self.hosts:
            host.start_cron(lines)
        wait_for(lambda: all(host.cron_jobs()[1] for host in self.hosts), "a job of each cron", 90)
        self.assertEqual((len(self.traces("cron-runs")), self.traces("mail")), (1, []))

    def elect_a_leader(self):
        login, unit, start, holder = blocks("locks.md", "Elect a leader")
        self.type_for_each(login, self.hosts, "10.0.0.11")
        for host in self.hosts:
            host.save_unit("mailer", unit)
            host.type(start)
        (leader,) = wait_for(lambda: [host for host in self.hosts if host.n_mailers()], "a mailer")
        self.assertIn(leader.name, self.you.type(holder))

        (heir,) = (host for host in self.hosts if host is not leader)
        leader.type("systemctl stop mailer")
        wait_for(heir.n_mailers, "the next mailer")
        leader.type("systemctl start mailer")
        self.assertIn(heir.name, self.you.type(holder))
        self.assertEqual(self.traces("overlaps"), [])
