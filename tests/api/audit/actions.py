"""What members and staff do. Each action draws its details from its own generator, and may be refused."""

from datetime import timedelta

from tests.api.audit import one_date, repeating, what_is_left
from tests.api.audit.office import (
    ADMIN,
    CLUB,
    COMPANY,
    DAY,
    DESKS,
    NEEDS_APPROVAL,
    ROOM,
    SPACE,
    WEEKDAYS,
    at,
    date_of,
    holder_of,
    is_assigned,
    span_of,
)
from tests.api.audit.repeating import File

ACTIONS = {}  # By name, the function and how often it is drawn.
PAID_ELSEWHERE = "paid elsewhere"  # The note of a booking that is imported as paid.
TEAM = "Ромашка"  # The team in the staff list. Its id differs from its name, by which the list finds it.


def action(weight):
    def register(function):
        ACTIONS[function.__name__] = function, weight
        return function

    return register


def _date(office, random):
    return office.coming_dates()[random.choice((0, 0, 0, 1, 1, 2, 2, 3, 4, 6, 8, 10, 12))]


def _place(office, random):
    return {
        "space_id": "hq",
        "seat_id": random.choice((*DESKS, "A1", ROOM, ROOM)),
        "starts_at": at(_date(office, random), random.randrange(10, 14)).isoformat(),
        "slots": random.randint(1, 3),
    }


def _person(office, random):
    """Prefer the first people, so that several things happen to one person."""
    return random.choices(office.people, (4, 3, 2, 1)[: len(office.people)])[0]


def _user(office, login):
    return f"admin/users/{office.ids[login]}"


def _send_for(office, random, path, body):
    """Send a request as a member, or sometimes as staff for that member."""
    login = _person(office, random)
    with what_is_left.covered(office, login):
        if office.is_blocked(login) or random.random() < 0.2:
            return office.send("POST", path, body | {"user_id": office.ids[login]})
        return office.send("POST", path, body, login)


def _some(random, items):
    """Return one of the items in a list, or an empty list."""
    return random.sample(items, min(1, len(items)))


def _running(office):
    return [pair for pair in office.live_bookings() if span_of(pair[1])[0] <= office.now]


@action(24)
def book(office, random):
    _send_for(office, random, "bookings", _place(office, random))


@action(5)
def book_series(office, random):
    rule = {"rrule": f"FREQ=WEEKLY;COUNT={random.randint(2, 6)}", "mode": "free"}
    _send_for(office, random, "series", _place(office, random) | rule)


@action(2)
def change_and_extend_series(office, random):
    owners = [login for login in office.people if not office.is_blocked(login)]
    owned = [
        (login, each) for login in owners for each in office.read("series?when=upcoming", login)["items"]
    ]
    for login, series in _some(random, owned):
        one_date.change_and_extend(office, random, login, series["id"])


@action(4)
def walk_in(office, random):
    now = {"starts_at": office.now.replace(minute=0).isoformat(), "here": True}
    if office.today.weekday() in WEEKDAYS:
        _send_for(office, random, "bookings", _place(office, random) | now)


@action(7)
def move(office, random):
    for login, booking in _some(random, office.live_bookings()):
        place = _place(office, random)
        changes = (
            {"starts_at": place["starts_at"]},
            {"slots": random.randint(1, 4)},
            {"seat_id": random.choice(DESKS)},
            {"seat_id": NEEDS_APPROVAL, "starts_at": place["starts_at"]},
        )
        by = ADMIN if random.random() < 0.2 else office.reader(login)
        office.send("POST", f"bookings/{booking['id']}/move", random.choice(changes), by)


@action(4)
def cancel(office, random):
    for login, booking in _some(random, office.live_bookings()):
        by = ADMIN if random.random() < 0.3 else office.reader(login)
        office.send("POST", f"bookings/{booking['id']}/cancel", {}, by)


@action(1.5)
def cancel_and_undo(office, random):
    """Sometimes the owner's flat rate changes in between."""
    for login, booking in _some(random, office.live_bookings()):
        office.send("POST", f"bookings/{booking['id']}/cancel", {}, office.reader(login))
        if random.random() < 0.5:
            _set_flat_rate(office, login, not office.books_without_passes(login))
        office.send("POST", f"bookings/{booking['id']}/restore", {}, office.reader(login))


@action(1)
def restore(office, random):
    login = _person(office, random)
    for booking in _some(random, [each for each in office.bookings(login) if each["status"] == "cancelled"]):
        office.send("POST", f"bookings/{booking['id']}/restore", {}, office.reader(login))


@action(4)
def decide(office, random):
    requests = [booking for _, booking in office.live_bookings() if booking["status"] == "requested"]
    for booking in _some(random, requests):
        office.send(
            "POST", f"bookings/{booking['id']}/{random.choice(('approve', 'approve', 'decline'))}", {}
        )


@action(6)
def check_in(office, random):
    for login, booking in _running(office):
        office.send("POST", f"bookings/{booking['id']}/checkin", {}, office.reader(login))


@action(3)
def end_early(office, random):
    for _, booking in _some(random, _running(office)):
        office.send("POST", f"bookings/{booking['id']}/{random.choice(('end', 'free', 'no-show'))}", {})


def _sell(office, random, terms):
    unit = random.choice((office.desk_unit, office.desk_unit, "room_hour"))
    amount = random.choice((2, 4, 8) if unit == "day" else (3, 8, 20))
    is_group = random.random() < 0.2
    holder = {"group_id": COMPANY} if is_group else {"user_id": office.ids[_person(office, random)]}
    office.send("POST", "admin/passes", holder | {"unit": unit, "amount": amount} | terms)


@action(4)
def sell_pack(office, random):
    limit = random.choice((None, None, "expires_on", "valid_until"))
    _sell(office, random, {limit: str(_date(office, random))} if limit else {})


@action(5)
def sell_plan(office, random):
    own_month = {"pays_for": "own-month"}
    terms = random.choice((own_month, own_month, own_month, {"starts_on": str(_date(office, random))}, {}))
    _sell(office, random, {"repeat": "monthly"} | terms)


def _account(balance):
    holder = {"group_id": balance["group"]["id"]} if balance["group"] else {"user_id": balance["user"]["id"]}
    return holder | {"unit": balance["unit"]}


@action(3)
def stop_plan(office, random):
    for balance in _some(random, [each for each in office.balances() if each.get("plan")]):
        office.send("POST", "admin/passes/stop-plan", _account(balance))


@action(1)
def correct(office, random):
    for balance in _some(random, office.balances()):
        change = {"amount": random.choice((-2, -1, 1)), "reason": "A mistake"}
        office.send("POST", "admin/passes/corrections", _account(balance) | change)


def _set_flat_rate(office, login, is_flat):
    policies = [{"space_id": "hq", "policy": {"passes_required": False}}] if is_flat else []
    office.send("POST", f"{_user(office, login)}/limits", {"policies": policies})


@action(3)
def switch_flat_rate(office, random):
    login = _person(office, random)
    _set_flat_rate(office, login, not office.books_without_passes(login))


@action(1)
def switch_from_plan_to_flat_rate(office, random):
    for balance in _some(random, [each for each in office.balances() if each.get("plan") and each["user"]]):
        _set_flat_rate(office, holder_of(balance), True)
        office.send("POST", "admin/passes/stop-plan", _account(balance))
        office.reached["plan stopped under a flat rate"] += bool(balance.get("drawn_ahead"))


@action(3)
def switch_from_flat_rate_to_passes(office, random):
    """End a flat rate under a weekly booking. Sometimes the member is blocked before passes are sold."""
    login, place = _person(office, random), _place(office, random)
    _set_flat_rate(office, login, True)
    rule = {"rrule": "FREQ=WEEKLY;COUNT=6", "mode": "free", "user_id": office.ids[login]}
    office.send("POST", "series", place | rule)
    _set_flat_rate(office, login, False)
    if random.random() < 0.3:
        office.send("POST", f"{_user(office, login)}/block", {})
    unit = "room_hour" if place["seat_id"] == ROOM else office.desk_unit
    office.send("POST", "admin/passes", {"user_id": office.ids[login], "unit": unit, "amount": 4})


@action(1)
def switch_flat_rate_of_club(office, random):
    policies = (
        []
        if office.read(SPACE)["space"]["group_policies"]
        else [{"group": CLUB, "policy": {"passes_required": False}}]
    )
    office.change("PATCH", SPACE, {"group_policies": policies}, "keep")


@action(4)
def join_or_leave_group(office, random):
    login, group = _person(office, random), random.choice((COMPANY, CLUB))
    change = "remove" if office.is_in(login, group) else "add"
    office.send("POST", f"admin/groups/{group}/members", {change: [office.ids[login]]})


@action(1)
def create_group(office, random):
    """The name is that of the staff list's team."""
    office.send("POST", "admin/groups", {"id": f"team-{random.randrange(3)}", "name": f" {TEAM.lower()}"})


@action(2)
def assign_desk(office, random):
    first = _date(office, random)
    desk = {
        "seat_id": random.choice(DESKS),
        "user_id": office.ids[_person(office, random)],
        "from": str(first),
        "until": random.choice((None, str(first + 10 * DAY), str(first + 30 * DAY))),
        "weekdays": random.choice((None, ["tue"], ["thu"])),
    }
    office.change("POST", "spaces/hq/assignments", desk, random.choice(("keep", "keep", "cancel")))


@action(3)
def change_fixed_desk(office, random):
    for desk in _some(random, office.fixed_desks()):
        path, day = f"spaces/hq/assignments/{desk['id']}", str(_date(office, random))
        requests = (
            ("POST", f"{path}/release", {"first": day}),
            ("POST", f"{path}/reclaim", {"first": day}),
            ("PATCH", path, {"until": day}),
            ("DELETE", path),
        )
        office.send(*random.choice(requests))


@action(2)
def rent_booked_desk(office, random):
    for login, booking in _some(
        random, [pair for pair in office.live_bookings() if pair[1]["seat_id"] != ROOM]
    ):
        desk = {"seat_id": booking["seat_id"], "user_id": office.ids[login], "from": str(date_of(booking))}
        office.change(
            "POST", "spaces/hq/assignments", desk | {"until": str(date_of(booking) + 9 * DAY)}, "keep"
        )


@action(2)
def book_day_that_was_given_away(office, random):
    for desk in _some(random, office.fixed_desks()):
        for day in [each for each in office.coming_dates() if is_assigned(desk, each)][:1]:
            office.send("POST", f"spaces/hq/assignments/{desk['id']}/release", {"first": str(day)})
            seat_id = random.choice((desk["seat_id"], desk["seat_id"], *DESKS))
            place = _place(office, random) | {"seat_id": seat_id, "starts_at": at(day, 13).isoformat()}
            office.send("POST", "bookings", place | {"user_id": desk["user_id"]})


@action(2)
def break_or_repair_seat(office, random):
    seat, day, outages = random.choice((*DESKS, ROOM)), _date(office, random), []
    if random.random() < 0.7:
        start = at(day, random.choice((8, 11, 12)))
        end = start + timedelta(hours=random.choice((1, 3, 10)))
        outages = [{"starts_at": start.isoformat(), "ends_at": end.isoformat()}]
        office.disrupted[day].add(seat)
    office.change("PATCH", f"{SPACE}/seats/{seat}", {"outages": outages}, random.choice(("keep", "cancel")))


@action(1.5)
def replace_broken_fixed_desk(office, random):
    for desk in _some(random, office.fixed_desks()):
        for day in [each for each in office.coming_dates() if is_assigned(desk, each)][:1]:
            office.disrupted[day].add(desk["seat_id"])
            outage = {"starts_at": at(day, 8).isoformat(), "ends_at": at(day, 13).isoformat()}
            office.change("PATCH", f"{SPACE}/seats/{desk['seat_id']}", {"outages": [outage]}, "keep")
            other = {"seat_id": random.choice(DESKS), "starts_at": at(day, 11).isoformat()}
            office.send("POST", "bookings", _place(office, random) | other | {"user_id": desk["user_id"]})


@action(2)
def close_or_reopen_day(office, random):
    day = _date(office, random)
    hours = random.choice(({}, {"opens": "08:00", "closes": "12:00"}, {"usual": True, "open_closed": True}))
    if "usual" in hours:
        day = random.choice([each for each in office.disrupted if each >= office.today] or [day])
    office.disrupted[day].update(DESKS, [ROOM])
    if office.change(
        "POST", f"{SPACE}/days", {"first": str(day)} | hours, random.choice(("keep", "cancel"))
    ).ok:
        repeating.note_reopened(office, day, hours)


@action(0.3)
def open_branch_in_the_west(office, random):
    branch = {"id": "west", "name": "West", "timezone": "America/New_York", "seats": [{"id": "W1"}]}
    office.send("POST", "admin/spaces", branch | {"opens": "08:00", "closes": "20:00", "slot_minutes": 60})
    office.cluster.note_time_zones()


@action(2)
def set_last_day(office, random):
    last_day = random.choice((None, *(str(office.today + ahead * DAY) for ahead in (0, 1, 5, 12, 20))))
    login = _person(office, random)
    if last_day != office.profile(login).get("last_day"):  # Repeating a list's date tells nobody.
        office.last_days_told[login] = last_day
    office.send("POST", f"{_user(office, login)}/last-day", {"last_day": last_day})


@action(1)
def block(office, random):
    office.send("POST", f"{_user(office, _person(office, random))}/block", {})


@action(4)
def unblock(office, random):
    for login in _some(random, list(filter(office.is_blocked, office.people))):
        office.send("POST", f"{_user(office, login)}/unblock", {})


@action(3)
def hand_over(office, random):
    leavers = [login for login in office.people if office.profile(login).get("last_day")]
    giver = random.choice([*leavers, *leavers, _person(office, random)])
    receiver = random.choice([login for login in office.people if login != giver])
    given = {
        (each["seat_id"], each["starts_at"]): each for login, each in office.live_bookings() if login == giver
    }
    has_hours = any(holder_of(each) == receiver and each["unit"] == "room_hour" for each in office.balances())
    body = {"to": receiver, "meetings_only": random.random() < 0.6}
    office.send("POST", f"{_user(office, giver)}/transfer", body)
    for login, booking in office.live_bookings():
        if login == receiver and (old := given.get((booking["seat_id"], booking["starts_at"]))):
            office.givers[booking["id"]] = [giver, *office.givers.get(old["id"], ())]
            is_leavers_meeting = booking["seat_id"] == ROOM and office.is_gone_on(giver, date_of(booking))
            office.reached["leaver's meeting given to somebody without hours"] += (
                is_leavers_meeting and not has_hours
            )


@action(0.6)
def delete_account(office, random):
    login = random.choice([*filter(office.is_blocked, office.people)] or office.people)
    begun = [each for each in office.bookings(login, f"to={office.today}") if span_of(each)[0] <= office.now]
    if len(office.people) > 2 and office.send("DELETE", _user(office, login)).ok:
        office.people.remove(login)
        office.of_deleted += [(login, booking) for booking in begun if booking["id"] in office.givers]


@action(1.5)
def import_balances(office, random):
    unit = random.choice((office.desk_unit, "room_hour"))
    logins, until = random.sample(office.people, 2), random.choice(("", "", _date(office, random)))
    rows = "".join(f"{login},{unit},{random.choice((4, 10))},{until}\n" for login in logins)
    body = {"csv": f"login,unit,amount,valid_until\n{rows}"}
    repeating.import_new(office, File("balances", "admin/passes/import", body, logins))


@action(2)
def import_bookings(office, random):
    login, place, is_paid = _person(office, random), _place(office, random), random.random() < 0.4
    row = f"{place['seat_id']},{place['starts_at']},{place['slots']}:00,{login},{PAID_ELSEWHERE * is_paid}"
    body = {
        "what": "bookings",
        "space_id": "hq",
        "paid": is_paid,
        "csv": f"seat,starts,duration,login,note\n{row}\n",
    }
    repeating.import_new(
        office, File("bookings", "admin/import", body, [login], place=(place["seat_id"], place["starts_at"]))
    )


@action(1)
def import_short_day_twice(office, random):
    """Between the imports, the booking is cancelled and the day gets other hours."""
    login, seat_id, day = _person(office, random), random.choice(DESKS), _date(office, random)
    office.disrupted[day].update(DESKS, [ROOM])

    def close_at(closes):
        hours = {"opens": "08:00", "closes": closes}
        if office.change("POST", f"{SPACE}/days", {"first": str(day)} | hours, "keep").ok:
            repeating.note_reopened(office, day, hours)

    close_at("11:00")
    body = {"what": "bookings", "space_id": "hq", "csv": f"seat,date,login\n{seat_id},{day},{login}\n"}
    file = File("bookings", "admin/import", body, [login], place=(seat_id, at(day, 8).isoformat()))
    repeating.import_new(office, file)
    if file.booking:
        office.send("POST", f"bookings/{file.booking['id']}/cancel", {})
        close_at("12:00")
        repeating.import_again(office, file)


@action(1)
def import_corrected_booking(office, random):
    who = random.choice((_person(office, random), "Vera Orlova"))
    repeating.import_corrected(office, _date(office, random), who, random.sample(DESKS, 2))


@action(1)
def import_fixed_desk(office, random):
    login, first = _person(office, random), _date(office, random)
    row = f"{random.choice(DESKS)},{login},{first},{first + 40 * DAY}"
    body = {"what": "assignments", "space_id": "hq", "csv": f"seat,login,from,until\n{row}\n"}
    repeating.import_new(office, File("fixed desks", "admin/import", body, [login], first))


@action(0.7)
def import_closed_day(office, random):
    day = _date(office, random)
    office.disrupted[day].update(DESKS, [ROOM])
    repeating.import_new(
        office, File("closed days", f"{SPACE}/closures", {"csv": f"first\n{day}\n"}, [], day)
    )


@action(2)
def import_staff_list(office, random):
    """Import the complete list, in which one person may be missing, suspended or leaving."""
    cells = dict.fromkeys((*office.people, "eve", "fay", "gus"), "active,")
    login, day = _person(office, random), office.today + random.choice((-3, 0, 2, 9)) * DAY
    cells[login] = random.choice((None, "active,", "suspended,", "left,", f"active,{day}", f"active,{day}"))
    rows = "".join(f"{login},{row},{TEAM}\n" for login, row in cells.items() if row)
    body = {"what": "people", "sync": True, "csv": f"login,status,leaving date,team\n{rows}"}
    repeating.import_new(office, File("people", "admin/import", body, list(office.people)))


@action(7)
def import_again(office, random):
    for file in _some(random, office.files):
        repeating.import_again(office, file)
