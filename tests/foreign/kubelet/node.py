"""Run Kubernetes with one node in a box.

The API server, the controllers, the scheduler, the kubelet, kube-proxy, containerd and runc
are the real programs. Pods and services have addresses of IPv4 and IPv6. names.py stands
in for CoreDNS. Volumes are directories that are made in advance, and each is used only once.
"""

import json
import os
import shutil

from tests.foreign.kubelet import images
from tests.foreign.kubelet.box import ADDRESS, ADDRESS_6
from tests.foreign.kubelet.names import Names
from tests.foreign.kubernetes.api_server import TOKEN, ApiServer
from tests.lib.python import cached
from tests.lib.python.raw_http import http
from tests.lib.python.secret import SecretCluster
from tests.lib.python.tls import strict_context
from tests.lib.python.waiting import wait_for

N_VOLUMES = 40
PAUSE_IMAGE = "registry.example/pause:1"
CONTROLLERS = (
    "statefulset,endpointslice,disruption,garbagecollector,nodelifecycle,"
    "persistentvolume-binder,pvc-protection,pv-protection"
)

CONTAINERD = f"""\
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE_IMAGE}"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "/etc/pod-network"
"""

POD_NETWORK = {
    "cniVersion": "1.0.0",
    "name": "pods",
    "plugins": [
        {
            "type": "bridge",
            "bridge": "pods0",
            "isDefaultGateway": True,
            "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.78.0.0/24"}], [{"subnet": "fd00:78::/64"}]]},
        }
    ],
}

KUBELET = f"""\
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {{anonymous: {{enabled: true}}, webhook: {{enabled: false}}}}
authorization: {{mode: AlwaysAllow}}
address: 127.0.0.1
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
clusterDNS: [{ADDRESS}]
clusterDomain: cluster.local
resolvConf: ""
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
# Tolerate settings of the kernel that cannot be changed.
featureGates: {{KubeletInUserNamespace: true}}
oomScoreAdj: 0
volumePluginDir: /var/lib/kubelet/volume-plugins
# Keep pods and images even if the disk of the host is nearly full.
evictionHard: {{memory.available: 10Mi}}
imageGCHighThresholdPercent: 100
"""

# The scheduler chooses the volumes, as is usual for local ones. If the controller binds them, the
# scheduler can miss that, and tries the pod again only after 5 minutes (kubernetes/kubernetes#73216).
STORAGE_CLASS = """\
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: local
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
"""

VOLUME = """\
---
apiVersion: v1
kind: PersistentVolume
metadata: {{name: {directory.name}}}
spec:
  storageClassName: local
  capacity: {{storage: 16Gi}}
  accessModes: [ReadWriteOnce]
  local: {{path: {directory}}}
  nodeAffinity:
    required:
      nodeSelectorTerms: [matchExpressions: [{{key: kubernetes.io/hostname, operator: Exists}}]]
"""


def prepare():
    for part in ("server", "client", "helm=4"):
        cached.use_conda("kubernetes-" + part)


class Node:
    """A ready node, which ends with its box. kubectl and Helm in the box use it."""

    def __init__(self, box):
        prepare()
        self.box = box
        self.volumes = box.dir / "volumes"
        images.set_up_podman(box)
        images.start_registry(box)
        images.push_program(box, PAUSE_IMAGE, shutil.which("catatonit"), "/pause", "-P")
        self.start_control_plane()
        self.start_kubelet()
        self.make_volumes()
        self.use_namespace("default")

    def kubectl(self, *words, stdin=""):
        return self.box.run("kubectl", *words, stdin=stdin)

    def get(self, path):
        return json.loads(self.server.get(path).body)

    def use_namespace(self, name):
        """Make a namespace the default of kubectl and Helm, and let it admit only restricted pods."""
        self.kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
        self.kubectl("config", "set-context", "box", "--namespace=" + name)

    def signal(self, pod, name):
        """Send a signal to the process of a pod, without the kubelet's knowledge."""
        container = pod["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
        self.box.run("ctr", "--namespace=k8s.io", "task", "kill", "--signal=SIG" + name, container)

    def evict(self, pod):
        """Ask once to evict a pod, and return the status. kubectl would repeat a refused request."""
        path = "/api/v1/namespaces/{namespace}/pods/{name}/eviction".format(**pod["metadata"])
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod["metadata"]["name"]}}
        headers = {"Authorization": "Bearer " + TOKEN, "Content-Type": "application/json"}
        tls = strict_context(self.server.ca)
        return http(self.server.port, "POST", path, json.dumps(eviction), headers, tls=tls).status

    def start_api_server(self):
        """It keeps its own objects in raftexample too, with the login of docs/kubernetes-store.md."""
        store = self.box.enter_context(SecretCluster(1))
        added = store[1].run("user", "add", "kube-apiserver", "--admin")
        assert added.returncode == 0, added
        server = ApiServer(
            store,
            f"--etcd-cafile={store.dir}/ca.pem",
            f"--etcd-certfile={store.dir}/kube-apiserver.pem",
            f"--etcd-keyfile={store.dir}/kube-apiserver.pem",
            "--service-cluster-ip-range=10.96.0.0/24,fd00:96::/112",
        )
        self.server = self.box.enter_context(server)
        # End the box first, because the API server waits for the watches of its programs.
        self.box.callback(self.box.power_off)

    def start_control_plane(self):
        self.start_api_server()
        self.names = self.box.enter_context(Names(self.box, self.server))
        self.kubectl(
            "config",
            "set-cluster",
            "box",
            f"--server=https://127.0.0.1:{self.server.port}",
            "--certificate-authority=" + shutil.copy(self.server.ca, self.box.dir),
        )
        self.kubectl("config", "set-credentials", "box", "--token=" + TOKEN)
        self.kubectl("config", "set-context", "box", "--cluster=box", "--user=box")
        self.kubectl("config", "use-context", "box")
        self.kubeconfig = f"--kubeconfig={self.box.home}/.kube/config"
        flags = (self.kubeconfig, "--leader-elect=false", "--secure-port=0")
        self.box.start("kube-controller-manager", *flags, "--controllers=" + CONTROLLERS)
        self.box.start("kube-scheduler", *flags)

    def start_kubelet(self):
        box = self.box
        box.write("/etc/pod-network/pods.conflist", json.dumps(POD_NETWORK))
        containerd = box.start("containerd", "--config", box.write("/etc/containerd/config.toml", CONTAINERD))
        containerd.wait(lambda: containerd.said("successfully booted"), "containerd")
        kubelet = box.start(
            "kubelet",
            self.kubeconfig,
            f"--node-ip={ADDRESS},{ADDRESS_6}",
            "--config",
            box.write("/etc/kubelet.yaml", KUBELET),
        )
        kubelet.wait(self.accepts_pods, "the node to be ready", 120)
        # The size of the table of connections is a setting of the host.
        box.start(
            "kube-proxy", self.kubeconfig, "--proxy-mode=nftables", "--conntrack-max-per-core=0", "--oom-score-adj=0"
        )
        box.start("follow-pods")

    def accepts_pods(self):
        return any(not node["spec"].get("taints") for node in self.get("/api/v1/nodes")["items"])

    def make_volumes(self):
        directories = [self.volumes / f"volume-{i}" for i in range(N_VOLUMES)]
        for directory in directories:
            directory.mkdir(parents=True)
        self.kubectl(
            "create", "-f", "-", stdin=STORAGE_CLASS + "".join(VOLUME.format(directory=d) for d in directories)
        )

    def erase_volumes(self):
        """Wait until no volume has a claim, and delete the files of those that were used."""

        def phases():
            return {
                volume["spec"]["local"]["path"]: volume["status"]["phase"]
                for volume in self.get("/api/v1/persistentvolumes")["items"]
            }

        wait_for(lambda: "Bound" not in phases().values(), "all volumes to be released")
        for directory, phase in phases().items():
            if phase == "Released" and os.path.exists(directory):
                shutil.rmtree(directory)
