"""Browser tests of new time zone data that the cluster has and the browser lacks."""

from deskraft.node.time_zones import own_offsets
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked, called, own_screen, set_clock

MOSCOW = "Europe/Moscow"


async def as_node(node, command):
    node.replica.advance(1)
    terms = {"scope": "zones:", "key": None, "fingerprint": b"", "session_id": "", "timeout_seconds": 1}
    assert (await node.replica.execute(command, **terms)).ok
    node.replica.advance(1)


async def test_page_shows_the_clusters_local_times_and_says_what_moved(node, open_page):
    alice, bob = await node.user("alice"), await node.user("bob")
    node.replica.state.version = 10
    await as_node(node, NoteZoneData(MOSCOW, own_offsets(MOSCOW)))
    await booked(node, alice, "A1", MONDAY, 10)
    await booked(node, alice, "A2", MONDAY, 14)
    await as_node(node, NoteZoneData(MOSCOW, own_offsets("Asia/Dubai")))
    await booked(node, bob, "A1", MONDAY, 9)  # That is 10:00 under the new data.
    await as_node(node, RaiseVersion(11))
    await node.register("carol")  # The bookings move when the next log entry is applied.

    page = await own_screen(node, open_page, "history")
    await page.locator("summary", has_text="14:00–15:00").click()
    await expect(page.get_by_text("Kept at its local time")).to_be_visible()
    await page.locator("#bell").click()
    notices = page.locator("#bell-list li")
    await expect(notices.filter(has_text="the local time is kept")).to_contain_text("14:00–15:00")
    await expect(notices.filter(has_text="a booking for 10:00")).to_contain_text("11:00–12:00")


async def test_entrance_screen_shows_the_clusters_local_time(node, open_page):
    await as_node(node, NoteZoneData(MOSCOW, own_offsets("Asia/Tokyo"), "2099a"))
    node.replica.set_clock(f"{MONDAY}T12:00:00+09:00")
    kiosk = await called(node, await node.admin(), "/api/v1/spaces/hq/kiosks", {"name": "Door"})
    page = await open_page("about:blank")
    await set_clock(page, node)
    await page.goto(kiosk["link"]["link"])
    await expect(page.locator(".numbers strong").first).to_have_text("12:00")
