"""Builds offices in which a closure is still being applied to the bookings."""

from itertools import product

from msgspec.structs import replace

from deskraft.statemachine import deferred
from deskraft.statemachine.booking.bookings.model import BookingAffected, BookSeat
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.spaces.spaces import effects_on_bookings, pending
from deskraft.statemachine.spaces.spaces.model import (
    PendingChange,
    Review,
    ReviseSpace,
    SpaceRules,
)
from deskraft.statemachine.versions import VERSION
from tests.statemachine.support.offices import LargeOffice
from tests.statemachine.support.spaces import NO_CONSENT


def closed_office(version=VERSION):
    """Return an office with a pending closure that has not yet cancelled the last booking, `A1-5`. Call under `TINY_BUDGET`."""
    office = LargeOffice(2, version)
    for seat in ("A0", "A1"):
        for day in range(1, 6):
            office.ok(office.want(f"{seat}-{day}", seat, day, 5, 4), "ann")
    consent = replace(NO_CONSENT, then="cancel", review=Review(10, "", office.now_ms))
    space = office.state.spaces.by_id["hq"]
    office.ok(
        ReviseSpace(
            "hq",
            space.revision,
            "HQ",
            space.timezone,
            60,
            SpaceRules("hq"),
            ((0, MAX_CELL),),
            MAX_CELL,
            consent,
        ),
        "root",
    )
    return office


ALWAYS = ((0, MAX_CELL),)


OWNERS = {"A0": "ann", "A1": "bob", "A2": "root"}


class Scene(LargeOffice):
    """An office in which each owner has booked their seat for three days. Booking `A1-2` is for seat A1 on day 2."""

    def __init__(self, version=VERSION, seats=3, days=(1, 2, 3)):
        super().__init__(seats, version)
        for (seat, owner), day in product(OWNERS.items(), days):
            self.ok(self.want(f"{seat}-{day}", seat, day, 4, 2), owner)

    def pend(self, **fields):
        """Store a pending change without starting to apply it. It cancels every booking unless `fields` override that."""
        revision = f"{self.state.index + 1}.{len(self.state.pending_changes.by_revision)}"
        now_ms = self.now_ms
        change = PendingChange(
            revision, "hq", "", ALWAYS, None, "root", "cancel", "works", now_ms, now_ms, now_ms
        )
        change = replace(change, **fields)
        self.state.pending_changes.put(change)
        return change

    def context(self, budget=None):
        self.last = ApplyContext(self.state.index + 2, self.now_ms)
        if budget is not None:
            self.last.allow(budget)
        return self.last

    def may_start(self, command, sender="nobody", budget=None):
        envelope = Envelope(1, sender, "key", b"", 0, 0, "", command)
        return deferred.before_command(self.state, self.context(budget), envelope, RULES[type(command)])

    def walk(self, change, budget=None):
        """Apply one step of the pending change, and return the ids of the bookings whose owners were notified."""
        pending.resume(self.state, self.context(budget), change.revision)
        return self.notified()

    def notified(self):
        return [event.booking.id for _, event in self.last.events if isinstance(event, BookingAffected)]

    def owed_a_notice(self):
        context = self.context()
        for booking in self.state.bookings.by_id.values():
            effects_on_bookings.notify_if_due(self.state, context, booking)
        return self.notified()

    def cancelled(self):
        return {booking.id for booking in self.state.bookings.by_id.values() if booking.status == "cancelled"}

    def cells(self, booking_id):
        booking = self.state.bookings.by_id[booking_id]
        return booking.start_cell, booking.end_cell

    def last_step(self, booking_id):
        return self.state.history_of(self.state.bookings.by_id[booking_id])[-1]

    def want_cells(self, seat, start_cell, end_cell, name="new"):
        length = end_cell - start_cell
        return BookSeat(name, "hq", seat, start_cell, length, self.grid((start_cell, length), slot_cells=1))

    def revision_command(self, consent=NO_CONSENT, closing=()):
        space = self.state.spaces.by_id["hq"]
        return ReviseSpace(
            "hq", space.revision, "HQ", space.timezone, 60, SpaceRules("hq"), closing, MAX_CELL, consent
        )
