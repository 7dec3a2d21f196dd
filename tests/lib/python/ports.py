"""Hand out free loopback ports, so that tests can run beside each other."""

import glob
import itertools
import os
import random
import socket

PROCFILE_PORTS = [12379, 22379, 32379, 12380, 22380, 32380]


def is_free(port):
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            s.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


def server_at(port):
    """Return the name of the program that listens on a port, if the system provides
    it."""
    sockets = set()
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        if os.path.exists(table):
            with open(table) as f:
                rows = [line.split() for line in f]
            sockets |= {
                "socket:[%s]" % row[9] for row in rows[1:] if row[1].endswith(":%04X" % port) and row[3] == "0A"
            }
    for link in glob.glob("/proc/[0-9]*/fd/*") if sockets else ():
        try:
            if os.readlink(link) in sockets:
                process = link.rpartition("/fd/")[0]
                with open(process + "/comm") as f:
                    return "%s, process %s" % (f.read().strip(), os.path.basename(process))
        except OSError:
            pass  # another user's process, or one that has ended
    return "another program"


def need_ports(test, ports):
    """Skip the test if one of the ports is in use, and name the program that uses
    it."""
    for port in ports:
        if not is_free(port):
            test.skipTest("port %d is in use by %s" % (port, server_at(port)))


def other_ports():
    """Return a free port for each port of the Procfile, so that tests do not disturb a
    running cluster."""
    return {port: free_port() for port in PROCFILE_PORTS}


# Ports of the members in the samples of tests/releases. They are recorded in the samples'
# files.
SAMPLE_PORTS = [
    *range(15417, 15421),
    24062,
    *range(27100, 27103),
    27116,
    27200,
    *range(27300, 27303),
    *range(27400, 27403),
    *range(27500, 27503),
    27510,
    29295,
]

_given = {*PROCFILE_PORTS, *SAMPLE_PORTS}


def forget_ports():
    """Allow ports to be used again after all previous nodes have ended for good."""
    _given.intersection_update([*PROCFILE_PORTS, *SAMPLE_PORTS])


# The ports are outside the range of outgoing ports. Parallel test runs need different
# ranges, because the port of a stopped node seems to be free.
FIRST_PORT, END_PORT = map(int, os.environ.get("TEST_PORTS", "13000-31000").split("-"))


def take_share_of_ports(place, n_places):
    """Divide our ports among `n_places` processes, and keep only the share with this number."""
    global FIRST_PORT, END_PORT
    n_ports = (END_PORT - FIRST_PORT) // n_places
    FIRST_PORT += place * n_ports
    END_PORT = FIRST_PORT + n_ports
    os.environ["TEST_PORTS"] = f"{FIRST_PORT}-{END_PORT}"


def free_port():
    """Return a port that no process listens on, and that was not returned before."""
    first = random.SystemRandom().randrange(FIRST_PORT, END_PORT)
    for port in itertools.chain(range(first, END_PORT), range(FIRST_PORT, first)):
        if port not in _given and is_free(port):
            _given.add(port)
            return port
    raise AssertionError("TEST_PORTS has no free port left")


DOWN = "127.0.0.1:1"
