"""Clients with different libraries for TLS accept a login file before, during and after a change of the
secret. During the change, the file has two CAs, which are no chain. tests/process/pages/test_page_certificate.py
does the same with Chromium."""

import os
import pathlib
import sys
from concurrent.futures import ThreadPoolExecutor

from tests.foreign.interop.test_client_examples import EXAMPLES, go_program, python_packages
from tests.lib.python import cached
from tests.lib.python.processes import Process
from tests.process.guides import Guide, blocks, follows
from tests.process.new_secret import NEW_LOGINS, replace_the_secret

JETCD = pathlib.Path(__file__).with_name("jetcd")
SHORT_LIVED_JAVA = "java -XX:+UseSerialGC -XX:TieredStopAtLevel=1"


def jars():
    def fetch(path):
        cached.must_run("mvn", "-B", "-q", "-f", JETCD, "dependency:copy-dependencies", "-DoutputDirectory=" + path)

    cached.need("java")
    return cached.directory("jetcd", (JETCD / "pom.xml").read_text(), fetch)


def prepare():
    go_program()
    python_packages()
    jars()


class LoginFiles(Guide):
    def run_example(self, name, *command):
        """A program of examples/clients takes the CAs and the URLs from its login file. It ends with a watch."""
        program = Process(f"{self.dir}/{name}.log").spawn(
            self.you.namespace.command(*command),
            self.you.root,
            {"RAFTEXAMPLE_LOGIN": "app.pem", "PYTHONPATH": python_packages(), "no_proxy": "*"},
        )
        try:
            program.wait_said("the greeting is 'hello'")
        finally:
            program.kill()

    def try_clients(self, step):
        with ThreadPoolExecutor() as pool:
            examples = [
                pool.submit(self.run_example, f"go{step}", go_program()),
                pool.submit(
                    self.run_example, f"python{step}", sys.executable, "-u", os.path.join(EXAMPLES, "client.py")
                ),
            ]
            put, curl, etcdctl = self.filled_in(blocks("secure.md", "Users")[1], {"10.0.0.1": "HOST"}).splitlines()
            self.you.type(put)
            self.type_for_each(f"$ {curl}\nWelcome\n$ {etcdctl}\n/shop/title\nWelcome", example="HOST")
            urls = " ".join(f"https://{computer.address}:12380" for computer in self.three)
            said = self.you.type(
                f"{SHORT_LIVED_JAVA} -cp '{jars()}/*' {JETCD}/Put.java ca.pem shop.pem /shop/step {step} {urls}"
            )
            self.assertEqual(said.split(), [str(step)] * 3)
            for example in examples:
                example.result()

    @follows("secure.md", "Users", "Replace the secret")
    def test_clients_work_after_each_step(self):
        prepare()
        self.set_up_three()
        self.you.type(blocks("secure.md", "Users")[0])
        self.you.type("raftexample user add app --write /app/ && cp shop.pem old.pem")
        self.try_clients(0)
        for step in replace_the_secret(self):
            if step == NEW_LOGINS:
                self.you.type("raftexample user add app")
            self.try_clients(step)
        self.type_for_each("! curl -f --cacert ca.pem --cert old.pem https://10.0.0.1:12380/shop/title")
