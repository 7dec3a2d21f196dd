"""A company that runs the cluster of docs/run.md for a long time, and what must hold all the while.

The manual calls the members 10.0.0.1 to 10.0.0.3, and new machines 10.0.0.4 to 10.0.0.6. For us these
addresses are roles, because our members change. `three` are the present members, `new` the machines that
the current guide adds, and `former` those that have left. Nobody erases a machine that has left.
"""

import contextlib
import http.client
import os
import random
import re
import ssl
from concurrent.futures import ThreadPoolExecutor

from tests.lib.python import packages
from tests.lib.python.settings import BINARY, SEED
from tests.lib.python.waiting import wait_for
from tests.process.computers import BootedComputer
from tests.process.guides import blocks
from tests.process.jobs import Jobs

PEER_PORT, CLIENT_PORT, METRICS_PORT = 12379, 12380, 12381
BACKUPS = "/var/lib/raftexample-backups"
TIMER = "raftexample-backup.timer"

# Requests for data, through both APIs. The key of the last one is /shop/title.
READ = ("GET", "/shop/title", None)
REQUESTS = (READ, ("PUT", "/shop/title", "defaced"), ("POST", "/v3/kv/range", '{"key":"L3Nob3AvdGl0bGU="}'))
STATUS = ("GET", "/status", None)

# A command that copies a login file, or ca.pem, to a client's machine.
DELIVERS = re.compile(r"(ssh|scp) .*\.pem\b")


class Computer(BootedComputer):
    JOURNAL = ("-u", "raftexample", "-u", "raftexample-backup")
    is_from_source = False

    def enter(self, command, shown=None, status=0):
        if DELIVERS.match(command):
            self.test.deliveries.add(command)
        try:
            return super().enter(command, shown, status)
        except AssertionError as failure:
            # The log that the runner keeps lags behind, so it may lack the last words of a node.
            failure.add_note(self.terminal.run("journalctl --sync; journalctl -u raftexample -n 20")[1])
            raise

    def install(self):
        self.type(packages.MAKE + "install" if self.is_from_source else "dpkg -i " + self.test.package)

    def erase(self):
        """Leave nothing of raftexample, as on a machine that was set up from scratch."""
        self.switch_off()
        self.type(packages.MAKE + "uninstall" if self.is_from_source else "dpkg --purge raftexample")
        self.type("rm -rf /etc/raftexample /etc/default/raftexample* /var/lib/raftexample* && userdel raftexample")

    def switch_off(self):
        self.type("systemctl kill --signal=KILL raftexample; systemctl stop raftexample")

    def lose_disk(self):
        self.switch_off()
        self.type("find /var/lib/raftexample -mindepth 1 -delete")

    def times_logged(self, text):
        return self.type("journalctl -u raftexample -n all").count(text)

    def wait_logged(self, text, times_before):
        wait_for(lambda: self.times_logged(text) > times_before, "%s to say: %s" % (self.address, text))

    def wait_shown(self, block, text):
        """Type a block until its output contains the text."""
        wait_for(lambda: text in self.type(block), "%s in the output of: %s" % (text, block))


class Company(Jobs):
    COMPUTER = Computer

    def setUp(self):
        self.new, self.former = [], []
        self.deliveries = set()
        super().setUp()
        del self.own_values["10.0.0."]
        self.random = random.Random(SEED)
        self.n_machines = 20  # the machines of the clients have lower numbers
        self.n_checks = 0
        self.removed_logins = []
        self.is_encrypted = False

        # For each job that a guide has set up, a function that checks whether it still works.
        self.job_checks = []
        # Programs of others read their logins and our addresses only when they start. For each of them,
        # this has a function that writes its settings, and restarts it.
        self.restarts = {}

        self.in_network = self.enterContext(ThreadPoolExecutor(1, initializer=self.network.network.enter))
        self.package = self.dir + "/raftexample.deb"
        packages.pack(None, BINARY, "1", self.package)
        self.you.install()
        self.you.type(packages.MAKE + "install-doc PREFIX=/usr")  # our package has no manual
        self.add_app_hosts()
        self.start_bucket()

    # --- machines ---

    def filled_in(self, text, own_values=None):
        roles = {str(n): computer.address for n, computer in enumerate(self.three + self.new, 1)}
        return re.sub(
            r"\b10\.0\.0\.(\d+)", lambda m: roles.get(m[1], "10.77.0." + m[1]), super().filled_in(text, own_values)
        )

    def install_package(self, computer):
        """Every other machine gets make install in place of the package."""
        computer.is_from_source = computer.namespace.id % 2 == 0
        computer.install()

    def prepare_new_machines(self, count, *settings):
        for _ in range(count):
            self.n_machines += 1
            self.new.append(self.prepare_new_machine(self.n_machines))
        for computer in self.new:
            for lines in settings:
                computer.add_settings(lines)

    def roles(self):
        """Return "voter" or "non-voter" by the address of each member."""
        table = self.you.terminal.run("raftexample member list")[1].replace(" leader ", " voter ")
        return dict(re.findall(r"(10\.77\.0\.\d+) +(\S+) ", table))

    def wait_for_members(self, voters, copies=()):
        expected = {computer.address: "non-voter" if computer in copies else "voter" for computer in (*voters, *copies)}
        wait_for(lambda: self.roles() == expected, "the members %s" % expected, 120)

    def keep_members(self, three):
        """End a change of machines, and tell the clients, as members.md says."""
        self.former += [computer for computer in self.three + self.new if computer not in three]
        self.three, self.new = three, []
        self.connect()
        self.wait_for_members(three)
        self.issue_logins_again()

    # --- clients ---

    def hand_out_logins(self):
        """Copy the present login files to all places to which a guide has copied them."""
        for command in sorted(self.deliveries):
            self.you.enter(command)

    def issue_logins_again(self):
        """Our own commands must notice their new files without a restart."""
        delivered = set(re.findall(r"([\w-]+)\.pem", " ".join(self.deliveries))) - {"ca"}
        for name in sorted({"shop", "billing", "pipeline"} | delivered):
            self.you.type("raftexample user add " + name)
        self.hand_out_logins()
        for restart in self.restarts.values():
            restart()

    def keep_running(self, name, restart):
        self.restarts[name] = restart
        restart()

    @contextlib.contextmanager
    def api_server_stopped(self):
        """kubernetes-store.md demands this for a restore."""
        restart = self.restarts.get("kube-apiserver")
        if restart:
            self.hosts[1].type("systemctl stop kube-apiserver")
        yield
        if restart:
            restart()

    def remember_as_removed(self, login):
        """Keep a copy of a login file that works now, and that the caller is about to end."""
        copy = "removed-%d.pem" % len(self.removed_logins)
        self.you.type("cp %s %s" % (login, copy))
        self.you.type("raftexample get /shop/title --login " + copy)
        self.removed_logins.append(copy)

    def remove_a_colleague(self):
        name = "colleague%d" % len(self.removed_logins)
        self.you.type("raftexample user add %s --read /shop/" % name)
        self.remember_as_removed(name + ".pem")
        self.you.type("raftexample user remove " + name)

    # --- what must hold ---

    def answer(self, computer, port, request, login=None, has_tls=True):
        """Return the status of the response, or None if the machine sends none."""
        if has_tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # strangers have no ca.pem
            if login:
                context.load_cert_chain(os.path.join(self.you.root, login))
            connection = http.client.HTTPSConnection(computer.address, port, timeout=30, context=context)
        else:
            connection = http.client.HTTPConnection(computer.address, port, timeout=30)

        def ask():
            with contextlib.closing(connection):
                try:
                    connection.request(*request)
                    return connection.getresponse().status
                except ConnectionError, ssl.SSLError, http.client.BadStatusLine:
                    return None

        return self.in_network.submit(ask).result()

    def check_refusals(self, computer, refusals):
        """`refusals` are the answers that the client port may give to a client without a login."""

        def expect(answers, *question, **options):
            self.assertIn(self.answer(computer, *question, **options), answers, (computer.address, question, options))

        for request in REQUESTS:
            expect(refusals, CLIENT_PORT, request)
            expect((None, 400), CLIENT_PORT, request, has_tls=False)
            expect((None, 404, 405, 503), METRICS_PORT, request, has_tls=False)
        for request in (READ, STATUS):
            expect((None,), PEER_PORT, request)
            expect((None, 403), PEER_PORT, request, "shop.pem")
            expect((None, 400), PEER_PORT, request, has_tls=False)
        # A login of an earlier secret already fails in the handshake.
        for login in self.removed_logins:
            expect((None, *refusals), CLIENT_PORT, READ, login)

    def check_closed(self, serving):
        """The machines of `serving` must answer a valid login. The others may be off, or wait."""
        for computer in self.three + self.new + self.former:
            if computer in serving:
                self.assertEqual(self.answer(computer, CLIENT_PORT, READ, "shop.pem"), 200, computer.address)
            self.check_refusals(computer, (401,) if computer in serving else (None, 401, 503))

    def check_backups(self, serving):
        """We cannot wait for midnight, so we start the timer's service. Your own computer keeps the
        last of these backups as daily.backup."""
        for computer in serving:
            computer.type("systemctl is-enabled %s && systemctl is-active %s" % (TIMER, TIMER))
            computer.type("systemctl start raftexample-backup")
            computer.type("cp $(ls -t %s/* | head -n 1) %s/daily.backup" % (BACKUPS, self.you.root))
            self.assertIn(self.mark(), self.you.type("raftexample export daily.backup /mark"))
            self.assertEqual(self.you.succeeds("head -c 18 daily.backup | grep age-encryption"), self.is_encrypted)

    def mark(self):
        """Return what the last check has written, which no guide may lose."""
        return "check-%d-done" % self.n_checks

    def write_mark(self):
        self.n_checks += 1
        self.you.type("raftexample put /mark " + self.mark())

    def check_cluster(self, serving):
        self.check_closed(serving)
        self.you.type("$ raftexample get /mark\n" + self.mark())
        self.remove_a_colleague()
        self.write_mark()
        self.check_backups(serving)

    def check_everything(self):
        self.you.type(blocks("troubleshooting.md", "A disk is lost")[-1])  # all three members are up
        self.check_cluster(self.three)
        for check in self.job_checks:
            check()
