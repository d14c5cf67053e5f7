"""The three journeys on a phone's screen in WebKit and Firefox, on three real nodes: book, cancel, and see the history."""

import pytest

from scripts.tools.cluster.cluster import ProcessCluster
from tests.browser.booking import date_of, day_after
from tests.browser.people import PASSWORD, Person
from tests.other_browsers.steps import log_in, script_errors, visit
from tests.other_browsers.window import Window

pytestmark = [pytest.mark.asyncio(loop_scope="session"), pytest.mark.timeout(300)]

DAYS = {"webkit": date_of(day_after(3)), "firefox": date_of(day_after(4))}
BOOKING = "[data-booking]"


def desk(seat_id: str, state: str) -> str:
    return f".book-tile[data-seat={seat_id}][data-state={state}]"


async def choose_morning(window: Window, day: str) -> None:
    await window.call("(hash) => location.assign(hash)", f"#/book?space=hq&date={day}")
    await window.see(desk("A1", "free"))
    await window.click(".time-lengths label", "2")
    await window.click(".time-starts label", "10:00")


async def book(window: Window, seat_id: str) -> None:
    await window.click(desk(seat_id, "free"))
    await window.click(".book-bar .main", "Book")
    await window.click(".ticketed .main", "Done")
    await window.see(desk(seat_id, "mine"))


async def test_member_books_cancels_and_finds_both_bookings_in_history(
    cluster: ProcessCluster, window: Window
) -> None:
    engine = type(window).__name__.lower()
    day = DAYS[engine]
    member = await Person.registered(cluster, engine)
    await window.resize(390, 780)
    await visit(window, cluster.urls[0])
    await log_in(window, member.login, PASSWORD)
    await window.click("#nav [data-view=mine]")
    await window.see(".view-mine")

    await choose_morning(window, day)
    await book(window, "A4")
    await window.click("#nav [data-view=mine]")
    await window.see(BOOKING, "10:00–12:00")

    await window.click(f"{BOOKING} [data-act=menu]")
    await window.click(f"{BOOKING} [data-act=cancel]")
    await window.see(BOOKING, count=0)
    await choose_morning(window, day)
    await window.see(desk("A4", "free"))

    await book(window, "A5")
    await window.click("#nav [data-view=history]")
    await window.see(BOOKING, "A4")
    await window.see(BOOKING, "A5")
    await window.see(BOOKING, "cancelled")

    history = (await member.call("GET", "/history"))["items"]
    assert {item["seat_id"]: item["status"] for item in history} == {"A4": "cancelled", "A5": "confirmed"}
    assert {item["starts_at"] for item in history} == {f"{day}T10:00:00+03:00"}
    assert await script_errors(window) == []
