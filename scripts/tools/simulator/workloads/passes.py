"""The prepaid-pass workload: administrators require, grant and correct passes for the annex and the rooms while users book."""

import random
from collections import Counter
from collections.abc import Iterator
from datetime import date

from msgspec.structs import replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.accounts.users.model import SetRole
from deskraft.statemachine.booking.bookings.model import Booking, BookingCancelled, DayGrid, SeatBooked
from deskraft.statemachine.booking.checkin.model import BookingReleased
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    Adjusted,
    Adjustment,
    AdjustPasses,
    Lot,
    StartPlan,
    StopPlan,
)
from deskraft.statemachine.booking.passes.units import Unit
from deskraft.statemachine.imports.model import ImportBookings
from deskraft.statemachine.limits import EXACT_UNDO_MS, MAX_CELL
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, ReviseSpace, SpaceRevised
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from scripts.tools.model.passes import violations
from scripts.tools.simulator.workloads import rooms, transfers
from scripts.tools.simulator.workloads.user_actions import (
    ANNEX,
    EPOCH_ORDINAL,
    LATER,
    Chosen,
    some_place,
    windows_under,
)
lazy from scripts.tools.simulator.workloads.product import Act

TEAM = "team"
GRANT_MINUTES = 90  # Minutes per grant of hours; small, so that a booking is paid from several grants.


def pass_keeper(
    name: str,
    state: State,
    regulars: tuple[str, ...],
    rng: random.Random,
    *,
    version_4: bool,
    desk_hours: bool,
    own_month: bool,
) -> Chosen:
    """Choose an administrator's next action on passes. Some passes expire within seconds; if rooms exist, half are for room hours.

    With `version_4`, some passes are valid only for the earliest bookable dates, and some bookings are imported as paid.
    With `desk_hours`, the annex switches between days and hours, and the team has monthly plans.
    With `own_month`, most of those plans pay for their own months. From rules version 10, some of them start later, some
    corrections name a pack or a month, and the team is sometimes deleted.
    """
    for_rooms = rooms.is_ready(state) and rng.random() < 0.5
    space_id, size = (rooms.ROOMS, GRANT_MINUTES) if for_rooms else (ANNEX, 1)
    unit: Unit = "room_hour" if for_rooms else "day"
    rules, user_id, roll = rules_of(state, space_id), rng.choice(regulars), rng.random()
    if TEAM not in state.accounts.groups:
        return "group", PutGroup(TEAM, TEAM, new=True)
    policy = replace(rules.policy, passes_required=True)
    if desk_hours and not for_rooms and rng.random() < 0.1:
        policy = replace(policy, desks_by_hour=not policy.desks_by_hour)
    if policy != rules.policy:
        space, rules = state.spaces.by_id[space_id], replace(rules, policy=policy)
        terms = space.revision, space.name, space.timezone, space.slot_minutes, rules
        return "require-passes", ReviseSpace(
            space_id, *terms, (), MAX_CELL, ChangeConsent("", "keep", name), windows_under(rules)
        )
    if policy.desks_by_hour:
        unit, size = "desk_hour", GRANT_MINUTES
    if desk_hours and rng.random() < 0.25:
        return _change_plan(state, AccountKey("", TEAM, unit), 2 * size, rng, own_month=own_month)
    if roll < 0.15:
        change = ((), (user_id,)) if TEAM in state.accounts.groups_of(user_id) else ((user_id,), ())
        return "members", ChangeGroup(TEAM, *change)
    key = rng.choice((AccountKey(user_id, "", unit), AccountKey("", TEAM, unit)))
    if roll < 0.35:
        correction = Adjustment("correct", key, Lot(size * rng.choice((-2, -1, 1))), name)
        if own_month and state.version >= SINCE["Adjustment.applies_to"]:
            correction = replace(correction, applies_to=rng.choice(("", "pack", "month")))
        return "correct-passes", AdjustPasses((correction,))
    lot = Lot(size, rng.randint(1, 10**6), state.now_ms + rng.randint(1, 5_000)) if roll < 0.8 else Lot(size)
    if version_4 and rng.random() < 0.1:
        grid = DayGrid(state.spaces.by_id[ANNEX].revision, 12, windows_under(rules_of(state, ANNEX)))
        item = BookFor(user_id, "", "", some_place(name, grid, rng))
        return "import-paid", ImportBookings((item,), paid=True)
    if version_4 and rng.random() < 0.5:
        last_day = LATER // CELLS_PER_DAY + EPOCH_ORDINAL + rng.randint(-1, 2)
        ends_ms = (last_day + 1 - EPOCH_ORDINAL) * CELLS_PER_DAY * CELL_MS
        # Some passes get both an expiry time and a last valid date.
        lot = lot if rng.random() < 0.3 else Lot(size)
        lot = replace(lot, valid_until=last_day, expires_ms=min(lot.expires_ms, ends_ms))
    return "grant-passes", AdjustPasses((Adjustment("grant", key, lot),))


def _change_plan(
    state: State, key: AccountKey, amount: int, rng: random.Random, *, own_month: bool
) -> Chosen:
    """Stop a plan, or start a plan whose first month ends within seconds. It renews once, because its second month outlasts the run."""
    has_version_10 = own_month and state.version >= SINCE["StartPlan.starts_on"]
    if has_version_10 and rng.random() < 0.15:
        return "remove-group", RemoveGroup(TEAM)
    if rng.random() < 0.4:
        return "stop-plan", StopPlan(key)
    today = state.now_ms // CELL_MS // CELLS_PER_DAY + EPOCH_ORDINAL
    first_month = Lot(amount, today - 1, state.now_ms + rng.randint(1, 3_000))
    if own_month and rng.random() < 0.8:
        # The second month ends before, among or after the booked dates.
        renews_on = date.fromordinal(LATER // CELLS_PER_DAY + EPOCH_ORDINAL + rng.choice((-1, 1, 5)))
        starts_on = today if has_version_10 and rng.random() < 0.5 else 0
        return "start-plan", StartPlan(
            key, first_month, renews_on.day, 0, pays_for="own-month", starts_on=starts_on
        )
    return "start-plan", StartPlan(key, first_month, date.fromordinal(today).day, 0)


def _cancelled_on_shared_day(state: State) -> set[str]:
    """Return the desk bookings that were cancelled while their owner held another on that day, which kept the day's pass."""
    days: dict[str, tuple[str, str, int]] = {}  # The owner, space and day of each live desk booking.
    shared = set()
    for _, _, event in state.feed.after((0, 0), len(state.feed)):
        booking = getattr(event, "booking", None)
        if not isinstance(booking, Booking) or booking.space_id == rooms.ROOMS:
            continue
        day = days[booking.id] = booking.user_id, booking.space_id, booking.start_cell // CELLS_PER_DAY
        if booking.status in ("cancelled", "declined"):
            del days[booking.id]
            if day in days.values():
                shared.add(booking.id)
    return shared


def pass_complaints(acts: list[Act], state: State, regulars: tuple[str, ...]) -> Iterator[str]:
    """Yield a violation if pass balances do not add up, a retried grant is lost or counted twice, or a booking lacks a required pass."""
    yield from violations(state)
    acknowledged: Counter[AccountKey] = Counter()
    possible: Counter[AccountKey] = Counter()
    # By user id: the log index at which the user became an administrator, who needs no passes.
    pays_until = dict.fromkeys(regulars, state.index + 1)
    imported_as_paid: set[str] = set()
    removed_groups: set[str] = set()  # A group that is created again has new accounts.
    for act in acts:
        command, outcome = act.operation.command, act.operation.outcome
        if isinstance(command, SetRole) and command.role == "admin" and (outcome is None or outcome.ok):
            since = 0 if outcome is None else outcome.index
            pays_until[command.user_id] = min(since, pays_until.get(command.user_id, 0))
        elif isinstance(command, ImportBookings) and command.paid:
            imported_as_paid.update(item.want.booking_id for item in command.items)
        elif isinstance(command, AdjustPasses) and command.items[0].kind == "grant":
            key, amount = command.items[0].key, command.items[0].lot.amount
            acknowledged[key] += amount * (outcome is not None and outcome.ok)
            possible[key] += amount * (outcome is None or outcome.ok)
        elif isinstance(command, StartPlan):
            result = outcome and outcome.result
            has_started = isinstance(result, Adjusted) and result.line.kind == "granted"
            acknowledged[command.key] += command.lot.amount * has_started
            possible[command.key] += 2 * command.lot.amount * (outcome is None or has_started)
            possible[command.key] += command.lot.amount * bool(
                command.starts_on and result and not has_started
            )
        elif isinstance(command, RemoveGroup) and (outcome is None or outcome.ok):
            removed_groups.add(command.group_id)
    for key, account in state.passes.accounts.items():
        granted = account.granted - sum(advance.amount for advance in account.advances)
        least = 0 if key.group_id in removed_groups else acknowledged[key]
        if not account.former_group and not least <= granted <= possible[key]:
            yield f"{key} was granted {acknowledged[key]} passes, and has got {granted}"
    is_required: dict[str, bool] = {}
    spent_on = {line.booking_id for line in state.passes.ledger.values() if line.kind == "spent"}
    # A handed-over booking may stay free only if its original had no pass of its own to give back.
    shared = _cancelled_on_shared_day(state)
    stays_free = {
        copy for copy, old in transfers.originals(acts, state).items() if old not in spent_on or old in shared
    }
    # A meeting that took its passes along has no spending of its own, but it or a later copy holds or has returned them.
    refunds = {
        (line.booking_id, line.at_ms) for line in state.passes.ledger.values() if line.kind == "refunded"
    }
    refunded = {booking_id for booking_id, _ in refunds}
    originals = transfers.originals(acts, state)
    for last in {*state.passes.payments, *refunded}:
        holder = last
        while holder in originals and holder not in spent_on:
            stays_free.add(holder)
            holder = originals[holder]
    # A booking from before passes were required has no refund, and an undo gives it back free of charge.
    # Passes may have become required between the cancellation and the undo.
    returns_free_until_ms: dict[str, int] = {}
    for index, _, event in state.feed.after((0, 0), len(state.feed)):
        if isinstance(event, SpaceRevised):
            is_required[event.space.id] = event.rules.policy.passes_required
        elif isinstance(event, BookingCancelled | BookingReleased):
            if (event.booking.id, event.at_ms) not in refunds:
                returns_free_until_ms[event.booking.id] = event.at_ms + EXACT_UNDO_MS
        elif isinstance(event, SeatBooked) and is_required.get(event.booking.space_id):
            booking = event.booking
            if event.at_ms < returns_free_until_ms.pop(booking.id, 0):
                continue
            # Room bookings never share passes, but may reuse forfeited passes.
            if booking.space_id == rooms.ROOMS:
                is_unpaid = booking.id not in spent_on and booking.id not in state.passes.payments
            else:
                is_unpaid = (
                    state.bookings.by_id.get(booking.id) == booking
                    and booking.id not in state.passes.payments
                )
            if (
                is_unpaid
                and booking.id not in imported_as_paid
                and booking.id not in stays_free
                and index < pays_until.get(booking.user_id, 0)
                and state.accounts.users[booking.user_id].login_key
            ):
                yield f"{booking.id} was booked without a pass"
