"""Tests of applying a log entry: decoding, idempotency keys, deadlines, log time and the digest."""

import msgspec
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from deskraft.statemachine import limits
from deskraft.statemachine import state as state_module
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import CloseSession
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.limits import KEY_SHARE
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, KEEP_NODE_KEY_MS, encode_batch
from deskraft.statemachine.state import State
from deskraft.statemachine.store import idempotency
from scripts.tools.model.builders import DAY_MS, NOW_MS, World, bootstrap_command
from scripts.tools.model.checker import complaints

EVE = RegisterUser("eve", "eve", "eve", "hash")
ANA = RegisterUser("ana", "ana", "ana", "hash")
BAD_TEXT = b"\xa2\xff\xff"


def test_entry_with_several_commands_gives_outcome_for_each() -> None:
    world = World()
    outcomes = world.batch(
        world.envelope(EVE, key="1"), world.envelope(EVE, key="2"), world.envelope(ANA, key="3")
    )
    index = world.state.index
    assert [(outcome.code, outcome.index, outcome.position) for outcome in outcomes] == [
        ("ok", index, 0),
        ("login-taken", index, 1),
        ("ok", index, 1),
    ]
    assert world.state.accounts.users["ana"].revision == f"{index}.1"
    assert [result[1:3] for result in world.applied.results] == [("x", "1"), ("x", "2"), ("x", "3")]
    assert [position for position, _ in world.applied.events] == [0, 1]


def test_malformed_command_does_not_affect_others_in_batch() -> None:
    world = World()
    good = world.envelope(EVE)
    outcomes = world.batch(b"", good[:-3], world.envelope(ANA), good + b"x", BAD_TEXT, good)
    assert [outcome.code for outcome in outcomes] == [
        "malformed",
        "malformed",
        "ok",
        "malformed",
        "malformed",
        "ok",
    ]
    assert [request for request, _, _, _ in world.applied.results][:2] == [0, 0]


@pytest.mark.parametrize(
    "payload",
    [
        b"",
        b"\xc1",
        b"\x93\x01\x90\x01",
        encode_batch(-1, []),
        encode_batch(limits.MAX_STAMP_MS + 1, []),
        b"\xdd\xff\xff\xff\xff",
    ],
)
def test_undecodable_batch_gives_one_malformed_outcome(payload: bytes) -> None:
    world = World()
    before = world.state.digest, world.state.now_ms, len(world.state.idempotency.outcomes)
    assert [outcome.code for outcome in world.raw(payload)] == ["malformed"]
    assert world.applied.results[0][:3] == (0, "", "")
    assert not world.applied.events
    assert (world.state.now_ms, len(world.state.idempotency.outcomes)) == before[1:]
    assert world.state.digest != before[0]


@pytest.mark.system
@settings(max_examples=300, deadline=None)
@given(st.binary(max_size=200), st.integers(0, 200), st.integers(0, 7))
@example(b"", 0, 0)
def test_apply_never_raises_on_arbitrary_bytes(noise: bytes, at: int, bit: int) -> None:
    world = World()
    envelope = bytearray(world.envelope(world.booking(), scope="ann", session="s-ann"))
    envelope[at % len(envelope)] ^= 1 << bit
    payload = bytearray(encode_batch(NOW_MS, [bytes(envelope), noise]))
    world.raw(bytes(payload))
    payload[at % len(payload)] ^= 1 << bit
    world.raw(bytes(payload))
    world.raw(noise)
    assert not complaints(world.state)


def test_deeply_nested_payload_is_malformed() -> None:
    world = World()
    deep = b"\x91" * 100_000
    fields = msgspec.msgpack.encode([1, "x", "k", b"", 1, 2**50, "", []])[:-1]
    outcomes = world.batch(deep, fields + deep)
    assert [outcome.code for outcome in outcomes] == ["malformed", "malformed"]


def test_command_with_same_idempotency_key_runs_once() -> None:
    world = World()
    first = world.book("b1")
    terms: dict[str, object] = {"scope": "ann", "session": "s-ann", "key": "k", "fingerprint": b"f" * 16}
    booked = world.do(world.booking("b2", "A2"), **terms)
    again = world.do(world.booking("b3", "A3"), **terms)
    assert booked.ok
    assert again == booked
    assert not world.applied.events
    assert set(world.state.bookings.by_id) == {"b1", "b2"}
    assert world.state.outcome_of("ann", "k") == booked
    assert world.state.outcome_of("ann", "none") is None
    assert first != booked


def test_retry_gets_stored_outcome_after_logout_and_deadline() -> None:
    world = World()
    terms: dict[str, object] = {"scope": "ann", "session": "s-ann", "key": "k", "keep_ms": KEEP_CLIENT_KEY_MS}
    booked = world.do(world.booking(), **terms)
    assert world.do(CloseSession(), session="s-ann").ok
    assert world.do(world.booking(), deadline_ms=0, **terms) == booked


@pytest.mark.parametrize(
    ("first", "second", "code"),
    [(b"1" * 16, b"2" * 16, "key-reused"), (b"", b"2" * 16, "ok"), (b"1" * 16, b"", "ok"), (b"", b"", "ok")],
)
def test_idempotency_key_reused_for_different_request_is_rejected(
    first: bytes, second: bytes, code: str
) -> None:
    world = World()
    before = world.do(EVE, key="k", fingerprint=first)
    assert world.do(ANA, key="k", fingerprint=second).code == code
    assert "ana" not in world.state.accounts.users
    assert world.state.outcome_of("x", "k") == before, "the key keeps its first outcome"


def test_same_idempotency_key_from_different_users_does_not_collide() -> None:
    world = World()
    assert world.do(EVE, scope="a", key="bc").ok
    assert world.do(ANA, scope="ab", key="c").ok
    assert "ana" in world.state.accounts.users


def test_retry_of_rejected_command_returns_stored_error() -> None:
    world = World()
    taken = world.do(RegisterUser("x", "ann", "ann", "hash"), key="k")
    assert taken.code == "login-taken"
    assert world.do(EVE, key="k") == taken
    world.booked("b1")
    refused = world.do(world.booking("b2"), scope="bob", session="s-bob", key="k")
    assert refused.code == "seat-taken"
    world.cancel("b1")
    assert world.do(world.booking("b2"), scope="bob", session="s-bob", key="k") == refused


def test_unauthenticated_malformed_and_late_outcomes_are_not_stored() -> None:
    world = World()
    terms: dict[str, object] = {"scope": "ann", "key": "k"}
    assert world.do(world.booking(), session="none", **terms).code == "unauthenticated"
    assert world.do(world.booking(""), session="s-ann", **terms).code == "malformed"
    assert (
        world.do(world.booking(), session="s-ann", deadline_ms=NOW_MS - 1, **terms).code == "deadline-passed"
    )
    assert world.state.outcome_of("ann", "k") is None
    assert world.do(world.booking(), session="s-ann", deadline_ms=NOW_MS, **terms).ok


@pytest.mark.parametrize(
    ("keep_ms", "kept_ms"),
    [
        (0, KEEP_NODE_KEY_MS),
        (KEEP_NODE_KEY_MS, KEEP_NODE_KEY_MS),
        (KEEP_NODE_KEY_MS + 1, KEEP_CLIENT_KEY_MS),
        (2**60, KEEP_CLIENT_KEY_MS),
    ],
)
def test_idempotency_keys_of_nodes_and_clients_expire_after_their_retention_periods(
    keep_ms: int, kept_ms: int
) -> None:
    world = World()
    assert world.do(EVE, key="k", keep_ms=keep_ms).ok
    world.now_ms += kept_ms - 1
    world.batch()
    assert world.state.outcome_of("x", "k") is not None
    world.now_ms += 1
    world.batch()
    assert world.state.outcome_of("x", "k") is None
    assert world.do(EVE, key="k").code == "login-taken", "forgotten means carried out anew"


def test_idempotency_keys_per_user_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(idempotency, "MAX_KEYS_PER_SCOPE", 3)
    world = World()
    impossible = world.booking("b1", slots=0)
    terms: dict[str, object] = {"scope": "ann", "session": "s-ann", "keep_ms": KEEP_CLIENT_KEY_MS}
    for number in range(3):
        assert world.do(impossible, key=f"k{number}", **terms).code == "off-grid"
    assert world.do(impossible, key="k3", **terms).code == "too-many-keys"
    assert world.do(impossible, key="k0", **terms).code == "off-grid", "known keys are still answered"
    others = {**terms, "scope": "bob", "session": "s-bob"}
    assert world.do(impossible, key="k3", **others).code == "off-grid"
    assert world.do(impossible, key="k4", scope="ann", session="s-ann").code == "off-grid", (
        "a node's own keys are free"
    )
    assert world.do(CancelBooking("none"), key="k5", **terms).code == "booking-not-found", (
        "giving back goes on"
    )
    assert len(world.state.idempotency.keys_by_scope["ann"]) == 3
    assert world.state.idempotency.next_key_ends_ms("ann") == world.now_ms + DAY_MS
    world.now_ms += DAY_MS
    assert world.do(impossible, key="k3", **terms).code == "off-grid"
    assert {scope: len(names) for scope, names in world.state.idempotency.keys_by_scope.items()} == {"ann": 1}


def test_admin_is_exempt_from_idempotency_key_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(idempotency, "MAX_CLIENT_KEYS", 0)
    world = World()
    terms: dict[str, object] = {"scope": "root", "session": "s-root", "keep_ms": KEEP_CLIENT_KEY_MS}
    outcome = world.do(world.booking("b1"), key="k", **terms)
    assert outcome.ok
    assert world.do(world.booking("b1"), key="k", **terms) == outcome, "remembered for a retry"


def test_heavy_key_users_leave_room_for_other_scopes(monkeypatch: pytest.MonkeyPatch) -> None:
    """However many scopes fill the idempotency store, a new scope still has free keys, and no stored outcome is evicted."""
    monkeypatch.setattr(idempotency, "MAX_CLIENT_KEYS", 400)
    world = World()
    greedy = [f"g{number}" for number in range(12)]
    for scope in greedy:
        for number in range(100):
            world.do(EVE, scope=scope, key=f"k{number}", keep_ms=KEEP_CLIENT_KEY_MS)
    state = world.state
    held = [len(state.idempotency.keys_by_scope[scope]) for scope in greedy]
    assert 0 < max(held) <= 400 // KEY_SHARE and sum(held) < 400
    assert state.idempotency.keys_left("somebody new") > 0
    assert state.idempotency.keys_left(greedy[0]) <= 0
    assert all(state.outcome_of(greedy[0], f"k{number}") is not None for number in range(held[0]))


def test_permanently_rejected_commands_do_not_fill_idempotency_store(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state_module, "REFUSALS_KEPT_PER_SCOPE", 2)
    world = World()
    terms: dict[str, object] = {"scope": "ann", "session": "s-ann", "keep_ms": KEEP_CLIENT_KEY_MS}
    for number in range(9):
        assert world.do(CancelBooking("none"), key=f"k{number}", **terms).code == "booking-not-found"
    assert len(world.state.idempotency.keys_by_scope["ann"]) == 2
    assert world.do(world.booking("b1"), key="mine", **terms).ok
    assert len(world.state.idempotency.keys_by_scope["ann"]) == 3


@pytest.mark.parametrize(
    "terms", [{"key": ""}, {"key": "k" * 257}, {"scope": "s" * 257}, {"fingerprint": b"f" * 33}]
)
def test_invalid_idempotency_key_scope_or_request_hash_is_rejected_as_malformed(
    terms: dict[str, object],
) -> None:
    world = World()
    assert world.do(EVE, **terms).code == "malformed"
    assert "eve" not in world.state.accounts.users


def test_log_time_never_runs_backwards() -> None:
    world = World()
    world.now_ms -= DAY_MS
    world.batch()
    assert world.state.now_ms == NOW_MS
    assert world.do(EVE, deadline_ms=NOW_MS - 1).code == "deadline-passed"


def test_entry_index_must_increase_but_may_skip() -> None:
    world = World()
    with pytest.raises(AssertionError):
        world.state.apply(world.state.index, encode_batch(NOW_MS, []))
    # Indexes may skip, because some log entries carry no commands.
    world.state.apply(world.state.index + 10, encode_batch(NOW_MS, []))


def test_digest_covers_index_payload_and_outcomes() -> None:
    payload = encode_batch(NOW_MS, [World(populated=False).envelope(bootstrap_command())])
    digests = []
    for index, data in ((1, payload), (2, payload), (1, payload + b"x")):
        state = State()
        state.apply(index, data)
        digests.append(state.digest)
        assert len(state.digest) == 16
    assert len(set(digests)) == 3
    one, other = World(), World()
    assert one.state.digest == other.state.digest
    one.booked("b1")
    other.state.bookings.by_id.clear()  # Simulate a node whose state has diverged.
    other.booked("b1")
    assert one.state.digest == other.state.digest
    one.cancel("b1")
    del other.state.bookings.by_id["b1"]
    other.cancel("b1")
    assert one.state.digest != other.state.digest
