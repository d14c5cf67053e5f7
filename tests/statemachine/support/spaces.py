"""Worlds and commands with which the administrator changes spaces, seats, zones and fixed desks."""

from typing import Any

import msgspec
from msgspec.structs import replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.booking.assignments.model import EVERY_WEEKDAY, NO_END, AssignSeat, NewAssignment
from deskraft.statemachine.booking.bookings.model import BookingAffected
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.model import ChangeSeats, DeleteSpace
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import (
    NO_POLICY,
    Affected,
    ChangeConsent,
    Hours,
    NewSpace,
    Policy,
    PutSeat,
    ReviseSpace,
    Seat,
    SeatDetails,
    SpaceRules,
    SpecialDays,
    ZoneRules,
)
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.spaces.spaces.seat_fields import SeatField
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import OPEN_CELL, SEATS, TODAY, World, new_space

NO_CONSENT = ChangeConsent("", "keep", "")
ATTIC = NewSpace("attic", "Attic", "Europe/Berlin", 0, 1440, 30, (Seat("T1", "T1"),))
UTC = ((0, 0),)
DATE = TODAY + EPOCH_DAY
DESK = NewAssignment("f1", "hq", "A1", "ann", DATE, NO_END, EVERY_WEEKDAY)
USUAL_WINDOWS = ((OPEN_CELL, 14), (OPEN_CELL + CELLS_PER_DAY, 14))
CLOSED_TODAY = USUAL_WINDOWS[1:]
# The date is arbitrary; the windows determine which day is closed.
CLOSURE = SpecialDays(739_000, 739_000, Hours(0, 0), "cleaning")
ATTIC_RULES = ZoneRules("attic", ("founders",))


class Premises(World):
    """A `World` with helpers for the administrator's commands on spaces and seats."""

    def admin(self, command: Command, *, user: str = "root") -> Outcome:
        return self.do(command, scope=user, session=f"s-{user}")

    def revise(self, *, user: str = "root", **change: Any) -> Outcome:
        return self.admin(self.revision(**change), user=user)

    def revision(self, space_id: str = "hq", **change: Any) -> ReviseSpace:
        space = self.state.spaces.by_id[space_id]
        rules = rules_of(self.state, space_id)
        names = set(SpaceRules.__struct_fields__)
        rules = msgspec.structs.replace(rules, **{n: v for n, v in change.items() if n in names})
        command = ReviseSpace(
            space_id, space.revision, space.name, space.timezone, space.slot_minutes, rules, (), MAX_CELL, NO_CONSENT
        )  # fmt: skip
        return msgspec.structs.replace(command, **{n: v for n, v in change.items() if n not in names})

    def seat(
        self, seat_id: str = "A1", consent: ChangeConsent = NO_CONSENT, *, new: bool = False, **change: object
    ) -> Outcome:
        known = self.state.spaces.details_of("hq", seat_id) or SeatDetails("hq", seat_id, seat_id)
        details = msgspec.structs.replace(known, **change)
        return self.admin(PutSeat(self.state.spaces.by_id["hq"].revision, new, details, consent))

    def affected_ids(self, kind: type[BookingAffected]) -> list[str]:
        """Return the ids of the bookings for which the last entry emitted an event of type `kind`."""
        return [event.booking.id for _, event in self.applied.events if isinstance(event, kind)]


def premises_at(version: int, seats: tuple[str, ...] = SEATS) -> Premises:
    return Premises(spaces=(new_space(seats=seats),), version=version)


def affected(outcome: Outcome) -> Affected:
    assert outcome.code == "affected-changed", outcome
    assert isinstance(outcome.result, Affected)
    return outcome.result


class Inventory(Premises):
    def seats(self, added=(), deleted=(), space_id="hq"):
        new = tuple(SeatDetails(space_id, each, each) for each in added)
        revision = self.state.spaces.by_id[space_id].revision
        return self.admin(ChangeSeats(space_id, revision, new, (), tuple(deleted), NO_CONSENT)).code

    def delete(self, space_id):
        return self.admin(DeleteSpace(space_id, self.state.spaces.by_id[space_id].revision)).code

    def restart(self):
        before = self.state.checksum()
        self.state = restore(self.state.freeze().chunks())
        assert before == self.state.checksum()


class FixedDeskOffice(Inventory):
    def assign(self, **changes):
        revision = self.state.spaces.by_id["hq"].revision
        return self.admin(AssignSeat(replace(DESK, **changes), revision, UTC, NO_CONSENT)).code

    def holds(self, cell):
        return bool(self.state.assignments.held_cells("hq", "A1", cell, cell + 1))


def send_with_consent(world: World, command: ReviseSpace | PutSeat) -> Outcome:
    """Send the change, and resend it with the consent token if it affects bookings."""
    outcome = world.do(command, scope="root", session="s-root")
    if not isinstance(outcome.result, Affected):
        return outcome
    command = type(command)(**{name: getattr(command, name) for name in command.__struct_fields__} | {
        "consent": ChangeConsent(outcome.result.token, command.consent.then, "")
    })  # fmt: skip
    return world.do(command, scope="root", session="s-root")


def revise(
    world: World,
    windows: tuple[tuple[int, int], ...] = USUAL_WINDOWS,
    *,
    name: str = "HQ",
    slot_minutes: int = 60,
    then: str = "keep",
    closing: tuple[tuple[int, int], ...] = (),
    **rules: object,
) -> Outcome:
    space = world.state.spaces.by_id["hq"]
    before = rules_of(world.state, "hq")
    shaped = SpaceRules(**{each: getattr(before, each) for each in before.__struct_fields__} | rules)
    outcome = send_with_consent(
        world,
        ReviseSpace(
            "hq", space.revision, name, space.timezone, slot_minutes, shaped, closing, MAX_CELL,
            ChangeConsent("", then, ""), windows,  # type: ignore[arg-type]
        ),
    )  # fmt: skip
    assert outcome.ok, outcome
    return outcome


def put_seat(
    world: World, seat: str = "A1", *, new: bool = False, then: str = "keep", **more: object
) -> Outcome:
    details = SeatDetails("hq", seat, seat, **more)  # type: ignore[arg-type]
    base = world.state.spaces.by_id["hq"].revision
    outcome = send_with_consent(world, PutSeat(base, new, details, ChangeConsent("", then, "")))  # type: ignore[arg-type]
    assert outcome.ok, outcome
    return outcome


def zoned_world(*zones: ZoneRules, policy: Policy = NO_POLICY, version: int = VERSION) -> World:
    """Create a world with two empty groups. A1 and A2 are in the zone "attic", A3 is in "hall", and the other seats have no zone."""
    world = World(version=version)
    for group_id in ("founders", "friends"):
        assert put_group(world, group_id).ok
    for seat_id, zone in (("A1", "attic"), ("A2", "attic"), ("A3", "hall")):
        assert put_in_zone(world, seat_id, zone).ok
    assert world.set_rules(SpaceRules("hq", policy=policy, zones=zones or (ATTIC_RULES,))).ok
    return world


def put_group(world: World, group_id: str, *, new: bool = True, by: str = "root") -> Outcome:
    return world.do(PutGroup(group_id, group_id.title(), new), session=f"s-{by}")


def put_in_zone(world: World, seat_id: str, zone: str) -> Outcome:
    details = SeatDetails("hq", seat_id, seat_id, zone)
    revision = world.state.spaces.by_id["hq"].revision
    return world.do(PutSeat(revision, False, details, ChangeConsent("", "keep", "")), session="s-root")


def change_group(
    world: World, add: str = "", remove: str = "", group_id: str = "founders", by: str = "root"
) -> Outcome:
    command = ChangeGroup(group_id, tuple(add.split()), tuple(remove.split()))
    return world.do(command, session=f"s-{by}")


STANDING = SeatField("standing", "Standing desk", "flag")


SCREEN = SeatField("screen", "Screen", "number", "inches")


SIDE = SeatField("side", "Side", "choice", options=("north", "south"))


FIELDS = (STANDING, SCREEN, SIDE)
