"""Shared helpers for the tests of undo."""

from __future__ import annotations

from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import HOUR


def upgraded(office, newest=VERSION):
    for version in range(office.state.version + 1, newest + 1):
        assert office.do(RaiseVersion(version)).ok
    return office


def send(office, command, user="root"):
    return office.do(command, scope=user, session=f"s-{user}").code


def restore(office, booking_id="b1", user="ann"):
    booking = office.get(booking_id)
    slots = (booking.end_cell - booking.start_cell) // HOUR
    want = office.booking(booking.id, booking.seat_id, booking.start_cell, slots)
    return send(office, RestoreBooking(want), user)
