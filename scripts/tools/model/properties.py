"""Properties that must hold for every log. Checks return violations instead of asserting, so planted-defect tests can reuse them.

Each check takes a log and a state machine factory, applies the log, and returns a list of violations. An empty list is a pass.
"""

import random
from collections.abc import Callable

from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.snapshot.codec import table_checksums
from deskraft.statemachine.state import State, restore
from scripts.tools.model.builders import state_at
from scripts.tools.model.checker import complaints
from scripts.tools.model.logs import REVISIONS, Batch, encoded
from scripts.tools.model.model import FORGETTABLE, Model

MakeState = Callable[[], State]


def departures(batches: list[Batch], make_state: MakeState = state_at) -> list[str]:
    """Apply the log to the state machine and the reference model. Return their differences and any invariant violations."""
    state, model = make_state(), Model()
    found: list[str] = []
    for index, batch in enumerate(batches, 1):
        applied = state.apply(index, encoded(batch))
        model.tick(batch[0])
        answered = [outcome.code for _, _, _, outcome in applied.results]
        expected = [
            model.decide(envelope, REVISIONS, is_busy=code == "busy")
            for envelope, code in zip(batch[1], answered, strict=True)
        ]
        if expected != answered:
            found.append(f"entry {index}: {answered} instead of {expected}")
        live = {booking.id for booking in state.bookings.by_id.values() if booking.status == "confirmed"}
        if live != {booking_id for booking_id, taken in model.bookings.items() if taken.live}:
            found.append(f"entry {index}: other bookings live")
        if set(state.accounts.sessions) != set(model.sessions):
            found.append(f"entry {index}: other sessions live")
        if [position for position, _ in applied.events] != list(range(len(applied.events))):
            found.append(f"entry {index}: positions with gaps")
        found += complaints(state)
    return found


def partings(batches: list[Batch], make_state: MakeState = state_at) -> list[str]:
    """Apply the log to two replicas, one of which is restored from a snapshot before every entry. Return their first divergence."""
    straight, restored = make_state(), make_state()
    for index, batch in enumerate(batches, 1):
        fresh = make_state()
        fresh.__dict__.update(restore(restored.freeze().chunks()).__dict__)
        restored = fresh
        one, other = straight.apply(index, encoded(batch)), restored.apply(index, encoded(batch))
        if (one, straight.digest) != (other, restored.digest):
            return [f"entry {index}: members part"]
        if straight.checksum() != restored.checksum():
            return [f"entry {index}: tables part"]
    return []


def changing_refusals(batches: list[Batch], make_state: MakeState = state_at) -> list[str]:
    """Return a violation for each rejected command that changed any table other than the idempotency cache."""
    state = make_state()
    index = 0
    found: list[str] = []
    for stamp_ms, envelopes in batches:
        index += 1
        # Advance time with an empty entry, so that expiry happens before the comparison.
        state.apply(index, encoded((stamp_ms, [])))
        after = table_checksums(state)
        for envelope in envelopes:
            before = after
            known = state.outcome_of(envelope.scope, envelope.key)
            index += 1
            applied = state.apply(index, encoded((stamp_ms, [envelope])))
            outcome = applied.results[0][3]
            after = table_checksums(state)
            changed = [name for name, checksum in after.items() if checksum != before[name]]
            if outcome.code == "refresh-reused":
                # Reusing a refresh token ends the session and emits an event. The result is not cached under the idempotency key.
                allowed = changed == ["sessions", "feed"]
            elif known is not None or outcome.code in FORGETTABLE:
                allowed = changed == []
            elif not applied.events:
                allowed = changed == ["outcomes"]
            else:
                allowed = outcome.ok
            if not allowed:
                found.append(f"entry {index}: {outcome.code} changed {changed}")
            found += complaints(state)
    return found


def repetitions(batches: list[Batch], make_state: MakeState = state_at) -> list[str]:
    """Return the violations of idempotency: repeating envelopes while their keys are cached must change no result, event or table."""
    rng = random.Random(len(batches))
    once, twice = make_state(), make_state()
    found: list[str] = []
    for index, (stamp_ms, envelopes) in enumerate(batches, 1):
        first = once.apply(index, encoded((stamp_ms, envelopes)))
        answers = {
            envelope.request_id: result[3] for envelope, result in zip(envelopes, first.results, strict=True)
        }
        again = [envelope for envelope in envelopes if answers[envelope.request_id].code not in FORGETTABLE]
        rng.shuffle(again)
        second = twice.apply(index, encoded((stamp_ms, [*envelopes, *again])))
        if second.events != first.events:
            found.append(f"entry {index}: repetitions took effect")
        for envelope, result in zip(again, second.results[len(envelopes) :], strict=True):
            if result[3].code != answers[envelope.request_id].code:
                found.append(f"entry {index}: {result[3].code} after {answers[envelope.request_id].code}")
    if table_checksums(once) != table_checksums(twice):
        found.append("the tables differ in the end")
    return found


def empty_offers(batches: list[Batch], make_state: MakeState = state_at) -> list[str]:
    """Return a violation for each offered alternative that overlaps a live booking, found by scanning all bookings."""
    state = make_state()
    index = 0
    found: list[str] = []
    for stamp_ms, envelopes in batches:
        for envelope in envelopes:
            index += 1
            repeated = state.outcome_of(envelope.scope, envelope.key) is not None
            outcome = state.apply(index, encoded((stamp_ms, [envelope]))).results[0][3]
            # Skip a cached response: its alternatives date from the original request.
            for offer in () if repeated else outcome.alternatives:
                for booking in state.bookings.by_id.values():
                    if (
                        booking.status in LIVE
                        and (booking.space_id, booking.seat_id) == (offer.space_id, offer.seat_id)
                        and booking.start_cell < offer.end_cell
                        and offer.start_cell < booking.end_cell
                    ):
                        found.append(f"entry {index}: offered what {booking.id} holds")
    return found
