"""Some files have more tests than a run has time for. Their mark `drawn` says how many the seed chooses."""

import collections

from tests.lib.python.settings import drawn


def pytest_collection_modifyitems(config, items):
    marked = collections.defaultdict(list)
    for item in items:
        if mark := item.get_closest_marker("drawn"):
            marked[item.path, *mark.args].append(item)
    for (_, n), tests in marked.items():
        chosen = drawn(tests, n)
        others = [test for test in tests if test not in chosen]
        config.hook.pytest_deselected(items=others)
        items[:] = [item for item in items if item not in others]
