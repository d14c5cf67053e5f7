"""Waiting: no promotion doubles a seat booked after joining, and an entry ends only for a documented reason.

The reasons are those of `docs/integrating/bookings.md`.
"""

from itertools import cycle

from tests.api.audit.actions import action
from tests.api.audit.office import DESKS, LIVE, ROOM, ZONE, date_of, holder_of, is_assigned, span_of

ANNEX, ANNEX_DESK = "annex", "X1"  # A second space, in which nothing costs a pass.


def _overlap(one, other):
    return span_of(one)[0] < span_of(other)[1] and span_of(other)[0] < span_of(one)[1]


def _covers(outer, inner):
    return span_of(outer)[0] <= span_of(inner)[0] and span_of(inner)[1] <= span_of(outer)[1]


def _is_same_kind(one, other):
    return (one["seat_id"] == ROOM) == (other["seat_id"] == ROOM)


def _is_among(place, places):
    return any(each["seat_id"] == place["seat_id"] and _covers(each, place) for each in places)


def _entries(office, login):
    return office.read(f"waitlist?user_id={office.ids[login]}")["items"]


class Waiting:
    def __init__(self, office):
        self.office = office
        self.waiting = {}  # By id, the entries that were waiting at the last check, with their members.
        self.held_at_joining = {}  # By an entry's id, the places that its member held then.
        self.usable = {}  # By login, the usable places at the last check.

    def check(self):
        office, before = self.office, self.waiting
        entries = {each["id"]: (login, each) for login in office.people for each in _entries(office, login)}
        self.waiting = {name: pair for name, pair in entries.items() if pair[1]["status"] != "promoted"}
        logins = {login for login, _ in (*before.values(), *self.waiting.values())} & {*office.people}
        held = {login: self._held_by(login) for login in logins}
        usable = {login: list(filter(self._is_usable, places)) for login, places in held.items()}
        for name, (login, entry) in before.items():
            if name not in entries:
                office.require(self._may_end(login, entry), "an entry ends for a documented reason", entry)
            elif name not in self.waiting:
                all_along = [each for each in usable[login] if _is_among(each, self.usable[login])]
                doubled = self._booked_since(entries[name][1], all_along)
                office.require(not doubled, "no promotion doubles a seat", (login, entry, doubled))
                office.reached["promoted from the waitlist"] += 1
        for name, (login, entry) in self.waiting.items():
            self.held_at_joining.setdefault(name, held[login])
            office.reached["a seat is booked after joining"] += bool(self._booked_since(entry, usable[login]))
        self.usable = usable

    def _held_by(self, login):
        live = [each for each in self.office.bookings(login, everywhere=True) if each["status"] in LIVE]
        return [*live, *(each["approved_place"] for each in live if each["approved_place"])]

    def _is_usable(self, place):
        """An approved place has no flags of its own, so what staff remember of its date decides."""
        if "status" in place:
            return not (place["seat_unavailable"] or place["space_closed"])
        return place["seat_id"] not in self.office.disrupted.get(date_of(place), ())

    def _booked_since(self, entry, places):
        return [
            place
            for place in places
            if _overlap(place, entry)
            and _is_same_kind(place, entry)
            and not _is_among(place, self.held_at_joining[entry["id"]])
        ]

    def _may_end(self, login, entry):
        office = self.office
        if login not in office.people or span_of(entry)[0] <= office.now:
            return True
        if office.is_gone_on(login, date_of(entry)):
            return True
        wanted = {entry["seat_id"]} if entry["seat_id"] else set(DESKS)
        for desk in office.fixed_desks():
            if holder_of(desk) == login and desk["seat_id"] in wanted and is_assigned(desk, date_of(entry)):
                return True
        return any(
            booking["seat_id"] in wanted or self._is_promotion(booking)
            for booking in office.bookings(login, everywhere=True)
            if _covers(booking, entry) and _is_same_kind(booking, entry)
        )

    def _is_promotion(self, booking):
        steps = self.office.read(f"bookings/{booking['id']}/history")["items"]
        return any(step["kind"] == "promoted" for step in steps)


def _time_of(item):
    start, end = span_of(item)
    return {"starts_at": item["starts_at"], "slots": max(1, (end - start).seconds // 3600)}


def _coming(office):
    return [pair for pair in office.live_bookings() if span_of(pair[1])[0] > office.now]


def _waiting(office):
    entries = [(login, each) for login in office.people for each in _entries(office, login)]
    return [pair for pair in entries if pair[1]["status"] == "waiting"]


def _book(office, login, seat, time):
    space = ANNEX if seat == ANNEX_DESK else "hq"
    office.send("POST", "bookings", {"space_id": space, "seat_id": seat, "user_id": office.ids[login]} | time)


@action(7)
def wait(office, random):
    """Wait for a taken seat, or for any desk after the other members have tried to take them all."""
    if not (coming := _coming(office)):
        return
    owner, taken = random.choice(coming)
    login = random.choice([each for each in office.people if each != owner])
    wish = {"space_id": "hq", "user_id": office.ids[login], **_time_of(taken)}
    if taken["seat_id"] == ROOM or random.random() < 0.5:
        wish["seat_id"] = taken["seat_id"]
    else:
        for other, seat in zip(cycle(each for each in office.people if each != login), DESKS):
            _book(office, other, seat, _time_of(taken))
    office.send("POST", "waitlist", wish)


@action(5)
def book_while_waiting(office, random):
    """Book another desk for all of an entry's time or for its first hour, often in the second space."""
    if not (waiting := _waiting(office)):
        return
    login, entry = random.choice(waiting)
    seat = random.choice((ANNEX_DESK, ANNEX_DESK, *DESKS))
    if seat == ANNEX_DESK:
        annex = {
            "id": ANNEX,
            "name": "Annex",
            "timezone": ZONE.key,
            "seats": [{"id": ANNEX_DESK, "label": f"Desk {ANNEX_DESK}"}],
        }
        office.send("POST", "admin/spaces", annex | {"opens": "08:00", "closes": "22:00", "slot_minutes": 60})
    _book(office, login, seat, _time_of(entry) | random.choice(({}, {}, {"slots": 1})))


@action(4)
def free_awaited_seat(office, random):
    if not (waiting := _waiting(office)):
        return
    login, entry = random.choice(waiting)
    for owner, booking in _coming(office):
        if owner != login and _overlap(booking, entry) and entry["seat_id"] in (None, booking["seat_id"]):
            office.send("POST", f"bookings/{booking['id']}/cancel", {})
