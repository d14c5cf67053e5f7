"""Mutation fuzzing of the state machine: no command may make `apply` raise, or leave a state that differs after a snapshot round trip.

Either defect would stop every node at the same log entry, and again after each restart. Purely random commands are nearly all
rejected by the first check, so the corpus consists of logs recorded from the state machine's tests, which reach deep states.
Each seed mutates fields in one log, advances time, and adds commands from other logs.
"""

import random
from collections import defaultdict
from contextlib import suppress
from typing import Any

from msgspec import Struct, msgpack
from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import Envelope, decode_batch, decode_envelope, encode_batch
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.snapshot_roundtrip import differences

# Offsets added to integer fields, in five-minute cells, up to one week.
STEPS = (1, 12, 24, 288, 4 * 288, 7 * 288)
EXTREMES = (0, -1, 1 << 31, 1 << 62)
PAUSES_MS = (60_000, 3_600_000, 86_400_000, 4 * 86_400_000)
ADDED_AT_END = 30  # The number of mutated commands appended to each log, when the state has the most data.
NEVER_MS = 1 << 60

Entry = tuple[int, list[Envelope]]  # A log entry: (timestamp in milliseconds, envelopes).


class Fuzzer:
    """Mutates and applies logs from a corpus. Each log is a list of entry payloads."""

    def __init__(self, logs: list[list[bytes]]) -> None:
        self._logs = [[_decoded(payload) for payload in log] for log in logs]
        # The values seen in the corpus, by (field name, type).
        self._values: dict[tuple[str, type], list[object]] = defaultdict(list)
        self.by_kind: dict[type, list[Envelope]] = defaultdict(list)
        for envelope in (each for log in self._logs for _, envelopes in log for each in envelopes):
            self.by_kind[type(envelope.command)].append(envelope)
            self._collect("", envelope.command)

    def _collect(self, name: str, value: object) -> None:
        self._values[name, type(value)].append(value)
        if isinstance(value, Struct):
            for field in value.__struct_fields__:
                self._collect(field, getattr(value, field))
        elif isinstance(value, tuple):
            for each in value:
                self._collect(name, each)

    def run(self, seed: int, state: State | None = None) -> None:
        """Apply one mutated log to an empty state. Propagate any exception from the rules, SnapshotError, or AssertionError."""
        rng = random.Random(seed)
        log = rng.choice(self._logs)
        own = [each for _, envelopes in log for each in envelopes]
        kinds = list(self.by_kind.values())
        state = state or State()
        state.version = VERSION
        share = rng.choice((0.0, 0.1, 0.3))
        for index, (stamp_ms, envelopes) in enumerate([*log, *[(0, [])] * ADDED_AT_END], 1):
            batch = [
                self._changed(rng, state, each) if state.bootstrapped and rng.random() < share else each
                for each in envelopes
            ]
            if not batch or rng.random() < share:
                source = own if own and rng.random() < 0.6 else rng.choice(kinds)
                batch.append(replace(self._changed(rng, state, rng.choice(source)), key=f"fuzz-{index}"))
            if not envelopes and rng.random() < 0.15:
                stamp_ms = (
                    state.due_ms
                    if state.due_ms and rng.random() < 0.5
                    else state.now_ms + rng.choice(PAUSES_MS)
                )
            state.apply(
                index, encode_batch(min(stamp_ms, NEVER_MS), [msgpack.encode(each) for each in batch])
            )
        assert not (found := differences(state)), f"a snapshot gives other tables: {found}"

    def _changed(self, rng: random.Random, state: State, envelope: Envelope) -> Envelope:
        command = _fitted(rng, state, envelope.command)
        for _ in range(rng.randrange(3)):
            command = self._mutated(rng, "", command)
        sessions = state.accounts.sessions
        if sessions and (envelope.session_id not in sessions or rng.random() < 0.3):
            session = rng.choice(list(sessions.values()))
            envelope = replace(envelope, scope=session.user_id, session_id=session.id)
        return replace(envelope, command=command, deadline_ms=NEVER_MS)

    def _mutated(self, rng: random.Random, name: str, value: Any) -> Any:
        """Return a copy of the value with one randomly chosen leaf changed."""
        if isinstance(value, Struct) and value.__struct_fields__:
            field = rng.choice(value.__struct_fields__)
            return replace(value, **{field: self._mutated(rng, field, getattr(value, field))})
        if isinstance(value, bool):
            return not value
        if rng.random() < 0.6:
            if isinstance(value, tuple) and value:
                at = rng.randrange(len(value))
                other = self._mutated(rng, name, value[at])
                instead = rng.choice(((), (other,), (other,), (value[at], other), (value[at], value[at])))
                return value[:at] + instead + value[at + 1 :]
            if isinstance(value, int) and abs(value) < NEVER_MS:
                return (
                    rng.choice(EXTREMES)
                    if rng.random() < 0.2
                    else value + rng.choice((-1, 1)) * rng.choice(STEPS)
                )
        return rng.choice(self._values[name, type(value)] or [value])


def _fitted(rng: random.Random, state: State, value: Any) -> Any:
    """Adapt a command so that it usually passes the first checks in this state.

    The space revision becomes the current one, and the booking id becomes a new or an existing id.
    """
    if isinstance(value, tuple):
        return tuple(_fitted(rng, state, each) for each in value)
    if not isinstance(value, Struct):
        return value
    fields = {name: _fitted(rng, state, getattr(value, name)) for name in value.__struct_fields__}
    if isinstance(value, BookSeat) and (space := state.spaces.by_id.get(value.space_id)) is not None:
        fields["grid"] = replace(value.grid, rules_revision=space.revision)
    if "booking_id" in fields and rng.random() < 0.7:
        known = list(state.bookings.by_id)
        is_new = not known or (isinstance(value, BookSeat) and rng.random() < 0.6)
        fields["booking_id"] = f"b{rng.getrandbits(32)}" if is_new else rng.choice(known)
    return replace(value, **fields)


def _decoded(payload: bytes) -> Entry:
    """Decode a log entry; return an empty entry if it is malformed. Drop `RaiseVersion`, which deliberately stops older releases."""
    with suppress(ValueError):
        batch = decode_batch(payload)
        envelopes = map(decode_envelope, batch.envelopes)
        return batch.stamp_ms, [each for each in envelopes if not isinstance(each.command, RaiseVersion)]
    return 0, []
