"""On-site features: current seat status, kiosk displays, QR codes, and booking a slot that has already started."""

from typing import Any

import pytest
import segno

from deskraft.api.spaces.qr_codes import MASK, qr_code
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk
from tests.api.support.bookings import create_booking

NOW = "/api/v1/spaces/hq/now"
KIOSKS = "/api/v1/spaces/hq/kiosks"
DAY = "2026-12-01"


async def now(node: Node, at: str, path: str = NOW) -> dict[str, dict[str, Any]]:
    """Set the clock to the local time `at` on DAY and return the current status of each seat, keyed by seat id."""
    node.replica.set_clock(f"{DAY}T{at}:00+03:00")
    answer = await node.get(path)
    assert answer.status == 200, await answer.text()
    return {each["id"]: each for each in (await answer.json())["seats"]}


def summarise(seat: dict[str, Any]) -> tuple[str, str | None, str | None]:
    """Return the seat's state, the time at which that state ends and the start of the next booking. Times are HH:MM."""
    until, then = seat["until"], seat["next"]
    return seat["state"], until and until[11:16], then and then["starts_at"][11:16]


async def kiosk(node: Node, token: str, **body: Any) -> dict[str, Any]:
    answer = await node.post(KIOSKS, {"name": "Lobby", **body}, token)
    assert answer.status == 201, await answer.text()
    made: dict[str, Any] = await answer.json()
    assert answer.headers["Location"] == f"/api/v1/kiosks/{made['key']}"
    return made


async def test_current_status_endpoint_reports_seat_state_and_next_booking(node: Node) -> None:
    alice, admin = await node.user(), await node.admin()
    await create_booking(node, alice, slots=2)
    await create_booking(node, alice, starts_at=f"{DAY}T14:00:00+03:00")
    broken = {"starts_at": f"{DAY}T12:00:00+03:00", "ends_at": f"{DAY}T13:00:00+03:00", "reason": "lamp"}
    answer = await node.patch("/api/v1/admin/spaces/hq/seats/A2", {"outages": [broken]}, admin)
    assert answer.status == 200, await answer.text()
    for at, first, second in (
        ("07:00", ("closed", "08:00", "10:00"), ("closed", "08:00", None)),
        ("09:30", ("free", "10:00", "10:00"), ("free", "12:00", None)),
        ("10:00", ("taken", "12:00", "14:00"), ("free", "12:00", None)),
        ("12:05", ("free", "14:00", "14:00"), ("closed", "13:00", None)),
        ("21:59", ("free", "22:00", None), ("free", "22:00", None)),
        ("22:00", ("closed", "08:00", None), ("closed", "08:00", None)),
    ):
        seats = await now(node, at)
        assert (summarise(seats["A1"]), summarise(seats["A2"])) == (first, second), at
    await expect_problem(await node.get("/api/v1/spaces/none/now"), 404, "not-found")


async def test_24_hour_space_shows_no_closing_at_midnight(node: Node) -> None:
    seats = await now(node, "23:30", "/api/v1/spaces/berlin/now")
    assert summarise(seats["D1"]) == ("free", None, None)


@pytest.mark.slow
async def test_kiosk_shows_no_names_and_deletion_revokes_its_key(node: Node) -> None:
    clerk = await create_clerk(node)
    await create_booking(node, await node.user("vera.orlova"))
    await create_booking(node, clerk, seat_id="A2", guest={"name": "Анна Ким"})
    of_all, of_one = await kiosk(node, clerk), await kiosk(node, clerk, seat_id="A2", name="Booth")
    assert (of_all["seat_id"], of_one["seat_id"]) == (None, "A2")
    assert of_all["link"]["link"].endswith(f"/#/door/kiosk?key={of_all['key']}")
    assert (await (await node.get(KIOSKS, clerk)).json())["items"] == [of_all, of_one]

    node.replica.set_clock(f"{DAY}T10:30:00+03:00")
    shown = await node.get(f"/api/v1/kiosks/{of_all['key']}")
    text = await shown.text()
    assert "vera" not in text and "V. O." not in text and "Ким" not in text
    view = await shown.json()
    assert (view["name"], view["seat_id"], view["now"]["space_id"]) == ("Lobby", None, "hq")
    assert [each["state"] for each in view["now"]["seats"]] == ["taken", "taken", "free", "free"]
    one = await (await node.get(f"/api/v1/kiosks/{of_one['key']}")).json()
    assert [each["id"] for each in one["now"]["seats"]] == ["A2"]

    clerk = (await node.tokens("clerk"))["access_token"]
    for _ in range(2):
        assert (await node.delete(f"{KIOSKS}/{of_all['id']}", clerk)).status == 204
    for key in (of_all["key"], "x" * 43, "short"):
        await expect_problem(await node.get(f"/api/v1/kiosks/{key}"), 404, "not-found")
    assert (await node.get(f"/api/v1/kiosks/{of_one['key']}")).status == 200


async def test_only_admin_can_enable_initials_on_kiosk(node: Node) -> None:
    clerk = await create_clerk(node)
    await create_booking(node, await node.user("vera.orlova"))
    await create_booking(
        node, clerk, seat_id="A2", guest={"name": "Анна Ким"}, starts_at=f"{DAY}T12:00:00+03:00"
    )
    await expect_problem(
        await node.post(KIOSKS, {"name": "Lobby", "initials": True}, clerk), 403, "forbidden"
    )
    key = (await kiosk(node, await node.admin(), initials=True))["key"]
    node.replica.set_clock(f"{DAY}T10:30:00+03:00")
    text = await (await node.get(f"/api/v1/kiosks/{key}")).text()
    seats = (await (await node.get(f"/api/v1/kiosks/{key}")).json())["now"]["seats"]
    assert (seats[0]["who"], seats[1]["who"], seats[1]["next"]["who"]) == ("V. O.", None, "А. К.")
    assert "orlova" not in text and "Ким" not in text


async def test_kiosk_management_requires_staff_of_space(node: Node) -> None:
    body = {"name": "Lobby"}
    other, made = (
        await create_clerk(node, "berlin", login="other"),
        await kiosk(node, await create_clerk(node)),
    )
    for token in (other, await node.user()):
        await expect_problem(await node.get(KIOSKS, token), 403, "forbidden")
        await expect_problem(await node.post(KIOSKS, body, token), 403, "forbidden")
        await expect_problem(await node.delete(f"{KIOSKS}/{made['id']}", token), 403, "forbidden")
    admin = await node.admin()
    await expect_problem(await node.post(KIOSKS, body | {"seat_id": "none"}, admin), 422, "unknown-seat")
    await expect_problem(await node.post(KIOSKS, {"name": "  "}, admin), 422, "invalid-body")
    missing = KIOSKS.replace("hq", "none")
    await expect_problem(await node.get(missing, admin), 404, "not-found")
    await expect_problem(await node.post(missing, body, admin), 422, "unknown-space")


async def test_kiosk_creation_retry_with_idempotency_key_creates_one_kiosk(node: Node) -> None:
    clerk = await create_clerk(node)
    first, again = [
        await (await node.post(KIOSKS, {"name": "Lobby"}, clerk, Idempotency_Key="k")).json()
        for _ in range(2)
    ]
    assert first == again
    assert first["key"].encode() not in b"".join(node.replica.state.freeze().chunks())


async def test_qr_code_links_to_seat_and_contains_no_secret(node: Node) -> None:
    code = await (await node.get("/api/v1/spaces/hq/qr?seat_id=A1")).json()
    assert code["link"] == f"{node.client.make_url('/')}#/door?space=hq&seat=A1"
    of_space = await (await node.get("/api/v1/spaces/hq/qr")).json()
    assert of_space["link"].endswith("/#/book?space=hq")
    for path in ("hq/qr?seat_id=none", "none/qr"):
        await expect_problem(await node.get(f"/api/v1/spaces/{path}"), 404, "not-found")
    await expect_problem(await node.get("/api/v1/spaces/hq/qr?seat_id="), 422, "invalid-parameter")


def test_qr_svg_path_covers_exactly_dark_modules() -> None:
    link = "https://desks.example.org/#/door?space=hq&seat=A1"
    code = qr_code(link)
    squares = set()
    for run in code.path.removesuffix("z").split("z"):
        place, _, shape = run.removeprefix("M").partition("h")
        x, y = map(int, place.split())
        squares |= {(x + step, y) for step in range(int(shape.partition("v")[0]))}
    matrix = segno.make_qr(link, error="q", boost_error=False, mask=MASK).matrix
    assert squares == {(x, y) for y, row in enumerate(matrix) for x, dark in enumerate(row) if dark}
    assert code.size == len(matrix)


@pytest.mark.parametrize("path", ["/api/v1/bookings", "/book"])
async def test_walk_in_can_book_current_slot_and_is_checked_in(node: Node, path: str) -> None:
    place: dict[str, Any] = {"space_id": "hq", "seat_id": "A1", "starts_at": f"{DAY}T10:00:00+03:00"}
    if path == "/book":
        place = {"space": "hq", "seat": "A1", "date": DAY, "time": "10:00"}
    node.replica.set_clock(f"{DAY}T10:20:00+03:00")
    alice = await node.user()
    await expect_problem(await node.post(path, place, alice), 422, "past")
    answer = await node.post(path, place | {"here": True}, alice)
    assert answer.status == 201, await answer.text()
    steps = await node.get(f"/api/v1/bookings/{(await answer.json())['id']}/history", alice)
    assert [each["kind"] for each in (await steps.json())["items"]] == ["confirmed", "checked-in"]
    late = await node.post(path, place | {"here": True}, await node.user("bob"))
    assert (await expect_problem(late, 409, "seat-taken"))["alternatives"]
