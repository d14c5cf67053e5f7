"""Repeating is harmless: a file that was imported before changes nothing.

The exceptions are those of `docs/integrating/import.md`.
"""

from dataclasses import dataclass, field
from datetime import date, datetime

from tests.api.audit.office import DAY, SPACE, holder_of, span_of

ARCHIVED_AFTER = 7 * DAY


@dataclass
class File:
    kind: str
    path: str
    body: dict
    logins: list[str]
    day: date | None = None  # The date of its closure, or the first of its fixed desk.
    place: tuple[str, str] | None = None  # The seat and the start of its booking.
    booking: dict | None = None  # That booking, as it was imported.
    excused: set[str] = field(default_factory=set)  # The people, or "space", whom a repetition may change.


def import_new(office, file):
    before = _facts(office)
    if not office.change("POST", file.path, file.body, "keep").ok:
        return
    after = _facts(office)
    if file.kind == "balances":  # A row that equalled the balance wrote no line.
        file.excused = {login for login in file.logins if before[login, "passes"] == after[login, "passes"]}
    if file.kind == "people":  # An earlier last day has held back the list's date.
        file.excused = {login for login in file.logins if _is_held_back(office, file, login)}
    for login, booking in office.live_bookings():
        if login in file.logins and (booking["seat_id"], booking["starts_at"]) == file.place:
            file.booking = booking
    _supersede(office, file)
    office.files.append(file)


def _supersede(office, file):
    """A later file that names the same person decides, so the earlier file is news again."""
    for other in office.files:
        if other is not file and other.kind == file.kind in ("balances", "people"):
            other.excused.update(file.logins)


def _row_of(file, login):
    """Return the status and the leaving date of a person in a staff list."""
    rows = (line.split(",") for line in file.body["csv"].splitlines())
    return next((cells for name, *cells in rows if name == login), ("missing", ""))


def _is_held_back(office, file, login):
    leaving_date = _row_of(file, login)[1]
    return bool(leaving_date) and (office.profile(login).get("last_day") or leaving_date) != leaving_date


def note_reopened(office, day, hours):
    for file in office.files:
        if hours and (file.kind, file.day) == ("closed days", day):
            file.excused.add("space")


def import_again(office, file):
    if not set(file.logins) <= set(office.people):
        return  # A deleted account leaves nothing by which a row could be known.
    excused = file.excused | _excused_now(office, file)
    before = _facts(office)
    if office.change("POST", file.path, file.body, "keep").ok:
        office.reached[f"{file.kind} imported again"] += 1
        _supersede(office, file)
    for (holder, subject), after in _facts(office).items():
        is_changed = before[holder, subject] != after
        if not office.excuses(f"a second import of {file.kind} may change", is_changed and holder in excused):
            details = f"{holder}'s {subject}: {before[holder, subject]} became {after}"
            office.require(not is_changed, f"a second import of {file.kind}", details)


def import_corrected(office, day, who, seat_ids):
    """Import a row, and then the row with another desk. The bookings are cancelled afterwards."""

    def booked_ids():
        items = office.read(f"spaces/hq/day?date={day}")["items"]
        return {each["id"] for each in items if each["status"] == "confirmed"}

    before = booked_ids()
    for seat_id in seat_ids:
        table = f"seat,date,start,end,who\n{seat_id},{day},18:00,19:00,{who}\n"
        office.send("POST", "admin/import", {"what": "bookings", "space_id": "hq", "csv": table})
    added = booked_ids() - before
    office.reached["corrected row imported"] += bool(added)
    office.require(len(added) < 2, "a corrected import doubles a desk", f"{who} on {day}")
    for booking_id in sorted(added):
        office.send("POST", f"bookings/{booking_id}/cancel", {})


def _excused_now(office, file):
    if file.kind == "people":  # A listed leaver is blocked again, or on the list's extra day.
        return {login for login in file.logins if "" < _row_of(file, login)[1] < str(office.today)}
    if file.kind == "bookings" and _is_archived_move(office, file):
        return set(file.logins)
    return set()


def _is_archived_move(office, file):
    if not file.booking:
        return True  # The row was skipped for an earlier booking, which may be archived by now.
    booking = office.read(f"bookings/{file.booking['id']}")
    is_moved = (booking["seat_id"], span_of(booking)) != (file.booking["seat_id"], span_of(file.booking))
    over_at = datetime.fromisoformat(booking["cancelled_at"] or booking["ends_at"])
    return is_moved and over_at + ARCHIVED_AFTER < office.now


def _facts(office):
    facts = {("space", "closed days"): office.read(SPACE)["space"]["special_days"]}
    for login in office.people:
        balances = [each for each in office.balances() if holder_of(each) == login]
        bookings = [each for owner, each in office.live_bookings() if owner == login]
        desks = [each for each in office.fixed_desks() if holder_of(each) == login]
        facts[login, "passes"] = [(each["unit"], each["balance"], each["lots"]) for each in balances]
        facts[login, "bookings"] = [
            (each["seat_id"], each["starts_at"], each["ends_at"]) for each in bookings
        ]
        facts[login, "fixed desks"] = [(each["seat_id"], each["from"], each["until"]) for each in desks]
        facts[login, "groups"] = [each["id"] for each in office.profile(login).get("groups", ())]
        facts[login, "last day and block"] = office.profile(login).get("last_day"), office.is_blocked(login)
    return facts
