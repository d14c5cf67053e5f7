"""Tests that all nodes resolve times with the log's time zone data, and what users see when it changes."""

import zoneinfo
from collections.abc import Callable, Iterator, Sequence
from importlib.resources import files
from pathlib import Path
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import msgspec
import pytest

from deskraft.api.spaces import time_zones as noting
from deskraft.api.spaces.time_zones import note_zones
from deskraft.client.cli.space_zones import zone_of
from deskraft.client.doctor import Examined, findings
from deskraft.client.doctor import Node as Examinee
from deskraft.client.models import Diagnosis, Space
from deskraft.node import time_zones
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.timezone_data import prefer_newer_timezone_data
from scripts.tools.small_limits import limited
from tests.api.conftest import Node, expect_problem
from tests.api.support.bookings import post_booking
from tests.api.support.paths import BOOKINGS, SERIES
from tests.api.support.responses import expect_ok

MOSCOW, BERLIN = "Europe/Moscow", "Europe/Berlin"
EAST_AND_WEST = pytest.mark.parametrize(
    ("other", "offset"), [("Asia/Dubai", "+04:00"), ("Africa/Maputo", "+02:00")]
)


@pytest.fixture
def install(monkeypatch):
    """Yield a function that gives the node other data, in which `zone` has the offsets of the zone `other`."""

    def data(release, zone=MOSCOW, other=MOSCOW):
        database = SimpleNamespace(no_cache=lambda name: ZoneInfo(other if name == zone else name))
        monkeypatch.setattr(time_zones, "ZoneInfo", database)
        monkeypatch.setattr(noting, "timezone_release", lambda _: release)
        time_zones.own_zone.cache_clear()

    data("2026a")
    yield data
    time_zones.own_zone.cache_clear()


def fire_timers(node):
    state, now_ms = node.replica.state, node.replica.now_ms()
    while (due_ms := state.due_ms) is not None and due_ms <= now_ms:
        state.apply(state.index + 1, encode_batch(now_ms, []))
        node.replica.receipts.note(state.index, state.digest)


async def restart(node):
    node.replica.advance(1)
    await note_zones(node.replica)
    fire_timers(node)
    node.replica.advance(1)


async def as_node(node, command):
    terms = {"scope": "zones:", "key": None, "fingerprint": b"", "session_id": "", "timeout_seconds": 1}
    assert (await node.replica.execute(command, **terms)).ok


async def advice(node: Node) -> list[str]:
    answer = await node.get("/api/v1/cluster/diagnosis", await node.admin())
    diagnosis = msgspec.json.decode(await answer.read(), type=Diagnosis)
    found = findings(Examined({"n1": Examinee("http://n1", None, diagnosis)}))
    return [f"{each.found}\n{each.fix}" for each in found if each.about == "time zones"]


async def book(node, token, time="10:00", seat="A1", status=201):
    body = {"space": "hq", "seat": seat, "date": "2026-12-01", "time": time}
    return await expect_ok(await node.post("/book", body, token), status)


async def starts(node, token):
    items = (await expect_ok(await node.get(f"{BOOKINGS}?when=upcoming", token)))["items"]
    return sorted(item["starts_at"] for item in items)


async def bell(node, token):
    items = (await expect_ok(await node.get("/api/v1/me/inbox", token)))["items"]
    return [(item["type"], item["data"]) for item in items]


@pytest.mark.parametrize("release", ["2026a", "2025c", ""])
async def test_node_whose_data_is_not_newer_uses_the_logs_and_is_reported(node, install, release):
    await restart(node)
    alice = await node.user()
    await book(node, alice)
    assert await advice(node) == []
    install(release, other="Asia/Dubai")
    index = node.replica.state.index
    await restart(node)
    assert node.replica.state.index == index
    await book(node, await node.user("bob"), status=409)
    assert await starts(node, alice) == ["2026-12-01T10:00:00+03:00"]
    (text,) = await advice(node)
    assert "Europe/Moscow" in text and "differs from the cluster's (2026a), and is not used" in text


async def test_node_that_lacks_a_zone_serves_it_from_the_log(node, install):
    await restart(node)
    install("2026b", other="Nowhere/Known")
    assert (await book(node, await node.user()))["starts_at"] == "2026-12-01T10:00:00+03:00"


async def test_zone_that_both_the_node_and_the_log_lack_is_named_in_a_503(node, install):
    install("2026b", other="Nowhere/Known")
    problem = await expect_problem(
        await node.get("/api/v1/spaces/hq/availability?date=2026-12-01"), 503, "unavailable"
    )
    assert MOSCOW in problem["detail"]


@EAST_AND_WEST
async def test_bookings_and_series_keep_their_local_times_and_extend_at_them(node, install, other, offset):
    await restart(node)
    alice = await node.user()
    weekly = {"space_id": "hq", "seat_id": "A1", "rrule": "FREQ=WEEKLY;COUNT=3"}
    series = [
        await expect_ok(
            await node.post(SERIES, weekly | {"starts_at": f"2026-12-01T{hour}:00:00+03:00"}, alice), 201
        )
        for hour in (10, 11)
    ]
    exception = series[0]["items"][1]["booking"]["id"]
    await expect_ok(
        await node.post(f"{BOOKINGS}/{exception}/move", {"date": "2026-12-08", "time": "15:00"}, alice)
    )
    day = "/api/v1/spaces/hq/availability?date=2026-12-01"
    before = await (await node.get(day, alice)).text()
    await starts(node, alice)  # This fills the node's caches.

    install("2026b", other=other)
    await restart(node)
    assert (await (await node.get(day, alice)).text()).count(offset) == before.count("+03:00") > 0
    for made in series:
        await expect_ok(await node.post(f"{SERIES}/{made['id']}/extend", {"until": "2026-12-22"}, alice))
    times = {(day, hour) for day in (1, 8, 15, 22) for hour in (10, 11)} ^ {(8, 10), (8, 15)}
    assert await starts(node, alice) == [
        f"2026-12-{day:02}T{hour}:00:00{offset}" for day, hour in sorted(times)
    ]
    assert await advice(node) == []


@EAST_AND_WEST
async def test_pages_and_commands_get_the_offsets_of_the_log(node, install, other, offset):
    await restart(node)
    await node.get("/api/v1/spaces")
    install("2026b", other=other)
    await restart(node)
    listed = (await expect_ok(await node.get("/api/v1/spaces")))["items"]
    hq, berlin = (msgspec.convert(item, Space) for item in listed if item["id"] in ("hq", "berlin"))
    assert [period.minutes for period in hq.utc_offsets] == [60 * int(offset[:3])]
    assert hq.utc_offsets[0].starts_at.astimezone(zone_of(hq)).isoformat().endswith(offset)
    assert [period.minutes for period in berlin.utc_offsets] == [60, 120] * 4 + [60]
    assert zone_of(berlin) is ZoneInfo(BERLIN)


async def test_history_and_bell_keep_the_local_time_that_was_booked(node, install):
    await restart(node)
    alice = await node.user()
    booking = await book(node, alice)
    install("2026b", other="Asia/Dubai")
    await restart(node)
    steps = (await expect_ok(await node.get(f"{BOOKINGS}/{booking['id']}/history", alice)))["items"]
    times = ["2026-12-01T10:00:00+03:00", "2026-12-01T10:00:00+04:00"]
    assert [step["starts_at"] for step in steps] == times
    assert [data["starts_at"] for _, data in await bell(node, alice)] == times[::-1]


@pytest.mark.slow
async def test_everybody_gets_one_calendar_update_and_answers_stay(team, install):
    await restart(team.node)
    await team.book("bob", "vera", rrule="FREQ=WEEKLY;COUNT=5")
    single = await team.book("carol", "dave", start="2026-12-01T11:00")
    await team.send("post", f"{single}/attendees/decline", {}, "dave")
    await team.mails()
    before = [item["starts_at"][:16] for item in (await team.get(BOOKINGS))["items"]]

    install("2026b", BERLIN, "Europe/Athens")
    await note_zones(team.node.replica)
    with limited({"deskraft.statemachine.limits.ENTRY_WORK": 200}):  # Each date moves in an entry of its own.
        mails = await team.mails()
    await team.wait(2)
    assert mails + await team.mails() == {"alice": 2, "bob": 1, "vera": 1, "carol": 1}
    assert [item["starts_at"][:16] for item in (await team.get(BOOKINGS))["items"]] == before
    await team.check_calendars()
    for name in ("alice", "bob", "vera", "carol"):
        assert team.last[name].body("plain").startswith("The rules of the time zone have changed.")
    assert [person["status"] for person in (await team.get(single))["attendees"]] == ["invited", "declined"]


@pytest.mark.slow
async def test_booking_whose_hours_are_taken_at_the_upgrade_is_announced_and_listed(team):
    node, alice = team.node, team.tokens["alice"]
    node.replica.state.version = 10
    await restart(node)
    stays, moves = await book(node, alice), await book(node, alice, seat="A2")
    node.replica.advance(1)
    # A node of an earlier release starts with other data.
    await as_node(node, NoteZoneData(MOSCOW, time_zones.own_offsets("Asia/Dubai")))
    node.replica.advance(1)
    await restart(node)
    assert (await book(node, team.tokens["bob"]))["starts_at"] == "2026-12-01T10:00:00+04:00"
    await team.mails()

    await as_node(node, RaiseVersion(11))
    assert await team.mails() == {"alice": 2}
    texts = [mail.body("plain") for mail in team.server.received[-2:]]
    assert "You booked 10:00 local time, but those hours are no longer available" in texts[0]
    assert "Your booking keeps its local time" in texts[1]
    assert await starts(node, alice) == ["2026-12-01T10:00:00+04:00", "2026-12-01T11:00:00+04:00"]
    for token in (alice, team.tokens["admin"]):
        (data,) = (data for kind, data in await bell(node, token) if kind == "deskraft.user.booking-shifted")
        assert (data["booking_id"], data["booked_time"], data["starts_at"][11:16]) == (
            stays["id"],
            "10:00",
            "11:00",
        )
    (text,) = (text for text in await advice(node) if "could not be moved back: 1" in text)
    assert f"{stays['id']}  A1  booked for 2026-12-01 10:00, now 2026-12-01 11:00" in text
    assert moves["id"] not in text and "deskraft move" not in text


@pytest.fixture
def upgrade(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[], None]]:
    """Install an old system time zone database with Moscow at UTC+2.

    Yield a function that switches to the `tzdata` package, as release 0.3.0 does.
    """
    (tmp_path / "tzdata.zi").write_text("# version 2011a\n", encoding="utf-8")
    (tmp_path / "Europe").mkdir()
    (tmp_path / "Europe/Moscow").write_bytes((files("tzdata") / "zoneinfo/Africa/Maputo").read_bytes())
    monkeypatch.setattr("deskraft.timezone_data.HOST_FOLDER", tmp_path)
    monkeypatch.delenv("PYTHONTZPATH", raising=False)
    before = zoneinfo.TZPATH

    def use(folders: Sequence[Path | str]) -> None:
        zoneinfo.reset_tzpath(folders)
        ZoneInfo.clear_cache()
        time_zones.own_zone.cache_clear()

    def switch() -> None:
        prefer_newer_timezone_data()
        time_zones.own_zone.cache_clear()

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
    line = f"{booking['id']}  A1  booked for 2026-12-01 10:00, now 2026-12-01 11:00, if it was made with "
    assert line in (await advice(node))[0], "while the upgrade is held, nothing is recorded"

    await expect_ok(await post_booking(node, alice, seat_id="A2", starts_at="2026-12-01T10:00:00+03:00"), 201)
    await restart(node)
    node.replica.advance(60)
    (text,) = await advice(node)
    assert line in text and "could not be moved back: 1" in text
    await expect_ok(
        await node.post(
            f"/api/v1/bookings/{booking['id']}/move", {"date": "2026-12-01", "time": "10:00"}, alice
        )
    )
    assert await advice(node) == []
