"""Tests that an undo within five minutes gives back what there was, and gets round nothing that has changed since."""

from collections import Counter

import pytest
from msgspec.structs import fields, replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.accounts.user_limits.model import SetLimits
from deskraft.statemachine.booking.bookings.model import LIVE, CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.undo import store
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.imports.model import ImportBookings
from deskraft.statemachine.limits import EXACT_UNDO_MS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Outage, Policy, SpaceRules, ZoneRules
from scripts.tools.model.builders import HOUR
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.bookings import restore_booking
from tests.statemachine.support.offices import TEN, StaffedOffice
from tests.statemachine.support.passes import Market
from tests.statemachine.support.worlds import send_for_code

LATER = TEN + 2 * CELLS_PER_DAY
ANNS_DAYS = AccountKey("ann", "", "day")


def book_as_exception(office, *place):
    assert send_for_code(office, BookFor("ann", "", "", office.booking(*place))) == "ok"


def grant(office, lot):
    assert send_for_code(office, AdjustPasses((Adjustment("grant", ANNS_DAYS, lot),))) == "ok"


def holdings(office):
    """Return all that a cancellation and its undo must leave as it was."""
    state = office.state
    return {
        "bookings": [replace(booking, revision="") for booking in state.bookings.by_id.values()],
        "requests": dict(state.requests.open),
        "check-ins": dict(state.check_ins.expected),
        "accounts": dict(state.passes.accounts),
        "dues": {name: replace(payment, paid=()) for name, payment in state.passes.payments.items()},
    }


@pytest.mark.parametrize("name", Policy.__struct_fields__)
def test_bookings_return_under_the_strictest_value_of_every_policy(name):
    office = StaffedOffice()
    office.booked("b1", "A1", LATER)
    office.booked("b2", "A2", LATER)
    is_switch = isinstance(getattr(Policy(), name), bool)
    for value in (True,) if is_switch else (1, 10_000):
        office.limit(**{name: value})
        before = holdings(office)
        user = "bob" if name == "cancel_cutoff_minutes" else "ann"
        assert [send_for_code(office, CancelBooking(booking_id), user) for booking_id in ("b1", "b2")] == [
            "ok"
        ] * 2
        office.now_ms += EXACT_UNDO_MS - 1_000
        assert [restore_booking(office, booking_id, user) for booking_id in ("b1", "b2")] == ["ok"] * 2
        assert holdings(office) == before


class StrictMarket(Market):
    """Adds random values of every policy, exceptions and prepaid bookings. Nobody waits, so a cancelled seat stays free."""

    def send(self, command, user="ann"):
        if isinstance(command, JoinWaitlist):
            command = self.rng.choice(
                (
                    BookFor("ann", "", "", command.want),
                    ImportBookings((BookFor("ann", "", "", command.want),), paid=True),
                )
            )
            user = "root"
        return super().send(command, user)

    def tighten(self):
        self.change_rules()
        rules = self.state.spaces.rules["hq"]
        limits = {}
        for field in self.rng.sample(fields(Policy), 2):
            limits[field.name] = True if field.type is bool else self.rng.choice((1, 2, 120, 600))
        rules = replace(
            rules, policy=replace(rules.policy, **limits), room_gap_minutes=self.rng.choice((0, 30))
        )
        assert self.set_rules(rules).ok

    def cancel_and_undo(self, reached):
        self.batch()
        live = [
            booking
            for booking in self.state.bookings.by_id.values()
            if booking.status in LIVE and booking.end_cell * CELL_MS > self.now_ms
        ]
        before = holdings(self)
        user = self.rng.choice(("ann", "ann", "bob"))
        chosen = self.rng.sample(live, min(len(live), 3))
        cancelled = [
            booking for booking in chosen if send_for_code(self, CancelBooking(booking.id), user) == "ok"
        ]
        self.rng.shuffle(cancelled)
        for booking in cancelled:
            record = self.state.undo.records[booking.id]
            reached[booking.status] += 1
            reached["pending change"] += len(record.places) > 1
            reached["refund"] += bool(record.refunds)
            assert restore_booking(self, booking.id, user) == "ok"
        assert holdings(self) == before
        assert violations(self.state) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "seeds", [range(4), pytest.param(range(4, 100), marks=pytest.mark.nightly)], ids=["few", "nightly"]
)
def test_cancelling_and_undoing_changes_nothing_after_random_commands(seeds):
    reached = Counter()
    for seed in seeds:
        market = StrictMarket(seed)
        changes = market.tighten, market.grant, market.grant, market.pass_time, market.pass_time
        rare_changes = market.take_out_of_service, market.change_group
        for step in range(120):
            market.act(step)
            if step % 2:
                market.rng.choice(changes * 2 + rare_changes)()
            if step % 4 == 0:
                market.cancel_and_undo(reached)
        assert differences(market.state) == []
    assert set(+reached) == {"confirmed", "requested", "pending change", "refund"}


@pytest.mark.parametrize(
    ("limits", "code"),
    [
        ({"live_bookings": 1}, "too-many-live"),
        ({"daily_bookings": 1}, "too-many-that-day"),
        ({"daily_minutes": 60}, "too-much-that-day"),
        ({"weekly_minutes": 60}, "too-much-that-week"),
        ({"monthly_minutes": 60}, "too-much-that-month"),
        ({"one_seat_at_a_time": True}, "seated-elsewhere"),
        ({"gap_minutes": 30}, "too-close"),
    ],
)
def test_limit_that_was_used_since_prevents_the_undo_of_either_booking(limits, code):
    office = StaffedOffice(**limits)
    office.booked("b1", "A1")
    assert office.cancel("b1").ok
    office.booked("b2", "A2")
    assert restore_booking(office, "b1") == code
    assert differences(office.state) == []
    assert office.cancel("b2").ok
    assert restore_booking(office, "b1") == "ok"
    assert restore_booking(office, "b2") == code


def test_exception_survives_a_booking_on_another_day_but_not_its_move_to_that_day():
    office = StaffedOffice(daily_minutes=60)
    book_as_exception(office, "long", "A2", LATER, 3)
    assert office.cancel("long").ok
    office.booked("b1")
    assert restore_booking(office, "long") == "ok"
    assert office.cancel("long").ok
    assert office.move(LATER, 1).ok
    assert restore_booking(office, "long") == "too-long"


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (lambda office: send_for_code(office, office.booking("other", "A1", TEN), "bob"), "seat-taken"),
        (lambda office: send_for_code(office, office.booking("other", "A1", TEN + HOUR), "bob"), "room-gap"),
        (lambda office: send_for_code(office, SetLimits("ann", (), (TEN, LATER))), "barred"),
        (lambda office: send_for_code(office, ChangeGroup("team", (), ("ann",))), "reserved"),
        (lambda office: put_room(office, Outage(TEN, LATER, "")), "out-of-service"),
    ],
)
def test_change_since_the_cancellation_prevents_the_undo(change, code):
    office = StaffedOffice()
    send_for_code(office, PutGroup("team", "Team", new=True))
    send_for_code(office, ChangeGroup("team", ("ann",), ()))
    put_room(office)
    assert office.set_rules(SpaceRules("hq", zones=(ZoneRules("loft", ("team",)),), room_gap_minutes=30)).ok
    office.booked()
    assert office.cancel("b1").ok
    change(office)
    before = holdings(office)
    assert restore_booking(office) == code
    assert holdings(office) == before


def put_room(office, *outages):
    office.put_seat("A1", zone="loft", kind="room", capacity=4, outages=outages)


def test_undo_gives_no_new_check_in_deadline():
    office = StaffedOffice(grace=15)
    office.booked()
    office.now_ms = TEN * CELL_MS + 14 * 60_000
    assert office.cancel("b1").ok
    office.now_ms += 2 * 60_000
    assert restore_booking(office) == "past"


def test_pass_that_expired_with_its_refund_pays_again():
    office = StaffedOffice(passes_required=True)
    grant(office, Lot(1, 740_000, office.now_ms + 60_000))
    office.booked(start=LATER)
    before = holdings(office)
    office.now_ms += 120_000
    assert office.cancel("b1").ok
    assert restore_booking(office) == "ok"
    assert holdings(office) == before


@pytest.mark.parametrize("cancelled", [("b2",), ("b2", "b1"), ("b1", "b2")])
def test_prepaid_day_that_two_bookings_share_is_not_doubled(cancelled):
    office = StaffedOffice(passes_required=True)
    rows = (
        BookFor("ann", "", "", office.booking("b1", "A1")),
        BookFor("ann", "", "", office.booking("b2", "A2")),
    )
    assert send_for_code(office, ImportBookings(rows, paid=True)) == "ok"
    for booking_id in cancelled:
        assert office.cancel(booking_id).ok
    assert restore_booking(office, "b1") == "ok"
    assert office.move(LATER, 1).ok
    assert restore_booking(office, "b2") == "no-pass"


def test_restored_day_of_a_deleted_group_and_a_prepaid_booking_charge_nobody():
    office = StaffedOffice(passes_required=True)
    send_for_code(office, PutGroup("team", "Team", new=True))
    send_for_code(office, ChangeGroup("team", ("ann",), ()))
    send_for_code(office, AdjustPasses((Adjustment("grant", AccountKey("", "team", "day"), Lot(1)),)))
    office.booked("b1", "A1")
    assert send_for_code(office, RemoveGroup("team")) == "ok"
    grant(office, Lot(1))
    assert office.cancel("b1").ok
    assert restore_booking(office) == "ok"
    prepaid = BookFor("ann", "", "", office.booking("b2", "A2"))
    assert send_for_code(office, ImportBookings((prepaid,), paid=True)) == "ok"
    passes = office.state.passes
    assert passes.accounts[ANNS_DAYS].balance == 1
    assert violations(office.state) == []

    payment = passes.payments["b2"]
    planted = replace(payment.paid[0], account_number=passes.accounts[ANNS_DAYS].number)
    passes.put_payment(replace(payment, paid=(planted,)))
    assert violations(office.state) == ["b2 pays again for a desk day"]


def test_many_cancellations_evict_only_their_users_own_records(monkeypatch):
    monkeypatch.setattr(store, "MAX_UNDO_RECORDS", 40)
    office = StaffedOffice()
    for number, user in enumerate(["bob", *["ann"] * 50]):
        assert send_for_code(office, office.booking(f"b{number}"), user) == "ok"
        assert send_for_code(office, CancelBooking(f"b{number}"), user) == "ok"
    assert list(office.state.undo.records) == ["b0", "b49", "b50"]
    office.now_ms += EXACT_UNDO_MS
    office.batch()
    assert not (office.state.undo.records or office.state.undo.placements)
