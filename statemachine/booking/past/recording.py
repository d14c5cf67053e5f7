"""Stores, at the end of a log entry, the settings that the entry has replaced and that reports still need.

A report combines a user's terms with a space's pricing. So a change of either adds one row, however many flat
rates it begins or ends. Without a row, today's settings also stand for the past.

A space that was never booked is still being set up, so its earlier hours and seats are not stored. Its
time zone is, because the westernmost space dates all sales.
"""

from collections.abc import Mapping

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.accounts.departures.dates import block_ms
from deskraft.statemachine.accounts.user_limits.model import OwnLimits
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.past.model import (
    NO_TERMS,
    Opening,
    PastOpening,
    PastPricing,
    PastSeat,
    PastTerms,
    PastZone,
    SeatState,
    Terms,
)
from deskraft.statemachine.booking.past.store import pricing_of
from deskraft.statemachine.limits import MAX_CELL, PAST_SWEEP_STEP
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY, timetable_of
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space, SpaceRules, SpecialDays
from deskraft.statemachine.spaces.spaces.overrides import passes_choice
from deskraft.statemachine.store.tables import ApplyContext, Tables

ROW_WORK = 8  # Work units for comparing and storing one row.


def record(tables: Tables, context: ApplyContext) -> None:
    """Store the earlier settings of all spaces and users that this entry has changed."""
    replaced, cell = tables.past.replaced, context.now_ms // CELL_MS
    changed_seats: dict[str, list[str]] = {}
    for space_id, seat_id in replaced.seats:
        changed_seats.setdefault(space_id, []).append(seat_id)
    for space_id in dict.fromkeys([*replaced.spaces, *replaced.rules, *changed_seats]):
        if space_id in tables.spaces.by_id:
            _record_pricing(tables, space_id, cell)
            if not tables.never_booked.has_space(space_id):
                _record_opening(tables, space_id, cell)
                _record_seats(tables, space_id, changed_seats.get(space_id, []), cell)
            elif (before := replaced.spaces.get(space_id)) and before.timezone != tables.spaces.by_id[
                space_id
            ].timezone:
                keep_zone(tables, before)
    user_ids = dict.fromkeys([*replaced.users, *replaced.statuses, *replaced.limits, *replaced.deactivated])
    tables.meter.copy(len(user_ids))
    if not tables.past.priced_in:
        # Only own limits can give a flat rate. An erasure replaces them too, even if there are none.
        limited_ids = user_ids.keys() & tables.accounts.own_limits.keys()
        user_ids = dict.fromkeys([*replaced.limits, *sorted(limited_ids)])
    for user_id in user_ids:
        _record_terms(tables, context, user_id, cell)


def begin(tables: Tables, context: ApplyContext) -> None:
    """Mark the time from which the hours and seats of each booked space are known. An upgrade step."""
    tables.past.replaced.is_open = tables.steps.context is not None  # For the rest of this entry.
    cell, openings = context.now_ms // CELL_MS, tables.past.openings
    for space in tables.spaces.by_id.values():
        context.work += ROW_WORK
        if not tables.never_booked.has_space(space.id):
            opening = opening_of(space, tables.spaces.rules.get(space.id))
            openings.add(PastOpening(openings.next_number, space.id, cell, opening))


# --- Users --------------------------------------------------------------------------------------------------


def presumed_terms(tables: Tables, user_id: str, now_ms: int) -> PastTerms | None:
    """Return the groups and limits of a user who left before terms were stored, as the terms until then."""
    past, accounts = tables.past, tables.accounts
    user, status = accounts.users[user_id], accounts.statuses.get(user_id)
    if user_id in past.terms_since or user.role == "admin" or not has_left(tables, user_id):
        return None
    tables.meter.charge(ROW_WORK)
    terms = terms_with(tables, accounts.groups_of(user_id), accounts.own_limits.get(user_id))
    since_cell = user.created_at_ms // CELL_MS
    left_at_ms = (status and status.blocked_at_ms) or now_ms  # The time of a deactivation is unknown.
    until_cell = left_at_ms // CELL_MS
    if terms == NO_TERMS or until_cell <= since_cell:
        return None
    return PastTerms(past.terms.next_number, user_id, since_cell, until_cell, terms, is_presumed=True)


def terms_of(tables: Tables, user_id: str) -> Terms:
    """Return a user's current terms."""
    accounts = tables.accounts
    if accounts.users[user_id].role == "admin" or has_left(tables, user_id):
        return NO_TERMS
    return terms_with(tables, accounts.groups_of(user_id), accounts.own_limits.get(user_id))


def terms_with(tables: Tables, group_ids: tuple[str, ...], limits: OwnLimits | None) -> Terms:
    """Return the terms of a member with these groups and limits."""
    policies = limits.policies if limits else ()
    tables.meter.walk(len(group_ids) + 2 * len(policies))
    return Terms(
        tuple(group_id for group_id in group_ids if group_id in tables.past.priced_in),
        tuple((own.space_id, choice) for own in policies if (choice := passes_choice(own)) is not None),
    )


def _replaced_terms(tables: Tables, user_id: str) -> Terms:
    accounts, replaced = tables.accounts, tables.past.replaced
    user = replaced.users.get(user_id, accounts.users[user_id])
    status = replaced.statuses.get(user_id, accounts.statuses.get(user_id))
    was_deactivated = replaced.deactivated.get(user_id, tables.sso.is_deactivated(user_id))
    if user.role == "admin" or was_deactivated or (status is not None and status.blocked_at_ms):
        return NO_TERMS
    limits = replaced.limits.get(user_id, accounts.own_limits.get(user_id))
    return terms_with(tables, status.groups if status else (), limits)


def _record_terms(tables: Tables, context: ApplyContext, user_id: str, cell: int) -> None:
    past, user = tables.past, tables.accounts.users[user_id]
    tables.meter.charge(ROW_WORK)
    terms = _replaced_terms(tables, user_id)
    if terms != terms_of(tables, user_id):
        joined_cell = past.replaced.users.get(user_id, user).created_at_ms // CELL_MS
        since_cell = past.terms_since.get(user_id, joined_cell)
        if since_cell < cell:
            past.terms_since[user_id] = cell
            if terms != NO_TERMS and since_cell < (end := _end_of_terms(tables, context, user_id, cell)):
                past.terms.add(PastTerms(past.terms.next_number, user_id, since_cell, end, terms))
    if not user.login_key:
        past.terms_since.pop(user_id, None)
        for row in list(past.terms.of(user_id)):
            _anonymise(tables, row)


def _end_of_terms(tables: Tables, context: ApplyContext, user_id: str, cell: int) -> int:
    """Return the cell at which terms that are replaced now have ended.

    A leaver's end with the last day, although a list's date blocks a day later. Otherwise that day would be
    invoiced once the last day is cleared or the account is deleted.
    """
    departure = tables.departures.by_user.get(user_id)
    if departure is None or not departure.has_ended or tables.version < gates.LISTED_DAY_BLOCKS_LATER:
        return cell
    return min(cell, block_ms(tables, context, departure.last_day, by_list=False) // CELL_MS)


def _anonymise(tables: Tables, row: PastTerms) -> None:
    tables.meter.charge(ROW_WORK)
    tables.past.terms.rewrite(replace(row, user_id=ERASED))


def purge_users(tables: Tables, cutoffs: Mapping[str, int]) -> bool:
    """Anonymise the next batch of terms that are beyond the retention period of every space that they
    concern.

    Return whether the sweep is complete.
    """
    past, end = tables.past, tables.past.terms.next_number
    first = max(past.swept + 1, next(iter(past.terms.rows), end))
    numbers = range(first, min(first + PAST_SWEEP_STEP, end))
    latest_cutoff = max(cutoffs.values(), default=0)
    group_cutoffs: dict[str, int] = {}
    past.swept = 0
    for row in filter(None, map(past.terms.rows.get, numbers)):
        if row.until_cell > latest_cutoff:
            return True
        tables.meter.walk(2 + len(row.terms.groups) + len(row.terms.own))
        for group_id in row.terms.groups:
            if group_id not in group_cutoffs:
                space_ids = past.priced_in.get(group_id, ())
                tables.meter.copy(len(space_ids))
                group_cutoffs[group_id] = min(
                    (cutoffs.get(space_id, 0) for space_id in space_ids), default=latest_cutoff
                )
        concerned = [group_cutoffs[group_id] for group_id in row.terms.groups]
        concerned += [
            cutoffs.get(space_id, 0) for space_id, _ in row.terms.own if space_id in tables.spaces.by_id
        ]
        if row.user_id != ERASED and row.until_cell <= min(concerned, default=latest_cutoff):
            _anonymise(tables, row)
    if numbers.stop < end:
        past.swept = numbers[-1]
    return not past.swept


# --- Spaces and seats ---------------------------------------------------------------------------------------


def opening_of(space: Space, rules: SpaceRules | None) -> Opening:
    """Return a space's opening times under these rules."""
    rules = rules or SpaceRules(space.id)
    week = timetable_of(space, rules, ()).week
    return Opening(space.timezone, space.slot_minutes, week, rules.special_days, rules.retired)


def seat_state_of(details: SeatDetails | None, *, is_listed: bool) -> SeatState | None:
    """Return the state of a seat with these details, or None if the seat does not exist."""
    if details is None:
        return SeatState(retired=False, is_room=False, zone="", outages=()) if is_listed else None
    outages = tuple((outage.start_cell, outage.end_cell) for outage in details.outages)
    return SeatState(details.retired, details.kind == "room", details.zone, outages)


def keep_zone(tables: Tables, space: Space) -> None:
    """Store the time zone that a space which was never booked has had until now."""
    zones, since_cell, cell = tables.past.zones, tables.past.zone_since(space.id), tables.now_ms // CELL_MS
    if tables.version >= gates.UNBOOKED_ZONES_KEPT and since_cell < cell:
        zones.add(PastZone(zones.next_number, space.id, since_cell, cell, space.timezone))


def _record_pricing(tables: Tables, space_id: str, cell: int) -> None:
    past = tables.past
    if space_id not in past.replaced.rules:
        return
    before, after = pricing_of(past.replaced.rules[space_id]), pricing_of(tables.spaces.rules.get(space_id))
    tables.meter.charge(ROW_WORK + 4 * (len(before.groups) + len(after.groups)))
    rows = past.pricings.of(space_id)
    if before != after and not (rows and rows[-1].until_cell == cell):
        groups = tables.accounts.groups
        named = tuple(
            replace(group, name=groups[group.group_id].name) if group.group_id in groups else group
            for group in before.groups
        )
        past.add_pricing(
            PastPricing(past.pricings.next_number, space_id, cell, replace(before, groups=named))
        )


def _record_opening(tables: Tables, space_id: str, cell: int) -> None:
    past, space, rules = tables.past, tables.spaces.by_id[space_id], tables.spaces.rules.get(space_id)
    rows = past.openings.of(space_id)
    since_cell = rows[-1].until_cell if rows else 0
    before = opening_of(past.replaced.spaces.get(space_id, space), past.replaced.rules.get(space_id, rules))
    after = opening_of(space, rules)
    tables.meter.charge(ROW_WORK)
    if before != after and tables.version >= gates.IMPORT_TRACES:
        _record_coming_hours(tables, space_id, before, after, cell)
    if before == after or since_cell == cell:
        return
    tables.meter.walk(len(before.special_days) + len(after.special_days))
    before = _opening_between(before, since_cell, cell)
    if before != _opening_between(after, since_cell, cell):
        past.openings.add(PastOpening(past.openings.next_number, space_id, cell, before))


def _record_coming_hours(tables: Tables, space_id: str, before: Opening, after: Opening, cell: int) -> None:
    """Store the hours that coming dates lose, by which an import finds their bookings of a whole day."""
    tables.meter.charge(ROW_WORK + len(before.special_days) + len(after.special_days))
    before = _opening_between(before, cell, MAX_CELL)
    open_days = tuple(days for days in before.special_days if not days.hours.closed)
    kept_days = set(_opening_between(after, cell, MAX_CELL).special_days)
    has_same_week = (before.week, before.slot_minutes) == (after.week, after.slot_minutes)
    if not (has_same_week and kept_days.issuperset(open_days)):
        log = tables.past.replaced_openings
        log.add(PastOpening(log.next_number, space_id, cell, replace(before, special_days=open_days)))


def _opening_between(opening: Opening, since_cell: int, until_cell: int) -> Opening:
    """Return the opening times with only the special days that may lie between these cells in any zone."""
    first = EPOCH_DAY + since_cell // CELLS_PER_DAY - 1
    last = EPOCH_DAY + until_cell // CELLS_PER_DAY + 1
    special_days = tuple(
        SpecialDays(max(days.first_day, first), min(days.last_day, last), days.hours, "")
        for days in opening.special_days
        if days.first_day <= last and first <= days.last_day
    )
    return replace(opening, special_days=special_days)


def _record_seats(tables: Tables, space_id: str, seat_ids: list[str], cell: int) -> None:
    if not seat_ids:
        return
    past, space = tables.past, tables.spaces.by_id[space_id]
    labels = {seat.id: seat.label for seat in past.replaced.spaces.get(space_id, space).seats}
    tables.meter.copy(len(labels))
    listed = tables.occupancy.positions(space_id)
    for seat_id in seat_ids:
        rows, details = past.seats.of((space_id, seat_id)), past.replaced.seats[space_id, seat_id]
        since_cell = rows[-1].until_cell if rows else 0
        tables.meter.charge(ROW_WORK + (len(details.outages) if details else 0))
        before, after = (
            _seat_between(state, since_cell, cell)
            for state in (
                seat_state_of(details, is_listed=seat_id in labels),
                seat_state_of(tables.spaces.details_of(space_id, seat_id), is_listed=seat_id in listed),
            )
        )
        if before != after and since_cell < cell:
            label = details.label if details else labels.get(seat_id, "")
            past.add_seat(PastSeat(past.seats.next_number, space_id, seat_id, cell, before, label))


def _seat_between(state: SeatState | None, since_cell: int, until_cell: int) -> SeatState | None:
    """Return the seat's state with only the parts of its outages that lie between these cells."""
    if state is None or not state.outages:
        return state
    clipped = ((max(start, since_cell), min(end, until_cell)) for start, end in state.outages)
    return replace(state, outages=tuple((start, end) for start, end in clipped if start < end))
