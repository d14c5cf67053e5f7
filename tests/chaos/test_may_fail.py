"""The verdict is checked on real processes, by killing the nodes that may fail. `tests/simulation/test_verdict.py` has more cases."""

import subprocess
import sys

import pytest

from deskraft.wire.survey import Survey
from scripts.tools.chaos import may_fail, namespace_network
from scripts.tools.chaos.faults.lasting import LASTING
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.seeds import seed_of_run


async def test_no_node_may_fail_while_the_followers_cannot_reach_each_other(tmp_path):
    (verdict,) = await may_fail.check("cut-link", 3, tmp_path, at_leader=False)
    assert (verdict.state, verdict.may_fail) == ("degraded", 0)


async def test_each_node_may_fail_after_a_firewall_forgot_the_connections_to_a_follower(tmp_path):
    verdicts = await may_fail.check("forgotten-links", 3, tmp_path, at_leader=False)
    assert [verdict.may_fail for verdict in verdicts] == [1, 1, 1]


@pytest.mark.nightly
async def test_verdict_that_ignores_links_is_caught(tmp_path, monkeypatch):
    monkeypatch.setattr(Survey, "may_fail", Survey.spare_voters)
    with pytest.raises(TimeoutError, match="/api/v1/bookings with key turn-0 was not settled"):
        await may_fail.check("cut-link", 3, tmp_path, at_leader=False)


@pytest.mark.nightly
@pytest.mark.timeout(400)
@pytest.mark.parametrize("nodes", ["3", "5"])
@pytest.mark.parametrize("fault", LASTING)
def test_others_book_after_any_loss_that_the_verdict_allows(fault, nodes):
    kind = LASTING[fault]
    if reason := namespace_network.missing() if kind.network == "namespaces" else kind.missing():
        pytest.skip(reason)
    command = [sys.executable, "-m", may_fail.__name__, fault, "--nodes", nodes, "--seed", str(seed_of_run())]
    assert subprocess.run(command, cwd=ROOT, check=False).returncode == 0
