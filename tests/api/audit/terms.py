"""Remembers the fixed desks and blocks that the screens showed, because they decide what a booking costs."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import datetime

from tests.api.audit.office import date_of, holder_of, is_assigned, span_of


@dataclass
class Block:
    since: datetime
    until: datetime | None = None
    last_day: str = ""  # Set if the membership had ended.


class Terms:
    def __init__(self, office):
        self.office = office
        self._desks = []  # The fixed desks at the last look.
        self._seats = defaultdict(set)  # By date and holder, each set of seats that they had as fixed desks.
        self._booked = defaultdict(set)  # By date and seat, who has ever had a booking there.
        self._blocks = defaultdict(list)

    def observe(self, dates):
        """Note the terms of the dates since the last look."""
        office = self.office
        looks = [(day, self._desks) for day in dates] + [(office.today, office.fixed_desks())]
        self._desks = office.fixed_desks()
        for login in office.people:
            for day, desks in looks:
                own = (desk for desk in desks if holder_of(desk) == login and is_assigned(desk, day))
                self._seats[day, login].add(frozenset(desk["seat_id"] for desk in own))
            self._observe_block(login)
        for login, booking in office.live_bookings():
            for place in filter(None, (booking, booking.get("approved_place"))):
                self._booked[date_of(place), place["seat_id"]].add(login)

    def _observe_block(self, login):
        profile, blocks = self.office.profile(login), self._blocks[login]
        is_running = blocks and blocks[-1].until is None
        if profile["blocked_at"] and not is_running:
            blocks.append(Block(datetime.fromisoformat(profile["blocked_at"])))
        elif is_running and not profile["blocked_at"]:
            blocks[-1].until = self.office.now
        if profile["blocked_at"] and profile.get("desks_end_at"):
            blocks[-1].last_day = profile["last_day"]

    def on_own_desk(self, login, booking):
        """Return every answer of the booking's date to whether its seat was the owner's fixed desk."""
        return {booking["seat_id"] in seats for seats in self._seats[date_of(booking), login]}

    def was_desk_kept(self, day, login):
        """Return whether somebody else had a booking on one of the holder's fixed desks."""
        seats = frozenset().union(*self._seats[day, login])
        return any(self._booked[day, seat_id] - {login} for seat_id in seats)

    def block_around(self, login, booking):
        """Return the block that began before the booking and lasted to its end, or None."""
        start, end = span_of(booking)
        blocks = self._blocks[login]
        return next((each for each in blocks if each.since < start and end <= (each.until or end)), None)

    def was_blocked_at_start(self, login, booking):
        start = span_of(booking)[0]
        return any(each.since <= start <= (each.until or start) for each in self._blocks[login])
