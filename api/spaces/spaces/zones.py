"""Keeps a zone's rules with its seats: maps typed zone names to their stored spelling, and plans what moving
seats does.

Rules are stored by zone name. A new name inherits the rules of the zone that its seats come from, in the same
command. Any other move that changes a seat's rules needs consent. A name exists if it has rules or a seat,
even a retired one.
"""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.api.core.problems import body_error
from deskraft.api.core.views.seat_holders import with_pending_changes
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.limits import MAX_ZONES
from deskraft.statemachine.spaces.spaces.model import SeatDetails, SpaceRules, ZoneRenaming, ZoneRules
from deskraft.statemachine.spaces.spaces.rules import live_bookings_of_seat, rules_of
from deskraft.statemachine.state import State
from deskraft.wire.names import Spellings
from deskraft.wire.problems import ZoneMoveView


def zone_spellings(state: State, space_id: str) -> Spellings:
    """Return the spellings of a space's zones."""
    ruled = [zone.zone for zone in rules_of(state, space_id).zones]
    zones = _zones_by_seat(state, space_id)
    active = [zones.pop(seat.id) for seat in state.spaces.by_id[space_id].seats]
    return Spellings.of_zones(active, ruled, retired=list(zones.values()))


def spellings_after(state: State, space_id: str, seats: Sequence[SeatDetails]) -> Spellings:
    """Return the spellings for a change of seats. A zone takes the one that all its active seats are given."""
    spellings = zone_spellings(state, space_id)
    typed = {seat.seat_id: seat.zone.strip() for seat in seats}
    names_by_zone: dict[str, set[str]] = {}
    for seat in state.spaces.by_id[space_id].seats:
        zone = policies.zone_name(state, space_id, seat.id)
        names_by_zone.setdefault(zone, set()).add(typed.get(seat.id, zone))
    for zone, (name, *others) in names_by_zone.items():
        if not others and name != zone:
            spellings.respell(zone, name)
    return spellings


def with_known_zones(state: State, rules: SpaceRules) -> SpaceRules:
    """Return the rules with each zone's name in its existing spelling. Raises `ApiError`."""
    spellings = zone_spellings(state, rules.space_id)
    zones: dict[str, ZoneRules] = {}
    for zone in rules.zones:
        name = spellings.of(zone.zone)
        if not name or name in zones:
            detail = (
                f"lists the zone {name} twice, in different spellings" if name else "has a blank zone name"
            )
            raise body_error("/zone_rules", detail)
        zones[name] = replace(zone, zone=name)
    return replace(rules, zones=tuple(zones[name] for name in sorted(zones)))


def _zones_by_seat(state: State, space_id: str) -> dict[str, str]:
    return {
        seat_id: policies.zone_name(state, space_id, seat_id)
        for seat_id in state.occupancy.seat_ids(space_id)
    }


class ZonePlan(NamedTuple):
    """A seat change's effects on zones: rules that follow a new name, and moves that need consent."""

    renaming: ZoneRenaming | None
    moves: list[ZoneMoveView]


def plan_zones(
    state: State,
    space_id: str,
    seats: Sequence[SeatDetails],
    deleted: Collection[str] = (),
    preferred: str | None = None,
    *,
    can_inherit: bool = True,
) -> ZonePlan:
    """Plan the zones for these new and changed seats. `preferred` is the zone whose rules a shared new name
    gets.

    Without `can_inherit`, a new name is a zone without rules. Raises `ApiError`.
    """
    ruled = {zone.zone: zone for zone in rules_of(state, space_id).zones}
    before = _zones_by_seat(state, space_id) if ruled else {}
    arriving: dict[str, dict[str, list[str]]] = {}  # Seat labels by new zone and old zone.
    for seat in seats:
        if before.get(seat.seat_id, seat.zone) != seat.zone:
            arriving.setdefault(seat.zone, {}).setdefault(before[seat.seat_id], []).append(seat.label)
    existing = {"", *ruled, *before.values()}
    inherited: list[ZoneRules] = []
    renamed: set[str] = set()
    moves: list[ZoneMoveView] = []
    for target, sources in arriving.items():
        is_new = can_inherit and target not in existing
        giver = _giver(sources, ruled, preferred) if is_new else target
        if is_new and giver in ruled:
            inherited.append(replace(ruled[giver], zone=target))
        for source, labels in sources.items():
            is_same = _terms(ruled.get(source)) == _terms(ruled.get(giver))
            if is_new or is_same:
                renamed.add(source)
            if not is_same and (is_new or source in ruled):
                moves.append(_move(source, target, labels, giver if giver in ruled else None))
    after = before | {seat.seat_id: seat.zone for seat in seats}
    in_use = {zone for seat_id, zone in after.items() if seat_id not in deleted}
    emptied = sorted(renamed & ruled.keys() - in_use) if can_inherit else []
    if len(ruled) + len(inherited) - len(emptied) > MAX_ZONES:
        detail = (
            f"would get rules, but at most {MAX_ZONES} zones can have any: remove the rules of another zone"
        )
        raise body_error("/zone", detail)
    return ZonePlan(ZoneRenaming(tuple(inherited), tuple(emptied)) if inherited or emptied else None, moves)


def _giver(sources: dict[str, list[str]], ruled: Collection[str], preferred: str | None) -> str:
    """Return the zone whose rules a new name gets: the preferred one, or the largest source with rules."""
    chosen = None if preferred is None else Spellings(list(sources)).of(preferred)
    if chosen is not None and chosen in sources:
        return chosen
    return min(sources, key=lambda zone: (zone not in ruled, -len(sources[zone]), zone))


def _terms(zone: ZoneRules | None) -> ZoneRules | None:
    return None if zone is None else replace(zone, zone="")


def _move(source: str, target: str, labels: list[str], giver: str | None) -> ZoneMoveView:
    rules = "no zone's rules" if giver is None else f"the rules of {giver}"
    detail = f"{', '.join(labels)}: from {source or 'no zone'} to {target or 'no zone'}, with {rules}."
    return ZoneMoveView(labels, source or None, target or None, giver, detail)


class Outsiders(NamedTuple):
    """What people outside a zone's groups hold on the seats that a change reserves. All of it stays."""

    bookings: list[Booking]
    desks: list[Assignment]


def outsiders_of(state: State, after: SpaceRules, seats: Sequence[SeatDetails] = ()) -> Outsiders:
    """Return the coming bookings and fixed desks that the change reserves for groups without their owner."""
    space_id = after.space_id
    before = rules_of(state, space_id)
    outsiders = Outsiders([], [])
    if before.zones == after.zones and not seats:
        return outsiders
    old, new = ({zone.zone: set(zone.groups) for zone in rules.zones} for rules in (before, after))
    zones = _zones_by_seat(state, space_id) if any(new.values()) else {}
    moved = {seat.seat_id: seat.zone for seat in seats}

    def is_outside(user_id: str, groups: set[str]) -> bool:
        is_staff = user_id in state.accounts.users and policies.is_staff(state, user_id, space_id)
        return not is_staff and groups.isdisjoint(state.accounts.groups_of(user_id))

    for seat_id, zone in zones.items():
        old_groups, groups = old.get(zone), new.get(moved.get(seat_id, zone))
        if not groups or (old_groups and old_groups <= groups):
            continue
        live = live_bookings_of_seat(state, space_id, seat_id, state.now_ms)
        for booking in with_pending_changes(state, space_id, seat_id, live):
            if is_outside(booking.user_id, groups):
                outsiders.bookings.append(booking)
        for desk in state.assignments.of_seat(space_id, seat_id):
            if not state.assignments.is_over(desk, state.now_ms) and is_outside(desk.user_id, groups):
                outsiders.desks.append(desk)
    outsiders.bookings.sort(key=lambda booking: (booking.start_cell, booking.seat_id))
    return outsiders
