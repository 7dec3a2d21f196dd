"""Format the results, and judge them against those of the earlier build."""

from tests.bench.report import REGRESSION

OURS, EARLIER, ETCD = "secret", "earlier-secret", "etcd-mtls"

# A row that needs less processor time than this never fails. A few more page faults, or one
# heartbeat, can double such a time.
FLOOR_S = 0.05

LEGEND = """\
n is the number of commands or requests in a row, and the times are those of one. CPU is user and
system time: of the command, of all nodes together, and their sum. MB is the peak memory of the
command, and of the largest node. "bytes" is the CPU time for just moving the keys and values through
TLS and into files, without the fixed costs of a process or a request. "ratio" divides our sum by that
time in our own line, and by the other's sum in theirs. Requests come from Python, whose CPU time is
left out, but which limits the elapsed time."""

COLUMNS = "%-52s %-14s %6s" + " %9s" * 4 + " %7s" * 2 + " %9s %7s"


def least_cpu_s(results, label, contender):
    """Other programs can only add to our processor time, so the lowest of all rounds is the truest."""
    return min(figures["cpu_s"] for figures in results.rounds[label, contender])


def has_doubled(results, label):
    if not (results.has(label, OURS) and results.has(label, EARLIER)):
        return False
    # The earlier build may do the job without any command, as 0.8 creates a cluster without init.
    # We show such a row, but there is no command whose cost could have doubled.
    if results(label, OURS, "command_s") and not results(label, EARLIER, "command_s"):
        return False
    now, before = (least_cpu_s(results, label, contender) for contender in (OURS, EARLIER))
    return now > max(REGRESSION * before, FLOOR_S)


def regressions(results, labels):
    return [
        "%s: the CPU time rose from %s ms to %s ms"
        % (label, *(ms(least_cpu_s(results, label, contender)) for contender in (EARLIER, OURS)))
        for label in labels
        if has_doubled(results, label)
    ]


def ms(seconds):
    return "-" if not seconds else "%.0f" % (seconds * 1000) if seconds >= 0.1 else "%.3g" % (seconds * 1000)


def mb(n_bytes):
    return "%.0f" % (n_bytes / 1e6) if n_bytes else "-"


def progress(figures):
    return "%s ms, CPU %s ms" % (ms(figures["elapsed_s"]), ms(figures["cpu_s"]))


def table(results, labels, prices):
    """`prices` is the result of moving.measure."""
    lines = [
        COLUMNS % ("", "", "", "elapsed", "command", "nodes", "sum", "command", "node", "bytes", ""),
        COLUMNS % ("", "", "n", "ms", "CPU ms", "CPU ms", "CPU ms", "MB", "MB", "CPU ms", "ratio"),
    ]
    for label in labels:
        if not results.has(label, OURS):
            continue
        ours = results.medians(label, OURS)
        moving_s = ours["sent_bytes"] * prices.connections + ours["saved_bytes"] * prices.files
        for contender in (OURS, EARLIER, ETCD):
            if not results.has(label, contender):
                continue
            m, is_ours = results.medians(label, contender), contender == OURS
            other_s = moving_s if is_ours else m["cpu_s"]
            lines.append(
                COLUMNS
                % (
                    label if is_ours else "",
                    contender,
                    "%d" % m["n"],
                    *(ms(m[time] / m["n"]) for time in ("elapsed_s", "command_s", "nodes_s", "cpu_s")),
                    mb(m["command_peak"]),
                    mb(m["node_peak"]),
                    ms(moving_s / m["n"]) if is_ours else "",
                    "%.2f" % (ours["cpu_s"] / other_s) if other_s else "",
                )
            )
    return [line.rstrip() for line in lines]
