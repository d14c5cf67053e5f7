"""Hypothesis strategies for random logs, with so few users, seats and ids that commands often conflict."""

import itertools
from functools import cache

import msgspec
from hypothesis import strategies as st

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.booking.bookings.model import BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.protocol import (
    KEEP_CLIENT_KEY_MS,
    KEEP_NODE_KEY_MS,
    Command,
    Envelope,
    encode_batch,
    encode_envelope,
)
from deskraft.statemachine.record import CELLS_PER_DAY
from scripts.tools.model.builders import (
    DAY_MS,
    HOUR,
    HOUR_MS,
    MONTH_MS,
    NOW_CELL,
    NOW_MS,
    OPEN_CELL,
    TODAY,
    bootstrap_command,
    new_space,
)

Batch = tuple[int, list[Envelope]]  # (timestamp in milliseconds, envelopes)

BOOTSTRAP_COMMAND = bootstrap_command(new_space("hq", 60, ("A1", "A2")), new_space("loft", 30, ("B1",)))
REVISIONS = {"hq": "1.1", "loft": "1.2"}
STEPS_MS = [*[0] * 12, 1, 1, 5_000, 5_000, 15_000, HOUR_MS, -HOUR_MS, 9 * HOUR_MS, DAY_MS]
TOMORROW = (TODAY + 1) * CELLS_PER_DAY

_users = st.sampled_from(["root", "ann", "bob"])
_session_ids = st.sampled_from(["s0", "s2", "s3", *["s1"] * 6])
# "" is replaced by the next unused booking id.
_booking_ids = st.sampled_from([*[""] * 12, "b0", "b1", "b2"])
_windows = st.sampled_from(
    [
        *[((TOMORROW - CELLS_PER_DAY, 24), (TOMORROW, 24))] * 4,  # The space is open 24 hours.
        ((OPEN_CELL, 14),),
        ((OPEN_CELL + 6, 14), (OPEN_CELL + 6 + CELLS_PER_DAY, 14)),  # The time zone has a half-hour offset.
        ((OPEN_CELL + 9, 16),),  # The time zone has a 45-minute offset.
        # Days of 23 and 25 hours, as with daylight saving time.
        ((TOMORROW - 24 * HOUR, 23), (TOMORROW - HOUR, 25)),
        ((TOMORROW - 3 * HOUR, 6),),  # The opening hours span midnight.
    ]
)
_starts = st.one_of(  # Start times favour a few popular hours, so that bookings conflict.
    st.sampled_from([NOW_CELL + 8 * HOUR, NOW_CELL + 9 * HOUR, TOMORROW - HOUR]),
    st.sampled_from([NOW_CELL + 8 * HOUR, NOW_CELL + 8 * HOUR + 6, TOMORROW - 2 * HOUR, TOMORROW]),
    st.integers(0, 16).map(lambda number: NOW_CELL + HOUR * number),
    st.integers(-20, 220).map(lambda cells: NOW_CELL + 3 * cells),
)


@cache
def _one_of[T](*values: T) -> st.SearchStrategy[T]:
    """Return a shared strategy for these values, because Hypothesis validates every new strategy before its first draw."""
    return st.sampled_from(values)


@st.composite
def _bookings(draw: st.DrawFn) -> Command:
    space, seat = draw(
        _one_of(*[("hq", "A1")] * 12, *[("hq", "A2")] * 3, ("loft", "B1"), ("hq", "Z"), ("none", "A1"))
    )
    step = 6 if space == "loft" else HOUR
    revision = draw(_one_of(*[REVISIONS.get(space, "1.1")] * 30, "0.9"))
    return BookSeat(
        draw(_booking_ids),
        space,
        seat,
        draw(_starts),
        draw(_one_of(1, 1, 1, 1, 2, 2, 3, 7, 0)),
        DayGrid(revision, step, draw(_windows)),
    )


_commands: st.SearchStrategy[Command] = st.one_of(
    _bookings(),
    _bookings(),
    _bookings(),
    _bookings(),
    _bookings(),
    st.builds(CancelBooking, st.sampled_from([f"b{number}" for number in range(8)])),
    st.builds(
        lambda user, login: RegisterUser(user, login, login, f"hash-{user}"),
        _users,
        st.sampled_from(["ann", "bob", "cat"]),
    ),
    st.builds(
        lambda sid, user, new: OpenSession(sid, user, f"hash-{user}", new, MONTH_MS),
        _session_ids,
        _users,
        st.sampled_from(["", "", "", "newer"]),
    ),
    st.builds(RotateSession, _session_ids, st.integers(0, 2), st.sampled_from([HOUR_MS, MONTH_MS])),
    st.sampled_from(
        [*[CancelBooking(f"b{number}") for number in range(8)], CloseSession(), BOOTSTRAP_COMMAND]
    ),
)
_batches = st.lists(_commands, min_size=1, max_size=8)


def _scopes_of(session_id: str) -> st.SearchStrategy[str]:
    """Return a strategy for the envelope's user: usually the session's initial owner.

    Any other user is rejected, unless that user has since opened a session with the same id.
    """
    first = {"s0": "root", "s1": "ann", "s2": "bob"}.get(session_id, "ann")
    return _one_of(*[first] * 9, "root", "ann", "bob")


@st.composite
def logs(draw: st.DrawFn, *, max_batches: int = 12, restores: bool = False) -> list[Batch]:
    """Draw a log: the bootstrap, users and sessions, then batches of random commands.

    Timestamps usually advance, sometimes by a lot, and sometimes go backwards. With `restores`, which needs rules version 6,
    a third of the commands become cancellations and restores of the log's own bookings.
    """
    number = 0
    fresh = itertools.count()
    wants: dict[str, BookSeat] = {}

    def wrap(command: Command, *, random: bool) -> Envelope:
        nonlocal number
        number += 1
        if isinstance(command, BookSeat) and not command.booking_id:
            command = msgspec.structs.replace(command, booking_id=f"b{next(fresh)}")
        if restores and wants and draw(_one_of(False, False, True)):
            want = draw(st.sampled_from(list(wants.values())[:2]))
            command = RestoreBooking(want) if draw(st.booleans()) else CancelBooking(want.booking_id)
        if isinstance(command, BookSeat):
            wants.setdefault(command.booking_id, command)
        key = f"made-{number}"
        session_id = draw(_session_ids) if random else ""
        scope = draw(_scopes_of(session_id)) if random else "x"
        keep_ms, deadline_ms, fingerprint = KEEP_NODE_KEY_MS, 2**50, b""
        if random and draw(_one_of(True, False, False, False)):
            key = draw(_one_of("k0", "k1", "k2"))
            fingerprint = draw(_one_of(b"", b"1" * 16, b"2" * 16))
            keep_ms = draw(_one_of(KEEP_NODE_KEY_MS, KEEP_CLIENT_KEY_MS))
            deadline_ms = draw(_one_of(2**50, 2**50, 2**50, NOW_MS + HOUR_MS))
        return Envelope(
            number,
            scope,
            key,
            fingerprint,
            keep_ms,
            deadline_ms,
            session_id,
            command,
        )

    first: list[Command] = [BOOTSTRAP_COMMAND]
    first += [RegisterUser(user, user, user, f"hash-{user}") for user in ("ann", "bob")]
    first += [
        OpenSession(f"s{place}", user, f"hash-{user}", "", MONTH_MS)
        for place, user in enumerate(("root", "ann", "bob"))
    ]
    batches: list[Batch] = [(NOW_MS, [wrap(command, random=False) for command in first])]
    stamp_ms = NOW_MS
    for commands in draw(st.lists(_batches, min_size=1, max_size=max_batches)):
        stamp_ms += draw(_one_of(*STEPS_MS))
        batches.append((stamp_ms, [wrap(command, random=True) for command in commands]))
    return batches


def encoded(batch: Batch) -> bytes:
    return encode_batch(batch[0], [encode_envelope(envelope) for envelope in batch[1]])
