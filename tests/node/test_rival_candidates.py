"""A candidate yields to a higher-ranked rival in every election, so that the two do not split the votes."""

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft.election import GRANT_SECONDS
from scripts.tools.members.harness import Table


def campaigns_beside_a_rival(table: Table) -> bool:
    """Let n3 ask for pre-votes just after n1, and return whether n1 still campaigns when n2 grants its request."""
    table.held.clear()
    assert table.run(3.0, lambda: bool(pre_votes_of_n1(table)))
    request = pre_votes_of_n1(table)[-1]
    table.deliver(("n3", "n1", request))
    table.deliver(("n2", "n1", m.PreVoteAnswer(request.term - 1, request.round, True)))
    return table.core("n1").guard.term == request.term


def pre_votes_of_n1(table: Table) -> list[m.PreVote]:
    return [message for sender, _, message in table.held if sender == "n1" and isinstance(message, m.PreVote)]


@pytest.mark.parametrize(
    ("meanwhile", "campaigns"), [("new term", False), ("leader", False), ("nothing", True)]
)
def test_candidate_yields_again_only_in_a_new_election(meanwhile: str, campaigns: bool) -> None:
    table = Table()
    term = table.bootstrapped("n2").guard.term
    table.hold = lambda _sender, _receiver, _message: True
    assert not campaigns_beside_a_rival(table)
    table.run(GRANT_SECONDS)
    if meanwhile == "new term":
        table.deliver(("n2", "n1", m.TermNotice(term + 1)))
    if meanwhile == "leader":
        table.deliver(("n2", "n1", m.Heartbeat(term, True, 0, 1, 0, b"")))
    assert campaigns_beside_a_rival(table) == campaigns
