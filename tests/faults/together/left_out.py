"""The procedures of the manual that test_together.py does not follow, with the reasons.

A procedure is a section with a block, or with numbered steps. tests/process/test_guides.py fails if one
is neither followed nor listed here. Each reason has either a whole page, or a page and its headings.
"""

LEFT_OUT = {
    "These pages describe commands, requests and formats one by one, and change nothing about a cluster.": [
        ("commands.md",),
        ("http-api.md",),
        ("etcd-api.md",),
        ("status-fields.md",),
        ("performance.md",),
    ],
    "The examples are for a cluster on your own computer, which has no secret.": [
        ("tutorial.md",),
        ("keys.md",),
        ("history.md",),
        ("import.md",),
        ("monitoring.md", "At a glance", "Health checks", "Leaving out a check"),
    ],
    "These are an import and an export, which tests/process/test_guides.py runs on such a cluster.": [
        ("from-consul.md",)
    ],
    "These build the program, which takes minutes. We install one that is already built.": [("install.md",)],
    "The nodes have fixed ids, run in pods, or begin as etcd.": [
        ("fixed-ids.md",),
        ("kubernetes.md",),
        ("from-etcd.md",),
        ("kubernetes-store.md", "Static pods"),
    ],
    "The cluster has no secret, but its own CA, or no authentication at all.": [
        ("own-ca.md",),
        ("secure.md", "Close an open cluster"),
        ("troubleshooting.md", "The root password is lost"),
        ("upgrade.md", "From 0.2 to 0.8"),
    ],
    "The cluster has only one or two machines.": [
        ("members.md", "Grow a single node"),
        ("troubleshooting.md", "The log of a single node is damaged"),
        (
            "sites.md",
            "Set up two servers",
            "Shut down the voter for maintenance",
            "The non-voter is lost",
            "The voter is lost",
        ),
    ],
    "This needs a browser, as in tests/process/pages/test_page_certificate.py.": [("run.md", "Open the web page")],
    "These need Docker. tests/faults/supervised plays it, and we run the same commands in units.": [
        ("config.md", "In a container"),
        ("services.md", "In a container"),
    ],
    "The numbers are an order of precedence, and no steps.": [("archive.md", "Credentials for S3")],
}
