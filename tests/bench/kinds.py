"""The commands and the kinds of requests that the program has. We read them from its tables, so
that a benchmark can fail if it has no row for a new one.

A kind of request is a method of etcd's API, or a method or header of our HTTP API. Rows declare the
kinds that they stand for in `sends`, so we can look for a missing kind without running them. A row
that does run fails unless it has really sent its kinds while it was measured."""

import glob
import os
import re

from tests.lib.python.settings import ROOT

METHODS = "src/modules/etcdapi/*.c"


def found(pattern, files):
    matches = []
    for path in glob.glob(os.path.join(ROOT, files)):
        with open(path) as f:
            matches += re.findall(pattern, f.read())
    assert matches, f"{files} no longer has its table"
    return matches


def all_commands():
    return set(found(r'\.name = "([^"]+)"', "src/cli/command_table.c"))


def all_kinds():
    return {
        *found(r'\b(?:METHOD|AUTH_READ|AUTH_CHANGE)\(\s*"(\w+)"', METHODS),
        *found(r'\n    \{"([\w-]+)", [A-Z]', "httpapi/headers.c"),
        *found(r"\n\| `([A-Z]+) /", "docs/http-api.md"),
    }


def without_row(rows, excused):
    """Return the kinds that no row declares, except those in `excused`."""
    return sorted(all_kinds().difference(excused, *(row.sends for row in rows)))


def check_sent(row, sent):
    assert row.sends <= sent, f"the row has not sent {sorted(row.sends - sent)}"


def gateway_paths():
    """Return the path in the JSON gateway for each method that has one."""
    plain = found(r'\bMETHOD\(\s*"(\w+)"[^()]*?\.path = "([^"]+)"', METHODS)
    auth = found(r'\bAUTH_(?:READ|CHANGE)\(\s*"(\w+)",\s*"([^"]+)"', METHODS)
    return {method: "/v3/" + path for method, path in plain} | {method: "/v3/auth/" + path for method, path in auth}
