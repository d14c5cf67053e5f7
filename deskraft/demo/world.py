"""Sample data for `deskraft demo`.

It consists of a 40-desk office with a floor plan, a small second space, fictional members and guests with four weeks of past
bookings and two of upcoming ones, a fixed desk, passes, a seat outage, a closed day, and a waitlist entry for the
administrator. The sample employee has a usual desk, a team and a weekly meeting. The sample customer, as whom visitors try the
demo, has only a few past visits.

Everything is created through the public API. Usernames, a group and the booking notes mark the data as a sample. The web page
translates the texts listed in `api/sample_texts.py`.
"""

import asyncio
import csv
import io
import random
import secrets
from collections.abc import Iterable, Iterator, Sequence
from datetime import date, datetime, time, timedelta
from itertools import count
from typing import NamedTuple
from zoneinfo import ZoneInfo

from deskraft import AsyncClient
from deskraft.api.sample_texts import SAMPLE_CUSTOMER, SAMPLE_GROUP, SAMPLE_LOGIN
from deskraft.client.accounts import Profile
from deskraft.client.models import Invitee, Outage, Question, Space, Wish
from deskraft.demo.office import ADDRESSES, DESKS, DRAWING, ROOMS, WIDTH
from deskraft.statemachine.versions import VERSION
from deskraft.wire.events import InboxView

SPACE = "hq"  # The id of the space that has a floor plan drawing.
NOTE = "Sample booking"
QUESTION = Question("Catering", options=["Tea and coffee", "Sandwiches"], asked_for="rooms")
DAYS_BACK = 28
DAYS_AHEAD = 14
CLOSED_AFTER_DAYS = 5
BROKEN = "B8"
FIXED_DESK = "C8"
ITS_HOLDER = "sample-roman"
DAY_PASSES = {"sample-anna": 10, "sample-boris": 2}
# The share of members who book a desk on each weekday, Monday first.
ATTENDANCE = (0.65, 0.85, 0.9, 0.8, 0.5, 0.3, 0.2)
WITH_GUEST = 0.3  # The share of meetings that include a guest.
OWN_DESK = 0.7  # The probability that a member books their usual desk.
NAMES = (
    "Anna Belova", "Boris Kim", "Vera Klein", "Gleb Orlov", "Dana Hill", "Egor Panov", "Zoya Lebedeva", "Ivan Sorokin",
    "Kira Novak", "Lev Markov", "Maria Lopez", "Nikita Volkov", "Olga Reed", "Pavel Zimin", "Rita Chen", "Sam Carter",
    "Timur Aliev", "Ulyana Frolova", "Felix Weber", "Yana Moroz", "Artem Gusev", "Dina Safina", "Mark Levin", "Nina Rossi",
    "Oleg Titov", "Polina Ershova", "Roman Bell", "Sofia Park", "Alisa Grant", "Denis Rudenko", "Eva Lind", "Ilya Somov",
)  # fmt: skip
# Display names by username. Only the accounts of `TEAM` have a password.
MEMBERS = {f"sample-{name.split()[0].lower()}": name for name in NAMES}
AT_SECOND_SPACE = 5  # How many members, from the end of the list, book in the second space.
# How many members, from the start of the list, make their seat visible to others. Each needs a login, and password hashing is
# deliberately slow.
VISIBLE = 6
TEAM = list(MEMBERS)[:VISIBLE]  # The sample employee comes first.
# The sample employee's habit: a desk from 09:00 to 18:00, Tuesday to Thursday.
EMPLOYEE_DESK = "A4"
EMPLOYEE_HOURS = (9, 18)
EMPLOYEE_WEEKDAYS = (1, 2, 3)
EMPLOYEE_ROOM = "M1"
EMPLOYEE_MEETING = "Design weekly"
CUSTOMER_NAME = "Marta Ross"
# The customer's visits: days ago, the first hour, and the length in hours. No time repeats, so the page finds no habit.
CUSTOMER_VISITS = ((16, 15, 3), (9, 10, 2), (5, 17, 1), (2, 14, 2))
ROOMS_FREE_FOR = timedelta(hours=3)  # No sample meeting takes a room this soon after the demo starts.
GUESTS = ("Helen Moore", "Igor Savin", "Tom Becker", "Lena Karimova")


class Visit(NamedTuple):
    """A sample booking, for a member (`login`) or for a guest (`guest`)."""

    space_id: str
    seat_id: str
    starts_at: datetime
    ends_at: datetime
    login: str
    guest: str = ""
    attendees: tuple[str, ...] = ()  # In the import table's format: usernames, and guest names in quotes.


async def furnish(servers: Sequence[str], login: str, password: str, team_password: str = "") -> None:
    """Log in as the administrator and create the sample data that is still missing. Raise `DeskraftError` on failure.

    `team_password` is for the sample employee and the teammates; it is random if omitted. To finish an interrupted run, pass the same one.
    """
    async with AsyncClient(servers) as client, AsyncClient(servers) as employee:
        await client.login(login, password)
        await _wait_for_current_rules(client)
        spaces = {space.id: space for space in await client.spaces() if space.id in DESKS}
        if spaces.keys() != DESKS.keys():
            return  # The interrupted run had `--empty`.
        zone = ZoneInfo(spaces[SPACE].timezone)
        today = datetime.now(zone).date()
        if not await _sample_users(client):
            await asyncio.gather(*(_arrange(client, space, today) for space in spaces.values()))
        users = await _add_members(client, employee, servers, team_password or secrets.token_urlsafe(16))
        await _add_desk_and_passes(client, login, today)
        # A later run builds the same table from this time, and an import skips the rows that it already has.
        began_at = users[SAMPLE_LOGIN].created_at.astimezone(zone)
        closed_days = {day.first for day in (await client.space(SPACE)).special_days}
        visits = [
            visit
            for visit in _all_visits(spaces, login, began_at)
            if visit.space_id != SPACE or visit.starts_at.date().isoformat() not in closed_days
        ]
        await client.import_table("bookings", _table(visits), history=True)
        guest_visit = next(
            (visit for visit in visits if visit.guest and visit.starts_at.date() > today), None
        )
        if guest_visit and not await client.waitings():
            await client.wait_for(guest_visit.space_id, guest_visit.seat_id, starts_at=guest_visit.starts_at)
        await _add_meeting(
            employee, [Invitee(users[teammate].id) for teammate in TEAM[1:]], today, closed_days
        )
        for reader in (client, employee):  # The sample data is no news.
            index = (await reader.send("GET", "/api/v1/me/inbox", None, InboxView)).index
            await reader.send_no_content("POST", "/api/v1/me/inbox/read", {"index": index})
        await employee.logout()


async def _wait_for_current_rules(client: AsyncClient) -> None:
    """Wait up to about 10 seconds for the cluster to reach the current rules version.

    A new cluster starts at the first version and upgrades once all members have responded.
    """
    for _ in range(200):
        if (await client.cluster()).version >= VERSION:
            return
        await asyncio.sleep(0.05)


async def _arrange(client: AsyncClient, space: Space, today: date) -> None:
    existing_ids = {seat.id for seat in space.seats}
    await client.premises.revise(space.id, address=space.address or ADDRESSES[space.id])
    await client.premises.change_seats(
        space.id,
        add=[desk.fields() for desk in DESKS[space.id] if desk.id not in existing_ids],
        change=[desk.fields() for desk in DESKS[space.id] if desk.id in existing_ids],
    )
    if space.id != SPACE:
        return
    await client.premises.revise(SPACE, questions=[QUESTION])
    await client.premises.set_picture(SPACE, DRAWING.read_bytes(), units=WIDTH // 100)
    midnight = datetime.combine(today, time(), ZoneInfo(space.timezone))
    outage = Outage(midnight, midnight + timedelta(7), "The lamp is broken")
    await client.premises.revise_seat(SPACE, BROKEN, outages=[outage])
    await client.premises.set_days(
        SPACE, (today + timedelta(CLOSED_AFTER_DAYS)).isoformat(), reason="Deep cleaning"
    )


async def _sample_users(client: AsyncClient) -> dict[str, Profile]:
    return {user.login: user async for user in client.people.users(search="sample-")}


async def _add_members(
    client: AsyncClient, employee: AsyncClient, servers: Sequence[str], password: str
) -> dict[str, Profile]:
    """Create the people and their groups, and return the accounts by login. `employee` stays logged in."""
    existing = await _sample_users(client)

    async def register(member: AsyncClient, login: str) -> None:
        if login not in existing:
            await member.register(login, password)
        await member.login(login, password)
        await member.people.set_visibility("everybody")

    async def add_teammate(login: str) -> None:
        async with AsyncClient(servers) as member:
            await register(member, login)
            await member.logout()

    await client.set_directory("everyone")
    await asyncio.gather(register(employee, SAMPLE_LOGIN), *map(add_teammate, TEAM[1:]))
    names = MEMBERS | {SAMPLE_CUSTOMER: CUSTOMER_NAME}
    await client.import_table("people", "\n".join(["login", *names]))
    users = await _sample_users(client)
    await asyncio.gather(*(client.people.rename(users[login].id, name) for login, name in names.items()))
    group_ids = {group.id for group in await client.groups.all()}
    for group_id, name, logins in (
        (SAMPLE_GROUP, "Sample people", list(MEMBERS)),
        ("design", "Design team", TEAM),
    ):
        if group_id not in group_ids:
            await client.groups.create(group_id, name)
        await client.groups.change(group_id, add=[users[login].id for login in logins])
    return users


async def _add_desk_and_passes(client: AsyncClient, admin_login: str, today: date) -> None:
    """Assign the fixed desk and grant sample passes. No space requires passes, so a newly registered user can book at once."""
    if not await client.assignments.of_space(SPACE):
        holder_id = await client.people.find(ITS_HOLDER)
        await client.assignments.assign(SPACE, FIXED_DESK, holder_id, today.isoformat())
    balances = (await client.passes.balances()).items
    holders = {balance.user.login for balance in balances if balance.user}
    for login, days in {admin_login: 10, **DAY_PASSES}.items():
        if login not in holders:
            await client.passes.grant(days, user_id=await client.people.find(login))
    if not any(balance.group for balance in balances):
        await client.passes.grant(20, "room_hour", group_id=SAMPLE_GROUP)


async def _add_meeting(
    employee: AsyncClient, attendees: list[Invitee], today: date, closed_days: set[str]
) -> None:
    if (await employee.series_page()).items:
        return
    days = ((today + timedelta(days_ahead)).isoformat() for days_ahead in count(2))
    meeting = Wish(
        SPACE, EMPLOYEE_ROOM, date=next(day for day in days if day not in closed_days), time="11:00"
    )
    await employee.rooms.book_series(
        meeting, "FREQ=WEEKLY;COUNT=8", subject=EMPLOYEE_MEETING, attendees=attendees
    )


def _all_visits(spaces: dict[str, Space], admin_login: str, now: datetime) -> list[Visit]:
    members = [member for member in MEMBERS if member not in (ITS_HOLDER, SAMPLE_LOGIN)]
    regulars = {SPACE: [admin_login, *members[:-AT_SECOND_SPACE]], "neva": members[-AT_SECOND_SPACE:]}
    visits = [
        visit
        for days in range(-DAYS_BACK, DAYS_AHEAD)
        for space in spaces.values()
        for visit in _visits(space, now.date() + timedelta(days), regulars[space.id], days)
        if not _is_kept_free(visit, now)
    ]
    visits += _habit(spaces[SPACE], now)
    return [*visits, *_customer_visits(visits, now)]


def _customer_visits(others: list[Visit], now: datetime) -> Iterator[Visit]:
    """Yield the customer's past visits, each at the first desk that no other visit takes on that day."""
    for days_ago, hour, hours in CUSTOMER_VISITS:
        day = now.date() - timedelta(days_ago)
        taken = {
            visit.seat_id for visit in others if (visit.space_id, visit.starts_at.date()) == (SPACE, day)
        }
        seat_id = next(desk.id for desk in DESKS[SPACE] if desk.id not in taken)
        starts_at = datetime.combine(day, time(hour), now.tzinfo)
        yield Visit(SPACE, seat_id, starts_at, starts_at + timedelta(hours=hours), SAMPLE_CUSTOMER)


def _habit(space: Space, now: datetime) -> Iterator[Visit]:
    """Yield the sample employee's past days at the usual desk, and today's, which lasts until after `now` while the space is open."""
    midnight = now.replace(hour=0, minute=0, second=0, microsecond=0)
    for days in range(-DAYS_BACK, 1):
        day = midnight + timedelta(days)
        first, last = EMPLOYEE_HOURS
        if days == 0:
            last = min(max(last, now.hour + 2), int(space.closes[:2]))
        if days == 0 or day.weekday() in EMPLOYEE_WEEKDAYS:
            yield Visit(
                SPACE, EMPLOYEE_DESK, day + timedelta(hours=first), day + timedelta(hours=last), SAMPLE_LOGIN
            )


def _is_kept_free(visit: Visit, now: datetime) -> bool:
    """Return whether a visit would take a room on the visitor's arrival, or the room of the sample employee's meeting."""
    is_room = any(desk.id == visit.seat_id and desk.capacity for desk in DESKS[visit.space_id])
    if not is_room or visit.ends_at <= now:
        return False
    starts_soon = visit.starts_at < now + ROOMS_FREE_FOR
    return starts_soon or visit.seat_id == EMPLOYEE_ROOM


def _visits(space: Space, day: date, logins: Sequence[str], days_ahead: int) -> Iterator[Visit]:
    """Yield one day's sample bookings. There are fewer at weekends and further in the future."""
    rng = random.Random(f"{space.id} {day}")  # noqa: S311 - sample data only, and reproducible for each date
    midnight = datetime.combine(day, time(), ZoneInfo(space.timezone))
    opens = int(space.opens[:2])
    share = ATTENDANCE[day.weekday()] * (1 - max(0, days_ahead) / (1.3 * DAYS_AHEAD))
    desks = [
        desk.id
        for desk in DESKS[space.id]
        if desk.zone != ROOMS and desk.id not in (BROKEN, FIXED_DESK, EMPLOYEE_DESK)
    ]
    free = list(desks)

    def visit(seat_id: str, after_hours: int, hours: int, login: str, guest: str = "") -> Visit:
        start = midnight + timedelta(hours=opens + after_hours)
        return Visit(space.id, seat_id, start, start + timedelta(hours=hours), login, guest)

    present = [(number, login) for number, login in enumerate(logins) if rng.random() < share]
    for number, login in present:
        usual = desks[-1 - number * 4 % len(desks)]
        seat_id = usual if usual in free and rng.random() < OWN_DESK else rng.choice(free)
        free.remove(seat_id)
        after_hours = rng.choice((0, 1, 1, 1, 2, 2, 3, 5, 6))
        yield visit(seat_id, after_hours, rng.randint(4, 9 if after_hours < 5 else 7), login)
    yield visit(rng.choice(free), rng.randint(2, 5), rng.randint(2, 4), "", rng.choice(GUESTS))
    meetings = [(desk, hour) for desk in DESKS[space.id] if desk.zone == ROOMS for hour in (2, 4, 7, 9)]
    for (desk, hour), (_, login) in zip(rng.sample(meetings, len(meetings)), present[1::2], strict=False):
        booked = visit(desk.id, hour, rng.randint(1, 2), login)
        if desk.capacity:
            others = [other for other in logins if other != login]
            invited = rng.sample(others, rng.randint(1, desk.capacity - 2))
            guests = [f'"{rng.choice(GUESTS)}"'] if rng.random() < WITH_GUEST else []
            booked = booked._replace(attendees=(*invited, *guests))
        yield booked


def _table(visits: Iterable[Visit]) -> str:
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow(("space_id", "seat_id", "starts_at", "ends_at", "login", "guest", "note", "attendees"))
    for visit in visits:
        times = visit.starts_at.isoformat(), visit.ends_at.isoformat()
        writer.writerow(
            (
                visit.space_id,
                visit.seat_id,
                *times,
                visit.login,
                visit.guest,
                NOTE,
                "; ".join(visit.attendees),
            )
        )
    return text.getvalue()
