"""One truth: for each coming open hour, every screen and feed names the holder that members' own lists name.

A pending change holds both of its places. A booking that staff kept goes before a fixed desk.
"""

import re
from collections import defaultdict
from math import ceil
from typing import NamedTuple

from tests.api.audit.office import HOUR, LIVE, ROOM, ZONE, holder_of, is_assigned, span_of

DATES_A_CHECK = 2


class Holder(NamedTuple):
    login: str
    is_approved: bool = True
    is_fixed: bool = False


class OneTruth:
    def __init__(self, office):
        self.office = office
        self.checked = {}  # By date, the holders at the last check.
        self.feeds = {}

    def check(self, random):
        """Check today, and some of the dates whose holders have changed."""
        office = self.office
        booked, dates = self._booked(), office.coming_dates()
        news = {day: self._holdings_on(day, booked) for day in dates}
        changed = [day for day in dates if news[day] != self.checked.get(day)]
        chosen = random.sample(changed, min(DATES_A_CHECK, len(changed)))
        for day in sorted({office.today, *chosen}.intersection(dates)):
            self._check_date(day, booked, random.choice(office.people))
        self.checked = news

    def _holdings_on(self, day, booked):
        return {place: each for place, each in booked.items() if place[1].date() == day}, self._fixed_on(day)

    def _booked(self):
        """Return the holders by seat and hour, from the members' lists of bookings."""
        booked = {}
        for login, booking in self.office.live_bookings():
            own = dict.fromkeys(self._places(booking), Holder(login, booking["status"] == "confirmed"))
            if approved := booking.get("approved_place"):
                own |= dict.fromkeys(self._places(approved), Holder(login))
                self.office.reached["a change awaits approval"] += 1
            twice = own.keys() & booked.keys()
            self.office.require(not twice, "two members' lists", twice)
            booked |= own
        return booked

    def _fixed_on(self, day):
        fixed = {}
        for desk in self.office.fixed_desks():
            is_released = any(each["first"] <= str(day) <= each["last"] for each in desk["released"])
            if is_assigned(desk, day) and not is_released:
                self.office.require(desk["seat_id"] not in fixed, "two fixed desks", (day, desk))
                fixed[desk["seat_id"]] = Holder(holder_of(desk), is_fixed=True)
        return fixed

    def _held_for_leavers(self, items):
        """A leaver's list ends at the last day, but the desk is kept for seven days more, in case of a
        mistake.

        Only the front desk's `items` say on which later dates it is kept, and the other screens must agree.
        """
        ending = {desk["id"] for desk in self.office.fixed_desks() if desk.get("ends_with_membership")}
        kept = (each for each in items if each["assignment_id"] in ending)
        return {each["seat_id"]: Holder(holder_of(each), is_fixed=True) for each in kept}

    def _check_date(self, day, booked, login):
        office = self.office
        items = office.read(f"spaces/hq/day?date={day}")["items"]
        fixed = self._held_for_leavers(items) | self._fixed_on(day)
        grid = office.read(f"spaces/hq/availability?date={day}&user_id={office.ids[login]}")
        hours = [span_of(slot)[0] for slot in grid["slots"]]
        states = {
            (seat["id"], hour): state
            for seat in grid["seats"]
            for hour, state in zip(hours, seat["slots"], strict=True)
        }
        truth = {
            place: booked.get(place) or fixed.get(place[0])
            for place in states
            if place[1] + HOUR > office.now
        }
        office.reached["a booking kept on a fixed desk"] += any(
            place in booked and place[0] in fixed for place in truth
        )

        for place, holder in truth.items():
            expected = "free" if holder is None else "mine" if holder.login == login else "taken"
            office.require(
                states[place] in (expected, "closed", "past"),
                "availability",
                (place, holder, login, states[place]),
            )

        live = [each | {"login": holder_of(each)} for each in items if each["status"] in LIVE]
        self._compare("the front desk", live, truth)

        def may_be_absent(place, holder):
            is_unusable = holder.is_fixed and place[0] in office.disrupted.get(day, ())
            return (
                not holder.is_approved or place[0] == ROOM or office.is_blocked(holder.login) or is_unusable
            )

        self._compare("who is in", office.read(f"spaces/hq/people?date={day}")["items"], truth, may_be_absent)
        self._compare("the space's feed", _events(office.read(office.space_feed), day), truth)
        if not office.is_blocked(login):
            self._check_own_feed(day, login, truth)
        if day == office.today:
            self._check_entrance(truth)

    def _compare(self, screen, items, truth, may_be_absent=lambda place, holder: False):
        shown = defaultdict(list)
        for item in items:
            for place in self._places(item):
                shown[place].append(item["login"])
        for place, holder in truth.items():
            if shown[place] or (holder and not may_be_absent(place, holder)):
                details = f"{place[0]} at {place[1]:%d %b %H:%M} shows {shown[place]}, but has {holder}"
                self.office.require(shown[place] == [holder and holder.login], screen, details)

    def _places(self, item):
        """Return the seat and the start of each hour that an item has yet to touch."""
        start, end = span_of(item)
        if end <= self.office.now:
            return []
        start = max(start, self.office.now).astimezone(ZONE).replace(minute=0)
        return [(item["seat_id"], start + number * HOUR) for number in range(ceil((end - start) / HOUR))]

    def _check_own_feed(self, day, login, truth):
        office = self.office
        if not office.read("me/calendars", login)["items"]:  # A block closes the feed.
            self.feeds[login] = office.send("POST", "me/calendars", {}, login).body["path"]
        events = [each | {"login": login} for each in _events(office.read(self.feeds[login]), day)]
        own = {place: holder if holder and holder.login == login else None for place, holder in truth.items()}

        def may_be_absent(_, holder):
            return not holder.is_approved or (holder.is_fixed and office.is_gone_on(login, day))

        self._compare("a member's feed", events, own, may_be_absent)

    def _check_entrance(self, truth):
        office, hour = self.office, self.office.now.replace(minute=0)
        for seat in office.read(f"kiosks/{office.kiosk}")["now"]["seats"]:
            if (seat["id"], hour) not in truth or seat["state"] == "closed":
                continue
            holder = truth[seat["id"], hour]
            expected = ("taken", f"{holder.login[0].upper()}.") if holder else ("free", None)
            office.require((seat["state"], seat["who"]) == expected, "the entrance", (seat, holder))
            turns = [
                start
                for (seat_id, start), other in truth.items()
                if seat_id == seat["id"] and bool(other) != bool(holder)
            ]
            if turns and seat["id"] not in office.disrupted.get(office.today, ()):
                office.require(seat["until"] == min(turns).isoformat(), "the entrance", (seat, min(turns)))


def _events(calendar, day):
    """Return the live events of a date in an iCalendar text, in the form of the API's items."""
    events = []
    for event in calendar.split("BEGIN:VEVENT")[1:]:
        if f"DTSTART:{day:%Y%m%d}" in event and "STATUS:CANCELLED" not in event:
            fields = re.search(r"DTSTART:(\w+)\s+DTEND:(\w+)\s+SUMMARY:Desk (\w+) – (\S+)", event).groups()
            events.append(dict(zip(("starts_at", "ends_at", "seat_id", "login"), fields, strict=True)))
    return events
