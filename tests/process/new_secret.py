"""Follow "Replace the secret" of docs/secure.md, and let a test try its clients after each step."""

from tests.lib.python.waiting import wait_for
from tests.process.guides import blocks

NEW_LOGINS = 2  # the step in which clients get their new files and passwords


def install(guide, block):
    def times_reloaded(computer):
        return computer.node.log().count("reloaded the secret of the peer port")  # it follows the client port

    before = {computer: times_reloaded(computer) for computer in guide.three}
    guide.type_for_each(block)
    wait_for(lambda: all(times_reloaded(computer) > n for computer, n in before.items()), "the nodes to load the file")


def replace_the_secret(guide):
    """Yield the number of each step when it is done. `guide` is a guides.Guide whose cluster has the user
    shop. The caller renews the logins of other users."""
    create, trust, issue_again, sign, drop = blocks("secure.md", "Replace the secret")
    guide.you.type(create)
    install(guide, trust)
    yield 1
    guide.you.type(issue_again)
    yield NEW_LOGINS
    install(guide, sign)
    yield 3
    guide.you.type(drop)
    install(guide, blocks("run.md", "Make a secret")[1])
    guide.wait_until_succeeds("raftexample rights --json | grep secret_dropped")
    yield 4
