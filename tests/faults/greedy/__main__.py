"""Greedy clients must not take a member down, or keep a modest client from its answers.

Three members have 128 or 256 MiB of memory and a small disk (limits.py). A seed draws whether they
use TLS and an archive, and whether the store starts 98 % full. It also draws a mix of behaviours
(behaviours.py), which run in waves. All their clients stay connected until the last wave is over.
A greedy client may be made to wait, be refused, or be ended.

With --generated, the store is always 98 % full, and each wave is a crowd that sends one kind of
generated request (floods.py). Each crowd leaves before the next one comes, and we fill the store up
again if it has shrunk. Any 50 consecutive seeds have all kinds, and both sizes of memory. Filling a
store takes long, so five seeds share a cluster, unless one of them fails.

A seed fails if a member ends or exceeds a limit, or if the modest client (modest.py) misses an
answer. After the greedy clients have left, each member must accept new keys unless the data is at
its limit. Then we kill a member, or all of them with --generated. They must start again within the
same limits, and the cluster must serve large values again. A seed repeats what the clients do, but
not the timing."""

import argparse
import itertools
import os
import random
import resource
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, nullcontext
from dataclasses import dataclass

from tests.faults.greedy import calls, limits
from tests.faults.greedy.ballast import Ballast
from tests.faults.greedy.behaviours import BEHAVIOURS, Greedy
from tests.faults.greedy.calls import FOLDER, KB, MB
from tests.faults.greedy.clients import Loop, Steps, trusting_context
from tests.faults.greedy.floods import flood, kinds_of
from tests.faults.greedy.generated import KINDS
from tests.faults.greedy.limits import Member, MiB
from tests.faults.greedy.modest import ANSWER_S, Grpc, Http, Modest, Wrong, expect, status_of
from tests.lib.python import cluster, logs, namespaces, settings
from tests.lib.python.ports import forget_ports
from tests.lib.python.raw_http import Closed
from tests.lib.python.settings import BINARY, PATIENCE, SEED
from tests.lib.python.waiting import wait_for

N_BEHAVIOURS, N_WAVES = 5, 2
SEEDS_PER_CLUSTER = 5  # with --generated
SHORT = [
    ["watchers", "leaked-watches", "stalled-uploads", "deletion", "undos"],
    ["readers", "leaked-streams", "transactions", "full-store"],
]

# A greedy client that gets one of these answers has sent nonsense, and tests nothing. The resets
# are PROTOCOL_ERROR, FLOW_CONTROL_ERROR, FRAME_SIZE_ERROR and COMPRESSION_ERROR.
MISTAKES = {"400", "405", "501", "grpc 3", "grpc 12", "reset 1", "reset 3", "reset 6", "reset 9"}

# Pauses between two measurements, and between two rounds of the modest client. In the guest of
# tests/faults/with-cgroup-v2, the short ones would take half of the processor.
MEASURE_PAUSE_S, MODEST_PAUSE_S = 0.05, 0.15
V2_PAUSE_FACTOR = 5
WAVE_S = 120  # ends a run that hangs


@dataclass
class Setting:
    memory_mib: int
    has_tls: bool
    has_archive: bool
    ballast_size: int  # size of the values that fill the store at the start; 0: it starts empty


def cluster_number(seed: int, o: argparse.Namespace) -> int:
    return seed // SEEDS_PER_CLUSTER if o.generated else seed


def setting_of(number: int, o: argparse.Namespace) -> Setting:
    if o.short:
        return Setting(128, False, True, 30 * KB)
    draw = random.Random(f"setting {number}").choice
    setting = Setting(
        draw([128, 128, 256]), draw([False, False, True]), draw([False, True]), draw([0, 4 * KB, 30 * KB, 200 * KB])
    )
    if o.generated:  # there are too few clusters to leave these to chance
        setting.memory_mib = [128, 128, 256][number % 3]
        # A node shares values of 16 KiB or more, and copies smaller ones.
        setting.ballast_size = [15 * KB, 200 * KB, 4 * KB, MB][number % 4]
    return setting


class Trial:
    """A cluster, and the seed that runs on it."""

    def __init__(self, seed: int, o: argparse.Namespace, stack: ExitStack) -> None:
        self.seed, self.options = seed, o
        self.random = random.Random(seed)
        self.setting = setting = setting_of(cluster_number(seed, o), o)
        self.cluster = stack.enter_context(
            cluster.Cluster(
                3,
                start=False,
                certs="certs" if setting.has_tls else None,
                flags={"host": "127.0.0.1", "request_timeout": f"{round(ANSWER_S * PATIENCE / 2)}s"},
            )
        )
        if setting.has_archive:
            self.cluster.flags["archive"] = os.path.join(self.cluster.dir, "archive")
        self.members: list[Member] = []
        for node in self.cluster.nodes:
            node.binary = os.path.abspath(o.program)
            member = Member(node, setting.memory_mib * MiB, o.group, o.mount)
            self.members.append(stack.enter_context(closing(member)))
        tls = trusting_context() if setting.has_tls else None
        self.loop = stack.enter_context(closing(Loop(tls)))
        self.ballast: Ballast | None = None
        self.modest: list[Modest] = []
        self.greedy: list[Greedy] = []
        self.measured_at = 0.0
        self.pause_factor = V2_PAUSE_FACTOR if o.v2 else 1
        self.phase = "at the start"
        stack.callback(self.stop_modest)

    def check(self) -> None:
        if time.monotonic() - self.measured_at > MEASURE_PAUSE_S * self.pause_factor:
            self.measured_at = time.monotonic()
            for member in self.members:
                member.measure()
            faults = [m.fault() for m in self.members] + [m.fault for m in self.modest]
            if any(faults):
                raise Wrong("; ".join(filter(None, faults)))

    def run_until(self, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + WAVE_S * PATIENCE
        while not is_done():
            self.loop.turn()
            self.check()
            if time.monotonic() > deadline:
                raise Wrong("the clients do not come to an end")

    def revision(self) -> int:
        with closing(Grpc(self.cluster.nodes[0])) as grpc:
            return grpc.ask(calls.get("/none")).messages(1)[0].numbers[3]

    def finish(self, steps: Steps) -> None:
        self.run_until(lambda: next(steps, "done") is not None)

    def fill_store(self) -> None:
        if self.ballast:
            self.phase = "while the store is filled"
            self.finish(self.ballast.fill())

    def run_wave(self, names: list[str], ports: list[int]) -> None:
        for name in names:
            number = len(self.greedy)
            self.greedy.append(
                Greedy(
                    name,
                    BEHAVIOURS.get(name, flood),
                    f"{self.seed} {number}",
                    number,
                    self.loop,
                    ports,
                    self.revision,
                    self.ballast,
                )
            )
        self.phase = "during " + " + ".join(names)
        running = [g.steps for g in self.greedy[-len(names) :]]

        def step() -> bool:
            running[:] = [steps for steps in running if next(steps, "done") is None]
            return not running

        began = time.monotonic()
        self.run_until(step)
        for g in self.greedy[-len(names) :]:
            g.choices.append(f"({time.monotonic() - began:.1f} s)")

    def wait_for_rounds(self, n: int) -> None:
        goals = [m.n_rounds + n for m in self.modest]
        self.run_until(lambda: all(m.n_rounds >= goal for m, goal in zip(self.modest, goals, strict=True)))

    def stop_modest(self) -> None:
        for m in self.modest:
            m.halt.set()

    def check_growth(self, node: cluster.Node) -> None:
        def grows_or_is_at_limit() -> bool:
            status = status_of(node)
            return bool(
                node.put(f"/new/{node.id}", b"x" * KB).status == 204
                or status["data_bytes"] + 2 * KB > status["data_limit"]
            )

        wait_for(grows_or_is_at_limit, f"member {node.id} to accept a new key", ANSWER_S)

    def check_version(self) -> None:
        if self.options.v2 and not all(member.is_under_version_2() for member in self.members):
            raise Wrong("the members are not limited by control groups of version 2")

    def check_restart(self, victims: list[Member]) -> None:
        self.phase = "after the restart of member " + ", ".join(str(m.node.id) for m in victims)
        for victim in victims:
            victim.node.kill()
        for victim in victims:
            victim.start()
        self.run_until(lambda: all(victim.node.is_ready() for victim in victims))
        self.cluster.wait_ready()
        self.check_version()
        for node in self.cluster.nodes:
            with closing(Grpc(node)) as grpc:
                expect([grpc.get(m.key) for m in self.modest], [[m.value] for m in self.modest])

    def check_large_values(self) -> None:
        self.phase = "after the store was emptied"
        nodes = self.cluster.nodes
        with closing(Http(nodes[0])) as http:
            http.ask(calls.delete(FOLDER), 200)
        for node in nodes:
            value = self.random.randbytes(MB)
            # A member needs a moment to free the memory and the files of the deleted keys.
            wait_for(
                lambda node=node, value=value: node.put("/large", value).status == 204,
                "a large write to succeed",
                ANSWER_S,
            )
            for other in nodes:
                with closing(Grpc(other)) as grpc:
                    expect(grpc.get("/large"), [value])
        self.check_now()

    def start(self) -> None:
        for member in self.members:
            member.start()
        self.cluster.wait_ready()
        self.check_version()
        if size := self.setting.ballast_size:
            self.ballast = Ballast(self.loop, self.cluster.wait_leader(), size, self.seed)

    def run(self, seed: int) -> None:
        self.seed, self.random = seed, random.Random(seed)
        self.modest, self.greedy = [], []
        is_generated, waves = self.options.generated, waves_of(seed, self.options)
        leader = self.cluster.wait_leader()
        by_role = sorted(self.members, key=lambda m: m.node is not leader)
        victim = self.random.choice(by_role)
        print(f"seed {seed}:", ", then ".join(" + ".join(names) for names in waves))
        print(
            f"  {victim.describe()}; the leader is {leader.id}, most clients use {victim.node.id}\n  {self.setting}",
            flush=True,
        )
        self.fill_store()
        for node in self.cluster.nodes:
            lease = 10 * (seed % SEEDS_PER_CLUSTER) + node.id  # the last seed's lease still exists
            self.modest.append(Modest(node, lease, MODEST_PAUSE_S * self.pause_factor))
            self.modest[-1].start()
        for names in waves:
            self.run_wave(names, [m.node.port for m in sorted(by_role, key=lambda m: m != victim)])
            if is_generated:
                self.loop.disconnect()
                self.fill_store()
            else:
                self.wait_for_rounds(2)  # the first may have begun before the worst moment
        self.phase = "after the greedy clients have left"
        self.loop.disconnect()
        self.wait_for_rounds(1)
        self.stop_modest()
        self.run_until(lambda: not any(m.is_alive() for m in self.modest))
        self.check_now()
        for node in self.cluster.nodes:
            self.check_growth(node)
        self.check_restart(self.members if is_generated else [victim])
        self.check_now()
        for g in self.greedy:
            if g.name in BEHAVIOURS and (mistakes := MISTAKES & set(g.crowd.outcomes)):
                raise Wrong(f"requests of {g.name} were taken for malformed: {sorted(mistakes)}")

    def check_now(self) -> None:
        self.measured_at = 0
        self.check()

    def report(self) -> None:
        for g in self.greedy:
            outcomes = ", ".join(f"{n} x {what}" for what, n in sorted(g.crowd.outcomes.items()))
            print(
                f"  {g.name}: {' '.join(g.choices)}\n      sent {g.crowd.n_sent // MB} MB, "
                f"read {g.crowd.n_received // MB} MB; {outcomes or 'no status read'}"
            )
        if self.modest:
            seconds, step = max(m.slowest for m in self.modest)
            print(
                f"  modest client: {sum(m.n_rounds for m in self.modest)} rounds; slowest step: {step}, {seconds:.1f} s"
            )
        print(
            "  peak MiB: memory",
            *(m.peak_memory // MiB for m in self.members),
            "/ sockets",
            *(m.peak_sockets // MiB if m.is_version_2 else "?" for m in self.members),
            "/ disk",
            *(m.peak_disk // MiB for m in self.members),
            flush=True,
        )


def waves_of(seed: int, o: argparse.Namespace) -> list[list[str]]:
    if o.generated:
        return [[name] for name in o.only or kinds_of(seed)]
    if o.only or o.short:
        return [o.only] if o.only else SHORT
    names = random.Random(f"mix {seed}").sample(list(BEHAVIOURS), N_BEHAVIOURS)
    return [names[i::N_WAVES] for i in range(N_WAVES)]


def run_cluster(first: int, has_time_for: Callable[[int], bool], o: argparse.Namespace) -> dict[int, str]:
    """Run `first` and the following seeds of the same cluster, until one fails. Returns the outcome of
    each seed that has run: "ok", "failed", or "killed" if the kernel has killed a member."""
    logs.current_test = f"greedy-{first}"
    settings.SEED = seed = first
    forget_ports()
    outcomes, trial, began = {seed: "failed"}, None, time.monotonic()
    try:
        with ExitStack() as stack:
            trial = Trial(seed, o, stack)
            trial.start()
            for seed in itertools.count(first):
                try:
                    trial.run(seed)
                    is_last = cluster_number(seed + 1, o) != cluster_number(seed, o) or not has_time_for(seed + 1)
                    if is_last:
                        trial.check_large_values()
                finally:
                    has_kill = any(member.was_killed() for member in trial.members)
                    outcomes[seed] = "killed" if has_kill else "ok"
                    trial.report()
                print(f"  {outcomes[seed]} ({time.monotonic() - began:.0f} s)", flush=True)
                began = time.monotonic()
                if is_last:
                    break
    except (Wrong, AssertionError, OSError, Closed) as e:
        if outcomes[seed] != "killed":
            outcomes[seed] = "failed"
        print(
            f"  FAILED {trial.phase if trial else 'to begin'}:",
            e if isinstance(e, (Wrong, AssertionError)) else repr(e),
            f"({time.monotonic() - began:.0f} s); repeat:",
            "python3 -m tests.faults.greedy",
            f"--seed {first} --seeds {len(outcomes)}",
            *(f"--only '{name}'" for name in o.only),
            *(f"--{flag}" for flag in ("short", "generated", "v2") if getattr(o, flag)),
            os.path.relpath(o.program),
            flush=True,
        )
    return outcomes


def main() -> int:
    names = "\n".join(f"  {name:20}{b.__doc__}" for name, b in BEHAVIOURS.items())
    p = argparse.ArgumentParser(
        description=__doc__, epilog="behaviours:\n" + names, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    p.add_argument("program", nargs="?", default=BINARY)
    p.add_argument("--seed", type=int, default=SEED, help="the first seed")
    p.add_argument("--seeds", type=int, default=1, help="the least number of seeds")
    p.add_argument("--secs", type=int, default=0, help="begin further seeds until this time has passed")
    p.add_argument("--short", action="store_true", help="a fixed mix of the main behaviours")
    p.add_argument("--generated", action="store_true", help="generated requests, to a full store")
    p.add_argument(
        "--only",
        action="append",
        default=[],
        choices=[*BEHAVIOURS, *KINDS],
        metavar="NAME",
        help="run this behaviour in place of a mix, or with --generated "
        "this kind, such as PutRequest.lease or x-ttl; may be repeated",
    )
    p.add_argument(
        "--v2",
        action="store_true",
        help="fail unless control groups of version 2 limit the members; tests/faults/with-cgroup-v2 provides them",
    )
    p.add_argument("--no-group", dest="group", action="store_false", help="use ulimit -d")
    p.add_argument("--no-mount", dest="mount", action="store_false", help="use volume.c")
    o = p.parse_args()
    if not o.generated and set(o.only) - set(BEHAVIOURS):
        p.error("a kind of request needs --generated")
    o.mount = o.mount and limits.succeeds("unshare", "--mount", "true")
    limits.keep_own_memory()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    outcomes: dict[int, str] = {}
    deadline = time.monotonic() + o.secs

    def has_time_for(seed: int) -> bool:
        return seed < o.seed + o.seeds or time.monotonic() < deadline

    with namespaces.own_mounts() if o.mount else nullcontext():
        while has_time_for(seed := o.seed + len(outcomes)):
            outcomes |= run_cluster(seed, has_time_for, o)
    failed = [seed for seed, outcome in outcomes.items() if outcome != "ok"]
    print(
        f"greedy: {len(outcomes) - len(failed)} of {len(outcomes)} seeds from {o.seed} on hold, and the kernel has killed a "
        f"member in {list(outcomes.values()).count('killed')}"
        + "".join(f"; {seed} {outcomes[seed]}" for seed in failed)
    )
    return 1 if failed or not outcomes else 0


if __name__ == "__main__":
    sys.exit(main())
