"""Scripts that follow the manual of the last release work as before, or are refused and have a step in the changelog.

We run each script with the program of that release, and with the present one. Then we compare the exit
status, the output, and the keys that are left. The scripts come from the blocks of the old manual, or do
what its text describes.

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

from tests.lib.python.released import OLD
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, PATIENCE, ROOT
from tests.process import printed
from tests.releases.manual import old_manual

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
"""

ONE_NODE = "raftexample --port 12380 2>node.log & await_node; export RAFTEXAMPLE_URL=127.0.0.1:12380\n"
ONE_NODE_WITH_SECRET = """
raftexample secret cluster.secret; export RAFTEXAMPLE_SECRET=cluster.secret
raftexample --port 12380 2>node.log & await_node https://127.0.0.1:12380; export RAFTEXAMPLE_URL=127.0.0.1:12380
"""

# The reports of these commands are meant for people, so their words may change.
FOR_PEOPLE = re.compile(r"raftexample (import|status|backup) ")

Outcome = collections.namedtuple("Outcome", "status output errors keys_before keys")


def changes_in_all(rows):
    """Add up the rows of /times. It has one for each second, so their number depends on the machine's speed."""
    return '"changes":%s}' % [sum(column) for column in zip(*rows, strict=True)]


def without_undone_values(text):
    """Remove the values from the report of an undo. Since 0.10, it shows them only on a terminal."""
    return re.sub(
        r"(?<=what the undo writes\n)(TIME .*\n)+", lambda lines: re.sub(r"( /\S+)  .*", r"\1", lines[0]), text
    )


def steady(text):
    """Remove what differs between any two runs."""
    text = re.sub(r"\d{4}-\d\d-\d\d[ T][\d:]{8}|\b1\d{9}\b", "TIME", text)
    text = re.sub(r'"rows":.*"changes":(.*)}', lambda found: changes_in_all(json.loads(found[1])), text)
    return re.sub(r'"ttl":\d+', '"ttl":N', text)


def run(program, setup, script):
    with tempfile.TemporaryDirectory() as home:
        os.symlink(program, home + "/raftexample")
        whole = "%s\n{ %s\n} >setup.log\nkeys >before\ntrap 'keys >after' EXIT\n%s" % (PRELUDE, setup, script)
        done = subprocess.run(
            [*MACHINE, "bash", "-c", whole],
            cwd=home,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=60 * PATIENCE,
            env={**NO_SYSTEM_CAS, "PATH": home + ":" + os.environ["PATH"], "HOME": home, "TZ": "UTC"},
        )
        assert os.path.exists(home + "/after"), "the setup has failed with %s:\n%s" % (program, done.stderr)
        before, after = (steady(pathlib.Path(home, name).read_text()) for name in ("before", "after"))
        return Outcome(done.returncode, without_undone_values(steady(done.stdout)), done.stderr, before, after)


def step_of_changelog(heading):
    """Return the commands of a step, for a machine whose /etc is in the current directory."""
    (block,) = printed.blocks(old_manual.steps()[heading])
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
        return (
            "".join(line + " 2>>nodes.log &\n" for line in lines)
            + "for n in 1 2 3; do await_node http://127.0.0.1:${n}2380; done; raftexample status $url --wait\n"
        )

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

    def refused(self, step, text, script, setup=ONE_NODE, mended=None):
        """Check that a script now fails with this text, and changes no key. `step` is the heading under which
        the changelog announces that. `mended` is the script after that step, which must do what the script did
        with the last release."""
        with self.subTest(script):
            self.assertIn(step, old_manual.steps())
            old, new = self.run_both(setup, script)
            self.assertNotEqual(new.status, 0, new.output)
            self.assertIn(text, new.output + new.errors)
            self.assertEqual(new.keys, new.keys_before)
            if mended is not None:
                self.assert_like(old, run(BINARY, setup, mended))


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
        self.same(self.session(text[text.index("## Start") : text.index("## Clean up")]), setup=":")

    def test_readme(self):
        add, remove = self.blocks("README.md", "Add and remove members")
        remove, _ = remove.split("$ ./raftexample member list")
        self.same(
            "%s 2>>nodes.log &\nawait_node http://127.0.0.1:14380; raftexample status $url --wait >/dev/null\n%s\n"
            "await curl -f http://127.0.0.1:12379/members; curl http://127.0.0.1:12379/members | jq -c 'map(.id)'"
            % (add.strip(), "\n".join(command for command, _ in printed.steps(remove))),
            self.procfile() + "put /my-key bar",
        )


class Jobs(Case):
    """Locks, watches, services and the recipes for curl."""

    def test_locks(self):
        once = "raftexample lock /l --timeout 0 --at-least 10m -- echo ran"
        self.same(
            "%s; %s || echo $?; call -X DELETE $url/l; raftexample del /l --prefix --yes >/dev/null" % (once, once)
        )
        self.same("raftexample lock /l -- sh -c 'test $RAFTEXAMPLE_FENCE -gt 0 && exit 7' || echo $?")
        self.same("raftexample lock /l --timeout 0 -- true || echo $?", ONE_NODE + "put /l anna")
        self.same("raftexample lock /l --timeout 1s -- true || echo $?", "export RAFTEXAMPLE_URL=127.0.0.1:12380")

    def test_watch_keeps_a_folder(self):
        self.same(
            "raftexample watch /config/ -- raftexample export /config/ --into files >/dev/null &\n"
            "put /config/size large; await grep large files/size; stat -c %a files/size"
        )

    def test_service_is_registered(self):
        self.same(
            "raftexample register /services/web/1 10.0.0.11:8080 --check true &\n"
            "await call $url/services/web/1; raftexample export /services/web/ | jq .value; kill $!; wait $! || echo $?"
        )

    def test_recipes(self):
        """A script has a copy of the old file, or reads the installed one, which the upgrade replaces."""
        update, list_pages, delete_below = (
            self.blocks("docs/keys.md", heading)[0] for heading in ("Update a value", "Paged list", "Deletion in parts")
        )
        for installed in self.tree, ROOT:
            setup = (
                ONE_NODE
                + "recipes=%s; [ raftexample -ef %s ] || recipes=%s\n" % (self.tree, OLD, installed)
                + ". $recipes/docs/recipes.sh; put /services/web/1 10.0.0.1:8080"
            )
            self.same(
                "\n".join(
                    [update, "call $url/visits | head -n 1; call -X DELETE $url/visits", list_pages, delete_below]
                ),
                setup,
            )

    def test_job_and_the_env_file(self):
        """The variables of the file are for the command. The old manual does not pass them on to the job."""
        setup = ONE_NODE + "put /a 1; (umask 077; echo RAFTEXAMPLE_URL=$url >login); unset RAFTEXAMPLE_URL"
        self.same("OWN=mine raftexample lock /l --env-file login -- printenv OWN", setup)

    def test_lines_of_the_env_file(self):
        """The old man page allows export, quotes and a comment."""
        setup = ONE_NODE + "put /a 1; unset RAFTEXAMPLE_URL; umask 077"
        script = """printf 'export RAFTEXAMPLE_URL="%%s"%s# ours\\n' $url >login; raftexample get /a --env-file login"""
        self.refused("Quote values", "move the comment to a line of its own", script % " ", setup, script % "\\n")

    def test_watch_sees_a_new_value_with_a_ttl(self):
        """The old manual promises a run after each change. A write that only renews a key is none."""
        self.same(
            "raftexample watch /web/ -- sh -c 'raftexample get /web/1 >seen' & await grep one seen\n"
            "put /web/1 one -H 'X-TTL: 1h'; put /web/1 two -H 'X-TTL: 1h'; await grep two seen",
            ONE_NODE + "put /web/1 one -H 'X-TTL: 1h'",
        )


class Pipelines(Case):
    CONFIG = ONE_NODE + "put /config/a 1; put /config/b 2; raftexample export /config/ >config.jsonl\n"

    def test_copies(self):
        self.same(
            "raftexample export /config/ | raftexample import - --from /config/ --to /test/ >/dev/null", self.CONFIG
        )
        self.same("head -n 1 config.jsonl | raftexample import - --prune /config/ --yes >/dev/null", self.CONFIG)
        self.same("raftexample del /config/a; raftexample import config.jsonl --missing >/dev/null", self.CONFIG)
        self.same("head -n 1 config.jsonl | raftexample import - --prune /config/ || echo $?", self.CONFIG)
        self.same(
            """echo '[{"key":"app/a","flags":0,"value":"b24="}]' | raftexample import - --from app/ --to /app/ >/dev/null"""
        )
        self.same("raftexample backup - | raftexample export /dev/stdin", self.CONFIG)

    def test_json_and_exit_statuses(self):
        for command in (
            "ls /config/",
            "ls /config/ --json",
            "get /config/a",
            "changes / --since 1 --json",
            "blame /config/a --json",
            "undo /config/ --to 2 --dry-run --json",
            "put /c 1",
            "del /config/a",
            "get /none --exit-code || echo $?",
            "put /config/a 2 --if-missing --exit-code || echo $?",
            "member list --json",
            "health",
        ):
            self.same("raftexample " + command, self.CONFIG)

    def test_fields_and_metrics_stay(self):
        fields = " | jq -r 'paths(scalars) | map(strings) | join(\".\")'"
        for command in (
            "call http://127.0.0.1:9021/status" + fields,
            "raftexample status --json" + fields,
            "call $url/metrics | grep '^# TYPE'",
        ):
            with self.subTest(command):
                old, new = self.run_both(self.CONFIG, command)
                self.assertNotEqual(old.output, "")
                self.assertEqual(set(old.output.splitlines()) - set(new.output.splitlines()), set())

    def test_undos(self):
        prices = ONE_NODE + "put /prices/tea 1; put /prices/teapot 2; put /prices/tea 0\n"
        self.same("raftexample undo /prices/tea --exact --to 2 --yes >/dev/null", prices)
        self.same("raftexample undo /prices/tea --to 2 --yes || echo $?", prices)
        self.same("call -X POST -H 'X-Undo-To: 2' -H 'X-Longer-Names: true' $url/prices/tea", prices)

    def test_undo_of_a_key_that_has_changed_again(self):
        setup = ONE_NODE + "for revision in $(seq 2 43); do put /config/a $revision; done"
        self.refused("Check undos", "/config/a", "raftexample undo /config/ --to 41 --until 42 --yes", setup)
        dry_run = run(BINARY, setup, step_of_changelog("Check undos"))
        self.assertIn("/config/a", dry_run.output + dry_run.errors)
        self.assertEqual(dry_run.keys, dry_run.keys_before)

    def test_slash_alone(self):
        setup = ONE_NODE + "put /a 1; put /a 2\n"
        for script in "raftexample del %s --prefix --yes", "raftexample undo %s --to 2 --yes":
            self.refused("Spell out all keys", "for all keys, write '/*'", script % "/", setup, script % "'/*'")

    def test_keys_with_a_ttl(self):
        setup = ONE_NODE + "raftexample put /a 1 --ttl 1h\n"
        self.same("raftexample put /a 2 --ttl 1h", setup)
        self.refused("Keep TTLs", "has a TTL, and was not changed: add --ttl", "raftexample put /a 2", setup)

    def test_times_without_a_zone(self):
        setup = self.CONFIG + "sleep 1.1"
        now = "$(date '+%F %T')"
        refusal = "Give times a zone", "a time with its zone, such as 14:02Z"
        self.refused(
            *refusal,
            'call -H "X-Revision: %s" $url/config/a' % now,
            setup,
            step_of_changelog("Give times a zone"),
        )
        self.refused(*refusal, 'call -H "X-Since: %s" $url/config/' % now, setup)
        self.same('raftexample export /config/ --at "%s"' % now, setup)

    def test_redirections(self):
        """Without CAP_FOWNER, root may not change the mode of another user's file either."""
        setup = self.CONFIG + "rm config.jsonl; umask 022; touch config.jsonl; chown 65534 config.jsonl"
        show = "\nstat -c %a config.jsonl; cat config.jsonl"
        self.refused(
            "Check redirections",
            "stdout is a file that everybody can read, and its mode cannot be changed",
            "setpriv --bounding-set=-fowner raftexample export /config/ >config.jsonl" + show,
            setup,
            step_of_changelog("Check redirections") + show,
        )

    def test_accept_with_several_types(self):
        self.same("call -H 'Accept: application/json, text/event-stream' $url/config/a", self.CONFIG)

    def test_changes_since_before_the_history(self):
        setup = self.CONFIG + "sleep 1; put /config/a 3; put /config/a 4; etcdctl --endpoints=$url compact 4"
        self.same("raftexample changes /config/ --since 2h --json", setup)
        self.same("raftexample changes /config/ --since 1 >/dev/null || echo $?", setup)

    def test_view(self):
        _, read = self.blocks("docs/backup.md", "Look before you restore")
        ((command, _),) = printed.steps(read)
        setup = (
            ONE_NODE
            + "put /greeting hello; raftexample backup b; raftexample view b >said 2>&1 & await grep token= said"
        )
        self.same("eval $(grep -o 'export .*' said)\n" + command.replace("TOKEN", "$RAFTEXAMPLE_TOKEN"), setup)

    def test_recover_with_a_write_that_was_not_committed(self):
        setup = (
            self.procfile()
            + """
            raftexample move-leader $url 1; put /a 1
            kill -STOP %2 %3; put /a 2 || :; kill -KILL %1 %2 %3; wait"""
        )
        recover = "raftexample recover raftexample-1 --id 1 --cluster 1=http://127.0.0.1:9021 --data-dir new >/dev/null"
        use = "\nraftexample --port 12380 --data-dir new & await_node; call $url/a; call -X DELETE $url/a"
        self.same(recover + use, setup)
        self.refused(
            "Drop a flag", "--uncommitted: no such flag", recover + " --uncommitted" + use, setup, recover + use
        )


class Nodes(Case):
    """The settings of a node, as systemd would read them from /etc/default/raftexample."""

    START = "(set -a; . etc/default/raftexample; exec raftexample) &\n"

    def settings(self, *lines):
        return "printf 'RAFTEXAMPLE_%%s\\n' PORT=12380 %s >etc/default/raftexample\n" % " ".join(lines)

    def test_open_port(self):
        self.same(
            self.START + "await raftexample init $url; raftexample put http://10.0.0.1:12380 /a 1",
            self.settings("HOST=0.0.0.0", "INSECURE=true"),
        )

    def test_new_cluster(self):
        start, init = self.blocks("docs/fixed-ids.md", "Starting a new cluster")
        start = start.strip().replace("--id 1", "--id $n").replace("/var/lib/raftexample", ".")
        self.same(
            "for n in 1 2 3; do %s 2>>nodes.log & done\nawait %s\nraftexample put http://10.0.0.2:12380 /a 1"
            % (start, init),
            setup=":",
        )

    def test_tokens(self):
        """tests/releases/test_tokens.py follows this step."""
        self.refused(
            *old_manual.TOKENS,
            self.START + "await_node",
            "echo - read >etc/raftexample/tokens\n" + self.settings("TOKENS=etc/raftexample/tokens"),
        )


class Logins(Case):
    SHOP = ONE_NODE_WITH_SECRET + "raftexample put /prices/tea 3; raftexample user add shop --write /shop/\n"

    def test_prefix_usage(self):
        self.same(
            "for key in /web /web/1 /webhooks /jobs2; do raftexample put $key 1 --login web.pem || echo $?; done",
            ONE_NODE_WITH_SECRET + "raftexample user add web --write /web --write '/jobs*'",
        )

    def test_setup_is_repeated(self):
        self.same(
            "raftexample user add shop --write /shop/ >/dev/null; raftexample put /shop/a 1 --login shop.pem", self.SHOP
        )

    def test_further_rights(self):
        use = " >/dev/null; raftexample get /prices/tea --login shop.pem"
        self.refused(
            "Grant rights",
            "all credentials of a user share its rights, and yours differ: run one of the choices above",
            "raftexample user add shop --write /shop/ --read /prices/" + use,
            self.SHOP,
            step_of_changelog("Grant rights").strip() + use,
        )

    def test_expiry(self):
        """The default of the last release was one year."""
        expiry = " >/dev/null\nfor days in 360 370; do openssl x509 -in shop.pem -checkend $((days * 86400)) -noout || :; done"
        old = run(OLD, ONE_NODE_WITH_SECRET, "raftexample user add shop --write /shop/" + expiry)
        self.assertEqual(old.output, "Certificate will not expire\nCertificate will expire\n")
        self.assert_like(old, run(BINARY, self.SHOP, step_of_changelog("Ask for expiry").strip() + expiry))

    def test_leaked_login_file_is_replaced(self):
        _, replace = printed.blocks(old_manual.steps()["Replace leaked credentials"])
        use = "for file in leaked shop; do raftexample put /shop/a 1 --login $file.pem >&2 && echo $file; done"
        new = run(BINARY, self.SHOP + "cp shop.pem leaked.pem", "{ %s\n} >&2\n%s" % (replace, use))
        self.assertEqual((new.status, new.output), (0, "shop\n"), new.errors)

    def test_leaked_secret_is_found(self):
        search, _ = printed.blocks(old_manual.steps()["Replace leaked credentials"])
        self.assertEqual(run(BINARY, self.SHOP, search).status, 0)
        new = run(BINARY, self.SHOP + 'raftexample put /config/oops "$(<cluster.secret)"', search)
        self.assertIn("/config/oops", new.errors)

    def test_backup_with_logins(self):
        setup = (
            self.SHOP
            + "raftexample put /shop/a 1; raftexample backup cluster.backup; kill $!; wait\n"
            + "printf 'RAFTEXAMPLE_%s\\n' PORT=12380 MEMBERS=https://127.0.0.1:12379 DATA_DIR=$PWD/new SECRET=$PWD/cluster.secret "
            + ">etc/default/raftexample"
        )
        use = " >/dev/null\n" + Nodes.START + "await raftexample health; raftexample get /shop/a --login shop.pem"
        self.refused(
            "Confirm logins",
            "To bring back these credentials, add --old-logins",
            "raftexample restore cluster.backup --env-file etc/default/raftexample" + use,
            setup,
            step_of_changelog("Confirm logins").strip() + use,
        )

    def test_refused_stream_of_the_gateway(self):
        setup = ONE_NODE + (
            "for words in 'user add shop:word' 'user add root:word' 'user grant-role root root' 'auth enable'; do\n"
            "etcdctl --endpoints=$url $words; done"
        )
        self.same(
            "curl -s -w '%{http_code}' -o body -u shop:word -d {} $url/v3/maintenance/snapshot\n"
            "jq -c '[.code, (.message | type), has(\"error\")]' body",
            setup,
        )
