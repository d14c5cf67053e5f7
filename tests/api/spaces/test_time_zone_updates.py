"""Tests that the doctor command reports bookings shifted by new time zone data and suggests working move commands."""

from __future__ import annotations

import re
import zoneinfo
from collections.abc import Callable, Iterator, Sequence
from importlib.resources import files
from pathlib import Path
from zoneinfo import ZoneInfo

import msgspec
import pytest

from deskraft.api.core import local_time
from deskraft.api.spaces.time_zones import note_zones
from deskraft.client.doctor import Examined, findings
from deskraft.client.doctor import Node as Examinee
from deskraft.client.models import Diagnosis
from deskraft.timezone_data import prefer_newer_timezone_data
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import Node
from tests.api.support.bookings import post_booking
from tests.api.support.responses import expect_ok


def clear_zones() -> None:
    local_time._grids.clear()
    for each in vars(local_time).values():
        if hasattr(each, "cache_clear"):
            each.cache_clear()


@pytest.fixture
def update(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], None]]:
    """Yield a function that gives Moscow another zone's UTC offsets, simulating a restart with new time zone data."""

    def to(other: str) -> None:
        monkeypatch.setattr(
            local_time, "ZoneInfo", lambda name: ZoneInfo(other if name == "Europe/Moscow" else name)
        )
        clear_zones()

    yield to
    clear_zones()


async def advice(node: Node) -> list[str]:
    answer = await node.get("/api/v1/cluster/diagnosis", await node.admin())
    diagnosis = msgspec.json.decode(await answer.read(), type=Diagnosis)
    found = findings(Examined({"n1": Examinee("http://n1", None, diagnosis)}))
    return [f"{each.found}\n{each.fix}" for each in found if each.about == "time zones"]


@pytest.mark.parametrize(("other", "offset"), [("Asia/Dubai", "+04:00"), ("Africa/Maputo", "+02:00")])
async def test_shifted_bookings_are_reported_and_can_be_moved_back(
    node: Node, update: Callable[[str], None], other: str, offset: str
) -> None:
    await note_zones(node.replica, set())
    alice = await node.user()
    times = ("10:00", "11:00", "12:00")
    ids = [
        (await expect_ok(await post_booking(node, alice, starts_at=f"2026-12-01T{each}:00+03:00"), 201))["id"]
        for each in times
    ]
    await expect_ok(await post_booking(node, alice, space_id="berlin", seat_id="D1"), 201)
    index = node.replica.state.index
    await note_zones(node.replica, set())
    assert node.replica.state.index == index, "the same data is not written again"
    assert await advice(node) == []

    node.replica.advance(1)
    update(other)
    await note_zones(node.replica, set())
    assert differences(node.replica.state) == []
    await expect_ok(
        await post_booking(node, alice, seat_id="A2", starts_at=f"2026-12-01T10:00:00{offset}"), 201
    )
    (text,) = await advice(node)
    assert "Europe/Moscow has moved the local time of future bookings in hq: 3" in text
    admin, moved = await node.admin(), {}
    for booking_id, day, clock in re.findall(r"deskraft move (\S+) --date (\S+) --time (\S+)", text):
        answer = await node.post(f"/api/v1/bookings/{booking_id}/move", {"date": day, "time": clock}, admin)
        moved[booking_id] = (await expect_ok(answer))["starts_at"]
    assert [moved[each] for each in ids] == [f"2026-12-01T{each}:00{offset}" for each in times]
    assert await advice(node) == []


async def follow(node: Node, text: str) -> None:
    """Send the request of each command in the doctor's advice, in order."""
    admin = await node.admin()
    for command in re.findall(r"deskraft ([^#\n]+)  #", text):
        match command.split():
            case ["series", "move", series_id, "--time", clock, "--from", booking_id]:
                path, body = f"series/{series_id}", {"time": clock, "from_booking_id": booking_id}
            case ["move", booking_id, "--date", day, "--time", clock]:
                path, body = f"bookings/{booking_id}", {"date": day, "time": clock}
            case _:
                pytest.fail(command)
        await expect_ok(await node.post(f"/api/v1/{path}/move", body, admin))


@pytest.mark.parametrize("other", ["Asia/Dubai", "Africa/Maputo"])
@pytest.mark.parametrize("exception", [None, 1, 2])
async def test_repaired_series_keeps_its_exceptions_and_extends_at_the_booked_time(
    node: Node, update: Callable[[str], None], other: str, exception: int | None
) -> None:
    await note_zones(node.replica, set())
    alice = await node.user()
    weekly = {"space_id": "hq", "seat_id": "A1", "rrule": "FREQ=WEEKLY;COUNT=3"}
    series, neighbour = [
        await expect_ok(await node.post("/api/v1/series", weekly | {"starts_at": start}, alice), 201)
        for start in ("2026-12-01T10:00:00+03:00", "2026-12-01T11:00:00+03:00")
    ]
    expected = {f"2026-12-{day:02}T{hour}:00" for day in (1, 8, 15, 22) for hour in (10, 11)}
    if exception is not None:
        booking = series["items"][exception]["booking"]
        day = booking["starts_at"][:10]
        body = {"date": day, "time": "15:00"}
        await expect_ok(await node.post(f"/api/v1/bookings/{booking['id']}/move", body, alice))
        expected ^= {f"{day}T10:00", f"{day}T15:00"}
    node.replica.advance(1)
    update(other)
    await note_zones(node.replica, set())

    (text,) = await advice(node)
    assert "run the doctor again" not in text
    await follow(node, text)
    assert await advice(node) == []
    for series_id in (series["id"], neighbour["id"]):
        await expect_ok(await node.post(f"/api/v1/series/{series_id}/extend", {"until": "2026-12-22"}, alice))
    bookings = await expect_ok(await node.get("/api/v1/bookings?when=upcoming", alice))
    assert {booking["starts_at"][:16] for booking in bookings["items"]} == expected


@pytest.fixture
def upgrade(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[], None]]:
    """Install an old system time zone database with Moscow at UTC+2.

    Yield a function that switches to the `tzdata` package, as release 0.3.0 does.
    """
    (tmp_path / "tzdata.zi").write_text("# version 2011a\n", encoding="utf-8")
    (tmp_path / "Europe").mkdir()
    (tmp_path / "Europe/Moscow").write_bytes((files("tzdata") / "zoneinfo/Africa/Maputo").read_bytes())
    monkeypatch.delenv("PYTHONTZPATH", raising=False)
    before = zoneinfo.TZPATH

    def use(folders: Sequence[Path | str]) -> None:
        zoneinfo.reset_tzpath(folders)
        ZoneInfo.clear_cache()
        clear_zones()

    def switch() -> None:
        prefer_newer_timezone_data()
        clear_zones()

    use([tmp_path])
    yield switch
    use(before)


@pytest.mark.system
async def test_bookings_shifted_by_tzdata_change_in_upgrade_are_reported(
    node: Node, upgrade: Callable[[], None]
) -> None:
    alice = await node.user()
    booking = await expect_ok(await post_booking(node, alice, starts_at="2026-12-01T10:00:00+02:00"), 201)
    node.replica.advance(60)
    assert await advice(node) == []
    upgrade()
    command = (
        f"deskraft move {booking['id']} --date 2026-12-01 --time 10:00  # now 2026-12-01 11:00, booked on "
    )
    assert command in (await advice(node))[0], "while the upgrade is held, nothing is recorded"

    await expect_ok(await post_booking(node, alice, seat_id="A2", starts_at="2026-12-01T10:00:00+03:00"), 201)
    await note_zones(node.replica, set())
    node.replica.advance(60)
    (text,) = await advice(node)
    assert command in text and "future bookings in hq: 1" in text
    await expect_ok(
        await node.post(
            f"/api/v1/bookings/{booking['id']}/move", {"date": "2026-12-01", "time": "10:00"}, alice
        )
    )
    assert await advice(node) == []
