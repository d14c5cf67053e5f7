"""A pending change has two places: staff take away only the one that they touch, and approve what they saw."""

from tests.api.audit.actions import action
from tests.api.audit.office import DESKS, NEEDS_APPROVAL, ROOM, SPACE, at, date_of, span_of


def place_of(item):
    return item["seat_id"], item["starts_at"], item["ends_at"]


def _holdings(office):
    """Return every held place that has not begun, as (booking id, is approved, seat, start, end)."""
    holdings = set()
    for _, booking in office.live_bookings():
        approved = booking["approved_place"]
        if all(span_of(place)[0] > office.now for place in (booking, approved or booking)):
            holdings.add((booking["id"], booking["status"] == "confirmed", *place_of(booking)))
            if approved:
                holdings.add((booking["id"], True, *place_of(approved)))
    return holdings


def _ask_for_change(office, random):
    """Let a member ask for the desk that needs approval. Return the member and the request, or None."""
    desks = [
        (login, booking)
        for login, booking in office.live_bookings()
        if booking["seat_id"] != ROOM and span_of(booking)[0] > office.now and not office.is_blocked(login)
    ]
    if not desks:
        return None
    login, booking = random.choice([pair for pair in desks if pair[1]["seat_id"] != NEEDS_APPROVAL] or desks)
    start = at(random.choice((date_of(booking), *office.coming_dates()[1:3])), random.randrange(10, 14))
    change = {"seat_id": NEEDS_APPROVAL, "starts_at": start.isoformat()}
    answer = office.send("POST", f"bookings/{booking['id']}/move", change, login)
    return (login, answer.body) if answer.ok and answer.body["status"] == "requested" else None


def _taking_away(office, random, seat, day):
    """Return the seats that a change takes away for a whole date, and its request."""
    outage = {"starts_at": at(day, 8).isoformat(), "ends_at": at(day, 22).isoformat()}
    holder_id = office.ids[random.choice(office.people)]
    desk = {"seat_id": seat, "user_id": holder_id, "from": str(day), "until": str(day)}
    return random.choice(
        (
            ({seat}, ("PATCH", f"{SPACE}/seats/{seat}", {"outages": [outage]})),
            ({*DESKS, ROOM}, ("POST", f"{SPACE}/days", {"first": str(day)})),
            ({seat}, ("POST", "spaces/hq/assignments", desk)),
        )
    )


@action(3)
def take_away_one_place(office, random):
    asked = _ask_for_change(office, random)
    if not asked or not asked[1]["approved_place"]:
        return
    _, booking = asked
    place = random.choice((booking, booking["approved_place"]))
    day, then = date_of(place), random.choice(("keep", "cancel", "cancel"))
    was_usable = place["seat_id"] not in office.disrupted.get(day, ())
    seats, (method, path, body) = _taking_away(office, random, place["seat_id"], day)
    if "user_id" not in body:
        office.disrupted[day].update(seats)
    before = _holdings(office)
    answer = office.send(method, path, body)
    affected = answer.body["affected"] if answer.code == "affected-changed" else {"bookings": []}
    if not answer.ok and not affected["bookings"]:
        return
    is_listed = booking["id"] in [each["id"] for each in affected["bookings"]]
    office.require(is_listed or not was_usable, "a change lists each place that it touches", place)
    if not is_listed:
        return
    office.send(method, path, body | {"affected_token": affected["token"], "if_affected": then})
    lost = before - _holdings(office)
    elsewhere = {each for each in lost if each[2] not in seats or each[3][:10] != str(day)}
    office.require(not (lost if then == "keep" else elsewhere), "a change takes only its own place", lost)
    office.reached["a pending change loses one place"] += sum(each[0] == booking["id"] for each in lost) == 1


@action(3)
def approve_from_earlier_read(office, random):
    """Staff read the requests, and the member may change one before staff approve it."""
    if not (asked := _ask_for_change(office, random)):
        return
    login, booking = asked
    path = f"bookings/{booking['id']}"
    shown = next(each for each in office.read("spaces/hq/requests")["items"] if each["id"] == booking["id"])
    if random.random() < 0.7:
        office.send("POST", f"{path}/move", {"slots": random.randint(1, 4)}, login)
    answer = office.send("POST", f"{path}/approve", {}, headers={"If-Match": f'"{shown["revision"]}"'})
    is_as_shown = not answer.ok or place_of(answer.body) == place_of(shown)
    office.require(is_as_shown, "staff approve what they saw", (place_of(shown), answer.body))
    office.reached["a request changed while staff looked"] += answer.code == "revision-changed"
