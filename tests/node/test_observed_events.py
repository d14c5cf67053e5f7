"""Tests of `ObservedEvents`, a bounded history of the cluster changes that a member has observed."""

from itertools import count

import pytest

from deskraft.node.observed_events import OBSERVED_EVENTS_KEPT, ObservedEvents
from deskraft.node.raft.membership import Configuration, MemberEntry


def seen(sightings: ObservedEvents) -> list[tuple[str, str | None, int]]:
    """Return (kind, member ID, term) of each recorded event, oldest first."""
    return [(each.kind, each.member_id, each.term) for each in reversed(sightings.newest_first())]


def test_each_leader_or_peer_change_is_recorded_once() -> None:
    clock = count(1_000)
    sightings = ObservedEvents("n1", lambda: next(clock))
    for _ in range(3):
        sightings.peer("n2", False, 0)  # A peer that was never reachable is not recorded as going silent.
        sightings.peer("n3", True, 1)
        sightings.leader(None, 1)
    for leader_id, term in (("n3", 1), ("n3", 1), (None, 2), (None, 3), ("n3", 3), ("n1", 4)):
        sightings.leader(leader_id, term)
    sightings.peer("n3", False, 4)
    assert seen(sightings) == [
        ("started", "n1", 0),
        ("heard", "n3", 1),
        ("leads", "n3", 1),
        ("no-leader", None, 2),
        ("leads", "n3", 3),
        ("leads", "n1", 4),
        ("silent", "n3", 4),
    ]
    times = [each.at_ms for each in sightings.newest_first()]
    assert times == sorted(times, reverse=True)


def with_n2(**fields) -> Configuration:
    """Return a configuration of the voter n1, and of n2 if any of its fields are given."""
    others = [MemberEntry("n2", "b:1", "b:2", **fields)] if fields else []
    return Configuration("id", (MemberEntry("n1", "a:1", "a:2", True), *others))


@pytest.mark.parametrize(
    ("before", "after", "kinds"),
    [
        ({}, {"voter": False}, ["added"]),
        ({}, {"voter": True}, ["added", "promoted"]),
        ({"voter": False}, {"voter": False, "incarnation": "a"}, []),
        ({"voter": True}, {"voter": True, "incarnation": "a"}, []),
        ({"voter": False}, {"voter": True}, ["promoted"]),
        ({"voter": True}, {"voter": False}, ["replaced"]),
        ({"voter": False}, {"voter": False, "given_up": "a"}, ["replaced"]),
        ({"voter": True}, {"voter": True, "given_up": "a"}, ["replaced", "promoted"]),
        ({"voter": True}, {}, ["removed"]),
    ],
)
def test_each_membership_change_is_recorded_once(before, after, kinds) -> None:
    sightings = ObservedEvents("n1", lambda: 0)
    for fields in (before, after, after):
        sightings.members(with_n2(**fields), 3)
    assert seen(sightings)[1:] == [(kind, "n2", 3) for kind in kinds]


def test_member_that_is_added_again_does_not_begin_as_silent() -> None:
    sightings = ObservedEvents("n1", lambda: 0)
    sightings.members(with_n2(voter=False), 1)
    sightings.peer("n2", True, 1)
    sightings.members(with_n2(), 1)
    sightings.members(with_n2(voter=False), 1)
    sightings.peer("n2", False, 1)
    assert [kind for kind, _, _ in seen(sightings)] == ["started", "heard", "removed", "added"]


def test_only_most_recent_observed_events_are_kept() -> None:
    sightings = ObservedEvents("n1", lambda: 0)
    for term in range(2 * OBSERVED_EVENTS_KEPT):
        sightings.leader("n1", term)
    assert [each[2] for each in seen(sightings)] == list(
        range(OBSERVED_EVENTS_KEPT, 2 * OBSERVED_EVENTS_KEPT)
    )
