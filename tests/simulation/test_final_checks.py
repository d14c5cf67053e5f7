"""Tests that no kind of simulation escapes the checks at its end."""

import pytest

from scripts.tools.simulator.outbox import Sinks
from scripts.tools.simulator.world import Settings, ViolationError, World


def test_history_is_checked_in_a_run_that_ends_with_lost_disks(monkeypatch):
    monkeypatch.setattr("scripts.tools.simulator.witness.check_sessions", lambda _history: ["planted"])
    with pytest.raises(ViolationError, match="the history of the clients: planted"):
        World(0, Settings(fault_seconds=4.0, loses_disks=True)).run()


def test_sink_that_trickles_does_not_extend_the_run_for_ever(monkeypatch):
    monkeypatch.setattr(Sinks, "catching_up", lambda _self: True)
    with pytest.raises(ViolationError, match="a sink is too slow"):
        World(0, Settings(fault_seconds=2.0, calm_seconds=2.0)).run()
