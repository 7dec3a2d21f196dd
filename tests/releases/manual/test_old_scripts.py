"""Scripts that follow the manual of the last release work as before, or fail and name a step of the changelog.

We run each script with the program of that release, and with the present one. Then we compare the exit
status, the output, and the keys that are left. The scripts come from the blocks of the old manual, or do
what its text describes.

A few defaults have changed on purpose, without making a script fail. If the old manual had promised
something else, the command must name the step on stderr.

Each run has a machine of its own, which is a pair of namespaces for the network and for processes. So
the ports are those of the manual, and nothing outlives the run.
"""

import collections
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

import old_manual
import printed
from cluster import BINARY, NO_SYSTEM_CAS, PATIENCE, ROOT
from released import OLD

MACHINE = ["unshare", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"]

PRELUDE = r"""
set -e -o pipefail
ip link set lo up
for n in 1 2 3; do ip addr add 10.0.0.$n/32 dev lo; done
mkdir -p etc/default etc/raftexample
url=http://127.0.0.1:12380

# Repeat a command until it succeeds, or until the newest background job has ended.
await() { until "$@" >/dev/null 2>&1; do kill -0 $! || return 1; sleep 0.05; done; }
await_node() { await curl -fk "${1:-$url}/health"; }

call() { curl -sS --fail-with-body "$@"; }
put() { call -X PUT -d "$2" "${@:3}" "$url$1"; }
keys() { curl -sf -H 'Accept: application/x-ndjson' $url/ || :; }
token() { echo "$1:$(printf %s $1 | sha256sum | cut -c 1-64) $2" >>etc/raftexample/tokens; }
"""

ONE_NODE = "raftexample --port 12380 2>node.log & await_node; export RAFTEXAMPLE_URL=127.0.0.1:12380\n"

# The reports of these commands are meant for people, so their words may change.
FOR_PEOPLE = re.compile(r"raftexample (import|status|backup) ")

Outcome = collections.namedtuple("Outcome", "status output errors keys_before keys")


def changes_in_all(rows):
    """Add up the rows of /times. It has one for each second, so their number depends on the machine's speed."""
    return '"changes":%s}' % [sum(column) for column in zip(*rows)]


def steady(text):
    """Remove what differs between any two runs."""
    text = re.sub(r"\d{4}-\d\d-\d\d[ T][\d:]{8}|\b1\d{9}\b", "TIME", text)
    text = re.sub(r'"rows":.*"changes":(.*)}', lambda found: changes_in_all(json.loads(found[1])), text)
    return re.sub(r'"ttl":\d+', '"ttl":N', text)


def run(program, setup, script):
    with tempfile.TemporaryDirectory() as home:
        os.symlink(program, home + "/raftexample")
        whole = "%s\n{ %s\n} >setup.log\nkeys >before\ntrap 'keys >after' EXIT\n%s" % (PRELUDE, setup, script)
        done = subprocess.run([*MACHINE, "bash", "-c", whole], cwd=home, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, errors="replace", timeout=60 * PATIENCE,
                              env={**NO_SYSTEM_CAS, "PATH": home + ":" + os.environ["PATH"], "HOME": home, "TZ": "UTC"})
        assert os.path.exists(home + "/after"), "the setup has failed with %s:\n%s" % (program, done.stderr)
        before, after = (steady(pathlib.Path(home, name).read_text()) for name in ("before", "after"))
        return Outcome(done.returncode, steady(done.stdout), done.stderr, before, after)


def step_of_changelog(heading):
    """Return the commands of a step, for a machine whose /etc is in the current directory."""
    step = printed.page("CHANGELOG.md").split("\n#### %s\n" % heading)[1].split("\n###")[0]
    block, = printed.blocks(step)
    return block.replace("/etc/", "etc/")


@unittest.skipIf(old_manual.MISSING, old_manual.MISSING)
class Case(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.tree = old_manual.unpack(cls)

    def blocks(self, page, heading):
        return printed.blocks(printed.parts(os.path.join(self.tree, page))[heading], None)

    def procfile(self):
        """Return the commands that start the three nodes of the README."""
        lines = re.findall(r"^raftexample\d: exec (.*)", printed.page(self.tree + "/Procfile"), re.M)
        return ("".join(line + " 2>>nodes.log &\n" for line in lines)
                + "for n in 1 2 3; do await_node http://127.0.0.1:${n}2380; done; raftexample status $url --wait\n")

    def run_both(self, setup, script):
        with ThreadPoolExecutor() as pool:
            old, new = pool.map(lambda program: run(program, setup, script), (OLD, BINARY))
        self.assertEqual(old.status, 0, "the script fails with the last release: " + old.output + old.errors)
        return old, new

    def assert_like(self, old, new):
        self.assertEqual(new.status, 0, new.output + new.errors)
        self.assertEqual(new.output, old.output)
        self.assertEqual(new.keys, old.keys)

    def same(self, script, setup=ONE_NODE):
        """Check that a script does the same with both releases."""
        with self.subTest(script):
            self.assert_like(*self.run_both(setup, script))

    def refused(self, step, script, setup=ONE_NODE, mended=None):
        """Check that a script now fails, names the step, and changes no key. `mended` is the script after
        that step, which must do what the script did with the last release."""
        with self.subTest(script):
            old, new = self.run_both(setup, script)
            self.assertNotEqual(new.status, 0, new.output)
            self.assertIn("CHANGELOG.md#%s)" % step, new.output + new.errors)
            self.assertEqual(new.keys, new.keys_before)
            if mended is not None:
                self.assert_like(old, run(BINARY, setup, mended))

    def noted(self, step, script, setup):
        """Check that a script which now does something else succeeds, but names the step on stderr."""
        with self.subTest(script):
            _, new = self.run_both(setup, script)
            self.assertEqual(new.status, 0, new.output + new.errors)
            self.assertIn("CHANGELOG.md#%s)" % step, new.errors)


class Pages(Case):
    """Type the blocks of a page, one after the other."""

    def session(self, text):
        script = ""
        for command, _ in printed.session(text):
            if "text/event-stream" in command:
                command += " -m 1 || [ $? = 28 ]"
            script += "%s%s\n" % (command, " >/dev/null" if FOR_PEOPLE.search(command) else "")
        return script

    def test_pages_for_clients(self):
        for name in "keys", "history", "import", "http-api", "monitoring", "etcd-api":
            self.same(self.session(printed.page("%s/docs/%s.md" % (self.tree, name))), self.procfile())

    def test_tutorial(self):
        text = printed.page(self.tree + "/docs/tutorial.md")
        self.same(self.session(text[text.index("## Start"):text.index("## Clean up")]), setup=":")

    def test_readme(self):
        add, remove = self.blocks("README.md", "Add and remove members")
        remove, _ = remove.split("$ ./raftexample member list")
        self.same("%s 2>>nodes.log &\nawait_node http://127.0.0.1:14380; raftexample status $url --wait >/dev/null\n%s\n"
                  "await curl -f http://127.0.0.1:12379/members; curl http://127.0.0.1:12379/members | jq -c 'map(.id)'"
                  % (add.strip(), "\n".join(command for command, _ in printed.steps(remove))),
                  self.procfile() + "put /my-key bar")


class Jobs(Case):
    """The units, cron lines and recipes of locks.md."""

    def examples(self, heading):
        return [block.strip() for block in self.blocks("docs/locks.md", heading)]

    def with_recipes(self):
        return self.procfile() + "cp %s/docs/recipes.sh .\n%s\n" % (self.tree, *self.examples("Recipes for curl"))

    def test_cron_lines(self):
        report, cleanup = self.examples("Run a job under a lock")
        self.same(report + "; wc -l <report.txt")
        self.same(cleanup + "; wc -l <cleanup.txt")
        self.same(cleanup + " || echo $?; test ! -e cleanup.txt", ONE_NODE + "put /locks/cleanup other -H 'X-TTL: 1h'")
        self.same("raftexample lock /l -- sh -c 'test $RAFTEXAMPLE_FENCE -gt 0 && exit 7' || echo $?")

    def test_unit_of_a_leader(self):
        unit, = self.examples("Elect a leader")
        command = re.search("ExecStart=/usr/bin/(.*)", unit)[1].replace("/usr/local/bin/mailer", "echo mail")
        self.same(command)
        self.refused("give-a-url", command, "raftexample 2>node.log & url=http://127.0.0.1:9121; await_node",
                     mended=step_of_changelog("Give a URL") + command)

    def test_watch_keeps_a_file(self):
        watch, = self.examples("Run a command after changes")
        self.same(watch + " &\nawait test -e app.jsonl; put /config/size large; await grep large app.jsonl; cat app.jsonl")

    def test_copy_of_the_recipes(self):
        with_lock, while_leader = self.examples("Locks and leaders with curl")
        register, services = self.examples("Service registration")[0].splitlines()
        update, on_change, list_pages, delete_below = (
            self.examples(heading)[0] for heading in ("Update a value", "Watch with curl", "Paged list", "Deletion in parts"))
        self.same("\n".join([
            update, "call $url/visits | head -n 1; call -X DELETE $url/visits",
            with_lock, "wc -l <report.txt",
            "put /config on", on_change + " &", "await grep on app.conf; put /config off; await grep off app.conf",
            register, "await call $url/services/web/1", services, list_pages + " | jq .key", "kill $!; wait $! || :",
            delete_below, "keys | jq .key",
            while_leader + " &", "await test -s mailer.txt; kill $!; wait $! || :; call -X DELETE $url/leaders/mailer",
            "call -X DELETE $url/config"]), self.with_recipes())

    def test_new_recipes(self):
        """A script that reads the installed recipes.sh gets the new file with the upgrade."""
        setup = (ONE_NODE + "recipes=%s; [ raftexample -ef %s ] || recipes=%s\n" % (self.tree, OLD, ROOT)
                 + ". $recipes/docs/recipes.sh; nodes=$url; put /services/web/1 10.0.0.1:8080")
        update, list_pages, delete_below = (self.examples(heading)[0] for heading in ("Update a value", "Paged list", "Deletion in parts"))
        self.same("\n".join([update, "call $url/visits | head -n 1; call -X DELETE $url/visits", list_pages, delete_below]), setup)
        self.refused("check-locks", self.examples("Locks and leaders with curl")[0], setup)
        self.refused("check-locks", "services /services/web/", setup)
        for endless, has_worked in (("while_leader /leader touch ran", "test -e ran"), ("on_change /config touch ran", "test -e ran"),
                                    ("register /services/web/2 10.0.0.2:8080", "call $url/services/web/2")):
            self.refused("check-locks", "%s >/dev/null & await %s" % (endless, has_worked), setup)

    def test_job_and_the_env_file(self):
        """The variables of the file are for the command. The old manual does not pass them on to the job."""
        setup = ONE_NODE + "put /a 1; (umask 077; echo RAFTEXAMPLE_URL=$url >login); unset RAFTEXAMPLE_URL"
        self.same("OWN=mine raftexample lock /l --env-file login -- printenv OWN", setup)

    def test_watch_sees_a_new_value_with_a_ttl(self):
        """The old manual promises a run after each change. A write that only renews a key is none."""
        self.same("raftexample watch /web/ -- sh -c 'raftexample get /web/1 >seen' & await grep one seen\n"
                  "put /web/1 one -H 'X-TTL: 1h'; put /web/1 two -H 'X-TTL: 1h'; await grep two seen", ONE_NODE + "put /web/1 one -H 'X-TTL: 1h'")

    def test_lock_on_a_key_without_a_ttl(self):
        self.refused("check-locks", "raftexample lock /l --timeout 0 -- true || [ $? = 124 ]", ONE_NODE + "put /l anna")

    def test_lock_without_a_cluster(self):
        """`lock` used to fail, and now waits. It says so at once, and the step makes it fail again."""
        setup = "export RAFTEXAMPLE_URL=127.0.0.1:12380"
        self.refused("check-locks", "raftexample lock /l -- true 2>said & await grep CHANGELOG said || exit 0; cat said; false", setup)
        self.same(step_of_changelog("Check locks").strip() + " || echo $?", setup)


class Pipelines(Case):
    CONFIG = ONE_NODE + "put /config/a 1; put /config/b 2; raftexample export /config/ >config.jsonl\n"

    def test_copies(self):
        self.same("raftexample export /config/ | raftexample import - --from /config/ --to /test/ >/dev/null", self.CONFIG)
        self.same("head -n 1 config.jsonl | raftexample import - --prune /config/ --yes >/dev/null", self.CONFIG)
        self.same("raftexample del /config/a; raftexample import config.jsonl --missing >/dev/null", self.CONFIG)
        self.same("head -n 1 config.jsonl | raftexample import - --prune /config/ || echo $?", self.CONFIG)
        self.same("""echo '[{"key":"app/a","flags":0,"value":"b24="}]' | raftexample import - --from app/ --to /app/ >/dev/null""")
        self.same("raftexample backup - | raftexample export /dev/stdin", self.CONFIG)
        self.same(step_of_changelog("Back up first").strip() + " >/dev/null; raftexample export before-0.9.backup", self.CONFIG)

    def test_json_and_exit_statuses(self):
        for command in ("ls /config/", "ls /config/ --json", "get /config/a", "changes / --since 1 --json", "blame /config/a --json",
                        "undo /config/ --to 2 --dry-run --json", "put /c 1", "del /config/a",
                        "get /none --exit-code || echo $?", "put /config/a 2 --if-missing --exit-code || echo $?",
                        "member list --json", "health"):
            self.same("raftexample " + command, self.CONFIG)

    def test_fields_and_metrics_stay(self):
        fields = " | jq -r 'paths(scalars) | map(strings) | join(\".\")'"
        for command in ("call http://127.0.0.1:9021/status" + fields, "raftexample status --json" + fields, "call $url/metrics | grep '^# TYPE'"):
            with self.subTest(command):
                old, new = self.run_both(self.CONFIG, command)
                self.assertNotEqual(old.output, "")
                self.assertEqual(set(old.output.splitlines()) - set(new.output.splitlines()), set())

    def test_imports(self):
        def refused(script, setup="", mended=None):
            self.refused("check-imports", script + " >/dev/null", self.CONFIG + setup, mended and mended + " >/dev/null")
        refused("raftexample import config.jsonl", "put /config/a newer", "raftexample import config.jsonl --yes")
        refused("raftexample import config.jsonl --prune /other/ --prune /config/ --yes")
        refused("""echo '{"key":"/l","value":"b"}' | raftexample import -""", "put /l a -H 'X-TTL: 1h'")
        refused("""echo '{"key":"/a","value":"1","note":"mine"}' | raftexample import -""")
        refused("""echo '[{"key":"app/a","value":"aGVsbG8gd29ybGQ="}]' | raftexample import -""")
        refused("etcdctl --endpoints=$url get /l -w json | raftexample import - --from / --to /new/", "put /l a -H 'X-TTL: 1h'")
        refused(r"""printf '{"key":"/a","value":"\374"}' | raftexample import -""")

    def test_undos(self):
        prices = ONE_NODE + "put /prices/tea 1; put /prices/teapot 2; put /prices/tea 0\n"
        self.same("raftexample undo /prices/tea --to 3 --yes >/dev/null", prices)
        self.refused("check-undos", "raftexample undo /prices/tea --to 2 --yes >/dev/null", prices,
                     step_of_changelog("Check undos").replace("10m", "2").strip() + " >/dev/null")
        undo = "call -X POST -H 'X-Undo-To: 2' "
        self.refused("check-undos", undo + "$url/prices/tea", prices, undo + "-H 'X-Longer-Names: true' $url/prices/tea")
        self.refused("check-undos", undo + "$url/", prices, undo + """-H 'X-Prefix: {"key":"/"}' $url/""")
        self.refused("check-undos", "raftexample undo $url/ --to 2 --yes", prices)
        self.refused("check-undos", """sleep 1; call -X POST -H "X-Undo-To: $(date '+%F %T')" $url/prices/""", prices)

    def test_accept_with_several_types(self):
        self.refused("check-reads", "call -H 'Accept: application/x-ndjson, */*' $url/config/a", self.CONFIG, "call $url/config/a")
        self.refused("check-reads", "call -H 'Accept: text/event-stream, */*' -m 30 $url/config/a", self.CONFIG)
        self.same("call -H 'Accept: application/json, text/event-stream' $url/config/a", self.CONFIG)

    def test_changes_since_before_the_history(self):
        """The command used to fail. It now lists what is left, and the step makes it fail again."""
        setup = self.CONFIG + "sleep 1; put /config/a 3; put /config/a 4; etcdctl --endpoints=$url compact 4"
        self.noted("check-reads", "raftexample changes /config/ --since 2h || :", setup)
        self.same("raftexample changes /config/ --since 1 >/dev/null || echo $?", setup)

    def test_writes(self):
        self.refused("check-writes", ": | raftexample put /a", mended='raftexample put /a ""')
        self.refused("check-writes", "put '/a?ttl=10' 1")
        self.refused("check-writes", "put /health 1")
        self.refused("check-writes", "put /a 1 -H 'X-Limit: 1'", mended="put /a 1")
        self.refused("check-writes", "call -X DELETE $url/2", ONE_NODE + "put /7 a; call -d http://127.0.0.1:1 $url/2",
                     mended="call -X DELETE -H 'X-Member: true' $url/2")

    def test_view(self):
        _, read = self.blocks("docs/backup.md", "Look before you restore")
        (command, _), = printed.steps(read)
        setup = ONE_NODE + "put /greeting hello; raftexample backup b; raftexample view b >said 2>&1 & await grep restore said"
        self.refused("log-in", command + " --fail-with-body", setup,
                     "eval $(grep -o 'export .*' said)\n" + step_of_changelog("Log in"))

    def test_check_downgrade(self):
        self.refused("back-up-first", "raftexample check-downgrade 0.4")

    def test_recover_without_the_log(self):
        setup = ONE_NODE + "put /a 1; await ls raftexample-1-snap/*.snap2; kill $!; wait; rm raftexample-1/*.wal"
        self.refused("check-recoveries", "raftexample recover . --id 1 --cluster 1=http://127.0.0.1:9021 --data-dir new", setup)

    def test_recover_with_a_write_that_was_not_committed(self):
        setup = self.procfile() + """
            raftexample move-leader $url 1; put /a 1
            kill -STOP %2 %3; put /a 2 || :; kill -KILL %1 %2 %3; wait"""
        recover = "raftexample recover raftexample-1 --id 1 --cluster 1=http://127.0.0.1:9021 --data-dir new >/dev/null"
        self.noted("check-recoveries", recover, setup)
        self.same(recover + " --uncommitted\nraftexample --port 12380 --data-dir new & await_node; call $url/a; call -X DELETE $url/a", setup)

    def test_aws_profile(self):
        """The profile's endpoint is our node, which the last release asks for the bucket."""
        setup = ONE_NODE + ("mkdir .aws; printf '%s\\n' '[default]' endpoint_url=$url endpoint_url=$url aws_access_key_id=a "
                            "aws_secret_access_key=b >.aws/config; export AWS_ENDPOINT_URL=$url")
        self.refused("check-aws-profiles", step_of_changelog("Check AWS profiles").strip() + " 2>&1 | tee said || grep -q 404 said", setup)


class Nodes(Case):
    """The settings of a node, as systemd would read them from /etc/default/raftexample."""

    START = "(set -a; . etc/default/raftexample; exec raftexample) &\n"

    def settings(self, *lines):
        return "printf 'RAFTEXAMPLE_%%s\\n' PORT=12380 %s >etc/default/raftexample\n" % " ".join(lines)

    def test_open_port(self):
        self.refused("protect-open-ports", self.START + "await_node; put /a 1", self.settings("HOST=0.0.0.0"),
                     step_of_changelog("Protect open ports") + self.START + "await raftexample init $url; put /a 1")

    def test_removed_settings(self):
        script = self.START + "await_node; put /a 1"
        self.refused("remove-old-settings", script, self.settings("MEMBERS_FROM=loopback"),
                     step_of_changelog("Remove old settings") + script)
        self.refused("remove-old-settings", script, self.settings("COLOUR=red"))
        self.refused("remove-old-settings", "raftexample --port 12380 --token secret & await_node", setup=":")

    def test_new_cluster(self):
        """The nodes start, but refuse each request until the step is taken."""
        start, = self.blocks("docs/fixed-ids.md", "Starting a new cluster")
        start = start.strip().replace("--id 1", "--id $n").replace("/var/lib/raftexample", ".")
        setup = ("export RAFTEXAMPLE_INSECURE=true RAFTEXAMPLE_URL=http://10.0.0.1:12380\n"
                 "for n in 1 2 3; do %s 2>>nodes.log & done\n"
                 "await eval 'curl $RAFTEXAMPLE_URL/health -s | grep -e true -e \"all members are empty\"'" % start)
        self.refused("run-init", "raftexample put /a 1", setup, step_of_changelog("Run init").strip() + " >/dev/null; raftexample put /a 1")

    def test_waiting_for_a_new_cluster(self):
        peers = "http://10.0.0.1:12379,http://10.0.0.2:12379"
        for flags in "--members a=%s --name $name" % peers.replace(",", ",b="), "--cluster %s --id $id" % peers:
            setup = ("export RAFTEXAMPLE_INSECURE=true RAFTEXAMPLE_URL=http://10.0.0.1:12380,http://10.0.0.2:12380; id=0\n"
                     "for name in a b; do id=$((id + 1)); raftexample %s --port 12380 --data-dir $name 2>>nodes.log & done" % flags)
            wait = "raftexample status --wait >/dev/null"
            beside_init = "%s 2>said & await grep run-init said; raftexample init >/dev/null; wait $!" % wait
            self.refused("run-init", wait, setup, mended=beside_init)

    def test_machine_that_the_others_do_not_list_yet(self):
        """With certificates of an own CA, it used to join as a copy. It now waits, and says why."""
        setup = """
            export RAFTEXAMPLE_IF_EMPTY=found
            for n in 1 2; do %s/scripts/certificates certs 10.0.0.$n; done
            start() { tls=certs/10.0.0.$1; raftexample --members $2 --name 10.0.0.$1 --host 127.0.0.1 --port ${1}2380 --data-dir $1 \\
                --peer-cert $tls/node.pem --peer-key $tls/node.key --peer-ca $tls/ca.pem 2>$1.log & }
            start 1 https://10.0.0.1:12379; await_node""" % self.tree
        self.refused("check-certificates", "start 2 https://10.0.0.1:12379,https://10.0.0.2:12379\n"
                     "await grep -e 'ready to serve' -e '#check-certificates)' 2.log; ! grep CHANGELOG 2.log", setup)

    def test_address_without_a_scheme(self):
        setup = self.settings("HOST=0.0.0.0", "INSECURE=true", "MEMBERS=http://127.0.0.1:12379", "IF_EMPTY=found") + self.START + "await_node"
        self.refused("give-a-url", "raftexample put 10.0.0.1:12380 /a 1", setup, "raftexample put http://10.0.0.1:12380 /a 1")

    def test_token_prefix(self):
        setup = "token shop 'read,write /web /jobs/'\n" + self.settings("TOKENS=etc/raftexample/tokens") + "export RAFTEXAMPLE_TOKEN=shop"
        script = self.START + "await_node; raftexample put $url /webhooks 1"
        with_star = "sed -i 's|/web|/web /web*|' etc/raftexample/tokens\n"
        self.same("(%s); %s" % (step_of_changelog("Check token prefixes").strip() + " | grep -x /web", with_star + script), setup)
        self.refused("check-token-prefixes", "raftexample put $url /webhooks 1", setup + "\n" + self.START + "await_node")

    def test_refused_stream_of_the_gateway(self):
        setup = "token shop read\n" + self.settings("TOKENS=etc/raftexample/tokens") + self.START + "await_node"
        self.same("curl -s -w '%{http_code}' -o body -H 'Authorization: Bearer shop' -d {} $url/v3/maintenance/snapshot\n"
                  "jq -c '[.code, (.message | type), has(\"error\")]' body", setup)

    def test_status_without_a_token(self):
        setup = ("token shop read\n" + self.settings("TOKENS=etc/raftexample/tokens", "HOST=0.0.0.0", "AUTO_TLS=true", "IF_EMPTY=found",
                                                    "MEMBERS=http://127.0.0.1:12379") + self.START + "await_node https://10.0.0.1:12380")
        ask = "call -k https://10.0.0.1:12380/debug/vars"
        self.refused("log-in", ask, setup, ask + " -H 'Authorization: Bearer shop'")


if __name__ == "__main__":
    unittest.main()
