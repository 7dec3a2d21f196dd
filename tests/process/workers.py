"""Run files of tests in parallel, in processes with separate ranges of ports."""

import collections
import multiprocessing
import os
import signal
import sys
import tempfile

import cluster

HERE = os.path.dirname(os.path.abspath(__file__))
# Use more processes than processors, because tests mostly wait.
JOBS = 3 * (os.cpu_count() or 1)
# Fork, because the child processes then need not load the tests again.
CONTEXT = multiprocessing.get_context("fork")


def seconds_of_files():
    """Return about how long each file of tests takes. seconds.txt lists the slow
    ones."""
    with open(os.path.join(HERE, "seconds.txt"), encoding="utf-8") as f:
        rows = [line.split() for line in f if not line.startswith("#")]
    return collections.defaultdict(lambda: 2, ((name, int(n)) for n, name in rows))


class Worker:
    """The output and results of a process that runs tests."""

    def __init__(self, notes, screen):
        self.notes = notes
        self.screen = screen  # None if there is only one process, which prints at once
        if screen is not None:
            sys.stdout.flush()
            self.out = os.dup(1)
            self.file = tempfile.TemporaryFile()
            os.dup2(self.file.fileno(), 1)
            os.dup2(self.file.fileno(), 2)

    def note(self, outcome, name):
        """Record the result of a test. All processes write to the same file."""
        os.write(self.notes.fileno(), ("%s %s\n" % (outcome, name)).encode())

    def show(self):
        """Print the collected output in one piece."""
        sys.stdout.flush()
        if self.screen is None:
            return
        self.file.seek(0)
        text = self.file.read()
        self.file.seek(0)
        self.file.truncate()
        with self.screen, open(self.out, "wb", closefd=False) as out:
            out.write(text)


def end_once(*_):
    """End the tests and their servers at the first signal. Further signals are ignored,
    because a terminal and the first process may both send one."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: None)
    raise KeyboardInterrupt


def work(place, n_places, notes, screen, todo, calls):
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, end_once)
    n_ports = (cluster.END_PORT - cluster.FIRST_PORT) // n_places
    cluster.FIRST_PORT += place * n_ports
    cluster.END_PORT = cluster.FIRST_PORT + n_ports
    os.environ["TEST_PORTS"] = "%d-%d" % (cluster.FIRST_PORT, cluster.END_PORT)
    worker = Worker(notes, screen)
    try:
        for at in iter(todo.get, None):
            cluster.forget_ports()
            calls[at](worker)
    except KeyboardInterrupt:
        sys.exit(130)
    finally:
        worker.show()


def run(calls, jobs):
    """Call each of `calls` with a Worker, `jobs` of them in parallel, in this order.
    Returns the names of tests that are recorded as "passed", "failed" and "skipped"."""
    jobs = max(1, min(jobs, len(calls)))
    todo = CONTEXT.SimpleQueue()
    for at in [*range(len(calls)), *[None] * jobs]:
        todo.put(at)
    screen = CONTEXT.Lock() if jobs > 1 else None
    noted = {"begun": [], "passed": [], "failed": [], "skipped": []}
    with tempfile.TemporaryFile("w+", buffering=1) as notes:
        processes = [CONTEXT.Process(target=work, args=(n, jobs, notes, screen, todo, calls)) for n in range(jobs)]
        sys.stdout.flush()
        try:
            for process in processes:
                process.start()
            for process in processes:
                process.join()
        except KeyboardInterrupt:
            for process in processes:
                if process.pid is not None:
                    process.terminate()
                    process.join()
            raise
        notes.seek(0)
        for line in notes:
            outcome, _, name = line.rstrip("\n").partition(" ")
            noted[outcome].append(name)
    # A test without a result has ended its process.
    has_outcome = {*noted["passed"], *noted["failed"], *noted["skipped"]}
    noted["failed"] += [name for name in noted["begun"] if name not in has_outcome]
    if any(process.exitcode != 0 for process in processes) and not noted["failed"]:
        noted["failed"].append("a process of the tests")
    return noted
