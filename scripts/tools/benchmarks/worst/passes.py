"""Worst cases of passes: the maximum number of groups and expiry dates per member, and ledgers at their limits."""

from itertools import cycle
from zlib import crc32

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.departures.model import Lockout
from deskraft.statemachine.accounts.groups.model import RemoveGroup
from deskraft.statemachine.accounts.user_limits.model import OwnLimits, OwnPolicy
from deskraft.statemachine.accounts.users.rules import put_groups
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    Adjustment,
    AdjustPasses,
    Advance,
    Due,
    LedgerLine,
    Lot,
    MonthlyPlan,
    Paid,
    PassAccount,
    Payment,
    StartPlan,
    StopPlan,
)
from deskraft.statemachine.booking.passes.units import UNITS, desk_unit
from deskraft.statemachine.booking.repricing.model import FlatRateReview, PaymentRound
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Outage, ReviseSpace, SeatDetails
from deskraft.statemachine.spaces.time_zones.model import ZoneData
from deskraft.statemachine.store.timers import (
    LOCKOUT_DUE,
    LOT_DUE,
    PRICE_DUE,
    REFUND_DUE,
    REVIEW_DUE,
    ROUND_DUE,
)
from scripts.tools.benchmarks.worst.office import (
    EMPTY_DAY,
    GENEROUS,
    MEMBER,
    REGULAR,
    SPACE,
    Office,
    cell,
    date_of,
)
from scripts.tools.benchmarks.worst.registry import command, dry_run, read, timer

TEAM = AccountKey("", "g0", "day")


def _give(office: Office, key: AccountKey, expires_ms: int, amount: int = 1) -> None:
    lots = tuple(Lot(amount, day + 1, expires_ms + day) for day in range(limits.MAX_PASS_LOTS))
    office.state.passes.put_account(PassAccount(key, 1, granted=amount * len(lots), lots=lots))


def fill(office: Office) -> None:
    """Add balances for many users, and a full ledger whose newest lines record `MEMBER` spending a group's passes."""
    passes = office.state.passes
    keys = [AccountKey(each, "", "day") for each in office.people]
    for number, key in enumerate(keys, 1):
        passes.put_account(PassAccount(key, number, granted=1, lots=(Lot(1),)))
    count = office.size.table(limits.MAX_LEDGER_LINES)
    own = office.size.table(limits.MAX_LEDGER_LINES_PER_HOLDER)
    shared = office.size.table(limits.MAX_LEDGER_LINES_PER_GROUP)
    for number in range(1, count + 1):
        key = keys[number % len(keys)]
        user_id = MEMBER if number > count - own else key.user_id
        key = TEAM if number > count - shared else key
        passes.add_line(LedgerLine(number, office.now_ms, key, "spent", -1, 1, 0, user_id, "b0", SPACE, 1))


def pay_for_a_week(office: Office, booking_id: str) -> None:
    """Make a booking of `MEMBER` cost seven day passes, from a balance that already has the maximum number of expiry dates."""
    key = AccountKey(MEMBER, "", "day")
    _give(office, key, 2 * office.now_ms)
    account = office.state.passes.accounts[key]
    dues = tuple(Due("day", SPACE, date_of(day).toordinal(), cell(day), cell(day + 1)) for day in range(7))
    paid = tuple(
        Paid(key, account.number, lot, SPACE, due.day, office.now_ms)
        for due, lot in zip(dues, account.lots, strict=False)
    )
    office.state.passes.put_payment(Payment(booking_id, MEMBER, dues, (), paid))


def _put_waiting_members_in_team(office: Office) -> None:
    context = ApplyContext(office.state.index, office.now_ms)
    for user_id in list(office.state.waitlist.by_user)[: limits.MAX_GROUP_MEMBERS]:
        put_groups(office.state, context, user_id, (TEAM.group_id,))


def _give_due_plan(office: Office, key: AccountKey) -> None:
    _give(office, key, 2 * office.now_ms)
    plan = MonthlyPlan(UNITS[key.unit].scale, 1, 0, date_of(0).toordinal(), office.now_ms)
    office.state.passes.put_account(replace(office.state.passes.accounts[key], plan=plan))


def _give_drawn_plan(office: Office, key: AccountKey, amount: int, renews_ms: int) -> None:
    """Give an account an own-month plan, from which one pass has been drawn for each date of a year."""
    first_day = date_of(0).toordinal()
    plan = MonthlyPlan(amount, date_of(0).day, 0, first_day, renews_ms, own_month=True)
    advances = tuple(Advance(day, 1, SPACE, 1) for day in range(first_day, first_day + 366))
    account = office.state.passes.accounts.get(key) or PassAccount(key, 1)
    office.state.passes.put_account(
        replace(account, number=crc32(repr(key).encode()), plan=plan, advances=advances)
    )


@command(AdjustPasses, "for a large group whose members wait")
def _grant_to_group(office: Office) -> Command:
    _put_waiting_members_in_team(office)
    return AdjustPasses((Adjustment("grant", TEAM, Lot(1)),))


@command(StartPlan, "for a large group whose members wait")
def _start_plan(office: Office) -> Command:
    _put_waiting_members_in_team(office)
    return StartPlan(TEAM, Lot(1, date_of(0).toordinal(), 2 * office.now_ms), 1, 0)


@command(StartPlan, "later, for a large group whose members wait")
def _start_plan_later(office: Office) -> Command:
    _put_waiting_members_in_team(office)
    starts_on = date_of(1).toordinal()
    lot = Lot(1, starts_on - 1, 2 * office.now_ms)
    return StartPlan(TEAM, lot, date_of(1).day, 0, pays_for="own-month", starts_on=starts_on)


@command(AdjustPasses, "corrects the last of many packs")
def _correct_pack(office: Office) -> Command:
    _give(office, TEAM, 2 * office.now_ms)
    lot = replace(office.state.passes.accounts[TEAM].lots[-1], amount=-1)
    return AdjustPasses((Adjustment("correct", TEAM, lot, "A mistake", applies_to="pack"),))


@command(RemoveGroup, "with a full ledger and plans that are booked a year ahead")
def _remove_indebted_group(office: Office) -> Command:
    state = office.state
    for rules in list(state.spaces.rules.values()):
        zones = tuple(replace(zone, groups=()) for zone in rules.zones)
        state.spaces.put_rules(replace(rules, zones=zones, group_policies=()))
    for unit in UNITS:
        _give_drawn_plan(office, TEAM._replace(unit=unit), 1, 2 * office.now_ms)
    return RemoveGroup(TEAM.group_id)


@command(StopPlan, "as it renews for a large group whose members wait")
def _stop_plan(office: Office) -> Command:
    _put_waiting_members_in_team(office)
    _give_due_plan(office, TEAM)
    return StopPlan(TEAM)


@timer(LOT_DUE, "ten thousand plans renew")
def _renew(office: Office) -> None:
    for user_id in office.people[: office.size.table(10_000)]:
        _give_due_plan(office, AccountKey(user_id, "", "desk_hour"))


@timer(LOT_DUE, "plans renew that are booked a year ahead")
def _renew_drawn(office: Office) -> None:
    for user_id in office.people[-office.size.table(1_000) :]:
        _give_drawn_plan(office, AccountKey(user_id, "", "desk_hour"), 60, office.now_ms)


@command(AdjustPasses, "import")
def _import(office: Office) -> Command:
    people = office.people[-office.size.request(limits.MAX_IMPORTED) :]
    return AdjustPasses(tuple(Adjustment("set", AccountKey(each, "", "day"), Lot(10)) for each in people))


def _paid_series(office: Office, *, by_hour: bool = False) -> BookSeries:
    state, groups = office.state, office.groups[: limits.MAX_GROUPS_PER_USER]
    put_groups(state, ApplyContext(state.index, office.now_ms), REGULAR, tuple(sorted(groups)))
    policy = OwnPolicy(SPACE, replace(GENEROUS, passes_required=True, desks_by_hour=by_hour))
    unit = desk_unit(by_hour=by_hour)
    one_date = 24 * 60 if by_hour else 1
    state.accounts.put_own_limits(OwnLimits(REGULAR, (policy,)))
    for group_id in groups:
        _give(office, AccountKey("", group_id, unit), 2 * office.now_ms, one_date)
    weeks = range(office.size.request(limits.MAX_SERIES_BOOKINGS))
    items = tuple(office.want(f"paid{week}", 0, cell(EMPTY_DAY + 7 * week), 7 * 24) for week in weeks)
    return BookSeries(series_id="paid", rule="FREQ=WEEKLY", items=items, whole=True)


@command(BookSeries, "paid from many groups", by=REGULAR)
def _book_paid_series(office: Office) -> Command:
    return _paid_series(office)


@command(BookSeries, "paid in hours from many groups", by=REGULAR)
def _book_hourly_series(office: Office) -> Command:
    return _paid_series(office, by_hour=True)


@command(CancelSeries, "refunded to many lots", by=REGULAR)
def _cancel_paid_series(office: Office) -> Command:
    office.prepare(_paid_series(office), REGULAR)
    return CancelSeries("paid", "", "")


def _drawn_series(office: Office) -> BookSeries:
    series = _paid_series(office, by_hour=True)
    for group_id in office.state.accounts.groups_of(REGULAR):
        _give_drawn_plan(office, AccountKey("", group_id, "desk_hour"), 30 * 60, 2 * office.now_ms)
    return series


@command(BookSeries, "drawn ahead from many groups' plans", by=REGULAR)
def _book_drawn_series(office: Office) -> Command:
    return _drawn_series(office)


@command(CancelSeries, "returned to many plans' later months", by=REGULAR)
def _cancel_drawn_series(office: Office) -> Command:
    office.prepare(_drawn_series(office), REGULAR)
    return CancelSeries("paid", "", "")


@timer(REFUND_DUE, "kept bookings of a retired seat end")
def _refund_lost_time(office: Office) -> None:
    state, series = office.state, _paid_series(office)
    office.prepare(series, REGULAR)
    state.put_seat_details(SeatDetails(SPACE, "s0", "Desk 0", retired=True))
    for item in series.items:
        state.passes.put_payment(replace(state.passes.payments[item.booking_id], affected_ms=office.now_ms))
        state.timers.set(REFUND_DUE + item.booking_id, office.now_ms)


@timer(REVIEW_DUE, "a space's flat rates have changed")
def _review_flat_rates(office: Office) -> None:
    state = office.state
    state.reviews.put(
        FlatRateReview(1, office.now_ms, office.now_ms, len(state.bookings.ids), space_id=SPACE)
    )


@timer(PRICE_DUE, "free bookings begin after a flat rate's end")
def _reprice(office: Office) -> None:
    for item in _unpaid_series(office).items:
        office.state.timers.set(PRICE_DUE + item.booking_id, office.now_ms)


def _unpaid_series(office: Office) -> BookSeries:
    series = _drawn_series(office)
    office.prepare(series, REGULAR)
    for item in series.items:
        office.state.passes.drop_payment(item.booking_id)
        office.state.price_marks.mark(office.state.bookings.by_id[item.booking_id])
    return series


@timer(ROUND_DUE, "new passes pay for unpaid bookings")
def _pay_early(office: Office) -> None:
    _unpaid_series(office)
    office.state.rounds.put(PaymentRound(REGULAR, "", follows_refund=False, due_ms=office.now_ms))


@timer(ROUND_DUE, "every booking is marked")
def _try_everybody(office: Office) -> None:
    for booking in office.state.bookings.by_id.values():
        office.state.price_marks.mark(booking)
    office.state.rounds.put(PaymentRound("", "", follows_refund=False, due_ms=office.now_ms))


@command(AdjustPasses, "for a member with unpaid bookings")
def _sell_for_unpaid(office: Office) -> Command:
    _unpaid_series(office)
    return AdjustPasses((Adjustment("grant", AccountKey(REGULAR, "", "desk_hour"), Lot(60_000)),))


@timer(LOCKOUT_DUE, "a returning leaver's desks are refunded")
def _refund_lockout(office: Office) -> None:
    office.prepare(_drawn_series(office), REGULAR)
    bookings = len(office.state.bookings.by_user[REGULAR])
    office.state.departures.put_lockout(Lockout(REGULAR, 0, limits.MAX_CELL, office.now_ms, bookings))


@command(ReviseSpace, "records the lost time of every seat")
def _record_losses(office: Office) -> Command:
    state, space, now_cell = office.state, office.space, office.now_ms // CELL_MS
    start = now_cell - limits.MAX_BOOKING_CELLS + 12
    outages = tuple(
        Outage(start + 24 * number, start + 24 * number + 12, "") for number in range(limits.MAX_OUTAGES)
    )
    state.zone_data[space.timezone] = (ZoneData(space.timezone, ((0, 0),), 0),)
    for seat, user_id in zip(space.seats, cycle(office.people)):
        booking = Booking(
            f"lost-{seat.id}", SPACE, seat.id, user_id, start, now_cell + 1, "confirmed", 1, 0, "1.0"
        )
        state.bookings.add(booking)
        state.occupancy.put_outages(SPACE, seat.id, outages)
        dues = (Due("day", SPACE, 1, start, booking.end_cell),)
        state.passes.put_payment(Payment(booking.id, user_id, dues, (), (), affected_ms=1))
    rules, consent = state.spaces.rules[SPACE], ChangeConsent("", "keep", "")
    return ReviseSpace(
        SPACE, space.revision, "Renamed", space.timezone, 60, rules, (), limits.MAX_CELL, consent
    )


@command(DeleteAccount, "with a full ledger")
def _erase_spender(_: Office) -> Command:
    return DeleteAccount(MEMBER)


@command(DeleteAccount, "with a plan that is booked a year ahead")
def _erase_subscriber(office: Office) -> Command:
    series = _paid_series(office, by_hour=True)
    _give_drawn_plan(office, AccountKey(REGULAR, "", "desk_hour"), 32 * 24 * 60, 2 * office.now_ms)
    office.prepare(series, REGULAR)
    return DeleteAccount(REGULAR)


@timer(LOT_DUE, "passes expire")
def _expire(office: Office) -> None:
    for user_id in office.people[: office.size.request(2 * limits.MAX_DUE_PER_ENTRY)]:
        _give(office, AccountKey(user_id, "", "day"), office.now_ms - limits.MAX_PASS_LOTS)


@timer("archive", "a retention period reaches a full ledger")
def _purge_places(office: Office) -> None:
    state, ledger = office.state, office.state.passes.ledger
    state.spaces.put_rules(replace(state.spaces.rules[SPACE], keep_history_months=1))
    for number, line in list(ledger.items()):
        ledger[number] = replace(line, at_ms=1, booking_id="archived")
    state.archive.mark = replace(state.archive.mark, timed=True, sweep_at_ms=office.now_ms)


read("/api/v1/me/passes", "?limit=200", by=MEMBER)
read("/api/v1/admin/passes/plan-change", f"?group_id={TEAM.group_id}&unit=day")
read("/api/v1/bookings/{booking_id}/refund", by=MEMBER)
read(
    "/api/v1/spaces/{space_id}/cost",
    f"?seat_id=s0&starts_at={date_of(EMPTY_DAY)}T00:00:00Z&slots=168",
    by=MEMBER,
)
for _route in ("/api/v1/admin/passes", "/api/v1/admin/passes/ledger"):
    read(_route, "?limit=200")
    read(_route, "?format=csv")
dry_run(
    "PATCH",
    "/api/v1/admin/spaces/{space_id}",
    "checks every balance",
    lambda _: {"policy": {"desks_by_hour": True}},
)
