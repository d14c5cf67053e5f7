"""Browser tests of booking a seat that the same person has just booked elsewhere, such as through a chat bot."""

import pytest

from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS
from tests.browser.assertions import expect
from tests.browser.booking import bar
from tests.browser.owners import MONDAY, own_screen
from tests.browser.support.offices import set_policy


@pytest.mark.parametrize(
    ("policy", "status"),
    [({}, "confirmed"), ({"one_seat_at_a_time": True, "approval_minutes": 60}, "waiting for approval")],
)
async def test_refusal_names_the_hours_and_status_of_the_own_booking(node, open_page, policy, status):
    alice = await node.user()
    await set_policy(node, **policy)
    page = await own_screen(node, open_page, f"book?date={MONDAY}", device="phone", errors_allowed=("409",))

    async def book_first(route):
        await create_booking(node, alice, **route.request.post_data_json | {"slots": 3})
        await route.continue_()

    await page.route(f"**{BOOKINGS}", book_first)
    await bar(page).locator(".main").tap()
    refusal = page.locator(".toast.bad")
    await expect(refusal).to_contain_text("You already have Desk A1")
    await expect(refusal).to_contain_text(f"09:00–12:00 ({status})")
    await expect(bar(page)).not_to_contain_text("just taken")
