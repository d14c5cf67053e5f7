"""Batched notifications: the record and its events. The rules are in `delivery/bursts.py`."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.records import Booking, Record

BurstKind = Literal["bookings", "requests"]  # of a person; in a space


class Burst(Record, frozen=True):
    """Pending notice of a user's bookings or of a space's approval requests. Subscribers get all that has accumulated at `due_ms`.

    `since` is the index of the entry in which it began.
    """

    kind: BurstKind
    of_id: str
    since: int
    due_ms: int


class ColleagueBooked(Record, frozen=True, tag="colleague-booked"):
    """Somebody who shows a user where they sit has booked: the first of those places, and how many others there are."""

    booking: Booking
    user_id: str  # the recipient
    others: int
    at_ms: int


class RequestsWaiting(Record, frozen=True, tag="requests-waiting"):
    """Bookings of a space wait for approval, and a member of its staff wants to hear of that."""

    space_id: str
    user_id: str
    waiting: int
    at_ms: int
