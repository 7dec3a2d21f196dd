"""Follow the guides in which other programs look at a cluster (tests/process/guides.py)."""

import json
import re

import pytest

from tests.lib.python.processes import Process
from tests.process.guides import Guide, blocks, follows


class Watching(Guide):
    @pytest.mark.needs("prometheus", "promtool")
    @follows("monitoring.md", "Prometheus")
    def test_prometheus(self):
        self.set_up_three()
        setting, configuration, check = blocks("monitoring.md", "Prometheus")
        self.restart_one_at_a_time(setting)
        self.you.write("prometheus.yml", "global: {scrape_interval: 1s}\n")
        self.you.write("prometheus.yml", configuration, "a")
        self.assertRegex(self.you.type(check), r"SUCCESS: \d+ rules found")

        prometheus = Process(self.dir + "/prometheus.log")
        self.you.jobs.append(
            prometheus.spawn(
                self.you.namespace.command("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series"),
                self.you.root,
            )
        )

        def values():
            answer = self.you.terminal.run("curl -f http://127.0.0.1:9090/api/v1/query -d query=up")[1]
            return answer and [series["value"][1] for series in json.loads(answer)["data"]["result"]]

        prometheus.wait(lambda: values() == ["1"] * 3, "the metrics of all nodes")

    @pytest.mark.needs("ping")
    @follows("troubleshooting.md", "Writes are slow")
    def test_slow_writes(self):
        self.set_up_three()
        status, read_log, ping, ticks = blocks("troubleshooting.md", "Writes are slow")
        leader = self.computers[re.search(r"leader .* https://(.*):", self.you.type(status))[1]]
        other = next(computer for computer in self.three if computer is not leader)
        to_other = {"10.0.0.2": other.address}
        self.assertIn("leader is", leader.type(read_log))
        leader.type(ping, to_other)

        link = "ip link set v%d mtu " % other.namespace.id
        self.you.type(link + "1400")
        leader.type(ping, to_other, status=1)
        self.you.type(link + "1500")

        self.restart_one_at_a_time(ticks)
        self.assert_has_greeting()

    @follows("kubernetes-store.md", "Connect the API servers")
    def test_login_of_the_api_server(self):
        """kubeadm does not run. etcdctl connects with the values of its configuration."""
        setting, install, configuration = blocks("kubernetes-store.md", "Connect the API servers")
        self.set_up_three(setting)
        control_plane = self.add_machine(4)
        self.you.type(install)
        values = dict(re.findall(r"(\w+): (.+)", self.filled_in(configuration)))
        for endpoint in json.loads(values["endpoints"]):
            control_plane.type(
                "$ etcdctl --endpoints={0} --cacert {caFile} --cert {certFile} --key {keyFile} "
                "get /greeting\n/greeting\nhello".format(endpoint, **values)
            )
