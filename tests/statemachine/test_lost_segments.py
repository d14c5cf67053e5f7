"""Tests of `GiveUpSegment`, which declares an archive segment permanently lost."""

from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import DAY_MS, World
from tests.statemachine.support.accounts import renew_admin_session


def archived():
    world = World()
    world.booked("a", "A1")
    world.booked("b", "A2")
    world.now_ms += 9 * DAY_MS
    renew_admin_session(world)
    return world


def test_declaring_archive_segment_lost_is_audited_once_and_survives_restore():
    world = archived()
    for _ in range(2):
        assert world.do(GiveUpSegment(0), session="s-root").ok
    records = [
        (each.actor, each.subject, each.detail)
        for each in world.state.audit
        if each.what == "segment-given-up"
    ]
    assert records == [("root", "0", "2 rows")]
    assert restore(world.state.freeze().chunks()).archive.view().lost_in(0) == 2


def test_declaring_segment_lost_requires_admin_and_existing_segment():
    world = archived()
    assert world.do(GiveUpSegment(0), session="s-ann").code == "forbidden"
    assert [world.do(GiveUpSegment(each), session="s-root").code for each in (-1, 1)] == ["malformed"] * 2
    assert not world.state.archive.lost
