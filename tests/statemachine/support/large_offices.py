"""Builds large offices in which work is deferred, and applies that work."""

from msgspec.structs import replace

from deskraft.statemachine import protocol as c
from deskraft.statemachine.booking.series.model import GiveUpDays
from deskraft.statemachine.state import restore
from deskraft.statemachine.store import tables
from deskraft.statemachine.versions import VERSION
from scripts.tools.benchmarks.worst import accounts
from scripts.tools.benchmarks.worst.office import (
    ADMIN,
    REGULAR,
    SPACE,
    Office,
    cell,
    secret_hash,
)
from scripts.tools.benchmarks.worst.sizes import Size
from scripts.tools.model.builders import DAY_MS
from scripts.tools.model.snapshot_roundtrip import differences


def crowded(people=60, version=VERSION):
    return accounts.fill(Office(Size(8, 100, 20, people, 0.001, 0.02), version))


def send(office, command, by=ADMIN):
    return office.batch(office.envelope_of(command, by))[0].code


def finish(office):
    """Apply empty entries while work is due, also to a restored copy that must match. Return the number of entries."""
    state, count = office.state, 0
    assert differences(state) == []
    restored = restore(state.freeze().chunks())
    while state.due_ms is not None and state.due_ms <= office.now_ms:
        assert restored.due_ms == state.due_ms
        payload = c.encode_batch(office.now_ms, [])
        assert restored.apply(state.index + 1, payload) == state.apply(state.index + 1, payload)
        count += 1
        assert count < 100
    assert restored.checksum() == state.checksum()
    return count


STEP = 3


def expired_office(version=VERSION):
    """Return an office a day after its last entry. The administrator and the regular user are still logged in."""
    office = accounts.fill(Office(Size(8, 100, 20, 40, 0.001, 0.02), version))
    accounts.add_expiring_rows(office)
    store = office.state.accounts
    store.replace_session(replace(store.sessions[f"s-{ADMIN}"], expires_at_ms=office.now_ms + 2 * DAY_MS))
    store.put_token(replace(store.tokens[f"t-{REGULAR}-0"], id="last", secret_hash=secret_hash("last")))
    office.now_ms += DAY_MS
    return office


def take_small_steps(monkeypatch):
    monkeypatch.setattr(tables, "EXPIRED_SESSIONS_PER_ENTRY", STEP)
    monkeypatch.setattr(tables, "EXPIRED_ROWS_PER_ENTRY", STEP)


def row_counts(state):
    return {
        "invitations": len(state.registration.invitations),
        "resets": len(state.accounts.resets),
        "failures": len(state.accounts.login_failures),
        "flows": len(state.sso.used),
        "codes": len(state.notifications.codes_asked),
        "declined": len(state.notifications.declined),
    }


def hoarder(bookings, version=VERSION):
    """Return an office whose regular user has `bookings` extra bookings, one per hour from day 70 on."""
    office = accounts.fill(Office(Size(8, 100, 20, 40, 0.001, 0.02), version))
    for hour in range(bookings):
        office.add_booking(REGULAR, 0, cell(70, hour))
    return office


def work_of(office, command, expect="ok"):
    (outcome,) = office.batch(office.envelope_of(command, REGULAR))
    assert outcome.code == expect
    return office.applied.work


ALL_DAYS = GiveUpDays(((SPACE, cell(70), cell(400)),), "")
