"""Compare all reports and presence views with a naive model that records each seat's occupant for every minute."""

import random
from collections import Counter
from datetime import UTC, date, datetime, timedelta
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

import pytest

from deskraft.statemachine.protocol import encode_batch
from scripts.tools.small_limits import limited
from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok

ZONE = ZoneInfo("Europe/Berlin")
SPACE = "/api/v1/admin/spaces/lab"
# The third day has 23 hours because of the DST change.
DAYS = [date(2027, 3, 26) + timedelta(days) for days in range(5)]
SHORT_DAY = DAYS[3]  # On this day the space is open from 08:00 to 17:30, which is nine whole slots.
ZONES = {"D1": "attic", "D2": "attic", "D3": "", "D4": "", "R1": ""}
GROUPS = {"ann": "team", "bob": "team", "eve": ""}
ROOM = "R1"
SMALL_SEGMENTS = {"deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": 16}


def minute_of(day: date, hour: int = 0, minute: int = 0) -> int:
    """Convert a local date and time to minutes since the Unix epoch."""
    return int(datetime(day.year, day.month, day.day, hour, minute, tzinfo=ZONE).timestamp()) // 60


def local(minute: int) -> datetime:
    return datetime.fromtimestamp(minute * 60, ZONE)


def is_open(minute: int) -> bool:
    return local(minute).date() != SHORT_DAY or 8 <= local(minute).hour < 17


def is_closed(minute: int) -> bool:
    """Return whether a minute is outside the opening hours, which last half an hour longer than the slots."""
    return local(minute).date() == SHORT_DAY and not minute_of(SHORT_DAY, 8) <= minute < minute_of(
        SHORT_DAY, 17, 30
    )


class Use(NamedTuple):
    seat: str
    at: datetime
    login: str


KEYS = {
    "day": lambda use: str(use.at.date()),
    "seat": lambda use: use.seat,
    "zone": lambda use: ZONES[use.seat],
    "group": lambda use: GROUPS[use.login],
    "space": lambda use: "lab",
    "hour": lambda use: f"{use.at.hour:02}",
    "weekday-hour": lambda use: f"{use.at.isoweekday()}-{use.at.hour:02}",
}


class OccupancyModel:
    """Test driver that makes changes through the API and records the expected occupant of each seat for every minute."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.sitting: dict[tuple[str, int], str] = {}  # Maps (seat, minute) to the occupant's login.
        self.out_of_service: set[tuple[str, int]] = set()
        self.ids: dict[str, str] = {}

    async def go_to(self, minute: int) -> None:
        self.node.replica.set_clock(datetime.fromtimestamp(minute * 60, UTC).isoformat())
        self.admin = await self.node.admin()

    async def get(self, path: str) -> Any:
        return await expect_ok(await self.node.get(path, self.admin))

    async def change(self, method: str, path: str, body: dict[str, Any]) -> None:
        """Send an admin request; if the change affects existing bookings, confirm it and keep those bookings."""
        send = getattr(self.node, method)
        response = await send(path, body, self.admin)
        if response.status == 409:
            token = (await response.json())["affected"]["token"]
            response = await send(path, body | {"affected_token": token, "if_affected": "keep"}, self.admin)
        assert response.ok, await response.text()

    def seat(self, login: str, seat: str, minutes: range | list[int]) -> None:
        """Record the user as the seat's occupant for those of the minutes that are not yet occupied."""
        for minute in minutes:
            self.sitting.setdefault((seat, minute), login)

    async def book(self, login: str, seat: str, start: int, slots: int, token: str = "") -> str:
        place = {"space_id": "lab", "seat_id": seat, "starts_at": local(start).isoformat(), "slots": slots}
        whose = {} if token else {"user_id": self.ids[login]}
        response = await self.node.post(BOOKINGS, place | whose, token or self.admin)
        return (await response.json())["id"] if response.ok else ""

    async def fill(self, rng: random.Random) -> None:
        await self.go_to(minute_of(DAYS[0]) - 24 * 60)
        space = {"id": "lab", "name": "Lab", "timezone": ZONE.key, "opens": "00:00", "closes": "24:00"}
        seats = [{"id": seat} for seat in ZONES]
        await self.change("post", "/api/v1/admin/spaces", space | {"slot_minutes": 60, "seats": seats})
        for seat, zone in ZONES.items():
            room = {"kind": "room", "capacity": 4} if seat == ROOM else {}
            await self.change("patch", f"{SPACE}/seats/{seat}", {"zone": zone} | room)
        await self.change("post", "/api/v1/admin/groups", {"id": "team", "name": "Team"})
        for login, group in GROUPS.items():
            token = await self.node.user(login)
            self.ids[login] = await id_of(self.node, token)
            assert (await self.node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, token)).ok
            if group:
                await self.change("post", f"/api/v1/admin/groups/{group}/members", {"add": [self.ids[login]]})
        await self.add_bookings(rng)
        await self.change(
            "post", f"{SPACE}/days", {"first": str(SHORT_DAY), "opens": "08:00", "closes": "17:30"}
        )
        first, end = minute_of(DAYS[1], 6), minute_of(DAYS[1], 9)
        outage = {"starts_at": local(first).isoformat(), "ends_at": local(end).isoformat()}
        await self.change("patch", f"{SPACE}/seats/D1", {"outages": [outage]})
        self.out_of_service = {("D1", minute) for minute in range(first, end)}
        for login, seat in (("ann", "D1"), ("eve", "D3")):
            desk = {"seat_id": seat, "user_id": self.ids[login], "from": str(DAYS[0]), "until": str(DAYS[3])}
            await self.change("post", "/api/v1/spaces/lab/assignments", desk)
            minutes = range(minute_of(DAYS[0]), minute_of(DAYS[4]))
            self.seat(
                login, seat, [at for at in minutes if is_open(at) and (seat, at) not in self.out_of_service]
            )

    async def add_bookings(self, rng: random.Random) -> None:
        for day in DAYS[:4]:  # Add a booking that spans each midnight.
            assert await self.book("bob", "D2", minute_of(day, 22), 5)
            self.seat("bob", "D2", range(minute_of(day, 22), minute_of(day, 22) + 300))
        for _ in range(30):
            login, seat = rng.choice(list(GROUPS)), rng.choice(["D1", "D2", "D3", ROOM])
            start, slots = minute_of(DAYS[0]) + 60 * rng.randrange(4 * 24), rng.randint(1, 9)
            if booking_id := await self.book(login, seat, start, slots):
                if rng.random() < 0.2:
                    await self.change("post", f"{BOOKINGS}/{booking_id}/cancel", {})
                else:
                    self.seat(login, seat, range(start, start + 60 * slots))

    async def add_requests(self) -> None:
        """Add a pending booking request, which reports ignore, and a pending move, which counts with its approved times."""
        start, token = minute_of(DAYS[2], 10), (await self.node.tokens("bob"))["access_token"]
        booking_id = await self.book("bob", "D4", start, 2, token)
        self.seat("bob", "D4", range(start, start + 120))
        await self.change("patch", SPACE, {"policy": {"approval_minutes": 10_000}})
        moved = await expect_ok(await self.node.post(f"{BOOKINGS}/{booking_id}/move", {"slots": 4}, token))
        assert moved["status"] == "requested"
        assert await self.book("bob", "D4", start + 360, 2, token)

    async def add_walk_in(self) -> None:
        """Cancel Bob's booking 20 minutes after its start, then book the same seat and slot for Eve."""
        start = minute_of(DAYS[1], 10)
        booking_id = await self.book("bob", "D4", start, 3)
        await self.go_to(start + 20)
        await self.change("post", f"{BOOKINGS}/{booking_id}/cancel", {})
        assert await self.book("eve", "D4", start, 2)
        self.seat("bob", "D4", range(start, start + 20))
        self.seat("eve", "D4", range(start, start + 120))

    async def check_reports(self, first: date, last: date, kind: str) -> None:
        minutes = range(minute_of(first), minute_of(last + timedelta(1)))
        seats = [seat for seat in ZONES if (seat == ROOM) == (kind == "room")]
        sitting = {
            place: login
            for place, login in self.sitting.items()
            if not is_closed(place[1]) and place not in self.out_of_service
        }
        uses = [
            Use(seat, local(at), login)
            for (seat, at), login in sitting.items()
            if at in minutes and seat in seats
        ]
        opened = [
            Use(seat, local(at), "")
            for seat in seats
            for at in minutes
            if (seat, at) in sitting or (is_open(at) and (seat, at) not in self.out_of_service)
        ]
        query = f"?space_id=lab&from={first}&to={last}&kind={kind}&by="
        for by, key in KEYS.items():
            report = await self.get(f"/api/v1/admin/reports/occupancy{query}{by}")
            assert column(report, "taken_minutes") == Counter(map(key, uses)), by
            assert (report["taken_minutes"], report["open_minutes"]) == (len(uses), len(opened)), by
            assert by == "group" or column(report, "open_minutes") == Counter(map(key, opened)), by
        for by in ("day", "seat", "zone", "group", "space", "lead"):
            report = await self.get(f"/api/v1/admin/reports/bookings{query}{by}")
            assert report["total"]["minutes"] == len(uses), by
            for name in ("minutes", "bookings", "cancelled", "fixed_days"):
                assert column(report, name).total() == report["total"][name], (by, name)
            if by in KEYS:
                assert column(report, "minutes") == Counter(map(KEYS[by], uses)), by
                people = {(KEYS[by](use), use.login) for use in uses}
                assert column(report, "people") == Counter(key for key, _ in people), by

    async def check_presence(self, day: date) -> None:
        """Compare the day and people views with the model.

        Seat D4 is skipped, because these views show pending requests and walk-ins with their booked times.
        """
        minutes = range(minute_of(day), minute_of(day + timedelta(1)))
        expected = Counter(
            (seat, at, login) for (seat, at), login in self.sitting.items() if at in minutes and seat != "D4"
        )
        for view in ("day", "people"):
            shown: Counter[tuple[str, int, str]] = Counter()
            for item in (await self.get(f"/api/v1/spaces/lab/{view}?date={day}"))["items"]:
                start, end = (
                    int(datetime.fromisoformat(item[name]).timestamp()) // 60
                    for name in ("starts_at", "ends_at")
                )
                seat, login = item["seat_id"], item.get("user", item)["login"]
                # The front desk view also lists users whose assigned desk is out of service, so that staff can find them another desk.
                hidden = self.out_of_service if item.get("assignment_id") else set()
                shown.update(
                    (seat, at, login)
                    for at in range(start, end)
                    if at in minutes and seat != "D4" and (seat, at) not in hidden
                )
            assert shown == expected, view

    async def check(self) -> None:
        await self.check_reports(DAYS[1], DAYS[3], "desk")
        await self.check_reports(DAYS[2], DAYS[2], "desk")
        await self.check_reports(DAYS[1], DAYS[4], "room")
        for day in DAYS[1:4]:
            await self.check_presence(day)


def column(report: dict[str, Any], name: str) -> Counter[str]:
    return Counter({row["key"]: row[name] for row in report["rows"] if row[name]})


@pytest.fixture
def request_seconds() -> float:
    return 30.0


@pytest.mark.system
@pytest.mark.parametrize(
    "seed", [1, *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(2, 8))]
)
async def test_reports_and_presence_views_match_naive_model(node: Node, seed: int) -> None:
    office, state = OccupancyModel(node), node.replica.state
    with limited(SMALL_SEGMENTS):
        await office.fill(random.Random(seed))
        await office.add_walk_in()
        await office.add_requests()
        await office.check()
        await office.go_to(minute_of(DAYS[4]) + 60 * 24 * 60)
        for _ in range(20):
            state.apply(state.index + 1, encode_batch(node.replica.now_ms(), []))
        node.replica.store_archive()
        assert state.archive.mark.rows > 16
        await office.check()
