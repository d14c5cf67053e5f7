"""Tests of `ObservedEvents`, a bounded history of the leader and peer changes that a member has observed."""

from itertools import count

from deskraft.node.observed_events import OBSERVED_EVENTS_KEPT, ObservedEvents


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


def test_only_most_recent_observed_events_are_kept() -> None:
    sightings = ObservedEvents("n1", lambda: 0)
    for term in range(2 * OBSERVED_EVENTS_KEPT):
        sightings.leader("n1", term)
    assert [each[2] for each in seen(sightings)] == list(
        range(OBSERVED_EVENTS_KEPT, 2 * OBSERVED_EVENTS_KEPT)
    )
