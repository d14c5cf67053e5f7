"""The order, the announcement and the accounting of a chaos run's faults, without a cluster."""

import asyncio
import random
from dataclasses import replace
from functools import partial

import pytest

from scripts.tools.chaos import injection
from scripts.tools.chaos.deck import Deck
from scripts.tools.chaos.faults import FAULTS, Nemesis
from scripts.tools.chaos.runner import Plan


@pytest.fixture
def nemesis(monkeypatch):
    """Return a field whose faults only take time. `damaged-archive` finds nothing to damage."""

    async def inject(name, nemesis, seconds):
        if name != "damaged-archive":
            with nemesis.injecting(name, "n1"):
                await asyncio.sleep(3 * seconds)

    for name, kind in FAULTS.items():
        monkeypatch.setitem(FAULTS, name, replace(kind, inject=partial(inject, name)))
    events = {name: kind.event for name, kind in FAULTS.items()}
    return Nemesis(cluster=None, network=None, rng=random.Random(0), leader="n1", events=events)


def test_deck_begins_with_kill_leader_and_deals_every_kind_in_each_round():
    orders = set()
    for seed in range(20):
        deck = Deck(tuple(FAULTS), seed)
        first, second = ([deck.deal(FAULTS.keys() - {"skew"}) for _ in FAULTS] for _ in range(2))
        assert (first[0], second[0]) == ("kill-leader", "skew")
        assert sorted(first) == sorted(second) == sorted(FAULTS)
        orders.add(tuple(first))
    assert len(orders) == 20


@pytest.mark.parametrize("overlapping", [False, True])
async def test_shortest_run_kills_the_leader_and_says_so(nemesis, overlapping, capsys):
    left_out = await injection.inject_until(
        nemesis, Plan(every_seconds=0.001, overlapping=overlapping), until=0
    )
    assert capsys.readouterr().out.endswith("  kill-leader: n1 (the leader) is killed\n")
    assert left_out == dict.fromkeys(FAULTS.keys() - {"kill-leader"}, injection.NO_TURN)


async def test_fault_that_may_not_overlap_waits_and_keeps_its_turn(nemesis, monkeypatch):
    monkeypatch.setattr(injection, "OVERLAP_SHARE", 1.0)
    left_out = await injection.inject_until(
        nemesis, Plan(every_seconds=0.001, least_faults=len(FAULTS)), until=0
    )
    assert left_out == {"damaged-archive": injection.NO_EFFECT}
    overlaps = [
        (old, new) for old in nemesis.faults for new in nemesis.faults if old.began < new.began < old.ended
    ]
    assert all(FAULTS[new.kind].beside and not FAULTS[old.kind].exclusive for old, new in overlaps)
