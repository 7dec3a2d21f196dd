"""Follow the guides one after the other on one cluster, in a random order, under real systemd.

A guide finds whatever the earlier ones have left: other machines, another secret, an archive, restored
data, and jobs that run. After each guide, we check that

- every machine that ever had a node refuses clients without a login, and all logins that were removed,
- the daily backups work on every member, and
- all jobs that earlier guides have set up still work.

We type the blocks as printed, and play only ssh, scp and the bucket. company.py has the machines and the
checks, and left_out.py the procedures that we do not follow.

All guides in a row take long, so two companies share them. SEED chooses who gets which, and their order.
With EFFORT=2 or more, each company follows all. To follow only some guides, name them in their order, as
in GUIDES="archive move restore_archive".
"""

import json
import os
import pathlib
import random
import re
import shutil
import time
import unittest

import pytest

from tests.faults.together.company import Company
from tests.lib.python import booted, cached
from tests.lib.python.settings import SEED, time_for
from tests.lib.python.waiting import wait_for
from tests.process import printed
from tests.process.guides import blocks, follows

# kubeadm does not run here, so we give the values of its configuration to the API server ourselves.
# We kill it, because its orderly shutdown can take a minute.
API_SERVER = """[Service]
WorkingDirectory=/etc/kubernetes
ExecStart=/usr/local/bin/kube-apiserver --etcd-servers={endpoints} --etcd-cafile={caFile} --etcd-certfile={certFile} \\
    --etcd-keyfile={keyFile} --cert-dir=. --token-auth-file=tokens --advertise-address=10.0.0.12 \\
    --service-cluster-ip-range=192.0.2.0/24 --endpoint-reconciler-type=none --service-account-issuer=https://test \\
    --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key
KillSignal=SIGKILL
"""
ASK_API_SERVER = "curl -fsk -H 'Authorization: Bearer word' https://10.0.0.12:6443"
PROMETHEUS = (
    "[Service]\nWorkingDirectory={}\nExecStart=prometheus --config.file=prometheus.yml --storage.tsdb.path=series\n"
)

# We have no terminal at which a restore could ask about the logins of a backup.
IN_A_SCRIPT = {"raftexample restore": "raftexample restore --old-logins"}

# For each guide, the names of those that must come before it.
GUIDES = {}


def prepare():
    cached.use_conda("coredns")
    cached.use_conda("kubernetes-server")


def guide(after=()):
    def register(method):
        GUIDES[method.__name__] = set(after)
        return method

    return register


def random_order(generator):
    order = []
    while ready := [name for name, before in GUIDES.items() if name not in order and before <= set(order)]:
        order.append(generator.choice(ready))
    assert len(order) == len(GUIDES), "a guide comes after one that does not exist"
    return order


def share_of(company):
    """Return the guides of company 0 or 1, with those that must come before them."""
    shuffled = random.Random(SEED).sample(sorted(GUIDES), len(GUIDES))
    share = set(shuffled[company::2] if time_for(1) == 1 else shuffled)
    while missing := set().union(*(GUIDES[name] for name in share)) - share:
        share |= missing
    return share


@unittest.skipIf(booted.MISSING, booted.MISSING)
@pytest.mark.needs(
    "age", "busybox", "cron", "dh_installsystemd", "dig", "etcdctl", "nginx", "pgrep", "ping", "prometheus"
)
class Together(Company):
    has_further_rights = False  # shop has got the right that config.md grants

    def test_first_company(self):
        self.follow_guides(0)

    def test_second_company(self):
        self.follow_guides(1)

    def follow_guides(self, company):
        prepare()
        self.random.seed("%d %d" % (SEED, company))
        share = share_of(company)
        order = [name for name in random_order(self.random) if name in share]
        order = os.environ.get("GUIDES", "").split() or order
        print("    SEED=%d GUIDES='%s'" % (SEED, " ".join(order)))
        for name in ("first_day", *order):
            print("    %s %s" % (time.strftime("%T"), name), flush=True)
            self.random.shuffle(self.three)
            getattr(self, name)()
            self.check_everything()

    @follows("run.md", "Make a secret", "Start the nodes", "Connect", "Bootstrap the cluster", "Give out login files")
    @follows("backup.md", "Daily backups")
    def first_day(self):
        self.set_up_three()
        self.give_out_logins()
        self.three[0].type(*blocks("backup.md", "Daily backups"))
        self.write_mark()

    # --- the jobs ---

    @guide()
    @follows("config.md", "Import the files", "Keep the files on a machine up to date", "Take a deployment back")
    @follows("config.md", "Know which commit is where")
    def configuration(self):
        def check():
            self.you.type("echo %s >infra/config/shop/app.yaml" % self.mark())
            self.you.type(printed.steps(blocks("config.md", "Import the files")[1])[1][0])
            self.wait_for_output(self.hosts[0], "$ cat /run/shop/loaded\n" + self.mark())

        self.deploy_configuration()
        self.report_commits()
        self.has_further_rights = True
        self.job_checks.append(check)

    def check_web_is_followed(self, question, without_web):
        """Stop and start the service `web`. The block `question` must succeed while it runs. While it is
        stopped, the command `without_web` must succeed on the machine of nginx and CoreDNS."""
        self.wait_for_output(self.you, question)
        self.hosts[0].type("systemctl stop web")
        self.wait_for_output(self.hosts[1], without_web)
        self.hosts[0].type("systemctl reset-failed && systemctl start web")
        self.wait_for_output(self.you, question)

    @guide()
    @follows("services.md", "Register a service", "Feed nginx")
    def nginx(self):
        self.feed_nginx()
        self.job_checks.append(
            lambda: self.check_web_is_followed(
                blocks("services.md", "Feed nginx")[-1], "test ! -s /etc/nginx/web.servers"
            )
        )

    def records(self, kind):
        """Return the data of each record of web.internal, without the name of an SRV record's host."""
        output = self.you.type("dig @10.0.0.12 +noall +answer web.internal %s || true" % kind)
        records = [line.split() for line in output.splitlines() if line and not line.startswith(";")]
        return sorted(record[4 if kind == "A" else 6] for record in records)

    def check_records(self):
        """CoreDNS serves all instances, also while a member is down. A wrong value makes the whole name fail."""
        self.you.type("""raftexample put /dns/internal/web/other '{"host":"192.0.2.1","port":8080,"ttl":5}'""")
        wait_for(lambda: self.records("A") == [self.hosts[0].address, "192.0.2.1"], "both addresses")
        self.assertEqual(self.records("SRV"), ["8080"] * 2)

        self.three[0].type("systemctl stop raftexample")
        self.hosts[0].type("systemctl stop web")
        wait_for(lambda: self.records("A") == ["192.0.2.1"], "one address")

        self.you.type("raftexample put /dns/internal/web/wrong 192.0.2.2")
        wait_for(lambda: self.records("A") == [], "the name to fail")

        self.you.type("raftexample del /dns/internal/web/wrong && raftexample del /dns/internal/web/other")
        self.three[0].type("systemctl start raftexample")
        self.hosts[0].type("systemctl reset-failed && systemctl start web")

    @guide()
    @follows("services.md", "Find services through DNS")
    def coredns(self):
        *_, corefile, question = blocks("services.md", "Find services through DNS")

        def restart():
            self.hosts[1].write("/etc/coredns/Corefile", corefile)
            self.hosts[1].type("systemctl restart coredns")

        self.feed_coredns()
        self.check_records()
        self.restarts["coredns"] = restart
        self.job_checks.append(
            lambda: self.check_web_is_followed(question, "dig @10.0.0.12 web.internal | grep NXDOMAIN")
        )

    @guide()
    @follows("locks.md", "Run a job under a lock", "Run a cron job once")
    def cron(self):
        def check():
            """The next run is due only in ten minutes, so we take another lock with the job's login."""
            for host in self.hosts:
                host.type(*blocks("locks.md", "Run a job under a lock"), {"billing.pem": "/etc/billing/billing.pem"})

        self.run_a_cron_job_once()
        self.job_checks.append(check)

    @guide(after=["cron"])
    @follows("locks.md", "Break a stuck lock")
    def stuck_lock(self):
        lock = "raftexample lock /billing/locks/invoices --login billing.pem "
        self.you.type(lock + "--timeout 0 --at-least 10m -- true || test $? = 124")
        self.you.type(lock + "--timeout 0 -- true", status=124)
        for host in self.hosts:
            host.type("systemctl stop cron")
        self.you.type(*blocks("locks.md", "Break a stuck lock"))
        self.you.type(lock + "--timeout 1m -- true")

    @guide()
    @follows("locks.md", "Elect a leader")
    def leader(self):
        def check():
            def holder_runs_the_mailer():
                holder = self.you.terminal.run(blocks("locks.md", "Elect a leader")[-1].strip())[1]
                return any(host.name in holder and host.n_mailers() for host in self.hosts)

            wait_for(holder_runs_the_mailer, "a mailer", 90)
            self.assertEqual(self.traces("overlaps"), [])

        self.elect_a_leader()
        self.job_checks.append(check)

    def check_each_endpoint(self, control_plane, configuration):
        """The API server would not tell us if only some of its endpoints work."""
        values = dict(re.findall(r"(\w+): (.+)", self.filled_in(configuration)))
        etcdctl = "etcdctl --cacert {caFile} --cert {certFile} --key {keyFile}".format(**values)
        for endpoint in json.loads(values["endpoints"]):
            control_plane.type(f"$ {etcdctl} --endpoints={endpoint} get /greeting\n/greeting\nhello")

    @guide()
    @follows("kubernetes-store.md", "Connect the API servers")
    def kubernetes(self):
        setting, login, configuration = blocks("kubernetes-store.md", "Connect the API servers")
        control_plane = self.hosts[1]

        def restart():
            values = dict(re.findall(r"(\w+): (.+)", self.filled_in(configuration)))
            values["endpoints"] = ",".join(json.loads(values["endpoints"]))
            control_plane.save_unit("kube-apiserver", API_SERVER.format(**values))
            control_plane.type("systemctl daemon-reload && systemctl restart kube-apiserver")

        def check():
            self.wait_until_succeeds(ASK_API_SERVER + "/readyz")
            self.you.type(ASK_API_SERVER + """/api/v1/namespaces --json '{"metadata":{"name":"%s"}}'""" % self.mark())
            self.assertIn(self.mark(), self.you.type("raftexample ls /registry/namespaces/"))

        self.restart_one_at_a_time(setting)
        self.you.type(login, {"10.0.0.4": control_plane.address})
        self.check_each_endpoint(control_plane, configuration)
        control_plane.install_program(shutil.which("kube-apiserver"), "/usr/local/bin/kube-apiserver")
        control_plane.write("/etc/kubernetes/tokens", "word,admin,1,system:masters\n")
        control_plane.type("openssl genrsa -out /etc/kubernetes/accounts.key 2048")
        self.keep_running("kube-apiserver", restart)
        self.job_checks.append(check)

    # --- secure.md ---

    @guide()
    @follows("secure.md", "Users", "Refusals", "Replace a login file")
    def replace_login(self):
        add, use = blocks("secure.md", "Users")
        if self.has_further_rights:
            self.assertIn("nothing was changed", self.you.type(add, status=1))
        else:
            self.you.type(add)
        self.assertEqual(self.you.type(use), "/shop/title\nWelcome\n")
        self.assertIn(
            self.filled_in(*blocks("secure.md", "Refusals")).strip(),
            self.you.type("raftexample put /billing/vat 0 --login shop.pem", status=1),
        )
        add_again, end_old = blocks("secure.md", "Replace a login file")
        self.remember_as_removed("shop.pem")
        self.you.type(add_again)
        for login in (self.removed_logins[-1], "shop.pem"):
            self.you.type("raftexample get /shop/title --login " + login)
        self.hand_out_logins()
        self.you.type(end_old)

    @guide()
    @follows("secure.md", "Change rights", "See who has access")
    def change_rights(self):
        grant, revoke = self.filled_in(*blocks("secure.md", "Change rights")).splitlines()
        (list_rights,) = blocks("secure.md", "See who has access")
        read = "raftexample get /prices/tea --login shop.pem"
        self.you.type("raftexample put /prices/tea 3")
        self.you.type(grant)
        self.you.type(read)
        self.assertIn("/prices/", self.you.type(list_rights))
        self.you.type(revoke)
        self.you.type(read, status=1)
        self.assertNotIn("/prices/", self.you.type(list_rights))

    @guide()
    @follows("secure.md", "Remove a user")
    def remove_user(self):
        """The shop's login has leaked, so the team gets a new one under the same name."""
        self.remember_as_removed("shop.pem")
        self.you.type(*blocks("secure.md", "Remove a user"))
        self.you.type(blocks("secure.md", "Users")[0])
        self.hand_out_logins()

    @guide()
    @follows("secure.md", "Replace the secret")
    def replace_secret(self):
        def install(block):
            before = [computer.times_logged("reloaded the secret") for computer in self.three]
            self.type_for_each(block)
            for computer, n in zip(self.three, before, strict=True):
                computer.wait_logged("reloaded the secret", n)
            self.you.type("raftexample put /shop/title Welcome --login shop.pem")

        create, trust, issue_again, sign, drop = blocks("secure.md", "Replace the secret")
        self.remember_as_removed("shop.pem")
        self.you.type("cp cluster.secret former.secret && cp billing.pem old-billing.pem")
        self.you.type(create)
        install(trust)
        self.you.type(issue_again)
        self.issue_logins_again()
        install(sign)
        self.you.type(drop)
        install(blocks("run.md", "Make a secret")[1])
        self.you.type("raftexample get /greeting --secret former.secret", status=1)
        self.you.type("raftexample put /billing/vat 19 --login old-billing.pem", status=1)

    # --- members.md and sites.md ---

    @guide()
    @follows("members.md", "Prepare a new machine", "Grow", "Non-voters that are not listed", "Shrink")
    def grow_and_shrink(self):
        members, start, wait = blocks("members.md", "Grow")
        self.prepare_new_machines(2, members)
        self.you.type(start)
        self.wait_for_members(self.three, copies=self.new)
        self.you.type(*blocks("members.md", "Non-voters that are not listed"))
        self.wait_for_members(self.three + self.new[:1], copies=self.new[1:])
        self.restart_one_at_a_time(members)
        self.you.type(wait)
        five = self.three + self.new
        self.wait_for_members(five)
        self.issue_logins_again()
        self.check_cluster(five)

        members, switch_off = blocks("members.md", "Shrink")
        self.random.shuffle(five)
        self.three, self.new = five[:3], five[3:]
        self.connect()
        self.restart_one_at_a_time(members, five)
        self.wait_for_members(self.three)
        self.check_cluster(self.three)
        self.check_closed(self.three)  # the nodes that have left still run, and have missed a removal
        self.type_for_each(switch_off, self.new, "10.0.0.4")
        self.keep_members(self.three)

    @guide(after=["archive"])
    @follows("members.md", "Replace a member")
    def replace_member(self):
        members, replace = blocks("members.md", "Replace a member")
        *others, dead = self.three
        self.you.type("raftexample user add missed --read /shop/")
        self.remember_as_removed("missed.pem")
        self.you.type("raftexample get 10.0.0.3:12380 /mark")  # so the third machine knows this user
        dead.switch_off()
        self.wait_until_succeeds("raftexample user remove missed")
        self.prepare_new_machines(1, members)
        self.you.type(replace)
        self.restart_one_at_a_time(members, others)
        # The new machine also has the settings that other guides have added to the old ones.
        self.new[0].type("raftexample archive s3://backups/config --env-file /etc/default/raftexample")

        # Somebody switches the old machine on, with its old data and users. It joins as a copy.
        dead.type("systemctl start --no-block raftexample")
        self.check_closed(others + self.new)
        self.wait_for_members(others + self.new, copies=[dead])
        self.wait_until_succeeds("raftexample get 10.0.0.3:12380 /mark")
        self.check_closed(self.three + self.new)
        self.type_for_each(*blocks("members.md", "Remove a non-voter"), [dead], "10.0.0.4")
        self.keep_members(others + self.new)

    @guide()
    def replace_at_same_address(self):
        machine = self.three[2]
        machine.erase()
        machine.install()
        for block in blocks("members.md", "Prepare a new machine"):
            self.type_for_each(block, [machine], "10.0.0.4")
        self.start_nodes([machine])

    @guide()
    @follows("members.md", "Move the whole cluster")
    def move(self):
        members, move, connect = blocks("members.md", "Move the whole cluster")
        self.prepare_new_machines(3, members)
        self.you.type(move)
        self.you.type(connect)
        self.keep_members(self.new)
        for host in self.hosts:  # these know only the old addresses
            host.type("systemctl try-restart $(cd /etc/systemd/system && grep -ls RAFTEXAMPLE_LOGIN *) web.service")

    def add_copy(self):
        members = blocks("members.md", "Grow")[0].replace(",https://10.0.0.5:12379", "")
        self.prepare_new_machines(1, members, *blocks("sites.md", "Two sites"))
        self.start_nodes(self.new)
        self.restart_one_at_a_time(members)
        self.wait_for_members(self.three, copies=self.new)
        self.check_cluster(self.three + self.new)

    def remove_copy(self):
        self.you.type(*blocks("members.md", "Remove a non-voter"))
        self.restart_one_at_a_time(blocks("members.md", "Shrink")[0])
        self.keep_members(self.three)

    @guide()
    @follows("members.md", "Remove a non-voter")
    @follows("sites.md", "Two sites", "Switch to the second site", "The main site returns")
    def second_site(self):
        self.add_copy()
        with self.api_server_stopped():
            self.switch_to(*self.new)
            self.check_cluster(self.new)

            empty, start, demote = blocks("sites.md", "The main site returns")
            self.type_on_all(empty)
            self.type_on_all(start)
            self.you.type(demote)
        self.wait_for_members(self.three, copies=self.new)
        self.check_cluster(self.three + self.new)
        self.remove_copy()

    # --- backup.md ---

    @guide()
    @follows("backup.md", "The archive")
    def archive(self):
        setting, verify = blocks("backup.md", "The archive")
        self.restart_one_at_a_time(setting)
        wait_for(lambda: any("base" in name for name in self.bucket.objects.copy()), "a full backup")
        self.you.type(verify)

    @guide(after=["archive"])
    @follows("backup.md", "Turn on encryption")
    def encryption(self):
        create, install, setting, verify, decrypt = blocks("backup.md", "Turn on encryption")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        wait_for(self.keys_in_use, "an encrypted full backup")
        self.you.type(verify)
        self.is_encrypted = True

        self.you.type("raftexample put /config/password swordfish")
        self.wait_archived("swordfish")
        text = ""
        for name, content in self.bucket.objects.copy().items():
            if "-age-" in name:
                pathlib.Path(self.you.root, "FILE").write_bytes(content)
                text += self.you.type(decrypt, {"zcat": "zcat | tr -cd A-Za-z"})
        self.assertIn("Welcome", text)
        self.assertIn("swordfish", text)

        self.you.type("raftexample backup encrypted.backup")
        self.check_backups(self.three[:1])
        for file in ("encrypted.backup", "daily.backup"):
            self.you.type("age -d -i archive.key %s | grep -a swordfish >/dev/null" % file)
        self.assertIn("swordfish", self.you.type(blocks("troubleshooting.md", "Keys are wrong")[0]))
        self.restore_archive()
        self.you.type("$ raftexample get /config/password\nswordfish")

    @guide(after=["encryption"])
    @follows("backup.md", "Replace the key")
    def replace_key(self):
        add, install, check, remove = blocks("backup.md", "Replace the key")
        (old,) = self.keys_in_use()
        self.you.type(add)
        self.type_for_each(install)
        for computer in self.three:
            self.restart_one_at_a_time(computers=[computer])
            self.write_mark()
            self.wait_archived(self.mark())
        (new,) = wait_for(lambda: self.keys_in_use() - {old}, "a full backup with the new key")
        self.assertIn(old, self.you.type(check, status=1))

        for name in self.bucket.objects.copy():
            if "-age-" + new not in name:
                self.bucket.objects.pop(name, None)  # as if it had expired
        self.you.type(check)
        self.you.type(remove)
        self.type_for_each(install)
        self.restart_one_at_a_time()
        self.write_mark()
        self.wait_archived(self.mark())

    @guide(after=["replace_key"])
    @follows("backup.md", "Turn off encryption")
    def no_encryption(self):
        self.type_on_all(*blocks("backup.md", "Turn off encryption"))
        self.restart_one_at_a_time()
        self.you.type("unset RAFTEXAMPLE_ARCHIVE_KEY")
        self.own_values["s3://backups/config"] = "s3://backups/plain"
        self.is_encrypted = False
        self.write_mark()
        self.wait_archived(self.mark())

    @guide(after=["archive"])
    @follows("backup.md", "Back up", "Restore")
    def restore_backup(self):
        for block in blocks("backup.md", "Back up"):
            self.you.type(block, {"checksum": "encrypted, checksum"} if self.is_encrypted else None)
        set_aside, _, start, wait = blocks("troubleshooting.md", "All machines are lost")
        with self.api_server_stopped():
            self.type_on_all(set_aside)
            self.you.type("scp cluster.backup 10.0.0.1:")
            self.three[0].type(*blocks("backup.md", "Restore"), IN_A_SCRIPT)
            self.type_on_all(start)
            self.you.type(wait)

    @guide(after=["archive"])
    @follows("backup.md", "Restore automatically")
    def restore_automatically(self):
        self.restart_one_at_a_time(*blocks("backup.md", "Restore automatically"))
        self.wait_archived(self.mark())
        with self.api_server_stopped():
            for computer in self.three:
                computer.lose_disk()
            self.start_nodes()
            self.you.type("raftexample status --wait")

    # --- troubleshooting.md ---

    @guide(after=["archive"])
    @follows("troubleshooting.md", "All machines are lost")
    def restore_archive(self):
        self.wait_archived(self.mark())
        with self.api_server_stopped():
            self.restore_all_machines()

    @guide()
    def restore_on_new_machines(self):
        """Only the last daily backup is left, and the files that "Keep the settings too" lists."""
        set_aside, restore, start, wait = blocks("troubleshooting.md", "All machines are lost")
        kept = self.you.root + "/kept.tar"
        self.three[0].type("tar -cC /etc -f %s raftexample default/raftexample default/raftexample-backup" % kept)
        with self.api_server_stopped():
            for computer in self.three:
                computer.erase()
            for computer in self.three:
                computer.install()
                computer.type("tar -xC /etc -f " + kept)
            self.type_on_all(set_aside)
            self.you.type("scp daily.backup 10.0.0.1:")
            self.three[0].type(restore, {"s3://backups/config": "daily.backup", **IN_A_SCRIPT})
            self.type_on_all(start)
            self.you.type(wait)

    @guide()
    @follows("troubleshooting.md", "A node is down", "A node does not start", "A node reaches no majority")
    @follows("monitoring.md", "The log")
    def node_down(self):
        for computer, heading in zip(self.three[:2], ("A node is down", "A node does not start"), strict=True):
            read_log, start = blocks("troubleshooting.md", heading)
            computer.switch_off()
            computer.type("mv /etc/raftexample/secret /etc/raftexample/away\n! systemctl start raftexample")
            for block in (read_log, *blocks("monitoring.md", "The log")):
                computer.wait_shown(block, "/etc/raftexample/secret")
            computer.type("mv /etc/raftexample/away /etc/raftexample/secret")
            computer.type(start)
            self.you.type("raftexample status --wait")

        cut_off = self.three[0]
        ask_another = self.filled_in(*blocks("troubleshooting.md", "A node reaches no majority")).strip()
        cut_off.namespace.link(False)
        self.wait_until_succeeds("%s | grep 'Member %s is down'" % (ask_another, cut_off.address))
        cut_off.namespace.link(True)

    @guide()
    @follows("troubleshooting.md", "A disk is lost")
    def lost_disk(self):
        empty, wait = blocks("troubleshooting.md", "A disk is lost")
        self.three[0].lose_disk()
        self.three[0].type(empty)
        self.you.type(wait)

    @guide()
    @follows("troubleshooting.md", "The majority is lost")
    def lost_majority(self):
        empty, recover, wait = blocks("troubleshooting.md", "The majority is lost")
        survivor, *lost = self.three
        self.you.type("raftexample get 10.0.0.1:12380 /mark")  # the survivor has all that we will ask for
        advised = survivor.times_logged("--in-place")
        with self.api_server_stopped():
            for computer in lost:
                computer.lose_disk()
            self.type_on_all(empty, lost)
            survivor.wait_logged("--in-place", advised)
            survivor.type(recover)
            self.you.type(wait)

    @guide(after=["archive"])
    @follows("troubleshooting.md", "Keys are wrong")
    @follows("backup.md", "Look before you restore")
    def wrong_keys(self):
        self.you.type("raftexample put /config/size right")
        moment = self.you.type("sleep 1 && date '+%F %T' && sleep 1").strip()
        changes, *undos = blocks("troubleshooting.md", "Keys are wrong")
        for n, undo in enumerate(undos):
            self.you.type("raftexample put /config/size wrong%d" % n)
            self.wait_archived("wrong%d" % n)
            self.assertIn("right -> wrong%d" % n, self.you.type(changes))
            self.you.type(undo, {"14:02": "'%s'" % moment})
            self.you.type("$ raftexample get /config/size\nright")

        view, read = blocks("backup.md", "Look before you restore")
        self.you.terminal.type(self.filled_in(view, {"2026-12-21 14:02": moment}).strip() + " >view.log 2>&1 &")
        self.wait_until_succeeds("grep /#token= view.log")
        self.you.type(read, {"TOKEN": re.search(r"/#token=(\S+)", self.you.type("cat view.log"))[1]})
        self.you.type("kill $! && wait")

    @guide()
    @follows("troubleshooting.md", "The store is full")
    def full_store(self):
        list_folders, delete, end_lease, limit = blocks("troubleshooting.md", "The store is full")
        put = "head -c 500000 /dev/zero | raftexample put "
        self.restart_one_at_a_time("RAFTEXAMPLE_MAX_DATA=8MiB\n")
        lease = self.you.type(end_lease.partition("ctl lease list")[0] + "ctl lease grant 3600").split()[1]
        self.you.type("ctl put /leased 1 --lease " + lease)

        self.assertIn("--max-data", self.you.type("for n in $(seq 50); do %s /old/$n || break; done 2>&1" % put))
        self.assertIn("/old/", self.you.type(list_folders))
        self.you.type(delete)
        self.you.type(end_lease, {"LEASE-ID": lease})
        self.you.type("raftexample get /leased --exit-code", status=3)
        self.restart_one_at_a_time(limit)

    @guide()
    @follows("troubleshooting.md", "Writes are slow")
    def slow_writes(self):
        status, read_log, ping, ticks = blocks("troubleshooting.md", "Writes are slow")
        leader = self.computers[re.search(r"leader .* https://(.*):", self.you.type(status))[1]]
        leader.type(read_log)
        leader.type(ping)
        self.restart_one_at_a_time(ticks)

    def return_from_a_trial(self, computer):
        """Try the last backup on a member's machine, and then give it the settings of a member again."""
        computer.lose_disk()
        computer.type(
            "cp /etc/default/raftexample settings && sed -i '/^RAFTEXAMPLE_ARCHIVE=/d' /etc/default/raftexample"
        )
        computer.add_settings(
            "RAFTEXAMPLE_MEMBERS=https://%s:12379\nRAFTEXAMPLE_CLUSTER_NAME=trial\n"
            "RAFTEXAMPLE_PORT=12390\nRAFTEXAMPLE_IF_EMPTY=wait\n" % computer.address
        )
        self.you.type("scp daily.backup %s:cluster.backup" % computer.address)
        computer.type(*blocks("backup.md", "Restore"), IN_A_SCRIPT)
        computer.type("systemctl start raftexample")
        self.wait_until_succeeds("raftexample put %s:12390 /trial 1" % computer.address)
        computer.type("cp settings /etc/default/raftexample && systemctl restart raftexample")
        self.wait_until_succeeds("raftexample status 2>&1 | grep -e '--choose --force'")

    @guide()
    @follows("troubleshooting.md", "The data has diverged")
    def two_histories(self):
        """First we keep the data of the cluster, and then that of the trial."""
        example, status, empty, stop, choose, start, wait = blocks("troubleshooting.md", "The data has diverged")
        *others, trial = self.three
        self.return_from_a_trial(trial)
        self.assertIn(re.search("so the files .*?Keep", self.filled_in(example))[0], self.you.type(status, status=1))
        self.check_closed(others)
        trial.type(empty)
        self.you.type(wait)

        self.return_from_a_trial(trial)
        with self.api_server_stopped():
            self.type_on_all(stop, others)
            trial.type(choose, {"--choose": "--choose --force"})
            self.type_on_all(start, others)
            self.you.type(wait)
        self.you.type("$ raftexample get /trial\n1")

    # --- upgrade.md and monitoring.md ---

    @guide()
    @follows("upgrade.md", "Upgrade", "Rolling restart")
    def upgrade(self):
        """We install the same release again. tests/releases upgrades from the last one."""
        may_restart, restart, wait = blocks("upgrade.md", "Rolling restart")
        for computer in self.three:
            self.type_for_each(may_restart, [computer], "10.0.0.2")
            computer.install()
            computer.type(restart)
            self.you.type(wait)

    @guide()
    @follows("monitoring.md", "Prometheus")
    def prometheus(self):
        setting, configuration, check_files = blocks("monitoring.md", "Prometheus")

        def restart():
            self.you.write("prometheus.yml", "global: {scrape_interval: 1s}\n")
            self.you.write("prometheus.yml", configuration, "a")
            self.assertRegex(self.you.type(check_files), r"SUCCESS: \d+ rules found")
            self.you.type("systemctl restart prometheus")

        def healthy_targets():
            answer = self.you.terminal.run("curl -f http://127.0.0.1:9090/api/v1/targets")[1]
            return answer and [target["health"] for target in json.loads(answer)["data"]["activeTargets"]].count("up")

        self.restart_one_at_a_time(setting)
        self.you.write("/etc/systemd/system/prometheus.service", PROMETHEUS.format(self.you.root))
        self.you.type("systemctl daemon-reload")
        self.keep_running("prometheus", restart)
        self.job_checks.append(lambda: wait_for(lambda: healthy_targets() == 3, "the metrics of all nodes"))
