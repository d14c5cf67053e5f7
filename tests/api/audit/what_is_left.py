"""What is shown as left can be booked without adding to "Not covered".

So no booking waits for a payment that its owner's passes could make, and the balance names those that wait.
The exceptions are those of `docs/user/owner.en.md` and `docs/integrating/passes.md`.
"""

from collections import Counter
from contextlib import contextmanager
from datetime import datetime, timedelta

from tests.api.audit.office import HOUR, ROOM, ROUNDING, date_of, holder_of, span_of

UNDO_TIME = timedelta(minutes=5)


def check(office):
    """Check the coming bookings whose price has changed, and the balances that name them."""
    waiting = {}  # By owner, unit and what one pass pays for.
    undecided = Counter()  # By owner and unit, the most that approved places may add.
    for login, booking in office.live_bookings():
        if span_of(booking)[0] <= office.now:
            continue
        if booking["approved_place"]:
            unit = "room_hour" if booking["seat_id"] == ROOM else office.desk_unit
            undecided[login, unit] += _surplus_of_approved_place(booking, unit)
        office.unpaid.pop(booking["id"], None)
        if not (price := booking["will_cost"]):
            continue
        paid = booking["paid"]["amount"] if booking["paid"] else 0
        lacking = price["amount"] - paid
        if lacking < 0:
            _check_refund(office, booking)
        elif lacking > 0 and not _shares_paid_day(office, login, booking):
            office.unpaid[booking["id"]] = paid
            _check_payment(office, login, booking, lacking)
            if booking["seat_id"] == ROOM or not _is_after_told_day(office, login, booking):
                item = date_of(booking) if price["unit"] == "day" else booking["id"]
                waiting[login, price["unit"], item] = lacking
    for login in office.people:
        due = Counter()
        for (owner, unit, _), amount in waiting.items():
            due[unit] += amount * (owner == login)
        own = [each for each in _balances(office, login) if holder_of(each) == login]
        named = {each["unit"]: each.get("unpaid", 0) for each in own}
        for unit in {*due, *named}:
            surplus = named.get(unit, 0) - due[unit]
            agree = abs(surplus) < ROUNDING or office.excuses(
                "a pending change counts at its dearer place", 0 < surplus < undecided[login, unit] + ROUNDING
            )
            office.require(agree, "the balance names unpaid bookings", (login, due, named))


def _surplus_of_approved_place(booking, unit):
    """Return by how much a pending change's approved place, at the full price, exceeds its request."""
    start, end = span_of(booking["approved_place"])
    full = 1 if unit == "day" else (end - start) / HOUR
    requested = max((cost["amount"] for cost in (booking["paid"], booking["will_cost"]) if cost), default=0)
    return max(0, full - requested)


def _balances(office, login):
    return office.read(f"admin/passes?user_id={office.ids[login]}")["items"]


def _shares_paid_day(office, login, booking):
    same_day = office.bookings(login, f"from={date_of(booking)}&to={date_of(booking)}")
    is_paid = any(each["paid"] and each["paid"]["unit"] == "day" for each in same_day)
    return booking["will_cost"]["unit"] == "day" and is_paid


def _is_after_told_day(office, login, booking):
    """A list's date counts once it has passed, because the member then knows it."""
    listed = office.profile(login).get("last_day")
    if not listed or listed >= str(date_of(booking)):
        return False
    if listed < str(office.today) or office.profile(login).get("desks_end_at"):
        return True
    if office.is_blocked(
        login
    ):  # A block by hand tells the member nothing, and leaves them no session to ask.
        return office.last_days_told.get(login) == listed
    return office.read("me", login).get("last_day") == listed


def _check_refund(office, booking):
    expires_at = booking["paid"].get("expires_at")
    starts_at = datetime.fromisoformat(booking["starts_at"])
    expires_first = expires_at and datetime.fromisoformat(expires_at) <= starts_at
    office.require(
        office.excuses("the refund of a pass that expires before the start waits", expires_first)
        or office.excuses("a new price waits for a pending change", booking.get("approved_place")),
        "a booking is refunded at once",
        booking,
    )


def _check_payment(office, login, booking, lacking):
    office.reached["a booking is unpaid"] += 1
    if office.excuses("nothing is paid early during a block", office.is_blocked(login)):
        return
    if office.excuses("nothing is paid early after a last day", _is_after_told_day(office, login, booking)):
        return
    balances = office.read(f"me/passes?limit=1&date={date_of(booking)}", login)["balances"]
    left = sum(each["left"] for each in balances if each["unit"] == booking["will_cost"]["unit"])
    office.require(
        not left
        or office.excuses("the balance cannot pay a booking in full", left < lacking)
        or office.excuses("a new price waits for a pending change", booking.get("approved_place"))
        or office.excuses("a refund waits for its undo", _has_recent_refund(office)),
        "what is left pays for earlier bookings",
        f"{login} has {left} left, and lacks {lacking} for {booking['starts_at']}",
    )


def _has_recent_refund(office):
    lines = office.read("admin/passes/ledger?limit=200")["items"]
    refunded_at = (datetime.fromisoformat(line["at"]) for line in lines if line["kind"] == "refunded")
    return any(office.now - moment < UNDO_TIME for moment in refunded_at)


@contextmanager
def covered(office, login):
    """Require that the bookings which are made for a member meanwhile add nothing to "Not covered"."""

    def meetings_after_last_day():
        meetings = [each for each in office.bookings(login) if each["seat_id"] == ROOM]
        return sum(office.is_gone_on(login, date_of(each)) for each in meetings)

    before, meetings = _not_covered(office), meetings_after_last_day()
    yield
    added = _not_covered(office) - before
    office.require(
        added < ROUNDING
        or office.excuses("a meeting after a list's hidden date", meetings_after_last_day() > meetings),
        "what is left can be booked",
        f"{login}'s booking added {added} to what is not covered",
    )


def _not_covered(office):
    return sum(each.get("not_covered", 0) for each in office.balances())
