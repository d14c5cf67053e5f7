"""Tests that after an erasure a snapshot holds only the personal data that `snapshot/personal_data.py` declares as retained."""

import pytest
from msgspec import Struct, msgpack
from msgspec.structs import replace

from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.accounts.deletion.model import DeleteAccount, UnusedAccount
from deskraft.statemachine.accounts.departures.model import Departure
from deskraft.statemachine.accounts.factors.model import Factor, UserFactors
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced, PendingReset
from deskraft.statemachine.accounts.registration.model import Invite, RegisterUser
from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.accounts.service_accounts.model import ServiceAccount
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sso.model import LinkedIdentity, ProviderSession
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.tokens.model import MakeToken
from deskraft.statemachine.accounts.user_limits.model import OwnLimits
from deskraft.statemachine.accounts.users import authorship
from deskraft.statemachine.accounts.users.model import ERASED, SetRole, SetStaff
from deskraft.statemachine.booking.assignments import rules as assignments
from deskraft.statemachine.booking.assignments.model import NO_END, NewAssignment
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Due, Lot, Payment
from deskraft.statemachine.booking.past.model import PastTerms, Terms, WithdrawnDesk
from deskraft.statemachine.booking.questions import Answer
from deskraft.statemachine.booking.rooms import notices
from deskraft.statemachine.booking.rooms.model import Attendee, Meeting
from deskraft.statemachine.booking.series.model import BookSeries
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.calendars.model import OpenCalendar
from deskraft.statemachine.delivery.notifications.model import Burst, SetNotifications
from deskraft.statemachine.delivery.sinks.model import OpenSink
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from deskraft.statemachine.imports.model import HeldRow
from deskraft.statemachine.protocol import Command, encode_batch
from deskraft.statemachine.snapshot.personal_data import Erasure
from deskraft.statemachine.snapshot.tables import TABLES
from deskraft.statemachine.spaces.spaces.model import PendingChange
from deskraft.statemachine.state import State, restore
from deskraft.statemachine.versions import SINCE, VERSION
from deskraft.wire.accounts import ExportView
from scripts.tools.benchmarks.worst.accounts import PROVIDER
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, MONTH_MS, World
from scripts.tools.model.snapshot_roundtrip import differences

ID = "user-7f3a"
MARK = "zelda"  # Marks the erased user's login, name, addresses and free text.
ORIGIN = Origin(f"{MARK}-address", f"{MARK}'s browser", "salt")


def send(world: World, command: Command, by: str = ID) -> None:
    outcome = world.do(command, session=f"s-{by}")
    assert outcome.ok, (command, outcome.code)


def world_with_zelda(version: int = VERSION) -> World:
    """Return a world in which the administrator Zelda has used every feature, for herself and for Bob.

    Extend this function when you add a table with personal data.
    """
    world = World(version=version)
    scope = f"login:{MARK}"
    assert world.do(RegisterUser(ID, MARK, MARK, f"{MARK}-hash", display_name=f"{MARK} f"), scope=scope).ok
    _archive_a_series(world)
    assert world.do(OpenSession(f"s-{ID}", ID, f"{MARK}-hash", "", MONTH_MS), scope=scope, origin=ORIGIN).ok
    send(world, SetRole(ID, "admin"), "root")
    send(world, SetStaff(ID, ("hq",)), "root")
    send(world, PutProvider(PROVIDER), "root")
    _add_bookings(world)
    send(world, MakeToken("token", f"{MARK}'s script", b"t" * 32, ("read",), DAY_MS))
    send(world, OpenCalendar("calendar", b"c" * 32))
    send(world, Invite("invitation", b"i" * 32, "user", (), 1, DAY_MS, "", "en"))
    send(world, SetNotifications(f"{MARK}@example.org", "en", ("confirmed",), 0))
    for holder in (ID, "bob"):
        send(
            world,
            AdjustPasses((Adjustment("grant", AccountKey(holder, "", "day"), Lot(5), f"{MARK}'s gift"),)),
        )
    assert world.do(OpenSink("mail", "mail", from_beginning=False)).ok
    _add_rows(world)
    return world


def _archive_a_series(world: World) -> None:
    assert world.do(OpenSession("early", ID, f"{MARK}-hash", "", DAY_MS), scope=f"login:{MARK}").ok
    series = BookSeries("old", f"X-{MARK}", True, (world.booking("old"),))
    assert world.do(series, scope=ID, session="early").ok
    world.now_ms += 9 * DAY_MS
    world.batch()
    assert world.do(OpenSession("s-root", "root", "hash-root", "", DAY_MS), scope="login:admin").ok


def _add_bookings(world: World) -> None:
    start = FREE_CELL + 9 * 24 * HOUR
    grid = world.grid((start, 8))
    own, for_bob, bobs, repeated = (
        world.booking(name, seat, start, grid=grid)
        for name, seat in (("own", "A1"), ("for-bob", "A2"), ("bobs", "A3"), ("repeated", "A4"))
    )
    answers = (Answer("Plate", f"{MARK}'s car"),) if world.state.version >= SINCE["Answer"] else ()
    send(world, BookFor("", "", f"{MARK}'s note", own, subject=f"{MARK}'s subject", answers=answers))
    send(world, replace(repeated, booking_id="mistake"))
    send(world, CancelBooking("mistake"))
    send(world, BookSeries("series", f"X-{MARK}", True, (repeated,), answers=answers))
    send(world, WriteNote("repeated", None, f"{MARK}'s title"))
    send(world, BookFor("bob", "", "", for_bob))
    send(world, bobs, "bob")
    send(world, CancelBooking("bobs", f"{MARK}'s reason"))
    send(world, JoinWaitlist("waiting", replace(for_bob, booking_id="wanted"), answers=answers))


def _add_rows(world: World) -> None:
    """Add rows directly to the stores, for tables whose commands would need a long setup."""
    state, now_ms, accounts = world.state, world.now_ms, world.state.accounts
    accounts.put_own_limits(OwnLimits(ID, (), (1, 2)))
    accounts.put_choices(OwnChoices("bob", deputies=(ID,)))
    accounts.put_factors(UserFactors(ID, (Factor("app", f"{MARK}'s phone", b"seed", None),), ()))
    accounts.put_reset(PendingReset(ID, "reset", b"r" * 32, now_ms, "1.0"))
    accounts.services[ID] = ServiceAccount(ID, MARK)
    if state.version >= SINCE["Departure"]:
        state.departures.put(Departure(ID, 750_000, False, "coming", due_ms=0))
    if state.version >= SINCE["PastTerms"]:
        state.past.terms.add(PastTerms(1, ID, 1, 2, Terms(own=(("hq", False),))))
        state.past.terms_since[ID] = 2
    if state.version >= SINCE["WithdrawnDesk"]:
        state.past.withdrawn_desks.add(WithdrawnDesk(1, ID, "hq", "A5", 740_000, 740_009, 1, 2))
    if state.version >= SINCE["HeldRow"]:
        state.held_rows.put(HeldRow("row", "question", 2, f"{MARK}@new.example", (ID, "bob"), (ID,)))
    state.sso.put_identity(LinkedIdentity(PROVIDER.id, f"{MARK}-subject", ID, now_ms))
    state.sso.add_session(ProviderSession(f"s-{ID}", PROVIDER.id, f"{MARK}-sid", now_ms + DAY_MS))
    state.registration.unused[ID] = UnusedAccount(ID, now_ms, 0)
    state.notifications.put_burst(Burst("bookings", ID, 0, now_ms + DAY_MS))
    state.passes.put_payment(Payment("own", ID, (Due("day", "hq", 1, 1, 2),), (), ()))
    meeting = state.bookings.by_id["for-bob"]
    announced, until_ms = notices.announced(state, meeting), now_ms + MONTH_MS
    state.meetings.put(Meeting(meeting.id, (Attendee(1, ID, "", ""),), 1, "en", announced, until_ms), "bob")
    state.pending_changes.put(
        PendingChange("2.0", "hq", "A6", ((0, 1),), None, ID, "cancel", f"{MARK}'s repair", 0, 0, until_ms)
    )
    fixed = NewAssignment("fixed", "hq", "A5", ID, 740_000, NO_END, 0b1111111)
    assignments.add(state, ApplyContext(state.index, now_ms), fixed, ((0, 0),), "root")
    replaced = AddressReplaced(ID, f"{MARK}@old.example", "en", now_ms)
    state.feed.extend(state.index, [(99, replaced)])
    state.outbox.put_held(PendingRetry("mail", (1, 0), replaced, 1, until_ms, "refused"))
    state.outbox.put_dead_letter(DeadLetter("mail", (1, 1), replaced, 1, now_ms, "refused"))


def tables_with(state: State, text: str) -> set[str]:
    frozen = state.freeze()
    return {
        name for name, table in frozen.tables.items() if text.encode() in msgpack.encode(list(table.runs()))
    }


def declared(*kinds: Erasure) -> set[str]:
    return {name for name, spec in TABLES.items() if spec.personal and spec.personal.erasure in kinds}


def finish(world: World) -> int:
    """Apply entries until the erasure is done, each also to a freshly restored copy. Return the number of entries."""
    state, entries = world.state, 0
    while state.is_erasing:
        assert state.due_ms == state.now_ms and differences(state) == []
        restarted, entry = restore(state.freeze().chunks()), (state.index + 1, encode_batch(world.now_ms, []))
        assert restarted.apply(*entry) == state.apply(*entry)
        assert restarted.checksum() == state.checksum()
        entries += 1
    assert differences(state) == []
    return entries


def assert_erased(state: State) -> None:
    assert MARK.encode() not in b"".join(state.freeze().chunks()), tables_with(state, MARK)
    assert tables_with(state, ID) <= declared(Erasure.KEEPS_ID, Erasure.EXPIRES)


def test_fixture_fills_exactly_the_tables_with_personal_data() -> None:
    state = world_with_zelda().state
    filled = tables_with(state, ID) | tables_with(state, MARK)
    assert filled <= declared(*Erasure), "declare them in snapshot/tables/"
    assert declared(Erasure.DELETED, Erasure.ANONYMISED) - filled == set(), "fill them in world_with_zelda"


def test_table_with_user_id_or_address_is_declared_personal() -> None:
    naming = {
        name
        for name, spec in TABLES.items()
        if isinstance(spec.row_type, type) and issubclass(spec.row_type, Struct)
        if {"user_id", "by_user_id", "address", "email"} & set(spec.row_type.__struct_fields__)
    }
    assert naming <= declared(*Erasure)


def test_fields_declared_as_exported_appear_in_personal_data_export() -> None:
    exports = {spec.personal.export for spec in TABLES.values() if spec.personal}
    assert {export for export in exports if isinstance(export, str)} <= set(ExportView.__struct_fields__)


def test_a_snapshot_has_no_trace_of_an_erased_person() -> None:
    world = world_with_zelda()
    send(world, DeleteAccount(ID), "root")
    finish(world)
    assert_erased(world.state)
    history = world.state.bookings.steps_by_booking["bobs"]
    assert [(entry.kind, entry.by_user_id) for entry in history] == [
        ("confirmed", "bob"),
        ("cancelled", ERASED),
    ]
    assert world.state.passes.has_balance(world.now_ms, "bob")


def test_personal_data_scan_detects_table_missed_by_erasure(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(authorship, "anonymise_pending_changes", lambda _: None)
    world = world_with_zelda()
    send(world, DeleteAccount(ID), "root")
    with pytest.raises(AssertionError, match="pending_changes"):
        assert_erased(world.state)


def test_rules_version_4_deletes_leftovers_of_earlier_erasures_in_batches(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(authorship, "ERASED_AUTHOR_ROWS_PER_ENTRY", 1)
    world = world_with_zelda(version=3)
    send(world, DeleteAccount(ID), "root")
    finish(world)
    left = {"steps", "pass_ledger", "pending_changes", "feed", "held", "dead_letters"}
    assert tables_with(world.state, MARK) == left, "version 3 is frozen"
    world.now_ms += 1
    assert world.do(RaiseVersion(4)).ok
    assert finish(world) == 2
    assert_erased(world.state)
    assert world.state.accounts.erased_at_ms[-1] == world.now_ms, "the disks have to follow"
