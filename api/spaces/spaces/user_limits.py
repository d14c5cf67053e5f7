"""Computes which slots of a day the booking policies forbid to one user. This is the per-user part of an availability response,
which the shared day page cannot contain.

The result applies to every seat, so it takes only a few policy checks, plus one per forbidden slot. It is cached until the
user's bookings or limits change or the next minute starts, because notice periods and horizons are whole minutes.
"""

from collections.abc import Callable
from datetime import date
from zoneinfo import ZoneInfo

from msgspec.structs import replace

from deskraft.api.core.json_encoding import encode
from deskraft.api.core.local_time import (
    grid_for,
    instant_of_cell,
    instant_of_ms,
    optional_date,
    window_of,
    zone_of,
)
from deskraft.api.core.transport.content import Content, ResponseCache
from deskraft.api.core.views.last_days import as_known_to
from deskraft.api.core.views.serializers import seats_shown
from deskraft.api.core.views.shortfalls import shortage_view
from deskraft.statemachine.accounts.departures.dates import today_in
from deskraft.statemachine.accounts.departures.secrecy import is_known_gone_on
from deskraft.statemachine.booking import decision, personal_limits, policies
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.passes.charging import payer_for
from deskraft.statemachine.booking.passes.dues import within
from deskraft.statemachine.booking.passes.model import Due
from deskraft.statemachine.booking.passes.replacements import lost_cells
from deskraft.statemachine.booking.passes.settlement import idle_dues
from deskraft.statemachine.booking.passes.tariff import is_required_somewhere
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import NO_POLICY, Policy, Space
from deskraft.statemachine.state import State
from deskraft.statemachine.store.last_changes import SPACES
from deskraft.wire.spaces import SlotRefusalView

MAX_WORK = (
    # Work budget for checking a user's limits on one day, roughly in microseconds. Once it is spent (for a user with thousands
    # of bookings), the remaining slots are not checked.
    10_000
)
SHORTEST_RUN = 2  # Runs of fewer slots than this are faster to check one slot at a time.
_TRIAL_ID = "?"  # A placeholder id that no real booking can have.

# Checks a run of slots, given the index of its first slot and its length.
_Decide = Callable[[int, int], decision.Violation | None]


def trial_place(state: State, space: Space, start_cell: int, slots: int) -> BookSeat:
    """Build a trial `BookSeat` command for this time on the space's first desk, with which `decide` can check rules that apply
    to every desk.
    """
    grid = grid_for(space, start_cell, slots, state.spaces.rules.get(space.id))
    return BookSeat(_TRIAL_ID, space.id, state.spaces.some_desk(space), start_cell, slots, grid)


def limits_json(
    kept: ResponseCache, state: State, space: Space, day: date, actor_id: str, owner_id: str, now_ms: int
) -> bytes:
    """Return the JSON fields of `AvailabilityView` from `refusals` onward, each preceded by a comma.

    Return empty bytes if no limit applies when the actor books for the owner. An empty `owner_id` is
    anonymous, and gets the field `new_member`.
    """
    is_gone = False
    if owner_id in state.departures.by_user:
        state = as_known_to(state, actor_id)
        is_gone = _is_gone(state, space, day, actor_id, owner_id, now_ms)
    own_limits = state.accounts.own_limits.get(owner_id)
    if not (space.id in state.spaces.rules or state.spaces.exclusive or own_limits or is_gone):
        return b""
    policy = policies.policy_for(state, owner_id, space.id) or NO_POLICY
    pays = is_required_somewhere(state, owner_id, space.id)
    is_unlimited = (
        policy == NO_POLICY
        and own_limits is None
        and not state.spaces.exclusive
        and not pays
        and space.id not in state.spaces.rooms
    ) or (owner_id and policies.is_administrator(state, owner_id))
    if is_unlimited and not is_gone:
        return b""
    cache_key = (
        policy,
        own_limits and own_limits.barred,
        actor_id and policies.is_staff(state, actor_id, space.id),
        state.version,
    )
    name = (
        "limits",
        actor_id,
        owner_id,
        space.id,
        day,
        cache_key,
        pays and (state.passes.count, state.accounts.groups_of(owner_id)),
    )
    content = kept.get(name, max(state.changes.of(owner_id), state.changes.of(SPACES)), now_ms)
    if content is None:
        fields = _made(state, space, day, actor_id, owner_id, policy, now_ms)
        if fields and not owner_id:
            fields = b',"new_member":{%b}' % fields.removeprefix(b",")
        content = Content(fields)
        until_ms = (now_ms // policies.MINUTE_MS + 1) * policies.MINUTE_MS
        kept.keep(name, content, state.index, from_ms=now_ms, until_ms=until_ms)
    return content.body


def _is_gone(state: State, space: Space, day: date, actor_id: str, owner_id: str, now_ms: int) -> bool:
    return is_known_gone_on(state, actor_id, owner_id, day.toordinal(), today_in(state, space.id, now_ms))


def _made(
    state: State, space: Space, day: date, actor_id: str, owner_id: str, policy: Policy, now_ms: int
) -> bytes:
    start_cell, count = window_of(space, day, state.spaces.rules.get(space.id))
    if not count:
        return b""
    context, zone = ApplyContext(0, now_ms), zone_of(space.timezone)
    first_slot = trial_place(state, space, start_cell, 1)
    payer = payer_for(
        state, context, actor_id, owner_id, _cheapest_slot(state, owner_id, first_slot, count, now_ms)
    )
    is_exempt = actor_id != "" and policies.is_administrator(state, actor_id)
    unpaid, no_pass = [], None
    if payer:
        zone_user_id = policies.user_for_zone_access(state, actor_id, owner_id, space.id)
        shown = [seat.id for seat in seats_shown(state, space, zone_user_id)]
        unpaid = [seat_id for seat_id in shown if payer.check_seat(seat_id)]
        desks_first = sorted(shown, key=lambda seat_id: state.spaces.is_room(space.id, seat_id))
        no_pass = payer.check_all_seats(desks_first)
    room_id = min(state.spaces.rooms.get(space.id, ()), default="")

    def place(first: int, slots: int) -> BookSeat:
        return trial_place(state, space, start_cell + first * space.slot_cells, slots)

    def decide(first: int, slots: int) -> decision.Violation | None:
        request = decision.Request(actor_id, place(first, slots), owner_id, begun=True, any_seat=True)
        return decision.decide(state, context, request) or no_pass

    def decide_room(first: int, slots: int) -> decision.Violation | None:
        """Check only the user's limits for rooms. The full `decide` would also apply the gap of this particular room."""
        if (start_cell + (first + 1) * space.slot_cells) * CELL_MS <= now_ms:
            return "past", None
        if _is_gone(state, space, day, actor_id, owner_id, now_ms):
            return decide(first, slots)
        want = replace(place(first, slots), seat_id=room_id)
        if is_exempt:
            return None
        return personal_limits.check_limits(state, context, actor_id, owner_id, want, None, ())

    def members(prefix: bytes, seat_id: str, policy: Policy, decide: _Decide) -> bytes:
        want = replace(first_slot, seat_id=seat_id)
        minutes = None if is_exempt else personal_limits.most_minutes(state, context, owner_id, want)
        longest = count if minutes is None else minutes // space.slot_minutes
        # If a run of slots is allowed, so is each slot in it. The exception is the booking horizon, which checks only a run's
        # start, so a day that crosses the horizon is checked slot by slot.
        if now_ms < policies.horizon_ms(policy, start_cell + (count - 1) * space.slot_cells):
            longest = 0
        return _fields(prefix, _refusals(context, zone, decide, count, longest), minutes)

    text = members(b"", first_slot.seat_id, policy, decide)
    if room_id:
        text += members(b"room_", room_id, state.spaces.rules[space.id].room_policy or NO_POLICY, decide_room)
    return text + b',"no_pass_seats":' + encode(unpaid) if unpaid else text


def move_limits_json(
    state: State, space: Space, day: date, reader_id: str, booking: Booking, now_ms: int
) -> bytes:
    """Return the fields of `limits_json` for moving or extending a booking. They are its owner's limits, without passes."""
    start_cell, count = window_of(space, day, state.spaces.rules.get(space.id))
    if not count or policies.is_administrator(state, reader_id):
        return b""
    context = ApplyContext(0, now_ms)

    def place(first: int, slots: int) -> BookSeat:
        want = trial_place(state, space, start_cell + first * space.slot_cells, slots)
        return replace(want, seat_id=booking.seat_id)

    def decide(first: int, slots: int) -> decision.Violation | None:
        want = place(first, slots)
        return personal_limits.check_limits(state, context, reader_id, booking.user_id, want, booking, ())

    minutes = personal_limits.most_minutes(state, context, booking.user_id, place(0, 1), booking)
    refusals = _refusals(context, zone_of(space.timezone), decide, count, longest=1)
    prefix = b"room_" if state.spaces.is_room(space.id, booking.seat_id) else b""
    return _fields(prefix, refusals, minutes)


def _fields(prefix: bytes, refusals: list[SlotRefusalView | None], minutes: int | None) -> bytes:
    text = b',"%brefusals":%b' % (prefix, encode(refusals)) if any(refusals) else b""
    return text if minutes is None else text + b',"%bmax_minutes":%d' % (prefix, minutes)


def _cheapest_slot(state: State, user_id: str, first_slot: BookSeat, count: int, now_ms: int) -> BookSeat:
    """Return a slot of the day that the user can book with an empty balance, or else the first slot.

    That is time in which their fixed desk is unusable, or which desk hours have paid for before a no-show.
    """
    start_cell = first_slot.start_cell
    slot_cells = first_slot.grid.slot_cells
    day = Due("desk_hour", first_slot.space_id, 0, start_cell, start_cell + count * slot_cells)
    for desk in state.assignments.of_user(user_id):
        last_lost = lost_cells(state, desk, start_cell, day.end_cell).bit_length() - 1
        if last_lost >= max(0, now_ms // CELL_MS - start_cell):
            return replace(first_slot, start_cell=start_cell + last_lost // slot_cells * slot_cells)
    for booking_id in state.passes.hourly_payments_near(user_id, [day]):
        idle = idle_dues(state, state.passes.payments[booking_id], day.unit)
        for due in within(idle, max(start_cell, now_ms // CELL_MS), day.end_cell):
            last_slot = (due.end_cell - 1 - start_cell) // slot_cells
            return replace(first_slot, start_cell=start_cell + last_slot * slot_cells)
    return first_slot


def _refusals(
    context: ApplyContext, zone: ZoneInfo, decide: _Decide, count: int, longest: int
) -> list[SlotRefusalView | None]:
    refusals: list[SlotRefusalView | None] = [None] * count
    context.allow(MAX_WORK)
    number, violation = 0, None
    while number < count and not context.exhausted:
        if violation is None and (allowed := _allowed_run(decide, number, min(count - number, longest))):
            number += allowed
            continue
        violation = decide(number, 1)
        # A violation without limit details, such as a past slot, is not reported.
        if violation is not None and violation[1] is not None:
            refusals[number] = refusal_view(violation, zone)
        number += 1
    return refusals


def refusal_view(violation: decision.Violation, zone: ZoneInfo) -> SlotRefusalView:
    """Return the view of a violation, with the details that the refused booking request would have."""
    code, limit = violation
    if limit is None:
        return SlotRefusalView(code)
    return SlotRefusalView(
        code,
        limit.value or None,
        left=limit.left,
        until=instant_of_ms(limit.until_ms, zone) if limit.until_ms else None,
        next_start=instant_of_cell(limit.next_cell, zone) if limit.next_cell else None,
        unit=limit.unit or None,
        renews_on=optional_date(limit.renews_on),
        shortage=shortage_view(limit.shortage),
    )


def _allowed_run(decide: _Decide, first: int, slots: int) -> int:
    """Return the length of a bookable run that starts at slot `first`, found by halving `slots`. It is at least half of the
    longest such run, or 0 if it would be shorter than SHORTEST_RUN.
    """
    while slots >= SHORTEST_RUN:
        if decide(first, slots) is None:
            return slots
        slots //= 2
    return 0
