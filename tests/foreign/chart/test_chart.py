"""Render the chart with Helm, and check its objects. These tests need no cluster."""

import json
import os
import pathlib
import shutil
import tempfile
import unittest

from tests.lib.python import cached
from tests.lib.python.commands import command
from tests.lib.python.settings import ROOT

NAME = "raftexample"
CHART, MANIFEST = (os.path.join(ROOT, "deploy", name) for name in ("chart", "raftexample.yaml"))
ALL_VALUES = "--values=" + os.path.join(ROOT, "tests/foreign/chart/all_values.yaml")
SECRET = "--set=secret=raftexample"
OLDEST_DEFAULTS = os.path.join(ROOT, "tests/foreign/chart/oldest_defaults.yaml")
REPLACE_TOKENS = "Give each client a user first"


def prepare():
    cached.use_conda("kubernetes-client")
    cached.use_conda("kubernetes-helm=4")  # Helm 3 renders the same objects, but with other blank lines


def setUpModule():
    prepare()


def run(program, *words, **options):
    return command(*words, program=program, **options)


class Rendered:
    """The objects that Helm renders with `flags`, by "KIND/NAME", and the parts of the pod."""

    def __init__(self, *flags):
        text = run("helm", "template", NAME, CHART, "--namespace=shop", *flags)
        # An empty patch converts the YAML, which Python cannot read, to JSON.
        lines = run(
            "kubectl",
            "patch",
            "--local",
            "--filename=-",
            "--type=merge",
            "--patch={}",
            r'--output=jsonpath={@}{"\n"}',
            stdin=text,
        ).splitlines()
        self.objects = {o["kind"] + "/" + o["metadata"]["name"]: o for o in map(json.loads, lines)}
        (self.set,) = (o["spec"] for o in self.objects.values() if o["kind"] == "StatefulSet")
        self.pod = self.set["template"]["spec"]
        (self.container,) = self.pod["containers"]
        self.env = {v["name"]: v.get("valueFrom") or v["value"] for v in self.container["env"]}


class Chart(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.full = Rendered(ALL_VALUES, "--set=serviceMonitor.enabled=true,serviceMonitor.labels.release=p")

    def test_manifest_is_what_the_chart_renders(self):
        self.assertEqual(
            pathlib.Path(MANIFEST).read_text(),
            run("helm", "template", NAME, CHART, SECRET),
            "run: helm template raftexample deploy/chart --set secret=raftexample >deploy/raftexample.yaml",
        )

    def test_defaults_of_an_old_installation(self):
        """helm upgrade --reuse-values keeps the defaults of the chart that was installed first."""
        chart = shutil.copytree(CHART, self.enterContext(tempfile.TemporaryDirectory()) + "/chart")
        shutil.copy(OLDEST_DEFAULTS, chart + "/values.yaml")
        self.assertIn("--set insecure=true", run("helm", "template", NAME, chart, status=1))
        for choice in (SECRET, "--set=insecure=true"):
            self.assertEqual(
                run("helm", "template", NAME, chart, choice),
                run("helm", "template", NAME, CHART, choice, "--values=" + OLDEST_DEFAULTS),
            )

    def test_defaults_of_the_release_with_tokens(self):
        values = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "values.yaml")
        values.write_text("tokens: {secret: null}\n")
        self.assertEqual(Rendered(SECRET, f"--values={values}").objects, Rendered(SECRET).objects)

    def test_secret_is_mounted_but_never_made(self):
        rendered = Rendered(SECRET)
        self.assertEqual(rendered.env["RAFTEXAMPLE_SECRET"], "/secret/cluster.secret")
        self.assertEqual(
            rendered.pod["volumes"], [{"name": "secret", "secret": {"secretName": "raftexample", "defaultMode": 0o440}}]
        )
        self.assertNotIn("RAFTEXAMPLE_INSECURE", rendered.env)
        self.assertEqual([name for name in rendered.objects if name.startswith(("Secret/", "Job/"))], [])

    def test_closing_keeps_the_list_of_members(self):
        steps = [Rendered(*flags).env for flags in (["--set=insecure=true"], ["--set=insecure=true", SECRET], [SECRET])]
        self.assertEqual(len({env["RAFTEXAMPLE_MEMBERS"] for env in steps}), 1)
        self.assertEqual([env["RAFTEXAMPLE_URL"].split(":")[0] for env in steps], ["http", "https", "https"])

    def test_pods_are_protected_or_insecure_on_request(self):
        for values, refusal in (
            ("replicas=3", "--set secret=NAME"),
            ("env.RAFTEXAMPLE_INSECURE=false", "--set secret=NAME"),
            ("insecure=true,env.RAFTEXAMPLE_INSECURE=", "--set secret=NAME"),
            ("tls.secret=t", "no way to log in"),
            ("secret=s,tls.secret=t", "remove one"),
            ("insecure=true,env.RAFTEXAMPLE_MEMBERS_FROM=loopback", "RAFTEXAMPLE_MEMBERS_FROM is not a setting"),
            ("secret=s,extraEnv[0].name=RAFTEXAMPLE_TOKNES,extraEnv[0].value=t", "RAFTEXAMPLE_TOKNES is not"),
            ("env.RAFTEXAMPLE_INSECURE=true", None),
            ("env.RAFTEXAMPLE_SECRET=/mounted/elsewhere", None),
            ("secret=s,env.RAFTEXAMPLE_MEMBERS_FROM=", None),
            ("tls.secret=t,tls.clientCertificates=true", None),
            ("tls.secret=t,tokens.secret=t", REPLACE_TOKENS),
            ("secret=s,tokens.secret=t", REPLACE_TOKENS),
            ("insecure=true,env.RAFTEXAMPLE_TOKENS=/mounted/elsewhere", REPLACE_TOKENS),
            ("insecure=true,extraEnv[0].name=RAFTEXAMPLE_TOKENS,extraEnv[0].value=t", REPLACE_TOKENS),
            ("tls.secret=t,tls.clientCertificates=true,tokens.secret=", None),
        ):
            with self.subTest(values):
                output = run("helm", "template", NAME, CHART, "--set", values, status=1 if refusal else 0)
                self.assertIn(refusal or "kind: StatefulSet", output)

    def test_variables(self):
        env = self.full.env
        self.assertEqual(len(env), len(self.full.container["env"]), "a variable is set twice")
        self.assertEqual(env["RAFTEXAMPLE_USER"], {"secretKeyRef": {"name": "admin", "key": "login"}})
        self.assertEqual(env["RAFTEXAMPLE_MAX_DATA"], "1000000000")
        self.assertEqual(env["RAFTEXAMPLE_AUTO_MOVE_LEADER"], "false")
        self.assertEqual(env["RAFTEXAMPLE_CLIENT_URL"], "https://store.example")
        self.assertEqual(env["RAFTEXAMPLE_ARCHIVE"], "s3://backups/config")
        self.assertLess(
            {"store", "store.$(NAMESPACE).svc.corp.example", "store.example"}, set(env["RAFTEXAMPLE_HOSTS"].split(","))
        )
        self.assertEqual(
            self.full.container["envFrom"],
            [{"secretRef": {"name": "my-bucket"}}, {"configMapRef": {"name": "settings"}}],
        )

    def test_leftovers_in_env_turn_nothing_off(self):
        env = Rendered(ALL_VALUES, "--set=env.RAFTEXAMPLE_ARCHIVE=,env.RAFTEXAMPLE_ARCHIVE_KEY=null").env
        self.assertEqual(env, self.full.env)

    def test_files_are_where_the_variables_point(self):
        volumes = {v["name"]: v for v in self.full.pod["volumes"]}
        mounted = {m["mountPath"]: volumes.get(m["name"]) for m in self.full.container["volumeMounts"]}
        for variable, secret in (("KEY", "my-tls"), ("ARCHIVE_KEY", "my-key")):
            directory = os.path.dirname(self.full.env["RAFTEXAMPLE_" + variable])
            self.assertEqual(mounted[directory]["secret"]["secretName"], secret)
        self.assertEqual(mounted["/cas"]["configMap"], {"name": "cas"})

    def test_fields_of_the_pod(self):
        expected = {
            "serviceAccountName": "store",
            "imagePullSecrets": [{"name": "registry"}],
            "nodeSelector": {"disk": "ssd"},
            "tolerations": [{"key": "storage", "operator": "Exists"}],
            "priorityClassName": "high",
            "terminationGracePeriodSeconds": 60,
        }
        self.assertEqual({field: self.full.pod[field] for field in expected}, expected)
        self.assertEqual(self.full.pod["topologySpreadConstraints"][0]["topologyKey"], "zone")
        self.assertCountEqual(self.full.pod["affinity"], ["nodeAffinity", "podAntiAffinity"])

    def test_labels_and_annotations(self):
        own = {"pod": "pod", "Service/store": "service", "ServiceAccount/store": "account"}
        for name, o in {**self.full.objects, "pod": self.full.set["template"]}.items():
            self.assertEqual(o["metadata"]["labels"]["team"], "shop", name)
            self.assertEqual(o["metadata"]["annotations"]["owner"], "shop", name)
            self.assertEqual(o["metadata"]["annotations"].get("own"), own.get(name), name)
        self.assertEqual(self.full.set["template"]["metadata"]["labels"]["own"], "pod")

    def test_names(self):
        renamed = Rendered(SECRET, "--set=nameOverride=kv,serviceAccount.name=existing")
        self.assertCountEqual(
            renamed.objects,
            [
                "PodDisruptionBudget/raftexample-kv",
                "Service/raftexample-kv",
                "Service/raftexample-kv-members",
                "StatefulSet/raftexample-kv",
            ],
        )
        self.assertIn("//raftexample-kv-2.raftexample-kv-members.", renamed.env["RAFTEXAMPLE_MEMBERS"])
        self.assertEqual(renamed.pod["serviceAccountName"], "existing")

    def test_security_contexts(self):
        def ids(rendered):
            return [rendered.pod["securityContext"].get(field) for field in ("runAsUser", "runAsGroup", "fsGroup")]

        self.assertEqual(ids(self.full), [1000, None, 65534])
        self.assertEqual(ids(Rendered(SECRET, "--api-versions=security.openshift.io/v1")), [None, None, None])
        self.assertEqual(
            self.full.container["securityContext"],
            {"readOnlyRootFilesystem": False, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
        )

    def test_rules_select_what_the_monitor_scrapes(self):
        monitor, rules, service = (
            self.full.objects[name]
            for name in ("ServiceMonitor/store", "PrometheusRule/store", "Service/store-members")
        )
        labels = service["metadata"]["labels"]
        self.assertLessEqual(monitor["spec"]["selector"]["matchLabels"].items(), labels.items())
        self.assertIn(monitor["spec"]["endpoints"][0]["port"], [p["name"] for p in service["spec"]["ports"]])
        self.assertEqual([o["metadata"]["labels"]["release"] for o in (monitor, rules)], ["p", "p"])
        (group,) = rules["spec"]["groups"]
        self.assertEqual(len(group["rules"]), pathlib.Path(CHART, "alerts.yml").read_text().count("- alert:"))
        scraped = 'job="%s", namespace="shop", service="store-members"' % labels[monitor["spec"]["jobLabel"]]
        for rule in group["rules"]:
            self.assertIn(scraped, rule["expr"])

    def test_wrong_values_are_refused(self):
        for values, named in (
            ("replicaCount=5", "replicaCount"),
            ("replicas=three", "replicas"),
            ("replicas=0", "at least 1"),
            ("storage.class=fast", "class"),
            ("resources.limit.memory=1Gi", "limit"),
            ("tls.clientCertificates=true", "needs tls.secret"),
            ("archive.key=k", "key"),
            ("archive.url=backups/config", "url"),
            ("archive.url=s3://a,env.RAFTEXAMPLE_ARCHIVE=s3://b", "also set by"),
            ("env.A.secretKeyRef.name=s", "valueFrom"),
            ("env.A.valueFrom.secretRef.name=s", "secretRef"),
            ("env.A={a,b}", "array"),
            ("serviceAccount.annotations.role=r", "needs serviceAccount.create"),
            (r"podLabels.app\.kubernetes\.io/name=x", "app.kubernetes.io/name"),
            ("fullnameOverride=" + "x" * 53, "52 characters"),
            ("terminationGracePeriodSeconds=10", "terminationGracePeriodSeconds"),
        ):
            with self.subTest(values):
                self.assertIn(named, run("helm", "template", NAME, CHART, SECRET, "--set", values, status=1))
