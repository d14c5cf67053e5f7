"""Tests of floor plan pictures: permissions, audit records, events, and storage in snapshots with one frame per picture."""

from typing import Any

import pytest

from deskraft.statemachine.limits import MAX_PICTURE_BYTES, MAX_UNUSED_PICTURE_PARTS, UNUSED_PICTURE_PART_MS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.snapshot.frames import MAX_BODY_BYTES
from deskraft.statemachine.spaces.pictures import rules as pictures
from deskraft.statemachine.spaces.pictures.model import (
    AddPicturePart,
    PictureChanged,
    PutPicture,
    RemovePicture,
    part_id,
)
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import NOW_MS
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.spaces import Premises

PICTURE = PutPicture("hq", "2", "image/png", 800, 600, 16, b"a picture")


def put(world: Premises, user: str = "root", **change: Any) -> Outcome:
    given = {name: getattr(PICTURE, name) for name in PICTURE.__struct_fields__} | change
    return world.do(PutPicture(**given), session=f"s-{user}")


def test_only_admin_can_set_and_remove_floor_pictures() -> None:
    world = Premises()
    assert put(world, "ann").code == "forbidden"
    made = put(world)
    assert made.ok and made.result is None, "the picture is not kept once more, for a retry"
    revision = f"{made.index}.{made.position}"
    assert [event for _, event in world.applied.events] == [
        PictureChanged("hq", "2", revision, "root", NOW_MS)
    ]
    assert put(world, floor="").ok
    assert put(world, content=b"another").ok
    assert {floor: each.content for floor, each in world.state.spaces.pictures["hq"].items()} == {
        "2": b"another",
        "": b"a picture",
    }
    assert differences(world.state) == []
    assert world.do(RemovePicture("hq", "2"), session="s-ann").code == "forbidden"
    for changes in (1, 0):
        assert world.do(RemovePicture("hq", "2"), session="s-root").ok
        assert len(world.applied.events) == changes
    assert world.do(RemovePicture("hq", ""), session="s-root").ok
    assert not world.state.spaces.pictures
    assert [each.what for each in world.state.audit] == ["picture-changed"] * 3 + ["picture-removed"] * 2


@pytest.mark.parametrize(
    "change",
    [{"width": 0}, {"height": 5_000}, {"units": 0}, {"content": b""}, {"content": bytes(MAX_PICTURE_BYTES + 1)}, {"floor": "x" * 600}],
)  # fmt: skip
def test_invalid_picture_is_malformed(change: dict[str, Any]) -> None:
    assert put(Premises(), **change).code == "malformed"


def test_number_of_pictures_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pictures, "MAX_PICTURES", 1)
    world = Premises()
    assert put(world, space_id="none").code == "unknown-space"
    assert put(world).ok
    assert put(world, floor="3").code == "too-many-pictures"
    assert put(world).ok, "another one instead"


@pytest.mark.slow
def test_snapshot_stores_each_picture_in_own_frame() -> None:
    """Together the pictures exceed the maximum size of a frame."""
    world = Premises()
    count = MAX_BODY_BYTES // MAX_PICTURE_BYTES + 1
    for number in range(count):
        assert put(world, floor=str(number), content=bytes([number]) * MAX_PICTURE_BYTES).ok
    restored = restore(world.state.freeze().chunks())
    assert len(restored.spaces.pictures["hq"]) == count


def test_seat_rotation_and_floor_are_validated() -> None:
    world = Premises()
    assert world.seat(floor="2", turn=359).ok
    for wrong in ({"turn": 360}, {"turn": -1}, {"floor": "x" * 600}):
        assert world.seat(**wrong).code == "malformed"


def test_seat_position_may_be_zero_but_not_negative() -> None:
    world = Premises()
    assert world.seat(x=0, y=0).ok
    assert world.seat(x=-1).code == "malformed"


def with_parts(*chunks: bytes) -> Premises:
    world = Premises()
    for chunk in chunks:
        assert world.do(AddPicturePart(chunk), session="s-root").ok
    return world


def test_uploaded_picture_chunks_are_deleted_when_no_picture_uses_them() -> None:
    world = with_parts(b"a", b"b", b"raw")
    a, b, raw = map(part_id, (b"a", b"b", b"raw"))
    assert world.do(AddPicturePart(b"c"), session="s-ann").code == "forbidden"
    assert put(world, content=b"", parts=(a, "gone")).code == "rules-changed"
    assert put(world, parts=(a,)).code == "malformed"
    assert put(world, content=b"", parts=(b, a, b), discard=(raw, a), width=8_000).ok
    assert put(world, content=b"", parts=(a,), floor="3").ok
    spaces = restore(world.state.freeze().chunks()).spaces
    assert spaces.chunks_of(spaces.pictures["hq"]["2"]) == [b"b", b"a", b"b"]
    assert list(spaces.picture_parts) == [a, b]
    assert put(world).ok
    assert list(world.state.spaces.picture_parts) == [a]
    assert world.do(RemovePicture("hq", "3"), session="s-root").ok
    assert not world.state.spaces.picture_parts


def test_abandoned_uploads_are_bounded_and_expire() -> None:
    chunks = [bytes([number]) for number in range(MAX_UNUSED_PICTURE_PARTS + 2)]
    world = with_parts(*chunks)
    assert [part.content for part in world.state.spaces.unused_parts()] == chunks[2:]
    assert put(world, content=b"", parts=(part_id(chunks[2]),)).ok
    world.now_ms += UNUSED_PICTURE_PART_MS
    assert world.do(AddPicturePart(b"new"), session="s-root").ok
    assert [part.content for part in world.state.spaces.picture_parts.values()] == [chunks[2], b"new"]


def test_a_picture_may_be_exactly_as_large_as_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pictures, "MAX_LARGE_PICTURE_BYTES", 6)
    world, parts = with_parts(b"123456", b"7"), (part_id(b"123456"), part_id(b"7"))
    assert put(world, content=b"", parts=parts).code == "malformed"
    assert put(world, content=b"", parts=parts[:1]).ok


def test_total_size_of_pictures_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pictures, "MAX_ALL_PICTURES_BYTES", 10)
    world, parts = with_parts(b"123456"), (part_id(b"123456"),)
    assert put(world, content=b"", parts=parts).ok
    assert put(world, content=b"", parts=parts, floor="3").code == "too-many-pictures"
    assert put(world, content=b"", parts=parts).ok, "the image that is replaced does not count"


def test_seat_may_have_a_size_but_no_negative_offset() -> None:
    assert with_parts().seat(width=100, height=50, offset_x=1).ok
    assert with_parts().seat(offset_y=-1).code == "malformed"
