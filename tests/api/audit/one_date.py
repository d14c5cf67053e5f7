"""A change of one date shows on no other date, and a change of the series continues in its extension."""

from tests.api.audit.office import DAY, LIVE, ROOM, date_of

ONCE, ALWAYS = "Once", "Always"  # The first word of the titles and of the guests' names.


def change_and_extend(office, random, login, series_id):
    path = f"series/{series_id}"
    dates = [each for each in office.read(path, login)["items"] if each["status"] in LIVE]
    changes = [_change_one_date, _change_later_dates]
    lasting = set()
    for change in random.sample(changes, random.randint(1, 2)):
        lasting |= change(office, login, path, random.choice((dates[-1], random.choice(dates))))

    body = {"until": str(date_of(dates[-1]) + 7 * DAY)}
    if not office.cluster.request(login, "POST", f"/api/v1/{path}/extend/preview", body).ok:
        return  # The last date was moved to an earlier week, so no date would be added.
    answer = office.send("POST", f"{path}/extend", body, login)
    for item in answer.body["items"] if answer.ok else ():
        if item["booking"]:
            booking = office.read(f"bookings/{item['booking']['id']}", login)
            texts = {booking["subject"] or "", *(person["name"] for person in booking["attendees"])}
            office.reached["series extended"] += 1
            office.require(not any(ONCE in text for text in texts), "a one-date change repeats", texts)
            office.require(lasting <= texts, "a change of a series is lost", f"{lasting - texts}")


def _change_one_date(office, login, _, booking):
    path = f"bookings/{booking['id']}"
    office.send("POST", f"{path}/note", {"subject": f"{ONCE} title"}, login)
    if booking["seat_id"] == ROOM:
        regulars = [{"name": person["name"]} for person in booking["attendees"]]
        edit = {"add_attendees": [{"name": f"{ONCE} guest"}], "remove_attendees": regulars}
        office.send("PATCH", f"{path}/attendees", edit, login)
    return set()


def _change_later_dates(office, login, path, booking):
    """Return the texts that every new date must have."""
    title = f"{ALWAYS} {office.today}"
    guests = [f"{ALWAYS} guest"] if booking["seat_id"] == ROOM else []
    added = [{"name": name} for name in guests]
    body = {"from_booking_id": booking["id"], "subject": title, "add_attendees": added}
    return {title, *guests} if office.send("PATCH", path, body, login).ok else set()
