"""Tests that large deletions span several entries, identically on all nodes, while access still ends at once."""

import random

import pytest

from deskraft.statemachine import event_log, limits
from deskraft.statemachine.accounts.hooks import erased
from deskraft.statemachine.accounts.sessions.model import CloseSession, RotateSession, Session
from deskraft.statemachine.accounts.sso_settings.model import PutProvider, RemoveProvider
from deskraft.statemachine.accounts.users.model import ERASED, EndAllSessions, EraseAccount
from deskraft.statemachine.booking.bookings.model import Booking, BookingCancelled
from deskraft.statemachine.delivery.notifications import rules as notifications
from deskraft.statemachine.delivery.notifications.model import AnnounceReports
from deskraft.statemachine.event_log import BEGINNING, EventLog
from deskraft.statemachine.state import restore
from deskraft.statemachine.store import discarded, expiry_queue
from deskraft.statemachine.versions import VERSION
from scripts.tools.benchmarks.worst.accounts import MONTH, PROVIDER
from scripts.tools.benchmarks.worst.office import ADMIN, MEMBER
from scripts.tools.model.builders import DAY_MS
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.large_offices import crowded, finish, send


@pytest.mark.system
def test_sessions_of_removed_provider_are_invalid_before_deletion():
    office = crowded(1_300)
    state, last = office.state, office.people[-1]
    assert send(office, RemoveProvider(PROVIDER.id)) == "ok"
    assert state.session(f"s-{last}", office.now_ms) is None
    assert state.user_sessions(last) == state.sso.identities_of(last) == []
    assert send(office, CloseSession(), last) == "unauthenticated"
    assert send(office, RotateSession(f"s-{last}", 0, DAY_MS)) == "unauthenticated"
    assert send(office, PutProvider(PROVIDER)) == "busy"
    assert f"s-{last}" in state.accounts.sessions
    assert finish(office) > 0
    assert state.sso.identities == state.sso.sessions == {}
    assert send(office, PutProvider(PROVIDER)) == "ok"
    assert state.session(f"s-{last}", office.now_ms) is None


def test_erased_user_is_removed_from_all_deputy_lists_in_batches(monkeypatch):
    monkeypatch.setattr(erased, "ERASED_DEPUTIES_PER_ENTRY", 7)
    office = crowded()
    assert send(office, EraseAccount(f"hash-{MEMBER}"), MEMBER) == "ok"
    assert MEMBER in office.state.accounts.represents
    assert finish(office) > 3
    assert not any(each.deputies for each in office.state.accounts.choices.values())
    assert MEMBER not in office.state.bookings.by_user
    assert not office.state.accounts.erasing


def test_ending_all_sessions_does_not_alter_snapshot_in_progress(monkeypatch):
    monkeypatch.setattr(discarded, "FREED_AT_ONCE", 5)
    office = crowded()
    state = office.state
    before, frozen = state.checksum(), state.freeze()
    assert send(office, EndAllSessions(tokens=True)) == "ok"
    for _ in range(100):
        office.batch()
    assert (list(state.accounts.sessions), state.accounts.tokens) == ([f"s-{ADMIN}"], {})
    assert restore(frozen.chunks()).checksum() == before
    assert differences(state) == []


@pytest.mark.parametrize(("version", "commands"), [(2, 1), (VERSION, 3)])
def test_monthly_reports_are_announced_in_batches_from_rules_version_3(monkeypatch, version, commands):
    monkeypatch.setattr(notifications, "REPORTS_PER_ENTRY", 20)
    office = crowded(version=version)
    settings = office.state.notifications.settings
    for _ in range(commands):
        assert any(each.report_month == MONTH for each in settings.values())
        assert office.batch(office.envelope(AnnounceReports(MONTH + 1)))[0].ok
    assert {each.report_month for each in settings.values()} == {MONTH + 1}


def test_erasure_anonymises_event_feed_without_altering_snapshots_in_progress(monkeypatch):
    monkeypatch.setattr(event_log, "FEED_EVENTS_KEPT", 3)
    feed = EventLog()

    def add(index, user_id):
        booking = Booking("b", "hq", "s", user_id, 0, 12, "cancelled", 0, 1, "1.0")
        feed.extend(index, [(0, BookingCancelled(booking, user_id, 0, "ill"))])

    def shown(rows):
        return [(event.booking.user_id, event.reason) for *_, event in rows if event is not None]

    add(1, "ann")
    add(2, "bob")
    earlier = feed.view()
    feed.purge("ann")
    add(3, "ann")
    assert shown(feed.after(BEGINNING, 9)) == [(ERASED, ""), ("bob", "ill"), ("ann", "ill")]
    assert shown(next(earlier.runs())) == [("ann", "ill"), ("bob", "ill")]
    feed.purge_before({"hq": limits.MAX_CELL})
    add(4, "eve")
    assert shown(row for run in feed.view().runs() for row in run) == [
        (ERASED, ""),
        (ERASED, ""),
        ("eve", "ill"),
    ]


def test_expiry_queue_matches_full_scan(monkeypatch):
    monkeypatch.setattr(expiry_queue, "STALE_ENDS_KEPT", 0)
    monkeypatch.setattr(expiry_queue, "COMPACTED_AT_ONCE", 2)
    rng, rows = random.Random(1), {}
    queue = expiry_queue.ExpiryQueue(rows)
    for now_ms in range(3_000):
        key = str(rng.randrange(30))
        before = rows.pop(key, None)
        if rng.random() < 0.6:
            rows[key] = Session(key, "ann", 0, 0, 0, now_ms + rng.randrange(200), "1.0")
            queue.note(key, rows[key], before)
        queue.compact()
        over = [each for each in rows.values() if each.expires_at_ms <= now_ms]
        assert queue.first_expired(now_ms) == min(
            over, key=lambda row: (row.expires_at_ms, row.id), default=None
        )
