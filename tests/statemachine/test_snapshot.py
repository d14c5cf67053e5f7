"""Tests of freezing, encoding and restoring snapshots, and of rejecting corrupt ones."""

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import RotateSession
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.snapshot.codec import CHUNK_BYTES, Header, Rows, Trailer
from deskraft.statemachine.snapshot.tables import TABLES
from deskraft.statemachine.state import SnapshotError, State, restore
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, MONTH_MS, World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.snapshots import frame_bodies, framed, rows_frame


@pytest.fixture(scope="module")
def world() -> World:
    world = World()
    tomorrow = FREE_CELL // CELLS_PER_DAY * CELLS_PER_DAY + CELLS_PER_DAY
    world.booked("b1")
    world.booked("b2", "A2", tomorrow - HOUR, 3, grid=world.grid((tomorrow - HOUR, 6)), user="bob")
    world.book("b3")
    world.cancel("b1")
    world.do(
        RegisterUser("eve", "eve", "eve", "h"), keep_ms=KEEP_CLIENT_KEY_MS, key="k", fingerprint=b"f" * 16
    )
    world.do(RotateSession("s-bob", 0, MONTH_MS))
    return world


@pytest.fixture(scope="module")
def written(world: World) -> bytes:
    return b"".join(world.state.freeze().chunks())


def test_restored_state_equals_original(world: World) -> None:
    state = world.state
    restored = restore(state.freeze().chunks())
    assert restored.checksum() == state.checksum()
    assert (restored.index, restored.digest, restored.now_ms, restored.bootstrapped) == (
        state.index,
        state.digest,
        state.now_ms,
        True,
    )
    assert differences(state) == []
    assert not complaints(restored)


def test_an_empty_state_can_be_restored() -> None:
    assert restore(State().freeze().chunks()).checksum() == State().checksum()


def test_idempotency_keys_and_sessions_still_expire_after_restore() -> None:
    world = World()
    world.do(RegisterUser("eve", "eve", "eve", "h"), keep_ms=KEEP_CLIENT_KEY_MS)
    other = World(restore(world.state.freeze().chunks()), populated=False)
    for step_ms in (15_000, DAY_MS, MONTH_MS):
        for one in (world, other):
            one.now_ms += step_ms
            one.batch()
        assert world.state.checksum() == other.state.checksum()
    assert not world.state.idempotency.outcomes
    assert not other.state.accounts.sessions


def test_snapshot_in_progress_is_unaffected_by_later_log_entries() -> None:
    world = World()
    world.booked("b1")
    before = world.state.checksum()
    frozen = world.state.freeze()
    chunks = frozen.chunks()
    first = next(chunks)
    world.cancel("b1")
    world.booked("b2")
    world.do(RegisterUser("eve", "eve", "eve", "h"))
    world.now_ms += MONTH_MS
    world.batch()
    restored = restore([first, *chunks])
    assert restored.checksum() == before
    assert (restored.index, restored.digest) == (frozen.index, frozen.digest)
    assert restore(frozen.chunks()).checksum() == before, "chunks may be walked again"


@pytest.mark.slow
def test_snapshot_chunks_are_small_and_can_be_split_anywhere() -> None:
    world = World()
    for number in range(40):
        users = (RegisterUser(f"u{number}-{i}", "x" * 200, f"u{number}-{i}", "h" * 100) for i in range(25))
        world.batch(*(world.envelope(user) for user in users))
    chunks = list(world.state.freeze().chunks())
    assert len(chunks) > 8
    assert max(len(chunk) for chunk in chunks) < 1.25 * CHUNK_BYTES
    whole = b"".join(chunks)
    for size in (1_000, 65_536, len(whole)):
        again = restore(whole[at : at + size] for at in range(0, len(whole), size))
        assert again.checksum() == world.state.checksum()
    for wrong in (
        chunks[:-1],
        chunks[1:],
        [*chunks, chunks[-1]],
        [*chunks[:3], *chunks[4:]],
        [*chunks[:3], chunks[4], chunks[3], *chunks[5:]],
    ):
        with pytest.raises(SnapshotError):
            restore(wrong)


@pytest.mark.system
def test_snapshot_with_flipped_bit_is_rejected(written: bytes) -> None:
    for at in range(len(written)):
        damaged = bytearray(written)
        damaged[at] ^= 1 << (at % 8)
        with pytest.raises(SnapshotError):
            restore([bytes(damaged)])


@pytest.mark.system
@settings(max_examples=200, deadline=None)
@given(st.data())
def test_snapshot_with_any_changed_byte_is_rejected(written: bytes, data: st.DataObject) -> None:
    at = data.draw(st.integers(0, len(written) - 1))
    value = data.draw(st.integers(0, 255).filter(lambda value: value != written[at]))
    with pytest.raises(SnapshotError):
        restore([written[:at], bytes([value]), written[at + 1 :]])


@pytest.mark.slow
def test_truncated_or_extended_snapshot_is_rejected(written: bytes) -> None:
    for length in range(0, len(written), 3):
        with pytest.raises(SnapshotError):
            restore([written[:length]])
    with pytest.raises(SnapshotError):
        restore([])
    with pytest.raises(SnapshotError):
        restore([written, b"\0"])
    with pytest.raises(SnapshotError):
        restore([written, written])


# --- Valid frames with invalid contents -----------------------------------------------------------------------


def test_snapshot_rebuilt_from_its_frame_bodies_restores_same_state(written: bytes, world: World) -> None:
    assert restore(framed(frame_bodies(written))).checksum() == world.state.checksum()


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"format": "other"}, "format"),
        ({"digest": b"short"}, "digest"),
        ({"index": 1}, "not the one"),
        ({"now_ms": 1}, "not the one"),
        ({"born": False}, "not the one"),
        ({"counts": dict.fromkeys(TABLES, 1)}, "rows are missing"),
        ({"counts": {}}, "rows are missing"),
    ],
)
def test_snapshot_with_wrong_header_is_rejected(
    written: bytes, change: dict[str, object], complaint: str
) -> None:
    head, *rest = frame_bodies(written)
    header = msgspec.msgpack.decode(head, type=Header)
    with pytest.raises(SnapshotError, match=complaint):
        restore(framed([msgspec.msgpack.encode(msgspec.structs.replace(header, **change)), *rest]))


def test_snapshot_with_wrong_trailer_is_rejected(written: bytes) -> None:
    *rest, tail = frame_bodies(written)
    trailer = msgspec.msgpack.decode(tail, type=Trailer)
    for wrong in (Trailer(trailer.frames + 1, trailer.checksum), Trailer(trailer.frames, bytes(16))):
        with pytest.raises(SnapshotError):
            restore(framed([*rest, msgspec.msgpack.encode(wrong)]))


def test_snapshot_with_invalid_rows_is_rejected(written: bytes, world: World) -> None:
    """Duplicate rows, rows with a missing parent and overlapping bookings are each rejected with a specific error."""
    chunks = frame_bodies(written)
    for at, table, complaint in (
        (1, "spaces", "duplicate space"),
        (2, "users", "duplicate user"),
        (3, "sessions", "duplicate session"),
        (4, "bookings", "duplicate booking"),
        (5, "outcomes", "duplicate idempotency key"),
    ):
        rows = TABLES[table].decode(msgspec.msgpack.decode(chunks[at], type=Rows).rows)
        twice = rows_frame(table, [*rows, rows[0]])
        with pytest.raises(SnapshotError, match=complaint):
            restore(framed([*chunks[:at], twice, *chunks[at + 1 :]]))
    with pytest.raises(SnapshotError, match="session for an unknown user"):
        restore(framed([*chunks[:2], *chunks[3:]]))
    with pytest.raises(SnapshotError, match="booking for an unknown seat"):
        restore(framed([chunks[0], *chunks[2:]]))
    with pytest.raises(SnapshotError, match="tables out of order"):
        restore(framed([chunks[0], chunks[2], chunks[1], *chunks[3:]]))
    with pytest.raises(SnapshotError, match="second header"):
        restore(framed([chunks[0], *chunks]))
    live = world.state.bookings.by_id["b2"]
    for change, complaint in (
        ({"id": "x", "start_cell": live.end_cell - 1, "end_cell": live.end_cell + 1}, "overlapping bookings"),
        ({"id": "x", "end_cell": live.start_cell}, "invalid time"),
        ({"id": "x", "user_id": "nobody"}, "for an unknown user"),
    ):
        wrong = msgspec.structs.replace(live, **change)
        extra = rows_frame("bookings", [*world.state.bookings.by_id.values(), wrong])
        with pytest.raises(SnapshotError, match=complaint):
            restore(framed([*chunks[:4], extra, *chunks[5:]]))
