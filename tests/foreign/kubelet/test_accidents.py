"""Cause accidents in a StatefulSet while a client writes. After each one, all pods must be ready
and vote, and must have every confirmed write.

The accidents take minutes, so the seed draws one of two ways to install. EFFORT=2 tries both.
"""

from tests.foreign.kubelet.case import IMAGE, NEXT_IMAGE, Case
from tests.foreign.kubelet.installation import NAME, container_of, id_of, name_of
from tests.lib.python.drawing import drawn
from tests.lib.python.tls import tls_context
from tests.lib.python.waiting import wait_for

STATEFULSET = "statefulset/" + NAME


class Accidents(Case):
    @drawn(1, of=2)
    def test_manifest(self):
        def list_members(n):
            url = "raftexample-{0}=http://raftexample-{0}.raftexample-members.$(NAMESPACE).svc:12379"
            self.node.kubectl("set", "env", STATEFULSET, "RAFTEXAMPLE_MEMBERS=" + ",".join(map(url.format, range(n))))

        def scale(n):
            self.node.kubectl("scale", STATEFULSET, f"--replicas={n}")

        def grow(n):
            list_members(n)
            scale(n)

        tls = self.create_secret()
        self.terminal.type(f"sed 's|image: .*|image: {IMAGE}|' deploy/raftexample.yaml | kubectl apply -f -")
        self.begin(tls)
        self.harm_single_pods()
        self.update_with_slow_names(lambda: self.node.kubectl("set", "image", STATEFULSET, f"{NAME}={NEXT_IMAGE}"))
        self.grow_and_shrink(grow, list_members, scale)
        self.harm_the_majority()

    @drawn(0, of=2)
    def test_chart_with_tls(self):
        def list_fewer(n):
            self.assertIn("shrink in two steps", self.upgrade(f"replicas={n}", status=1))
            self.upgrade(f"members={n}")

        domain = self.namespace + ".svc"
        self.box.run("scripts/certificates", "certs", f"{NAME}.{domain}", f"*.{NAME}-members.{domain}")
        self.terminal.type(
            "kubectl create secret generic tls --from-file=tls.crt=certs/node.pem"
            " --from-file=tls.key=certs/node.key --from-file=ca.crt=certs/ca.pem"
        )
        self.install("tls.secret=tls,tls.clientCertificates=true")
        self.begin(tls_context(self.box.home / "certs"))
        self.harm_single_pods()
        self.update_with_slow_names(lambda: self.upgrade("image=" + NEXT_IMAGE))
        self.grow_and_shrink(
            grow=lambda n: self.upgrade(f"replicas={n}"),
            list_fewer=list_fewer,
            scale_down=lambda n: self.upgrade(f"replicas={n},members=0"),
        )
        self.harm_the_majority()

    # --- single pods ---

    def harm_single_pods(self):
        self.lose_the_leaders_volume()
        self.damage_the_leaders_log()
        self.evict_two_pods()

    def delete_with_volumes(self, *pods):
        names = [name_of(pod) for pod in pods]
        self.node.kubectl("delete", "pvc", *("data-" + name for name in names), "--wait=false")
        self.node.kubectl("delete", "pod", *names, "--wait=false")
        self.store.wait_gone(pods)

    def lose_the_leaders_volume(self):
        leader = self.store.leader()
        old_id = self.store.status(leader)["id"]
        with self.accident("delete the leader with its volume"):
            self.delete_with_volumes(leader)
        self.assertNotEqual(self.store.status(self.store.get("pods/" + name_of(leader)))["id"], old_id)

    def damage_the_leaders_log(self):
        """Damage a write in the middle of the log. A node reads its log when it starts."""
        leader = self.store.leader()
        volume = self.store.volume_of(leader)
        with self.accident("damage the leader's log, and kill it"):
            (path,) = volume.glob("raftexample-*/*.wal")
            with open(path, "r+b") as log:
                content = log.read()
                places = [at for value in self.store.writer.acked.copy().values() if (at := content.find(value)) > 0]
                log.seek(places[len(places) // 2])
                log.write(b"!")
            self.node.signal(leader, "KILL")
            self.store.killed.append(id_of(leader))
            wait_for(lambda: container_of(self.store.get("pods/" + name_of(leader)))["restartCount"], "the restart")
        self.assertTrue((volume / "aside").exists())

    def evict_two_pods(self):
        """Evict pods as kubectl drain does. The budget must allow only one at a time."""
        self.node.kubectl("wait", "pdb/" + NAME, "--for=jsonpath={.status.disruptionsAllowed}=1")
        first, second = self.store.pod(0), self.store.pod(1)
        with self.accident("evict two pods"):
            self.assertEqual([self.node.evict(first), self.node.evict(second)], [201, 429])
            self.store.wait_gone([first])

    # --- changes of the StatefulSet ---

    def update_with_slow_names(self, set_image):
        """A name leads to the previous pod for longer than the update of two pods could take."""
        with self.accident("roll an update, with slow names"), self.node.names.lagging(15), self.replacing_all_pods():
            set_image()

    def grow_and_shrink(self, grow, list_fewer, scale_down):
        with self.accident("scale from 3 to 5", size=5), self.replacing_all_pods():
            grow(5)
        with self.accident("scale from 5 to 3"):
            with self.replacing_all_pods():
                list_fewer(3)
            wait_for(lambda: self.store.has_voters(3), "two members to leave", 120)
            self.store.check_no_crash()
            scale_down(3)

    # --- the majority ---

    def harm_the_majority(self):
        with self.accident("restart all pods at once", stops_writes=True), self.replacing_all_pods():
            self.node.kubectl("delete", "pods", "--all", "--wait=false")
        self.lose_two_volumes()

    def lose_two_volumes(self):
        """This is the only accident that needs a command. The survivor's log prints it."""
        survivor, *lost = self.store.pods()
        with self.store.writer.paused():
            self.store.writer.check([self.store.endpoint_of(survivor)])
            self.delete_with_volumes(*lost)

        def advice():
            log = self.node.kubectl("logs", name_of(survivor))
            return log.partition(f"run on {name_of(survivor)}: ")[2].partition("\n")[0]

        self.terminal.type(f"kubectl exec {name_of(survivor)} -- " + wait_for(advice, "advice in the log", 120))
        self.store.check("delete two volumes, and recover")
        listed = self.terminal.type(f"kubectl exec {name_of(survivor)} -- raftexample member list")
        self.assertCountEqual([line.split()[0] for line in listed.splitlines()[1:]], map(name_of, self.store.pods()))
